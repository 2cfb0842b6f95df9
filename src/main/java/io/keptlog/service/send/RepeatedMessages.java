// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.send;

import io.keptlog.domain.Deadline;
import io.keptlog.domain.Durability.Visibility;
import io.keptlog.domain.Limits;
import io.keptlog.domain.message.MessageBatch;
import io.keptlog.domain.message.RecordReader;
import io.keptlog.domain.message.Slice;
import io.keptlog.domain.message.Slice.RecordRun;
import io.keptlog.service.send.ProduceService.Content;
import io.keptlog.storage.PartitionLog;
import io.keptlog.storage.carry.CarryLog;
import java.lang.foreign.MemorySegment;
import java.util.Arrays;
import java.util.BitSet;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Compares the payloads and keys that an idempotent producer sends again with those that are stored. It reads them from the log, so it needs no state,
 * and works after a restart and on every broker.
 *
 * <p>For sequence numbers before a producer's last few batches, the log knows only a range of offsets, which also has other messages. The
 * payloads then count as the same if the range contains them in their order.
 */
final class RepeatedMessages {
    private static final long READ_BYTES = 1 << 20;
    /** Other messages that a search passes before it gives up. */
    private static final long SEARCH_MAX_BYTES = 64 << 20;

    private RepeatedMessages() {}

    /**
     * @param endOffset exclusive; everything before it must be visible
     * @throws io.keptlog.domain.KeptlogException if the log cannot be read at that offset, for example because it is damaged
     */
    static Content compare(MessageBatch batch, PartitionLog log, long baseOffset, long endOffset, Deadline deadline) {
        RecordReader sent = reader(batch);
        var _ = sent.next();
        boolean exact = endOffset - baseOffset == batch.count();
        boolean deleted = false;
        long passedBytes = 0;
        long next = baseOffset;
        while (next < endOffset) {
            int count = (int) Math.min(endOffset - next, Limits.POLL_COUNT_MAX);
            try (Slice slice = log.read(next, count, READ_BYTES, Visibility.TOPIC)) {
                if (slice.count() == 0 || slice.startOffset() >= endOffset) {
                    return Content.NOT_COMPARED;
                }
                deleted |= slice.startOffset() > next;
                for (long skipped = next; exact && skipped < slice.startOffset(); skipped++) {
                    var _ = sent.next();
                }
                for (RecordRun run : slice.runs()) {
                    var stored = new RecordReader(run);
                    while (stored.next() && stored.offset() < endOffset) {
                        if (!isSame(stored, sent)) {
                            if (exact) {
                                return Content.DIFFERS;
                            }
                            passedBytes += run.records().byteSize() / run.count();
                        } else if (!sent.next()) {
                            return deleted && exact ? Content.NOT_COMPARED : Content.SAME;
                        }
                    }
                }
                next = slice.nextOffset();
            }
            if (next < endOffset && (passedBytes > SEARCH_MAX_BYTES || deadline.passed())) {
                return Content.NOT_COMPARED;
            }
        }
        return deleted ? Content.NOT_COMPARED : Content.DIFFERS;
    }

    /**
     * Visits the messages between two offsets that are not deleted, in no certain order.
     *
     * @param endOffset exclusive; everything before it must be visible
     * @param carried supplies the log that keeps waiting jobs after retention, or null if the partition has none
     * @throws io.keptlog.domain.KeptlogException what a read throws
     */
    static void forEachStored(
            long baseOffset,
            long endOffset,
            PartitionLog log,
            Supplier<@Nullable CarryLog> carried,
            Consumer<RecordReader> visitor) {
        var seen = new BitSet();
        for (long next = baseOffset; next < endOffset; ) {
            int count = (int) Math.min(endOffset - next, Limits.POLL_COUNT_MAX);
            try (Slice slice = log.read(next, count, READ_BYTES, Visibility.TOPIC)) {
                for (RecordRun run : slice.runs()) {
                    var stored = new RecordReader(run);
                    while (stored.next() && stored.offset() < endOffset) {
                        seen.set((int) (stored.offset() - baseOffset));
                        visitor.accept(stored);
                    }
                }
                next = slice.nextOffset() > next ? slice.nextOffset() : endOffset;
            }
        }
        CarryLog carry = seen.cardinality() < endOffset - baseOffset ? carried.get() : null;
        for (long next = baseOffset; carry != null && next < endOffset; ) {
            next = carry.readSome(next, endOffset, offset -> !seen.get((int) (offset - baseOffset)), visitor::accept);
        }
    }

    static RecordReader reader(MessageBatch batch) {
        MemorySegment body = MemorySegment.ofArray(batch.bytes()).asSlice(batch.bodyOffset(), batch.bodyLength());
        return new RecordReader(new RecordRun(body, 0, batch.count(), 0, 0));
    }

    /** A message may have been stored without its key, by an earlier release. */
    private static boolean isSame(RecordReader stored, RecordReader sent) {
        if (payload(stored).mismatch(payload(sent)) >= 0) {
            return false;
        }
        byte[] storedKey = stored.key();
        byte[] sentKey = sent.key();
        return storedKey == null || sentKey == null || Arrays.equals(storedKey, sentKey);
    }

    static MemorySegment payload(RecordReader reader) {
        return reader.records().asSlice(reader.payloadPosition(), reader.payloadLength());
    }
}
