// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims.steps;

import io.keptlog.claims.rules.ClaimMachine;
import io.keptlog.claims.state.Job;
import io.keptlog.domain.claims.JobPage;
import org.jspecify.annotations.Nullable;

/** Collects what is known about the running jobs of one group in one partition, for lists and lookups. */
public record RunningJobs(GroupPartition partition, JobTimer timer) {
    /** Returns null unless the job is running. Call this only inside a step. */
    public JobPage.@Nullable Running describe(ClaimMachine machine, Job job) {
        return job.phase.isRunning()
                ? new JobPage.Running(
                        timer.startedMillis(partition.log().spec(), partition.groupId(), job.mark),
                        machine.progress.find(job),
                        machine.state().cancelled.contains(job.offset))
                : null;
    }
}
