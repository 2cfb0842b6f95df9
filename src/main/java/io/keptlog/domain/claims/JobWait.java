// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain.claims;

import java.util.List;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/**
 * Why a job waits, and which other jobs it is tied to. All offsets are those of the job's own partition. A pause and the
 * limits of the whole group are no part of this, because the group's status has them.
 *
 * @param cause null if the job is running, dead or finished
 * @param behind the job that must run first; null unless the cause is {@link Cause#EARLIER_JOB}
 * @param lastJob the unfinished last job whose batch has this job, or null if the group has read none
 * @param openInBatch the first open jobs of a last job's batch
 * @param failedInBatch the first failed jobs of a last job's batch
 */
public record JobWait(
        @Nullable Cause cause,
        @Nullable Long behind,
        @Nullable Long lastJob,
        List<Long> openInBatch,
        List<Long> failedInBatch) {
    /** The most offsets in each of the two lists. */
    public static final int LISTED_MAX = 20;

    public static final JobWait NONE = new JobWait(null, null, null, List.of(), List.of());

    private static final int OWN_BYTES = 32;
    private static final int OFFSET_BYTES = 24;

    /** Brokers send the names of the constants to each other. */
    public enum Cause {
        /** The job has never been due. */
        TIME,
        /** The job has a try that counts, and its next one is not due yet. */
        BACKOFF,
        /** The job was given back for a time, and no try has counted. */
        PUT_OFF,
        /** The job is a last job, and its batch has open jobs. */
        BATCH,
        /** The group's order or the job's name puts another job first. */
        EARLIER_JOB,
        KEY_LIMIT,
        WORKER;

        public String wireName() {
            return name().toLowerCase(Locale.ROOT);
        }
    }

    public int heapBytes() {
        int offsets = (behind == null ? 0 : 1) + (lastJob == null ? 0 : 1) + openInBatch.size() + failedInBatch.size();
        return OWN_BYTES + OFFSET_BYTES * offsets;
    }
}
