// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain.claims;

import org.jspecify.annotations.Nullable;

/**
 * What has become of one message in one group. Exactly one of {@code open} and {@code end} is set, unless the message
 * is not a job of the group.
 *
 * @param open describes the job if it is unfinished
 * @param wasMoved whether the finished job was copied to a dead letter topic on its way
 * @param historyMillis the Unix time at which the group's present history began. Older details belong to an earlier
 *     run of the job, from before a reset
 * @param result null unless the job is done, has or may have had a result, and the call has asked for it
 */
public record JobStatus(
        JobPage.@Nullable Listed open,
        @Nullable JobEnd end,
        boolean wasMoved,
        long historyMillis,
        @Nullable JobResult result) {
    public static final JobStatus NO_JOB = new JobStatus(null, null, false, 0);

    public JobStatus(JobPage.@Nullable Listed open, @Nullable JobEnd end, boolean wasMoved, long historyMillis) {
        this(open, end, wasMoved, historyMillis, null);
    }

    /** Returns whether the job is running, and is cancelled. */
    public boolean isCancelled() {
        JobPage.Running running = open == null ? null : open.running();
        return running != null && running.cancelled();
    }

    public boolean isJob() {
        return open != null || end != null;
    }

    /** Returns whether a sender who waits for the job has its answer: the job has ended, or is a dead letter. */
    public boolean isEndedOrDead() {
        return open == null || open.state() == JobState.DEAD;
    }
}
