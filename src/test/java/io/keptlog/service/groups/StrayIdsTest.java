// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.groups;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.collect.Range;
import com.google.common.collect.RangeSet;
import java.util.List;
import java.util.TreeSet;
import org.junit.jupiter.api.Test;

class StrayIdsTest {
    private static final long LATE_MILLIS = 300_000;

    private final StrayIds strays = new StrayIds();

    private void note(long offset, long madeMillis, long lateMillis) {
        strays.note(offset, madeMillis << 16 | 0x7000, 1_000 * (madeMillis + lateMillis));
    }

    private RangeSet<Long> toRead(long end, long madeMillis) {
        return strays.toRead(0, end, new TreeSet<>(List.of(madeMillis)));
    }

    @Test
    void aSearchReadsOnlyWhatIsNewAndTheBlocksThatMayHaveItsId() {
        note(10, 7, 0);
        note(2_000, 7, LATE_MILLIS);
        note(5_000, 8, LATE_MILLIS);
        strays.markRead(0, 9_000);

        assertThat(toRead(9_500, 7).asRanges())
                .containsExactly(Range.closedOpen(1_024L, 2_048L), Range.closedOpen(9_000L, 9_500L));
    }

    @Test
    void aSenderWhoseClockIsAlwaysOffMakesTheBlocksWiderAndLosesNoId() {
        long end = 10_000_000;
        for (long offset = 0; offset < end; offset += 500) {
            note(offset, offset, LATE_MILLIS);
        }
        strays.markRead(0, end);

        for (long offset = 0; offset < end; offset += 99_500) {
            Range<Long> span = toRead(end, offset).span();
            assertThat(span.contains(offset)).isTrue();
            assertThat(span.upperEndpoint() - span.lowerEndpoint()).isBetween(end / 512, end / 128);
        }
    }

    @Test
    void offsetsThatARecoveryHasCutOffAreReadAgain() {
        strays.markRead(0, 100);

        assertThat(toRead(60, 7).isEmpty()).isTrue();
        assertThat(toRead(80, 7).asRanges()).containsExactly(Range.closedOpen(60L, 80L));
    }
}
