// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage;

import static io.keptlog.storage.TestLogs.soon;
import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.domain.Deadline;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.function.LongSupplier;
import org.junit.jupiter.api.Test;

class TailWatchTest {
    @Test
    void aMessageThatArrivesWhileTheReaderAsksAnotherBrokerForTheEndWakesIt() {
        var watch = new TailWatch();
        var end = new AtomicLong();
        Deadline deadline = soon();
        LongSupplier askAnotherBroker = () -> {
            long answer = end.getAndSet(1);
            if (answer == 0) {
                watch.tell();
                // The reader waits for the answer, which is outdated when it arrives.
                LockSupport.parkNanos(deadline.remainingNanos());
            }
            return answer;
        };

        assertThat(watch.awaitBeyond(0, askAnotherBroker, deadline)).isEqualTo(1);
        assertThat(deadline.passed()).isFalse();
    }
}
