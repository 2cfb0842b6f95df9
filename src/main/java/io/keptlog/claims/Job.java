// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims;

import io.keptlog.domain.claims.DeadLetterCopy;
import io.keptlog.domain.claims.GroupOptions;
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

    /** After so many deliveries, a job goes behind the others, as in SQS. */
    private static final int FAILING_DELIVERIES = 3;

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

    Mark mark = Mark.UNTOUCHED;
    /** The Unix time at which its back-off, its schedule or the lease of its receive ends or has ended, or at which an operator has retried it; otherwise 0. */
    long dueMillis;
    /** The receiver. Valid only while it is {@link Phase#RECEIVED}. */
    int userId;

    Reason reason = Reason.NONE;
    /** Set from the move of a dead letter on. Such a job does not hold back the group's stored offset. */
    @Nullable
    DeadLetterCopy copy;
    /** The Unix time at which it last came back from there; 0 if it has not, or if that was not recorded. */
    long returnedMillis;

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

    /** Whether it comes alone because a lease has run out. The only other cause is an operator's retry of a single dead letter. */
    boolean isAloneAfterExpiry() {
        return alone && (mark.isDelivery() || reason.is(Reason.Cause.LEASE_EXPIRED));
    }

    /** Whether it becomes {@link Phase#WAITING} at {@link #dueMillis}. */
    boolean hasTimer() {
        return phase == Phase.BACKOFF || phase == Phase.SCHEDULED || phase == Phase.RECEIVED;
    }

    /** Whether it is a dead letter that a queue may own. */
    boolean isQueued(GroupOptions options) {
        return phase == Phase.MOVED && copy != null && copy.place().mayBeQueued(options);
    }

    boolean isRetrying() {
        return phase == Phase.BACKOFF || (phase == Phase.WAITING && deliveries > 0);
    }

    /** Whether it could take every claim if it always came first. A reply that cannot be sent does not count, so no limit would end that. */
    boolean isFailing() {
        return deliveries >= FAILING_DELIVERIES || reason.is(Reason.Cause.UNSENT);
    }

    boolean isUntried() {
        return phase == Phase.WAITING && deliveries == 0;
    }

    /** Whether the jobs behind it count as held. */
    boolean blocksItsKey() {
        return phase == Phase.DEAD || isRetrying();
    }
}
