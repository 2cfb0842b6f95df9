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
 * @param batch null unless the job is a last job, and the group knows how the other jobs of its batch stand
 * @param awaited true if the job is finished, and the last job of its batch is not. Its end then holds even without its
 *     message
 * @param skip null unless the server itself has skipped the job
 * @param label null unless the job's message is gone, and its result says whose it is
 * @param waiting null if the job neither waits nor is tied to other jobs, and while a cluster has brokers of 0.9.0
 * @param untouched true if the job has not been handed out since its send or the last reset, so it has no failures
 */
public record JobStatus(
        JobPage.@Nullable Listed open,
        @Nullable JobEnd end,
        boolean wasMoved,
        long historyMillis,
        @Nullable JobResult result,
        @Nullable BatchCounts batch,
        @Nullable Boolean awaited,
        @Nullable Skip skip,
        @Nullable JobLabel label,
        @Nullable JobWait waiting,
        @Nullable Boolean untouched) {
    public static final JobStatus NO_JOB = new JobStatus(null, null, false, 0);

    public JobStatus(JobPage.@Nullable Listed open, @Nullable JobEnd end, boolean wasMoved, long historyMillis) {
        this(open, end, wasMoved, historyMillis, null, null, null, null, null, null, null);
    }

    public JobStatus withResult(@Nullable JobEnd knownEnd, @Nullable JobResult found) {
        return new JobStatus(
                open, knownEnd, wasMoved, historyMillis, found, batch, awaited, skip, label, waiting, untouched);
    }

    public JobStatus withBatch(@Nullable BatchCounts counts) {
        return new JobStatus(
                open, end, wasMoved, historyMillis, result, counts, awaited, skip, label, waiting, untouched);
    }

    public JobStatus asAwaited() {
        return new JobStatus(open, end, wasMoved, historyMillis, result, batch, true, skip, label, waiting, untouched);
    }

    public JobStatus withSkip(@Nullable Skip why) {
        return new JobStatus(
                open, end, wasMoved, historyMillis, result, batch, awaited, why, label, waiting, untouched);
    }

    public JobStatus withLabel(@Nullable JobLabel ofResult) {
        return new JobStatus(
                open, end, wasMoved, historyMillis, result, batch, awaited, skip, ofResult, waiting, untouched);
    }

    public JobStatus withWaiting(@Nullable JobWait wait) {
        return new JobStatus(open, end, wasMoved, historyMillis, result, batch, awaited, skip, label, wait, untouched);
    }

    public JobStatus asUntouched() {
        return new JobStatus(open, end, wasMoved, historyMillis, result, batch, awaited, skip, label, waiting, true);
    }

    public boolean mayHaveFailed() {
        return !Boolean.TRUE.equals(untouched);
    }

    /** Returns whether the status holds even if the job's message is gone, which alone names the message's group. */
    public boolean holdsWithoutMessage() {
        return open != null || end == JobEnd.LOST || Boolean.TRUE.equals(awaited) || label != null;
    }

    /** Returns whether the job is running, and is cancelled. */
    public boolean isCancelled() {
        JobPage.Running running = open == null ? null : open.running();
        return running != null && running.cancelled();
    }

    /** Returns the offset of the job to which this one has given way, or null if there is none or it is forgotten. */
    public @Nullable Long survivor() {
        return skip == null ? null : skip.survivor();
    }

    public int resultBytes() {
        return result == null ? 0 : result.json().length;
    }

    public boolean isJob() {
        return open != null || end != null;
    }

    /** Returns whether a sender who waits for the job has its answer: the job has ended, or is a dead letter. */
    public boolean isEndedOrDead() {
        return open == null || open.state() == JobState.DEAD;
    }
}
