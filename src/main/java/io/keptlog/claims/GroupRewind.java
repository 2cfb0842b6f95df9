// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims;

import com.google.common.collect.Range;
import com.google.common.collect.RangeSet;
import com.google.common.collect.TreeRangeSet;
import com.google.common.primitives.Longs;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.storage.carry.CarryLog;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.stream.LongStream;

/**
 * Moves a group to an earlier time in one partition. Storing an offset cannot do that, because only the group knows
 * which messages in the carry log are its unfinished jobs. Of those jobs, the ones that were appended since the target
 * time begin again, and older ones stay as they are. An SQS queue also keeps its older jobs that are still in the log.
 * The result is stored as one snapshot, so a crash leaves all of the rewind or none of it. Use this class only inside a
 * step, which holds the group's lock.
 */
final class GroupRewind {
    private static final int REMOVED_LETTERS_MAX = 100_000;

    private final GroupPartition partition;
    private final ClaimMachine machine;
    private final Window window;
    private final ClaimCall.Rewind call;
    private final boolean isQueue;

    GroupRewind(GroupPartition partition, ClaimMachine machine, ClaimCall.Rewind call) {
        this.partition = partition;
        this.machine = machine;
        this.window = machine.state().window;
        this.call = call;
        this.isQueue = machine.options().queue() != null;
    }

    /** Carries out the rewind. All reads come before the first change, so a failed read changes nothing. */
    void apply(GroupActions actions) {
        long first = partition.log().status().firstOffset();
        long target = Math.max(first, GroupStart.offset(call.toMicros(), partition.log()));
        CarryLog carry = actions.carryLog(partition.log().spec());
        long[] restarted = carry == null ? new long[0] : restarted(carry, first);
        boolean searches = call.keepScheduled() && !isQueue;
        long readFrom = isQueue ? Math.clamp(window.endOffset(), first, target) : searches ? first : target;

        long cut = Math.min(window.endOffset(), restarted.length > 0 ? restarted[0] : isQueue ? readFrom : first);
        long[] jobs = LongStream.concat(
                        Arrays.stream(restarted),
                        window.all(JobCategory.ALL, cut)
                                .mapToLong(job -> job.offset)
                                .takeWhile(offset -> offset < first))
                .sorted()
                .distinct()
                .toArray();
        machine.decisions.removeCopiesOf(lettersThatRunAgain(cut, actions));

        window.cutAt(cut);
        machine.state().cancelled.tailSet(cut).clear();
        for (long offset : jobs) {
            passUpTo(offset);
            window.extendTo(offset + 1);
        }
        passUpTo(readFrom);
        machine.state().mayHaveJobsFrom(jobs.length > 0 ? jobs[0] : target);
        endLeases();
        machine.intake.rewound();
        machine.changes.make(searches ? new Change.Start(target, call.toMicros(), true) : filterOfUnread(target));
        machine.ends.startOver();
        machine.changes.replaceRecords();
    }

    /**
     * Returns the start filter for the time after the rewind. An SQS queue keeps the older messages that it has not
     * read yet, so it still needs a filter to pass over the messages from before its own start.
     */
    private Change.Start filterOfUnread(long target) {
        Change.Start start = machine.state().start();
        long offset = Math.min(start.offset(), target);
        return isQueue && window.endOffset() < offset
                ? new Change.Start(offset, start.micros(), start.keepsScheduled())
                : Change.Start.NONE;
    }

    /**
     * Returns the moved dead letters that the rewind runs again. Their copies must be removed from the dead letter
     * queue, or a move task would run them a second time. A letter whose original is gone is left out, because its copy
     * must stay.
     */
    private List<Job> lettersThatRunAgain(long cut, GroupActions actions) {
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

    /** Returns the offsets of the messages in the carry log that the rewind makes new jobs, in ascending order. */
    private long[] restarted(CarryLog carry, long firstInPlace) {
        if (window.endOffset() < firstInPlace) {
            carry.requireUndamaged();
        }
        var unread = GroupStart.Filter.of(machine, partition);
        var offsets = LongStream.builder();
        for (long from = 0; from < firstInPlace && carry.has(from); ) {
            long to = Math.min(firstInPlace, carry.endOfBatches(from, 1));
            carry.list(from, to).stream()
                    .filter(entry -> restarts(entry, unread))
                    .forEach(entry -> offsets.add(entry.offset()));
            from = to;
        }
        return offsets.build().toArray();
    }

    private boolean restarts(CarryLog.Entry entry, GroupStart.Filter unread) {
        boolean repeated = entry.appendMicros() >= call.toMicros();
        if (window.get(entry.offset()) != null) {
            return repeated;
        }
        if (entry.offset() >= window.endOffset()
                && unread.takesCarried(entry.offset(), entry.appendMicros(), entry.deliverAtMillis())) {
            return true;
        }
        // A scheduled message does not expire before it is due, so the rewind brings it back as if it were still in the
        // log. That does not hold for an SQS queue, whose messages can expire earlier.
        return !isQueue
                && (repeated || call.keepScheduled())
                && entry.deliverAtMillis() > machine.now().wallMillis();
    }

    private void passUpTo(long offset) {
        window.finish(window.endOffset(), offset, JobCategory.ALL);
    }

    private void endLeases() {
        machine.state().claims.cutAt(0, machine.now().millis());
        ClaimState.transitions(window.all(JobCategory.RUNNING, 0).toList(), job -> DeliveryState.waiting(job)
                        .uncounted())
                .forEach(machine.changes::make);
        // A cancelled job from before the target time is not reset, so it must not run again.
        machine.ends.end(OffsetRanges.of(Longs.toArray(machine.state().cancelled)), JobEnds.Cause.SKIPPED);
    }
}
