// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;

/**
 * Decides when a worker's threads may claim and handle events. None may while the worker is paused or stopped. An event runs exclusively if its
 * {@link CrashRisk} demands that. Thread-safe.
 */
final class WorkerGate {
    /** How long an exclusive thread waits for the other threads' requests, which a stalled partition may block for minutes. */
    private static final Duration REQUESTS_MAX = Duration.ofSeconds(5);

    private final Lock lock = new ReentrantLock();

    private final Condition mayClaim = lock.newCondition();
    private final Condition fewerBusy = lock.newCondition();
    private volatile boolean paused;
    private volatile boolean stopped;
    private volatile @Nullable Thread exclusive;
    /** Threads that are between the start of a claim and its last reply. */
    private int active;
    /** Those of them that may call the handler. */
    private final Map<Thread, Handler> handling = new HashMap<>();

    private final IsolationWaits waits = new IsolationWaits(System.nanoTime());

    private record Handler(CrashRisk risk, long sinceNanos) {}

    /** @param busyFor not null if the claim must run alone, and should be given back for this long because other handlers run */
    record Admission(boolean isAllowed, @Nullable Duration busyFor) {}

    /** Waits until this thread may claim. Unless it returns false, because the worker has stopped, {@link #end} must follow. */
    boolean begin() throws InterruptedException {
        lock.lock();
        try {
            while (!stopped && !mayStart()) {
                // A pause lasts until the application ends it.
                mayClaim.await();
            }
            active += stopped ? 0 : 1;
            return !stopped;
        } finally {
            lock.unlock();
        }
    }

    void end() {
        change(fewerBusy, () -> active--);
    }

    /** Whether this thread may call the handler once more. */
    boolean mayStart() {
        return admits(Thread.currentThread());
    }

    /** The same for any thread. It takes no lock. */
    boolean admits(Thread thread) {
        Thread only = exclusive;
        return !stopped && !paused && (only == null || only.equals(thread));
    }

    /**
     * Returns whether this thread may handle its claim; then {@link #endHandling} must follow. If the claim must run alone, it may first wait until
     * the other threads hold no events.
     */
    Admission beginHandling(CrashRisk risk, Event first) throws InterruptedException {
        lock.lock();
        try {
            if (!mustRunAlone(risk)) {
                endExclusive();
            } else if (mayStart()) {
                var job = new IsolationWaits.Key(first.partition(), first.offset(), first.deliveryCount());
                if (!becomeExclusive(job)) {
                    endExclusive();
                    return new Admission(false, waits.delay(job, System.nanoTime()));
                }
                waits.started(job);
            }
            boolean allowed = mayStart();
            if (allowed) {
                handling.put(Thread.currentThread(), new Handler(risk, System.nanoTime()));
            }
            return new Admission(allowed, null);
        } finally {
            lock.unlock();
        }
    }

    private boolean mustRunAlone(CrashRisk risk) {
        return risk == CrashRisk.ISOLATED
                || (risk != CrashRisk.NONE
                        && !handling.values().stream().allMatch(other -> risk.mayRunBeside(other.risk())));
    }

    /** Returns false if other handlers still run. */
    private boolean becomeExclusive(IsolationWaits.Key job) throws InterruptedException {
        long nowNanos = System.nanoTime();
        long busyNanos = handling.values().stream()
                .mapToLong(other -> nowNanos - other.sinceNanos())
                .max()
                .orElse(0);
        long waitNanos = waits.waitNanos(job, busyNanos, nowNanos);
        // A crash during the wait would use up this delivery, which may be the last.
        boolean mayCrash = handling.values().stream().anyMatch(other -> other.risk() == CrashRisk.SUSPECT);
        if (mayCrash || (!handling.isEmpty() && waitNanos == 0)) {
            return false;
        }
        long leftNanos = exclusive == null ? REQUESTS_MAX.toNanos() : 0;
        exclusive = Thread.currentThread();
        while (!handling.isEmpty() && mayStart() && waitNanos > 0) {
            waitNanos = fewerBusy.awaitNanos(waitNanos);
        }
        if (!handling.isEmpty()) {
            waits.waitFailed(System.nanoTime());
            return false;
        }
        while (active > 1 && mayStart() && leftNanos > 0) {
            leftNanos = fewerBusy.awaitNanos(leftNanos);
        }
        return true;
    }

    void endHandling() {
        change(fewerBusy, () -> handling.remove(Thread.currentThread()));
    }

    /** Stops waiting for this thread's handler, which was interrupted but may never return. */
    void abandon(Thread handler) {
        changeForAll(() -> {
            handling.remove(handler);
            if (handler.equals(exclusive)) {
                exclusive = null;
            }
        });
    }

    /** Lets the other threads continue. Call it after an ordinary or empty claim, so that a series of expired leases stops them only once. */
    void endExclusive() {
        if (Thread.currentThread().equals(exclusive)) {
            change(mayClaim, () -> exclusive = null);
        }
    }

    void setPaused(boolean paused) {
        changeForAll(() -> this.paused = paused);
    }

    boolean isPaused() {
        return paused;
    }

    void stop() {
        changeForAll(() -> stopped = true);
    }

    private void changeForAll(Runnable change) {
        change(mayClaim, () -> {
            change.run();
            fewerBusy.signalAll();
        });
    }

    private void change(Condition affected, Runnable change) {
        lock.lock();
        try {
            change.run();
            affected.signalAll();
        } finally {
            lock.unlock();
        }
    }
}
