// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.journal;

import io.keptlog.domain.Deadline;
import io.keptlog.domain.Durability.Evidence;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.Fault;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.Limits;
import io.keptlog.domain.RecoveryReport;
import io.keptlog.domain.RecoveryReport.Action;
import io.keptlog.domain.RecoveryReport.Found;
import io.keptlog.domain.StoreObserver;
import io.keptlog.domain.StoreObserver.SyncReason;
import io.keptlog.storage.SyncTarget;
import io.keptlog.storage.file.DataDirectory;
import io.keptlog.storage.file.DurableFiles;
import io.keptlog.storage.file.FileLayer.NoDescriptorException;
import io.keptlog.storage.file.FileLayer.NoSpaceException;
import io.keptlog.storage.journal.JournalFile.Frame;
import io.keptlog.storage.journal.JournalFile.Mark;
import io.keptlog.storage.journal.JournalRecovery.LoadedJournal;
import io.keptlog.storage.sync.GroupCommit;
import io.keptlog.storage.sync.GroupCommit.Outcome;
import io.keptlog.storage.sync.GroupCommit.Syncable;
import io.keptlog.storage.sync.StallBreaker;
import io.keptlog.storage.sync.SyncPool;
import java.io.IOException;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * An append-only journal. Appends are ordered by one lock and reach the operating system before they return; fsyncs go through
 * {@link GroupCommit}. Thread-safe.
 *
 * <p>A power cut keeps every record whose wait succeeded; a kill of the process keeps every record appended. Throws
 * {@link KeptlogException}: NO_SPACE or SERVER_BUSY (nothing was stored; later writes may succeed), the fenced code of the settings (not stored), or
 * SYNC_FAILED (may be stored). After the first failed write or fsync the journal is fenced: it accepts nothing more until a restart.
 *
 * <p>Positions ("ends") count the writes since the start and are exclusive.
 */
public final class Journal implements SyncTarget, AutoCloseable {
    /** A journal is compacted when the records after its snapshot are larger than this and larger than the snapshot. */
    private static final int JOURNAL_COMPACT_BYTES = 4 << 20;
    /** A compaction begins after an fsync. When it is overdue by this much, the journal asks for that fsync itself. */
    private static final int JOURNAL_OVERDUE_BYTES = 1 << 20;
    /** How long to wait after an abandoned compaction. */
    private static final int JOURNAL_REWRITE_PAUSE_MILLIS = 10_000;
    /** One part of a snapshot; limits the memory that a compaction takes. */
    static final int JOURNAL_SNAPSHOT_PART_BYTES = 1 << 20;
    /** How long a catalog change or a recovery report waits for its fsync; after that its outcome is unknown. */
    static final int JOURNAL_SYNC_MAX_MILLIS = 30_000;

    private static final Logger LOG = LoggerFactory.getLogger(Journal.class);
    private static final long CHECKPOINT_NANOS = TimeUnit.SECONDS.toNanos(1);
    private static final long RESERVE_MILLIS = 5_000;
    static final long LOCK_WAIT_MILLIS = 5_000;

    final JournalSettings settings;
    final JournalEnvironment environment;
    private final Supplier<Iterable<byte[]>> state;
    private final SyncPool syncs;
    private final StallBreaker breaker = new StallBreaker();
    final GroupCommit groupCommit;
    /** Two threads, so that a compaction does not delay the fsyncs of records that nobody waits for. */
    private final ScheduledThreadPoolExecutor background;

    /** Guards all fields below. The journal's owner may hold it to decide and append in one step. */
    final ReentrantLock lock = new ReentrantLock();

    /** Signalled when a compaction has failed, or its generation has become the active one. */
    final Condition compactionOver = lock.newCondition();

    final JournalFeed feed;

    /** The generation that takes the records; null until there is space for the first one. */
    private @Nullable JournalFile active;
    /** What recovery found, until the first generation is written. */
    private @Nullable LoadedJournal loaded;

    private long appended;
    private boolean flushScheduled;
    private @Nullable JournalCompaction compaction;
    private long compactNotBeforeNanos = System.nanoTime();
    private long lateEnd;
    private @Nullable Runnable late;
    private volatile boolean closed;

    /**
     * @param state captures the owner's state, with which each generation begins. Called under the journal's lock, so it must be quick. The
     *     result can be iterated later and more than once, without the lock. It contains every record applied before; later ones only if
     *     applying them twice does no harm, because recovery replays them over it
     */
    Journal(JournalSettings settings, JournalEnvironment environment, Supplier<Iterable<byte[]>> state) {
        this.settings = settings;
        this.environment = environment;
        this.state = state;
        this.feed = new JournalFeed(lock, state);
        this.syncs = new SyncPool(2, environment.threads, Limits.SLOW_SYNC_MILLIS, environment.observer);
        this.groupCommit = new GroupCommit(new JournalSync(), syncs, 0);
        this.background = new ScheduledThreadPoolExecutor(2, environment.threads);
        background.setExecuteExistingDelayedTasksAfterShutdownPolicy(false);
    }

