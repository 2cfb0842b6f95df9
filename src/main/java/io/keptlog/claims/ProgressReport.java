// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims;

import io.keptlog.claims.rules.ClaimMachine;
import io.keptlog.claims.rules.JobIntake;
import io.keptlog.claims.search.JobStates;
import io.keptlog.claims.search.LimitedKeys;
import io.keptlog.claims.state.ClaimState;
import io.keptlog.claims.state.Job;
import io.keptlog.claims.state.JobCategory;
import io.keptlog.claims.state.Page;
import io.keptlog.claims.state.Window;
import io.keptlog.domain.claims.JobCounts;
import io.keptlog.domain.claims.Progress;
import io.keptlog.domain.claims.QueueCounts;
import io.keptlog.storage.PartitionLog.LogStatus;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Computes a group's lag and the number of jobs in each state, for one partition. Changes nothing. */
final class ProgressReport {
    private static final int LISTED_MAX = 10;
    /**
     * The search for the job that has waited longest examines at most this many jobs of a category. The limit matters
     * when many jobs are held behind a failed job of their key, because those are skipped.
     */
    private static final int AGED_MAX = 2 * Page.JOBS_MAX;
    /**
     * The categories of the jobs that count for the age of the group's lag.
     */
    private static final List<JobCategory> LAG = List.of(JobCategory.DUE, JobCategory.REDRIVEN);

    private ProgressReport() {}

    static QueueCounts ofQueue(ClaimMachine machine, LogStatus log, long firstOffset, EarlyJobs.Count early) {
        Progress progress = of(machine, log, firstOffset, early, null);
        Window window = machine.state().window;
        int later = window.count(JobCategory.BACKOFF) + window.count(JobCategory.AWAITING_BATCH);
        return new QueueCounts(
                Math.max(0, progress.lag() - progress.claimed() - progress.blocked() - later),
                (long) progress.claimed() + progress.blocked(),
                Objects.requireNonNull(progress.jobs()).scheduled() + later);
    }

    /**
     * @param firstOffset the messages before this offset are deleted. Their jobs stay in the lag until they are picked,
     *     and then count as lost
     * @param hindrance a sentence that says what is holding the group up, or null; see {@link Progress}
     */
    static Progress of(
            ClaimMachine machine, LogStatus log, long firstOffset, EarlyJobs.Count early, @Nullable String hindrance) {
        ClaimState state = machine.state();
        Window window = state.window;
        JobIntake intake = machine.intake;
        long unseenFrom = Math.max(Math.max(log.firstOffset(), state.start().offset()), window.endOffset());
        long unseen = Math.max(0, log.visibleEnd() - unseenFrom - window.ahead.count());
        long delayed = intake.restIsDelayed() ? unseen + window.count(JobCategory.UNREAD) : 0;
        Job oldest = LAG.stream()
                .map(category -> window.next(category, firstOffset))
                .filter(Objects::nonNull)
                .min(Comparator.comparingLong(job -> job.offset))
                .orElse(null);
        long due = (long) window.count(JobCategory.IN_PARTITION)
                - window.count(JobCategory.SCHEDULED)
                + window.count(JobCategory.REDRIVEN);
        var limited = new LimitedKeys(window);
        return new Progress(
                window.startOffset(),
                Math.max(0, due + unseen + early.due() - delayed),
                state.claims.openCount() + window.count(JobCategory.RECEIVED),
                window.count(JobCategory.RUNNING),
                window.count(JobCategory.RETRYING),
                state.counts().deadLetters(),
                state.counts().lost() + early.lost(),
                window.count(JobCategory.BLOCKED),
                state.deadLetters(LISTED_MAX),
                window.blocking(LISTED_MAX),
                hindrance,
                new JobCounts(
                        window.count(JobCategory.SCHEDULED) + delayed + early.scheduled(),
                        JobStates.held(window),
                        window.count(JobCategory.DEAD),
                        state.totals().done(),
                        state.totals().failed(),
                        hindrance == null ? 0 : 1,
                        false,
                        machine.ends.balance(unseen + early.due() + early.scheduled(), early.lost()),
                        limited.jobs(),
                        limited.stalledJobs(),
                        state.results.recentLoss(machine.now()),
                        (long) window.count(JobCategory.AWAITING_BATCH),
                        window.heldByDead()),
                oldest != null ? oldest.offset : intake.restIsDelayed() ? Long.MAX_VALUE : unseenFrom,
                delayed > 0 || comesWithinDelay(machine),
                backlog(machine, firstOffset, limited),
                limited.largest(LISTED_MAX));
    }

    private static Progress.Backlog backlog(ClaimMachine machine, long firstKept, LimitedKeys limited) {
        Window window = machine.state().window;
        List<Job> waiting = Stream.concat(
                        Stream.concat(window.readyLongest(firstKept), limited.oldestOther()),
                        Stream.of(JobCategory.BEHIND_KEY, JobCategory.UNTOUCHED)
                                .flatMap(category ->
                                        window.all(category, firstKept).limit(AGED_MAX)))
                .filter(job -> !window.isHeld(job) && !limited.waitsForLimit(job))
                // More workers would not help a job that waits for its namesake.
                .filter(job -> job.before == Job.NONE || !window.isChainedByName(job))
                .toList();
        long dueMillis = Long.MAX_VALUE;
        long firstOffset = machine.intake.restIsDelayed()
                ? Long.MAX_VALUE
                : Math.max(machine.intake.nextOffset(), machine.state().start().offset());
        long untouchedOffset = firstOffset;
        for (Job job : waiting) {
            // A ready job can have a due time in the future only if the clock was set back, so such a time is ignored.
            if (job.dueMillis == 0 || job.dueMillis > machine.now().wallMillis()) {
                firstOffset = Math.min(firstOffset, job.offset);
                if (job.mark.isUntouched()) {
                    untouchedOffset = Math.min(untouchedOffset, job.offset);
                }
            } else {
                dueMillis = Math.min(dueMillis, job.dueMillis);
            }
        }
        return new Progress.Backlog(
                window.count(JobCategory.RETRYING) - window.count(JobCategory.BACKOFF),
                dueMillis,
                firstOffset,
                untouchedOffset,
                window.all(JobCategory.RETRYING, firstKept)
                        .limit(AGED_MAX)
                        .filter(job -> job.followers > 0)
                        .map(job -> job.offset)
                        .findFirst()
                        .orElse(null));
    }

    /**
     * Returns whether a scheduled job may be merely waiting for the group's delivery delay. Such a job is due within
     * the length of the delay, plus two milliseconds for rounding.
     */
    private static boolean comesWithinDelay(ClaimMachine machine) {
        Window window = machine.state().window;
        long delayMillis = machine.options().delayMillis();
        return delayMillis > 0
                && window.count(JobCategory.SCHEDULED) > 0
                && window.nextDueMillis() <= machine.now().wallMillis() + delayMillis + 2;
    }
}
