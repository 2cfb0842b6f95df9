// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims;

import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.catalog.TopicEntry.GroupEntry;
import io.keptlog.domain.claims.Progress.DeadLetter;
import io.keptlog.storage.PartitionLog;
import java.util.List;

/** What a group does outside its partition. Both calls may wait for a disk or for other brokers, and are repeated after a failure. */
public interface GroupActions {
    /**
     * Copies the first of these messages, at least one, to the group's dead letter topic. The copies are persisted when this returns.
     *
     * @return how many were copied
     * @throws io.keptlog.domain.KeptlogException its reason is shown to the group's operator
     */
    int copyDeadLetters(TopicEntry topic, GroupEntry group, PartitionLog source, List<DeadLetter> letters);

    void pause(TopicEntry topic, GroupEntry group, String reason);
}
