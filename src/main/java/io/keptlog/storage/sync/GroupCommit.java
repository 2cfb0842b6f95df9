// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.sync;

import io.keptlog.domain.Deadline;
import io.keptlog.domain.StoreObserver.SyncReason;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.locks.LockSupport;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;

/**
 * Group commit for one log. Only one fsync runs at a time; it covers every writer that was waiting when it started. Later writers join
 * the next one.
 * <p>The first failure, whatever was thrown, fences the log: every waiter fails, {@link #persistedEnd} never moves again, and fsync is
 * never retried. The kernel reports a failed writeback once and then forgets it, so a second fsync would succeed and prove nothing.
 * <p>Thread-safe. Fsyncs run on the threads of the {@link SyncPool}, or on the thread of a lone writer when the disk is fast.
 */
public final class GroupCommit {
    /** After an fsync that released this many writers, the next one waits for them to write again ... */
    static final int SYNC_CROWD = 8;
    /** ... at most this long. */
    static final long SYNC_GATHER_MAX_NANOS = 1_000_000;
    /** If the last fsync took no longer than this, a lone writer runs the next one on its own thread ... */
    private static final long SYNC_QUICK_NANOS = 1_000_000;
    /** ... unless its deadline is closer than this. */
    private static final long SYNC_ON_CALLER_DEADLINE_NANOS = 1_000_000_000;

    /** The reasons for which somebody may wait. */
    private static final int URGENT =
            bit(SyncReason.ACK) | bit(SyncReason.BARRIER) | bit(SyncReason.SHUTDOWN) | bit(SyncReason.JOURNAL);

    private final Syncable log;
    private final SyncPool pool;

    private volatile long persistedEnd;
    private volatile @Nullable Throwable failure;

    /** Guards all fields below, and every write of those above. */
    private final ReentrantLock lock = new ReentrantLock();

    /** Writers that the running fsync does not cover. */
    private final ArrayDeque<Waiter> waiters = new ArrayDeque<>(2);
    /** One bit for each reason to run the next fsync. {@link #request} also reads it without the lock. */
    private volatile int requested;

    private boolean running;
    private boolean inUrgentQueue;
    private boolean inBackgroundQueue;
    /** Whether the last fsync was fast and released only a few writers. False before the first. */
    private boolean quick;
    /** How long the next fsync waits for more writers to join it. */
    private long gatherNanos;

    private @Nullable Runnable closeAction;
    private boolean closed;

    /**
     * @param persistedEnd everything before it is known to be on stable storage
     */
    public GroupCommit(Syncable log, SyncPool pool, long persistedEnd) {
        this.log = log;
        this.pool = pool;
        this.persistedEnd = persistedEnd;
    }

    /** Everything before this is on stable storage. */
    public long persistedEnd() {
        return persistedEnd;
    }

    /** The first failure, after which nothing is acknowledged any more; null when there was none. */
    public @Nullable Throwable failure() {
        return failure;
    }

    /**
     * Joins the next fsync and waits until everything before {@code end} is on stable storage. An interrupt does not end the wait; the flag
     * is restored.
     */
    public Outcome await(long end, SyncReason reason, Deadline deadline) {
        if (end <= persistedEnd) {
            return Outcome.SYNCED;
        }
        Waiter waiter = new Waiter(end, Thread.currentThread());
        boolean onThisThread;
        lock.lock();
        try {
            if (end <= persistedEnd) {
                return Outcome.SYNCED;
            }
            if (failure != null || closed) {
                return Outcome.FAILED;
            }
            waiters.add(waiter);
            addReason(reason);
            onThisThread = reason == SyncReason.ACK && mayRunOnCaller(deadline);
            if (onThisThread) {
                running = true;
            } else {
                enqueue();
            }
        } finally {
            lock.unlock();
        }
        if (onThisThread) {
            syncOnCaller();
        }
        deadline.parkUntil(() -> waiter.outcome != null);
        if (waiter.outcome == null) {
            lock.lock();
            try {
                waiters.remove(waiter);
            } finally {
                lock.unlock();
            }
        }
        Outcome outcome = waiter.outcome;
        return outcome == null ? Outcome.TIMED_OUT : outcome;
    }

    /** Asks for an fsync of everything appended so far, without waiting. */
    public void request(SyncReason reason) {
        if ((requested & bit(reason)) != 0) {
            return;
        }
        lock.lock();
        try {
            if (failure == null && !closed) {
                addReason(reason);
                enqueue();
            }
        } finally {
            lock.unlock();
        }
    }

    /** Ends acknowledgements for good because something else failed, for example a write. */
    public void fence(Throwable cause) {
        release(fail(cause), Outcome.FAILED);
    }

