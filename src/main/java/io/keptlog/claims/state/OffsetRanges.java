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
        var builder = new Builder();
        for (long offset : offsets) {
            builder.add(offset);
        }
        return builder.build();
    }

    public static OffsetRanges of(List<Job> jobs) {
        var builder = new Builder();
        for (Job job : jobs) {
            builder.add(job.offset);
        }
        return builder.build();
    }

    /** Collects offsets in any order and possibly with duplicates. Ascending ones need no sorting. Use an object once. */
    public static final class Builder {
        private long[] bounds = new long[2];
        private int used;
        private boolean isAscending = true;

        public void add(long offset) {
            if (used == 0 || offset != bounds[used - 1]) {
                isAscending &= used == 0 || offset > bounds[used - 1];
                bounds = used == bounds.length ? Arrays.copyOf(bounds, 2 * used) : bounds;
                bounds[used] = offset;
                used += 2;
            }
            bounds[used - 1] = offset + 1;
        }

        public OffsetRanges build() {
            var collected = new OffsetRanges(Arrays.copyOf(bounds, used));
            return isAscending ? collected : sorted(collected.toArray());
        }

        private static OffsetRanges sorted(long[] offsets) {
            Arrays.sort(offsets);
            var builder = new Builder();
            for (int i = 0; i < offsets.length; i++) {
                if (i == 0 || offsets[i] != offsets[i - 1]) {
                    builder.add(offsets[i]);
                }
            }
            return builder.build();
        }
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

    /** Returns whether the set has all offsets from {@code first} to {@code last}, inclusive. */
    public boolean containsAll(long first, long last) {
        int at = Arrays.binarySearch(bounds, first);
        int above = at >= 0 ? at + 1 : -at - 1;
        return above % 2 == 1 && last < bounds[above];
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
