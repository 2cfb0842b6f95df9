// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.carry;

import io.keptlog.domain.Deadline;
import io.keptlog.domain.Durability.Visibility;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.RecoveryReport;
import io.keptlog.domain.claims.StartOffset.Loss;
import io.keptlog.domain.message.RecordReader;
import io.keptlog.domain.message.Slice;
import io.keptlog.domain.message.Slice.RecordRun;
import io.keptlog.storage.PartitionLog;
import io.keptlog.storage.carry.Spans.Span;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.function.LongPredicate;
import org.jspecify.annotations.Nullable;

/**
 * Reads the carried messages of a partition by the offsets that they had there. It has all that were carried before it was made. Messages are carried before
 * their segment is deleted, so make one after you have seen the gap. It never says that a message is missing while damage could hide it. Thread-safe.
 */
public final class CarryLog {
    /** A group's other calls wait meanwhile. */
    private static final int CATCH_UP_MAX_MILLIS = 2_000;

    private static final int READ_ATTEMPTS = 3;
    private static final int SPARE_BATCHES_FACTOR = 4;

    private final PartitionLog log;
    private final CarryIndex index;

    /** @param index of this incarnation of the log */
    public CarryLog(PartitionLog log, CarryIndex index) {
        this.log = log;
        this.index = index;
        catchUp();
    }

    /**
     * What is known of a carried message without reading it.
     *
     * @param deliverAtMillis Unix time, or 0
     */
    public record Entry(long offset, long appendMicros, long deliverAtMillis, int recordBytes) {}

    public interface Visitor<X extends Exception> {
        /** @param message with its first offset and time; valid during this call */
        void visit(RecordReader message) throws X;
    }

    /** The log that stores the batches. Its offsets are called positions here. */
    public PartitionLog log() {
        return log;
    }

    CarryIndex index() {
        return index;
    }

    void catchUp() {
        index.catchUp(log, Deadline.inMillis(CATCH_UP_MAX_MILLIS));
    }

    /** No message was carried from before this offset; {@link Long#MAX_VALUE} if there is none. */
    public long firstOffset() {
        Span first = index.first(0, Long.MAX_VALUE);
        return index.isDamaged() ? 0 : first == null ? Long.MAX_VALUE : first.fromOffset();
    }

    /** Whether a carried message was appended at this time or later. */
    public boolean hasSince(long appendMicros) {
        return list(index.lastFromOffset(), Long.MAX_VALUE).stream()
                .anyMatch(entry -> entry.appendMicros() >= appendMicros);
    }

    /**
     * Returns the offset after the last carried message that was appended before this time, or 0 if there is none. It
     * reads only a few directories.
     *
     * @param toOffset the messages from this offset on do not count
     * @throws KeptlogException PARTITION_DAMAGED, because damage could hide the messages of that time
     */
    public long offsetAt(long appendMicros, long toOffset) {
        requireUndamaged();
        long low = 0;
        long high = toOffset;
        while (low < high) {
            long middle = (low + high) >>> 1;
            Entry first = first(middle, high);
            if (first == null || first.appendMicros() >= appendMicros) {
                high = middle;
            } else {
                low = first.offset() + 1;
            }
        }
        return low;
    }

    private @Nullable Entry first(long fromOffset, long toOffset) {
        for (Batch batch = batch(fromOffset, toOffset); batch != null; batch = batch(batch.span.toOffset(), toOffset)) {
            for (Entry entry : batch.entries) {
                if (batch.counts(entry)) {
                    return entry;
                }
            }
        }
        return null;
    }

    /** When the oldest copy on the disk was carried or last rewritten; {@link Long#MAX_VALUE} if there is none. */
    public long oldestWrittenMicros() {
        return index.oldestWrittenMicros();
    }

    /** The copies on the disk, including those that later batches have replaced. */
    public long storedMessages() {
        return index.storedMessages();
    }

    /** Returns whether a rewrite would need far fewer batches for so many messages, and so shrink the index. */
    public boolean hasSmallBatches(long messages, long bytes) {
        return index.storedBatches() > SPARE_BATCHES_FACTOR * (1 + CarryWriter.batchesFor(messages, bytes));
    }

    /** What the carry log of this incarnation has lost by these reports, in their order. */
    public static List<Loss> losses(long incarnation, List<RecoveryReport> reports) {
        return reports.stream()
                .filter(report -> report.incarnation() == incarnation && lostMessages(report) > 0)
                .map(report -> new Loss(ChronoUnit.MICROS.between(Instant.EPOCH, report.time()), lostMessages(report)))
                .toList();
    }

    /** The most carried messages that are gone for good by this report. It names positions, of which each batch needs one for its directory. */
    private static long lostMessages(RecoveryReport report) {
        boolean gone = report.action() == RecoveryReport.Action.REPAIRED
                || (report.action() == RecoveryReport.Action.REPORTED
                        && report.found() == RecoveryReport.Found.MISSING_SEGMENT);
        if (!gone) {
            return 0;
        }
        long positions = Math.max(0, report.toOffset() - report.fromOffset());
        return positions - Math.ceilDiv(positions, CarryWriter.BATCH_MESSAGES + 1);
    }

