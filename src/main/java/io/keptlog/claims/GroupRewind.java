// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims;

import com.google.common.collect.Range;
import com.google.common.collect.RangeSet;
import com.google.common.collect.TreeRangeSet;
import com.google.common.primitives.Longs;
import io.keptlog.claims.rules.BegunOffsets;
import io.keptlog.claims.rules.ClaimMachine;
import io.keptlog.claims.rules.JobEnds;
import io.keptlog.claims.state.Batch;
import io.keptlog.claims.state.Change;
import io.keptlog.claims.state.ClaimState;
import io.keptlog.claims.state.DeliveryState;
import io.keptlog.claims.state.Job;
import io.keptlog.claims.state.JobCategory;
import io.keptlog.claims.state.JobHistory;
import io.keptlog.claims.state.LaterSends;
import io.keptlog.claims.state.OffsetRanges;
import io.keptlog.claims.state.Window;
import io.keptlog.claims.steps.GroupActions;
import io.keptlog.claims.steps.GroupPartition;
import io.keptlog.claims.steps.GroupStart;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.catalog.TopicEntry.GroupEntry;
import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.domain.claims.JobEnd;
import io.keptlog.domain.claims.Repeatable;
import io.keptlog.storage.carry.CarryLog;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.stream.LongStream;

/**
 * Makes the jobs of one partition run again from some time on. It ends no job that a user has not cancelled:
 *
 * <ul>
 *   <li>Older jobs stay as they are, with their ends and their results.
 *   <li>Later jobs begin again, whether they are finished or not, and do not expire if they have begun before.
 *       Those in the carry log begin again only if they are unfinished, or are not due yet and have never run.
 *   <li>Skipped and cancelled jobs stay finished, unless the call includes them. So do the jobs that gave way.
 *       Jobs that expired come back, and the group decides again.
 *   <li>An older job that is done begins again if a later send is known to have given way to it, because it has run for
 *       that send.
 * </ul>
 *
 * The result is stored as one snapshot. Use this class only inside a step, which holds the group's lock.
 */
final class GroupRewind {
    private static final int REMOVED_LETTERS_MAX = 100_000;

    private final GroupPartition partition;
    private final ClaimMachine machine;
    private final ClaimState state;
    private final Window window;
    private final ClaimCall.Repeat call;
    private final GroupActions actions;
    private final boolean isQueue;
    private final long firstInPlace;

    /** The offset of the first message in the log that is not older than the call's time. */
    private final long target;

    /** The offsets whose jobs must not run, because they are skipped, or are cancelled while they run. */
    private final RangeSet<Long> skipped;

    /** The offsets whose finished jobs may have been skipped. It may also contain unfinished jobs. */
    private final RangeSet<Long> forgotten = TreeRangeSet.create();

    /** The offsets of the messages in the carry log that begin again, in ascending order. */
    private final long[] carried;

    /** Whether the jobs that gave way stay skipped. An earlier format can store that only for a few of them. */
    private final boolean keepsGaveWay;

    /** The last send that has given way to each older job, as far as the history knows. */
    private final SortedMap<Long, Long> lastSends;

    /** The offsets of the older jobs that begin again for a later send, in ascending order. */
    private final long[] revived;

    /** Reads what the rewind needs, and changes nothing. */
    GroupRewind(GroupPartition partition, ClaimMachine machine, ClaimCall.Repeat call, GroupActions actions) {
        this.partition = partition;
        this.machine = machine;
        this.state = machine.state();
        this.window = state.window;
        this.call = call;
        this.actions = actions;
        this.isQueue = machine.options().queue() != null;
        this.firstInPlace = partition.log().status().firstOffset();
        this.target = Math.max(firstInPlace, GroupStart.offset(call.toMicros(), partition.log()));
        this.skipped = window.ahead.ranges().toRangeSet();
        this.keepsGaveWay = !call.includeSkipped() && machine.changes.storesBegunJobs;
        this.lastSends = keepsGaveWay ? state.history.skips.lastSends() : new TreeMap<>();
        if (call.includeSkipped()) {
            skipped.remove(Range.atLeast(target));
        } else {
            consultHistory();
        }
        CarryLog carry =
                target == firstInPlace ? actions.carryLog(partition.log().spec()) : null;
        this.carried = carry == null ? new long[0] : restarted(carry);
        this.revived = lastSends.subMap(firstInPlace, target).entrySet().stream()
                .filter(job -> job.getValue() >= target && isDone(job.getKey()))
                .mapToLong(Map.Entry::getKey)
                .toArray();
    }

