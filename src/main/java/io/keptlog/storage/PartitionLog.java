// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage;

import io.keptlog.domain.Deadline;
import io.keptlog.domain.Durability.AtRisk;
import io.keptlog.domain.Durability.Evidence;
import io.keptlog.domain.Durability.Visibility;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.message.MessageBatch;
import io.keptlog.domain.message.ScheduledJob;
import io.keptlog.domain.message.Slice;
import io.keptlog.domain.message.Slice.Gap;
import java.util.List;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/** The messages of one incarnation of a partition. Thread-safe; reads never wait for appends. */
public interface PartitionLog {
    PartitionSpec spec();

    /** False on a broker that does not own the partition. Background work that one server should do is left to the owner. */
    default boolean isOwnedHere() {
        return true;
    }

    /** @throws io.keptlog.domain.KeptlogException PARTITION_FENCED if a deletion has failed, and a restart may find that it has happened */
    default void requireNoDeletionInDoubt() {}

    /** Whether {@link #append} waits for other machines, so that a request should write its partitions in parallel. */
    default boolean appendsRemotely() {
        return false;
    }

    /**
     * Appends a batch. Wait on the result until the batch is as durable as you need.
     *
     * @throws io.keptlog.domain.KeptlogException PARTITION_FENCED, NO_SPACE, SERVER_BUSY, TRANSIENT_NOT_ACCEPTED (the deadline passed before the
     *     write), PARTITION_NOT_FOUND (the log was deleted), SEQUENCE_GAP, PRODUCER_FENCED, OFFSET_MISMATCH, IDEMPOTENCY_KEY_REUSED,
     *     SHUTTING_DOWN: nothing was stored.
     *     SYNC_FAILED: a write failed and could not be undone; the batch may be stored
     */
    Appended append(MessageBatch batch, Deadline deadline);

    /**
     * The last job of a schedule, even if retention has deleted its message; null if there is none. In a cluster, only
     * the partition's owner answers this, and only the owner appends the job of a schedule.
     *
     * @throws io.keptlog.domain.KeptlogException the log cannot tell now
     */
    default @Nullable ScheduledJob lastScheduled(long scheduleId, Deadline deadline) {
        throw new KeptlogException(ErrorCode.PARTITION_FENCED, "Partition " + spec().ref() + " takes no writes now.");
    }

    /**
     * Appends a batch that makes something else unreadable, and so must not rely on an outdated decision. Fails like {@link #append}.
     *
     * @param stillWanted is asked once the partition is open on this server
     * @return null if nothing was stored, because the batch is no longer wanted or another broker owns the partition
     */
    default @Nullable Appended appendIf(MessageBatch batch, Deadline deadline, BooleanSupplier stillWanted) {
        return stillWanted.getAsBoolean() ? append(batch, deadline) : null;
    }

    /** Waits for everything before an offset. For one batch, use the result of {@link #append}. */
    SyncTarget syncTarget();

    /**
     * Reads messages in order, starting at {@code fromOffset}.
     *
     * @param maxMessages at least 1
     * @param maxBytes no message is added after this many bytes of uncompressed records; the first message is returned whatever its size
     * @throws io.keptlog.domain.KeptlogException PARTITION_DAMAGED when the start lies in a damaged range; PARTITION_NOT_FOUND when the
     *     log was deleted; SERVER_BUSY when there is no memory for the first message
     */
    Slice read(long fromOffset, int maxMessages, long maxBytes, Visibility visibility);

    /** As {@link #read}, for messages that nobody needs again soon. They do not push others out of the log's cache. */
    default Slice scan(long fromOffset, int maxMessages, long maxBytes) {
        return read(fromOffset, maxMessages, maxBytes, Visibility.TOPIC);
    }

    /**
     * Loads the first messages of a range into the log's cache, if it has one. Fails like {@link #read}.
     *
     * @param endOffset exclusive
     * @return the offset after the loaded messages
     */
    default long prefetch(long fromOffset, long endOffset) {
        return endOffset;
    }

    /**
     * Returns the messages that a reader has seen and that a recovery removed.
     *
     * @param epoch the newest epoch that the reader knows
     * @param offset the reader's next offset
     * @return the offsets below {@code offset} that other messages have taken or will take; null when there are none
     */
    default @Nullable Gap cutSince(long epoch, long offset) {
        return null;
    }

    /**
     * Returns the offset of the first message appended at or after the time, or the visible end when there is none.
     *
     * @param timestampMicros unsigned microseconds since the epoch
     */
    long offsetAt(long timestampMicros, Visibility visibility);

    LogStatus status();

    /** Wakes up readers when new messages become visible. Returns the same object for a visibility as long as the log is open. */
    TailWatch watch(Visibility visibility);

    /** The segments that hold messages. */
    Segments segments();

    /** The segments that take no more messages, oldest first. */
    default List<SealedSegment> sealedSegments() {
        return segments().sealed();
    }

