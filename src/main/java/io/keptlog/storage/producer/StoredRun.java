// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.producer;

/**
 * Consecutive sequence numbers of a producer and the offsets of their messages. If the range of offsets is longer than the run, other
 * messages lie between them and the exact offsets are unknown. Sequence numbers are unsigned.
 *
 * @param nextSequence exclusive
 * @param endOffset exclusive
 * @param epoch the log's epoch when the last message was written
 */
public record StoredRun(long firstSequence, long nextSequence, long baseOffset, long endOffset, long epoch) {
    public StoredRun {
        if (Long.compareUnsigned(firstSequence, nextSequence) >= 0
                || baseOffset < 0
                || endOffset <= baseOffset
                || Long.compareUnsigned(endOffset - baseOffset, nextSequence - firstSequence) < 0) {
            throw new IllegalArgumentException("sequences " + Long.toUnsignedString(firstSequence) + " to "
                    + Long.toUnsignedString(nextSequence) + " at offsets " + baseOffset + " to " + endOffset);
        }
    }

    private boolean exact() {
        return endOffset - baseOffset == nextSequence - firstSequence;
    }

    /** The offset of this message, or the lowest possible one. */
    long baseOf(long sequence) {
        return exact() ? baseOffset + (sequence - firstSequence) : baseOffset;
    }

    /** The offset after this message, or the highest possible one. */
    long endOf(long sequence) {
        return exact() ? baseOffset + (sequence - firstSequence) + 1 : endOffset;
    }

    /** Whether the messages of the next run directly follow in the log, so that both runs can be joined exactly. */
    boolean adjoins(StoredRun next) {
        return exact() && endOffset == next.baseOffset && epoch == next.epoch;
    }

    /** Joins both runs. The result is exact only if they adjoin. */
    StoredRun and(StoredRun next) {
        return new StoredRun(firstSequence, next.nextSequence, baseOffset, next.endOffset, next.epoch);
    }
}
