// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class LingerTest {
    private static final int REQUEST_BYTES = 1_000;

    private long nowNanos;
    private int freeBytes = 1_000_000;

    /** Returns how long the next request waits, while the senders add so many bytes in each step. */
    private long waited(int batches, int messages, long roundTripNanos, int bytesPerStep) {
        nowNanos = roundTripNanos;
        var linger = new Linger(() -> freeBytes, REQUEST_BYTES, () -> nowNanos, nanos -> {
            nowNanos += nanos;
            freeBytes -= bytesPerStep;
        });
        linger.after(batches, messages, 0);
        return nowNanos - roundTripNanos;
    }

    @Test
    void aFewMessagesOrASinglePartitionNeverWait() {
        assertThat(waited(32, Linger.FROM_MESSAGES - 1, 0, 1)).isZero();
        assertThat(waited(1, 10_000, 0, 1)).isZero();
    }

    @Test
    void aStreamWaitsUntilFiveMillisecondsAfterTheLastRequestBegan() {
        assertThat(waited(32, Linger.FROM_MESSAGES, 1_000_000, 1)).isEqualTo(4_000_000);
        assertThat(waited(32, Linger.FROM_MESSAGES, 5_000_000, 1)).isZero();
    }

    @Test
    void sendersThatWaitForReceiptsLoseOneStep() {
        assertThat(waited(32, 1_000, 0, 0)).isEqualTo(Linger.STEP_NANOS);
    }

    @Test
    void aRequestThatIsHalfFullGoes() {
        assertThat(waited(32, 1_000, 0, REQUEST_BYTES / 4)).isEqualTo(2 * Linger.STEP_NANOS);
    }
}
