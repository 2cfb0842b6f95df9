// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.log;

import io.keptlog.domain.Deadline;
import io.keptlog.domain.Durability.Evidence;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionSpec.LogOptions;
import io.keptlog.domain.StoreObserver.SyncReason;
import io.keptlog.domain.message.MessageBatch;
import io.keptlog.domain.message.ScheduledJob;
import io.keptlog.storage.PartitionLog.Appended;
import io.keptlog.storage.PartitionLog.SealedSegment;
import io.keptlog.storage.SyncTarget;
import io.keptlog.storage.file.DurableFiles;
import io.keptlog.storage.file.FileLayer.NoDescriptorException;
import io.keptlog.storage.file.FileLayer.NoSpaceException;
import io.keptlog.storage.frame.BlockTable;
import io.keptlog.storage.frame.FrameBody;
import io.keptlog.storage.frame.FrameChain;
import io.keptlog.storage.frame.FrameHeader;
import io.keptlog.storage.log.FrameBuffers.FrameBuffer;
import io.keptlog.storage.log.format.Checkpoint;
import io.keptlog.storage.log.format.IndexFile;
import io.keptlog.storage.log.format.SegmentFile;
import io.keptlog.storage.log.format.SegmentHeader;
import io.keptlog.storage.log.format.SegmentSummary;
import io.keptlog.storage.log.recovery.RecoveredLog;
import io.keptlog.storage.producer.ProducerVerdict;
import io.keptlog.storage.sync.GroupCommit;
import io.keptlog.storage.sync.GroupCommit.Syncable;
import io.keptlog.storage.sync.StallBreaker;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Writes one partition's log: appends frames, begins new segments, and puts both on stable storage.
 * <p>Any thread may append. The lock covers one positional write, and nothing that may take long: an append that needs space waits for
 * it without the lock, until its deadline. Fsyncs go through {@link GroupCommit}.
 * <p>A crash leaves whole frames, and at most one torn frame at the end.
 */
final class LogAppender implements SyncTarget {
    private static final Logger LOG = LoggerFactory.getLogger(LogAppender.class);
    private static final long RETRY_INDEX_NANOS = TimeUnit.SECONDS.toNanos(1);

    private final LogState log;
    private final LogDirectory directory;
    private final LogContext context;
    private final ReentrantLock lock = new ReentrantLock();
    /** Signalled when space is ready, a new segment has begun, a sealed one can be deleted, or the log takes no more appends. */
    private final Condition changed = lock.newCondition();

    private final StallBreaker breaker = new StallBreaker();
    private final GroupCommit groupCommit;
    private final SegmentPreallocator space;
    private final ProducerStateManager producers;
    private final CheckpointWriter checkpoints;
    /** Deletions run one at a time. */
    private final ReentrantLock deletionLock = new ReentrantLock();

    private volatile boolean deletionInDoubt;

    /** Whether a new segment is being created. Guarded by the lock. */
    private boolean rolling;
    /** Full segments that are not synced yet, oldest first. */
    private final ConcurrentLinkedQueue<LogSegment> sealedUnsynced = new ConcurrentLinkedQueue<>();

    /** @param log open, as recovery found it */
    LogAppender(LogContext context, LogState log, LogDirectory directory, RecoveredLog recovered) {
        this.log = log;
        this.directory = directory;
        this.context = context;
        this.groupCommit =
                new GroupCommit(new LogSync(), context.syncs(), log.synced().endOffset());
        this.space = new SegmentPreallocator(context, log, directory, lock, changed, groupCommit::fence);
        this.producers =
                new ProducerStateManager(context, log, directory, lock, recovered.producers(), this::wakeAppends);
        this.checkpoints = new CheckpointWriter(log, directory, producers, recovered.checkpoint(), recovered.epochs());
    }

    /** See {@link io.keptlog.storage.PartitionLog#append}. */
    Appended append(MessageBatch batch, Deadline deadline) {
        log.requireWritable();
        MessageBatch rest = batch;
        while (true) {
            Attempt attempt = attempt(rest, deadline);
            if (attempt.appended != null) {
                return attempt.appended;
            }
            rest = rest.without(attempt.storedMessages);
        }
    }

    /**
     * Either an appended batch or, when only its first messages were stored before, how many; then nothing was written.
     */
    private record Attempt(@Nullable Appended appended, int storedMessages) {}

