// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage;

import io.keptlog.domain.ArchiveStatus;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.Durability.AtRisk;
import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.PartitionSpec;
import org.jspecify.annotations.Nullable;

/** The second place of a server or a cluster, as the services see it. Thread-safe. */
public interface Archive {
    /** False on a broker while its cluster has no archive. The other methods then mean nothing. */
    default boolean exists() {
        return true;
    }

    /** Everything before this offset is in a commit that the store has confirmed, or was deleted. 0 while the archive has not been read. */
    long archivedEnd(PartitionRef ref, long incarnation);

    /**
     * Waits until {@link #archivedEnd} reaches the end of these messages.
     *
     * @return false at the deadline, or as soon as it is clear that it will not: the server stops, or they were deleted first
     */
    boolean await(PartitionRef ref, long incarnation, long fromOffset, long endOffset, Deadline deadline);

    /**
     * The same for messages that were stored in this epoch. If bookies lose the end of a log, its offsets are used again, and the archive has other messages
     * there until it notices.
     */
    default boolean await(
            PartitionRef ref, long incarnation, long epoch, long fromOffset, long endOffset, Deadline deadline) {
        return await(ref, incarnation, fromOffset, endOffset, deadline);
    }

    /**
     * Call before an append. While {@code archived} writes are in use, waits until the next commit has room for so many more bytes of this topic.
     *
     * @return null at the deadline
     */
    @Nullable
    Admission admit(PartitionRef ref, long bytes, Deadline deadline);

    /** Room in the next commit. */
    interface Admission {
        Admission FREE = () -> {};

        /** Call at most once, if nothing was stored. */
        void giveBack();
    }

    /** The messages of a partition that are not in the archive. */
    AtRisk behind(PartitionLog log);

    /** Retention may delete the messages before this offset: those that are archived, or all of them when the disk is nearly full. */
    long deletableEnd(PartitionSpec partition);

    /** Whether the disk of the data directory, or that of a bookie, is so full that retention no longer waits. */
    boolean isDiskNearlyFull();

    ArchiveStatus status();
}
