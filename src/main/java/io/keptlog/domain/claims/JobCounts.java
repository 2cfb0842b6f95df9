// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain.claims;

import org.jspecify.annotations.Nullable;

/**
 * The parked jobs of a group, and what it has done since it was last reset.
 *
 * @param dead dead letters that nobody has retried or skipped, including the moved ones
 * @param done acknowledged messages
 * @param failed deliveries that ended in a retry, a dead letter or an expired lease
 * @param hinderedPartitions those that have a {@link Progress#hindrance}
 * @param atLimit whether jobs wait for the {@code rate_limit} or {@code max_in_flight} of the group
 * @param limited ready jobs and due retries that wait for the limit of their key
 * @param stalled those of them whose key has long been full of running jobs, which may hang
 * @param resultLoss the last one of the past day; null if there was none
 * @param awaitingBatch those of the held jobs that are last jobs and wait for their batches
 * @param behindDead those of the held jobs that wait behind a dead letter
 */
public record JobCounts(
        long scheduled,
        long held,
        long dead,
        long done,
        long failed,
        int hinderedPartitions,
        boolean atLimit,
        Balance balance,
        long limited,
        long stalled,
        @Nullable ResultLoss resultLoss,
        long awaitingBatch,
        long behindDead) {
    public static final JobCounts NONE = ofUnread(0);

    /** Returns the counts of a consumer that has never claimed, and has so many messages left to read. */
    public static JobCounts ofUnread(long messages) {
        return new JobCounts(0, 0, 0, 0, 0, 0, false, new Balance(messages, 0, 0, 0, 0, 0, messages), 0, 0, null, 0, 0);
    }

    /** Returns how many of the held jobs wait behind a dead or retrying job of their key. */
    public long heldByKey() {
        return held - awaitingBatch;
    }

    /** Returns whether jobs wait for a limit of the group, or of their key. */
    public boolean waitsForAnyLimit() {
        return atLimit || limited > 0;
    }

    public JobCounts waitingForLimit() {
        return new JobCounts(
                scheduled,
                held,
                dead,
                done,
                failed,
                hinderedPartitions,
                true,
                balance,
                limited,
                stalled,
                resultLoss,
                awaitingBatch,
                behindDead);
    }

    public JobCounts plus(JobCounts other) {
        return new JobCounts(
                scheduled + other.scheduled,
                held + other.held,
                dead + other.dead,
                done + other.done,
                failed + other.failed,
                hinderedPartitions + other.hinderedPartitions,
                atLimit || other.atLimit,
                balance.plus(other.balance),
                limited + other.limited,
                stalled + other.stalled,
                ResultLoss.later(resultLoss, other.resultLoss),
                awaitingBatch + other.awaitingBatch,
                behindDead + other.behindDead);
    }
}
