// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims;

import io.keptlog.claims.Change.Delivered;
import io.keptlog.domain.claims.RateLimit;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * The sliding window of a rate limit. It sums the deliveries in a fixed number of time slices, so its size does not
 * depend on the rate. A whole slice stays in the window until its last delivery is too old. Not thread-safe.
 */
final class DeliveryLog {
    private static final int SLICES = 100;
    private static final int SLICE_BYTES = 100;

    private final TreeMap<Long, Delivered> byFirstMillis = new TreeMap<>();
    private long total;

    /**
     * Returns the slice that results from adding {@code count} deliveries at this time, which is a new slice or an
     * enlarged one. The log changes only when the result is passed to {@link #put}.
     */
    Delivered sliceWith(long atMillis, long count, RateLimit limit) {
        return sliceWith(atMillis, count, limit.spanMillis() / SLICES);
    }

    /** The same, with slices of the given length. */
    Delivered sliceWith(long atMillis, long count, long sliceMillis) {
        Map.Entry<Long, Delivered> before = byFirstMillis.floorEntry(atMillis);
        if (before == null || atMillis - before.getKey() >= sliceMillis) {
            return new Delivered(atMillis, atMillis, count);
        }
        Delivered slice = before.getValue();
        return new Delivered(slice.firstMillis(), Math.max(slice.lastMillis(), atMillis), slice.count() + count);
    }

    void put(Delivered slice) {
        Delivered replaced = byFirstMillis.put(slice.firstMillis(), slice);
        total += slice.count() - (replaced == null ? 0 : replaced.count());
    }

    void forgetUpTo(long millis) {
        while (total > 0 && oldestMillis() <= millis) {
            total -= byFirstMillis.pollFirstEntry().getValue().count();
        }
    }

    /** Moves the times of all deliveries by this amount. Call it after the wall clock was set. */
    void shift(long millis) {
        List<Delivered> before = slices();
        forgetUpTo(Long.MAX_VALUE);
        before.forEach(
                slice -> put(new Delivered(slice.firstMillis() + millis, slice.lastMillis() + millis, slice.count())));
    }

    long total() {
        return total;
    }

    /** Returns the time of the last delivery in the oldest slice. The log must not be empty. */
    long oldestMillis() {
        return byFirstMillis.firstEntry().getValue().lastMillis();
    }

    /** Returns the time of the newest delivery. The log must not be empty. */
    long newestMillis() {
        return byFirstMillis.lastEntry().getValue().lastMillis();
    }

    List<Delivered> slices() {
        return List.copyOf(byFirstMillis.values());
    }

    long heapBytes() {
        return (long) SLICE_BYTES * byFirstMillis.size();
    }
}
