// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims.state;

import com.google.common.collect.Range;
import com.google.common.collect.RangeSet;
import com.google.common.collect.TreeRangeSet;

/**
 * The offsets beyond the end of a {@link Window} whose jobs are finished already. They are the skipped jobs among those
 * that a reset repeats. Keeping them as ranges lets a reset go back over any number of messages without loading the
 * jobs between them. Not thread-safe.
 */
public final class SkippedAhead {
    private static final int RANGE_BYTES = 160;

    private RangeSet<Long> offsets = TreeRangeSet.create();
    private long count;
    private long first = Long.MAX_VALUE;

    void replace(OffsetRanges ranges) {
        offsets = ranges.toRangeSet();
        count = ranges.count();
        first = ranges.isEmpty() ? Long.MAX_VALUE : ranges.from(0);
    }

    public OffsetRanges ranges() {
        return OffsetRanges.of(offsets);
    }

    public long count() {
        return count;
    }

    public boolean contains(long offset) {
        return offset >= first && offsets.contains(offset);
    }

    /** Returns those of the given offsets that are not skipped. */
    public OffsetRanges removedFrom(OffsetRanges given) {
        if (given.end() <= first) {
            return given;
        }
        RangeSet<Long> rest = given.toRangeSet();
        rest.removeAll(offsets.subRangeSet(rest.span()));
        return OffsetRanges.of(rest);
    }

    /** Forgets the ranges that the window has reached, and returns the window's end behind them. */
    long pass(long windowEnd) {
        long end = windowEnd;
        while (first <= end && count > 0) {
            Range<Long> range = offsets.asRanges().iterator().next();
            offsets.remove(range);
            count -= range.upperEndpoint() - range.lowerEndpoint();
            first = count == 0 ? Long.MAX_VALUE : offsets.span().lowerEndpoint();
            end = Math.max(end, range.upperEndpoint());
        }
        return end;
    }

    long heapBytes() {
        return count == 0 ? 0 : (long) RANGE_BYTES * offsets.asRanges().size();
    }
}
