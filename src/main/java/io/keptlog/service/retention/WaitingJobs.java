// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.retention;

import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.catalog.TopicEntry.GroupEntry;
import io.keptlog.storage.PartitionLog;
import org.jspecify.annotations.Nullable;

/** What retention asks about the jobs in the segments that it wants. Every call may throw a KeptlogException; then nothing may be deleted. */
public interface WaitingJobs {
    /**
     * The first message that a claiming group needs and that cannot be carried.
     *
     * @param fromOffset the group needs no earlier one where it is
     * @return {@code endOffset} if there is none before that
     */
    long backlogStart(PartitionLog log, GroupEntry group, long fromOffset, long endOffset);

    /** The offset of a claiming group's oldest job, which may have been carried; {@code endOffset} if it has none before that. */
    long oldestJob(PartitionLog log, GroupEntry group, long endOffset);

    /**
     * Carries the waiting jobs, the jobs whose results are kept, and the events that are not due yet, out of the first segments.
     *
     * @param endOffset that of a sealed segment
     * @param awaitsArchive whether the segments must stay until the archive has what was carried
     */
    Cleared carry(PartitionLog log, long endOffset, boolean awaitsArchive);

    /**
     * @param endOffset nothing is lost if the segments before it are deleted
     * @param moreSoon whether another call in a moment will get further
     * @param failure why it has got no further, if something went wrong
     */
    record Cleared(
            long endOffset, boolean moreSoon, @Nullable KeptlogException failure) {}

    /**
     * Returns the stored size of what was carried out of the topic. Of a partition with results, it includes only the
     * waiting jobs, as of the last count. Only the server that owns the carry log counts those.
     */
    long carriedBytes(TopicEntry topic);

    /**
     * Returns the stored size of the carried messages that stay only because their jobs have results, as of the last
     * count. Only the server that owns the carry log counts them, and the others return 0.
     */
    long bytesForResults(PartitionSpec partition);

    /** Who needs the oldest carried message; null if there is none. */
    @Nullable
    Holder oldestCarried(TopicEntry topic);
}
