// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims;

import io.keptlog.claims.history.BatchResults;
import io.keptlog.claims.history.HistoryCalls;
import io.keptlog.claims.history.ResultStore;
import io.keptlog.claims.history.UnreadBatch;
import io.keptlog.claims.rules.ClaimMachine;
import io.keptlog.claims.state.ClaimTable;
import io.keptlog.claims.state.Now;
import io.keptlog.claims.steps.ClaimEnvironment;
import io.keptlog.claims.steps.ClaimMemory;
import io.keptlog.claims.steps.GroupPartition;
import io.keptlog.claims.steps.GroupPartition.Group;
import io.keptlog.claims.steps.GroupStatus;
import io.keptlog.claims.steps.JobFetcher;
import io.keptlog.claims.steps.JobTimer;
import io.keptlog.claims.steps.RunningJobs;
import io.keptlog.claims.steps.StepExecutor;
import io.keptlog.claims.steps.StepExecutor.Caller;
import io.keptlog.claims.steps.TaskCounter;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.domain.claims.Ending;
import io.keptlog.storage.ClaimLog;
import io.keptlog.storage.PartitionLog;
import io.keptlog.storage.PartitionLog.LogStatus;
import java.util.List;

/**
 * One consumer group in one partition, like a share partition in Kafka. It builds the parts that do the work, passes
 * each call to one of them, and decides what background work is due. The group's lock is in {@link StepExecutor}.
 * Thread-safe.
 */
final class PartitionClaims {
    /** A group is unloaded after this time without a call. By then it has forgotten its ended claims. */
    private static final long IDLE_MILLIS = ClaimTable.ENDED_KEPT_MILLIS + 1_000;

    private final GroupPartition partition;
    private final ClaimLog records;
    private final ClaimEnvironment environment;
    private final StepExecutor executor;
    private final LongPolls polls;
    private final DeadLetterMover deadLetters;
    private final DeadLetterCopies copies;
    private final JobLimiter limiter;
    private final ResultStore results;
    private final BatchResults batchResults;
    private final WorkerCalls workers;
    private final QueueCalls queue;
    private final OperatorCalls operators;
    private final HistoryCalls history;
    private final RedriveCalls redrives;
    private final NameCalls names;
    /**
     * Enforces the limits of the whole group. Every partition has a limiter, but only the first partition's is used.
     */
    private final GroupLimiter limits;

    private volatile long usedAtMillis;

    PartitionClaims(
            PartitionLog log,
            ClaimLog records,
            int groupId,
            ClaimEnvironment environment,
            ClaimMemory memory,
            JobTimer timer,
            Ending.Listener endings,
            RepeatedCalls repeats,
            TaskCounter.Shared figures) {
        this.partition = new GroupPartition(log, groupId, environment.catalog());
        this.records = records;
        this.environment = environment;
        var tasks = new TaskCounter(partition, environment, timer, figures);
        var fetcher = new JobFetcher(partition, environment.actions(), tasks);
        var picker = new JobPicker(
                partition,
                fetcher,
                new Lookahead(partition, fetcher, memory, environment.writeTimeout()),
                new NamedPicks(partition, fetcher, memory));
        this.executor = new StepExecutor(partition, records, environment, memory, endings, tasks);
        this.polls = new LongPolls(log, executor, picker, environment);
        this.copies = new DeadLetterCopies(partition, executor, environment);
        this.deadLetters = new DeadLetterMover(partition, executor, polls, copies, environment);
        this.limiter = new JobLimiter(partition, executor, memory);
        var unreadBatch = new UnreadBatch(log);
        this.results = new ResultStore(partition, executor, environment, unreadBatch);
        this.batchResults = new BatchResults(executor, results, unreadBatch);
        var running = new RunningJobs(partition, timer);
        this.workers = new WorkerCalls(
                executor,
                fetcher,
                picker,
                polls,
                deadLetters,
                copies,
                results,
                repeats.new OfGroup(partition, records, environment.nowMillis()));
        this.queue = new QueueCalls(executor, picker, polls, deadLetters);
        this.operators = new OperatorCalls(partition, executor, fetcher, polls, deadLetters, copies, limiter, running);
        this.history = new HistoryCalls(partition, executor, operators, results, running);
        this.redrives = new RedriveCalls(partition, executor, fetcher, polls, copies, deadLetters);
        this.names = new NameCalls(log, executor, operators, limiter, polls);
        this.limits = new GroupLimiter(partition, environment);
        this.usedAtMillis = environment.nowMillis();
    }