    /** Logs and stores what recovery found, and what was done about it. Returns whether it was stored. */
    boolean report(Consumer<RecoveryReport> reports, LoadedJournal found, Action action, String detail) {
        boolean nothingLost = found.condition() == LoadedJournal.Condition.ONE_COPY_BAD && action == Action.REBUILT;
        var report = new RecoveryReport(
                environment.clock.instant(),
                null,
                0,
                action == Action.CUT ? Found.JOURNAL_TAIL : Found.JOURNAL_DAMAGE,
                action,
                -1,
                -1,
                found.fromPosition(),
                found.toPosition(),
                !nothingLost,
                null,
                settings.component + ": " + detail);
        LOG.warn("Recovery: {} {}: {}", report.found(), action, report.detail());
        try {
            reports.accept(report);
            return true;
        } catch (KeptlogException e) {
            // The start continues: the finding is in the log, and the server reports the disk error separately.
            LOG.error("The recovery report could not be stored: {} ({})", report, e.reason());
            return false;
        }
    }

    /**
     * Writes everything that was loaded into a new generation: after a failed fsync the page cache may show what the disk does not have.
     * When the disk is full, the first append tries again.
     */
    void start(LoadedJournal found) throws IOException {
        for (Path directory : settings.directories) {
            DurableFiles.createDirectories(settings.data.files(), directory);
        }
        lock.lock();
        try {
            loaded = found;
            try {
                beginFirstGeneration(found);
            } catch (NoDescriptorException e) {
                LOG.warn(
                        "{}: too many open files; the first write tries again to begin a new generation",
                        settings.component);
            } catch (NoSpaceException e) {
                environment.observer.noSpace();
                LOG.warn(
                        "{}: the disk is full; the first write tries again to begin a new generation",
                        settings.component);
            } catch (IOException | RuntimeException | Error e) {
                groupCommit.fence(e);
            }
            runLater(this::restoreReserve, RESERVE_MILLIS);
        } finally {
            lock.unlock();
        }
    }

    private JournalFile beginFirstGeneration(LoadedJournal found) throws IOException {
        JournalFile first = begin(found.highest() + 1, state.get());
        try {
            first.sync();
            first.publish();
            first.syncNames();
        } catch (IOException | RuntimeException | Error e) {
            first.discardAfter(e);
            throw e;
        }
        first.markStable(first.written());
        first.writeCheckpoint();
        active = first;
        loaded = null;
        retireOthers(first, found.keep(), found.badFiles());
        return first;
    }

    /** Writes a generation with this snapshot under temporary names, unsynced. On a full disk it takes the reserve. */
    JournalFile begin(long number, Iterable<byte[]> snapshot) throws IOException {
        try {
            return JournalFile.create(settings.data.files(), settings.directories, number, snapshot);
        } catch (NoSpaceException e) {
            if (e instanceof NoDescriptorException || !settings.data.reserve().release()) {
                throw e;
            }
            return JournalFile.create(settings.data.files(), settings.directories, number, snapshot);
        }
    }

    /** Old files do no harm: the next generation tries again to remove them. */
    private void retireOthers(JournalFile newest, long keep, List<Path> damaged) {
        try {
            newest.retireOthers(keep, damaged);
        } catch (IOException e) {
            LOG.warn("{}: old generations could not be removed: {}", settings.component, e.getMessage());
        }
    }

    /**
     * Appends the records in one write and applies them, in the order of the journal.
     *
     * @param applied runs under the journal's lock after the write; must be short and must not throw
     * @return the end to wait for
     */
    long append(List<byte[]> records, Runnable applied) {
        lock.lock();
        try {
            refuseIfNotWritable();
            write(records);
            if (compaction != null) {
                compaction.appended(records);
            }
            wrote(records.size());
            if (isCompactionDue(JOURNAL_OVERDUE_BYTES)) {
                kick();
            }
            applied.run();
            feed.appended(records);
            return appended;
        } finally {
            lock.unlock();
        }
    }

    /** As {@link #append}; on a full disk it uses the reserved space. */
    long appendWithReserve(List<byte[]> records, Runnable applied) {
        try {
            return append(records, applied);
        } catch (KeptlogException e) {
            if (e.code() != ErrorCode.NO_SPACE || !releaseReserve()) {
                throw e;
            }
            return append(records, applied);
        }
    }

