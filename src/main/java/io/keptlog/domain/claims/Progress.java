// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain.claims;

import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The lag of a group in one partition, and the number of its jobs in each state.
 *
 * @param nextOffset the oldest message that is not acknowledged; the stored offset is one less
 * @param lag messages that can be read, are due and are not acknowledged
 * @param retrying messages that have failed and will come again
 * @param deadLetters since the group's offset was last set or deleted
 * @param lost messages that were deleted or damaged before the group had finished them, in the same time
 * @param blocked dead letters that are still in the partition; {@code blockedMessages} has the oldest of them
 * @param blockingKeys the messages behind which most others wait
 * @param hindrance why the group hands out no new messages here, or cannot move its dead letters; null if nothing hinders it
 * @param oldestDue the oldest message of the lag, or an offset behind the log
 * @param delayed whether messages wait for the group's delay, and not for a later time of their own
 * @param limitedKeys the keys at their limit with the most waiting jobs, each as its oldest job
 */
public record Progress(
        long nextOffset,
        long lag,
        int openClaims,
        int claimed,
        int retrying,
        long deadLetters,
        long lost,
        int blocked,
        List<DeadLetter> blockedMessages,
        List<Blocking> blockingKeys,
        @Nullable String hindrance,
        JobCounts jobs,
        long oldestDue,
        boolean delayed,
        Backlog backlog,
        List<Blocking> limitedKeys) {

    /**
     * @param copy null unless it was moved and retried before
     * @param mark of its last delivery, which tells this death from the job's others
     */
    public record DeadLetter(
            long offset,
            int deliveries,
            String reason,
            @Nullable DeadLetterCopy copy,
            int mark) {}

    /** @param waiting later messages of the same key, as far as the group has looked ahead */
    public record Blocking(long offset, int waiting) {}

    /**
     * The jobs that wait for a worker. The time and the offsets are {@link Long#MAX_VALUE} if there is no such job.
     *
     * @param dueRetries retrying jobs whose pause is over
     * @param dueMillis the earliest Unix time at which one of them was retried, or its pause, schedule or lease has ended
     * @param firstOffset of those that have no such time, and have waited since their message was due. It may lie behind the log
     * @param untouchedOffset the first of those that no worker has had, which is older if the message at {@code firstOffset} was scheduled
     * @param holderOffset the oldest retrying job behind which other jobs of its key wait; null if there is none
     */
    public record Backlog(
            int dueRetries,
            long dueMillis,
            long firstOffset,
            long untouchedOffset,
            @Nullable Long holderOffset) {}
}
