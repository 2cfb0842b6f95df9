// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims;

import io.keptlog.domain.claims.Balance;

/** Ends jobs, except those of a log that a recovery has cut, which {@link ClaimState} counts. It stores and counts the cause, and keeps the group's {@link Balance}. Not thread-safe. */
final class JobEnds {
    /** {@link Balance} explains them. */
    enum Cause {
        DONE,
        SKIPPED,
        DISCARDED,
        HANDED_OVER,
        LOST,
        /** The message was never the group's job: it lies before its start, or is for another group. */
        PASSED
    }

    private final ClaimState state;
    private final Window window;
    private final PendingChanges changes;
    /** How many offsets before the window's end were never the group's jobs, minus the jobs that were counted without an offset. */
    private long notGiven;

    JobEnds(ClaimState state, PendingChanges changes) {
        this.state = state;
        this.window = state.window;
        this.changes = changes;
        openBalance();
    }

    private void openBalance() {
        notGiven = window.endOffset() - accountedFor();
    }

    /** Ends those of these messages that are unfinished, whether they were read or not. Returns how many. */
    long end(OffsetRanges offsets, Cause cause) {
        if (offsets.isEmpty()) {
            return 0;
        }
        long before = window.endOffset() - window.count(JobCategory.ALL);
        changes.make(new Change.Finished(offsets));
        long ended = window.endOffset() - window.count(JobCategory.ALL) - before;
        if (ended > 0) {
            count(ended, cause);
        }
        return ended;
    }

    private void count(long jobs, Cause cause) {
        Change.Ends ends = state.ends();
        Change.Counts counts = state.counts();
        switch (cause) {
            case PASSED -> notGiven += jobs;
            case DONE ->
                changes.make(new Change.Totals(
                        state.totals().done() + jobs, state.totals().failed()));
            case LOST ->
                changes.make(new Change.Counts(counts.deadLetters(), counts.consecutiveDead(), counts.lost() + jobs));
            case SKIPPED, DISCARDED, HANDED_OVER ->
                changes.make(new Change.Ends(
                        ends.skipped() + (cause == Cause.SKIPPED ? jobs : 0),
                        ends.discarded() + (cause == Cause.DISCARDED ? jobs : 0),
                        ends.handedOver() + (cause == Cause.HANDED_OVER ? jobs : 0),
                        ends.clearedLosses()));
        }
    }

    /** Counts jobs whose offsets the group cannot know. */
    void countUnlisted(long jobs, Cause cause) {
        if (jobs > 0) {
            notGiven -= jobs;
            count(jobs, cause);
        }
    }

    /** Sets the count of lost messages to 0, and returns what it was. The balance keeps them. */
    long clearLost() {
        Change.Counts counts = state.counts();
        Change.Ends ends = state.ends();
        if (counts.lost() > 0) {
            changes.make(new Change.Counts(counts.deadLetters(), counts.consecutiveDead(), 0));
            changes.make(new Change.Ends(
                    ends.skipped(), ends.discarded(), ends.handedOver(), ends.clearedLosses() + counts.lost()));
        }
        return counts.lost();
    }

    /** After a reset, the group has only been given the jobs that are open. */
    void startOver() {
        changes.make(new Change.Counts(0, 0, 0));
        changes.make(new Change.Totals(0, 0));
        changes.make(Change.Ends.NONE);
        openBalance();
    }

    /**
     * @param unread open jobs that are not in the window yet
     * @param unreadLosses losses that the group will count when it gets there
     */
    Balance balance(long unread, long unreadLosses) {
        Change.Ends ends = state.ends();
        return new Balance(
                window.endOffset() - notGiven + unread + unreadLosses,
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

    /** Call before a step is stored, so that no job can vanish without a cause. */
    void requireBalance() {
        if (window.endOffset() - notGiven != accountedFor()) {
            throw new IllegalStateException("the jobs of a group do not add up: " + balance(0, 0));
        }
    }
}