    private boolean releaseReserve() {
        try {
            return settings.data.reserve().release();
        } catch (IOException e) {
            LOG.warn("The disk space reserved for a full disk could not be used: {}", e.getMessage());
            return false;
        }
    }

    /** Takes the {@link #lock} for a request. A stalled write holds it, and requests must not pile up behind that. */
    void lockOrRefuse() {
        if (!breaker.acquire(Deadline.inMillis(LOCK_WAIT_MILLIS), until -> until.tryLock(lock))) {
            throw KeptlogException.retryable(
                    ErrorCode.TRANSIENT_NOT_ACCEPTED,
                    "The disk has not finished an earlier write to the " + settings.component
                            + "; nothing was changed.",
                    1);
        }
    }

    /**
     * Takes the {@link #lock} for a request that will append this many bytes. While a compaction lags behind the
     * writers, it first waits for that compaction, because the journal would otherwise grow without limit.
     */
    void lockToAppend(long bytes, Deadline deadline) {
        lockOrRefuse();
        if (!hasRoomFor(bytes) && !awaitRoom(bytes, deadline)) {
            lock.unlock();
            throw KeptlogException.retryable(
                    ErrorCode.TRANSIENT_NOT_ACCEPTED,
                    "Writes arrive faster than the disk can compact the " + settings.component
                            + "; nothing was changed.",
                    1);
        }
    }

    private boolean awaitRoom(long bytes, Deadline deadline) {
        var soon =
                Deadline.inNanos(Math.min(deadline.remainingNanos(), TimeUnit.MILLISECONDS.toNanos(LOCK_WAIT_MILLIS)));
        return soon.await(compactionOver, () -> hasRoomFor(bytes));
    }

    /** A fenced journal never completes its compaction. Its writers must get that refusal instead of waiting. */
    private boolean hasRoomFor(long bytes) {
        return compaction == null || compaction.hasRoomFor(bytes) || closed || groupCommit.failure() != null;
    }

    /** Call with the lock held. */
    private boolean isCompactionDue(long overdueBytes) {
        return active != null
                && active.recordBytes() - overdueBytes > Math.max(settings.compactBytes, active.snapshotBytes())
                && compaction == null
                && !closed
                && System.nanoTime() - compactNotBeforeNanos >= 0;
    }

    /** The end of everything appended so far. Call with the lock held. */
    long end() {
        return appended;
    }

    /** Throws when an append would be refused. */
    void refuseIfNotWritable() {
        if (closed) {
            throw new KeptlogException(ErrorCode.SHUTTING_DOWN, "The server is shutting down.");
        }
        if (!faults().isEmpty()) {
            throw new KeptlogException(
                    settings.fenced,
                    "the " + settings.component + " accepts no writes until the server is restarted: "
                            + faults().getFirst().reason());
        }
    }

    private void write(List<byte[]> records) {
        try {
            JournalFile generation =
                    active == null ? beginFirstGeneration(Objects.requireNonNull(loaded, "started")) : active;
            generation.append(Frame.Kind.RECORD, records);
        } catch (NoDescriptorException e) {
            throw e.refusal("nothing was changed");
        } catch (NoSpaceException e) {
            environment.observer.noSpace();
            if (active != null) {
                // A half-written record was overwritten with zeros. These count as a write, so that flush() waits for
                // them.
                wrote(1);
            }
            throw KeptlogException.causedBy(e, ErrorCode.NO_SPACE, "the disk is full");
        } catch (IOException | RuntimeException | Error e) {
            groupCommit.fence(e);
            throw KeptlogException.causedBy(
                    e, ErrorCode.SYNC_FAILED, "a write to the " + settings.component + " failed");
        }
    }

    /** Call with the lock held. */
    private void wrote(int writes) {
        breaker.reset();
        appended += writes;
        if (!flushScheduled) {
            flushScheduled = true;
            runLater(this::flushByAge, settings.flushAgeMillis);
        }
    }

    /** Costs nothing when somebody has waited for an fsync since. */
    private void flushByAge() {
        lock.lock();
        try {
            flushScheduled = false;
        } finally {
            lock.unlock();
        }
        kick();
    }

    private void restoreReserve() {
        try {
            boolean _ = settings.data.reserve().restore();
        } catch (IOException | RuntimeException e) {
            LOG.warn("The disk space reserved for a full disk could not be restored: {}", e.getMessage());
        }
        lock.lock();
        try {
            clearLeftovers();
            runLater(this::restoreReserve, RESERVE_MILLIS);
        } finally {
            lock.unlock();
        }
    }

