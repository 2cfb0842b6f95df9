// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims.state;

import com.google.common.collect.Iterables;
import com.google.common.collect.Range;
import com.google.common.collect.RangeMap;
import com.google.common.collect.TreeRangeMap;
import io.keptlog.domain.claims.JobEnd;
import io.keptlog.domain.claims.Skip;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * How the finished jobs of one group in one partition have ended. Most jobs are done, so the history has only the
 * ranges of the other jobs: a finished offset from {@link #exactFrom} on that is in no range is done. Before that
 * offset, only the ranges are known.
 *
 * <p>A full history forgets the ranges that have ended first, and raises {@link #exactFrom} past them. That must not
 * affect a job that has ended later, so a job that is done gets a range too if it ends before {@link #rangedEnd}.
 *
 * <p>The jobs that the server itself has skipped get no range, because they are in {@link #skips}.
 *
 * <p>A message that is addressed to another group gets no range either. Whoever reads the history must therefore check
 * that the message was meant for this group. Not thread-safe.
 */
public final class JobHistory {
    /** The history keeps so many ranges of jobs that are simply done, and as many of other jobs. */
    public static final int RANGES_MAX = 10_000;

    /** The limit of ranges while the group is among the largest ones, and the memory for claims is short. */
    public static final int RANGES_MAX_SHORT = 100;

    /** A full history forgets one part in so many at once, because it must then be stored whole. */
    private static final int FORGOTTEN_PARTS = 10;

    private static final int RANGE_BYTES = 184;

    /**
     * @param wasMoved whether the job was copied to a dead letter topic before it ended
     * @param wasCutShort whether the job {@link Job#mayHaveBegun may have begun}, and is neither done nor was moved
     */
    public record Outcome(JobEnd end, boolean wasMoved, boolean wasCutShort) {
        public static final Outcome DONE = new Outcome(JobEnd.DONE, false, false);
        static final Outcome SKIPPED = new Outcome(JobEnd.SKIPPED, false, false);
        public static final Outcome UNKNOWN = new Outcome(JobEnd.FINISHED, false, false);

        /** Whether a user has given the job up. Skipping a letter in its dead letter queue discards the source's job. */
        public boolean countsAsSkipped() {
            return end == JobEnd.SKIPPED || (end == JobEnd.DISCARDED && wasMoved);
        }
    }

    /** @param to exclusive */
    public record Span(long from, long to, Outcome outcome) {}

    /** @param order is higher for a range whose last job has ended later */
    private record Ended(Outcome outcome, long order) {}

    public final SkipHistory skips = new SkipHistory();

    private final RangeMap<Long, Ended> ranges = TreeRangeMap.create();
    private long nextOrder;
    private long doneRanges;
    private long exactFrom = Long.MAX_VALUE;
    private long beganMillis;

    /** The last trimming had to keep so many ranges beyond its limit. The next one waits until it can gain something. */
    private long sparedRanges;

    /** Returns false until the group's first step has begun the history. Nothing is recorded until then. */
    public boolean hasBegun() {
        return exactFrom != Long.MAX_VALUE;
    }

    public long beganMillis() {
        return beganMillis;
    }

    public void replace(Change.History history) {
        beganMillis = history.beganMillis();
        exactFrom = history.exactFrom();
        ranges.clear();
        doneRanges = 0;
        add(history.spans());
    }

    /** Returns the whole history, with its spans in the order in which they have ended. */
    public Change.History snapshot() {
        return new Change.History(
                beganMillis,
                exactFrom,
                ranges.asMapOfRanges().entrySet().stream()
                        .sorted(Comparator.comparingLong(range -> range.getValue().order))
                        .map(JobHistory::span)
                        .toList());
    }

    /** Returns the offset before which a job that is done needs a range. */
    public long rangedEnd() {
        long exact = Math.max(exactFrom, skips.exactFrom());
        return ranges.asMapOfRanges().isEmpty()
                ? exact
                : Math.max(exact, ranges.span().upperEndpoint());
    }

    public void add(List<Span> spans) {
        for (Span span : spans) {
            Range<Long> joined = Range.closedOpen(span.from, span.to);
            for (long neighbour : new long[] {span.from - 1, span.to}) {
                Map.Entry<Range<Long>, Ended> range = ranges.getEntry(neighbour);
                if (range != null && range.getValue().outcome.equals(span.outcome)) {
                    joined = joined.span(range.getKey());
                }
            }
            set(joined.lowerEndpoint(), joined.upperEndpoint(), new Ended(span.outcome, nextOrder++));
        }
    }

    /** Replaces what is known of these offsets. Null leaves them without a range. */
    private void set(long from, long to, @Nullable Ended ended) {
        doneRanges -= doneRangesTouching(from, to);
        if (ended == null) {
            ranges.remove(Range.closedOpen(from, to));
        } else {
            ranges.put(Range.closedOpen(from, to), ended);
        }
        doneRanges += doneRangesTouching(from, to);
    }

    private long doneRangesTouching(long from, long to) {
        long count = 0;
        for (Ended ended :
                ranges.subRangeMap(Range.closed(from - 1, to)).asMapOfRanges().values()) {
            count += ended.outcome.equals(Outcome.DONE) ? 1 : 0;
        }
        return count;
    }

    /** Makes the end of every job before this offset unknown. */
    void forgetBefore(long offset) {
        set(0, offset, null);
        exactFrom = Math.max(exactFrom, offset);
    }

    /**
     * Returns the history without the ranges that have ended first, or null if it has at most so many of each kind.
     *
     * @param keptFrom the ends from this offset on stay known, even beyond that limit
     */
    public Change.@Nullable History trimmedTo(int rangesMax, long keptFrom) {
        long excessDone = excess(doneRanges, rangesMax);
        long excessOthers = excess(ranges.asMapOfRanges().size() - doneRanges, rangesMax);
        if (excessDone == 0 && excessOthers <= sparedRanges + sparedRanges / FORGOTTEN_PARTS) {
            return null;
        }
        var kept = new ArrayList<Span>();
        long newExactFrom = exactFrom;
        for (Span span : snapshot().spans()) {
            boolean isDone = span.outcome.equals(Outcome.DONE);
            if (isDone && excessDone > 0) {
                excessDone--;
            } else if (!isDone && excessOthers > 0 && span.to <= keptFrom) {
                excessOthers--;
                newExactFrom = Math.max(newExactFrom, span.to);
            } else {
                kept.add(span);
            }
        }
        sparedRanges = excessOthers;
        return new Change.History(beganMillis, newExactFrom, kept);
    }

    private static long excess(long count, int max) {
        return count <= max ? 0 : count - max + max / FORGOTTEN_PARTS;
    }

    /** Returns whether {@link #dropDeleted} has anything to drop. */
    public boolean hasRangesBefore(long offset) {
        return !droppable(offset).isEmpty() || skips.hasBlocksBefore(offset);
    }

    /**
     * Drops the ranges whose messages are deleted. The ranges of lost jobs stay, because their messages are usually
     * gone from the beginning, and users must still be able to learn of the loss.
     *
     * @param firstKept no message before this offset exists any more
     */
    public void dropDeleted(long firstKept) {
        if (skips.hasBlocksBefore(firstKept)) {
            skips.forgetBefore(firstKept);
        }
        for (Range<Long> range : droppable(firstKept)) {
            set(range.lowerEndpoint(), range.upperEndpoint(), null);
            exactFrom = Math.max(exactFrom, range.upperEndpoint());
        }
    }

    private List<Range<Long>> droppable(long firstKept) {
        return ranges.asMapOfRanges().entrySet().stream()
                .takeWhile(range -> range.getKey().upperEndpoint() <= firstKept)
                .filter(range -> range.getValue().outcome.end != JobEnd.LOST)
                .map(Map.Entry::getKey)
                .toList();
    }

    /** Call this when a recovery has truncated the log, because new messages will reuse the offsets from there on. */
    void cutAt(long logEnd) {
        cutRangesAt(logEnd);
        skips.cutAt(logEnd);
    }

    private void cutRangesAt(long end) {
        set(end, Long.MAX_VALUE, null);
        if (hasBegun()) {
            exactFrom = Math.min(exactFrom, end);
        }
    }

    /**
     * Forgets the ends from this offset on, because a reset repeats those jobs. Only the given offsets stay finished. They
     * keep their outcome, or count as skipped if it is forgotten. The jobs that gave way stay in {@link #skips}.
     */
    void repeatFrom(long offset, OffsetRanges skipped) {
        var kept = new ArrayList<Span>();
        for (Range<Long> range : skipped.toRangeSet().asRanges()) {
            kept.add(new Span(range.lowerEndpoint(), range.upperEndpoint(), Outcome.SKIPPED));
            ranges.subRangeMap(range).asMapOfRanges().entrySet().stream()
                    .map(JobHistory::span)
                    .filter(span -> span.outcome.countsAsSkipped())
                    .forEach(kept::add);
        }
        cutRangesAt(offset);
        skips.cutAt(offset, Skip.Cause.EXPIRED);
        add(kept);
    }

    /**
     * Returns the outcome of the job at this offset, and how far down the offsets have the same outcome. The result
     * means nothing for an unfinished job.
     */
    public Span endingWith(long offset) {
        long alikeFrom = skips.alikeFrom(offset);
        if (skips.causeOf(offset) != null) {
            return new Span(alikeFrom, offset + 1, Outcome.SKIPPED);
        }
        Span span = rangeEndingWith(offset);
        return span.from >= alikeFrom ? span : new Span(alikeFrom, span.to, span.outcome);
    }

    /**
     * Returns whether the job at this offset counts as done only because it has no range, although the server may have
     * skipped it. That can be so only if its message has a name or an expiry.
     */
    public boolean mayHaveForgottenSkip(long offset) {
        return offset < skips.exactFrom() && skips.causeOf(offset) == null && ranges.get(offset) == null;
    }

    private Span rangeEndingWith(long offset) {
        Map.Entry<Range<Long>, Ended> nearest = Iterables.getFirst(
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

    private static Span span(Map.Entry<Range<Long>, Ended> range) {
        return new Span(range.getKey().lowerEndpoint(), range.getKey().upperEndpoint(), range.getValue().outcome);
    }

    public long heapBytes() {
        return (long) RANGE_BYTES * ranges.asMapOfRanges().size() + skips.heapBytes();
    }
}
