// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims;

import io.keptlog.claims.PersistentMachine.Written;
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
import io.keptlog.domain.claims.DeadLetterCopy;
import io.keptlog.domain.claims.Decided;
import io.keptlog.domain.claims.Grant;
import io.keptlog.domain.claims.GroupOptions;
import io.keptlog.domain.claims.JobChoice;
import io.keptlog.domain.claims.JobPage;
import io.keptlog.domain.claims.Progress;
import io.keptlog.domain.claims.Progress.DeadLetter;
import io.keptlog.domain.claims.Settled;
import io.keptlog.storage.ClaimLog;
import io.keptlog.storage.Format;
import io.keptlog.storage.PartitionLog;
import io.keptlog.storage.PartitionLog.LogStatus;
import io.keptlog.storage.TailWatch;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Function;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Carries out the calls of one group in one partition. Each is a step of the {@link ClaimMachine} under a lock, which ends with the append of its record;
 * waits for the disk, for bookies and for the dead letter topic come after the lock. Thread-safe.
 */
final class PartitionClaims {
    private static final Logger LOG = LoggerFactory.getLogger(PartitionClaims.class);
    /** A group whose records are larger stays in memory when it is idle: the store keeps them there anyway, and they must be counted. */
    private static final int IDLE_RECORDS_MAX_BYTES = 128 << 10;
    /** The counts of a group look no further than behind so many jobs that only wait for workers. */
    private static final int COUNTED_BACKLOG_MAX = 10_000;
    /** The same for a list of jobs. */
    private static final int LISTED_BACKLOG_MAX = 1_000_000;

    private static final long LOOK_READS_MAX_NANOS = 1_000_000_000;
    private static final long BETWEEN_STEPS_NANOS = 200_000;
    private static final long COPIES_CHECKED_MILLIS = 1_000;
    private static final long LIMIT_LOGGED_MILLIS = 10 * 60_000;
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
    private final JobFetcher fetcher;
    private final ClaimMemory.Owner owner;
    private final Set<Runnable> waiters = ConcurrentHashMap.newKeySet(1);
    /** Held while dead letters are moved or the group is paused. */
    private final ReentrantLock followUp = new ReentrantLock();

    private final ReentrantLock lock = new ReentrantLock();
    // Written under the lock.
    private volatile @Nullable PersistentMachine loaded;
    private volatile boolean unloaded;
    private volatile long nextExpiryMillis = Long.MAX_VALUE;
    private volatile long suspendedUntilMillis;
    private volatile boolean hasDeadLetters;
    private volatile boolean mustPause;
    private volatile boolean large;
    private volatile boolean canGiveUp;
    private volatile boolean fullOfMoved;
    private volatile boolean hasCopies;
    /** Whether the loaded machine only serves looks at a group that has never claimed, and must store nothing. */
    private boolean sketch;

    private long chargedBytes;
    private long logLimitAtMillis;
    private volatile long checkCopiesAtMillis;

    private volatile long usedAtMillis;
    private volatile long followUpNotBeforeMillis;
    private volatile @Nullable String followUpFailure;

    PartitionClaims(PartitionLog log, ClaimLog records, int groupId, ClaimEnvironment environment, ClaimMemory memory) {
        this.log = log;
        this.records = records;
        this.groupId = groupId;
        this.environment = environment;
        this.memory = memory;
        this.fetcher = new JobFetcher(log, groupId);
        this.owner = new ClaimMemory.Owner(ref().streamId(), ref().topicId(), groupId);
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
        return !unloaded && log == otherLog && records.equals(otherRecords);
    }