    private boolean isDone(long offset) {
        return offset < window.endOffset()
                && window.isFinished(offset)
                && !state.history.mayHaveForgottenSkip(offset)
                && state.history.endingWith(offset).outcome().end() == JobEnd.DONE;
    }

    private void consultHistory() {
        GroupEntry group = partition.require().entry();
        long beforeStart = group.options().keepScheduled() ? 0 : GroupStart.passed(group, partition.log());
        long firstJob = Math.max(state.firstJobOffset(), beforeStart);
        Change.History history = state.history.snapshot();
        long unknownEnd = Math.min(Math.max(history.exactFrom(), state.history.skips.exactFrom()), window.endOffset());
        forgotten.add(Range.closedOpen(Math.min(firstJob, unknownEnd), unknownEnd));
        for (JobHistory.Span span : history.spans()) {
            Range<Long> range = Range.closedOpen(span.from(), span.to());
            forgotten.remove(range);
            if (span.outcome().countsAsSkipped()) {
                skipped.add(range);
            }
        }
        state.cancelled.forEach(offset -> skipped.add(Range.closedOpen(offset, offset + 1)));
        if (!keepsGaveWay) {
            state.history.skips.addThoseThatGaveWayTo(skipped);
        }
    }

    private long[] restarted(CarryLog carry) {
        long end = Math.min(firstInPlace, window.endOffset());
        var offsets = LongStream.builder();
        for (long from = 0; from < end && carry.has(from); ) {
            long to = Math.min(end, carry.endOfBatches(from, 1));
            carry.list(from, to).stream().filter(this::restarts).forEach(entry -> offsets.add(entry.offset()));
            from = to;
        }
        return offsets.build().toArray();
    }

    private boolean restarts(CarryLog.Entry entry) {
        if (entry.appendMicros() < call.toMicros() || skipped.contains(entry.offset())) {
            return false;
        }
        // A scheduled message does not expire before it is due, so the rewind brings it back as if it were still in the
        // log. That does not hold for an SQS queue, whose messages can expire earlier.
        return window.get(entry.offset()) != null
                || (!isQueue
                        && entry.deliverAtMillis() > machine.now().wallMillis()
                        && state.history.skips.causeOf(entry.offset()) == null
                        && state.history.endingWith(entry.offset()).outcome().end() != JobEnd.DONE);
    }

    Repeatable repeatable() {
        long end = window.endOffset();
        long repeated = Math.max(0, end - target) - countInPlace(skipped);
        repeated += revived.length - (keepsGaveWay ? state.history.skips.countGaveWay(target, end) : 0);
        long unknown = countInPlace(forgotten);
        for (Job job = window.next(JobCategory.ALL, target);
                job != null;
                job = window.next(JobCategory.ALL, job.offset + 1)) {
            repeated -= job.mark.isUntouched() ? 1 : 0;
            unknown -= forgotten.contains(job.offset) ? 1 : 0;
        }
        for (long offset : carried) {
            Job job = window.get(offset);
            repeated += job == null || !job.mark.isUntouched() ? 1 : 0;
            unknown += job == null && forgotten.contains(offset) ? 1 : 0;
        }
        boolean revivesAhead = call.includeSkipped() && state.skippedAheadEnd() > target;
        Job oldest = window.next(JobCategory.ALL, 0);
        long oldestOffset = oldest == null ? Math.max(end, state.start().offset()) : oldest.offset;
        return new Repeatable(repeated > 0 || revivesAhead, target > firstInPlace && oldestOffset < target, unknown);
    }

    /** Counts those of the offsets that lie between the target and the window's end. */
    private long countInPlace(RangeSet<Long> offsets) {
        return OffsetRanges.of(offsets.subRangeSet(Range.closedOpen(target, Math.max(target, window.endOffset()))))
                .count();
    }

