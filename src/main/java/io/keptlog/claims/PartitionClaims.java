// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims;

import io.keptlog.claims.StoredMachine.Written;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.Durability;
import io.keptlog.domain.Durability.Evidence;
import io.keptlog.domain.Durability.Visibility;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.catalog.TopicEntry.GroupEntry;
import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.domain.claims.Grant;
import io.keptlog.domain.claims.GroupOptions;
import io.keptlog.domain.claims.Progress;
import io.keptlog.domain.claims.Progress.DeadLetter;
import io.keptlog.domain.claims.Settled;
import io.keptlog.storage.ClaimLog;
import io.keptlog.storage.PartitionLog;
import io.keptlog.storage.PartitionLog.LogStatus;
import io.keptlog.storage.TailWatch;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Carries out the calls of one group in one partition. Each is a step of the {@link ClaimMachine} under a lock, which ends with the append of its record;
 * waits for the disk, for bookies and for the dead letter topic come after the lock. Thread-safe.
 */
final class PartitionClaims {
    private static final Logger LOG = LoggerFactory.getLogger(PartitionClaims.class);
    /** With a thread that waits for work. */
    private static final int OWN_BYTES = 4 << 10;

    private static final int DEAD_LETTERS_AT_ONCE = 100;
    private static final long AFTER_FAILURE_MILLIS = 5_000;
    /** Nothing tells a waiter that the group was resumed or reset, so it looks again after this time. */
    private static final long LOOK_AGAIN_MILLIS = 500;
    /** A group that nobody has asked for so long gives its memory back. By then it remembers no ended claim. */
    private static final long IDLE_MILLIS = ClaimTable.ENDED_KEPT_MILLIS + 1_000;

    private final PartitionLog log;
    private final ClaimLog records;
    private final int groupId;
    private final ClaimEnvironment environment;
    private final ClaimMemory memory;
    private final Indexer indexer;
    private final long topicKey;
    private final Set<Runnable> waiters = ConcurrentHashMap.newKeySet(1);
    /** Held while dead letters are moved or the group is paused. */
    private final ReentrantLock followUp = new ReentrantLock();

    private final ReentrantLock lock = new ReentrantLock();
    // Written under the lock.
    private volatile @Nullable StoredMachine loaded;
    private volatile boolean retired;
    private volatile long nextExpiryMillis = Long.MAX_VALUE;
    private volatile long heldUntilMillis;
    private volatile boolean hasDeadLetters;
    private volatile boolean mustPause;
    private long chargedBytes;

    private volatile long usedAtMillis;
    private volatile long followUpNotBeforeMillis;
    private volatile @Nullable String followUpFailure;

    PartitionClaims(PartitionLog log, ClaimLog records, int groupId, ClaimEnvironment environment, ClaimMemory memory) {
        this.log = log;
        this.records = records;
        this.groupId = groupId;
        this.environment = environment;
        this.memory = memory;
        this.indexer = new Indexer(log, groupId);
        this.topicKey = (long) ref().streamId() << Integer.SIZE | ref().topicId();
        this.usedAtMillis = nowMillis();
    }

    private PartitionRef ref() {
        return log.spec().ref();
    }

    private long nowMillis() {
        return environment.clock().get().millis();
    }

    /** False if the partition was opened anew, or this object was given up. */
    boolean serves(PartitionLog otherLog, ClaimLog otherRecords) {
        return !retired && log == otherLog && records.equals(otherRecords);
    }

    /** Thrown by a step that came too late: the {@link ClaimKeeper} repeats the call with a successor. */
    static final class Retired extends RuntimeException {
        Retired() {
            super(null, null, false, false);
        }
    }

    private record Group(TopicEntry topic, GroupEntry entry) {
        GroupOptions options() {
            return entry.options();
        }
    }

    private @Nullable Group group(CatalogState state) {
        TopicEntry topic = state.findTopic(ref().streamId(), ref().topicId());
        boolean samePartition = topic != null
                && ref().partitionId() < topic.partitions().size()
                && topic.partitions().get(ref().partitionId()).incarnation()
                        == log.spec().incarnation();
        GroupEntry entry = topic != null && samePartition ? topic.groups().get(groupId) : null;
        return topic == null || entry == null ? null : new Group(topic, entry);
    }

    private Group requireGroup() {
        Group group = group(environment.catalog().state());
        if (group == null) {
            group = group(environment.catalog().latest());
        }
        if (group == null) {
            throw new KeptlogException(
                    ErrorCode.PARTITION_NOT_FOUND, "The group was deleted, or its partition was deleted or purged.");
        }
        return group;
    }

