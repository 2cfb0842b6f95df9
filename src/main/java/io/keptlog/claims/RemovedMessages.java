// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims;

import com.google.common.collect.ImmutableRangeSet;
import com.google.common.collect.Range;
import com.google.common.collect.RangeSet;
import io.keptlog.claims.StepExecutor.Caller;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.KeptlogException;
import java.util.List;
import java.util.NavigableSet;
import java.util.Objects;
import java.util.concurrent.ConcurrentSkipListSet;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Counts the messages of a queue that a repair has removed as lost. A receive would find that out too, but a dead letter
 * queue has no worker: it would ask for a decision about them for ever, and each move task would fail. Thread-safe.
 */
final class RemovedMessages {
    private static final Logger LOG = LoggerFactory.getLogger(RemovedMessages.class);
    private static final int CHECKED_AT_ONCE_MAX = 500;
    private static final long ALL_CHECKED = Long.MAX_VALUE;

    private final GroupPartition partition;
    private final StepExecutor executor;
    private final JobFetcher fetcher;

    /** One comparison of the jobs with the reports. Two calls may check the same jobs, which does no harm. */
    private static final class Pass {
        final long reportsVersion;
        volatile @Nullable RangeSet<Long> reported;
        volatile long nextOffset;

        Pass(long reportsVersion) {
            this.reportsVersion = reportsVersion;
        }
    }

    private volatile Pass latest = new Pass(Long.MIN_VALUE);

    /** The jobs that were running when their turn came. Their workers may still finish them, so their check waits. */
    private final NavigableSet<Long> leased = new ConcurrentSkipListSet<>();

    RemovedMessages(GroupPartition partition, StepExecutor executor, JobFetcher fetcher) {
        this.partition = partition;
        this.executor = executor;
        this.fetcher = fetcher;
    }

    /** @param reading no further check begins after this, and the next call goes on */
    void count(Deadline reading, Deadline deadline) {
        if (partition.require().options().queue() == null) {
            return;
        }
        // A cluster gives messages up while the group is loaded.
        long reportsVersion = fetcher.actions().reportsVersion();
        Pass pass = latest;
        if (pass.reportsVersion != reportsVersion) {
            pass = new Pass(reportsVersion);
            latest = pass;
        }
        if (pass.nextOffset == ALL_CHECKED && leased.isEmpty()) {
            return;
        }
        long end = executor.step(Caller.READ_ONLY, deadline, machine -> machine.state()
                        .window
                        .endOffset())
                .result();
        try {
            if (pass.nextOffset < end) {
                for (Range<Long> range : reported(pass).asRanges()) {
                    if (!check(pass, range.lowerEndpoint(), Math.min(end, range.upperEndpoint()), reading, deadline)) {
                        return;
                    }
                }
            }
            pass.nextOffset = ALL_CHECKED;
            for (boolean more = true; more && !leased.isEmpty() && !reading.passed(); ) {
                List<Long> checked = executor.step(Caller.SERVER, deadline, this::checkLeased)
                        .result();
                checked.forEach(leased::remove);
                more = checked.size() == CHECKED_AT_ONCE_MAX;
                executor.letOthersIn();
            }
        } catch (KeptlogException e) {
            LOG.debug("Messages that a repair may have removed still count as open: {}: {}", partition, e.reason());
        }
    }

    /** Lists the reports only once, because a pass waits at a damaged message until that is given up. */
    private RangeSet<Long> reported(Pass pass) {
        RangeSet<Long> reported = pass.reported;
        if (reported == null) {
            reported = ImmutableRangeSet.copyOf(fetcher.actions()
                    .reportedOffsets(partition.ref(), partition.log().spec().incarnation()));
            pass.reported = reported;
        }
        return reported;
    }

    /** False if the time has run out. */
    private boolean check(Pass pass, long fromOffset, long toOffset, Deadline reading, Deadline deadline) {
        for (long next = Math.max(pass.nextOffset, fromOffset); next < toOffset; ) {
            if (reading.passed()) {
                return false;
            }
            long from = next;
            next = executor.step(Caller.SERVER, deadline, machine -> checkSome(machine, from, toOffset))
                    .result();
            pass.nextOffset = next;
            executor.letOthersIn();
        }
        return true;
    }

    /** Returns where to go on. */
    private long checkSome(ClaimMachine machine, long fromOffset, long toOffset) {
        List<Job> jobs = machine.state()
                .window
                .all(JobCategory.ALL, fromOffset)
                .takeWhile(job -> job.offset < toOffset)
                .limit(CHECKED_AT_ONCE_MAX)
                .toList();
        jobs.stream().filter(job -> job.phase.isRunning()).forEach(job -> leased.add(job.offset));
        fetcher.loseIfGone(machine, jobs);
        return jobs.size() < CHECKED_AT_ONCE_MAX ? toOffset : jobs.getLast().offset + 1;
    }

    /** Checks some of the jobs whose leases have ended, and returns the offsets that need no further look. */
    private List<Long> checkLeased(ClaimMachine machine) {
        Window window = machine.state().window;
        List<Long> ended = leased.stream()
                .filter(offset -> {
                    Job job = window.get(offset);
                    return job == null || !job.phase.isRunning();
                })
                .limit(CHECKED_AT_ONCE_MAX)
                .toList();
        fetcher.loseIfGone(
                machine,
                ended.stream().map(window::get).filter(Objects::nonNull).toList());
        return ended;
    }
}
