// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;

/**
 * Wakes one thread at the earliest time that anybody has asked for. Asking for a later time costs only a read, so a
 * short job can afford it, unlike a timer of its own. Times are those of {@link System#nanoTime}. Thread-safe.
 */
final class Alarm {
    private static final long SLEEP_MAX_NANOS = TimeUnit.DAYS.toNanos(1);

    private final AtomicLong dueNanos = new AtomicLong(System.nanoTime());
    private volatile @Nullable Thread sleeper;

    void ringBy(long nanos) {
        for (long due = dueNanos.get(); nanos - due < 0; due = dueNanos.get()) {
            if (dueNanos.compareAndSet(due, nanos)) {
                LockSupport.unpark(sleeper);
            }
        }
    }

    /** Returns whether this time has come, and otherwise rings by then. */
    boolean hasCome(long nanos, long nowNanos) {
        if (nowNanos - nanos >= 0) {
            return true;
        }
        ringBy(nanos);
        return false;
    }

    /** Rings now, and returns whether an earlier ring has gone unanswered for this long. */
    boolean isIgnoredFor(Duration time, long nowNanos) {
        ringBy(nowNanos);
        return nowNanos - dueNanos.get() > time.toNanos();
    }

    /** Waits until the alarm rings, and then forgets all times. The caller must look at them, and ask again for the later ones. */
    void await() throws InterruptedException {
        sleeper = Thread.currentThread();
        for (long leftNanos; (leftNanos = dueNanos.get() - System.nanoTime()) > 0; ) {
            LockSupport.parkNanos(this, leftNanos);
            if (Thread.interrupted()) {
                throw new InterruptedException();
            }
        }
        dueNanos.set(System.nanoTime() + SLEEP_MAX_NANOS);
    }
}