    /** Carries out the rewind. All reads come before the first change, so a failed read changes nothing. */
    void apply() {
        long readFrom = Math.min(window.endOffset(), target);
        long cut = carried.length > 0 ? carried[0] : readFrom;
        machine.decisions.removeCopiesOf(lettersThatRunAgain(cut));
        if (call.includeSkipped()) {
            state.cancelled.tailSet(cut).clear();
        }
        endLeases();
        if (machine.changes.storesBegunJobs) {
            machine.changes.make(
                    new Change.BegunBeforeReset(partition.log().status().epoch(), BegunOffsets.of(state, cut)));
        }
        if (!keepsGaveWay) {
            state.forgetNamesFrom(machine.changes.storesBegunJobs ? target : readFrom);
        }
        machine.names.endReplaced();
        long[] jobs = LongStream.concat(
                        Arrays.stream(carried),
                        window.all(JobCategory.ALL, cut)
                                .mapToLong(job -> job.offset)
                                .takeWhile(offset -> offset < readFrom))
                .sorted()
                .distinct()
                .toArray();
        Map<Long, Batch> batches = state.batches.save(cut, readFrom);
        window.cutAt(cut);
        for (long offset : jobs) {
            passUpTo(offset);
            window.extendTo(offset + 1);
        }
        passUpTo(readFrom);
        state.batches.restore(batches);
        state.results.cutAt(readFrom);
        restoreSurvivors(readFrom);
        state.mayHaveJobsFrom(jobs.length > 0 ? jobs[0] : target);
        machine.intake.rewound();
        machine.changes.make(filterOfUnread());
        machine.ends.staySkipped(new Change.StaySkipped(
                partition.log().status().epoch(), OffsetRanges.of(skipped.subRangeSet(Range.atLeast(readFrom)))));
        machine.ends.startOver();
        machine.changes.replaceRecords();
    }

    /** Lets each survivor that is a job again carry the time of its last send, which stays skipped. */
    private void restoreSurvivors(long readFrom) {
        for (long offset : revived) {
            window.revive(offset);
            state.results.forget(offset);
        }
        LaterSends later = window.names.later;
        lastSends.forEach((offset, send) -> {
            boolean isJob = offset < readFrom ? window.get(offset) != null : !skipped.contains(offset);
            if (isJob && later.of(offset) == null) {
                boolean hasBegun = Arrays.binarySearch(revived, offset) >= 0;
                later.put(offset, new LaterSends.Send(send, false, hasBegun ? LaterSends.NEVER : 0));
            }
        });
    }

    /**
     * Returns the start filter for the time after the rewind. A group that has not read up to its own start yet must
     * still pass over the messages that lie before both that start and the target.
     */
    private Change.Start filterOfUnread() {
        Change.Start start = state.start();
        long offset = Math.min(start.offset(), target);
        return window.endOffset() < offset
                ? new Change.Start(offset, Math.min(start.micros(), call.toMicros()), start.keepsScheduled())
                : Change.Start.NONE;
    }

    /**
     * Returns the moved dead letters that the rewind runs again. Their copies must be removed from the dead letter
     * queue, or a move task would run them a second time. A letter whose original is gone is left out, because its copy
     * must stay.
     */
    private List<Job> lettersThatRunAgain(long cut) {
        List<Job> letters = window.all(JobCategory.MOVED, cut)
                .filter(job -> isQueue && job.isQueued(machine.options()))
                .limit(REMOVED_LETTERS_MAX)
                .toList();
        if (letters.isEmpty()) {
            return letters;
        }
        RangeSet<Long> gone = TreeRangeSet.create();
        try {
            actions.missing(
                            partition.log(),
                            letters.stream().mapToLong(job -> job.offset).toArray(),
                            Map.of())
                    .forEach(gap -> gone.add(Range.closedOpen(gap.fromOffset(), gap.toOffset())));
        } catch (KeptlogException e) {
            if (e.code() != ErrorCode.PARTITION_DAMAGED) {
                throw e;
            }
            return List.of();
        }
        return letters.stream().filter(job -> !gone.contains(job.offset)).toList();
    }

    private void passUpTo(long offset) {
        window.finish(window.endOffset(), offset, JobCategory.ALL);
    }

    private void endLeases() {
        state.claims.cutAt(0, machine.now().millis());
        machine.transitions.markBegun(window.all(JobCategory.RUNNING, 0).toList());
        ClaimState.transitions(
                        window.all(JobCategory.RUNNING, 0).toList(),
                        job -> DeliveryState.waiting(job).uncounted())
                .forEach(machine.changes::make);
        machine.ends.end(OffsetRanges.of(Longs.toArray(state.cancelled)), JobEnds.Cause.SKIPPED);
    }
}
