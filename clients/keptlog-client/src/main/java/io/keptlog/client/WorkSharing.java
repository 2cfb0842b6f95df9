// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import java.util.ArrayDeque;
import java.util.HashSet;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Shares prefetched events between a worker's threads. An idle thread joins another thread's claim, waits for a claim request that is in flight,
 * or sends its own. It waits only if the previous claim had work for several threads, so with slow or rare jobs each thread claims for itself.
 *
 * <p>A busy worker that keeps up has one claim at a time. A second request that waits would take each send by itself, and
 * every claim costs the server two writes. Its other threads claim once that one has made no progress for a moment.
 * Thread-safe.
 */
final class WorkSharing {
    /** With this many claims available or in flight, a thread joins one instead of requesting another. Two hide the latency of a request. */
    private static final int CLAIMS_AHEAD = 2;

    private final Lock lock = new ReentrantLock();
    /** Wakes one thread, which wakes the next when it stops waiting. Very short jobs are done before most have woken. */
    private final Condition changed = lock.newCondition();

    private final Queue<SharedClaim> offered = new ArrayDeque<>();
    private final Set<Thread> claiming = new HashSet<>();
    private int waiting;
    /** How many threads the last claim had work for, besides its own. */
    private int helpers;
    /** Whether a claim is being handled, whose acknowledgement will claim again. */
    private boolean handling;
    /** When the last claim request began or brought events. */
    private long progressNanos = System.nanoTime();

    private final BooleanSupplier oneAtATime;

    WorkSharing(BooleanSupplier oneAtATime) {
        this.oneAtATime = oneAtATime;
    }

    /** Returns the claim that this thread has joined. If it returns null, the thread must send a claim request and then call {@link #claimed}. */
    @Nullable
    SharedClaim join() throws InterruptedException {
        lock.lock();
        try {
            // A stalled partition can hold a request for minutes.
            long endNanos = System.nanoTime() + SharedClaim.HOLD_MAX.toNanos();
            while (true) {
                for (SharedClaim shared = offered.peek(); shared != null; shared = offered.peek()) {
                    if (shared.join()) {
                        return shared;
                    }
                    offered.remove();
                }
                long nowNanos = System.nanoTime();
                long leftNanos = isWorkComing() ? endNanos - nowNanos : 0;
                if ((handling || !claiming.isEmpty()) && oneAtATime.getAsBoolean()) {
                    leftNanos = progressNanos + SharedClaim.HOLD_MAX.toNanos() - nowNanos;
                }
                if (leftNanos <= 0) {
                    beginClaim();
                    return null;
                }
                waiting++;
                try {
                    var unused = changed.awaitNanos(leftNanos);
                } finally {
                    waiting--;
                }
            }
        } finally {
            changed.signal();
            lock.unlock();
        }
    }

    private void beginClaim() {
        claiming.add(Thread.currentThread());
        progressNanos = System.nanoTime();
    }

    private boolean isWorkComing() {
        return waiting < claiming.size() * helpers;
    }

    /** Whether a thread should request another claim along with its acknowledgement. If so, it must call {@link #claimed} afterwards. */
    boolean claimAgain() {
        lock.lock();
        try {
            offered.removeIf(old -> !old.needsHelp());
            boolean enough = offered.size() + claiming.size() >= CLAIMS_AHEAD && (!offered.isEmpty() || isWorkComing());
            handling = false;
            if (enough || (!claiming.isEmpty() && oneAtATime.getAsBoolean())) {
                return false;
            }
            beginClaim();
            return true;
        } finally {
            lock.unlock();
        }
    }

    /**
     * Does nothing if this thread was not claiming.
     *
     * @param hasEvents whether the request has brought any
     * @param shared null if it has nothing to share
     */
    void claimed(boolean hasEvents, @Nullable SharedClaim shared) {
        lock.lock();
        try {
            if (claiming.remove(Thread.currentThread())) {
                offered.removeIf(old -> !old.needsHelp());
                if (hasEvents) {
                    handling = true;
                    progressNanos = System.nanoTime();
                }
                helpers = shared == null ? 0 : shared.parallelism - 1;
                if (shared != null && helpers > 0) {
                    offered.add(shared);
                }
                changed.signal();
            }
        } finally {
            lock.unlock();
        }
    }
}