    /**
     * Returns whether this object can still serve calls for the given log and records. It cannot once the partition was
     * reopened, or this object was unloaded.
     */
    @SuppressWarnings("ReferenceEquality")
    boolean serves(PartitionLog log, ClaimLog otherRecords) {
        return !isUnloaded() && partition.log() == log && records.equals(otherRecords);
    }

    <R> R call(ClaimCall<R> call, Deadline deadline) {
        // Metrics and retention query every group all the time. Their calls do not count as use, so that an idle group
        // can be unloaded.
        if (!(call instanceof ClaimCall.Inspect
                || call instanceof ClaimCall.IsAtLimit
                || call instanceof ClaimCall.IsStalled
                || call instanceof ClaimCall.ListUnfinished
                || call instanceof ClaimCall.ListResults
                || call instanceof ClaimCall.KeepResults
                || call instanceof ClaimCall.ListFinished
                || call instanceof ClaimCall.OldestNeededCopy)) {
            usedAtMillis = environment.nowMillis();
        }
        Object reply = switch (call) {
            case ClaimCall.Claim c -> workers.claim(c, deadline);
            case ClaimCall.Acknowledge c -> workers.acknowledge(c, deadline);
            case ClaimCall.Release c -> workers.release(c, deadline);
            case ClaimCall.Extend c -> workers.extend(c, deadline);
            case ClaimCall.Fill c -> workers.fill(c, deadline);
            case ClaimCall.Reclaim c -> workers.reclaim(c, deadline);
            case ClaimCall.Report c -> workers.report(c, deadline);
            case ClaimCall.Withdraw c -> workers.withdraw(c, deadline);
            case ClaimCall.Receive c -> queue.receive(c, deadline);
            case ClaimCall.Delete c -> queue.delete(c, deadline);
            case ClaimCall.ChangeVisibility c -> queue.changeVisibility(c, deadline);
            case ClaimCall.AwaitWork c -> polls.awaitWork(deadline);
            case ClaimCall.AcquirePermit c -> limits.acquire(c.jobs(), deadline);
            case ClaimCall.CommitPermit c -> limits.commit(c);
            case ClaimCall.AwaitPermit c -> limits.awaitRoom(deadline);
            case ClaimCall.LeasesEnded c -> {
                limits.wakeAll();
                yield true;
            }
            case ClaimCall.IsAtLimit c -> limits.isAtLimit(deadline);
            case ClaimCall.IsStalled c -> limits.isStalled(c.millis(), deadline);
            case ClaimCall.CountUsage c ->
                executor.step(c.forWorker() ? Caller.WORKER : Caller.READ_ONLY, deadline, ClaimMachine::usage)
                        .result();
            case ClaimCall.Inspect c -> operators.inspect(deadline);
            case ClaimCall.CountMessages c -> operators.countMessages(deadline);
            case ClaimCall.ListJobs c -> operators.list(c, deadline);
            case ClaimCall.FindJob c ->
                history.find(List.of(c), null, deadline).statuses().getFirst();
            case ClaimCall.FindJobs c -> history.find(c.jobs(), c.resultBytes(), deadline);
            case ClaimCall.AwaitEnds c -> history.awaitEnds(c, deadline);
            case ClaimCall.ListEnded c -> history.list(c, deadline);
            case ClaimCall.ListUnfinished c -> operators.listUnfinished(c, deadline);
            case ClaimCall.ListResults c -> results.list(c, deadline);
            case ClaimCall.KeepResults c -> batchResults.keep(c, deadline);
            case ClaimCall.FindLabels c -> results.findLabels(c, deadline);
            case ClaimCall.ReadLabels c -> results.readLabels(c, deadline);
            case ClaimCall.NoteResultLoss c -> results.noteLoss(c.cause(), deadline);
            case ClaimCall.Repeat c when c.dryRun() -> operators.checkRewind(c, deadline);
            case ClaimCall.Repeat c ->
                environment
                        .actions()
                        .get()
                        .rewinding(partition.log().spec(), deadline, () -> operators.rewind(c, deadline));
            case ClaimCall.CancelDeletions c ->
                environment.actions().get().rewinding(partition.log().spec(), deadline, () -> true);
            case ClaimCall.Decide c -> operators.decide(c, deadline);
            case ClaimCall.CancelJobs c -> operators.cancel(c.offsets(), deadline);
            case ClaimCall.CancelName c -> names.cancel(c, deadline);
            case ClaimCall.FindName c -> names.find(c, deadline);
            case ClaimCall.ClearLost c -> operators.clearLost(deadline);
            case ClaimCall.Unblock c -> operators.unblock(c, deadline);
            case ClaimCall.OldestNeededCopy c -> copies.oldestNeededCopy(c.place(), deadline);
            case ClaimCall.FinishRemovals c -> {
                copies.finishRemovals(deadline);
                yield true;
            }
            case ClaimCall.ListFinished c -> redrives.listFinished(c, deadline);
            case ClaimCall.ListMovable c -> redrives.listMovable(c, deadline);
            case ClaimCall.Remove c -> redrives.remove(c, deadline);
            case ClaimCall.Recall c -> redrives.recall(c, deadline);
            case ClaimCall.Purge c -> operators.purge(deadline);
        };
        return call.replyType().cast(reply);
    }