    /** Whether a message may have been carried from this offset or a later one. */
    public boolean has(long fromOffset) {
        return index.first(fromOffset, Long.MAX_VALUE) != null;
    }

    /** The offset up to which so many batches reach from this one on, or all of them if there are fewer. */
    public long endOfBatches(long fromOffset, int batches) {
        long end = fromOffset;
        for (int i = 0; i < batches; i++) {
            Span span = index.first(end, Long.MAX_VALUE);
            if (span == null) {
                break;
            }
            end = span.toOffset();
        }
        return end;
    }

    /** See {@link CarryIndex#firstWrittenSince}. */
    public long firstWrittenSince(long position, long fromOffset, long toOffset) {
        return index.firstWrittenSince(position, fromOffset, toOffset);
    }

    /** The segments before this position can go, once the rest is safe. */
    public long firstUsedPosition() {
        requireUndamaged();
        return index.firstUsedPosition();
    }

    /** The carried messages among these offsets, as far as damage does not hide them. */
    public List<Entry> list(long fromOffset, long toOffset) {
        var entries = new ArrayList<Entry>();
        for (Batch batch = batch(fromOffset, toOffset); batch != null; batch = batch(batch.span.toOffset(), toOffset)) {
            batch.entries.stream().filter(batch::counts).forEach(entries::add);
        }
        return entries;
    }

    /**
     * Visits the wanted messages of the first batch that has some of these offsets.
     *
     * @return the offset up to which no other message was carried
     */
    public <X extends Exception> long readSome(long fromOffset, long toOffset, LongPredicate wanted, Visitor<X> visitor)
            throws X {
        Batch batch = batch(fromOffset, toOffset);
        if (batch == null || batch.span.fromOffset() > fromOffset) {
            requireUndamaged();
        }
        if (batch == null) {
            return toOffset;
        }
        int first = -1;
        int last = -1;
        for (int i = 0; i < batch.entries.size(); i++) {
            if (batch.counts(batch.entries.get(i))
                    && wanted.test(batch.entries.get(i).offset())) {
                first = first < 0 ? i : first;
                last = i;
            }
        }
        if (first < 0) {
            return batch.span.toOffset();
        }
        try (Slice slice =
                log.read(batch.span.position() + 1 + first, last - first + 1, Long.MAX_VALUE, Visibility.TOPIC)) {
            if (slice.gap() != null || slice.count() == 0) {
                // The batch was replaced and deleted a moment ago. The caller goes on from here.
                requireGone(batch.span, slice);
                return fromOffset;
            }
            int next = first;
            for (RecordRun run : slice.runs()) {
                next = visit(run, batch.entries, next, wanted, visitor);
            }
            return next > last ? batch.span.toOffset() : batch.entries.get(next).offset();
        }
    }

    private static <X extends Exception> int visit(
            RecordRun run, List<Entry> entries, int first, LongPredicate wanted, Visitor<X> visitor) throws X {
        long at = 0;
        for (Entry entry : entries.subList(first, first + run.count())) {
            var message = new RecordReader(new RecordRun(
                    run.records().asSlice(at, entry.recordBytes()),
                    entry.offset(),
                    1,
                    entry.appendMicros(),
                    run.epoch()));
            if (wanted.test(entry.offset()) && message.next()) {
                visitor.visit(message);
            }
            at += entry.recordBytes();
        }
        return first + run.count();
    }

    private record Batch(Span span, List<Entry> entries) {
        /** A later batch may have replaced a part of this one. */
        boolean counts(Entry entry) {
            return entry.offset() >= span.fromOffset() && entry.offset() < span.toOffset();
        }
    }

    private @Nullable Batch batch(long fromOffset, long toOffset) {
        for (int attempt = 0; attempt < READ_ATTEMPTS; attempt++) {
            Span span = index.first(fromOffset, toOffset);
            if (span == null) {
                return null;
            }
            try (Slice slice = log.read(span.position(), 1, 1, Visibility.TOPIC)) {
                RecordReader message = slice.gap() == null ? slice.first() : null;
                BatchDirectory directory = message != null
                        ? BatchDirectory.read(message, log.spec().incarnation())
                        : null;
                if (directory != null) {
                    return new Batch(span, directory.entries());
                }
                requireGone(span, slice);
            }
        }
        throw KeptlogException.retryable(
                ErrorCode.TRANSIENT_NOT_ACCEPTED, "The carried messages are being rewritten. Nothing was changed.", 1);
    }

    /** The batch was usually replaced and deleted. If the store has lost it instead, and says so by a gap, its messages are missing from now on. */
    private void requireGone(Span span, Slice found) {
        if (found.gap() == null) {
            throw damaged();
        }
        catchUp();
        index.forget(span.position());
    }

    /** @throws KeptlogException PARTITION_DAMAGED */
    public void requireUndamaged() {
        if (index.isDamaged()) {
            throw damaged();
        }
    }

    private KeptlogException damaged() {
        return new KeptlogException(
                ErrorCode.PARTITION_DAMAGED,
                "Partition " + log.spec().ref() + ", which has the carried messages of waiting jobs, is damaged.");
    }
}
