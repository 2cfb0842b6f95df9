// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.log;

import io.keptlog.domain.Deadline;
import io.keptlog.domain.Durability;
import io.keptlog.domain.Durability.AtRisk;
import io.keptlog.domain.Durability.Evidence;
import io.keptlog.domain.Durability.Visibility;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.Fault;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.Offsets;
import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.message.MessageBatch;
import io.keptlog.domain.message.Slice;
import io.keptlog.domain.message.Slice.Gap;
import io.keptlog.storage.PartitionLog;
import io.keptlog.storage.PartitionLog.Appended;
import io.keptlog.storage.PartitionLog.LogStatus;
import io.keptlog.storage.PartitionLog.SealedSegment;
import io.keptlog.storage.SyncTarget;
import io.keptlog.storage.TailWatch;
import io.keptlog.storage.file.FileLayer;
import io.keptlog.storage.frame.FrameChain;
import io.keptlog.storage.log.LogReader.DamagedException;
import io.keptlog.storage.log.LogRecovery.RecoveredLog;
import io.keptlog.storage.log.LogRecovery.RecoveredSegment;
import io.keptlog.storage.log.LogSegment.SegmentSummary;
import io.keptlog.storage.log.TailCheck.Damage;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.locks.ReentrantReadWriteLock;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One partition's log in segment files: where it ends, how far it is synced, its segments, and whether it takes writes.
 * <p>Any thread. Reads take no lock that an append takes, and go on when the log is fenced, damaged or being deleted. Ends never decrease. An
 * open log can become fenced and then closed, never open again.
 */
final class SegmentedLog implements PartitionLog {
    /** An fsync of this much spends its time on the data. Neither zeros in advance nor waiting for more writers pay off then. */
    private static final int SYNC_LARGE_BYTES = 96 << 10;

    private static final Logger LOG = LoggerFactory.getLogger(SegmentedLog.class);
    private static final int READ_TRIES = 100;
    private static final int SYNCS_IN_AVERAGE = 16;

    /** Whether the log takes writes, and the reason if it does not. */
    record Condition(LogStatus.State state, String reason, boolean deleted) {}

    private final LogContext context;
    private final PartitionSpec spec;
    private final PartitionPaths paths;
    private final long epoch;
    private final AtomicReference<Condition> condition;
    /** Held for reading during work on the partition's files by their names; deleting the log waits for that. */
    private final ReentrantReadWriteLock place = new ReentrantReadWriteLock();

    private final TailWatch appendWatch = new TailWatch();
    private final TailWatch syncWatch = new TailWatch();
    private volatile Tail end;
    private volatile Tail synced;
    private volatile List<LogSegment> segments;
    private volatile boolean draining;
    private volatile boolean zeroAhead;
    /** A moving average. Only the running fsync changes it. */
    private volatile long bytesPerSync;

    private volatile long dirtySinceNanos;
    /** The epochs before this start; they end at {@link #recoveredEnd}. */
    private final EpochHistory earlierEpochs;

    private final long recoveredEnd;
    /** The part that recovery could not make readable. */
    private final @Nullable Damage damage;
    /** The first damage that a read or the scrubber found. */
    private volatile @Nullable DamagedException readDamage;
    /** Why messages before the first offset are gone; read from the {@link RemovalFile} when first needed. */
    private volatile Gap.@Nullable Reason removalReason;
    /** Null when the log takes no appends. */
    private final @Nullable LogAppender appender;

    /**
     * Opens a log as recovery left it. Changes no file.
     *
     * @param epoch of the frames that are appended from now on
     */
    SegmentedLog(LogContext context, RecoveredLog recovered, PartitionPaths paths, long epoch) throws IOException {
        this.context = context;
        this.spec = recovered.spec();
        this.paths = paths;
        this.epoch = epoch;
        this.earlierEpochs = recovered.epochs();
        this.recoveredEnd = recovered.endOffset();
        this.damage = recovered.damage();
        String reason = damage == null ? "" : damage.reason();
        this.condition = new AtomicReference<>(new Condition(recovered.state(), reason, false));
        List<LogSegment> opened = new ArrayList<>();
        for (RecoveredSegment segment : recovered.segments()) {
            opened.add(LogSegment.open(context, segment, damage == null && !segment.sealed()));
        }
        this.segments = List.copyOf(opened);
        @Nullable LogSegment last = opened.isEmpty() ? null : opened.getLast();
        long position = last == null
                ? SegmentHeader.FIRST_FRAME_POSITION
                : recovered.active().endPosition();
        this.end = new Tail(last, position, recovered.end(), 0);
        this.synced = recovered.state() == LogStatus.State.READ_ONLY ? checkpointed(recovered, last) : end;
        this.zeroAhead = spec.options().durability() == Durability.PERSISTED;
        this.appender = damage == null ? new LogAppender(this, recovered) : null;
    }