    /**
     * Returns whether {@link #tick} has anything to do. It does not take the group's lock, so it never waits for a
     * step.
     */
    boolean needsTick() {
        Group group = partition.find();
        // A large group is never unloaded for being idle, so it always needs the tick, which unloads it if the
        // partition has moved to another broker.
        return group == null
                || executor.status().large()
                || isIdle(group)
                || hasExpiredLease()
                || mustAgeDeliveries()
                || deadLetters.isDue(group)
                || copies.isRemovalDue()
                || results.isMoveDue()
                || limiter.mustShrinkHistory()
                || limiter.mustEvict();
    }

    /**
     * Does the most urgent background work that is due. It ends expired leases, moves dead letters, drops jobs from
     * memory if the group holds too many (see {@link JobLimiter#evict}), or removes obsolete copies from dead letter
     * queues. It unloads the group when the group is idle or deleted, or when the log is closed. It also moves pending
     * results to their log, and shrinks the history while memory is short.
     */
    void tick() {
        var deadline = Deadline.in(environment.writeTimeout());
        Group group = partition.find();
        if (group == null || partition.log().status().state() == LogStatus.State.CLOSED) {
            unload(false, deadline);
        } else if (hasExpiredLease() || mustAgeDeliveries() || deadLetters.isDue(group)) {
            // An empty step is enough, because every step begins by ending the leases that have run out.
            deadLetters.runIfDue(
                    executor.step(Caller.SERVER, deadline, machine -> true).group(), deadline);
        } else if (limiter.mustEvict()) {
            limiter.evict(deadline);
            polls.wakeAll();
        } else if (copies.isRemovalDue()) {
            copies.removeIfDue(deadline);
        } else if (isIdle(group)) {
            unload(true, deadline);
        }
        if (!isUnloaded() && limiter.mustShrinkHistory()) {
            limiter.shrinkHistory(Deadline.in(environment.writeTimeout()));
        }
        if (results.isMoveDue()) {
            results.move(Deadline.in(environment.writeTimeout()));
        }
    }

    private boolean hasExpiredLease() {
        return executor.status().nextExpiryMillis() <= environment.nowMillis();
    }

    /**
     * Returns whether a background step must update the times of the deliveries that count against the rate limit. A
     * partition at its limit may get no call for hours. If the wall clock is set meanwhile, the corrected times must be
     * stored before a restart reads the old ones.
     */
    private boolean mustAgeDeliveries() {
        Now agedAt = executor.status().deliveriesAgedAt();
        Now now = environment.clock().get();
        return agedAt != null
                && (Math.abs(now.wallSetSince(agedAt)) > Now.CLOCK_SET_MILLIS
                        || now.millis() - agedAt.millis() > IDLE_MILLIS);
    }

    private boolean isIdle(Group group) {
        GroupStatus status = executor.status();
        long nowMillis = environment.nowMillis();
        return nowMillis - usedAtMillis > IDLE_MILLIS
                && status.nextExpiryMillis() == Long.MAX_VALUE
                && nowMillis >= status.suspendedUntilMillis()
                && !status.large()
                && !status.hasRemovals()
                && !status.takesTurns()
                && !status.hasLimitedRunningJobs()
                && status.pendingResultBytes() == 0
                && status.deliveriesAgedAt() == null
                && limits.isIdle()
                && !deadLetters.hasWork(group);
    }

    /** Unloads the group as {@link StepExecutor#unload} does, and wakes all callers that wait for work. */
    void unload(boolean cleanly, Deadline deadline) {
        try {
            executor.unload(cleanly, deadline);
        } finally {
            polls.wakeAll();
        }
    }

    boolean isUnloaded() {
        return executor.isUnloaded();
    }
}
