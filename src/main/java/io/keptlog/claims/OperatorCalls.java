// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims;

import io.keptlog.claims.history.ReadAhead;
import io.keptlog.claims.rules.ClaimMachine;
import io.keptlog.claims.rules.JobEnds;
import io.keptlog.claims.search.JobSearch;
import io.keptlog.claims.state.KeyLines;
import io.keptlog.claims.steps.GroupPartition;
import io.keptlog.claims.steps.JobFetcher;
import io.keptlog.claims.steps.RunningJobs;
import io.keptlog.claims.steps.StepExecutor;
import io.keptlog.claims.steps.StepExecutor.Caller;
import io.keptlog.claims.steps.StepExecutor.Step;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.domain.claims.Decided;
import io.keptlog.domain.claims.JobChoice;
import io.keptlog.domain.claims.JobPage;
import io.keptlog.domain.claims.JobState;
import io.keptlog.domain.claims.Progress;
import io.keptlog.domain.claims.QueueCounts;
import io.keptlog.domain.claims.Repeatable;
import io.keptlog.domain.claims.Settled;
import io.keptlog.domain.claims.Unfinished;
import io.keptlog.storage.PartitionLog.LogStatus;
import java.util.List;
import java.util.Objects;
import java.util.function.BiFunction;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Carries out what operators ask of a group in one partition: show its progress, and list, retry or skip its jobs.
 * Thread-safe.
 */
final class OperatorCalls implements ReadAhead {
    private static final Logger LOG = LoggerFactory.getLogger(OperatorCalls.class);
    /** To count jobs, the group reads ahead in the log only until this many jobs are waiting for workers. */
    private static final int COUNTED_BACKLOG_MAX = 10_000;
    /** To list jobs, the group reads ahead in the log only until this many jobs are waiting for workers. */
    private static final int LISTED_BACKLOG_MAX = 1_000_000;

    private static final long READ_AHEAD_MAX_NANOS = 1_000_000_000;

    private final GroupPartition partition;
    private final StepExecutor executor;
    private final JobFetcher fetcher;
    private final LongPolls polls;
    private final DeadLetterMover deadLetters;
    private final DeadLetterCopies copies;
    private final JobLimiter limiter;
    private final ReportedLosses removed;
    private final RunningJobs running;

    OperatorCalls(
            GroupPartition partition,
            StepExecutor executor,
            JobFetcher fetcher,
            LongPolls polls,
            DeadLetterMover deadLetters,
            DeadLetterCopies copies,
            JobLimiter limiter,
            RunningJobs running) {
        this.running = running;
        this.partition = partition;
        this.executor = executor;
        this.fetcher = fetcher;
        this.polls = polls;
        this.deadLetters = deadLetters;
        this.copies = copies;
        this.limiter = limiter;
        this.removed = new ReportedLosses(partition, executor, fetcher);
    }

    Progress inspect(Deadline deadline) {
        return count(deadline, (machine, log) -> {
            EarlyJobs.Count early = EarlyJobs.count(partition, machine, fetcher, log);
            return ProgressReport.of(machine, log, firstKept(log), early, hindrance(machine, early));
        });
    }

    QueueCounts countMessages(Deadline deadline) {
        return count(
                deadline,
                (machine, log) -> ProgressReport.ofQueue(
                        machine, log, firstKept(log), EarlyJobs.count(partition, machine, fetcher, log)));
    }

    /**
     * Returns the offset from which the messages of jobs are still kept. It is 0 if the partition has a carry log,
     * which keeps the older messages that groups need.
     */
    private long firstKept(LogStatus log) {
        return partition.hasCarryLog(partition.catalog().state()) ? 0 : log.firstOffset();
    }

    Unfinished listUnfinished(ClaimCall.ListUnfinished call, Deadline deadline) {
        boolean more = refresh(
                Caller.READ_ONLY,
                deadline,
                machine -> machine.intake.nextOffset() < call.toOffset()
                        && (readsCarried(machine)
                                || (machine.intake.backlog() < COUNTED_BACKLOG_MAX && machine.intake.readingCanHelp()))
                        && limiter.hasRoomToReadAhead());
        Step<Unfinished> step =
                executor.step(Caller.READ_ONLY, deadline, machine -> UnfinishedJobs.list(machine, call, more));
        executor.awaitLasting(step, deadline);
        return step.result();
    }

    @Override
    public boolean readsCarried(ClaimMachine machine) {
        return machine.state().window.endOffset() < partition.log().status().firstOffset();
    }

    @Override
    public boolean mayReadAhead(ClaimMachine machine) {
        return readsForCounts(machine) && limiter.hasRoomToReadAhead();
    }

    private boolean readsForCounts(ClaimMachine machine) {
        KeyLines lines = machine.state().window.lines;
        // The counts go on behind the jobs of keys at their limit, because those say nothing about the other keys.
        boolean _ = lines.limits.areOn() && lines.lineUp(COUNTED_BACKLOG_MAX);
        int backlogMax = machine.expiry.expectsMore() ? LISTED_BACKLOG_MAX : COUNTED_BACKLOG_MAX;
        return readsCarried(machine)
                || (machine.intake.backlog() - lines.limitedJobs() < backlogMax && !machine.intake.restIsDelayed());
    }