    private Attempt attempt(MessageBatch batch, Deadline deadline) {
        FrameBody body = FrameBody.of(batch);
        try (FrameBuffer frame = context.buffers().fill(body)) {
            Attempt attempt = null;
            if (lock.tryLock() || breaker.acquire(deadline, until -> until.tryLock(lock))) {
                try {
                    attempt = deadline.awaitResult(changed, () -> tryAppend(frame, body, batch, deadline));
                } finally {
                    breaker.reset();
                    lock.unlock();
                }
            }
            if (attempt == null) {
                throw notAccepted();
            }
            return attempt;
        }
    }

    private static KeptlogException notAccepted() {
        return KeptlogException.retryable(
                ErrorCode.TRANSIENT_NOT_ACCEPTED, "The disk did not accept the write in time; nothing was stored.", 1);
    }

    /** Returns null when the append must wait for space or for the next segment. Call with the lock held. */
    private @Nullable Attempt tryAppend(FrameBuffer frame, FrameBody body, MessageBatch batch, Deadline deadline) {
        while (true) {
            log.requireWritable();
            Tail tail = log.end();
            ProducerVerdict known = producers.check(batch);
            if (known != null) {
                return known.isDuplicate()
                        ? new Attempt(new Appended(known.baseOffset(), known.endOffset(), known.epoch(), true, this), 0)
                        : new Attempt(null, known.oldMessages());
            }
            if (!batch.mayBeStoredAt(tail.endOffset())) {
                throw batch.offsetMismatch(tail.endOffset());
            }
            if (rolling) {
                return null;
            }
            long end = tail.position() + frame.length();
            boolean fits = end <= SegmentFile.limit(log.spec().options())
                    && tail.endOffset() - tail.active().baseOffset() <= context.segmentMessagesMax();
            if (fits || tail.position() == SegmentHeader.FIRST_FRAME_POSITION) {
                if (end <= tail.active().space().readyEnd()) {
                    if (!context.writes().tryAcquire(deadline)) {
                        throw notAccepted();
                    }
                    try {
                        log.requireWritable();
                        return new Attempt(write(frame, body, batch, tail), 0);
                    } finally {
                        context.writes().release();
                    }
                }
                space.want(end);
                space.requireSpaceToCome();
                return null;
            }
            PreparedSegment next = space.takeNext(SegmentHeader.FIRST_FRAME_POSITION + frame.length());
            if (next == null) {
                space.requireSpaceToCome();
                return null;
            }
            roll(tail, next, Long.MAX_VALUE);
        }
    }

    private Appended write(FrameBuffer frame, FrameBody body, MessageBatch batch, Tail tail) {
        FrameChain chain = tail.chain();
        FrameHeader header = new FrameHeader(
                body.length(),
                body.crc(),
                chain.endOffset(),
                Math.max(chain.lastAppendTimeMicros(), context.nowMicros()),
                batch.count(),
                log.spec().incarnation(),
                log.epoch(),
                chain.lastHeaderCrc(),
                log.synced().endOffset(),
                batch.producer(),
                false,
                batch.idempotencyKey(),
                body.compression(),
                batch.schedule());
        int crc = header.write(frame.bytes(), 0, tail.position());
        try {
            tail.active().append(header, frame.bytes(), tail.position());
        } catch (NoSpaceException e) {
            throw context.shortage(log.ref(), e);
        } catch (LogSegment.WriteLostException e) {
            groupCommit.fence(e);
            throw new KeptlogException(
                    ErrorCode.SYNC_FAILED,
                    "The write to partition " + log.ref()
                            + " failed and could not be undone; the messages may be stored.");
        } catch (IOException e) {
            groupCommit.fence(e);
            throw log.refusal();
        }
        if (!log.dirty()) {
            log.dirtySince(System.nanoTime());
        }
        Tail after = tail.after(chain.after(header, crc), frame.length(), BlockTable.savedBytes(header, frame.bytes()));
        producers.written(header);
        log.end(after);
        producers.appended(after);
        space.written(after);
        requestSyncs(after);
        return new Appended(
                header.baseOffset(), header.endOffset(), header.epoch(), false, this, header.appendTimeMicros());
    }

    private void requestSyncs(Tail tail) {
        Tail synced = log.synced();
        LogOptions options = log.spec().options();
        if (tail.endOffset() - synced.endOffset() >= options.messagesRequiredToSave()) {
            groupCommit.request(SyncReason.MESSAGES);
        } else if (tail.bytes() - synced.bytes() >= options.sizeRequiredToSaveBytes()) {
            groupCommit.request(SyncReason.BYTES);
        }
    }