    <R> R call(ClaimCall<R> call, Deadline deadline) {
        // The metrics look at every group all the time, which must not keep an idle one's window in memory.
        if (!(call instanceof ClaimCall.Inspect)) {
            usedAtMillis = nowMillis();
        }
        Object reply =
                switch (call) {
                    case ClaimCall.Claim c -> claim(c, deadline);
                    case ClaimCall.Acknowledge c -> settle(false, deadline, machine -> {
                        indexer.catchUp(machine, machine.indexNeededFor(c.token()), deadline);
                        return machine.acknowledge(c);
                    });
                    case ClaimCall.Release c -> settle(true, deadline, machine -> {
                        indexer.catchUp(machine, machine.indexNeededFor(c.token()), deadline);
                        return machine.release(c);
                    });
                    case ClaimCall.Unblock c -> settle(false, deadline, machine -> {
                        indexer.catchUp(machine, machine.state().end(), deadline);
                        machine.unblock(c);
                        return 1;
                    });
                    case ClaimCall.Extend c -> extend(c, deadline);
                    case ClaimCall.AwaitWork c -> awaitWork(deadline);
                    case ClaimCall.Inspect c -> inspect(deadline);
                };
        return call.replyType().cast(reply);
    }

    private Grant claim(ClaimCall.Claim call, Deadline deadline) {
        Stepped<Grant> step = step(true, deadline, machine -> {
            List<Message> messages = machine.mayClaim()
                    ? indexer.pick(machine, call.maxMessages(), call.maxBytes(), memory.windowMax(topicKey), deadline)
                            .messages()
                    : List.of();
            return messages.isEmpty() ? Grant.NOTHING : machine.claim(messages, call.userId(), call.leaseMillis());
        });
        if (!step.result.isEmpty()) {
            awaitLease(step.written, deadline);
        }
        return step.result;
    }

    private Settled extend(ClaimCall.Extend call, Deadline deadline) {
        Stepped<Change.Claim> step = step(false, deadline, machine -> machine.extend(call));
        Change.Claim claim = step.result;
        return new Settled(
                claim.offsets().toArray().length,
                step.written.storedOffset(),
                claim.leaseMillis(),
                awaitLease(step.written, deadline));
    }

    private Evidence awaitLease(Written written, Deadline deadline) {
        if (written.guardEnd() > records.syncTarget().persistedEnd()) {
            await(Durability.PERSISTED, written.guardEnd(), deadline);
        }
        return await(Durability.REPLICATED, written.end(), deadline);
    }

    /** @param makesDeadLetters whether the call can; no other waits for the dead letter topic */
    private Settled settle(boolean makesDeadLetters, Deadline deadline, Function<ClaimMachine, Integer> action) {
        Stepped<Integer> step = step(false, deadline, action);
        wakeWaiters();
        Evidence evidence = await(step.group.topic.options().consumerOffsetDurability(), step.written.end(), deadline);
        if (makesDeadLetters && needsFollowUp(step.group)) {
            // So that a rejected message is in its topic when the worker hears of it, unless that fails.
            followUp(deadline);
        }
        return new Settled(step.result, step.written.storedOffset(), 0, evidence);
    }

    private Evidence await(Durability level, long end, Deadline deadline) {
        try {
            return environment.strategies().of(level).await(records.syncTarget(), end, deadline);
        } catch (KeptlogException e) {
            if (e.code() != ErrorCode.PRODUCE_TIMEOUT) {
                throw e;
            }
            throw KeptlogException.causedBy(
                    e,
                    ErrorCode.OFFSET_WRITE_TIMEOUT,
                    "The change was not confirmed in time; it is not known whether it was stored.");
        }
    }

    private Progress inspect(Deadline deadline) {
        LogStatus status = log.status();
        return step(
                        false,
                        deadline,
                        machine -> machine.progress(
                                status.firstOffset(),
                                status.visibleEnd(),
                                memory.windowMax(topicKey),
                                hasDeadLetters || mustPause ? followUpFailure : null))
                .result;
    }

    // --- waiting for work ---

