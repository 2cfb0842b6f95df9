// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims.steps;

import io.keptlog.claims.rules.ClaimMachine;
import io.keptlog.claims.rules.JobEnds;
import io.keptlog.claims.rules.JobIntake;
import io.keptlog.claims.state.Batch;
import io.keptlog.claims.state.Job;
import io.keptlog.claims.state.JobCategory;
import io.keptlog.claims.state.JobName;
import io.keptlog.claims.state.OffsetRanges;
import io.keptlog.claims.state.Window;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.Durability.Visibility;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.domain.message.JobOptions;
import io.keptlog.domain.message.RecordReader;
import io.keptlog.domain.message.Slice;
import io.keptlog.storage.PartitionLog;
import io.keptlog.storage.carry.CarryLog;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import java.util.stream.LongStream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reads the keys, sizes and times of messages from the partition's log and gives them to {@link JobIntake}. It reads
 * only as far ahead as a call needs. Use it only inside a step, which holds the group's lock.
 */
public final class JobFetcher {
    private static final Logger LOG = LoggerFactory.getLogger(JobFetcher.class);
    private static final int FETCH_MESSAGES = 512;
    private static final long FETCH_BYTES = 1 << 20;
    /** A claim that already has some messages makes at most this many reads to find more. */
    private static final int FETCHES_TO_FILL_MAX = 16;

    /**
     * One call stops after this many reads, or after {@link #CALL_MAX_MILLIS}. That lets the group's other calls get
     * the lock, and keeps the call's journal record small.
     */
    private static final int CALL_FETCHES_MAX = 64;

    private static final int CALL_MAX_MILLIS = 50;

    /** A call also stops reading at this many bytes of packed jobs, which only long names reach. */
    private static final int CALL_MAX_BYTES = 1 << 20;

    private static final int SYNC_MAX_MILLIS = 1_000;

    private final PartitionLog log;
    private final GroupPartition partition;
    private final Supplier<GroupActions> actions;
    private final PayloadCheck payloads;
    private final TaskCounter tasks;
    /** The error text of the last read if that read failed because the log is damaged, and otherwise null. */
    private @Nullable String damage;

    private long damagedOffset;

    public JobFetcher(GroupPartition partition, Supplier<GroupActions> actions, TaskCounter tasks) {
        this.tasks = tasks;
        this.partition = partition;
        this.log = partition.log();
        this.actions = actions;
        this.payloads = new PayloadCheck(log, actions);
    }

    /**
     * Picks the jobs for one claim, and reads the log until the claim is full, the log ends or a limit is reached.
     * Returns null if this step has used up its reads or its time without a result; the caller must then try again.
     */
    public @Nullable List<Job> pick(ClaimMachine machine, Window.PickRequest wanted) {
        if (!machine.mayHandOut(wanted.kind())) {
            return List.of();
        }
        var timeSlice = Deadline.inMillis(CALL_MAX_MILLIS);
        Set<Long> readable = new HashSet<>();
        Window.Pick pick = pickReadable(machine, wanted, readable, timeSlice);
        for (int fetches = 0;
                pick != null && !pick.full() && (pick.jobs().isEmpty() || fetches < FETCHES_TO_FILL_MAX);
                fetches++) {
            if (pick.jobs().isEmpty() && !mayFetch(machine, fetches, timeSlice)) {
                return null;
            }
            if (fetches > 0 && machine.changes.heapBytes() >= CALL_MAX_BYTES) {
                break;
            }
            try {
                // Each fetch is followed by a new pick, so fetch at least a whole claim at a time to keep the picks
                // few.
                if (!machine.intake.readingCanHelp()
                        || !fetch(machine, withinRoom(machine, Math.max(FETCH_MESSAGES, wanted.maxMessages())), true)) {
                    break;
                }
            } catch (KeptlogException e) {
                if (pick.jobs().isEmpty()) {
                    throw e;
                }
                // Hand out the jobs found so far. A later claim that needs the unreadable messages gets the error.
                break;
            }
            pick = pickReadable(machine, wanted, readable, timeSlice);
        }
        return pick == null ? null : pick.jobs();
    }

    /**
     * Reads further jobs for as long as {@code wanted} is true. The reads bypass the log's cache, because these jobs
     * may not be delivered soon. Returns true if it stopped at the limits of one call, and must be called again.
     */
    public boolean readAhead(ClaimMachine machine, BooleanSupplier wanted) {
        var timeSlice = Deadline.inMillis(CALL_MAX_MILLIS);
        for (int fetches = 0; mayFetch(machine, fetches, timeSlice); fetches++) {
            if (!wanted.getAsBoolean() || !fetch(machine, withinRoom(machine, FETCH_MESSAGES), false)) {
                return false;
            }
        }
        return true;
    }

    private static boolean mayFetch(ClaimMachine machine, int fetches, Deadline timeSlice) {
        return fetches == 0
                || (fetches < CALL_FETCHES_MAX && !timeSlice.passed() && machine.changes.heapBytes() < CALL_MAX_BYTES);
    }

