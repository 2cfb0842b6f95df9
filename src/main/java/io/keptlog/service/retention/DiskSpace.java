// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.retention;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionRef;

/** The room that is left where messages are stored: in the data directory, or on the bookies. Thread-safe. */
@FunctionalInterface
public interface DiskSpace {
    /** A disk is short if less than this share of it is free, and it has room for less than {@link #ROOM_ENOUGH_BYTES}. */
    double FREE_SHARE_MIN = 0.1;

    long ROOM_ENOUGH_BYTES = 10L << 30;

    DiskSpace AMPLE = () -> false;

    /**
     * Returns how many more bytes a disk must have free to be no longer short, or 0 if it is not short.
     *
     * @param stopBytes the free space at which the disk stops taking writes
     */
    static long missingBytes(long sizeBytes, long freeBytes, long stopBytes) {
        return Math.max(
                0, Math.min((long) (FREE_SHARE_MIN * (double) sizeBytes), stopBytes + ROOM_ENOUGH_BYTES) - freeBytes);
    }

    boolean isShort();

    /** Returns how many bytes must leave a disk to end the shortage, or {@link Long#MAX_VALUE} if that is unknown. */
    default long missingBytes() {
        return isShort() ? Long.MAX_VALUE : 0;
    }

    /** Returns how many bytes must leave a disk because the partition's acknowledgements need them, which is usually 0. */
    default long missingBytesForAcknowledgements(PartitionRef partition) {
        return 0;
    }

    /** Returns the share of the partition's bytes that one disk has on average. */
    default double shareOf(PartitionRef partition) {
        return 1;
    }

    /** Returns false if the space of a deleted segment takes minutes to come back. */
    default boolean freesAtOnce() {
        return true;
    }

    /** Whether the rest is reserved for the writes that give space back. Makes no calls. */
    default boolean isFullFor(PartitionRef partition) {
        return false;
    }

    /**
     * Returns whether the little space that is left must be kept for claims and acknowledgements, so that results may not
     * take it. It does not wait.
     */
    default boolean isFullForResults(PartitionRef partition) {
        return isFullFor(partition);
    }

    /** Of the whole disk; {@link Long#MAX_VALUE} if there is no single one. */
    default long sizeBytes() {
        return Long.MAX_VALUE;
    }

    /** Frees the space that is set aside for deletions on a full disk, and returns whether there was any. */
    default boolean releaseReserve() {
        return false;
    }

    /** Runs a step that leads to free space. If the disk is too full even for that, repeats it with the reserve. */
    default void withReserve(Runnable step) {
        try {
            step.run();
        } catch (KeptlogException e) {
            if (e.code() != ErrorCode.NO_SPACE || !releaseReserve()) {
                throw e;
            }
            step.run();
        }
    }
}
