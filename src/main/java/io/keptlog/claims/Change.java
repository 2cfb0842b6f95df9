// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims;

/** One change of a {@link ClaimState}. It holds results, not differences, so applying it twice does no harm. */
sealed interface Change {
    /** These messages are acknowledged, passed as dead letters, or gone. */
    record Finished(OffsetRuns offsets) implements Change {}

    /**
     * The new condition of messages that were delivered and are not finished.
     *
     * @param alone whether they come one to a claim
     * @param claim the {@link Claim#mark} of their last claim
     * @param pauseMillis until they can be claimed
     * @param reason why they are dead letters; else empty
     */
    record Marked(
            OffsetRuns offsets,
            Message.Phase phase,
            int deliveries,
            boolean alone,
            int claim,
            long pauseMillis,
            String reason)
            implements Change {}

    /** A claim as it is now. If it is open, its lease begins when this change is applied. */
    record Claim(long token, int userId, long leaseMillis, OffsetRuns offsets, OffsetRuns released, boolean open)
            implements Change {
        /** The part of the token by which a message remembers its last claim. */
        int mark() {
            return (int) token;
        }

        Claim with(OffsetRuns newOffsets, OffsetRuns newReleased) {
            return new Claim(token, userId, leaseMillis, newOffsets, newReleased, open);
        }

        Claim ended() {
            return new Claim(token, userId, leaseMillis, offsets, released, false);
        }
    }

    /** The worker has given these messages of its claim up. */
    record Released(long token, OffsetRuns offsets) implements Change {}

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

    record Counts(long deadLetters, int deadInARow, long lost) implements Change {}
}
