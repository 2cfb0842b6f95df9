// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.groups;

import com.google.common.collect.ContiguousSet;
import com.google.common.collect.DiscreteDomain;
import com.google.common.collect.Iterables;
import com.google.common.collect.Range;
import com.google.common.collect.RangeSet;
import com.google.common.collect.TreeRangeSet;
import com.google.common.primitives.Longs;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.catalog.CallerCheck;
import io.keptlog.domain.catalog.TopicEntry.GroupEntry;
import io.keptlog.domain.claims.BatchCounts;
import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.domain.claims.Decided;
import io.keptlog.domain.message.JobOptions;
import io.keptlog.domain.message.Slice.Gap;
import io.keptlog.service.FormatGate;
import io.keptlog.service.groups.ClaimService.Group;
import io.keptlog.service.groups.ClaimService.GroupName;
import io.keptlog.storage.Catalog;
import io.keptlog.storage.Format;
import java.util.List;
import java.util.Objects;
import java.util.SortedSet;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/** Cancels jobs. The caller checks the permission first, and a long call repeats that check. Thread-safe. */
public final class JobCancellation {
    /** The group gets this long to read its backlog up to the job. It keeps what it has read, so a repeated call gets further. */
    private static final int READING_MAX_MILLIS = 20_000;

    /** One step cancels at most this many jobs, so that workers get the group's lock in between. */
    private static final int JOBS_PER_STEP = 5_000;

    private final Catalog catalog;
    private final JobLookup lookup;
    private final ClaimService claims;

    public JobCancellation(Catalog catalog, JobLookup lookup, ClaimService claims) {
        this.catalog = catalog;
        this.lookup = lookup;
        this.claims = claims;
    }

    /**
     * Makes sure that the job is never handed out again, and returns it as it is afterwards.
     *
     * @param withBatch whether the open jobs of a last job's batch are cancelled too
     * @throws KeptlogException as {@link JobLookup#find}, and SERVER_BUSY if the group cannot reach the job now
     */
    public FoundJob cancel(JobAddress address, boolean withBatch) {
        FoundJob job = lookup.find(address);
        var targets = new Targets(withBatch);
        targets.add(job);
        if (targets.isEmpty()) {
            return job;
        }
        KeptlogException unreached = cancel(address.group(), job.partition(), job.group(), targets);
        if (unreached != null) {
            throw unreached;
        }
        return lookup.find(address);
    }

    /** What a call must cancel in one partition. For one thread. */
    static final class Targets {
        private final boolean withBatches;
        private final SortedSet<Long> jobs = new TreeSet<>();
        private final RangeSet<Long> batches = TreeRangeSet.create();

        Targets(boolean withBatches) {
            this.withBatches = withBatches;
        }

        /** A last job's batch is added even if that job has ended, so that a repeat completes a call that has failed. */
        void add(FoundJob job) {
            if (!job.status().isEndedOrDead()) {
                jobs.add(job.offset());
            }
            if (withBatches) {
                batches.add(Range.closedOpen(job.offset() - sizeOfOpenBatch(job), job.offset()));
            }
        }

        /** Returns the number of other jobs in the job's batch if any of them may be open, and otherwise 0. */
        private static int sizeOfOpenBatch(FoundJob job) {
            BatchCounts counts = job.status().batch();
            if (counts != null) {
                return counts.open() > 0 ? counts.total() : 0;
            }
            int[] size = {0};
            // A finished last job has no counts once its group has forgotten some ends, so its message must tell.
            if (job.status().end() != null && job.group().claimed()) {
                List<Gap> _ = job.messages().forEach((index, message, attributes) -> {
                    JobOptions options = message.jobOptions();
                    size[0] = options.isLast() ? options.batchJobs() : 0;
                });
            }
            return size[0];
        }

        boolean isEmpty() {
            return jobs.isEmpty() && batches.isEmpty();
        }
    }

