// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import java.util.ArrayDeque;
import java.util.HashSet;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;

/**
 * Decides whether an idle thread of a worker joins the claim of another, waits for one that is under way, or claims itself. It waits only if that
 * claim is likely to have work for it, judging by the last one. So with slow or rare jobs, every thread claims for itself. Thread-safe.
 */
final class WorkSharing {
    /** So many claims may be on offer or under way before a thread rather helps than adds another. They bridge the time of a request. */
    private static final int CLAIMS_AHEAD = 2;

    private final Lock lock = new ReentrantLock();
    /** Wakes one thread, which wakes the next when it stops waiting. Very short jobs are done before most have woken. */
    private final Condition changed = lock.newCondition();

    private final Queue<SharedClaim> offered = new ArrayDeque<>();
    private final Set<Thread> claiming = new HashSet<>();
    private int waiting;
    /** How many threads the last claim had work for, besides its own. */
    private int helpers;

    /** Returns a claim that this thread has joined. After null it must claim itself, and {@link #claimed} must follow. */
    @Nullable
    SharedClaim join() throws InterruptedException {
        lock.lock();
        try {
            // A stalled partition can hold a request for minutes.
            long leftNanos = SharedClaim.HOLD_MAX.toNanos();
            while (true) {
                for (SharedClaim shared = offered.peek(); shared != null; shared = offered.peek()) {
                    if (shared.join()) {
                        return shared;
                    }
                    offered.remove();
                }
                if (leftNanos <= 0 || !isWorkComing()) {
                    claiming.add(Thread.currentThread());
                    return null;
                }
                waiting++;
                try {
                    leftNanos = changed.awaitNanos(leftNanos);
                } finally {
                    waiting--;
                }
            }
        } finally {
            changed.signal();
            lock.unlock();
        }
    }

    private boolean isWorkComing() {
        return waiting < claiming.size() * helpers;
    }

    /** For a thread that has a claim to acknowledge: whether it should ask for another. Then {@link #claimed} must follow. */
    boolean claimAgain() {
        lock.lock();
        try {
            offered.removeIf(old -> !old.needsHelp());
            boolean enough = offered.size() + claiming.size() >= CLAIMS_AHEAD && (!offered.isEmpty() || isWorkComing());
            return !enough && claiming.add(Thread.currentThread());
        } finally {
            lock.unlock();
        }
    }

    /**
     * Does nothing if this thread was not claiming.
     *
     * @param shared null if it has nothing to share
     */
    void claimed(@Nullable SharedClaim shared) {
        lock.lock();
        try {
            if (claiming.remove(Thread.currentThread())) {
                offered.removeIf(old -> !old.needsHelp());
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
