// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims;

import io.keptlog.domain.claims.DeadLetterCopy;
import org.jspecify.annotations.Nullable;

/**
 * One message that a group has not finished, with its phase, its count of deliveries and its place among the jobs of its key. It has no payload. Most jobs exist
 * only as packed bytes in {@link JobPages}, so an object is valid only until the next change of its {@link Window}; compare jobs by offset. Only the window
 * writes the fields.
 */
final class Job {
    /** The key of a job that waits for no other. */
    static final long NO_KEY = 0;

    static final int KEY_BYTES = 7;
    /** Stands for no offset. */
    static final long NONE = -1;
    /** In place of the mark of a claim, after an operator has retried the job. */
    static final int BY_OPERATOR = 1;

    static final String LEASE_RAN_OUT = "the lease ran out";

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
    /** The {@link Change.Claim#mark} of its last claim, or the mark of its last receive; 0 if it was never delivered or retried. */
    int mark;
    /** The Unix time at which its back-off, its schedule or its {@link #hasOwnLease own lease} ends or has ended; 0 if it had none. */
    long dueMillis;
    /** Who has received it. Valid only while it has its own lease. */
    int userId;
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
    /** Later jobs that are waiting or in back-off. */
    int followers;
    /** Of these, the ones that are not retrying themselves. */
    int untriedFollowers;

    Job(long offset) {
        this.offset = offset;
    }

    /** Whether a claim or a receive may use this number as its mark. */
    static boolean isMark(int number) {
        return number != 0 && number != BY_OPERATOR;
    }

    /** Whether it was received from a queue and is in flight. The lease of a claimed job is in the {@link ClaimTable} instead. */
    boolean hasOwnLease() {
        return phase == Phase.RUNNING && dueMillis != 0;
    }

    /** Whether it becomes {@link Phase#WAITING} at {@link #dueMillis}. */
    boolean hasTimer() {
        return phase == Phase.BACKOFF || phase == Phase.SCHEDULED || hasOwnLease();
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