    /**
     * Runs {@code action} once, when no fsync is running and nobody waits for one. Afterwards no fsync starts and every wait fails. An fsync
     * that was only requested may be skipped.
     */
    public void close(Runnable action) {
        Runnable now;
        lock.lock();
        try {
            closeAction = action;
            now = closeIfIdle();
        } finally {
            lock.unlock();
        }
        now.run();
    }

    /**
     * Whether a lone writer may run the fsync itself: two hand-overs between threads take longer than a fast fsync. The pool allows one such
     * fsync at a time, so a disk that stalls holds at most one caller beyond its deadline. Call with the lock held.
     */
    private boolean mayRunOnCaller(Deadline deadline) {
        return !running
                && !inUrgentQueue
                && waiters.size() == 1
                && quick
                && deadline.remainingNanos() >= SYNC_ON_CALLER_DEADLINE_NANOS
                && pool.beginsOnCaller();
    }

    /** The fsync must not see the caller's interrupt flag; it is restored afterwards. */
    private void syncOnCaller() {
        boolean interrupted = Thread.interrupted();
        try {
            syncOnce();
        } finally {
            pool.endedOnCaller();
            if (interrupted) {
                Thread.currentThread().interrupt();
            }
        }
    }

    /** Joins the pool's queue unless an fsync is running or already queued. Call with the lock held. */
    private void enqueue() {
        boolean urgent = (requested & URGENT) != 0;
        if (running || inUrgentQueue || (inBackgroundQueue && !urgent)) {
            return;
        }
        if (urgent) {
            inUrgentQueue = true;
        } else {
            inBackgroundQueue = true;
        }
        pool.submit(this, urgent);
    }

    /** Runs one fsync if one is due. The pool calls it after taking this log from one of its queues. */
    void run(boolean fromUrgentQueue) {
        boolean due;
        long pauseNanos;
        Runnable onClose;
        lock.lock();
        try {
            if (fromUrgentQueue) {
                inUrgentQueue = false;
            } else {
                inBackgroundQueue = false;
            }
            onClose = closeIfIdle();
            due = isDue();
            running |= due;
            pauseNanos = (requested & URGENT) != 0 ? gatherNanos : 0;
        } finally {
            lock.unlock();
        }
        onClose.run();
        if (due) {
            if (pauseNanos > 0) {
                LockSupport.parkNanos(this, pauseNanos);
            }
            syncOnce();
        }
    }

    /** Call with the lock held. */
    private boolean isDue() {
        return requested != 0 && !running && failure == null && !closed;
    }

    /** Returns the close action when its time has come, otherwise one that does nothing. Call with the lock held; run it without. */
    private Runnable closeIfIdle() {
        Runnable action = closeAction;
        if (action == null || running || (failure == null && !waiters.isEmpty())) {
            return () -> {};
        }
        closeAction = null;
        closed = true;
        return action;
    }

    /** Runs one fsync for everybody who waits now, and releases them. Only the thread that set {@link #running} calls it. */
    private void syncOnce() {
        List<Waiter> group;
        SyncReason reason;
        lock.lock();
        try {
            group = takeWaiters();
            reason = takeReason();
        } finally {
            lock.unlock();
        }
        boolean dirty = log.dirty();
        boolean reported = !dirty;
        long start = System.nanoTime();
        try {
            // A clean log needs no fsync: the previous one started after these writers had appended, and covered them.
            long end = dirty ? log.sync() : persistedEnd;
            long nanos = System.nanoTime() - start;
            int released = publish(end, group, reason, dirty, nanos);
            if (dirty) {
                pool.synced(log.component(), reason, nanos, released, false);
                reported = true;
                log.synced();
            }
        } catch (Throwable e) {
            List<Waiter> others = fail(e);
            if (!reported) {
                pool.synced(log.component(), reason, System.nanoTime() - start, 0, true);
            }
            // Writers that were released before log.synced() failed keep their acknowledgement.
            release(group, Outcome.FAILED);
            release(others, Outcome.FAILED);
        }
        Runnable onClose;
        lock.lock();
        try {
            running = false;
            onClose = closeIfIdle();
            if (isDue()) {
                enqueue();
            }
        } finally {
            lock.unlock();
        }
        onClose.run();
    }

