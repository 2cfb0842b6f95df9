// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.retention;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.domain.ClusterView.BookieView.BookieSignals;
import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.QuorumPolicy;
import java.util.Map;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

class BookieDisksTest {
    private static final long GIB = 1L << 30;
    private static final PartitionRef PARTITION = new PartitionRef(0, 0, 0);

    /** Each bookie has 1,000 GiB, and stops taking writes when 50 GiB are left. Each entry has two copies. */
    private static DiskSpace withFreeGib(long... free) {
        return new BookieDisks(
                () -> LongStream.of(free)
                        .mapToObj(gib -> new BookieSignals(
                                BookieSignals.Status.UP, Map.of(), null, null, null, 1 - gib / 1_000.0, gib * GIB))
                        .toList(),
                size -> size / 20,
                partition -> new QuorumPolicy(2, 2, 2),
                partition -> false);
    }

    @Test
    void aLargeBookieIsShortOnlyWithinTenGibibytesOfItsStop() {
        assertThat(withFreeGib(500, 61).isShort()).isFalse();
        assertThat(withFreeGib(500, 57).missingBytes()).isEqualTo(3 * GIB);
    }

    @Test
    void acknowledgementsNeedSpaceOnlyWhenTooFewBookiesHaveRoom() {
        assertThat(withFreeGib(500, 500, 40).missingBytesForAcknowledgements(PARTITION))
                .isZero();
        assertThat(withFreeGib(500, 50, 40).missingBytesForAcknowledgements(PARTITION))
                .isEqualTo(GIB);
    }

    @Test
    void aDeletionFreesOnlyOneBookiesShare() {
        assertThat(withFreeGib(500, 500, 500, 57).shareOf(PARTITION)).isEqualTo(0.5);
    }
}
