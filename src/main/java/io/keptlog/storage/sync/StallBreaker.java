// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.sync;

import io.keptlog.domain.Deadline;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;

/**
 * A circuit breaker for a lock that is held during a write. Once a request has waited for seconds in vain, later ones
 * are refused at once, until a write has ended. Otherwise retries would use up their user's share of requests, which reads need
 * too. Thread-safe.
 */
public final class StallBreaker {
    private static final long STALL_NANOS = TimeUnit.SECONDS.toNanos(3);

    private volatile boolean stalled;

    /** @return whether the lock was acquired */
    public boolean acquire(Deadline deadline, Predicate<Deadline> tryAcquire) {
        Deadline until = stalled ? Deadline.inNanos(0) : deadline;
        boolean waitsLong = until.remainingNanos() >= STALL_NANOS;
        if (tryAcquire.test(until)) {
            reset();
            return true;
        }
        if (waitsLong) {
            stalled = true;
        }
        return false;
    }

    /** Call this when a write has ended. */
    public void reset() {
        if (stalled) {
            stalled = false;
        }
    }
}
