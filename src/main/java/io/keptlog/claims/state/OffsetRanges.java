// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims.state;

import com.google.common.collect.Range;
import com.google.common.collect.RangeSet;
import com.google.common.collect.TreeRangeSet;
import java.util.Arrays;
import java.util.List;
import java.util.function.LongPredicate;
import java.util.stream.LongStream;
import java.util.stream.Stream;

/** An immutable set of offsets, kept as ranges of consecutive ones. */
public final class OffsetRanges {
    public static final OffsetRanges NONE = new OffsetRanges(new long[0]);

    /** The first offset and the exclusive end of each range, in pairs and in ascending order. */
    private final long[] bounds;

    public OffsetRanges(long[] bounds) {
        this.bounds = bounds;
    }

    public static OffsetRanges range(long from, long to) {
        return from < to ? new OffsetRanges(new long[] {from, to}) : NONE;
    }

    /** @param offsets the offsets of the set, in any order and possibly with duplicates */
    public static OffsetRanges of(long... offsets) {
        long[] sorted = offsets.clone();
        Arrays.sort(sorted);
        var bounds = new long[2 * sorted.length];
        int used = 0;
        for (long offset : sorted) {
            if (used == 0 || offset > bounds[used - 1]) {
                bounds[used] = offset;
                used += 2;
            }
            bounds[used - 1] = offset + 1;
        }
        return new OffsetRanges(Arrays.copyOf(bounds, used));
    }

    public static OffsetRanges of(List<Job> jobs) {
        var offsets = new long[jobs.size()];
        for (int i = 0; i < offsets.length; i++) {
            offsets[i] = jobs.get(i).offset;
        }
        return of(offsets);
    }

    public static OffsetRanges of(Stream<Job> jobs) {
        return of(jobs.mapToLong(job -> job.offset).toArray());
    }

    /** @param set has only closed-open ranges */
    public static OffsetRanges of(RangeSet<Long> set) {
        return new OffsetRanges(set.asRanges().stream()
                .flatMapToLong(range -> LongStream.of(range.lowerEndpoint(), range.upperEndpoint()))
                .toArray());
    }

    public RangeSet<Long> toRangeSet() {
        RangeSet<Long> set = TreeRangeSet.create();
        for (int range = 0; range < ranges(); range++) {
            set.add(Range.closedOpen(from(range), to(range)));
        }
        return set;
    }

    /** Returns the number of offsets. */
    public long count() {
        long count = 0;
        for (int range = 0; range < ranges(); range++) {
            count += to(range) - from(range);
        }
        return count;
    }

    public int ranges() {
        return bounds.length / 2;
    }

    public long from(int range) {
        return bounds[2 * range];
    }

    public long to(int range) {
        return bounds[2 * range + 1];
    }

    public boolean isEmpty() {
        return bounds.length == 0;
    }

    /** One more than the highest offset; 0 if there is none. */
    public long end() {
        return isEmpty() ? 0 : bounds[bounds.length - 1];
    }

    public boolean contains(long offset) {
        int at = Arrays.binarySearch(bounds, offset);
        return at >= 0 ? at % 2 == 0 : (-at - 1) % 2 == 1;
    }

    /**
     * Returns every offset in ascending order. Use this only for the offsets of a claim or a window, because a set that
     * describes a gap in the log may have billions of offsets.
     */
    public long[] toArray() {
        var offsets = new long[Math.toIntExact(count())];
        int at = 0;
        for (int range = 0; range < ranges(); range++) {
            for (long offset = from(range); offset < to(range); offset++) {
                offsets[at++] = offset;
            }
        }
        return offsets;
    }

    public OffsetRanges filter(LongPredicate keep) {
        return of(Arrays.stream(toArray()).filter(keep).toArray());
    }

    OffsetRanges plus(OffsetRanges other) {
        return of(LongStream.concat(Arrays.stream(toArray()), Arrays.stream(other.toArray()))
                .toArray());
    }
}