    /** Call this before {@link #rewind}, because it also learns which letters were skipped in their dead letter queue. */
    Repeatable checkRewind(ClaimCall.Repeat call, Deadline deadline) {
        if (!call.includeSkipped()) {
            copies.requireInStep(deadline);
        }
        return executor.step(
                        Caller.READ_ONLY,
                        deadline,
                        machine -> new GroupRewind(partition, machine, call, fetcher.actions()).repeatable())
                .result();
    }

    Repeatable rewind(ClaimCall.Repeat call, Deadline deadline) {
        Step<Repeatable> step = executor.step(Caller.SERVER, deadline, machine -> {
            var rewind = new GroupRewind(partition, machine, call, fetcher.actions());
            Repeatable found = rewind.repeatable();
            if (found.forgotten() == 0) {
                rewind.apply();
            }
            return found;
        });
        polls.wakeAll();
        executor.await(step, deadline);
        copies.removeIfDue(deadline);
        return step.result();
    }

    long purge(Deadline deadline) {
        long end = partition.log().status().visibleEnd();
        // Read ahead and ask the dead letter queues first. The group's balance must include what those queues have
        // finished, and must not count messages for other groups as discarded.
        boolean _ = refresh(Caller.SERVER, deadline, this::mayReadAhead);

        Step<Boolean> step = executor.step(Caller.SERVER, deadline, machine -> {
            LogStatus log = partition.log().status();
            EarlyJobs.Count early = EarlyJobs.count(partition, machine, fetcher, log);
            machine.decisions.purge(
                    Math.max(log.firstOffset(), machine.state().start().offset()),
                    end,
                    machine.now().millis());
            machine.ends.countUnlisted(early.due() + early.scheduled(), JobEnds.Cause.DISCARDED);
            machine.ends.countUnlisted(early.lost(), JobEnds.Cause.LOST);
            return true;
        });
        polls.wakeAll();
        executor.await(step, deadline);
        return step.written().storedOffset();
    }

    private <T> T count(Deadline deadline, BiFunction<ClaimMachine, LogStatus, T> report) {
        boolean _ = refresh(Caller.READ_ONLY, deadline, this::mayReadAhead);
        LogStatus status = partition.log().status();
        return executor.step(Caller.READ_ONLY, deadline, machine -> report.apply(machine, status))
                .result();
    }

    /**
     * Returns a sentence that tells operators what is holding the group up or making its counts incomplete, or null if
     * nothing is.
     */
    private @Nullable String hindrance(ClaimMachine machine, EarlyJobs.Count early) {
        String uncounted = early.complete() || limiter.hasRoomToReadAhead()
                ? null
                : "The counts may lack jobs from before the group's start, because the server's memory for claims is short.";
        return Stream.of(
                        deadLetters.failure(),
                        machine.hindrance(),
                        fetcher.hindrance(machine),
                        limiter.reason(machine),
                        uncounted)
                .filter(Objects::nonNull)
                .findFirst()
                .orElse(null);
    }

    JobPage list(ClaimCall.ListJobs call, Deadline deadline) {
        boolean needsLog = JobSearch.needsTheLog(call.choice());
        // Limit the read-ahead, so that listing the first page of a long backlog does not load the whole backlog.
        long horizon = call.choice().searchesReady() ? call.fromOffset() + COUNTED_BACKLOG_MAX : Long.MAX_VALUE;
        boolean more = refresh(
                Caller.READ_ONLY,
                deadline,
                machine -> needsLog
                        && machine.intake.backlog() < LISTED_BACKLOG_MAX
                        && machine.intake.nextOffset() < horizon);
        return executor.step(
                        Caller.READ_ONLY,
                        deadline,
                        machine -> new JobSearch(machine.state(), call.choice())
                                .list(
                                        call.fromOffset(),
                                        more || machine.intake.nextOffset() >= horizon
                                                ? machine.intake.nextOffset()
                                                : Long.MAX_VALUE,
                                        call.limit(),
                                        machine.now().wallMillis(),
                                        job -> running.describe(machine, job)))
                .result();
    }

