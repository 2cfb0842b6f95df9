// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain;

import io.keptlog.domain.claims.JobCounts;

/**
 * How far a consumer or a group is behind, in one partition or in several. All counts but the first two are 0 unless it is a group that claims.
 *
 * @param messages that can be read and that it has not finished
 * @param partitionsWithoutOffset there it is counted from where it would start
 * @param oldestAgeMillis since the append of the oldest of these messages
 * @param dueRetries retrying jobs whose pause is over
 * @param readyAgeMillis how long the oldest ready job or due retry has waited for a worker
 * @param heldAgeMillis for how long at most jobs have been held behind a retry of their key
 * @param heldOffset the first message that is kept for it beyond the topic's limits, in the first partition that has one; else {@link #HOLDS_NOTHING}
 * @param complete false if a partition could not be asked in time, so that the other values may be too low
 */
public record Lag(
        long messages,
        int partitionsWithoutOffset,
        long oldestAgeMillis,
        long openClaims,
        long claimed,
        long retrying,
        long deadLetters,
        long lost,
        long blocked,
        JobCounts jobs,
        long dueRetries,
        long readyAgeMillis,
        long heldAgeMillis,
        long heldOffset,
        boolean complete) {
    public static final long HOLDS_NOTHING = -1;
    public static final Lag NONE = new Lag(0, 0, 0, 0, 0, 0, 0, 0, 0, JobCounts.NONE, 0, 0, 0, HOLDS_NOTHING, true);
    public static final Lag UNKNOWN = new Lag(0, 0, 0, 0, 0, 0, 0, 0, 0, JobCounts.NONE, 0, 0, 0, HOLDS_NOTHING, false);

    private static final double MILLIS_PER_SECOND = 1_000;

    public Lag plus(Lag other) {
        return new Lag(
                messages + other.messages,
                partitionsWithoutOffset + other.partitionsWithoutOffset,
                Math.max(oldestAgeMillis, other.oldestAgeMillis),
                openClaims + other.openClaims,
                claimed + other.claimed,
                retrying + other.retrying,
                deadLetters + other.deadLetters,
                lost + other.lost,
                blocked + other.blocked,
                jobs.plus(other.jobs),
                dueRetries + other.dueRetries,
                Math.max(readyAgeMillis, other.readyAgeMillis),
                Math.max(heldAgeMillis, other.heldAgeMillis),
                holdsBackRetention() ? heldOffset : other.heldOffset,
                complete && other.complete);
    }

    public boolean holdsBackRetention() {
        return heldOffset != HOLDS_NOTHING;
    }

    public double seconds() {
        return oldestAgeMillis / MILLIS_PER_SECOND;
    }

    /** The messages of the lag that are in no other state. */
    public long ready() {
        return Math.max(0, messages - claimed - retrying - blocked - jobs.held());
    }

    public double readyAgeSeconds() {
        return readyAgeMillis / MILLIS_PER_SECOND;
    }
}
