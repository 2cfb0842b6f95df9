// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims.search;

import io.keptlog.claims.state.Job;
import io.keptlog.claims.state.JobCategory;
import io.keptlog.claims.state.Phase;
import io.keptlog.claims.state.Window;
import io.keptlog.domain.claims.JobState;
import org.jspecify.annotations.Nullable;

/**
 * Derives the {@link JobState} that users see from a job's stored {@link Phase} and its other fields. To add a state,
 * add a constant to {@code JobState}, and say in this class which jobs have it. Add a {@code Phase} as well only if the
 * state cannot be derived from the fields that a job already has.
 */
public final class JobStates {
    private JobStates() {}

    /** Returns the state that users see, or null if it is not known because the job's message has not been read yet. */
    public static @Nullable JobState of(Job job, Window window) {
        return switch (job.phase) {
            case CLAIMED, RECEIVED -> JobState.RUNNING;
            case DEAD, MOVED -> JobState.DEAD;
            case SCHEDULED -> JobState.SCHEDULED;
            case HELD -> JobState.HELD;
            case BACKOFF -> JobState.RETRYING;
            case WAITING ->
                job.isRetrying()
                        ? JobState.RETRYING
                        : !job.read ? null : window.isHeld(job) ? JobState.HELD : JobState.READY;
        };
    }

    /** Returns the number of jobs that wait behind a failed job of their key, or for their batch. */
    public static long held(Window window) {
        return window.held() + window.count(JobCategory.AWAITING_BATCH);
    }

    /** Returns a category that contains all jobs in this state. The category may contain other jobs too. */
    static JobCategory category(JobState state, Window window) {
        return switch (state) {
            case RUNNING -> JobCategory.RUNNING;
            case RETRYING -> JobCategory.RETRYING;
            case SCHEDULED -> JobCategory.SCHEDULED;
            case HELD -> window.count(JobCategory.AWAITING_BATCH) == 0 ? JobCategory.BEHIND_KEY : JobCategory.ALIVE;
            case DEAD -> JobCategory.DEAD;
            case READY -> window.count(JobCategory.REDRIVEN) == 0 ? JobCategory.DUE : JobCategory.ALL;
        };
    }
}