    private boolean awaitWork(Deadline deadline) {
        var wakes = new Semaphore(0);
        Runnable wake = wakes::release;
        TailWatch watch = log.watch(Visibility.TOPIC);
        watch.add(wake);
        waiters.add(wake);
        try {
            while (log.status().state() != LogStatus.State.CLOSED) {
                watch.arm();
                var forStep = Deadline.in(environment.writeTimeout());
                long untilMillis = step(
                                false, forStep, machine -> hasWork(machine, forStep) ? 0 : machine.nextEventMillis())
                        .result;
                if (untilMillis == 0) {
                    return true;
                }
                long pauseMillis = Math.clamp(untilMillis - nowMillis(), 1, LOOK_AGAIN_MILLIS);
                Deadline.inNanos(Math.min(TimeUnit.MILLISECONDS.toNanos(pauseMillis), deadline.remainingNanos()))
                        .tryAcquire(wakes);
                wakes.drainPermits();
                if (deadline.passed()) {
                    return false;
                }
            }
            return true;
        } finally {
            waiters.remove(wake);
            watch.remove(wake);
        }
    }

    private boolean hasWork(ClaimMachine machine, Deadline deadline) {
        return machine.mayClaim()
                && !indexer.pick(machine, 1, 1, memory.windowMax(topicKey), deadline)
                        .messages()
                        .isEmpty();
    }

    private void wakeWaiters() {
        waiters.forEach(Runnable::run);
    }

    // --- one step ---

    private record Stepped<T>(T result, Written written, Group group) {}

    /** @param begins whether the step stores where the group starts */
    private <T> Stepped<T> step(boolean begins, Deadline deadline, Function<ClaimMachine, T> action) {
        if (!deadline.tryLock(lock)) {
            throw busy();
        }
        try {
            do {
                if (retired) {
                    throw new Retired();
                }
                Group group = requireGroup();
                Now now = environment.clock().get();
                StoredMachine stored = current(group.options(), now);
                stored.machine.advance(now, group.options());
                T result;
                try {
                    result = action.apply(stored.machine);
                } catch (KeptlogException refusal) {
                    // Leases that ran out, and gaps, count although the call does not.
                    store(stored, false, now, deadline);
                    throw refusal;
                } catch (RuntimeException | Error e) {
                    loaded = null;
                    throw e;
                }
                if (store(stored, begins, now, deadline)) {
                    return new Stepped<>(result, stored.written(), group);
                }
            } while (!deadline.passed());
            throw busy();
        } finally {
            publish();
            lock.unlock();
        }
    }

    private static KeptlogException busy() {
        return KeptlogException.retryable(
                ErrorCode.TRANSIENT_NOT_ACCEPTED, "The group is too busy in this partition. Nothing was changed.", 1);
    }

    private StoredMachine current(GroupOptions options, Now now) {
        StoredMachine stored = loaded;
        if (stored != null && stored.isCurrent() && stored.machine.suits(options)) {
            return stored;
        }
        if (chargedBytes == 0 && !memory.hasRoomForAGroup(topicKey)) {
            // The budget does not count this object, so it must not stay either.
            retired = true;
            throw KeptlogException.retryable(
                    ErrorCode.SERVER_BUSY,
                    "The server's memory for claims is used up; delete groups that are not needed, or give it a larger heap.",
                    5);
        }
        stored = new StoredMachine(
                records,
                log,
                options,
                environment.bootId(),
                environment.random().get(),
                now);
        loaded = stored;
        return stored;
    }

    private boolean store(StoredMachine stored, boolean begins, Now now, Deadline deadline) {
        loaded = null;
        if (!stored.store(begins, now, deadline)) {
            return false;
        }
        loaded = stored;
        if (stored.needsSnapshot()) {
            try {
                stored.snapshot(now, deadline);
            } catch (KeptlogException e) {
                LOG.debug("A snapshot of claims must wait: partition={} group={}: {}", ref(), groupId, e.reason());
            }
        }
        return true;
    }

    /** Lets {@link #needsTick} and the memory budget know the state without the lock. */
    private void publish() {
        StoredMachine stored = loaded;
        long bytes = stored == null ? 0 : OWN_BYTES + stored.heapBytes();
        memory.charge(topicKey, bytes - chargedBytes);
        chargedBytes = bytes;
        nextExpiryMillis =
                stored == null ? Long.MAX_VALUE : stored.machine.state().claims.nextExpiryMillis();
        heldUntilMillis = stored == null ? 0 : stored.machine.heldUntilMillis();
        hasDeadLetters = stored != null && !stored.machine.state().dead.isEmpty();
        mustPause = stored != null && stored.machine.mustPause();
    }

    // --- without a call ---

