// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims.state;

import io.keptlog.claims.state.Change.Delivered;
import io.keptlog.domain.claims.RateLimit;
import java.util.Arrays;
import java.util.List;
import java.util.stream.IntStream;

/**
 * The sliding window of a rate limit. It sums the deliveries in a fixed number of time slices, so its size does not
 * depend on the rate. A whole slice stays in the window until its last delivery is too old. Not thread-safe.
 */
public final class DeliveryLog {
    private static final int SLICES = 100;

    /** The numbers of one slice in {@link #slices}: the times of its first and last delivery, and its count. */
    private static final int WIDTH = 3;

    static final int SLICE_BYTES = WIDTH * Long.BYTES;

    private static final long[] EMPTY = {};

    /** Sorted by the time of the first delivery. A group can have a log for each of its keys, so slices are no objects. */
    private long[] slices = EMPTY;

    private long total;

    /**
     * Returns the slice that results from adding {@code count} deliveries at this time, which is a new slice or an
     * enlarged one. The log changes only when the result is passed to {@link #put}.
     */
    public Delivered sliceWith(long atMillis, long count, RateLimit limit) {
        return sliceWith(atMillis, count, limit.spanMillis() / SLICES);
    }

    /** The same, with slices of the given length. */
    Delivered sliceWith(long atMillis, long count, long sliceMillis) {
        int index = lastBegunBy(atMillis);
        Delivered slice = index < 0 ? null : get(index);
        if (slice == null || atMillis - slice.firstMillis() >= sliceMillis) {
            return new Delivered(atMillis, atMillis, count);
        }
        return new Delivered(slice.firstMillis(), Math.max(slice.lastMillis(), atMillis), slice.count() + count);
    }

    /** Returns the index of the last slice that began at this time or earlier, or -1. */
    private int lastBegunBy(long millis) {
        int index = size() - 1;
        while (index >= 0 && slices[index * WIDTH] > millis) {
            index--;
        }
        return index;
    }

    private Delivered get(int index) {
        int at = index * WIDTH;
        return new Delivered(slices[at], slices[at + 1], slices[at + 2]);
    }

    /** Adds the slice, or replaces the one that began at the same time. */
    void put(Delivered slice) {
        int at = lastBegunBy(slice.firstMillis()) * WIDTH;
        if (at >= 0 && slices[at] == slice.firstMillis()) {
            total -= slices[at + 2];
        } else {
            at += WIDTH;
            long[] before = slices;
            slices = Arrays.copyOf(before, before.length + WIDTH);
            System.arraycopy(before, at, slices, at + WIDTH, before.length - at);
        }
        slices[at] = slice.firstMillis();
        slices[at + 1] = slice.lastMillis();
        slices[at + 2] = slice.count();
        total += slice.count();
    }

    public void forgetUpTo(long millis) {
        int forgotten = 0;
        while (forgotten < size() && get(forgotten).lastMillis() <= millis) {
            total -= get(forgotten++).count();
        }
        if (forgotten > 0) {
            slices = Arrays.copyOfRange(slices, forgotten * WIDTH, slices.length);
        }
    }

    /** Moves the times of all deliveries by this amount. Call it after the wall clock was set. */
    public void shift(long millis) {
        for (int at = 0; at < slices.length; at += WIDTH) {
            slices[at] += millis;
            slices[at + 1] += millis;
        }
    }

    public long total() {
        return total;
    }

    /** Returns the number of slices. */
    int size() {
        return slices.length / WIDTH;
    }

    /** Returns the time of the last delivery in the oldest slice. The log must not be empty. */
    long oldestMillis() {
        return get(0).lastMillis();
    }

    /** Returns the time of the newest delivery. The log must not be empty. */
    public long newestMillis() {
        return get(size() - 1).lastMillis();
    }

    public List<Delivered> slices() {
        return IntStream.range(0, size()).mapToObj(this::get).toList();
    }

    long heapBytes() {
        return (long) SLICE_BYTES * size();
    }
}
