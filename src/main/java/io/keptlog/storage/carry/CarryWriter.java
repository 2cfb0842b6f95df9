// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.carry;

import io.keptlog.domain.Deadline;
import io.keptlog.domain.Durability;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.catalog.TopicEntry.TopicOptions;
import io.keptlog.domain.message.BatchBuilder;
import io.keptlog.domain.message.BufferPool;
import io.keptlog.domain.message.EventAttributes;
import io.keptlog.domain.message.MessageBatch;
import io.keptlog.domain.message.RecordReader;
import io.keptlog.storage.PartitionLog;
import io.keptlog.storage.carry.CarryLog.Entry;
import java.lang.foreign.ValueLayout;
import java.util.ArrayList;
import java.util.List;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Replaces the carried messages of a range of offsets by those that are added. Make it before you decide which those are: it fails if another writer has
 * changed the same range since. Each batch is complete for its part of the range, so a crash or a failure may end it anywhere. For one thread.
 */
public final class CarryWriter {
    /** A reader of one message may have to fetch its whole batch. */
    static final int BATCH_MESSAGES = 256;

    private static final int BATCH_BYTES = 256 << 10;
    /** Upper bounds of what a batch needs besides its records. */
    private static final int BATCH_OVERHEAD_BYTES = 256;

    private static final int ENTRY_BYTES = 32;
    private static final int WRITE_MAX_MILLIS = 10_000;

    private final Supplier<CarryLog> create;
    private final TopicOptions options;
    private final BufferPool pool;
    private final long beganAtPosition;
    private final List<Entry> entries = new ArrayList<>();
    private final List<byte[]> records = new ArrayList<>();
    private @Nullable CarryLog target;
    private @Nullable BooleanSupplier stillWanted;
    private int writeMaxMillis = WRITE_MAX_MILLIS;
    private long fromOffset;
    private int bytes;

    /**
     * @param existing null if the partition has no carry log yet
     * @param create is asked when there is something to write and no log
     */
    public CarryWriter(
            @Nullable CarryLog existing,
            Supplier<CarryLog> create,
            TopicOptions options,
            BufferPool pool,
            long fromOffset) {
        this.target = existing;
        this.create = create;
        this.options = options;
        this.pool = pool;
        this.beganAtPosition = existing == null ? 0 : existing.index().endPosition();
        this.fromOffset = fromOffset;
    }

    /**
     * Makes each append ask the condition first, and fail if it no longer holds. A batch drops what it does not list.
     *
     * @param validMillis no append begins later than this after it has asked. A change that ends the condition waits so long for a writer on its own broker, but not for one on another broker
     */
    public void onlyWhile(BooleanSupplier condition, int validMillis) {
        stillWanted = condition;
        writeMaxMillis = validMillis;
    }

    /** The most that these messages take in a carry log after one writer has written them, before compression. */
    public static long storedBytes(List<Entry> entries) {
        long bytes = entries.stream().mapToLong(Entry::recordBytes).sum();
        return bytes + (long) ENTRY_BYTES * entries.size() + BATCH_OVERHEAD_BYTES * batchesFor(entries.size(), bytes);
    }

    /** The most batches that one writer needs for these messages. */
    static long batchesFor(long messages, long bytes) {
        return Math.ceilDiv(messages, BATCH_MESSAGES) + 2 * (bytes / BATCH_BYTES);
    }

    /**
     * @param offset above the previous one
     * @param attributes as for {@link RecordReader#recordWith}
     */
    public void add(long offset, RecordReader message, EventAttributes attributes) {
        byte[] record = message.recordWith(attributes).toArray(ValueLayout.JAVA_BYTE);
        if (entries.size() == BATCH_MESSAGES || (!entries.isEmpty() && record.length > BATCH_BYTES - bytes)) {
            writeUpTo(offset);
        }
        entries.add(new Entry(offset, message.timestampMicros(), message.deliverAtMillis(), record.length));
        records.add(record);
        bytes += record.length;
    }

    /** @param toOffset the exclusive end of the range */
    public void finish(long toOffset) {
        if (!entries.isEmpty() || (target != null && target.index().first(fromOffset, toOffset) != null)) {
            writeUpTo(toOffset);
        }
    }

    private void writeUpTo(long toOffset) {
        CarryLog carry = target == null ? create.get() : target;
        target = carry;
        var deadline = Deadline.inMillis(writeMaxMillis);
        while (!tryAppend(carry, toOffset, deadline)) {
            if (deadline.passed()) {
                throw overtaken();
            }
            carry.catchUp();
        }
        carry.catchUp();
        fromOffset = toOffset;
        entries.clear();
        records.clear();
        bytes = 0;
    }

    /** Returns false if another writer has appended meanwhile. */
    private boolean tryAppend(CarryLog carry, long toOffset, Deadline deadline) {
        long position = carry.index().endPosition();
        if (carry.firstWrittenSince(beganAtPosition, fromOffset, toOffset) < toOffset) {
            throw overtaken();
        }
        try (var batch = new BatchBuilder(pool, bytes + BATCH_OVERHEAD_BYTES + ENTRY_BYTES * entries.size())) {
            new BatchDirectory(fromOffset, toOffset, entries)
                    .addTo(batch, carry.log().spec().incarnation(), position);
            records.forEach(batch::copy);
            MessageBatch built = batch.build().at(position).storedWith(options.storedCompression());
            if (stillWanted == null) {
                carry.log().append(built, deadline);
            } else if (carry.log().appendIf(built, deadline, stillWanted) == null) {
                throw KeptlogException.retryable(
                        ErrorCode.TRANSIENT_NOT_ACCEPTED, "The topic or the partition's owner has just changed.", 1);
            }
            return true;
        } catch (KeptlogException e) {
            if (e.code() != ErrorCode.OFFSET_MISMATCH) {
                throw e;
            }
            return false;
        }
    }

    private static KeptlogException overtaken() {
        return KeptlogException.retryable(
                ErrorCode.TRANSIENT_NOT_ACCEPTED, "The same messages are being carried by another thread.", 1);
    }

    /** Waits until everything before this position is at least as durable as any message of the topic. */
    public static void awaitDurable(PartitionLog log, long endPosition, TopicOptions options) {
        // Bookies that do not sync confirm a write as well, and that is enough for a topic that is not persisted.
        if (log.status().persistedEnd() < endPosition || options.durability() == Durability.PERSISTED) {
            log.syncTarget().awaitPersisted(endPosition, Deadline.inMillis(WRITE_MAX_MILLIS));
        }
    }
}