    /** Thrown by a step that came too late: the {@link ClaimCoordinator} repeats the call with a successor. */
    static final class Unloaded extends RuntimeException {
        Unloaded() {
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
        if (!(call instanceof ClaimCall.Inspect || call instanceof ClaimCall.OldestNeededCopy)) {
            usedAtMillis = nowMillis();
        }
        Object reply =
                switch (call) {
                    case ClaimCall.Claim c -> claim(c, deadline);
                    case ClaimCall.Acknowledge c -> settle(Caller.WORKER, false, deadline, machine -> {
                        fetcher.catchUp(machine, machine.keysNeededUpTo(c.token()), deadline);
                        return machine.acknowledge(c);
                    });
                    case ClaimCall.Release c -> settle(Caller.WORKER, true, deadline, machine -> {
                        fetcher.catchUp(machine, machine.keysNeededUpTo(c.token()), deadline);
                        return machine.release(c);
                    });
                    case ClaimCall.Unblock c -> settle(Caller.SERVER, false, deadline, machine -> {
                        fetcher.catchUp(machine, machine.keysNeededUpToForAll(), deadline);
                        machine.unblock(c);
                        return 1;
                    });
                    case ClaimCall.Extend c -> extend(c, deadline);
                    case ClaimCall.AwaitWork c -> awaitWork(deadline);
                    case ClaimCall.Inspect c -> inspect(deadline);
                    case ClaimCall.ListJobs c -> list(c, deadline);
                    case ClaimCall.Decide c -> decide(c, deadline);
                    case ClaimCall.OldestNeededCopy c -> step(Caller.READ_ONLY, deadline, machine -> machine.state()
                                    .window
                                    .oldestCopies(JobCategory.REDRIVEN)
                                    .getOrDefault(c.place(), Long.MAX_VALUE))
                            .result;
                };
        return call.replyType().cast(reply);
    }

    private Grant claim(ClaimCall.Claim call, Deadline deadline) {
        var half = Deadline.inNanos(deadline.remainingNanos() / 2);
        while (true) {
            Stepped<Optional<Grant>> step = step(
                    Caller.CLAIMER, deadline, machine -> Optional.ofNullable(pick(machine, machine.pickRequest(call)))
                            .map(jobs -> jobs.isEmpty() ? Grant.NOTHING : machine.claim(jobs, call)));
            if (step.result.isPresent()) {
                if (!step.result.get().isEmpty()) {
                    awaitLease(step.written, deadline);
                }
                return step.result.get();
            }
            if (half.passed()) {
                throw JobFetcher.stillReading();
            }
            letOthersIn();
        }
    }

    /** As {@link JobFetcher#pick}. */
    private @Nullable List<Job> pick(ClaimMachine machine, Window.PickRequest wanted) {
        return machine.mayClaim() ? fetcher.pick(machine, wanted) : List.of();
    }

    /** The lock is not fair, so a thread that takes it again at once would keep it. */
    private void letOthersIn() {
        if (lock.hasQueuedThreads()) {
            LockSupport.parkNanos(BETWEEN_STEPS_NANOS);
        }
    }

