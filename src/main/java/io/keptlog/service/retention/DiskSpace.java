// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.retention;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionRef;

/** The room that is left where messages are stored: in the data directory, or on the bookies. Thread-safe. */
@FunctionalInterface
public interface DiskSpace {
    /** A disk is short if less than this share of it is free. Bookies stop taking writes at half of this share. */
    double FREE_SHARE_MIN = 0.1;

    DiskSpace AMPLE = () -> false;

    boolean isShort();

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
