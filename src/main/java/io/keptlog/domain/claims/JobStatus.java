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
 */
public record JobStatus(JobPage.@Nullable Listed open, @Nullable JobEnd end, boolean wasMoved, long historyMillis) {
    public static final JobStatus NO_JOB = new JobStatus(null, null, false, 0);

    public boolean isJob() {
        return open != null || end != null;
    }

    /** Returns whether a sender who waits for the job has its answer: the job has ended, or is a dead letter. */
    public boolean isEndedOrDead() {
        return open == null || open.state() == JobState.DEAD;
    }
}
