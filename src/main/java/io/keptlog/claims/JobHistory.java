// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims;

import com.google.common.collect.Iterables;
import com.google.common.collect.Range;
import com.google.common.collect.RangeMap;
import com.google.common.collect.TreeRangeMap;
import io.keptlog.domain.claims.JobEnd;
import java.util.List;
import java.util.Map;
import java.util.Objects;

/**
 * How the finished jobs of one group in one partition have ended. Most jobs are done, so the history has only the
 * ranges of the other jobs: a finished offset from {@link #exactFrom} on that is in no range is done. Before that
 * offset, only the ranges are known. So a job that ends there always gets a range, even if it is done.
 *
 * <p>A message that is addressed to another group gets no range either. Whoever reads the history must therefore check
 * that the message was meant for this group. Not thread-safe.
 */
final class JobHistory {
    static final int RANGES_MAX = 10_000;

    /** The limit of ranges while the group is among the largest ones, and the memory for claims is short. */
    static final int RANGES_MAX_SHORT = 100;

    private static final int RANGE_BYTES = 160;

    /** @param wasMoved whether the job was copied to a dead letter topic before it ended */
    record Outcome(JobEnd end, boolean wasMoved) {
        static final Outcome DONE = new Outcome(JobEnd.DONE, false);
        static final Outcome UNKNOWN = new Outcome(JobEnd.FINISHED, false);
    }

    /** @param to exclusive */
    record Span(long from, long to, Outcome outcome) {}

    private final RangeMap<Long, Outcome> ranges = TreeRangeMap.create();
    private long exactFrom = Long.MAX_VALUE;
    private long beganMillis;

    /** Returns false until the group's first step has begun the history. Nothing is recorded until then. */
    boolean hasBegun() {
        return exactFrom != Long.MAX_VALUE;
    }

    long exactFrom() {
        return exactFrom;
    }

    long beganMillis() {
        return beganMillis;
    }

    void replace(Change.History history) {
        beganMillis = history.beganMillis();
        exactFrom = history.exactFrom();
        ranges.clear();
        add(history.spans());
    }

    Change.History snapshot() {
        return new Change.History(
                beganMillis,
                exactFrom,
                ranges.asMapOfRanges().entrySet().stream().map(JobHistory::span).toList());
    }

    void add(List<Span> spans) {
        spans.forEach(span -> ranges.putCoalescing(Range.closedOpen(span.from, span.to), span.outcome));
    }

    /** Makes the end of every job before this offset unknown. */
    void forgetBefore(long offset) {
        ranges.remove(Range.lessThan(offset));
        exactFrom = Math.max(exactFrom, offset);
    }

    /** Returns the offset before which the history must be forgotten to have at most so many ranges, or 0. */
    long excessEnd(int rangesMax) {
        int excess = ranges.asMapOfRanges().size() - rangesMax;
        return excess <= 0
                ? 0
                : Objects.requireNonNull(Iterables.get(ranges.asMapOfRanges().keySet(), excess - 1))
                        .upperEndpoint();
    }

    /** Returns whether {@link #dropDeleted} has anything to drop. */
    boolean hasRangesBefore(long offset) {
        return !droppable(offset).isEmpty();
    }

    /**
     * Drops the ranges whose messages are deleted. The ranges of lost jobs stay, because their messages are usually
     * gone from the beginning, and users must still be able to learn of the loss.
     *
     * @param firstKept no message before this offset exists any more
     */
    void dropDeleted(long firstKept) {
        for (Range<Long> range : droppable(firstKept)) {
            ranges.remove(range);
            exactFrom = Math.max(exactFrom, range.upperEndpoint());
        }
    }

    private List<Range<Long>> droppable(long firstKept) {
        return ranges.asMapOfRanges().entrySet().stream()
                .takeWhile(range -> range.getKey().upperEndpoint() <= firstKept)
                .filter(range -> range.getValue().end != JobEnd.LOST)
                .map(Map.Entry::getKey)
                .toList();
    }

    /** Call this when a recovery has truncated the log, because new messages will reuse the offsets from there on. */
    void cutAt(long logEnd) {
        ranges.remove(Range.atLeast(logEnd));
        if (hasBegun()) {
            exactFrom = Math.min(exactFrom, logEnd);
        }
    }

    /**
     * Returns the outcome of the job at this offset, and how far down the offsets have the same outcome. The result
     * means nothing for an unfinished job.
     */
    Span endingWith(long offset) {
        Map.Entry<Range<Long>, Outcome> nearest = Iterables.getFirst(
                ranges.subRangeMap(Range.lessThan(offset + 1))
                        .asDescendingMapOfRanges()
                        .entrySet(),
                null);
        long afterNearest = nearest == null ? 0 : nearest.getKey().upperEndpoint();
        if (nearest != null && afterNearest > offset) {
            return span(nearest);
        }
        return offset >= exactFrom
                ? new Span(Math.max(afterNearest, exactFrom), offset + 1, Outcome.DONE)
                : new Span(afterNearest, offset + 1, Outcome.UNKNOWN);
    }

    private static Span span(Map.Entry<Range<Long>, Outcome> range) {
        return new Span(range.getKey().lowerEndpoint(), range.getKey().upperEndpoint(), range.getValue());
    }

    long heapBytes() {
        return (long) RANGE_BYTES * ranges.asMapOfRanges().size();
    }
}
