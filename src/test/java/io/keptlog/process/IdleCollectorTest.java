// SPDX-License-Identifier: Apache-2.0
package io.keptlog.process;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import org.junit.jupiter.api.Test;

class IdleCollectorTest {
    private static final long QUIET = 5;
    private static final long BUSY = 500;

    private final IdleCollector collector = new IdleCollector();
    private long allocated;

    /** In twenty rounds. All sizes are in MiB. */
    private int collections(long allocatedInEach, long heap, long old) {
        int count = 0;
        for (int round = 0; round < 20; round++) {
            allocated += allocatedInEach;
            if (collector.isDue(allocated << 20, heap << 20, old << 20)) {
                collector.collected(old << 20, Duration.ZERO);
                count++;
            }
        }
        return count;
    }

    @Test
    void itCollectsOnceAfterEachLoad() {
        for (int load = 0; load < 2; load++) {
            assertThat(collections(BUSY, 400, 100)).isZero();
            assertThat(collections(QUIET, 400, 100)).isOne();
        }
    }

    @Test
    void aHeapThatHasNotGrownIsLeftAlone() {
        collector.collected(100 << 20, Duration.ZERO);

        assertThat(collections(QUIET, 110, 100)).isZero();
    }

    @Test
    void aHeapWhoseCollectionWouldPauseForLongIsLeftAlone() {
        assertThat(collections(QUIET, 8_000, 3_000)).isZero();
    }

    @Test
    void aLongPauseIsNotRepeated() {
        collector.collected(100 << 20, Duration.ofSeconds(2));

        assertThat(collections(QUIET, 400, 100)).isZero();
    }
}
