// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims.steps;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.catalog.TopicEntry.GroupEntry;
import io.keptlog.domain.claims.GroupOptions;
import io.keptlog.storage.Catalog;
import io.keptlog.storage.PartitionLog;
import org.jspecify.annotations.Nullable;

/** Identifies one consumer group in one partition, and looks up its current entries in the catalog. */
public record GroupPartition(PartitionLog log, int groupId, Catalog catalog) {
    /**
     * The catalog's entries for the group and its topic at one moment.
     *
     * @param lacksDeadLetterQueue whether the group is an SQS queue whose dead letter topic was deleted. As in SQS, its
     *     failing messages are then redelivered without a limit
     */
    public record Group(TopicEntry topic, GroupEntry entry, boolean lacksDeadLetterQueue) {
        /** Returns the options that are in effect. Deliveries are unlimited if the dead letter queue is missing. */
        public GroupOptions options() {
            return lacksDeadLetterQueue ? entry.options().withUnlimitedDeliveries() : entry.options();
        }
    }

    public PartitionRef ref() {
        return log.spec().ref();
    }

    /**
     * Looks the group up in the catalog. Returns null if the group was deleted, or its partition was deleted or purged.
     */
    public @Nullable Group find() {
        return findIn(catalog.state());
    }

    /**
     * @throws KeptlogException PARTITION_NOT_FOUND if even the latest catalog does not have the group or the partition
     */
    public Group require() {
        Group group = find();
        if (group == null) {
            group = findIn(catalog.latest());
        }
        if (group == null) {
            throw new KeptlogException(
                    ErrorCode.PARTITION_NOT_FOUND, "The group was deleted, or its partition was deleted or purged.");
        }
        return group;
    }

    private @Nullable Group findIn(CatalogState state) {
        TopicEntry topic = state.findTopic(ref().streamId(), ref().topicId());
        boolean samePartition = topic != null
                && ref().partitionId() < topic.partitions().size()
                && topic.partitions().get(ref().partitionId()).incarnation()
                        == log.spec().incarnation();
        GroupEntry entry = topic != null && samePartition ? topic.groups().get(groupId) : null;
        return topic == null || entry == null
                ? null
                : new Group(topic, entry, lacksDeadLetterQueue(state, entry.options()));
    }

    private boolean lacksDeadLetterQueue(CatalogState state, GroupOptions options) {
        GroupOptions.DeadLetterTopic named = options.deadLetterTopic();
        if (named == null || options.queue() == null) {
            return false;
        }
        TopicEntry target = state.findTopic(ref().streamId(), named.topicId());
        return target == null || target.createdAtMicros() != named.topicCreatedAtMicros();
    }

    public boolean hasCarryLog(CatalogState state) {
        return state.findCarryLog(log.spec()) != null;
    }

    public ClaimMemory.Owner memoryOwner() {
        return new ClaimMemory.Owner(ref().streamId(), ref().topicId(), groupId);
    }

    /** Names the partition and the group for log lines. */
    @Override
    public String toString() {
        return "partition=" + ref() + " group=" + groupId;
    }
}