    /**
     * See {@link io.keptlog.storage.PartitionLog#sealActive}. A crash leaves the old segment as the last one, or an empty one after it. The old
     * one is deleted only when the empty one and a checkpoint that names it are on stable storage, so the end offset is never lost.
     */
    void sealActive(Deadline deadline) {
        if (!deadline.tryLock(lock)) {
            return;
        }
        try {
            Tail last = log.end();
            if (last.position() > SegmentHeader.FIRST_FRAME_POSITION
                    && deadline.await(changed, () -> trySeal(last.active()))) {
                // Without appends, nothing else would make the preallocator close the old file.
                space.request();
                SegmentSummary sealed = Objects.requireNonNull(last.active().sealed());
                deadline.await(changed, () -> !log.open() || isDeletable(sealed));
            }
        } finally {
            lock.unlock();
        }
    }

    /** Returns false when it must wait for the next segment. Call with the lock held. */
    private boolean trySeal(LogSegment segment) {
        while (segment.sealed() == null) {
            log.requireWritable();
            if (rolling) {
                return false;
            }
            PreparedSegment next = space.takeNext(SegmentHeader.FIRST_FRAME_POSITION + 1);
            if (next == null) {
                space.requireSpaceToCome();
                return false;
            }
            roll(log.end(), next, space.spaceAfterEarlySeal());
        }
        return true;
    }

    /** Makes a prepared file the active segment. Call with the lock held. */
    private void roll(Tail last, PreparedSegment next, long spaceMaxBytes) {
        var header = new SegmentHeader(log.ref(), log.spec().incarnation(), last.endOffset(), context.nowMicros());
        LogSegment segment;
        try {
            last.active().clearLeftover();
            segment = createSegment(next, header, spaceMaxBytes);
        } catch (NoSpaceException e) {
            space.giveBackNext(next);
            throw context.shortage(log.ref(), e);
        } catch (Throwable e) {
            space.giveBackNext(next);
            groupCommit.fence(e);
            return;
        }
        last.active().seal(last.position(), last.chain(), last.savedBytes(), header.createdMicros());
        sealedUnsynced.add(last.active());
        List<LogSegment> segments = new ArrayList<>(log.segments());
        segments.add(segment);
        log.segments(segments);
        log.end(last.in(segment));
        producers.rolled(log.end());
        space.installed();
        groupCommit.request(SyncReason.SEAL);
        context.observer().rolled();
    }

    /** Gives up the lock meanwhile; {@link #rolling} keeps other appends out. */
    private LogSegment createSegment(PreparedSegment next, SegmentHeader header, long spaceMaxBytes)
            throws IOException {
        rolling = true;
        lock.unlock();
        try {
            next.space().shrinkTo(spaceMaxBytes);
            return LogSegment.create(directory, context.mappings(), next, header);
        } finally {
            lock.lock();
            rolling = false;
            changed.signalAll();
        }
    }

    /** An appended frame is in the page cache, which is all that replicated means on one node. */
    @Override
    public Evidence awaitReplicated(long end, Deadline deadline) {
        return Evidence.IN_PAGE_CACHE;
    }

    @Override
    public Evidence awaitPersisted(long end, Deadline deadline) {
        log.wantZeroAhead();
        return switch (groupCommit.await(end, SyncReason.ACK, deadline)) {
            case SYNCED -> Evidence.ON_STABLE_STORAGE;
            case FAILED ->
                throw new KeptlogException(
                        ErrorCode.SYNC_FAILED,
                        "fsync of partition " + log.ref()
                                + " failed; the messages may be stored or lost. Restart the server to find out.");
            case TIMED_OUT ->
                throw new KeptlogException(
                        ErrorCode.PRODUCE_TIMEOUT,
                        "The disk did not confirm the write in time. The messages are in the log of partition "
                                + log.ref() + ", but may not survive a power failure.");
        };
    }

    @Override
    public void kick() {
        if (log.dirty()) {
            groupCommit.request(SyncReason.ACK);
        }
    }

    @Override
    public long persistedEnd() {
        return log.synced().endOffset();
    }

    /**
     * The fsync that {@link GroupCommit} runs: first full segments in order, then the active one, then the directory if it has a new name.
     * Only then the synced end moves. Usually that is one fsync of one file.
     */
    private final class LogSync implements Syncable {
        /** Segments whose index files are still to be written. */
        private final List<LogSegment> sealedNow = new ArrayList<>();