    private Settled extend(ClaimCall.Extend call, Deadline deadline) {
        Stepped<Change.Claim> step = step(Caller.WORKER, deadline, machine -> machine.extend(call));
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
    private Settled settle(
            Caller caller, boolean makesDeadLetters, Deadline deadline, Function<ClaimMachine, Integer> action) {
        Stepped<Integer> step = step(caller, deadline, action);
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

    // --- for operators ---

    private Progress inspect(Deadline deadline) {
        boolean unused = look(
                Caller.READ_ONLY,
                deadline,
                machine -> machine.intake.backlog() < COUNTED_BACKLOG_MAX
                        && !machine.intake.restIsDelayed()
                        && memory.hasRoomToReadAhead());
        LogStatus status = log.status();
        return step(
                        Caller.READ_ONLY,
                        deadline,
                        machine -> machine.progress(
                                status.firstOffset(),
                                status.visibleEnd(),
                                hasDeadLetters || mustPause ? followUpFailure : null,
                                limit(machine)))
                .result;
    }

    private JobPage list(ClaimCall.ListJobs call, Deadline deadline) {
        boolean needsLog = JobSearch.needsTheLog(call.choice());
        boolean more =
                look(Caller.READ_ONLY, deadline, machine -> needsLog && machine.intake.backlog() < LISTED_BACKLOG_MAX);
        return step(Caller.READ_ONLY, deadline, machine -> new JobSearch(machine.state(), call.choice())
                        .list(
                                call.fromOffset(),
                                more ? machine.intake.nextOffset() : Long.MAX_VALUE,
                                call.limit(),
                                environment.clock().get().wallMillis()))
                .result;
    }

    private Decided decide(ClaimCall.Decide call, Deadline deadline) {
        JobChoice choice = call.choice();
        List<Long> offsets = choice.offsets();
        // A sketch would be dropped before the decision, with all that it has read.
        Caller caller = call.dryRun() ? Caller.READ_ONLY : Caller.SERVER;
        boolean more = look(
                caller,
                deadline,
                machine -> offsets == null
                        ? JobSearch.needsTheLog(choice)
                        : machine.intake.nextOffset() <= offsets.getLast());
        Stepped<Decided> step = step(caller, deadline, machine -> {
            fetcher.catchUp(machine, machine.keysNeededUpToForAll(), deadline);
            long unread = machine.intake.nextOffset();
            String limit = !more && JobSearch.canInclude(choice, unread) ? limit(machine) : null;
            Decided decided = machine.decide(call, more ? unread : Long.MAX_VALUE);
            return new Decided(decided.count(), decided.nextOffset(), limit);
        });
        if (!call.dryRun()) {
            wakeWaiters();
            await(step.group.topic.options().consumerOffsetDurability(), step.written.end(), deadline);
        }
        return step.result;
    }

    /**
     * Finds out what a look needs to know: what the log has gained, and which copies of dead letters are gone. What cannot be read is left out.
     *
     * @return whether the time was too short for all that is wanted
     */
    private boolean look(Caller caller, Deadline deadline, Predicate<ClaimMachine> wanted) {
        var reading = Deadline.inNanos(Math.min(LOOK_READS_MAX_NANOS, deadline.remainingNanos() / 4));
        boolean more;
        do {
            letOthersIn();
            more = step(caller, deadline, machine -> readAhead(caller, machine, wanted)).result;
        } while (more && !reading.passed());
        if (hasCopies && nowMillis() >= checkCopiesAtMillis) {
            checkCopiesAtMillis = nowMillis() + COPIES_CHECKED_MILLIS;
            step(Caller.READ_ONLY, deadline, machine -> machine.state().window.oldestCopies(JobCategory.ALL))
                    .result
                    .forEach((place, oldest) -> checkCopies(place, oldest, reading, deadline));
        }
        return more;
    }

    private boolean readAhead(Caller caller, ClaimMachine machine, Predicate<ClaimMachine> wanted) {
        try {
            return fetcher.readAhead(machine, () -> wanted.test(machine));
        } catch (KeptlogException e) {
            // A decision must not pass over jobs in silence. Those behind damage cannot run either.
            if (caller != Caller.READ_ONLY && e.code() != ErrorCode.PARTITION_DAMAGED) {
                throw e;
            }
            LOG.debug(
                    "A look at a group ends where it cannot read: partition={} group={}: {}",
                    ref(),
                    groupId,
                    e.reason());
            return false;
        }
    }

    private void checkCopies(DeadLetterCopy.Partition place, long oldest, Deadline asking, Deadline deadline) {
        long firstKept;
        try {
            firstKept = asking.passed() ? 0 : environment.actions().get().firstKeptCopy(ref().streamId(), place);
        } catch (KeptlogException e) {
            LOG.debug("Moved dead letters count as kept: partition={} group={}: {}", ref(), groupId, e.reason());
            return;
        }
        long lost = 0;
        for (int some = 1; oldest < firstKept && some > 0 && !asking.passed(); lost += some) {
            some = step(
                            Caller.SERVER,
                            deadline,
                            machine -> machine.intake.copiesMissing(
                                    place, firstKept, log.status().firstOffset()))
                    .result;
        }
        if (lost > 0) {
            LOG.warn(
                    "Dead letters were deleted from their topic before anybody had retried or skipped them: partition={} group={} messages={}",
                    ref(),
                    groupId,
                    lost);
        }
    }

    /** Why new messages wait for lack of room; null if none does. It is logged from time to time. */
    private @Nullable String limit(ClaimMachine machine) {
        JobIntake.Limit limit = machine.intake.limit();
        if (limit == null
                || machine.intake.restIsDelayed()
                || machine.intake.nextOffset() >= log.status().visibleEnd()) {
            return null;
        }
        String reason = "New messages wait, because "
                + switch (limit) {
                    case JOBS -> JobIntake.JOBS_MAX + " older ones are not finished, which is the limit.";
                    case UPGRADE -> JobIntake.JOBS_MAX_SMALL
                            + " older ones are not finished, which is the limit until every broker is upgraded.";
                    case MEMORY -> "the server's memory for claims is used up. " + largestOwner()
                            + " Retry or skip its jobs, or give the server a larger heap.";
                };
        if (nowMillis() >= logLimitAtMillis) {
            logLimitAtMillis = nowMillis() + LIMIT_LOGGED_MILLIS;
            LOG.warn("partition={} group={}: {}", ref(), groupId, reason);
        }
        return reason;
    }

    /** Whoever may read this topic may not know the names in others, so those groups get their ids. */
    private String largestOwner() {
        Map.Entry<ClaimMemory.Owner, Long> largest = memory.largest(owner);
        ClaimMemory.Owner who = largest.getKey();
        String name = who.equals(owner)
                ? "This group"
                : "Group " + who.groupId() + " of topic " + who.topicId() + " in stream " + who.streamId();
        return name + " has the most: " + (largest.getValue() >> 10) + " of " + (memory.maxBytes() >> 10) + " KiB.";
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
                long untilMillis = step(Caller.WORKER, forStep, this::nextWorkMillis).result;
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

    /** 0 if there is work now. */
    private long nextWorkMillis(ClaimMachine machine) {
        List<Job> jobs = pick(machine, new Window.PickRequest(1, 1, false));
        if (jobs == null) {
            return nowMillis();
        }
        return jobs.isEmpty() ? machine.nextEventMillis() : 0;
    }

    private void wakeWaiters() {
        waiters.forEach(Runnable::run);
    }

    // --- one step ---

    private record Stepped<T>(T result, Written written, Group group) {}

    private enum Caller {
        /** A worker, whose step also stores where the group starts. */
        CLAIMER,
        WORKER,
        /** Background work, or an operator's decision. */
        SERVER,
        /** Starts no lease, and stores nothing for a group that has never claimed. */
        READ_ONLY
    }

    private <T> Stepped<T> step(Caller caller, Deadline deadline, Function<ClaimMachine, T> action) {
        if (!deadline.tryLock(lock)) {
            throw busy();
        }
        try {
            do {
                if (unloaded) {
                    throw new Unloaded();
                }
                Group group = requireGroup();
                Now now = environment.clock().get();
                PersistentMachine stored = current(caller, group, now);
                T result;
                try {
                    stored.machine.advance(now, group.options(), memory.isShortFor(owner));
                    if (caller == Caller.CLAIMER || caller == Caller.WORKER) {
                        stored.machine.beginReplayedLeases();
                    }
                    result = action.apply(stored.machine);
                } catch (KeptlogException refusal) {
                    // Leases that ran out, and gaps, count although the call does not.
                    store(stored, false, now, deadline);
                    throw refusal;
                } catch (RuntimeException | Error e) {
                    loaded = null;
                    throw e;
                }
                if (store(stored, caller == Caller.CLAIMER, now, deadline)) {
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

    private PersistentMachine current(Caller caller, Group group, Now now) {
        GroupOptions options = group.options();
        boolean jobsFormat = environment.catalog().uses(Format.JOBS);
        boolean onlySketch = caller == Caller.READ_ONLY && !group.entry.claimed();
        PersistentMachine stored = loaded;
        if (stored != null && stored.isCurrent() && stored.machine.isCompatible(options, jobsFormat)) {
            // A sketch holds back no retention, so what was deleted under it is not lost.
            if (!sketch
                    || (onlySketch
                            && stored.machine.state().window.startOffset()
                                    >= log.status().firstOffset())) {
                return stored;
            }
        }
        loaded = null;
        // The records of a group are in memory whether it is loaded or not.
        boolean hasRecords = records.position().number() > 0;
        sketch = onlySketch && !hasRecords;
        if (chargedBytes == 0 && !hasRecords && !memory.hasRoomForAGroup(owner)) {
            // The budget does not count this object, so it must not stay either.
            unloaded = true;
            throw KeptlogException.retryable(
                    ErrorCode.SERVER_BUSY,
                    "The server's memory for claims is used up; delete groups that are not needed, or give it a larger heap.",
                    5);
        }
        stored = new PersistentMachine(
                records,
                log,
                options,
                jobsFormat,
                environment.bootId(),
                environment.random().get(),
                now);
        loaded = stored;
        return stored;
    }

    private boolean store(PersistentMachine stored, boolean begins, Now now, Deadline deadline) {
        if (sketch) {
            List<Change> unused = stored.machine.changes.take();
            return true;
        }
        loaded = null;
        if (!stored.store(begins, now, deadline)) {
            return false;
        }
        loaded = stored;
        if (stored.needsSnapshot(now, memory.isShortFor(owner))) {
            var writing = Deadline.in(environment.writeTimeout());
            try {
                loaded = null;
                if (stored.flush(now, writing)) {
                    loaded = stored;
                    stored.snapshot(now, writing);
                }
            } catch (KeptlogException e) {
                LOG.debug("A snapshot of claims must wait: partition={} group={}: {}", ref(), groupId, e.reason());
            }
        }
        return true;
    }

    /** Lets {@link #needsTick} and the memory budget know the state without the lock. */
    private void publish() {
        PersistentMachine stored = loaded;
        long bytes = stored == null ? 0 : ClaimMemory.GROUP_BYTES + stored.heapBytes();
        memory.charge(owner, chargedBytes, bytes);
        chargedBytes = bytes;
        nextExpiryMillis =
                stored == null ? Long.MAX_VALUE : stored.machine.state().claims.nextExpiryMillis();
        suspendedUntilMillis = stored == null ? 0 : stored.machine.suspendedUntilMillis();
        hasDeadLetters = stored != null && stored.machine.state().window.count(JobCategory.BLOCKED) > 0;
        hasCopies = stored != null
                && stored.machine.state().window.count(JobCategory.ALL)
                        > stored.machine.state().window.count(JobCategory.IN_PARTITION);
        large = stored != null && stored.recordBytes() > IDLE_RECORDS_MAX_BYTES && hasManyJobs(stored);
        boolean mostlyMoved = stored != null && stored.machine.intake.isMostlyMoved();
        canGiveUp = mostlyMoved
                || (stored != null
                        && hasManyJobs(stored)
                        && stored.machine.intake.rereadable() > 2 * JobIntake.JOBS_MIN);
        fullOfMoved = stored != null && mostlyMoved && stored.machine.intake.limit() == JobIntake.Limit.JOBS;
        mustPause = stored != null && stored.machine.mustPause();
    }

    private static boolean hasManyJobs(PersistentMachine stored) {
        return stored.machine.state().window.count(JobCategory.ALL) > Page.JOBS_MAX;
    }

    // --- without a call ---

    boolean needsTick() {
        Group group = group(environment.catalog().state());
        // A large group is never over, so only a tick notices that its partition has moved.
        return group == null
                || large
                || isOver(group)
                || nextExpiryMillis <= nowMillis()
                || needsFollowUp(group)
                || mustMakeRoom();
    }

    private boolean mustMakeRoom() {
        return fullOfMoved || (canGiveUp && memory.mustEvict(owner));
    }

    private void makeRoom(Deadline deadline) {
        step(Caller.READ_ONLY, deadline, machine -> {
            if (machine.intake.isMostlyMoved() && mustMakeRoom()) {
                LOG.warn(
                        "A group must make room, and forgets its oldest moved dead letters. They stay in their topic, but"
                                + " can no longer be retried: partition={} group={} messages={}",
                        ref(),
                        groupId,
                        machine.intake.forgetOldestMoved());
            } else if (!memory.mustEvict(owner) || !machine.intake.evictNewest()) {
                return false;
            }
            machine.state().window.packOpenPages();
            Optional.ofNullable(loaded).ifPresent(PersistentMachine::requestSnapshot);
            return true;
        });
        wakeWaiters();
    }

    private boolean isOver(Group group) {
        return nowMillis() - usedAtMillis > IDLE_MILLIS
                && nextExpiryMillis == Long.MAX_VALUE
                && nowMillis() >= suspendedUntilMillis
                && !large
                && !owesFollowUp(group);
    }

    /** Ends leases, moves dead letters, and retires when there is no more to do here. */
    void tick() {
        var deadline = Deadline.in(environment.writeTimeout());
        Group group = group(environment.catalog().state());
        if (group == null || log.status().state() == LogStatus.State.CLOSED) {
            unload(false, deadline);
        } else if (nextExpiryMillis <= nowMillis() || needsFollowUp(group)) {
            step(Caller.SERVER, deadline, machine -> true);
            followUp(deadline);
        } else if (mustMakeRoom()) {
            makeRoom(deadline);
        } else if (isOver(group)) {
            unload(true, deadline);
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
        } catch (Unloaded e) {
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
        step(Caller.SERVER, deadline, machine -> {
            machine.paused();
            return true;
        });
    }

    private void passDeadLetters(Group group, Deadline deadline) {
        List<DeadLetter> letters =
                step(Caller.SERVER, deadline, machine -> machine.deadLetters(DEAD_LETTERS_AT_ONCE)).result;
        if (letters.isEmpty()) {
            return;
        }
        boolean skip = group.options().deadLetterTopic() == null;
        List<Optional<DeadLetterCopy>> copies = skip
                ? Collections.nCopies(letters.size(), Optional.empty())
                : environment.actions().get().copyDeadLetters(group.topic, group.entry, log, letters);
        step(Caller.SERVER, deadline, machine -> {
            machine.passed(letters, copies);
            return true;
        });
        if (skip) {
            LOG.warn(
                    "Dead letters were skipped: partition={} group={} offsets={}",
                    ref(),
                    groupId,
                    letters.stream().map(DeadLetter::offset).toList());
        }
    }

    /**
     * Gives the memory back. Later calls throw {@link Unloaded}.
     *
     * @param inOrder whether to put on record that no claim was forgotten, and to compact the records
     */
    void unload(boolean inOrder, Deadline deadline) {
        if (!deadline.tryLock(lock)) {
            return;
        }
        try {
            PersistentMachine stored = loaded;
            unloaded = true;
            loaded = null;
            if (inOrder && stored != null && !sketch) {
                Now now = environment.clock().get();
                Group group = group(environment.catalog().state());
                if (group != null) {
                    stored.machine.advance(now, group.options(), false);
                    stored.machine.unguard();
                    if (stored.store(false, now, deadline)) {
                        stored.compact(now, deadline);
                    }
                }
            }
        } finally {
            publish();
            lock.unlock();
            wakeWaiters();
        }
    }

    boolean isUnloaded() {
        return unloaded;
    }
}