    Decided decide(ClaimCall.Decide call, Deadline deadline) {
        JobChoice choice = call.choice();
        List<Long> offsets = choice.offsets();
        // A decision that is not a dry run must read ahead as the server. A read-only view of the group would be
        // discarded before the decision, together with all the jobs that it had read.
        Caller caller = call.dryRun() ? Caller.READ_ONLY : Caller.SERVER;
        // A backlog of any length is decided piece by piece, so that the group never holds all of it.
        long horizon = choice.beforeOffset() == null
                ? Long.MAX_VALUE
                : Math.min(choice.beforeOffset(), call.fromOffset() + COUNTED_BACKLOG_MAX);
        boolean outOfTime = refresh(
                caller,
                deadline,
                machine -> offsets == null
                        ? JobSearch.needsTheLog(choice) && machine.intake.nextOffset() < horizon
                        : machine.intake.nextOffset() <= offsets.getLast());
        if (call.fromOffset() == 0 && (choice.state() == null || choice.state() == JobState.DEAD)) {
            copies.requireInStep(deadline);
        }
        Step<Decided> step = copies.stepAndRemove(caller, deadline, machine -> {
            fetcher.catchUp(machine, machine.keysNeededUpToForAll(), deadline);
            long unread = machine.intake.nextOffset();
            boolean more = outOfTime || (JobSearch.needsTheLog(choice) && unread >= horizon);
            String limit = !more && JobSearch.canInclude(choice, unread) ? limiter.reason(machine) : null;
            Decided decided = machine.decisions.decide(call, more ? unread : Long.MAX_VALUE);
            boolean hasMadeRoom =
                    limit != null && choice.beforeOffset() != null && !call.dryRun() && decided.count() > 0;
            return hasMadeRoom
                    ? new Decided(decided.count(), Objects.requireNonNullElse(decided.nextOffset(), unread), null)
                    : new Decided(decided.count(), decided.nextOffset(), limit, decided.counted());
        });
        if (!call.dryRun()) {
            polls.wakeAll();
            executor.await(step, deadline);
        }
        return step.result();
    }

    /** @param offsets ascending. Those that the group has read are cancelled even if it cannot reach the others */
    Decided cancel(long[] offsets, Deadline deadline) {
        long last = offsets[offsets.length - 1];
        Predicate<ClaimMachine> isBehind = machine -> machine.state().window.endOffset() <= last;
        boolean more = refresh(Caller.SERVER, deadline, isBehind);
        Step<Decided> step = executor.step(Caller.SERVER, deadline, machine -> {
            int count = machine.decisions.cancel(offsets);
            if (!isBehind.test(machine)) {
                return new Decided(count, null, null);
            }
            String limit =
                    Objects.requireNonNullElse(limiter.reason(machine), "The messages before it cannot be read now.");
            return more ? new Decided(count, last, null) : new Decided(count, null, limit);
        });
        polls.wakeAll();
        executor.await(step, deadline);
        return step.result();
    }

    long clearLost(Deadline deadline) {
        // Counts can show losses that only a read-only view has found. Read ahead as the server first, so that those
        // losses are recorded and can be cleared.
        boolean _ = refresh(Caller.SERVER, deadline, this::readsForCounts);
        Step<Long> step = executor.step(Caller.SERVER, deadline, machine -> machine.ends.clearLost());
        executor.await(step, deadline);
        return step.result();
    }

    Settled unblock(ClaimCall.Unblock call, Deadline deadline) {
        Step<Integer> step = executor.step(Caller.SERVER, deadline, machine -> {
            fetcher.catchUp(machine, machine.keysNeededUpToForAll(), deadline);
            machine.decisions.unblock(call);
            return 1;
        });
        polls.wakeAll();
        return new Settled(step.result(), step.written().storedOffset(), 0, executor.await(step, deadline));
    }

    @Override
    public boolean refresh(Caller caller, Deadline deadline, Predicate<ClaimMachine> wanted) {
        var reading = Deadline.inNanos(Math.min(READ_AHEAD_MAX_NANOS, deadline.remainingNanos() / 4));
        boolean more;
        do {
            executor.letOthersIn();
            more = executor.step(caller, deadline, machine -> readAhead(caller, machine, wanted))
                    .result();
        } while (more && !reading.passed());
        if (executor.status().hasUndecidedNames() && fetcher.awaitSync(deadline)) {
            executor.run(caller, deadline, fetcher::decideNames);
        }
        removed.count(reading, deadline);
        copies.check(Deadline.inNanos(Math.min(READ_AHEAD_MAX_NANOS, deadline.remainingNanos() / 4)), deadline);
        return more;
    }

    @Override
    public void readTowards(ClaimMachine machine, long offset) {
        if (machine.intake.nextOffset() <= offset) {
            boolean _ = readAhead(
                    Caller.READ_ONLY, machine, same -> machine.intake.nextOffset() <= offset && mayReadAhead(machine));
        }
    }

    private boolean readAhead(Caller caller, ClaimMachine machine, Predicate<ClaimMachine> wanted) {
        try {
            KeyLines lines = machine.state().window.lines;
            // Each step skips some of the expired jobs.
            return machine.expiry.hasExpired()
                    || (lines.limits.areOn() && lines.lineUp(COUNTED_BACKLOG_MAX))
                    || fetcher.readAhead(machine, () -> wanted.test(machine));
        } catch (KeptlogException e) {
            // A decision must not silently miss jobs, so it fails with the read. Damage is tolerated, because the jobs
            // after the damage cannot run either.
            if (caller != Caller.READ_ONLY && e.code() != ErrorCode.PARTITION_DAMAGED) {
                throw e;
            }
            LOG.debug("Reading ahead for an operator has stopped: {}: {}", partition, e.reason());
            return false;
        }
    }
}