    /** The next record would do this too, but may not come before a restart. Call with the lock held. */
    private void clearLeftovers() {
        try {
            if (!closed && active != null && active.hasLeftovers() && faults().isEmpty()) {
                active.clearLeftovers();
                wrote(1);
            }
        } catch (NoSpaceException e) {
            environment.observer.noSpace();
        } catch (IOException e) {
            groupCommit.fence(e);
        }
    }

    /** Call with the lock held. Uses only {@code schedule}, because the simulation of time knows no periodic tasks. */
    private void runLater(Runnable task, long delayMillis) {
        if (!closed) {
            var _ = background.schedule(task, delayMillis, TimeUnit.MILLISECONDS);
        }
    }

    /** The bytes had reached the operating system when the append returned. */
    @Override
    public Evidence awaitReplicated(long end, Deadline deadline) {
        return Evidence.IN_PAGE_CACHE;
    }

    @Override
    public Evidence awaitPersisted(long end, Deadline deadline) {
        return switch (groupCommit.await(end, SyncReason.JOURNAL, deadline)) {
            case SYNCED -> Evidence.ON_STABLE_STORAGE;
            case FAILED ->
                throw new KeptlogException(
                        ErrorCode.SYNC_FAILED,
                        "the " + settings.component + " could not be synced; the write may be stored");
            case TIMED_OUT ->
                throw new KeptlogException(
                        settings.timedOut,
                        "The disk did not confirm the write in time. It may still have been stored.");
        };
    }

    /** Waits until everything written so far is on stable storage, including what a refused write left behind. */
    void flush(Deadline deadline) {
        long end;
        lock.lock();
        try {
            if (active != null && active.hasLeftovers()) {
                throw new KeptlogException(
                        ErrorCode.SYNC_FAILED,
                        "The disk is too full to finish or undo this change. Make room first, or a restart may still carry it out.");
            }
            end = appended;
        } finally {
            lock.unlock();
        }
        Evidence _ = awaitPersisted(end, deadline);
    }

    @Override
    public void kick() {
        groupCommit.request(SyncReason.JOURNAL);
    }

    @Override
    public long persistedEnd() {
        return groupCommit.persistedEnd();
    }

    /**
     * For a caller whose wait timed out: runs this under the lock as soon as everything before {@code end} is on stable storage, perhaps at
     * once. Only the latest request is kept.
     */
    void whenPersisted(long end, Runnable then) {
        lock.lock();
        try {
            lateEnd = end;
            late = then;
            runLate();
        } finally {
            lock.unlock();
        }
    }

    private void runLate() {
        Runnable then = late;
        if (then != null && groupCommit.persistedEnd() >= lateEnd) {
            late = null;
            then.run();
        }
    }

    /** Whether a generation could be written. */
    boolean isWriting() {
        lock.lock();
        try {
            return active != null && faults().isEmpty();
        } finally {
            lock.unlock();
        }
    }

    List<Fault> faults() {
        Throwable failure = groupCommit.failure();
        return failure == null
                ? List.of()
                : List.of(new Fault(settings.component, "a write or fsync failed: " + failure.getMessage(), false));
    }

    /** The fsyncs that {@link GroupCommit} runs, one at a time. */
    private final class JournalSync implements Syncable {
        private long lastCheckpointNanos = System.nanoTime() - CHECKPOINT_NANOS;

        @Override
        public String component() {
            return settings.component;
        }

        @Override
        public boolean dirty() {
            lock.lock();
            try {
                return appended > groupCommit.persistedEnd() || (compaction != null && compaction.ended());
            } finally {
                lock.unlock();
            }
        }

        @Override
        public long sync() throws IOException {
            JournalFile generation;
            Mark mark;
            long end;
            lock.lock();
            try {
                generation = Objects.requireNonNull(active, "active");
                mark = generation.written();
                end = appended;
            } finally {
                lock.unlock();
            }
            generation.sync();
            generation.markStable(mark);
            return end;
        }

        /** Writes the checkpoint, makes room for the next records, and compacts the journal when it has grown. */
        @Override
        public void synced() throws IOException {
            JournalCompaction ended;
            lock.lock();
            try {
                runLate();
                ended = compaction != null && compaction.ended() ? compaction : null;
            } finally {
                lock.unlock();
            }
            if (ended != null && !switchGeneration(ended)) {
                ended.discard();
            }
            lock.lock();
            try {
                prepareNext(Objects.requireNonNull(active, "active"), System.nanoTime());
            } catch (NoSpaceException e) {
                environment.observer.noSpace();
            } finally {
                lock.unlock();
            }
        }