        @Override
        public String component() {
            return "partition " + log.ref();
        }

        @Override
        public boolean dirty() {
            return log.dirty() || !sealedUnsynced.isEmpty();
        }

        @Override
        public boolean hasLargeSyncs() {
            return log.hasLargeSyncs();
        }

        @Override
        public long sync() throws IOException {
            long start = System.nanoTime();
            Tail covers = log.end();
            LogSegment active = covers.active();
            for (LogSegment sealed = sealedUnsynced.peek();
                    sealed != null && sealed.baseOffset() < active.baseOffset();
                    sealed = sealedUnsynced.peek()) {
                sealed.sync();
                sealed.closeFile();
                sealedUnsynced.remove();
                sealedNow.add(sealed);
            }
            active.sync();
            if (!active.hasDurableName()) {
                syncName(active);
            }
            log.synced(covers);
            if (log.dirty()) {
                // Whatever is unsynced now was appended after this fsync had started.
                log.dirtySince(start);
            }
            return covers.endOffset();
        }

        private void syncName(LogSegment segment) throws IOException {
            try {
                directory.inPlace(segment::syncName);
            } catch (IOException e) {
                if (!log.condition().deleted()) {
                    throw e;
                }
            }
        }

        @Override
        public void synced() throws IOException {
            try {
                producers.synced();
                if (sealedNow.isEmpty()) {
                    checkpoints.synced();
                    return;
                }
                wakeAppends();
                try {
                    checkpoints.sync();
                } catch (NoDescriptorException e) {
                    LOG.debug("The checkpoint of {} is written when the log is idle", component(), e);
                }
                for (LogSegment segment : sealedNow) {
                    context.background().execute(() -> writeIndex(segment));
                }
                sealedNow.clear();
            } catch (NoSpaceException e) {
                // No acknowledgement needs the checkpoint or the index; a later fsync writes them.
                context.countShortage(e);
            } catch (IOException e) {
                if (!log.condition().deleted()) {
                    throw e;
                }
            }
        }

        /** The index file is a cache: recovery rebuilds it from the frames when it is missing. */
        private void writeIndex(LogSegment segment) {
            SegmentSummary summary = Objects.requireNonNull(segment.sealed());
            try {
                directory.inPlace(() -> {
                    if (directory.files().exists(segment.path())) {
                        Path index = directory.paths().index(segment.baseOffset());
                        IndexFile.write(directory.files(), index, log.spec().incarnation(), summary, segment.index());
                    }
                });
            } catch (NoDescriptorException e) {
                context.background().schedule(() -> writeIndex(segment), RETRY_INDEX_NANOS);
            } catch (IOException e) {
                if (!log.condition().deleted()) {
                    LOG.warn("Cannot write the index of {}, segment {}", component(), segment.baseOffset(), e);
                }
            }
        }

        @Override
        public boolean fenced(Throwable cause) {
            boolean news = log.fence("a write or fsync failed. Restart the server to verify what is on the disk.");
            wakeAppends();
            return news;
        }
    }

    /**
     * Deletes the oldest segments; see {@link io.keptlog.storage.PartitionLog#deleteSegments}. First the checkpoint records the new first
     * offset on stable storage, then readers stop finding the segments, then the files are deleted. Readers that are still in a segment keep
     * its mapping. A crash may leave files below the checkpoint's first offset; recovery deletes them.
     *
     * @param beforeGap runs before readers can notice that the segments are gone
     */
    List<SealedSegment> deleteSegments(long endOffset, Runnable beforeGap) {
        deletionLock.lock();
        try {
            log.requireWritable();
            List<LogSegment> segments = log.segments();
            int count = deletable(segments, endOffset);
            if (count == 0) {
                return List.of();
            }
            recordFirstOffset(segments.get(count).baseOffset());
            beforeGap.run();
            lock.lock();
            try {
                log.segments(log.segments().subList(count, log.segments().size()));
            } finally {
                lock.unlock();
            }
            List<SealedSegment> deleted = new ArrayList<>(count);
            for (LogSegment segment : segments.subList(0, count)) {
                deleted.add(segment.forRetention());
                deleteFiles(segment);
            }
            return List.copyOf(deleted);
        } finally {
            deletionLock.unlock();
        }
    }