    /**
     * Lets jobs give way to their namesakes, and asks for an fsync if others must wait for one. Jobs that were picked
     * before the call may have ended afterwards.
     */
    public void decideNames(ClaimMachine machine) {
        if (machine.names.hasUndecided()) {
            machine.names.decide(log.status().persistedEnd(), job -> payloads.hasMessage(machine, job));
            if (machine.names.hasUndecided()) {
                log.syncTarget().kick();
            }
        }
    }

    /**
     * Waits briefly until the visible messages are on stable storage, and returns whether they are. Unlike the other
     * methods, it must be called outside a step.
     */
    public boolean awaitSync(Deadline deadline) {
        long waitNanos = Math.min(TimeUnit.MILLISECONDS.toNanos(SYNC_MAX_MILLIS), deadline.remainingNanos() / 4);
        try {
            log.syncTarget().awaitPersisted(log.status().visibleEnd(), Deadline.inNanos(waitNanos));
            return true;
        } catch (KeptlogException e) {
            LOG.debug("Jobs cannot replace others until their log is synced: {}: {}", partition, e.reason());
            return false;
        }
    }

    /**
     * Picks only jobs that have not expired, and whose messages can be read. Returns null if the time ran out while it
     * was dealing with other jobs.
     */
    private Window.@Nullable Pick pickReadable(
            ClaimMachine machine, Window.PickRequest wanted, Set<Long> readable, Deadline timeSlice) {
        Window.Pick pick = machine.pick(wanted);
        while (machine.expiry.skipAmong(pick.jobs())
                || !payloads.check(machine, pick.jobs(), readable, gap -> logLoss(machine.intake.gone(gap), gap))) {
            if (timeSlice.passed()) {
                return null;
            }
            pick = machine.pick(wanted);
        }
        return pick;
    }

    /** Ends each of these jobs as lost if it is waiting for a worker and its message no longer exists. */
    public void loseIfGone(ClaimMachine machine, List<Job> jobs) {
        payloads.goneWhileWaiting(jobs).forEach(gap -> logLoss(machine.intake.gone(gap), gap));
    }

    /** Returns a sentence for operators if damage keeps jobs of the group from running, and otherwise null. */
    public @Nullable String hindrance(ClaimMachine machine) {
        Window window = machine.state().window;
        if (damage != null && machine.intake.nextOffset() == damagedOffset) {
            return "The group cannot read beyond offset " + damagedOffset + ". " + damage;
        }
        // If a claim's messages cannot be read, the claim is withdrawn without counting the delivery, and its jobs are
        // again the first ready ones. So check those jobs for damage.
        Job first = window.next(JobCategory.READY, 0);
        String givenBack = first == null
                        || !first.mark.isDelivery()
                        || first.offset < log.status().firstOffset()
                ? null
                : payloads.damageIn(window.all(JobCategory.ALL, first.offset)
                        .limit(ClaimCall.MESSAGES_MAX)
                        .filter(job -> job.mark.equals(first.mark))
                        .toList());
        return givenBack != null ? "The next jobs cannot be read. " + givenBack : payloads.hindrance(window);
    }

    private void logLoss(long lost, Slice.Gap gap) {
        if (lost > 0) {
            LOG.warn(
                    "Messages were gone before their group had finished them: partition={} group={} messages={} gap={}",
                    log.spec().ref(),
                    partition.groupId(),
                    lost,
                    gap);
        }
    }

    /** Reads the log up to {@code end} to learn the keys of delivered jobs, which records of an earlier format lack. */
    public void catchUp(ClaimMachine machine, long end, Deadline deadline) {
        while (end > 0 && machine.intake.nextOffset() < end) {
            if (deadline.passed() || !fetch(machine, FETCH_MESSAGES, true)) {
                throw stillReading();
            }
        }
    }

    public static KeptlogException stillReading() {
        return KeptlogException.retryable(
                ErrorCode.TRANSIENT_NOT_ACCEPTED,
                "The group is still reading the keys of its unfinished messages. Nothing was changed.",
                1);
    }

    private static int withinRoom(ClaimMachine machine, int messages) {
        return Math.min(machine.intake.room(), messages);
    }

    /**
     * Reads the next messages from the log into the group's window.
     *
     * @return whether any message or gap was found
     */
    private boolean fetch(ClaimMachine machine, int messages, boolean deliveredSoon) {
        if (messages == 0) {
            return false;
        }
        long from = machine.intake.nextOffset();
        var found = new Found(machine, from);
        long first = from < machine.state().start().offset() ? log.status().firstOffset() : 0;
        long lost = uncountedLosses(machine, first);
        try (Slice slice = deliveredSoon
                ? log.read(from, messages, FETCH_BYTES, Visibility.TOPIC)
                : log.scan(from, messages, FETCH_BYTES)) {
            Slice.Gap gap = slice.gap();
            CarryLog carry = gap == null ? null : carryLog();
            if (gap != null && carry != null) {
                found.addCarried(carry, gap);
            } else {
                found.addAll(slice);
            }
            damage = null;
        } catch (KeptlogException e) {
            damage = e.code() == ErrorCode.PARTITION_DAMAGED ? e.reason() : null;
            damagedOffset = from;
            throw e;
        }
        machine.intake.pass(
                found.beforeStart.build().toArray(),
                found.forOtherGroups.build().toArray());
        machine.expiry.skip(found.expired.build().toArray());
        machine.ends.end(OffsetRanges.of(found.gaveWay.build().toArray()), JobEnds.Cause.GAVE_WAY);
        machine.intake.add(found.jobs);
        if (lost > 0 && !searchesCarryLog(machine, first)) {
            machine.ends.countUnlisted(lost, JobEnds.Cause.LOST);
        }
        if (machine.intake.nextOffset() <= from) {
            return false;
        }
        decideNames(machine);
        return true;
    }

