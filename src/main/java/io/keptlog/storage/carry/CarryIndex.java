// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.carry;

import io.keptlog.domain.Deadline;
import io.keptlog.domain.Durability.Visibility;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.message.RecordReader;
import io.keptlog.domain.message.Slice;
import io.keptlog.storage.PartitionLog;
import io.keptlog.storage.PartitionLog.LogStatus;
import io.keptlog.storage.carry.Spans.Span;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;

/**
 * Which batch of a carry log has which offsets of its partition. It is derived from the log alone, by each server that needs it, and has one entry for a
 * batch, not for a message. A position is an offset in the carry log. Thread-safe.
 *
 * <p>The index takes about 80 bytes of heap for each 256 jobs or 256 KiB.
 */
public final class CarryIndex {
    /** The heap of one span or one batch, with its place in a list. */
    private static final int ENTRY_BYTES = 40;

    /** Held while the log is read. The monitor guards the fields. */
    private final ReentrantLock reading = new ReentrantLock();

    private final Spans spans = new Spans();
    /** Ascending by position, including those that later ones have replaced. */
    private final ArrayList<Written> batches = new ArrayList<>();

    private long firstPosition;
    private long endPosition;
    /** The last position that could not be read; -1 if there is none. */
    private long damagedPosition = -1;

    private record Written(long position, long micros, int messages) {}

    /** Reads the directories that are new. After a failure, the next call goes on where this one has stopped. */
    void catchUp(PartitionLog log, Deadline deadline) {
        if (!deadline.tryLock(reading)) {
            throw stillReading();
        }
        try {
            LogStatus status = log.status();
            keepOnly(status.firstOffset(), status.endOffset());
            for (long at = endPosition(); at < status.endOffset(); at = endPosition()) {
                readAt(log, at);
                if (deadline.passed() && endPosition() < status.endOffset()) {
                    throw stillReading();
                }
            }
            if (status.state() == LogStatus.State.DAMAGED) {
                skipDamage(status.endOffset(), status.endOffset());
            }
        } finally {
            reading.unlock();
        }
    }

    private static KeptlogException stillReading() {
        return KeptlogException.retryable(
                ErrorCode.TRANSIENT_NOT_ACCEPTED,
                "The server is still reading the list of carried messages. Nothing was changed.",
                1);
    }

    private void readAt(PartitionLog log, long position) {
        try (Slice slice = log.read(position, 1, 1, Visibility.TOPIC)) {
            if (slice.count() == 0 && slice.nextOffset() <= position) {
                throw stillReading();
            }
            RecordReader message = slice.first();
            BatchDirectory directory =
                    message != null ? BatchDirectory.read(message, log.spec().incarnation()) : null;
            add(slice.startOffset(), directory, message == null ? 0 : message.timestampMicros(), slice.nextOffset());
        } catch (KeptlogException e) {
            if (e.code() != ErrorCode.PARTITION_DAMAGED) {
                throw e;
            }
            skipDamage(
                    position,
                    e.details().get("to_offset") instanceof Long to ? Math.max(to, position + 1) : position + 1);
        }
    }

    private synchronized void add(long position, @Nullable BatchDirectory directory, long writtenMicros, long next) {
        endPosition = next;
        if (directory != null) {
            if (directory.entries().isEmpty()) {
                spans.remove(directory.fromOffset(), directory.toOffset());
            } else {
                spans.put(new Span(directory.fromOffset(), directory.toOffset(), position));
                batches.add(
                        new Written(position, writtenMicros, directory.entries().size()));
            }
            endPosition += directory.entries().size();
        }
    }

    private synchronized void skipDamage(long position, long next) {
        damagedPosition = position;
        endPosition = next;
    }

    private synchronized void keepOnly(long first, long end) {
        if (end < endPosition) {
            // The log has lost its end, and other batches will get those positions.
            spans.removeIf(position -> true);
            batches.clear();
            endPosition = first;
            damagedPosition = -1;
        }
        if (first > firstPosition) {
            spans.removeIf(position -> position < first);
            batches.removeIf(batch -> batch.position < first);
            batches.trimToSize();
            firstPosition = first;
        }
        endPosition = Math.max(endPosition, first);
    }

    synchronized void forget(long position) {
        spans.removeIf(one -> one == position);
    }

    synchronized long endPosition() {
        return endPosition;
    }

    /** Whether a batch could not be read, so that any message may be missing here. */
    synchronized boolean isDamaged() {
        return damagedPosition >= firstPosition;
    }

    /** The first batch that counts for some of these offsets, and for which of them. */
    synchronized @Nullable Span first(long fromOffset, long toOffset) {
        List<Span> found = spans.within(fromOffset, toOffset);
        return found.isEmpty() ? null : found.getFirst();
    }

    synchronized long heapBytes() {
        return (long) ENTRY_BYTES * (spans.all().size() + batches.size());
    }

    synchronized int storedBatches() {
        return batches.size();
    }

    synchronized long oldestWrittenMicros() {
        return batches.isEmpty() ? Long.MAX_VALUE : batches.getFirst().micros;
    }

    synchronized long storedMessages() {
        return batches.stream().mapToLong(Written::messages).sum();
    }

    /** Where the last batch begins to count; {@link Long#MAX_VALUE} if there is none. */
    synchronized long lastFromOffset() {
        return spans.all().isEmpty() ? Long.MAX_VALUE : spans.all().getLast().fromOffset();
    }

    /** The lowest of these offsets whose batch lies at or after the position; {@code toOffset} if there is none. */
    synchronized long firstWrittenSince(long position, long fromOffset, long toOffset) {
        for (Span span : spans.within(fromOffset, toOffset)) {
            if (span.position() >= position) {
                return span.fromOffset();
            }
        }
        return toOffset;
    }

    /** No batch before this position counts any more. */
    synchronized long firstUsedPosition() {
        return spans.all().stream().mapToLong(Span::position).reduce(endPosition, Math::min);
    }
}
