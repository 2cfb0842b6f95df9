// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims.steps;

import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.catalog.TopicEntry.GroupEntry;
import io.keptlog.domain.claims.DeadLetterCopy;
import io.keptlog.domain.claims.Progress.DeadLetter;
import io.keptlog.storage.PartitionLog;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * The operations that a group needs on its dead letter topic. Like the calls of {@link GroupActions}, each call may
 * wait for a disk or for other brokers.
 */
public interface DeadLetterActions {
    /**
     * Copies dead letters to the group's dead letter topic. It takes them from the start of the list, and may stop
     * early, but handles at least one. The copies are persisted when this returns.
     *
     * @return one element for each letter that was handled: its copy, or empty if its message no longer exists
     * @throws io.keptlog.domain.KeptlogException if copying fails. The reason is shown to the group's operator
     */
    List<Optional<DeadLetterCopy>> copyDeadLetters(
            TopicEntry topic, GroupEntry group, PartitionLog source, List<DeadLetter> letters);

    /**
     * Returns the offset of the oldest message in this partition of a dead letter topic, or {@link Long#MAX_VALUE} if
     * the partition was deleted or purged.
     */
    long firstKeptCopy(int streamId, DeadLetterCopy.Partition place);

    LetterOwner ownerOf(int streamId, GroupEntry source, DeadLetterCopy.Partition place);

    /**
     * Checks whether the copies of the group's dead letters are still in a partition of the dead letter topic.
     *
     * @param originals maps the offset of each copy to the offset of its original job
     * @return the state of each copy, keyed by the copy's offset
     */
    Map<Long, CopyState> findCopies(
            PartitionSpec source, GroupEntry group, PartitionSpec place, Map<Long, Long> originals);
}
