// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims.steps;

import io.keptlog.domain.Deadline;
import io.keptlog.domain.Doorbell;
import java.util.Comparator;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.function.Supplier;

/**
 * Wakes the callers that wait for the end of certain jobs, so that an acknowledgement wakes only those of its own jobs.
 * Thread-safe.
 */
public final class EndWatch {
    private record Watched(long offset, long waiter) {}

    private final ConcurrentSkipListMap<Watched, Doorbell> byOffset = new ConcurrentSkipListMap<>(
            Comparator.comparingLong(Watched::offset).thenComparingLong(Watched::waiter));
    private final Map<Long, Doorbell> byWaiter = new ConcurrentHashMap<>();

    /**
     * Returns the ended jobs at once if there are any. Otherwise it waits until one may have ended, the deadline has
     * passed, or the same waiter calls again.
     *
     * @param ended returns those of the offsets whose jobs have ended
     */
    public long[] await(long[] offsets, long waiter, Deadline deadline, Supplier<long[]> ended) {
        var woken = new Doorbell();
        Doorbell earlier = byWaiter.put(waiter, woken);
        if (earlier != null) {
            earlier.ring();
        }
        long[] watched = deadline.passed() ? new long[0] : offsets;
        try {
            for (long offset : watched) {
                byOffset.put(new Watched(offset, waiter), woken);
            }
            long[] found = ended.get();
            return found.length == 0 && woken.await(deadline) ? ended.get() : found;
        } finally {
            byWaiter.remove(waiter, woken);
            for (long offset : watched) {
                byOffset.remove(new Watched(offset, waiter), woken);
            }
        }
    }

    /** @param toOffset exclusive */
    void wake(long fromOffset, long toOffset) {
        if (!byOffset.isEmpty()) {
            byOffset.subMap(new Watched(fromOffset, Long.MIN_VALUE), new Watched(toOffset, Long.MIN_VALUE))
                    .values()
                    .forEach(Doorbell::ring);
        }
    }

    void wakeAll() {
        byWaiter.values().forEach(Doorbell::ring);
    }
}