    /**
     * Moves the persisted end and releases everybody before it, including writers that joined while the fsync ran.
     *
     * @return how many writers were released
     * @throws IOException the log was fenced while the fsync ran, so its result cannot be trusted
     */
    private int publish(long end, List<Waiter> group, SyncReason reason, boolean dirty, long nanos) throws IOException {
        List<Waiter> covered = new ArrayList<>(group.size());
        lock.lock();
        try {
            if (failure != null) {
                throw new IOException("The log was fenced during fsync", failure);
            }
            long persisted = Math.max(persistedEnd, end);
            persistedEnd = persisted;
            waiters.addAll(group);
            waiters.removeIf(waiter -> waiter.end <= persisted && covered.add(waiter));
            if (dirty) {
                // A crowd that was just released writes again within about one fsync: waiting that long lets it share
                // the next one.
                boolean crowd = covered.size() >= SYNC_CROWD;
                gatherNanos = crowd && !log.hasLargeSyncs() ? Math.min(nanos, SYNC_GATHER_MAX_NANOS) : 0;
                quick = !crowd && nanos <= SYNC_QUICK_NANOS;
            }
            if (!waiters.isEmpty()) {
                addReason(reason);
            }
        } finally {
            lock.unlock();
        }
        release(covered, Outcome.SYNCED);
        return covered.size();
    }

    /** Fences the log; only the first cause counts. The caller must release the returned waiters. */
    private List<Waiter> fail(Throwable cause) {
        boolean first;
        List<Waiter> failed;
        lock.lock();
        try {
            first = failure == null;
            if (first) {
                failure = cause;
            }
            failed = takeWaiters();
        } finally {
            lock.unlock();
        }
        if (first && log.fenced(cause)) {
            pool.fenced(log.component(), cause);
        }
        return failed;
    }

    /** Call with the lock held. */
    private List<Waiter> takeWaiters() {
        List<Waiter> taken = new ArrayList<>(waiters);
        waiters.clear();
        return taken;
    }

    /** Call without the lock. */
    private static void release(List<Waiter> waiters, Outcome outcome) {
        waiters.forEach(waiter -> waiter.release(outcome));
    }

    @SuppressWarnings("EnumOrdinal") // bits of an int, in memory only
    private static int bit(SyncReason reason) {
        return 1 << reason.ordinal();
    }

    /** Call with the lock held. */
    private void addReason(SyncReason reason) {
        int now = requested;
        requested = now | bit(reason);
    }

    /** Clears all reasons and returns the one to report: the first in the order of {@link SyncReason}. Call with the lock held. */
    @SuppressWarnings("EnumOrdinal") // see bit()
    private SyncReason takeReason() {
        int now = requested;
        requested = 0;
        return SyncReason.values()[Integer.numberOfTrailingZeros(now)];
    }

    /** For tests. */
    record Snapshot(int waiting, boolean idle, boolean quick, long gatherNanos) {}

    Snapshot snapshot() {
        lock.lock();
        try {
            return new Snapshot(waiters.size(), !running && requested == 0, quick, gatherNanos);
        } finally {
            lock.unlock();
        }
    }

    /** How a wait for an fsync ended. */
    public enum Outcome {
        SYNCED,
        /** The fsync that should have covered the write failed: the write may be stored or lost. */
        FAILED,
        /** The deadline passed first. The fsync goes on; its outcome is unknown. */
        TIMED_OUT
    }

    /** The log that a {@link GroupCommit} puts on stable storage. Ends are exclusive, and count offsets or records as the log does. */
    public interface Syncable {
        /** The log's name in log lines and health reports, for example {@code partition 0/1/2}. */
        String component();

        /** Whether an fsync has anything to do. Called by any thread; may be wrong for a moment. */
        boolean dirty();

        /** Whether recent fsyncs had so much to write that sharing them with more writers saves nothing. */
        default boolean hasLargeSyncs() {
            return false;
        }

        /**
         * Puts everything that was appended before this call on stable storage. Never called twice at the same time, and never again after it
         * has thrown anything.
         *
         * @return everything before this end is now on stable storage
         */
        long sync() throws IOException;

        /** Does the work that no acknowledgement waits for, after an fsync has released its waiters. A failure fences the log. */
        default void synced() throws IOException {}

        /**
         * Called once after the first failure, before any waiter learns of it. Must not throw.
         *
         * @return false when the log was closed or deleted before, so that the failure need not be reported
         */
        default boolean fenced(Throwable cause) {
            return true;
        }
    }

    /** A thread that waits for an fsync. Released once; the first outcome counts. */
    private static final class Waiter {
        private final long end;
        private final Thread thread;
        private volatile @Nullable Outcome outcome;

        Waiter(long end, Thread thread) {
            this.end = end;
            this.thread = thread;
        }

        void release(Outcome how) {
            if (outcome == null) {
                outcome = how;
                LockSupport.unpark(thread);
            }
        }
    }
}
