// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.mockito.Mockito.mock;

import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;

class IsolationRulesTest {
    @Test
    void onlyAJobWithAnExpiredLeaseIsIsolatedForComingBack() {
        assertThat(CrashRisk.of(true, false, 3).mayRunBeside(CrashRisk.SUSPECT)).isTrue();
        assertThat(CrashRisk.of(true, false, 4).mayRunBeside(CrashRisk.NONE)).isFalse();
        assertThat(CrashRisk.of(false, true, 10).mayRunBeside(CrashRisk.NONE)).isTrue();
    }

    @Test
    void aWorkerWaitsForALongHandlerAtMostOnce() {
        var waits = new Isolation(0);
        var job = new Isolation.Key(0, 0, 2);
        assertThat(waits.waitNanos(job, 1, 100)).as("at first").isZero();
        assertThat(waits.waitNanos(job, 11, 110)).as("for the same handler").isZero();
        assertThat(waits.waitNanos(job, 1, 120)).as("for a new handler").isEqualTo(20);
        waits.waitFailed(140);
        assertThat(waits.waitNanos(job, 81, 200)).as("for that one again").isZero();
        assertThat(waits.waitNanos(job, 1, 300)).as("after its end").isEqualTo(200);
    }

    @Test
    void aLastDeliveryIsNotHeldWhileAnotherJobMayKillTheWorker() {
        var isolation = new Isolation(0);
        var job = new Isolation.Key(0, 0, 2);
        ClaimedJob suspect = mock(ClaimedJob.class);
        isolation.waitNanos(job, 1, 100);
        isolation.admit(List.of(suspect), CrashRisk.SUSPECT);
        assertThat(isolation.allows(CrashRisk.LAST_DELIVERY)).isFalse();
        assertThat(isolation.waitNanos(job, 1, 120)).isZero();

        isolation.forget(suspect);
        assertThat(isolation.allows(CrashRisk.ISOLATED)).isTrue();
        assertThat(isolation.waitNanos(job, 1, 120)).isPositive();
    }

    @Test
    void aJobThatIsGivenBackTakesLittleOfTheRateLimit() {
        var waits = new Isolation(0);
        var job = new Isolation.Key(0, 0, 2);
        int claims = 0;
        for (Duration now = Duration.ZERO; now.toMinutes() < 10; claims++) {
            Duration delay = waits.delay(job, now.toNanos());
            assertThat(delay).isPositive().isLessThan(Duration.ofMinutes(1));
            now = now.plus(delay);
        }
        assertThat(claims).isLessThan(30);
    }
}
