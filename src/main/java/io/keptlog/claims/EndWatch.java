// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims;

import io.keptlog.domain.Deadline;
import java.util.Comparator;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;

/**
 * Wakes the callers that wait for the end of single jobs, so that an acknowledgement wakes only those of its own jobs.
 * Thread-safe.
 */
final class EndWatch {
    private record Waiter(long offset, long number) {}

    private final AtomicLong numbers = new AtomicLong();
    private final ConcurrentSkipListMap<Waiter, CountDownLatch> waiters =
            new ConcurrentSkipListMap<>(Comparator.comparingLong(Waiter::offset).thenComparingLong(Waiter::number));

    /**
     * Returns true at once if the test passes. Otherwise it waits until the job may have ended or the deadline has
     * passed, and returns the result of a second test.
     */
    boolean await(long offset, Deadline deadline, BooleanSupplier hasEnded) {
        var waiter = new Waiter(offset, numbers.incrementAndGet());
        var woken = new CountDownLatch(1);
        waiters.put(waiter, woken);
        try {
            return hasEnded.getAsBoolean() || (deadline.await(woken) && hasEnded.getAsBoolean());
        } finally {
            waiters.remove(waiter);
        }
    }

    /** @param toOffset exclusive */
    void wake(long fromOffset, long toOffset) {
        if (!waiters.isEmpty()) {
            waiters.subMap(new Waiter(fromOffset, 0), new Waiter(toOffset, 0))
                    .values()
                    .forEach(CountDownLatch::countDown);
        }
    }
}
