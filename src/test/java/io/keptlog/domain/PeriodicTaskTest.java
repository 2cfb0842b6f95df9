// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.concurrent.Semaphore;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;

class PeriodicTaskTest {
    private static final Duration NEVER = Duration.ofDays(1);

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void eachCallStartsARoundAlsoAfterAFailure(boolean error) {
        var rounds = new Semaphore(0);
        Runnable round = () -> {
            rounds.release();
            if (error) {
                throw new OutOfMemoryError("each time");
            }
            throw new IllegalStateException("each time");
        };
        var task = new PeriodicTask("test", NEVER, round);
        task.start(NEVER);
        for (int i = 0; i < 3; i++) {
            assertThat(rounds.availablePermits()).isZero();
            task.wake();
            assertThat(Deadline.inMillis(30_000).tryAcquire(rounds)).isTrue();
        }
        assertThat(task.end(Duration.ofSeconds(30))).isTrue();
    }

    @Test
    @ExtendWith(OutputCaptureExtension.class)
    void anOutageIsNotLoggedInEveryRound(CapturedOutput output) {
        var rounds = new Semaphore(0);
        var task = new PeriodicTask("test", Duration.ofMillis(1), () -> {
            rounds.release();
            throw new KeptlogException(ErrorCode.QUORUM_UNAVAILABLE, "still away");
        });
        task.start(Duration.ZERO);
        for (int i = 0; i < 5; i++) {
            assertThat(Deadline.inMillis(30_000).tryAcquire(rounds)).isTrue();
        }
        assertThat(task.end(Duration.ofSeconds(30))).isTrue();

        assertThat(output.getAll()).containsOnlyOnce("still away");
    }
}