    /** Recovery could not sync a log that it left read-only, so only the checkpoint says what is on stable storage. */
    private static Tail checkpointed(RecoveredLog recovered, @Nullable LogSegment last) {
        Checkpoint known = recovered.checkpoint();
        return known != null
                ? new Tail(last, known.position(), known.end(), 0)
                : new Tail(
                        last, SegmentHeader.FIRST_FRAME_POSITION, new FrameChain(recovered.firstOffset(), 0, 0, 0), 0);
    }

    @Override
    public PartitionSpec spec() {
        return spec;
    }

    @Override
    public Appended append(MessageBatch batch, Deadline deadline) {
        if (appender == null) {
            throw refusal();
        }
        return appender.append(batch, deadline);
    }

    @Override
    public SyncTarget syncTarget() {
        return appender != null ? appender : new ReadOnlyTail(this);
    }

    @Override
    public Slice read(long fromOffset, int maxMessages, long maxBytes, Visibility visibility) {
        if (maxMessages < 1 || fromOffset < 0) {
            throw new IllegalArgumentException("read of " + maxMessages + " messages from offset " + fromOffset);
        }
        for (int tries = 1; ; tries++) {
            requireReadable();
            Tail bound = bound(visibility);
            List<LogSegment> current = segments;
            long first =
                    current.isEmpty() ? bound.endOffset() : current.getFirst().baseOffset();
            long from = Math.max(fromOffset, first);
            Gap gap = fromOffset < first ? new Gap(fromOffset, first, removalReason()) : null;
            if (from >= bound.endOffset()) {
                requireUndamaged(from);
                return new Slice(List.of(), from, 0, bound.endOffset(), epoch, gap, () -> {});
            }
            LogReader reader = new LogReader(this, current, bound, maxMessages, maxBytes);
            if (collect(reader, from, tries)) {
                return new Slice(
                        reader.runs(),
                        reader.startOffset(),
                        reader.count(),
                        bound.endOffset(),
                        epoch,
                        joined(gap, reader.gap()),
                        reader::unpin);
            }
        }
    }

    /** One gap for the removed beginning of the log and a hole right behind it. */
    private static @Nullable Gap joined(@Nullable Gap removed, @Nullable Gap lost) {
        if (removed == null || lost == null) {
            return removed == null ? lost : removed;
        }
        return new Gap(removed.fromOffset(), lost.toOffset(), lost.reason());
    }

    /** @return false when the segments were deleted meanwhile: start again with those that are left */
    private boolean collect(LogReader reader, long from, int tries) {
        boolean kept = false;
        try {
            reader.collect(from);
            kept = true;
        } catch (NoSuchFileException e) {
            kept = reader.count() > 0;
            if (!kept) {
                requireRetry(tries, from, from + 1, e);
            }
        } catch (DamagedException e) {
            kept = reader.count() > 0;
            if (!kept) {
                throw damaged(e);
            }
        } finally {
            if (!kept) {
                reader.unpin();
            }
        }
        return kept;
    }

    /** A file is missing: the log was closed (throws), its segments were deleted meanwhile (returns), or the file is lost (throws in the end). */
    private void requireRetry(int tries, long from, long to, NoSuchFileException e) {
        if (condition().state() == LogStatus.State.CLOSED) {
            throw refusal();
        }
        if (tries >= READ_TRIES) {
            throw damaged(new DamagedException(from, to, "its file is missing", e));
        }
    }

    /** Makes health show the damage. */
    void noteDamage(DamagedException e) {
        if (readDamage == null) {
            readDamage = e;
        }
    }

