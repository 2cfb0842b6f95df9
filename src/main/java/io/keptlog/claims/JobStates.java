// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims;

import io.keptlog.domain.claims.JobState;
import org.jspecify.annotations.Nullable;

/** Maps jobs to the {@link JobState}s that users see. A new state is added there and here; it needs a new {@link Phase} only if no field of a job tells it. */
final class JobStates {
    private JobStates() {}

    /** Null if the job only waits for a worker. */
    static @Nullable JobState of(Job job, Window window) {
        return switch (job.phase) {
            case RUNNING -> JobState.RUNNING;
            case DEAD, MOVED -> JobState.DEAD;
            case SCHEDULED -> JobState.SCHEDULED;
            case BACKOFF -> JobState.RETRYING;
            case WAITING -> job.isRetrying() ? JobState.RETRYING : window.isHeld(job) ? JobState.HELD : null;
        };
    }

    /** Has all jobs of the state, and may have others. */
    static JobCategory category(JobState state) {
        return switch (state) {
            case RUNNING -> JobCategory.RUNNING;
            case RETRYING -> JobCategory.RETRYING;
            case SCHEDULED -> JobCategory.SCHEDULED;
            case HELD -> JobCategory.BEHIND_KEY;
            case DEAD -> JobCategory.DEAD;
        };
    }
}
