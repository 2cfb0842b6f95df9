// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class PaceTest {
    private final Pace pace = new Pace();

    private int after(int claims, long microsForAJob) {
        for (int i = 0; i < claims; i++) {
            pace.handled(pace.events(), true, pace.events() * microsForAJob * 1_000);
        }
        return pace.events();
    }

    @Test
    void doublesUpToWhatFitsIntoItsTimeAndFallsAtOnce() {
        assertThat(after(50, 11_000)).isOne();
        assertThat(after(3, 1)).isEqualTo(8);
        assertThat(after(50, 1)).isEqualTo(1_000);
        assertThat(after(1, 1_000)).isEqualTo(20);
        assertThat(after(1, 60_000_000)).isOne();
    }

    @Test
    void singleJobsProveLittleAndAFailureLimitsTheNextClaim() {
        for (int i = 0; i < 50; i++) {
            pace.handled(1, true, 0);
        }
        assertThat(pace.events()).isEqualTo(2);
        after(50, 1);
        pace.handled(7, false, 7_000);
        assertThat(pace.events()).isEqualTo(7);
    }
}