    private KeptlogException damaged(DamagedException e) {
        noteDamage(e);
        return damaged(e.fromOffset(), e.toOffset(), String.valueOf(e.getMessage()));
    }

    private KeptlogException damaged(long from, long to, String reason) {
        return new KeptlogException(
                        ErrorCode.PARTITION_DAMAGED,
                        "Partition " + ref() + " is damaged: " + Offsets.text(from, to) + " cannot be read: " + reason
                                + (reason.endsWith(".") ? "" : "."))
                .with("from_offset", from)
                .with("to_offset", to);
    }

    private void requireUndamaged(long from) {
        if (damage != null && condition().state() == LogStatus.State.DAMAGED) {
            throw damaged(damage.fromOffset(), Math.max(damage.toOffset(), from + 1), damage.reason());
        }
    }

    @Override
    public long offsetAt(long timestampMicros, Visibility visibility) {
        for (int tries = 1; ; tries++) {
            requireReadable();
            Tail bound = bound(visibility);
            List<LogSegment> current = segments;
            if (current.isEmpty()) {
                return bound.endOffset();
            }
            try {
                long found = new LogReader(this, current, bound, 1, 1).offsetAt(timestampMicros);
                return Math.max(current.getFirst().baseOffset(), Math.min(found, bound.endOffset()));
            } catch (NoSuchFileException e) {
                requireRetry(tries, 0, bound.endOffset(), e);
            } catch (DamagedException e) {
                throw damaged(e);
            }
        }
    }

    /** Recovery cuts nothing from a log that it leaves damaged or read-only. */
    @Override
    public @Nullable Gap cutSince(long readerEpoch, long offset) {
        LogStatus.State now = condition().state();
        if (readerEpoch >= epoch || now == LogStatus.State.DAMAGED || now == LogStatus.State.READ_ONLY) {
            return null;
        }
        long kept = earlierEpochs.endOf(readerEpoch, recoveredEnd);
        return offset > kept ? new Gap(kept, offset, Gap.Reason.RECOVERY) : null;
    }

    @Override
    public LogStatus status() {
        long visibleEnd = bound(Visibility.TOPIC).endOffset();
        Tail persisted = synced;
        Tail last = end;
        List<LogSegment> current = segments;
        long size = 0;
        for (LogSegment segment : current) {
            SegmentSummary sealed = segment.sealed();
            size += (sealed != null ? sealed.endPosition() : last.position()) - SegmentHeader.FIRST_FRAME_POSITION;
        }
        return new LogStatus(
                current.isEmpty() ? last.endOffset() : current.getFirst().baseOffset(),
                last.endOffset(),
                visibleEnd,
                persisted.endOffset(),
                epoch,
                Math.max(1, current.size()),
                size,
                atRisk(persisted, last),
                condition().state());
    }

    AtRisk atRisk() {
        Tail persisted = synced;
        return atRisk(persisted, end);
    }

