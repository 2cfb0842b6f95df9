// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims;

import io.keptlog.domain.claims.DeadLetterCopy;
import org.jspecify.annotations.Nullable;

/**
 * What a group knows of a message that it has not finished. Most jobs exist only as packed bytes in {@link JobPages}, so an object is valid until the next
 * change of its {@link Window}, and is told from another by its offset. Only the window writes it.
 */
final class Job {
    /** The key of a job that waits for no other. */
    static final long NO_KEY = 0;

    static final int KEY_BYTES = 7;
    /** In place of an offset. */
    static final long NONE = -1;
    /** In place of the mark of a claim, after an operator has retried the job. */
    static final int BY_OPERATOR = 1;

    final long offset;
    /** Whether the key, the size and the time of delivery are known. Until then the job cannot be claimed. */
    boolean read;
    /** A hash of {@link #KEY_BYTES}. Two keys with the same one are worked on in order, which does no harm. */
    long key;

    int payloadBytes;
    Phase phase = Phase.WAITING;
    int deliveries;
    /** Whether it must have its claim to itself. */
    boolean alone;
    /** The mark of its last claim; 0 if nobody has touched it. */
    int mark;
    /** The Unix time at which its pause or its schedule ends or has ended; 0 if it had none. */
    long dueMillis;
    /** Why it last failed; else empty. */
    String reason = "";
    /** Set from the move of a dead letter on. Such a job does not hold back the group's stored offset. */
    @Nullable
    DeadLetterCopy copy;

    /** The neighbours in the chain of its key. */
    long before = NONE;

    long after = NONE;
    // Only the first job of a chain that has others keeps these three.
    long last = NONE;
    /** Later jobs that are waiting or paused. */
    int followers;
    /** Of these, the ones that are not retrying themselves. */
    int untriedFollowers;

    Job(long offset) {
        this.offset = offset;
    }

    boolean isRetrying() {
        return phase == Phase.BACKOFF || (phase == Phase.WAITING && deliveries > 0);
    }

    boolean isUntried() {
        return phase == Phase.WAITING && deliveries == 0;
    }

    /** Whether the jobs behind it count as held. */
    boolean blocksItsKey() {
        return phase == Phase.DEAD || isRetrying();
    }
}
