// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.send;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.message.MessageBatch.ProducerStamp;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(120)
class HeldBatchesTest {
    private static final Duration LONG = Duration.ofMinutes(10);
    private static final ProducerStamp STAMP = new ProducerStamp(7, 0, 10);

    private final AtomicInteger tries = new AtomicInteger();
    private volatile long expected = 5;

    private String append() {
        tries.incrementAndGet();
        if (expected != STAMP.sequence()) {
            throw new KeptlogException(ErrorCode.SEQUENCE_GAP, "gap").with("expected_sequence", expected);
        }
        return "stored";
    }

    private CompletableFuture<String> hold(HeldBatches held, int user) {
        var own = new AtomicInteger();
        var result = CompletableFuture.supplyAsync(
                () -> held.appendInSequence(user, STAMP, () -> {
                    own.incrementAndGet();
                    return append();
                }),
                Thread::startVirtualThread);
        await().atMost(LONG).until(() -> own.get() > 1 || result.isDone());
        return result;
    }

    @Test
    void aUserCanHaveOnlySoManyHeldAndGetsThePlacesBack() {
        var held = new HeldBatches(LONG, 1);
        for (int round = 0; round < 2; round++) {
            expected = 5;
            var first = hold(held, 1);
            assertThat(hold(held, 1)).isCompletedExceptionally();
            var ofAnother = hold(held, 2);
            expected = 10;
            assertThat(held.appendInSequence(1, STAMP, this::append)).isEqualTo("stored");
            held.appended(STAMP.producerId());
            assertThat(first.join()).isEqualTo("stored");
            assertThat(ofAnother.join()).isEqualTo("stored");
        }
    }

    @Test
    void noticesAnAppendThroughAnotherBroker() {
        var result = hold(new HeldBatches(LONG, 1), 1);
        expected = 10;
        assertThat(result.join()).isEqualTo("stored");
    }

    @Test
    void givesUpAtItsDeadlineAfterFewTries() {
        assertThatThrownBy(() -> new HeldBatches(Duration.ofMillis(200), 1).appendInSequence(1, STAMP, this::append))
                .hasMessageContaining("gap");
        assertThat(tries).hasValueLessThan(10);
    }

    @Test
    void doesNotHoldABatchThatIsTooOld() {
        expected = 20;
        assertThatThrownBy(() -> new HeldBatches(LONG, 1).appendInSequence(1, STAMP, this::append))
                .hasMessageContaining("gap");
        assertThat(tries).hasValue(1);
    }
}
