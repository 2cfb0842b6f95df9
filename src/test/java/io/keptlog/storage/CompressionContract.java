// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage;

import static io.keptlog.storage.TestLogs.readAll;
import static io.keptlog.storage.TestLogs.soon;
import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.domain.Durability.Visibility;
import io.keptlog.domain.StoredCompression;
import io.keptlog.domain.message.MessageBatch;
import io.keptlog.domain.message.Slice.Gap;
import io.keptlog.storage.PartitionLog.LogStatus;
import io.keptlog.storage.TestBatches.Read;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** What a partition log does with batches that ask for compression. */
public abstract class CompressionContract extends IdempotentAppendContract {
    @ParameterizedTest
    @EnumSource(names = {"LZ4", "ZSTD"})
    void compressedMessagesAreReadLikeUncompressedOnes(StoredCompression compression) {
        var random = new Random(1);
        PartitionLog plain = create(REPLICATED);
        PartitionLog compressed = create(REPLICATED);
        // Batches of one block and of many, and records larger than a block.
        for (int[] shape : new int[][] {{1, 900}, {30, 200}, {2_000, 250}, {3, 150_000}, {1, 1}, {400, 1_000}}) {
            MessageBatch batch = TestBatches.batch(TestBatches.textRecords(random, shape[0], shape[1]));
            plain.append(batch, soon());
            compressed.append(batch.storedWith(compression), soon());
        }
        LogStatus status = compressed.status();
        assertThat(status.sizeBytes()).isLessThan(plain.status().sizeBytes() * 2 / 3);
        assertThat(status.sizeBytes() + status.savedBytes())
                .isBetween(plain.status().sizeBytes(), plain.status().sizeBytes() + 6 * Long.BYTES);
        assertThat(readAll(compressed)).isEqualTo(readAll(plain));
        for (int i = 0; i < 200; i++) {
            long from = random.nextLong(status.endOffset());
            int messages = random.nextBoolean() ? 1 : 1 + random.nextInt(600);
            long bytes = 1L + random.nextInt(200_000);
            assertThat(read(compressed, from, messages, bytes, Visibility.TOPIC))
                    .isEqualTo(read(plain, from, messages, bytes, Visibility.TOPIC));
        }
    }

    @ParameterizedTest
    @EnumSource(names = {"LZ4", "ZSTD"})
    void aBatchThatDoesNotShrinkIsStoredAsItIs(StoredCompression compression) {
        var noise = new byte[5_000];
        new Random(2).nextBytes(noise);
        MessageBatch batch = TestBatches.batch(List.of(TestBatches.record(1, noise)));
        PartitionLog plain = create(REPLICATED);
        PartitionLog asked = create(REPLICATED);
        plain.append(batch, soon());
        asked.append(batch.storedWith(compression), soon());
        assertThat(asked.status().sizeBytes()).isEqualTo(plain.status().sizeBytes());
        assertThat(asked.status().savedBytes()).isZero();
        assertThat(readAll(asked)).isEqualTo(readAll(plain));
    }

    @Test
    void aProducersRetryIsRecognisedWhateverItsCompression() {
        PartitionLog log = create(REPLICATED);
        log.append(sent(0, 50).storedWith(StoredCompression.ZSTD), soon());
        assertThat(log.append(sent(0, 50), soon()).duplicate()).isTrue();
        long saved = log.status().savedBytes();
        assertThat(log.append(sent(30, 70).storedWith(StoredCompression.LZ4), soon())
                        .baseOffset())
                .isEqualTo(50);
        assertThat(log.status().savedBytes()).isGreaterThan(saved);
        assertThat(readAll(log)).isEqualTo(expected(0, 100));
    }

    @Test
    void deletedSegmentsNoLongerCountForTheOriginalSize() {
        PartitionLog log = create(REPLICATED);
        MessageBatch batch = TestBatches.batch(100, 200);
        log.append(batch.storedWith(StoredCompression.ZSTD), soon());
        long once = log.status().savedBytes();
        assertThat(once).isPositive();
        log.sealActive(soon());
        log.append(batch.storedWith(StoredCompression.ZSTD), soon());
        log.append(batch, soon());
        assertThat(log.status().savedBytes()).isEqualTo(2 * once);
        assertThat(log.deleteSegments(100, Gap.Reason.RETENTION)).hasSize(1);
        assertThat(log.status().savedBytes()).isEqualTo(once);
        log.sealActive(soon());
        assertThat(log.deleteSegments(300, Gap.Reason.RETENTION)).hasSize(1);
        assertThat(log.status().savedBytes()).isZero();
    }

    @Test
    void smallCompressedBatchesOfManyWritersKeepTheirOffsets() throws Exception {
        PartitionLog log = create(REPLICATED);
        var written = new ConcurrentSkipListMap<Long, Read>();
        List<Callable<Long>> writers = IntStream.range(0, 200)
                .<Callable<Long>>mapToObj(seed -> () -> {
                    List<byte[]> records = TestBatches.textRecords(new Random(seed), 3, 300);
                    long offset = log.append(TestBatches.batch(records).storedWith(StoredCompression.ZSTD), soon())
                            .baseOffset();
                    for (byte[] record : records) {
                        written.put(offset, new Read(offset++, TestBatches.text(record)));
                    }
                    return offset;
                })
                .toList();
        try (ExecutorService threads = Executors.newFixedThreadPool(16)) {
            for (Future<Long> writer : threads.invokeAll(writers)) {
                assertThat(writer.get()).isPositive();
            }
        }
        assertThat(readAll(log)).hasSize(600).isEqualTo(new ArrayList<>(written.values()));
        assertThat(log.status().savedBytes()).isPositive();
    }
}