    boolean needsTick() {
        Group group = group(environment.catalog().state());
        return group == null || isOver(group) || nextExpiryMillis <= nowMillis() || needsFollowUp(group);
    }

    private boolean isOver(Group group) {
        return nowMillis() - usedAtMillis > IDLE_MILLIS
                && nextExpiryMillis == Long.MAX_VALUE
                && nowMillis() >= heldUntilMillis
                && !owesFollowUp(group);
    }

    /** Ends leases, moves dead letters, and retires when there is no more to do here. */
    void tick() {
        var deadline = Deadline.in(environment.writeTimeout());
        Group group = group(environment.catalog().state());
        if (group == null || log.status().state() == LogStatus.State.CLOSED) {
            retire(false, deadline);
        } else if (nextExpiryMillis <= nowMillis() || needsFollowUp(group)) {
            step(false, deadline, machine -> true);
            followUp(deadline);
        } else if (isOver(group)) {
            retire(true, deadline);
        }
    }

    private boolean needsFollowUp(Group group) {
        return owesFollowUp(group) && nowMillis() >= followUpNotBeforeMillis;
    }

    private boolean owesFollowUp(Group group) {
        return mustPause || (hasDeadLetters && !group.options().blocks());
    }

    /** A failure is shown in the group's progress, and the next attempt comes later. */
    private void followUp(Deadline deadline) {
        if (!deadline.tryLock(followUp)) {
            return;
        }
        try {
            for (Group group = requireGroup(); needsFollowUp(group) && !deadline.passed(); group = requireGroup()) {
                if (mustPause) {
                    pause(group, deadline);
                } else {
                    passDeadLetters(group, deadline);
                }
                followUpFailure = null;
                wakeWaiters();
            }
        } catch (KeptlogException e) {
            String failure =
                    (mustPause ? "The group cannot pause itself: " : "Dead letters cannot be moved: ") + e.reason();
            if (!failure.equals(followUpFailure)) {
                LOG.warn("partition={} group={}: {}", ref(), groupId, failure);
            }
            followUpFailure = failure;
            followUpNotBeforeMillis = nowMillis() + AFTER_FAILURE_MILLIS;
        } catch (Retired e) {
            LOG.debug("Dead letters are left to a successor: partition={} group={}", ref(), groupId);
        } finally {
            followUp.unlock();
        }
    }

    private void pause(Group group, Deadline deadline) {
        if (!group.options().paused()) {
            String reason = group.options().pauseAfter() + " messages in a row became dead letters in partition "
                    + ref().partitionId() + ".";
            environment.actions().get().pause(group.topic, group.entry, reason);
            LOG.warn("A group has paused itself: partition={} group={}: {}", ref(), groupId, reason);
        }
        step(false, deadline, machine -> {
            machine.paused();
            return true;
        });
    }

    private void passDeadLetters(Group group, Deadline deadline) {
        List<DeadLetter> letters = step(false, deadline, machine -> machine.deadLetters(DEAD_LETTERS_AT_ONCE)).result;
        if (letters.isEmpty()) {
            return;
        }
        boolean skip = group.options().deadLetterTopic() == null;
        List<DeadLetter> passed = skip
                ? letters
                : letters.subList(
                        0, environment.actions().get().copyDeadLetters(group.topic, group.entry, log, letters));
        step(false, deadline, machine -> {
            machine.passed(passed);
            return true;
        });
        if (skip) {
            LOG.warn(
                    "Dead letters were skipped: partition={} group={} offsets={}",
                    ref(),
                    groupId,
                    passed.stream().map(DeadLetter::offset).toList());
        }
    }

    /**
     * Gives the memory back. Later calls throw {@link Retired}.
     *
     * @param inOrder whether to put on record that no claim was forgotten, and to shrink the records
     */
    void retire(boolean inOrder, Deadline deadline) {
        if (!deadline.tryLock(lock)) {
            return;
        }
        try {
            StoredMachine stored = loaded;
            retired = true;
            loaded = null;
            if (inOrder && stored != null) {
                Now now = environment.clock().get();
                Group group = group(environment.catalog().state());
                if (group != null) {
                    stored.machine.advance(now, group.options());
                    stored.machine.unguard();
                    if (stored.store(false, now, deadline)) {
                        stored.shrink(now, deadline);
                    }
                }
            }
        } finally {
            publish();
            lock.unlock();
            wakeWaiters();
        }
    }

    boolean isRetired() {
        return retired;
    }
}