    /**
     * Cancels the named jobs first and their batches afterwards. In the other order, the end of its batch could let a
     * last job begin.
     *
     * @return null if all are cancelled. Otherwise it is the error for the jobs that the group could not reach
     */
    @Nullable
    KeptlogException cancel(GroupName name, PartitionSpec partition, GroupEntry group, Targets targets) {
        Iterable<Long> inBatches = Iterables.concat(Iterables.transform(
                targets.batches.asRanges(), batch -> ContiguousSet.create(batch, DiscreteDomain.longs())));
        for (List<Long> offsets : Iterables.concat(
                Iterables.partition(targets.jobs, JOBS_PER_STEP), Iterables.partition(inBatches, JOBS_PER_STEP))) {
            KeptlogException unreached = cancelInOneStep(name, partition, group, Longs.toArray(offsets));
            if (unreached != null) {
                return unreached;
            }
        }
        return null;
    }

    /**
     * Cancels jobs of one partition in one step, unless the group must first read a long backlog.
     *
     * @param offsets ascending, and not empty
     * @return null if all are cancelled. Otherwise it is the error for the jobs that the group could not reach
     */
    private @Nullable KeptlogException cancelInOneStep(
            GroupName name, PartitionSpec partition, GroupEntry group, long[] offsets) {
        // Only a group that protects its jobs stores decisions about them.
        claims.beginDecisions(name);
        var enough = Deadline.inMillis(READING_MAX_MILLIS);
        Decided decided;
        do {
            CallerCheck.current().ifOld();
            decided = lookup.call(partition, group, new ClaimCall.CancelJobs(offsets));
        } while (decided.nextOffset() != null && !enough.passed());
        if (decided.nextOffset() == null && decided.limit() == null) {
            return null;
        }
        return KeptlogException.retryable(
                ErrorCode.SERVER_BUSY,
                "The job was not cancelled, because the group has not read that far. "
                        + Objects.requireNonNullElse(decided.limit(), "Call again."),
                1);
    }

    /** Returns a bound that has all jobs that are stored now, and no later one. */
    public JobBound presentBound(GroupName groupName) {
        return JobBound.before(
                Group.find(catalog.state(), groupName).topic().specs(),
                partition -> lookup.open(partition).status().visibleEnd());
    }

    /**
     * Skips the jobs of this task and name that are neither running nor dead, and returns their number. A name can be in
     * any partition, because its jobs may have keys of their own. After an error, some of them may be skipped.
     *
     * @param task null for the jobs that have none
     * @param bound a result of {@link #presentBound}, whose later jobs stay; null for all jobs
     * @throws KeptlogException SERVER_BUSY if the group cannot read to the end of a partition now, UPGRADE_IN_PROGRESS
     */
    public long cancelWaiting(GroupName groupName, @Nullable String task, String name, @Nullable JobBound bound) {
        if (bound != null) {
            new FormatGate(catalog).require(Format.BEGUN_JOBS, "Cancellations with a bound");
        }
        Group group = Group.find(catalog.state(), groupName);
        var enough = Deadline.inMillis(READING_MAX_MILLIS);
        if (!group.entry().claimed()) {
            // A call that is about nothing must not make the group hold back retention.
            if (callAll(group, task, name, bound, true, enough) == 0) {
                return 0;
            }
            group = claims.beginDecisions(groupName);
        }
        return callAll(group, task, name, bound, false, enough);
    }

    private long callAll(
            Group group,
            @Nullable String task,
            String name,
            @Nullable JobBound bound,
            boolean dryRun,
            Deadline enough) {
        long count = 0;
        String limit = null;
        for (PartitionSpec partition : group.topic().specs()) {
            Range<Long> offsets = bound == null ? null : bound.span(partition);
            if (bound != null && offsets == null) {
                continue;
            }
            var call = new ClaimCall.CancelName(task, name, dryRun, offsets == null ? null : offsets.upperEndpoint());
            Decided decided;
            do {
                CallerCheck.current().ifOld();
                decided = lookup.call(partition, group.entry(), call);
            } while (decided.nextOffset() != null && !enough.passed());
            count += decided.count();
            if (decided.nextOffset() != null || decided.limit() != null) {
                limit = Objects.requireNonNullElse(decided.limit(), "Call again.");
            }
        }
        if (limit != null && (count == 0 || !dryRun)) {
            throw KeptlogException.retryable(
                    ErrorCode.SERVER_BUSY,
                    "Jobs of this name may be left, because the group has not read all its jobs. " + limit,
                    1);
        }
        return count;
    }
}