    /** Returns whether the group began without stored records, and is still searching the carry log for its jobs. */
    private static boolean searchesCarryLog(ClaimMachine machine, long firstInPlace) {
        return machine.state().window.endOffset()
                < Math.min(firstInPlace, machine.state().start().offset());
    }

    /**
     * Returns how many lost messages the group will count when it finishes searching the carry log, or 0 if it is not
     * searching. A group that began without stored records searches the carry log for jobs whose segments retention has
     * deleted. It cannot know which lost messages were its jobs, so it counts every message that the carry log has lost
     * during the group's lifetime.
     */
    public long uncountedLosses(ClaimMachine machine, long firstInPlace) {
        CarryLog carry = searchesCarryLog(machine, firstInPlace) ? carryLog() : null;
        return carry == null
                ? 0
                : GroupStart.lostCarried(partition.require().entry(), log.spec(), carry, actions.get());
    }

    public GroupActions actions() {
        return actions.get();
    }

    /** Returns the partition's carry log, or null if it has none. See {@link GroupActions#carryLog}. */
    public @Nullable CarryLog carryLog() {
        return actions.get().carryLog(log.spec());
    }

    /** Collects the results of one read: the new jobs, and the offsets of messages that are not for this group. */
    private final class Found {
        private final ClaimMachine machine;
        private final GroupStart.Filter filter;
        private final List<Job> jobs = new ArrayList<>();
        private final LongStream.Builder beforeStart = LongStream.builder();
        private final LongStream.Builder forOtherGroups = LongStream.builder();
        private final LongStream.Builder expired = LongStream.builder();
        private final LongStream.Builder gaveWay = LongStream.builder();
        private final TaskCache.Cursor taskCache = tasks.cursor();
        private long next;

        Found(ClaimMachine machine, long fromOffset) {
            this.machine = machine;
            this.filter = GroupStart.Filter.of(machine, partition);
            this.next = fromOffset;
        }

        void addAll(Slice slice) {
            Slice.Gap gap = slice.gap();
            if (gap != null) {
                logLoss(machine.intake.missing(gap), gap);
            }
            for (Slice.RecordRun run : slice.runs()) {
                for (var message = new RecordReader(run); message.next(); ) {
                    add(message, filter.takesInPlace(message));
                }
            }
        }

        /** Adds one batch of the messages that retention has moved from this gap in the log to the carry log. */
        void addCarried(CarryLog carry, Slice.Gap gap) {
            long end = carry.readSome(next, gap.toOffset(), offset -> true, message -> {
                missingBefore(message.offset(), gap.reason());
                add(
                        message,
                        filter.takesCarried(message.offset(), message.timestampMicros(), message.deliverAtMillis()));
                next++;
            });
            missingBefore(end, gap.reason());
        }

        private void missingBefore(long offset, Slice.Gap.Reason reason) {
            if (next < offset) {
                var gap = new Slice.Gap(next, offset, reason);
                logLoss(machine.intake.missing(gap), gap);
                next = offset;
            }
        }

        private void add(RecordReader message, boolean takenAtStart) {
            long deliverAtMillis = message.deliverAtMillis();
            // The start filter applies only to new offsets. A job that is read for a second time stays a job.
            if (!takenAtStart && message.offset() >= machine.state().window.endOffset()) {
                beforeStart.add(message.offset());
                return;
            }
            if (!message.isFor(partition.groupId())) {
                forOtherGroups.add(message.offset());
                return;
            }
            Job job = machine.intake.describe(
                    message.offset(),
                    Job.keyHash(message.key()),
                    message.payloadLength(),
                    TimeUnit.MICROSECONDS.toMillis(message.timestampMicros()),
                    deliverAtMillis);
            if (job == null) {
                return;
            }
            JobOptions options = message.jobOptions();
            if (options.expires()
                    && !machine.state().begunBeforeReset().offsets().contains(job.offset)) {
                job.expiresMillis = machine.intake.expiresMillis(job, message, options);
            }
            JobOptions.Name name = options.name();
            if (name != null) {
                machine.names.name(job, JobName.of(message, name));
            }
            if (name != null && machine.names.hasGivenWay(job.offset)) {
                gaveWay.add(job.offset);
            } else if (machine.expiry.isExpired(job)) {
                expired.add(job.offset);
            } else {
                job.batch = options.isLast() ? Batch.ofSize(options.batchJobs()) : null;
                jobs.add(job);
                taskCache.rememberInStep(job.offset, message);
            }
        }
    }
}
