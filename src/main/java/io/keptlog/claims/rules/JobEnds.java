// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims.rules;

import com.google.common.primitives.Longs;
import io.keptlog.claims.state.Change;
import io.keptlog.claims.state.ClaimState;
import io.keptlog.claims.state.JobCategory;
import io.keptlog.claims.state.OffsetRanges;
import io.keptlog.claims.state.PendingChanges;
import io.keptlog.claims.state.SkipHistory;
import io.keptlog.claims.state.Window;
import io.keptlog.domain.claims.Balance;
import io.keptlog.domain.claims.JobEnd;
import io.keptlog.domain.claims.JobValue;
import io.keptlog.domain.claims.ResultLoss;
import io.keptlog.domain.claims.Skip;
import io.keptlog.domain.claims.Worker;
import java.util.List;
import java.util.SortedMap;
import org.jspecify.annotations.Nullable;

/**
 * Ends jobs, stores and counts the cause of each end, and keeps the group's {@link Balance}. The only jobs that end
 * elsewhere are those that a recovery has truncated from the log, which {@link ClaimState} counts. Not thread-safe.
 */
public final class JobEnds {
    /** Why a job has ended. {@link Balance} explains the causes. */
    public enum Cause {
        DONE(JobEnd.DONE),
        SKIPPED(JobEnd.SKIPPED),
        /** The job has given way to a namesake. A new decision uses {@link #gaveWay}, which keeps the survivors. */
        GAVE_WAY(JobEnd.SKIPPED),
        /** The job has not begun before its expiry. */
        EXPIRED(JobEnd.SKIPPED),
        DISCARDED(JobEnd.DISCARDED),
        HANDED_OVER(JobEnd.HANDED_OVER),
        LOST(JobEnd.LOST),
        /**
         * The message lies before the group's start, so it is not a job. It may have been one before a reset moved that
         * start.
         */
        PASSED(JobEnd.FINISHED),
        /** The message is addressed to another group. It says so itself, so the history needs no range for it. */
        FOR_ANOTHER_GROUP(null);

        private final @Nullable JobEnd inHistory;

        Cause(@Nullable JobEnd inHistory) {
            this.inHistory = inHistory;
        }
    }

    public final HistoryWriter history;
    public final ResultRecorder results;

    private final ClaimState state;
    private final Window window;
    private final PendingChanges changes;
    /**
     * Subtracting this number from {@link Window#knownOffsets} gives the number of jobs that the group was given. It grows with
     * each offset that was never a job of the group. It shrinks with each job that {@link #countUnlisted} counts, such
     * as a lost job whose offset is unknown.
     */
    private long notGiven;

    JobEnds(ClaimState state, PendingChanges changes) {
        this.state = state;
        this.window = state.window;
        this.changes = changes;
        this.history = new HistoryWriter(state, changes);
        this.results = new ResultRecorder(state.results, changes);
        openBalance();
    }

    private void openBalance() {
        notGiven = window.knownOffsets() - accountedFor();
    }

    /**
     * Ends the unfinished messages at these offsets, even those that the group has not read. Returns how many it ended.
     */
    public long end(OffsetRanges offsets, Cause cause) {
        return end(offsets, cause, null);
    }

    /**
     * Ends the jobs at these offsets as done, because this worker has acknowledged them.
     *
     * @param notKept why the results must be dropped, or null if they are kept
     */
    void done(
            OffsetRanges offsets,
            @Nullable Worker worker,
            List<JobValue> returned,
            ResultLoss.@Nullable Cause notKept) {
        end(offsets, Cause.DONE, worker);
        results.record(offsets, returned, notKept);
    }

    /** @param survivors maps the offset of each job that gives way to the offset of the job that stays */
    void gaveWay(SortedMap<Long, Long> survivors) {
        if (!survivors.isEmpty()) {
            end(OffsetRanges.of(Longs.toArray(survivors.keySet())), Cause.GAVE_WAY);
            changes.make(new Change.Survivors(survivors.entrySet().stream()
                    .map(job -> new SkipHistory.GaveWay(job.getKey(), job.getValue()))
                    .toList()));
        }
    }

