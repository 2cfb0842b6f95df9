// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims;

import io.keptlog.claims.rules.ClaimMachine;
import io.keptlog.claims.state.Change.Round;
import io.keptlog.claims.state.Job;
import io.keptlog.claims.state.JobCategory;
import io.keptlog.claims.state.KeyLines;
import io.keptlog.claims.state.Window;
import io.keptlog.claims.steps.GroupPartition;
import io.keptlog.claims.steps.JobFetcher;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Chooses the jobs for a claim or a receive. The oldest jobs come first, except that a fair group serves its keys round
 * robin. Jobs that {@link Job#isFailing keep failing} go to the back: they wait for the other ready jobs, and then each
 * is handed out once. In a fair group with several keys, and in a group that limits its keys, they wait for at most one round of the other keys. Failing
 * jobs and other jobs never share a reply. The progress of the wait is stored with each claim, so it continues after a
 * restart. Use this class only inside a step, which holds the group's lock.
 */
final class JobPicker {
    /**
     * A failing job waits for at most this many other jobs, because the later jobs of its key may be waiting for it.
     */
    static final int AHEAD_MAX = 1_000;

    private final GroupPartition partition;
    private final JobFetcher fetcher;
    private final Lookahead lookahead;
    private final Prefetcher prefetcher;
    private final NamedPicks named;

    /** How long the failing jobs must still wait. It is null until the first pick, which loads the stored value. */
    private @Nullable Round round;

    JobPicker(GroupPartition partition, JobFetcher fetcher, Lookahead lookahead, NamedPicks named) {
        this.named = named;
        this.partition = partition;
        this.fetcher = fetcher;
        this.lookahead = lookahead;
        this.prefetcher = new Prefetcher(partition.log());
    }

    /**
     * Picks jobs, or returns null if the caller must try again in another step, as {@link JobFetcher#pick} does.
     * Picking does not count the jobs as served; {@link #countAsServed} does that.
     */
    @Nullable
    List<Job> pick(ClaimMachine machine, Window.PickRequest wanted) {
        return named.pick(machine, () -> pickNext(machine, wanted));
    }

    /** Call this outside the group's lock after {@link #pick} has returned null. It may wait for an fsync of the log. */
    void beforeNextTry(Deadline deadline) {
        named.awaitSync(deadline);
    }

    private @Nullable List<Job> pickNext(ClaimMachine machine, Window.PickRequest wanted) {
        Window window = machine.state().window;
        KeyLines lines = window.lines;
        if (lines.areUsed() && machine.mayHandOut(wanted.kind()) && isStillLiningUp(machine, wanted)) {
            return null;
        }
        Job oldest = machine.mayHandOut(wanted.kind()) ? window.next(wanted.among(), 0) : null;
        if (oldest != null) {
            prefetcher.advance(
                    window.startOffset(),
                    oldest.offset,
                    window.endOffset(),
                    machine.now().millis());
        }
        Round current = advance(machine, round == null ? machine.state().round() : round);
        round = current;
        // Failing jobs whose keys are at their limit keep their place, so that they go first when there is room.
        if (current.equals(Round.NONE) || (lines.limits.areOn() && lines.failing.offeredJobs() == 0)) {
            return fetcher.pick(machine, wanted);
        }
        if (current.ahead() > 0) {
            try {
                List<Job> others = fetcher.pick(machine, wanted);
                if (others != null && !others.isEmpty()) {
                    return others;
                }
            } catch (KeptlogException e) {
                // Damage later in the log must not hold up the failing jobs. The group's progress reports the damage.
                if (e.code() != ErrorCode.PARTITION_DAMAGED) {
                    throw e;
                }
            }
        }
        List<Job> failing = fetcher.pick(machine, wanted.ofFailing(current.nextOffset()));
        // If the failing jobs were lost or postponed just now, return null, so that the next call picks other jobs.
        return failing != null && failing.isEmpty() && machine.mayHandOut(wanted.kind()) ? null : failing;
    }

    /** Adds one batch of ready jobs to the {@link KeyLines}. Returns true if more must be added before jobs are picked, which the caller does in another step. */
    private boolean isStillLiningUp(ClaimMachine machine, Window.PickRequest wanted) {
        KeyLines lines = machine.state().window.lines;
        return (lines.isFair() && lookahead.advance(machine))
                || (lines.limits.areOn()
                        && (lines.lineUp(lines.fresh, wanted.maxMessages())
                                || lines.lineUp(lines.failing, KeyLines.LOOKAHEAD_MAX)));
    }

    private Round advance(ClaimMachine machine, Round last) {
        Window window = machine.state().window;
        int failing = window.count(JobCategory.READY_FAILING);
        if (failing == 0) {
            return Round.NONE;
        }
        boolean begins = last.equals(Round.NONE);
        if (window.lines.failingJobsGoByKey()) {
            return new Round(begins ? othersPerTurn(window) : Math.min(last.ahead(), othersPerTurn(window)), 0);
        }
        if (begins || window.next(JobCategory.READY_FAILING, last.nextOffset()) == null) {
            long unread = Math.max(0, partition.log().status().visibleEnd() - machine.intake.nextOffset());
            return new Round(Math.clamp(machine.intake.backlog() - failing + unread, 0, AHEAD_MAX), 0);
        }
        return last;
    }

    private static int othersPerTurn(Window window) {
        return Math.min(AHEAD_MAX, window.lines.freshKeysPerFailingKey());
    }

    /**
     * Counts the picked jobs for the rate limit and for the wait of the failing jobs. Call it before they are handed
     * out.
     */
    void countAsServed(ClaimMachine machine, List<Job> jobs) {
        machine.countDeliveries(jobs);
        if (round == null || jobs.isEmpty()) {
            return;
        }
        Round next = round.equals(Round.NONE) ? round : after(round, jobs, machine.state().window);
        round = next;
        if (!next.equals(machine.state().round())) {
            machine.changes.make(next);
        }
    }

    private static Round after(Round current, List<Job> jobs, Window window) {
        boolean byKey = window.lines.failingJobsGoByKey();
        int ahead = current.ahead();
        long nextOffset = current.nextOffset();
        for (Job job : jobs) {
            if (job.isFailing() && job.before == Job.NONE) {
                nextOffset = Math.max(nextOffset, job.offset + 1);
            } else if (job.deliveries == 0 || byKey) {
                ahead = Math.max(0, ahead - 1);
            }
        }
        if (window.lines.areUsed() && jobs.stream().anyMatch(Job::isFailing)) {
            // One key may have thousands of failing jobs, so make sure that other keys get at least every second reply.
            ahead = Math.max(ahead, othersPerTurn(window));
        }
        return new Round(ahead, nextOffset);
    }
}