    private AtRisk atRisk(Tail persisted, Tail last) {
        if (last.endOffset() <= persisted.endOffset()) {
            return AtRisk.NOTHING;
        }
        return new AtRisk(
                last.endOffset() - persisted.endOffset(),
                last.bytes() - persisted.bytes(),
                Math.max(0, TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - dirtySinceNanos)));
    }

    /** The log's problem for health, if it has one. Never fatal, because other partitions may still take writes. */
    Optional<Fault> fault() {
        Condition now = condition();
        DamagedException found = readDamage;
        String problem =
                switch (now.state()) {
                    case OPEN -> found == null
                            ? null
                            : Offsets.text(found.fromOffset(), found.toOffset()) + " cannot be read: "
                                    + found.getMessage();
                    case FENCED, DAMAGED, READ_ONLY -> now.reason();
                    case CLOSED -> null;
                };
        return Optional.ofNullable(problem).map(reason -> new Fault("partition " + ref(), reason, false));
    }

    @Override
    public List<SealedSegment> sealedSegments() {
        return segments.stream()
                .map(LogSegment::sealed)
                .filter(Objects::nonNull)
                .map(SegmentSummary::forRetention)
                .toList();
    }

    @Override
    public List<SealedSegment> deleteSegments(long endOffset, Gap.Reason reason) {
        if (appender == null) {
            throw refusal();
        }
        return appender.deleteSegments(endOffset, () -> noteRemoval(reason));
    }

    private Gap.Reason removalReason() {
        Gap.Reason reason = removalReason;
        if (reason == null) {
            Path file = paths.removal();
            try {
                reason = RemovalFile.read(files(), file, spec.incarnation());
            } catch (IOException e) {
                LOG.warn("Cannot read {}", file, e);
                reason = Gap.Reason.RETENTION;
            }
            removalReason = reason;
        }
        return reason;
    }

    /** Called before readers can see the gap. When the file cannot be written, a restart reports retention. */
    private void noteRemoval(Gap.Reason reason) {
        if (removalReason() == reason) {
            return;
        }
        removalReason = reason;
        Path file = paths.removal();
        try {
            RemovalFile.write(files(), file, spec.incarnation(), reason);
        } catch (IOException e) {
            LOG.warn("Cannot write {}", file, e);
        }
    }

    /** Refuses appends from now on, because the server is shutting down. */
    void drain() {
        draining = true;
    }

    /** @return whether the log was open until now */
    boolean fence(String reason) {
        Condition now = condition();
        return now.state() == LogStatus.State.OPEN
                && condition.compareAndSet(now, new Condition(LogStatus.State.FENCED, reason, false));
    }

    /**
     * Ends appends. Writers that wait for an fsync still get it; then the files are closed.
     *
     * @param deleted whether the files are about to be deleted. Then nobody works on them any more when this returns, so another
     *     incarnation may use their names
     */
    void close(boolean deleted) {
        Condition closed = new Condition(LogStatus.State.CLOSED, deleted ? "deleted" : "closed", deleted);
        boolean wasOpen;
        if (deleted) {
            place.writeLock().lock();
        }
        try {
            wasOpen = Objects.requireNonNull(condition.getAndUpdate(old -> old.deleted() ? old : closed))
                            .state()
                    != LogStatus.State.CLOSED;
        } finally {
            if (deleted) {
                place.writeLock().unlock();
            }
        }
        appendWatch.tell();
        syncWatch.tell();
        if (appender != null && wasOpen) {
            appender.close();
        }
        if (deleted || wasOpen) {
            segments.forEach(LogSegment::retire);
        }
    }

    @Nullable
    LogAppender appender() {
        return appender;
    }

    LogContext context() {
        return context;
    }

    FileLayer files() {
        return context.files();
    }

    PartitionRef ref() {
        return spec.ref();
    }

    PartitionPaths paths() {
        return paths;
    }

    /** The epoch of the frames that are written from now on. */
    long epoch() {
        return epoch;
    }

    /** The place of the next frame. */
    Tail end() {
        return end;
    }

    /** Only for the appender, under its lock. */
    void end(Tail newEnd) {
        end = newEnd;
        appendWatch.tell();
    }

    /** Everything before this point is on stable storage. */
    Tail synced() {
        return synced;
    }

    /** Only for the thread that runs the fsync, after it succeeded. */
    void synced(Tail newSynced) {
        long average = bytesPerSync;
        bytesPerSync = average + (newSynced.bytes() - synced.bytes() - average) / SYNCS_IN_AVERAGE;
        synced = newSynced;
        syncWatch.tell();
    }

    private boolean persistedOnly(Visibility visibility) {
        return visibility == Visibility.PERSISTED || spec.options().durability() == Durability.PERSISTED;
    }

    /** Readers see the messages before this point. */
    Tail bound(Visibility visibility) {
        return persistedOnly(visibility) ? synced : end;
    }

    /** Wakes up readers when {@link #bound} has moved or the log was closed. */
    @Override
    public TailWatch watch(Visibility visibility) {
        return persistedOnly(visibility) ? syncWatch : appendWatch;
    }

    /** Oldest first. Immutable: a roll or a deletion does not disturb readers that use an older list. */
    List<LogSegment> segments() {
        return segments;
    }

    /** Only under the appender's lock. */
    void segments(List<LogSegment> newSegments) {
        segments = List.copyOf(newSegments);
    }

    /** The {@link System#nanoTime} of the oldest append that may be unsynced; has no meaning while the log is clean. */
    long dirtySinceNanos() {
        return dirtySinceNanos;
    }

    void dirtySince(long nanos) {
        dirtySinceNanos = nanos;
    }

    boolean dirty() {
        return end.endOffset() > synced.endOffset();
    }

    /** Whether to write zeros ahead of the appends. They make fsync faster, so this starts with the first write that waits for one.
     * It pauses while fsyncs are large: then writing everything twice costs more than it saves. */
    boolean zeroAhead() {
        return zeroAhead && !hasLargeSyncs();
    }

    boolean hasLargeSyncs() {
        return bytesPerSync >= SYNC_LARGE_BYTES;
    }

    void wantZeroAhead() {
        zeroAhead = true;
    }

    Condition condition() {
        return Objects.requireNonNull(condition.get());
    }

    boolean open() {
        return condition().state() == LogStatus.State.OPEN;
    }

    @FunctionalInterface
    interface FileWork {
        void run() throws IOException;
    }

    /**
     * Works on the partition's files by their names, while the log cannot be deleted.
     *
     * @throws NoSuchFileException the log was deleted, and nothing was done: the names may belong to another incarnation now
     */
    void inPlace(FileWork work) throws IOException {
        place.readLock().lock();
        try {
            if (condition().deleted()) {
                throw new NoSuchFileException("partition " + ref(), null, "deleted");
            }
            work.run();
        } finally {
            place.readLock().unlock();
        }
    }

    /**
     * @throws KeptlogException the log takes no writes; nothing was stored
     */
    void requireWritable() {
        if (!open() || draining) {
            throw refusal();
        }
    }

    /**
     * @throws KeptlogException the log was deleted
     */
    void requireReadable() {
        if (condition().deleted()) {
            throw refusal();
        }
    }

    /** The reason why the log takes no writes. */
    KeptlogException refusal() {
        Condition now = condition();
        if (now.deleted()) {
            return new KeptlogException(
                    ErrorCode.PARTITION_NOT_FOUND, "Partition " + ref() + " was deleted.", "partition_id");
        }
        return switch (now.state()) {
            case OPEN, CLOSED -> KeptlogException.retryable(ErrorCode.SHUTTING_DOWN, "The server is shutting down.", 1);
            case FENCED, DAMAGED, READ_ONLY -> new KeptlogException(
                    ErrorCode.PARTITION_FENCED, "Partition " + ref() + " takes no writes: " + now.reason());
        };
    }

    /**
     * A point between two frames of a log. Immutable: one volatile read returns an offset, a segment and a position that belong together.
     *
     * @param segment null when a damaged log has no segments
     * @param position in bytes from the start of the segment's file
     * @param bytes a running total of frame sizes; only differences have a meaning
     */
    record Tail(@Nullable LogSegment segment, long position, FrameChain chain, long bytes) {
        long endOffset() {
            return chain.endOffset();
        }

        /** The segment that takes the next frame. Call only for a log that has an appender. */
        LogSegment active() {
            return Objects.requireNonNull(segment);
        }

        /** The point after a frame that was written here. */
        Tail after(FrameChain newChain, int frameLength) {
            return new Tail(segment, position + frameLength, newChain, bytes + frameLength);
        }

        /** The same point at the beginning of the next segment. */
        Tail in(LogSegment next) {
            return new Tail(next, SegmentHeader.FIRST_FRAME_POSITION, chain, bytes);
        }
    }

    /** The end of a log that takes no appends. Recovery could not make it appendable, so nothing in it is known to be on stable storage. */
    private record ReadOnlyTail(SegmentedLog log) implements SyncTarget {
        @Override
        public Evidence awaitReplicated(long end, Deadline deadline) {
            if (end > log.end.endOffset()) {
                throw new IllegalArgumentException("The log ends at offset " + log.end.endOffset() + ", not " + end);
            }
            return Evidence.IN_PAGE_CACHE;
        }

        @Override
        public Evidence awaitPersisted(long end, Deadline deadline) {
            throw log.refusal();
        }

        @Override
        public void kick() {}

        @Override
        public long persistedEnd() {
            return log.synced.endOffset();
        }
    }
}
