// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.log;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.domain.Deadline;
import io.keptlog.domain.Durability;
import io.keptlog.domain.message.IdempotencyKey;
import io.keptlog.domain.message.MessageBatch;
import io.keptlog.storage.PartitionLog;
import io.keptlog.storage.StoreNode;
import io.keptlog.storage.TestBatches;
import io.keptlog.storage.file.SimulatedFiles;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.Random;
import java.util.function.LongFunction;
import org.junit.jupiter.api.Test;

/** One message that was written while the clock was ahead dates all later ones of its partition. Retries are recognised all the same. */
class RetriesAfterAWrongClockTest {
    private static final int BATCHES = 40;

    private final SimulatedFiles files = new SimulatedFiles(1);
    private volatile Duration ahead = Duration.ZERO;

    @Test
    void idempotencyKeysAreKept() {
        retriesAreRecognised(n -> TestBatches.batch(1, 10).once(new IdempotencyKey(n, 0, 7, 3_600)));
    }

    @Test
    void producersAreKept() {
        retriesAreRecognised(n -> TestBatches.batch(1, 10).by(new MessageBatch.ProducerStamp(n + 1, 0, 0)));
    }

    private void retriesAreRecognised(LongFunction<MessageBatch> batches) {
        try (StoreNode node = start()) {
            PartitionLog log = node.create(Durability.PERSISTED, new Random(1));
            for (long n = 0; n < BATCHES; n++) {
                append(log, batches.apply(n));
                if (n == BATCHES / 2) {
                    ahead = Duration.ofDays(30);
                    append(log, TestBatches.batch(1, 10));
                    ahead = Duration.ZERO;
                }
            }
            retryAll(log, batches);
            node.stop();
        }
        try (StoreNode node = start()) {
            retryAll(node.store.find(node.specs().getFirst().ref()), batches);
        }
    }

    private static void retryAll(PartitionLog log, LongFunction<MessageBatch> batches) {
        for (long n = 0; n < BATCHES; n++) {
            append(log, batches.apply(n));
        }
        assertThat(log.status().endOffset()).isEqualTo(BATCHES + 1);
    }

    private static void append(PartitionLog log, MessageBatch batch) {
        var _ = log.append(batch, Deadline.inMillis(60_000));
    }

    private StoreNode start() {
        return new StoreNode(
                files,
                Path.of("/data"),
                Thread.ofPlatform().daemon().factory(),
                () -> Instant.now().plus(ahead),
                new LogSettings(60_000, 2, 60_000, 16, 1, Integer.MAX_VALUE, 1_000));
    }
}
