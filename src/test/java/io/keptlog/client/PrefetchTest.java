// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import org.junit.jupiter.api.Test;

class PrefetchTest {
    private final Prefetch prefetch = new Prefetch(0);

    /** One thread handles so many claims. */
    private int after(int claims, long microsForAJob) {
        for (int i = 0; i < claims; i++) {
            int jobs = 1 + prefetch.count(0);
            prefetch.handled(jobs, jobs * microsForAJob * 1_000);
            prefetch.claimEnded(jobs, jobs * microsForAJob * 1_000);
        }
        return prefetch.count(0);
    }

    @Test
    void growsUpToWhatFitsIntoItsTimeAndFallsAtOnce() {
        assertThat(after(3, 1)).isEqualTo(136);
        assertThat(after(50, 1)).isEqualTo(999);
        assertThat(after(1, 1_000)).isEqualTo(20);
        assertThat(after(50, 11_000)).isZero();
    }

    @Test
    void claimsThatNoThreadGetsToEndPrefetchingStepByStep() {
        after(50, 1);
        prefetch.claimWasLate();
        assertThat(prefetch.count(0)).isEqualTo(499);
        for (int i = 0; i < 9; i++) {
            prefetch.claimWasLate();
        }
        assertThat(prefetch.count(0)).isZero();
    }

    @Test
    void singleJobsProveLittle() {
        for (int i = 0; i < 50; i++) {
            prefetch.claimEnded(1, 0);
        }
        assertThat(prefetch.count(0)).isOne();
    }

    @Test
    void aThreadGetsAboutAMillisecondOfWorkAtOnce() {
        after(50, 10);
        assertThat(prefetch.chunkSize()).isEqualTo(100);
        after(1, 2_000);
        assertThat(prefetch.chunkSize()).isOne();
    }

    @Test
    void aSuspensionEndsByItself() {
        after(50, 1);
        prefetch.suspend(0);
        assertThat(prefetch.count(0)).isZero();
        assertThat(prefetch.count(Duration.ofMinutes(1).toNanos())).isPositive();
    }
}
