// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.groups;

import com.google.common.collect.Range;
import com.google.common.collect.RangeSet;
import com.google.common.collect.TreeRangeSet;
import io.keptlog.domain.message.TimedIds;
import java.util.HashMap;
import java.util.Map;
import java.util.NavigableSet;
import java.util.concurrent.TimeUnit;

/**
 * Remembers where a partition has <i>strays</i>, which are messages whose sender has made their id long before or after
 * they arrived. For each block of offsets with strays, it keeps the earliest and the latest time in their ids. A search
 * then reads only the blocks that may have its id, and the offsets that no search has read yet. This is only a cache,
 * so losing it costs time and nothing else. Thread-safe.
 */
final class StrayIds {
    /** Half of what an {@link OriginalSearch} covers, so that no rounding hides a message from both searches. */
    private static final long STRAY_MILLIS = OriginalSearch.SKEW_MAX.toMillis() / 2;

    /** With more blocks than this, each pair of neighbours becomes one. */
    private static final int BLOCKS_MAX = 256;

    private static final int READ_RANGES_MAX = 64;

    private final RangeSet<Long> read = TreeRangeSet.create();
    private Map<Long, Range<Long>> timesByBlock = new HashMap<>();
    private long blockOffsets = 1_024;

    /** Takes note of a message or of its result. Only a stray takes the lock. */
    void note(long offset, long idHigh, long appendMicros) {
        long madeMillis = TimedIds.millis(idHigh);
        if (TimedIds.isOfSender(idHigh)
                && Math.abs(madeMillis - TimeUnit.MICROSECONDS.toMillis(appendMicros)) > STRAY_MILLIS) {
            add(offset, madeMillis);
        }
    }

    private synchronized void add(long offset, long madeMillis) {
        timesByBlock.merge(offset / blockOffsets, Range.singleton(madeMillis), Range::span);
        while (timesByBlock.size() > BLOCKS_MAX) {
            Map<Long, Range<Long>> wider = new HashMap<>();
            timesByBlock.forEach((block, times) -> wider.merge(block / 2, times, Range::span));
            timesByBlock = wider;
            blockOffsets *= 2;
        }
    }

    /** Call this when everything at these offsets has been {@link #note noted}. */
    synchronized void markRead(long fromOffset, long toOffset) {
        read.add(Range.closedOpen(fromOffset, toOffset));
        if (read.asRanges().size() > READ_RANGES_MAX) {
            read.remove(read.asRanges().iterator().next());
        }
    }

    /**
     * Returns the offsets that a search must read to find the strays whose ids have these times.
     *
     * @param endOffset the end of the partition
     */
    synchronized RangeSet<Long> toRead(long fromOffset, long endOffset, NavigableSet<Long> madeMillis) {
        // A recovery that has cut the log off gives those offsets to other messages.
        read.remove(Range.atLeast(endOffset));
        RangeSet<Long> offsets = TreeRangeSet.create(read.complement());
        timesByBlock.forEach((block, times) -> {
            Long next = madeMillis.ceiling(times.lowerEndpoint());
            if (next != null && times.contains(next)) {
                offsets.add(Range.closedOpen(block * blockOffsets, (block + 1) * blockOffsets));
            }
        });
        return offsets.subRangeSet(Range.closedOpen(Math.min(fromOffset, endOffset), endOffset));
    }
}
