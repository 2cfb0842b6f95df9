// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import java.util.Iterator;
import java.util.LinkedHashSet;
import java.util.Set;
import java.util.concurrent.FutureTask;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Holds the threads of one worker that have found nothing to claim. The first of them has one long request wait for work,
 * and then claims. The others follow as claims succeed, or when no such request has been open for a moment. Thread-safe.
 */
final class IdleThreads {
    private static final long TICK_NANOS = ClaimFetcher.WAIT.toNanos();

    private final ClientContext context;
    private final ClaimFetcher claims;
    private final BooleanSupplier mayStart;
    private final Runnable onIdle;
    /** The permit of each thread to leave, oldest first. This object's monitor guards it and the next two. */
    private final Set<Semaphore> followers = new LinkedHashSet<>();
    /** That of the thread whose request waits. */
    private @Nullable Semaphore first;
    /** Claims with events since the last empty one. */
    private int successes;

    /** @param onIdle runs on each idle thread, about once a second */
    IdleThreads(ClientContext context, ClaimFetcher claims, BooleanSupplier mayStart, Runnable onIdle) {
        this.context = context;
        this.claims = claims;
        this.mayStart = mayStart;
        this.onIdle = onIdle;
    }

    /** Call it after an empty claim. Returns when this thread should claim again, or may no longer start handlers. */
    void rest() throws InterruptedException {
        if (!claims.canAwaitWork()) {
            return;
        }
        var wake = new Semaphore(0);
        var request = new FutureTask<Void>(() -> awaitWork(wake), null);
        try {
            if (join(wake) && !context.tryInBackground(request)) {
                return;
            }
            while (mayStart.getAsBoolean() && !wake.tryAcquire(TICK_NANOS, TimeUnit.NANOSECONDS) && isWatched()) {
                onIdle.run();
            }
        } finally {
            leave(wake);
            request.cancel(true);
        }
    }

    private void awaitWork(Semaphore wake) {
        try {
            claims.awaitWork();
        } catch (InterruptedException cancelled) {
            Thread.currentThread().interrupt();
        } finally {
            wake.release();
        }
    }

    /** Returns whether this thread is the first. */
    private synchronized boolean join(Semaphore wake) {
        successes = 0;
        if (first != null) {
            followers.add(wake);
            return false;
        }
        first = wake;
        return true;
    }

    private synchronized boolean isWatched() {
        return first != null;
    }

    private synchronized void leave(Semaphore wake) {
        followers.remove(wake);
        if (wake.equals(first)) {
            first = null;
        }
    }

    /** Wakes a thread for each event of a claim, and more with each further claim, because there seems to be a backlog. */
    synchronized void claimed(int events) {
        if (!followers.isEmpty()) {
            wake(events + successes++);
        }
    }

    /** Call it after the worker was stopped or paused. */
    synchronized void wakeAll() {
        wake(followers.size());
        if (first != null) {
            first.release();
        }
    }

    private void wake(int threads) {
        Iterator<Semaphore> oldestFirst = followers.iterator();
        for (int woken = 0; woken < threads && oldestFirst.hasNext(); woken++) {
            oldestFirst.next().release();
            oldestFirst.remove();
        }
    }
}
