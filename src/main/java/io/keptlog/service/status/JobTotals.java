// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.status;

import io.keptlog.domain.Lag;
import io.keptlog.domain.catalog.TopicEntry.GroupEntry;
import io.keptlog.domain.catalog.TopicEntry.PartitionEntry;
import java.util.HashMap;
import java.util.Map;

/**
 * Turns the stored totals of groups into what they have done since the previous round. It compares each partition on
 * its own, so a partition that is added, moves or does not answer costs the others nothing. A restart, a reset or a
 * partition that moves to this broker adds nothing. For one thread.
 */
final class JobTotals {
    /**
     * Identifies a group in one partition, by values that never change. The partition's catalog entry would not do,
     * because it changes when the partition gets a result log.
     */
    private record Key(long incarnation, int groupId, long groupCreatedAtMicros) {}

    record Gain(long done, long failed) {
        static final Gain NONE = new Gain(0, 0);

        Gain plus(Gain other) {
            return new Gain(done + other.done, failed + other.failed);
        }
    }

    private Map<Key, Gain> previous = Map.of();
    private Map<Key, Gain> present = new HashMap<>();

    /**
     * @param lag of the group in this partition
     * @param newSinceMicros a group or a partition that was created since then is counted from its first job
     */
    Gain since(GroupEntry group, PartitionEntry partition, Lag lag, long newSinceMicros) {
        var key = new Key(partition.incarnation(), group.id(), group.createdAtMicros());
        boolean isNew = Math.max(group.createdAtMicros(), partition.createdAtMicros()) >= newSinceMicros;
        Gain before = previous.getOrDefault(key, isNew ? Gain.NONE : null);
        Gain now = lag.complete() ? new Gain(lag.jobs().done(), lag.jobs().failed()) : before;
        if (now == null) {
            return Gain.NONE;
        }
        present.put(key, now);
        return before == null
                ? Gain.NONE
                : new Gain(Math.max(0, now.done - before.done), Math.max(0, now.failed - before.failed));
    }

    void endRound() {
        previous = present;
        present = new HashMap<>();
    }
}
