// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims;

import io.keptlog.domain.claims.DeadLetterCopy;
import java.util.List;

/** One change of a {@link ClaimState}. It holds results, not differences, so applying it twice does no harm. */
sealed interface Change {
    /** These messages are acknowledged, passed as dead letters, or gone. */
    record Finished(OffsetRanges offsets) implements Change {}

    /**
     * The new condition of messages that were delivered or retried, and are not finished.
     *
     * @param phase waiting, running or dead; one that waits with a pause is paused
     * @param alone whether they come one to a claim
     * @param mark the {@link Claim#mark} of their last claim
     * @param delayMillis until they can be claimed
     * @param reason why they have failed; else empty
     */
    record Transition(
            OffsetRanges offsets, Phase phase, int deliveries, boolean alone, int mark, long delayMillis, String reason)
            implements Change {
        Phase resultingPhase() {
            return phase == Phase.WAITING && delayMillis > 0 ? Phase.BACKOFF : phase;
        }
    }

    /** A claim as it is now. If it is open, its lease begins when this change is applied. */
    record Claim(long token, int userId, long leaseMillis, OffsetRanges offsets, OffsetRanges released, Status status)
            implements Change {
        enum Status {
            ENDED,
            OPEN,
            /** Open, and nobody knows which of its messages the worker has begun. */
            PREFETCHED
        }

        boolean open() {
            return status != Status.ENDED;
        }

        /** The part of the token by which a message remembers its last claim. */
        int mark() {
            return (int) token;
        }

        Claim with(OffsetRanges newOffsets, OffsetRanges newReleased) {
            return new Claim(token, userId, leaseMillis, newOffsets, newReleased, status);
        }

        Claim ended() {
            return new Claim(token, userId, leaseMillis, offsets, released, Status.ENDED);
        }
    }

    /** The worker has given these messages of its claim up. */
    record Released(long token, OffsetRanges offsets) implements Change {}

    /** The claim holds no message any more. */
    record Ended(long token) implements Change {}

    /**
     * Synced before claims are answered that are not synced themselves: if the machine crashes, nobody has a longer lease than this.
     *
     * @param leaseMillis 0 if every claim is on record
     * @param bootId of the machine, or empty if that is unknown
     */
    record Guard(long leaseMillis, String bootId) implements Change {
        static final Guard NONE = new Guard(0, "");
    }

    record Counts(long deadLetters, int consecutiveDead, long lost) implements Change {}

    /** A change that only {@link io.keptlog.storage.Format#JOBS} has. Before that format is in use it is not stored, and a replay does without it. */
    sealed interface SinceJobsFormat extends Change {}

    /** A change that the log and the clock would lead to again. It is stored with the next other change, because that may depend on it. */
    sealed interface Derived extends SinceJobsFormat {}

    /** What the log says of some messages, as {@link JobCodec} packs it. */
    record Read(byte[] jobs) implements Derived {}

    /** The pauses and schedules up to this Unix time have ended. */
    record Due(long wallMillis) implements Derived {}

    /** From this offset on, the untouched jobs must be read again, and the group has this delay. */
    record Unread(long fromOffset, long delayMillis) implements Derived {}

    /** These dead letters were copied, in the order of their offsets. */
    record Moved(OffsetRanges offsets, List<DeadLetterCopy> copies) implements SinceJobsFormat {}

    record Totals(long done, long failed) implements SinceJobsFormat {}
}
