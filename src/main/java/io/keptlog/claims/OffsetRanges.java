// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims;

import com.google.common.collect.Range;
import com.google.common.collect.RangeSet;
import com.google.common.collect.TreeRangeSet;
import java.util.Arrays;
import java.util.List;
import java.util.function.LongPredicate;
import java.util.stream.LongStream;
import java.util.stream.Stream;

/** An immutable set of offsets, kept as ranges of consecutive ones. */
final class OffsetRanges {
    static final OffsetRanges NONE = new OffsetRanges(new long[0]);

    /** The first offset and the exclusive end of each range, in pairs and in ascending order. */
    private final long[] bounds;

    OffsetRanges(long[] bounds) {
        this.bounds = bounds;
    }

    static OffsetRanges range(long from, long to) {
        return from < to ? new OffsetRanges(new long[] {from, to}) : NONE;
    }

    /** @param offsets the offsets of the set, in any order and possibly with duplicates */
    static OffsetRanges of(long... offsets) {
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

    static OffsetRanges of(List<Job> jobs) {
        var offsets = new long[jobs.size()];
        for (int i = 0; i < offsets.length; i++) {
            offsets[i] = jobs.get(i).offset;
        }
        return of(offsets);
    }

    static OffsetRanges of(Stream<Job> jobs) {
        return of(jobs.mapToLong(job -> job.offset).toArray());
    }

    /** @param set has only closed-open ranges */
    static OffsetRanges of(RangeSet<Long> set) {
        return new OffsetRanges(set.asRanges().stream()
                .flatMapToLong(range -> LongStream.of(range.lowerEndpoint(), range.upperEndpoint()))
                .toArray());
    }

    RangeSet<Long> toRangeSet() {
        RangeSet<Long> set = TreeRangeSet.create();
        for (int range = 0; range < ranges(); range++) {
            set.add(Range.closedOpen(from(range), to(range)));
        }
        return set;
    }

    /** Returns the number of offsets. */
    long count() {
        long count = 0;
        for (int range = 0; range < ranges(); range++) {
            count += to(range) - from(range);
        }
        return count;
    }

    int ranges() {
        return bounds.length / 2;
    }

    long from(int range) {
        return bounds[2 * range];
    }

    long to(int range) {
        return bounds[2 * range + 1];
    }

    boolean isEmpty() {
        return bounds.length == 0;
    }

    /** One more than the highest offset; 0 if there is none. */
    long end() {
        return isEmpty() ? 0 : bounds[bounds.length - 1];
    }

    boolean contains(long offset) {
        int at = Arrays.binarySearch(bounds, offset);
        return at >= 0 ? at % 2 == 0 : (-at - 1) % 2 == 1;
    }

    /**
     * Returns every offset in ascending order. Use this only for the offsets of a claim or a window, because a set that
     * describes a gap in the log may have billions of offsets.
     */
    long[] toArray() {
        var offsets = new long[Math.toIntExact(count())];
        int at = 0;
        for (int range = 0; range < ranges(); range++) {
            for (long offset = from(range); offset < to(range); offset++) {
                offsets[at++] = offset;
            }
        }
        return offsets;
    }

    OffsetRanges filter(LongPredicate keep) {
        return of(Arrays.stream(toArray()).filter(keep).toArray());
    }

    OffsetRanges plus(OffsetRanges other) {
        return of(LongStream.concat(Arrays.stream(toArray()), Arrays.stream(other.toArray()))
                .toArray());
    }
}
