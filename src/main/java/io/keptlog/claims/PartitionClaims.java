// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims;

import io.keptlog.claims.GroupPartition.Group;
import io.keptlog.claims.StepExecutor.Caller;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.storage.ClaimLog;
import io.keptlog.storage.PartitionLog;
import io.keptlog.storage.PartitionLog.LogStatus;

/**
 * One consumer group in one partition, like a share partition in Kafka. It builds the parts that do the work, passes each call to one of them, and decides
 * what background work is due. {@link StepExecutor} has the lock. Thread-safe.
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
    private final WorkerCalls workers;
    private final QueueCalls queue;
    private final OperatorCalls operators;
    private final RedriveCalls redrives;
    /** Only that of the first partition is used. */
    private final GroupLimiter limits;

    private volatile long usedAtMillis;

    PartitionClaims(PartitionLog log, ClaimLog records, int groupId, ClaimEnvironment environment, ClaimMemory memory) {
        this.partition = new GroupPartition(log, groupId, environment.catalog());
        this.records = records;
        this.environment = environment;
        var fetcher = new JobFetcher(partition, environment.actions());
        var picker = new JobPicker(
                partition, fetcher, new Lookahead(partition, fetcher, memory, environment.writeTimeout()));
        this.executor = new StepExecutor(partition, records, environment, memory);
        this.polls = new LongPolls(log, executor, picker, environment);
        this.copies = new DeadLetterCopies(partition, executor, environment);
        this.deadLetters = new DeadLetterMover(partition, executor, polls, copies, environment);
        this.limiter = new JobLimiter(partition, executor, memory);
        this.workers = new WorkerCalls(executor, fetcher, picker, polls, deadLetters, copies);
        this.queue = new QueueCalls(executor, picker, polls, deadLetters);
        this.operators = new OperatorCalls(partition, executor, fetcher, polls, deadLetters, copies, limiter);
        this.redrives = new RedriveCalls(partition, executor, fetcher, polls, copies, deadLetters);
        this.limits = new GroupLimiter(partition, environment);
        this.usedAtMillis = environment.nowMillis();
    }

    /** False if the partition was opened anew, or this object was unloaded. */
    boolean serves(PartitionLog log, ClaimLog otherRecords) {
        return !isUnloaded() && partition.log() == log && records.equals(otherRecords);
    }

    <R> R call(ClaimCall<R> call, Deadline deadline) {
        // Metrics and retention ask every group all the time, which must not keep an idle one in memory.
        if (!(call instanceof ClaimCall.Inspect
                || call instanceof ClaimCall.IsAtLimit
                || call instanceof ClaimCall.IsStalled
                || call instanceof ClaimCall.ListUnfinished
                || call instanceof ClaimCall.ListFinished
                || call instanceof ClaimCall.OldestNeededCopy)) {
            usedAtMillis = environment.nowMillis();
        }
        Object reply =
                switch (call) {
                    case ClaimCall.Claim c -> workers.claim(c, deadline);
                    case ClaimCall.Acknowledge c -> workers.acknowledge(c, deadline);
                    case ClaimCall.Release c -> workers.release(c, deadline);
                    case ClaimCall.Extend c -> workers.extend(c, deadline);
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
                    case ClaimCall.ListUnfinished c -> operators.listUnfinished(c, deadline);
                    case ClaimCall.Rewind c ->
                        environment
                                .actions()
                                .get()
                                .rewinding(partition.log().spec(), deadline, () -> operators.rewind(c, deadline));
                    case ClaimCall.CancelDeletions c ->
                        environment.actions().get().rewinding(partition.log().spec(), deadline, () -> true);
                    case ClaimCall.Decide c -> operators.decide(c, deadline);
                    case ClaimCall.ClearLost c -> operators.clearLost(deadline);
                    case ClaimCall.Unblock c -> operators.unblock(c, deadline);
                    case ClaimCall.OldestNeededCopy c -> copies.oldestNeededCopy(c.place(), deadline);
                    case ClaimCall.ListFinished c -> redrives.listFinished(c, deadline);
                    case ClaimCall.ListMovable c -> redrives.listMovable(c, deadline);
                    case ClaimCall.Remove c -> redrives.remove(c, deadline);
                    case ClaimCall.Recall c -> redrives.recall(c, deadline);
                    case ClaimCall.Purge c -> operators.purge(deadline);
                    case ClaimCall.Redrive c -> redrives.redrive(c, deadline);
                };
        return call.replyType().cast(reply);
    }

    /** Does not wait for a step. */
    boolean needsTick() {
        Group group = partition.find();
        // Large groups are never unloaded when idle, so the tick must check whether the partition has moved.
        return group == null
                || executor.status().large()
                || isIdle(group)
                || hasExpiredLease()
                || mustAgeDeliveries()
                || deadLetters.isDue(group)
                || copies.isRemovalDue()
                || limiter.mustEvict();
    }

    /** Ends leases, moves dead letters, evicts jobs, and unloads the group when it is idle or gone. */
    void tick() {
        var deadline = Deadline.in(environment.writeTimeout());
        Group group = partition.find();
        if (group == null || partition.log().status().state() == LogStatus.State.CLOSED) {
            unload(false, deadline);
        } else if (hasExpiredLease() || mustAgeDeliveries() || deadLetters.isDue(group)) {
            // Every step begins by ending the leases that have run out.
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
    }

    private boolean hasExpiredLease() {
        return executor.status().nextExpiryMillis() <= environment.nowMillis();
    }

    /** At its rate limit, a partition may get no call for hours, and a restart must not find times from before the clock was set. */
    private boolean mustAgeDeliveries() {
        Now agedAt = executor.status().deliveriesAgedAt();
        Now now = environment.clock().get();
        return agedAt != null
                && (Math.abs(now.wallSetSince(agedAt)) > ClaimMachine.CLOCK_SET_MILLIS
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
                && status.deliveriesAgedAt() == null
                && limits.isIdle()
                && !deadLetters.hasWork(group);
    }

    /** See {@link StepExecutor#unload}. */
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
