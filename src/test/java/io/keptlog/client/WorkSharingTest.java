// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.concurrent.Callable;
import java.util.concurrent.FutureTask;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

@Timeout(60)
class WorkSharingTest {
    private static <T> T onAnotherThread(Callable<T> task) throws Exception {
        var result = new FutureTask<>(task);
        Thread.startVirtualThread(result);
        return result.get();
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void onlyAWorkerThatKeepsUpSendsNoSecondClaimWithAnAcknowledgement(boolean oneAtATime) throws Exception {
        var sharing = new WorkSharing(() -> oneAtATime);
        assertThat(sharing.claimAgain()).isTrue();

        assertThat(onAnotherThread(sharing::claimAgain)).isEqualTo(!oneAtATime);
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void aStalledClaimOrASlowHandlerHoldsTheOtherThreadsOnlyForAMoment(boolean inHandler) throws Exception {
        var sharing = new WorkSharing(() -> true);
        long startNanos = System.nanoTime();
        assertThat(sharing.join()).isNull();
        if (inHandler) {
            sharing.claimed(true, null);
        }

        assertThat(onAnotherThread(sharing::join)).isNull();
        assertThat(Duration.ofNanos(System.nanoTime() - startNanos)).isGreaterThanOrEqualTo(SharedClaim.HOLD_MAX);
    }
}
