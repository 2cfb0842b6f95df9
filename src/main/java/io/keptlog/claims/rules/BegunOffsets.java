// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims.rules;

import com.google.common.collect.Range;
import com.google.common.collect.RangeSet;
import com.google.common.collect.TreeRangeSet;
import io.keptlog.claims.state.ClaimState;
import io.keptlog.claims.state.Job;
import io.keptlog.claims.state.JobCategory;
import io.keptlog.claims.state.JobHistory;
import io.keptlog.claims.state.OffsetRanges;
import io.keptlog.claims.state.Window;
import io.keptlog.domain.claims.JobEnd;
import java.util.List;

/**
 * Finds the jobs that have begun among those that a reset repeats, so that they do not expire when the group reads them
 * again. A job whose end the group has forgotten counts as begun, because it may be done.
 */
public final class BegunOffsets {
    /** Beyond this number of ranges, the jobs between the oldest ranges count as begun too, and so may run late. */
    private static final int RANGES_MAX = 10_000;

    private final ClaimState state;
    private final long from;
    private final RangeSet<Long> begun = TreeRangeSet.create();

    private BegunOffsets(ClaimState state, long from) {
        this.state = state;
        this.from = Math.min(Math.max(from, state.firstJobOffset()), state.window.endOffset());
    }

    /** Returns the offsets from {@code from} on whose jobs have begun, together with those of earlier resets. */
    public static OffsetRanges of(ClaimState state, long from) {
        return new BegunOffsets(state, from).find();
    }

    private OffsetRanges find() {
        begun.add(Range.closedOpen(from, state.window.endOffset()));
        removeWaiting();
        removeEnded();
        begun.addAll(state.begunBeforeReset().offsets().toRangeSet());
        int excess = begun.asRanges().size() - RANGES_MAX;
        if (excess > 0) {
            begun.add(Range.closedOpen(
                    begun.span().lowerEndpoint(),
                    List.copyOf(begun.asRanges()).get(excess).upperEndpoint()));
        }
        return OffsetRanges.of(begun);
    }

    /** Removes each run of consecutive jobs that have not begun, unless none of them can expire anyway. */
    private void removeWaiting() {
        Window window = state.window;
        if (window.nextExpiryMillis() == Long.MAX_VALUE && window.count(JobCategory.UNREAD) == 0) {
            return;
        }
        long runFrom = from;
        long runTo = from;
        boolean mayExpire = false;
        for (Job job = window.next(JobCategory.ALL, from);
                job != null && hasRoom();
                job = window.next(JobCategory.ALL, job.offset + 1)) {
            if (!job.mayHaveBegun()) {
                if (job.offset != runTo) {
                    removeIf(mayExpire, runFrom, runTo);
                    runFrom = job.offset;
                    mayExpire = false;
                }
                runTo = job.offset + 1;
                mayExpire |= !job.read || job.canExpire();
            }
        }
        removeIf(mayExpire, runFrom, runTo);
    }

    private void removeEnded() {
        long exactFrom = state.history.snapshot().exactFrom();
        for (long to = state.window.endOffset(); to > from && hasRoom(); ) {
            JobHistory.Span span = state.history.endingWith(to - 1);
            JobHistory.Outcome outcome = span.outcome();
            boolean isForgotten = outcome.end() == JobEnd.FINISHED && span.from() < exactFrom;
            boolean hasBegun = outcome.end() == JobEnd.DONE || outcome.wasMoved() || outcome.wasCutShort();
            removeIf(!hasBegun && !isForgotten, span.from(), to);
            to = span.from();
        }
    }

    private boolean hasRoom() {
        return begun.asRanges().size() < RANGES_MAX;
    }

    private void removeIf(boolean hasNotBegun, long first, long end) {
        if (hasNotBegun) {
            begun.remove(Range.closedOpen(first, end));
        }
    }
}
