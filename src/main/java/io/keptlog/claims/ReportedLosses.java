// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims;

import com.google.common.collect.Range;
import com.google.common.collect.RangeSet;
import com.google.common.collect.TreeRangeSet;
import io.keptlog.claims.rules.ClaimMachine;
import io.keptlog.claims.state.Job;
import io.keptlog.claims.state.JobCategory;
import io.keptlog.claims.steps.GroupPartition;
import io.keptlog.claims.steps.JobFetcher;
import io.keptlog.claims.steps.StepExecutor;
import io.keptlog.claims.steps.StepExecutor.Caller;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.KeptlogException;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Finds the messages of an SQS queue that a repair has removed, and counts them as lost. A receive would find them too,
 * but a dead letter queue has no worker that receives. Without this check, such a queue would ask its operator for a
 * decision about those messages for ever, and every move task would fail. Thread-safe.
 */
final class ReportedLosses {
    private static final Logger LOG = LoggerFactory.getLogger(ReportedLosses.class);
    private static final int CHECKED_AT_ONCE_MAX = 500;

    private final GroupPartition partition;
    private final StepExecutor executor;
    private final JobFetcher fetcher;
    private final UncheckedOffsets unchecked;

    ReportedLosses(GroupPartition partition, StepExecutor executor, JobFetcher fetcher) {
        this.partition = partition;
        this.executor = executor;
        this.fetcher = fetcher;
        this.unchecked = new UncheckedOffsets(
                fetcher::actions, partition.ref(), partition.log().spec().incarnation());
    }

    /**
     * @param reading no further check begins after this deadline; the next call continues with the remaining offsets
     */
    void count(Deadline reading, Deadline deadline) {
        if (partition.require().options().queue() == null) {
            return;
        }
        try {
            unchecked.check(reading, range -> check(range, reading, deadline));
        } catch (KeptlogException e) {
            LOG.debug("Messages that a repair may have removed still count as open: {}: {}", partition, e.reason());
        }
    }

    private RangeSet<Long> check(Range<Long> range, Deadline reading, Deadline deadline) {
        RangeSet<Long> left = TreeRangeSet.create();
        long next = range.lowerEndpoint();
        long end = range.upperEndpoint();
        while (next < end && !reading.passed()) {
            long from = next;
            next = executor.step(Caller.SERVER, deadline, machine -> checkSome(machine, from, end, left))
                    .result();
            executor.letOthersIn();
        }
        left.add(Range.closedOpen(next, end));
        return left;
    }

    /**
     * Checks one batch of jobs for missing messages, and returns the offset at which to continue. A running job is
     * added to {@code left} for a later check, because its worker may still finish it.
     */
    private long checkSome(ClaimMachine machine, long fromOffset, long toOffset, RangeSet<Long> left) {
        List<Job> jobs = machine.state()
                .window
                .all(JobCategory.ALL, fromOffset)
                .takeWhile(job -> job.offset < toOffset)
                .limit(CHECKED_AT_ONCE_MAX)
                .toList();
        jobs.stream()
                .filter(job -> job.phase.isRunning())
                .forEach(job -> left.add(Range.closedOpen(job.offset, job.offset + 1)));
        fetcher.loseIfGone(machine, jobs);
        return jobs.size() < CHECKED_AT_ONCE_MAX ? toOffset : jobs.getLast().offset + 1;
    }
}
