// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.groups;

import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.catalog.TopicEntry.GroupEntry;
import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.domain.claims.Decided;
import io.keptlog.domain.claims.JobStatus;
import java.util.Arrays;
import java.util.List;

/**
 * Calls the owner of a partition about many jobs of a group. A broker before 0.9.0 knows only the calls for one job, so
 * during an upgrade this class makes one of those for each job.
 *
 * @param isUpgraded whether all brokers know the calls for many jobs
 */
record BulkCalls(JobLookup lookup, PartitionSpec partition, GroupEntry group, boolean isUpgraded) {
    /** Returns the statuses of the first jobs. It has at least one, unless there are no jobs. */
    List<JobStatus> find(List<ClaimCall.FindJob> jobs) {
        return isUpgraded && jobs.size() > 1
                ? call(new ClaimCall.FindJobs(jobs)).statuses()
                : jobs.stream().map(this::call).toList();
    }

    /** See {@link ClaimCall.CancelJobs}. */
    Decided cancel(long[] offsets) {
        if (isUpgraded) {
            return call(new ClaimCall.CancelJobs(offsets));
        }
        int count = 0;
        for (long offset : offsets) {
            Decided one = call(new ClaimCall.Cancel(offset));
            count += one.count();
            if (one.nextOffset() != null || one.limit() != null) {
                return new Decided(count, one.nextOffset(), one.limit());
            }
        }
        return new Decided(count, null, null);
    }

    /** See {@link ClaimCall.AwaitEnds}. During an upgrade, only the end of the first job cuts the wait short. */
    long[] awaitEnds(long[] offsets, long waitMillis, long waiter) {
        if (isUpgraded) {
            return call(new ClaimCall.AwaitEnds(offsets, waitMillis, waiter));
        }
        return Arrays.stream(offsets)
                .filter(offset -> call(new ClaimCall.AwaitEnd(offset, offset == offsets[0] ? waitMillis : 0)))
                .toArray();
    }

    private <R> R call(ClaimCall<R> call) {
        return lookup.call(partition, group, call);
    }
}