    private long end(OffsetRanges named, Cause cause, @Nullable Worker worker) {
        OffsetRanges offsets = window.ahead.removedFrom(named);
        if (offsets.isEmpty()) {
            return 0;
        }
        if (cause == Cause.GAVE_WAY || cause == Cause.EXPIRED) {
            history.recordSkips(offsets, cause == Cause.EXPIRED ? Skip.Cause.EXPIRED : Skip.Cause.GAVE_WAY);
        } else if (cause.inHistory != null) {
            history.record(offsets, cause.inHistory, worker);
        }
        if (cause.inHistory != null && cause != Cause.DONE) {
            OffsetRanges awaited = state.batches.awaitedAmong(offsets);
            if (!awaited.isEmpty()) {
                changes.make(new Change.EndsInBatches(awaited, cause.inHistory));
            }
        }
        long before = window.knownOffsets() - window.count(JobCategory.ALL);
        changes.make(new Change.Finished(offsets));
        long ended = window.knownOffsets() - window.count(JobCategory.ALL) - before;
        if (ended > 0) {
            count(ended, cause);
        }
        return ended;
    }

    private void count(long jobs, Cause cause) {
        Change.Ends ends = state.ends();
        Change.Counts counts = state.counts();
        switch (cause) {
            case PASSED, FOR_ANOTHER_GROUP -> notGiven += jobs;
            case DONE ->
                changes.make(new Change.Totals(
                        state.totals().done() + jobs, state.totals().failed()));
            case LOST ->
                changes.make(new Change.Counts(counts.deadLetters(), counts.consecutiveDead(), counts.lost() + jobs));
            case SKIPPED, GAVE_WAY, EXPIRED, DISCARDED, HANDED_OVER ->
                changes.make(new Change.Ends(
                        ends.skipped() + (cause.inHistory == JobEnd.SKIPPED ? jobs : 0),
                        ends.discarded() + (cause == Cause.DISCARDED ? jobs : 0),
                        ends.handedOver() + (cause == Cause.HANDED_OVER ? jobs : 0),
                        ends.clearedLosses()));
        }
    }

    /** Adds jobs to the count for a cause when the group knows how many they are, but not their offsets. */
    public void countUnlisted(long jobs, Cause cause) {
        if (jobs > 0) {
            notGiven -= jobs;
            count(jobs, cause);
        }
    }

    /**
     * Resets the displayed count of lost messages to 0, and returns its previous value. The group's balance still
     * includes those losses.
     */
    public long clearLost() {
        Change.Counts counts = state.counts();
        Change.Ends ends = state.ends();
        if (counts.lost() > 0) {
            changes.make(new Change.Counts(counts.deadLetters(), counts.consecutiveDead(), 0));
            changes.make(new Change.Ends(
                    ends.skipped(), ends.discarded(), ends.handedOver(), ends.clearedLosses() + counts.lost()));
        }
        return counts.lost();
    }

    /**
     * Clears all counters after a reset of the group, so that the balance begins again with only the unfinished jobs.
     * The step must end with a snapshot.
     */
    public void startOver() {
        changes.make(new Change.Counts(0, 0, 0));
        changes.make(new Change.Totals(0, 0));
        changes.make(Change.Ends.NONE);
        openBalance();
    }

    /** Replaces the skipped messages beyond the window's end. They are no jobs of the present balance. */
    public void staySkipped(Change.StaySkipped change) {
        changes.make(change);
        openBalance();
    }

    /**
     * @param unread how many unfinished jobs the group has not read into its window yet
     * @param unreadLosses how many lost messages the group will count once it has read that far
     */
    public Balance balance(long unread, long unreadLosses) {
        Change.Ends ends = state.ends();
        return new Balance(
                window.knownOffsets() - notGiven + unread + unreadLosses,
                state.totals().done(),
                ends.skipped(),
                ends.discarded(),
                ends.handedOver(),
                state.counts().lost() + ends.clearedLosses() + unreadLosses,
                window.count(JobCategory.ALL) + unread);
    }

    private long accountedFor() {
        Change.Ends ends = state.ends();
        return window.count(JobCategory.ALL)
                + state.totals().done()
                + state.counts().lost()
                + ends.skipped()
                + ends.discarded()
                + ends.handedOver()
                + ends.clearedLosses();
    }

    /**
     * Throws unless every job that the group was given is either unfinished or counted under a cause. Call this before
     * a step is stored, so that no job can vanish without a cause.
     */
    public void requireBalance() {
        if (window.knownOffsets() - notGiven != accountedFor()) {
            throw new IllegalStateException("the jobs of a group do not add up: " + balance(0, 0));
        }
    }
}
