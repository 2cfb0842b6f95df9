// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims;

import io.keptlog.claims.rules.ClaimMachine;
import io.keptlog.claims.rules.JobIntake;
import io.keptlog.claims.state.Change;
import io.keptlog.claims.steps.GroupPartition;
import io.keptlog.claims.steps.GroupStart;
import io.keptlog.claims.steps.JobFetcher;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.Durability.Visibility;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.message.RecordReader;
import io.keptlog.domain.message.Slice;
import io.keptlog.storage.PartitionLog;
import io.keptlog.storage.carry.CarryLog;
import java.util.concurrent.TimeUnit;

/**
 * Counts the unread jobs whose number cannot be computed from offsets: messages that retention has moved to the carry
 * log, and scheduled messages from before the group's start. It keeps none of the jobs in memory, so it also works
 * while memory is short. Use it only inside a step, which holds the group's lock.
 */
final class EarlyJobs {
    private static final int READS_MIN = 4;
    private static final int READS_MAX = 64;
    private static final int READ_MESSAGES = 10_000;
    private static final long READ_BYTES = 1 << 20;
    private static final int COUNTING_MAX_MILLIS = 500;

    private final ClaimMachine machine;
    private final GroupStart.Filter filter;
    private final Deadline enough = Deadline.inMillis(COUNTING_MAX_MILLIS);
    private int reads;
    private long next;
    private long due;
    private long scheduled;
    private long lost;

    /**
     * @param complete false if jobs may be missing from the counts, because there was too much to read or the log is
     *     damaged
     */
    record Count(long due, long scheduled, long lost, boolean complete) {}

    private EarlyJobs(ClaimMachine machine, GroupStart.Filter filter) {
        this.filter = filter;
        this.machine = machine;
        this.next = machine.state().window.endOffset();
    }

    static Count count(GroupPartition partition, ClaimMachine machine, JobFetcher fetcher, PartitionLog.LogStatus log) {
        var jobs = new EarlyJobs(machine, GroupStart.Filter.of(machine, partition));
        long end = Math.max(
                log.firstOffset(),
                Math.min(log.visibleEnd(), machine.state().start().offset()));
        try {
            jobs.lost = fetcher.uncountedLosses(machine, log.firstOffset());
            jobs.addCarried(fetcher, log.firstOffset());
            jobs.addInPlace(partition.log(), end);
        } catch (KeptlogException e) {
            if (e.code() != ErrorCode.PARTITION_DAMAGED) {
                throw e;
            }
        }
        return new Count(jobs.due, jobs.scheduled, jobs.lost, jobs.next >= end);
    }

    private void addCarried(JobFetcher fetcher, long end) {
        CarryLog carry = next < end ? fetcher.carryLog() : null;
        if (carry == null) {
            next = Math.max(next, end);
            return;
        }
        while (next < end && mayRead()) {
            long to = carry.has(next) ? Math.min(end, carry.endOfBatches(next, 1)) : end;
            carry.list(next, to).stream()
                    .filter(entry -> filter.takesCarried(entry.offset(), entry.appendMicros(), entry.deliverAtMillis()))
                    .forEach(entry -> add(entry.appendMicros(), entry.deliverAtMillis()));
            next = to;
        }
    }

    private void addInPlace(PartitionLog log, long end) {
        Change.Start start = machine.state().start();
        while (next < end && mayRead()) {
            try (Slice slice =
                    log.read(next, (int) Math.min(READ_MESSAGES, end - next), READ_BYTES, Visibility.TOPIC)) {
                Slice.Gap gap = slice.gap();
                if (gap != null && JobIntake.mayHaveHadJobs(start, gap)) {
                    lost += Math.min(end, gap.toOffset()) - next;
                }
                for (Slice.RecordRun run : slice.runs()) {
                    for (var message = new RecordReader(run); message.next() && message.offset() < end; ) {
                        if (filter.takesInPlace(message)) {
                            add(message.timestampMicros(), message.deliverAtMillis());
                        }
                    }
                }
                next = slice.nextOffset();
            }
        }
    }

    /** Returns whether one more read is allowed. The first few reads are always allowed, even after the time limit. */
    private boolean mayRead() {
        return ++reads <= READS_MIN || (reads <= READS_MAX && !enough.passed());
    }

    private void add(long appendMicros, long deliverAtMillis) {
        if (machine.intake.isForLater(TimeUnit.MICROSECONDS.toMillis(appendMicros), deliverAtMillis)) {
            scheduled++;
        } else {
            due++;
        }
    }
}
