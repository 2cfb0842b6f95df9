// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.status;

import io.keptlog.domain.Lag;
import io.keptlog.domain.catalog.TopicEntry.GroupEntry;
import io.keptlog.domain.catalog.TopicEntry.PartitionEntry;
import io.keptlog.domain.claims.JobCounts;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Turns the stored totals of groups into what they have done since the previous round. A restart, a reset or a partition that moves to this broker adds
 * nothing. For one thread.
 */
final class JobTotals {
    private record Key(GroupId group, List<PartitionEntry> partitions) {}

    private record GroupId(int id, long createdAtMicros) {}

    record Gain(long done, long failed) {
        static final Gain NONE = new Gain(0, 0);
    }

    private Map<Key, JobCounts> previous = Map.of();
    private Map<Key, JobCounts> present = new HashMap<>();

    /**
     * @param lag of the group in these partitions
     * @param isNew whether the group was created after the previous round
     */
    Gain since(GroupEntry group, List<PartitionEntry> partitions, Lag lag, boolean isNew) {
        var key = new Key(new GroupId(group.id(), group.createdAtMicros()), partitions);
        JobCounts before = previous.getOrDefault(key, isNew ? JobCounts.NONE : null);
        JobCounts now = lag.complete() ? lag.jobs() : before;
        if (now == null) {
            return Gain.NONE;
        }
        present.put(key, now);
        return before == null
                ? Gain.NONE
                : new Gain(Math.max(0, now.done() - before.done()), Math.max(0, now.failed() - before.failed()));
    }

    void endRound() {
        previous = present;
        present = new HashMap<>();
    }
}
