// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.replication;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import org.junit.jupiter.api.Test;

class AuditPaceTest {
    private static final long RATE = 1 << 20;

    private long nanos;
    private boolean hasClients;
    private final AuditPace pace = new AuditPace(RATE, () -> hasClients, () -> nanos, rest -> nanos += rest);

    private Duration restAfter(Duration work, Runnable paid) {
        nanos += work.toNanos();
        long before = nanos;
        paid.run();
        return Duration.ofNanos(nanos - before);
    }

    @Test
    void theSpeedIsThatOfThePresentRepairs() {
        for (int seconds = 0; seconds < 100; seconds++) {
            restAfter(Duration.ofSeconds(1), () -> pace.copied(50 * RATE));
        }
        assertThat(pace.copiedPerSecond() / RATE).isEqualTo(50);
        nanos += Duration.ofMinutes(1).toNanos();
        assertThat(pace.copiedPerSecond()).isZero();
    }

    @Test
    void aSmallFirstCopyDoesNotMakeTheRepairLookSlow() {
        pace.copied(100);
        assertThat(pace.copiedPerSecond()).isEqualTo(RATE);
        for (int seconds = 0; seconds < 100; seconds++) {
            restAfter(Duration.ofSeconds(1), () -> pace.copied(100));
        }
        assertThat(pace.copiedPerSecond()).as("unless it stays so").isEqualTo(101);
    }

    @Test
    void checksKeepToTheRateAndRepairsTakeWhatClientsLeave() {
        Duration work = Duration.ofMillis(100);
        assertThat(restAfter(Duration.ZERO, () -> pace.read(10 * RATE))).hasSeconds(10);
        assertThat(restAfter(work, () -> pace.copied(10 * RATE))).isZero();
        assertThat(restAfter(work, () -> pace.read(10 * RATE)))
                .as("the search for more")
                .isZero();

        hasClients = true;
        assertThat(restAfter(work, () -> pace.copied(10 * RATE))).hasMillis(200);
        assertThat(restAfter(work, () -> pace.copied(RATE / 100)))
                .as("below the rate")
                .isZero();
        assertThat(restAfter(Duration.ofMinutes(1), () -> pace.read(10 * RATE))).hasSeconds(9);
    }
}
