// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims.steps;

import io.keptlog.claims.rules.ClaimMachine;
import io.keptlog.claims.state.JobEvents;
import io.keptlog.claims.state.JobHistory;
import io.keptlog.claims.state.Now;
import io.keptlog.claims.steps.GroupPartition.Group;
import io.keptlog.claims.steps.PersistentMachine.Written;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.Durability;
import io.keptlog.domain.Durability.Evidence;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.claims.Ending;
import io.keptlog.domain.claims.QueueEntry;
import io.keptlog.storage.ClaimLog;
import io.keptlog.storage.Format;
import io.keptlog.storage.carry.CarryLog;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.locks.LockSupport;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Owns the lock of one group in one partition. A <em>step</em> takes the lock, loads the {@link ClaimMachine} if
 * necessary, runs an action on the machine, and appends the resulting changes as one record. The machine and its jobs
 * may be used only inside a step. Callers read the {@link #status} and {@link #await} the record's durability outside
 * the lock, so no thread holds the lock while it waits for an fsync or a bookie's confirmation. Thread-safe.
 */
public final class StepExecutor {
    private static final Logger LOG = LoggerFactory.getLogger(StepExecutor.class);
    private static final long BETWEEN_STEPS_NANOS = 200_000;

    public enum Caller {
        /** A worker that asks for jobs. Its step also stores the offset at which the group starts. */
        CLAIMER,
        /** A worker that does anything other than ask for jobs, such as acknowledging or waiting. */
        WORKER,
        /** Background work, or an operator's decision. */
        SERVER,
        /**
         * A query. Its step does not start the leases of replayed claims, and stores nothing for a group that has never
         * claimed.
         */
        READ_ONLY
    }

    /** @param group the group's entries in the catalog, as they were when the step ran */
    public record Step<T>(T result, Written written, Group group) {}

    /**
     * Thrown by a step after {@link #unload}. The {@code ClaimCoordinator} then loads the group again and repeats the
     * call.
     */
    public static final class Unloaded extends RuntimeException {
        Unloaded() {
            super(null, null, false, false);
        }
    }

    public final EndWatch endWatch = new EndWatch();

    private final GroupPartition partition;
    private final ClaimLog records;
    private final ClaimEnvironment environment;
    private final ClaimMemory memory;
    private final ClaimMemory.Owner owner;
    private final Ending.Listener endings;
    private final TaskCounter tasks;

    // The lock guards the fields loaded, chargedBytes and chargedKeyBytes.
    private final ReentrantLock lock = new ReentrantLock();
    /**
     * The group's machine. It is null if none is loaded, and is set to null whenever the machine may have changes that
     * were not stored, so that the next step replays the stored records.
     */
    private @Nullable PersistentMachine loaded;

    private long chargedBytes;
    private long chargedKeyBytes;

    // The next two fields are written under the lock, and read without it.
    private volatile GroupStatus status = GroupStatus.NOT_LOADED;
    private volatile boolean unloaded;

    public StepExecutor(
            GroupPartition partition,
            ClaimLog records,
            ClaimEnvironment environment,
            ClaimMemory memory,
            Ending.Listener endings,
            TaskCounter tasks) {
        this.partition = partition;
        this.records = records;
        this.environment = environment;
        this.memory = memory;
        this.endings = endings;
        this.tasks = tasks;
        this.owner = partition.memoryOwner();
    }

    public GroupStatus status() {
        return status;
    }

    public boolean isUnloaded() {
        return unloaded;
    }

    /**
     * Runs an action on the group's machine under the lock, and appends the resulting changes.
     *
     * @param action may run more than once: if somebody else has stored the group's offset meanwhile, it runs again on
     *     a newly loaded machine
     */
    public <T> Step<T> step(Caller caller, Deadline deadline, Function<ClaimMachine, T> action) {
        if (!deadline.tryLock(lock)) {
            throw busy();
        }
        TaskCounter.Stored stored = null;
        try {
            do {
                if (unloaded) {
                    throw new Unloaded();
                }
                Group group = partition.require();
                Now now = environment.clock().get();
                PersistentMachine current = load(caller, group, now);
                long deadLetters = current.machine.state().counts().deadLetters();
                List<JobEvents.Event> events = current.machine.changes.events.begin();
                T result;
                try {
                    current.machine.state().window.lines.allowKeyBytes(chargedKeyBytes + memory.roomForKeys(owner));
                    current.machine.changes.storesBegunJobs =
                            environment.catalog().uses(Format.BEGUN_JOBS);
                    current.machine.advance(now, group.options(), memory.isShortFor(owner));
                    current.machine.ends.history.beginIfNew();
                    current.machine.names.upgrade();
                    if (caller == Caller.CLAIMER || caller == Caller.WORKER) {
                        current.machine.beginReplayedLeases();
                    }
                    result = action.apply(current.machine);
                    current.machine.checkBatches();
                    current.machine.ends.requireBalance();
                } catch (KeptlogException refusal) {
                    // The call is refused, but the step may have ended expired leases or found lost messages, and that
                    // must be stored.
                    if (store(current, false, now, deadline)) {
                        stored = new TaskCounter.Stored(events, group, now);
                    }
                    throw refusal;
                } catch (RuntimeException | Error e) {
                    loaded = null;
                    throw e;
                } finally {
                    current.machine.changes.events.end();
                }
                if (store(current, caller == Caller.CLAIMER, now, deadline)) {
                    stored = new TaskCounter.Stored(events, group, now);
                    if (current.machine.state().counts().deadLetters() != deadLetters) {
                        endWatch.wakeAll();
                    }
                    return new Step<>(result, current.written(), group);
                }
            } while (!deadline.passed());
            throw busy();
        } finally {
            publish();
            lock.unlock();
            if (stored != null) {
                tasks.count(stored);
            }
        }
    }

    /** Runs a step whose action has no result. */
    public void run(Caller caller, Deadline deadline, Consumer<ClaimMachine> action) {
        step(caller, deadline, machine -> {
            action.accept(machine);
            return true;
        });
    }

    /**
     * Pauses briefly if other threads are waiting for the lock. Call this between two consecutive steps, because the
     * lock is not fair, and a thread that takes it again at once would starve the others.
     */
    public void letOthersIn() {
        if (lock.hasQueuedThreads()) {
            LockSupport.parkNanos(BETWEEN_STEPS_NANOS);
        }
    }

    private static KeptlogException busy() {
        return KeptlogException.retryable(
                ErrorCode.TRANSIENT_NOT_ACCEPTED, "The group is too busy in this partition. Nothing was changed.", 1);
    }

    private PersistentMachine load(Caller caller, Group group, Now now) {
        boolean viewSuffices = caller == Caller.READ_ONLY && !group.entry().claimed();
        if (loaded != null
                && loaded.isCurrent()
                && loaded.machine.isCompatible(group.options())
                && Objects.equals(loaded.starts, group.entry().starts())) {
            // A read-only view of a group does not hold back retention, so it must be rebuilt once retention has
            // deleted its first messages.
            if (!loaded.readOnly
                    || (viewSuffices
                            && Math.max(
                                            loaded.firstOffset,
                                            loaded.machine.state().window.startOffset())
                                    >= partition.log().status().firstOffset())) {
                return loaded;
            }
        }
        loaded = null;
        // A group that has records may be loaded even if memory is short, because its records are in memory anyway.
        boolean hasRecords = records.position().number() > 0;
        if (chargedBytes == 0 && !hasRecords && !memory.hasRoomForAGroup(owner)) {
            // The budget does not count this executor, so mark it as unloaded, which makes the coordinator drop it.
            unloaded = true;
            throw KeptlogException.retryable(
                    ErrorCode.SERVER_BUSY,
                    "The server's memory for claims is used up; delete groups that are not needed, or give it a larger heap.",
                    5);
        }
        loaded = new PersistentMachine(records, partition.log(), group, viewSuffices && !hasRecords, environment, now);
        return loaded;
    }

    /** @return false if nothing was appended, because somebody else has stored the group's offset meanwhile */
    private boolean store(PersistentMachine current, boolean alsoTheStart, Now now, Deadline deadline) {
        loaded = null;
        if (!current.store(alsoTheStart, now, deadline)) {
            return false;
        }
        loaded = current;
        announceEndings(current);
        if (current.needsSnapshot(now, memory.isShortFor(owner))) {
            dropDeletedHistory(current.machine.state().history);
            var writing = Deadline.in(environment.writeTimeout());
            try {
                loaded = null;
                if (current.flush(now, writing)) {
                    loaded = current;
                    current.snapshot(now, writing);
                }
            } catch (KeptlogException e) {
                LOG.debug("A snapshot of claims must wait: {}: {}", partition, e.reason());
            }
        }
        return true;
    }

    private void announceEndings(PersistentMachine current) {
        current.machine.ends.history.takeSkipped().forEach(jobs -> endWatch.wake(jobs.from(0), jobs.end()));
        for (Ending ending : current.machine.ends.history.takeEndings()) {
            endWatch.wake(
                    ending.runs().getFirst().fromOffset(),
                    ending.runs().getLast().toOffset());
            if (!current.readOnly) {
                endings.ended(partition.log().spec(), partition.groupId(), ending);
            }
        }
    }

    /** No change describes what this drops. Until a snapshot is stored, a replay merely knows more than it needs to. */
    private void dropDeletedHistory(JobHistory history) {
        try {
            long firstInPlace = partition.log().status().firstOffset();
            if (history.hasRangesBefore(firstInPlace)) {
                CarryLog carry = partition.hasCarryLog(partition.catalog().state())
                        ? environment.actions().get().carryLog(partition.log().spec())
                        : null;
                history.dropDeleted(carry == null ? firstInPlace : Math.min(firstInPlace, carry.firstOffset()));
            }
        } catch (KeptlogException e) {
            LOG.debug("The history of deleted messages stays until the next snapshot: {}: {}", partition, e.reason());
        }
    }

    private void publish() {
        long bytes = loaded == null ? 0 : ClaimMemory.GROUP_BYTES + loaded.heapBytes();
        memory.charge(owner, chargedBytes, bytes);
        chargedBytes = bytes;
        long keyBytes = loaded == null ? 0 : loaded.machine.state().window.lines.keyBytes();
        memory.chargeKeys(owner, chargedKeyBytes, keyBytes);
        chargedKeyBytes = keyBytes;
        status = loaded == null ? GroupStatus.NOT_LOADED : GroupStatus.of(loaded);
    }

    /** Waits until the step's record is as durable as the topic's consumer offsets must be. */
    public Evidence await(Step<?> step, Deadline deadline) {
        return await(step.group.topic().options().consumerOffsetDurability(), step.written.end(), deadline);
    }

    /**
     * Waits until the step's record is so durable that no crash can undo it. A single node waits for an fsync. A
     * cluster waits only for the ack quorum, because acknowledgements have no stronger guarantee either.
     */
    public void awaitLasting(Step<?> step, Deadline deadline) {
        if (step.written.end() > records.syncTarget().persistedEnd()) {
            await(
                    environment.bootId() == null ? Durability.REPLICATED : Durability.PERSISTED,
                    step.written.end(),
                    deadline);
        }
    }

    /** Waits until a lease that the step has granted is durable enough to be sent to its worker. */
    public Evidence awaitLease(Step<?> step, Deadline deadline) {
        if (step.written.guardEnd() > records.syncTarget().persistedEnd()) {
            await(Durability.PERSISTED, step.written.guardEnd(), deadline);
        }
        // After a power cut, a FIFO queue must still know which of its messages are in flight.
        QueueEntry queue = step.group.options().queue();
        return await(
                queue != null && queue.fifo() ? Durability.PERSISTED : Durability.REPLICATED,
                step.written.end(),
                deadline);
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

    /**
     * Frees the group's memory, after which every step throws {@link Unloaded}. It does nothing if it cannot get the
     * lock by the deadline.
     *
     * @param cleanly whether to record a clean stop, and to compact the records
     */
    public void unload(boolean cleanly, Deadline deadline) {
        if (!deadline.tryLock(lock)) {
            return;
        }
        try {
            PersistentMachine last = loaded;
            unloaded = true;
            loaded = null;
            Group group = partition.find();
            if (cleanly && last != null && !last.readOnly && group != null) {
                Now now = environment.clock().get();
                last.machine.advance(now, group.options(), false);
                last.machine.guard.clear(now);
                dropDeletedHistory(last.machine.state().history);
                if (last.store(false, now, deadline)) {
                    last.compact(now, deadline);
                }
            }
        } finally {
            publish();
            lock.unlock();
        }
    }
}