        private void prepareNext(JournalFile generation, long nowNanos) throws IOException {
            if (isCompactionDue(0)) {
                compaction = new JournalCompaction(Journal.this, generation, state.get());
                background.execute(compaction);
            }
            if (nowNanos - lastCheckpointNanos >= CHECKPOINT_NANOS && generation.writeCheckpoint()) {
                lastCheckpointNanos = nowNanos;
                wrote(1);
            }
            generation.makeRoomAhead();
        }

        /**
         * Puts the next generation in the place of the active one. Both have every synced record, so after a crash either will do. The
         * active one takes all records until the next one has its final name, because recovery ignores temporary files.
         *
         * @return false when the compaction failed
         */
        private boolean switchGeneration(JournalCompaction done) throws IOException {
            JournalFile next;
            Mark mark;
            lock.lock();
            try {
                next = done.complete();
                if (next == null) {
                    abandonCompaction();
                    return false;
                }
                mark = next.written();
            } finally {
                lock.unlock();
            }
            next.sync();
            next.markStable(mark);
            JournalFile old;
            lock.lock();
            try {
                if (done.complete() == null) {
                    abandonCompaction();
                    return false;
                }
                compaction = null;
                compactionOver.signalAll();
                next.publish();
                old = Objects.requireNonNull(active, "active");
                active = next;
            } finally {
                lock.unlock();
            }
            next.syncNames();
            closeFile(old);
            retireOthers(next, old.number(), List.of());
            return true;
        }

        /** Call with the lock held. */
        private void abandonCompaction() {
            compaction = null;
            compactNotBeforeNanos = System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(JOURNAL_REWRITE_PAUSE_MILLIS);
        }
    }

    private void closeFile(JournalFile generation) {
        try {
            generation.close();
        } catch (IOException e) {
            LOG.warn("{}: a generation could not be closed: {}", settings.component, e.getMessage());
        }
    }

    /**
     * Syncs what is left and ends.
     *
     * @throws KeptlogException SYNC_FAILED when the last fsync failed or took too long
     */
    @Override
    public void close() {
        long end;
        lock.lock();
        try {
            if (closed) {
                return;
            }
            clearLeftovers();
            closed = true;
            end = appended;
        } finally {
            lock.unlock();
        }
        Deadline deadline = Deadline.inMillis(Limits.SHUTDOWN_MAX_MILLIS);
        boolean synced = groupCommit.await(end, SyncReason.JOURNAL, deadline) == Outcome.SYNCED;
        background.shutdown();
        boolean ended = deadline.awaitTermination(background);
        groupCommit.close(this::closeFiles);
        syncs.close();
        if (!ended || !synced || groupCommit.failure() != null) {
            throw new KeptlogException(
                    ErrorCode.SYNC_FAILED, "the " + settings.component + " could not be synced before the shutdown");
        }
    }

    private void closeFiles() {
        lock.lock();
        try {
            if (active != null) {
                closeFile(active);
            }
            if (compaction != null) {
                compaction.discard();
            }
        } finally {
            lock.unlock();
        }
    }

    /**
     * Shared by all journals of a server.
     *
     * @param threads creates the threads that sync and compact; nothing else may interrupt them
     */
    public record JournalEnvironment(ThreadFactory threads, InstantSource clock, StoreObserver observer) {}

    /**
     * One journal's own settings.
     *
     * @param component its name in health, logs and metrics
     * @param directories one, or two that mirror each other
     * @param fenced error code of a write after a failed fsync
     * @param timedOut error code of a wait that reached its deadline
     * @param flushAgeMillis records that nobody waits for are synced at this age
     * @param compactBytes the journal is compacted when the records after the snapshot are larger than this and than the snapshot
     */
    record JournalSettings(
            String component,
            DataDirectory data,
            List<Path> directories,
            ErrorCode fenced,
            ErrorCode timedOut,
            long flushAgeMillis,
            long compactBytes) {
        JournalSettings(
                String component, DataDirectory data, List<Path> directories, ErrorCode fenced, ErrorCode timedOut) {
            this(
                    component,
                    data,
                    directories,
                    fenced,
                    timedOut,
                    Limits.FLUSH_AGE_DEFAULT_MILLIS,
                    JOURNAL_COMPACT_BYTES);
        }

        JournalSettings withFlushAgeMillis(long millis) {
            return new JournalSettings(component, data, directories, fenced, timedOut, millis, compactBytes);
        }

        JournalSettings withCompactBytes(long bytes) {
            return new JournalSettings(component, data, directories, fenced, timedOut, flushAgeMillis, bytes);
        }
    }
}