    /**
     * Seals the active segment, unless it is empty, and waits until {@link #deleteSegments} can delete it. Offsets go on in the next one.
     * Returns at the deadline without an error, and does nothing on a broker that does not own the partition.
     *
     * @throws io.keptlog.domain.KeptlogException the log takes no writes, or there is no room for the next segment
     */
    void sealActive(Deadline deadline);

    /**
     * Deletes every sealed segment that ends at or before the offset. A later read that starts below the new first offset reports the
     * reason.
     *
     * @param endOffset exclusive
     * @param reason RETENTION or DELETION
     * @return the deleted segments, oldest first
     */
    List<SealedSegment> deleteSegments(long endOffset, Gap.Reason reason);

    /** @param stillWanted is asked after the deletion's last wait. If it returns false, nothing is deleted */
    default List<SealedSegment> deleteSegments(long endOffset, Gap.Reason reason, BooleanSupplier stillWanted) {
        return stillWanted.getAsBoolean() ? deleteSegments(endOffset, reason) : List.of();
    }

    /**
     * A segment that takes no more messages.
     *
     * @param endOffset exclusive
     * @param sizeBytes size of its frames, without preallocated space
     * @param newestAppendMicros server time of the last append, microseconds since the epoch
     * @param sealedMicros what the clock said when the segment was sealed, 0 when that is unknown. Unlike append times, it follows a clock
     *     that was set back
     */
    record SealedSegment(long baseOffset, long endOffset, long sizeBytes, long newestAppendMicros, long sealedMicros) {}

    /** The segment that takes the next message; see {@link SealedSegment}. */
    record ActiveSegment(long endOffset, long sizeBytes, long oldestAppendMicros, long newestAppendMicros) {}

    /**
     * @param sealed oldest first
     * @param active null while it is empty, and when the log takes no writes
     */
    record Segments(List<SealedSegment> sealed, @Nullable ActiveSegment active) {}

    /**
     * An appended batch: where it lies, and how to wait until it is durable. When the append returns, the bytes are with the operating system
     * (one node) or confirmed by the ack quorum (cluster).
     *
     * @param endOffset exclusive
     * @param duplicate the batch was sent before, by its producer or with its idempotency key; the offsets are those of the stored messages
     * @param syncTarget of the log that holds the batch
     * @param timeMicros the append time, or 0 if it is unknown, as for a duplicate
     */
    record Appended(
            long baseOffset, long endOffset, long epoch, boolean duplicate, SyncTarget syncTarget, long timeMicros) {
        public Appended(long baseOffset, long endOffset, long epoch, boolean duplicate, SyncTarget syncTarget) {
            this(baseOffset, endOffset, epoch, duplicate, syncTarget, 0);
        }

        /** See {@link SyncTarget#awaitReplicated}. */
        public Evidence awaitReplicated(Deadline deadline) {
            return syncTarget.awaitReplicated(endOffset, deadline);
        }

        /** See {@link SyncTarget#awaitPersisted}. */
        public Evidence awaitPersisted(Deadline deadline) {
            return syncTarget.awaitPersisted(endOffset, deadline);
        }
    }

    /**
     * A snapshot of a log. Ends are exclusive.
     *
     * @param firstOffset offset of the oldest message that is kept
     * @param endOffset the next message gets this offset
     * @param visibleEnd readers see messages before it, under the topic's own visibility
     * @param persistedEnd everything before it is on stable storage
     * @param segments at least 1
     * @param sizeBytes size of all frames, without preallocated space
     * @param savedBytes how much larger they would be without compression
     * @param keysDroppedMicros append time of the newest idempotency key that was forgotten early for lack of memory; 0 if none was
     */
    record LogStatus(
            long firstOffset,
            long endOffset,
            long visibleEnd,
            long persistedEnd,
            long epoch,
            int segments,
            long sizeBytes,
            AtRisk atRisk,
            State state,
            long keysDroppedMicros,
            long savedBytes) {
        public LogStatus(
                long firstOffset,
                long endOffset,
                long visibleEnd,
                long persistedEnd,
                long epoch,
                int segments,
                long sizeBytes,
                AtRisk atRisk,
                State state) {
            this(firstOffset, endOffset, visibleEnd, persistedEnd, epoch, segments, sizeBytes, atRisk, state, 0, 0);
        }

        public LogStatus withKeysDropped(long micros) {
            return new LogStatus(
                    firstOffset,
                    endOffset,
                    visibleEnd,
                    persistedEnd,
                    epoch,
                    segments,
                    sizeBytes,
                    atRisk,
                    state,
                    micros,
                    savedBytes);
        }

        /** Whether the log can be read and written. */
        public enum State {
            /** Can be read and written. */
            OPEN,
            /** A write or fsync failed. What was visible can be read; a restart must verify the log before it takes writes. */
            FENCED,
            /** Recovery found damage: readable up to there. */
            DAMAGED,
            /** The disk was too full to set a torn tail aside: readable; recovery is retried. */
            READ_ONLY,
            /** Shutting down or deleted. */
            CLOSED
        }

        public long messages() {
            return endOffset - firstOffset;
        }
    }
}