    /** Counts the full segments before the offset that may go. */
    private int deletable(List<LogSegment> segments, long endOffset) {
        int count = 0;
        while (count < segments.size() - 1) {
            SegmentSummary summary = segments.get(count).sealed();
            if (summary == null || summary.endOffset() > endOffset || !isDeletable(summary)) {
                break;
            }
            count++;
        }
        return count;
    }

    /**
     * A later segment must be synced, because it keeps the log's end. A segment must also stay while the state of idempotent producers can
     * only be restored from its frames, that is until a later snapshot is on stable storage.
     */
    private boolean isDeletable(SegmentSummary segment) {
        return log.synced().active().baseOffset() >= segment.endOffset()
                && producers.snapshotEnd() >= segment.endOffset();
    }

    private void recordFirstOffset(long firstOffset) {
        try {
            checkpoints.advanceFirst(firstOffset);
        } catch (NoSpaceException e) {
            throw context.shortage(log.ref(), e);
        } catch (IOException e) {
            log.requireReadable(); // Deleted meanwhile, so its directory is disappearing.
            groupCommit.fence(e);
            deletionInDoubt = true;
            throw log.refusal();
        }
    }

    boolean isDeletionInDoubt() {
        return deletionInDoubt;
    }

    private void deleteFiles(LogSegment segment) {
        segment.retire();
        for (Path file : List.of(segment.path(), directory.paths().index(segment.baseOffset()))) {
            try {
                directory.inPlace(() -> DurableFiles.deleteTree(directory.files(), file));
            } catch (IOException e) {
                LOG.warn("Cannot delete {}; the next start deletes it", file, e);
            }
        }
    }

    /** Makes everybody who waits for space or for a sealed segment look again. Returns after the append that is writing now. */
    private void wakeAppends() {
        lock.lock();
        try {
            changed.signalAll();
        } finally {
            lock.unlock();
        }
    }

    /** Called several times a second: syncs messages at the flush age, and writes the checkpoint of an idle log. */
    void tick(long flushAgeNanos, long tickNanos) {
        if (!log.open()) {
            return;
        }
        if (log.dirty()) {
            if (System.nanoTime() - log.dirtySinceNanos() + tickNanos >= flushAgeNanos) {
                groupCommit.request(SyncReason.AGE);
            }
        } else if (checkpoints.idleIsDue() || producers.idleIsDue()) {
            context.background().execute(this::checkpointIdle);
        }
    }

    private void checkpointIdle() {
        if (!log.open()) {
            return;
        }
        try {
            checkpoints.sync();
            producers.idle();
        } catch (NoSpaceException e) {
            LOG.debug("No space or descriptor for the checkpoint of partition {}", log.ref(), e);
        } catch (IOException | RuntimeException | Error e) {
            if (log.open()) {
                groupCommit.fence(e);
            }
        }
    }

    /** Requests the last fsync of a log that takes no more appends, without waiting, so that those of many logs run together. */
    void requestFinalSync() {
        wakeAppends();
        if (log.dirty()) {
            groupCommit.request(SyncReason.SHUTDOWN);
        }
    }

    /** @return the checkpoint for the clean marker, or null when the last fsync failed or did not end in time */
    @Nullable
    Checkpoint awaitFinalSync(Deadline deadline) {
        return switch (groupCommit.await(log.end().endOffset(), SyncReason.SHUTDOWN, deadline)) {
            case SYNCED -> checkpoints.now();
            case FAILED, TIMED_OUT -> null;
        };
    }

    @Nullable
    ScheduledJob lastScheduled(long scheduleId, Deadline deadline) {
        if (!deadline.tryLock(lock)) {
            throw notAccepted();
        }
        try {
            return producers.lastScheduled(scheduleId);
        } finally {
            lock.unlock();
        }
    }

    long keysDroppedMicros() {
        return producers.keys().droppedMicros();
    }

    /** Closes the files once nobody waits for an fsync any more. Call after the state is closed. */
    void close() {
        producers.keys().close();
        wakeAppends();
        space.request();
        groupCommit.close(() -> {
            try {
                for (LogSegment sealed = sealedUnsynced.poll(); sealed != null; sealed = sealedUnsynced.poll()) {
                    sealed.closeFile();
                }
                log.end().active().closeFile();
            } catch (IOException e) {
                LOG.warn("Cannot close the files of partition {}", log.ref(), e);
            }
        });
    }
}
