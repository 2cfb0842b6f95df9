// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.groups;

import io.keptlog.domain.Identifier;
import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.domain.catalog.StreamEntry;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.catalog.TopicEntry.GroupEntry;
import io.keptlog.domain.claims.QueueEntry;
import io.keptlog.service.groups.ClaimService.GroupName;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** A group that has the option {@code queue}, as the catalog had it when it was looked up. */
public record Queue(TopicEntry topic, GroupEntry group, QueueEntry entry) {
    public static @Nullable Queue find(CatalogState state, int streamId, String name) {
        StreamEntry stream = state.streams().get(streamId);
        StreamEntry.QueueGroup found = stream == null ? null : stream.queues().get(name);
        return found == null ? null : of(found);
    }

    /** Sorted by name. */
    public static List<Queue> all(CatalogState state, int streamId) {
        StreamEntry stream = state.streams().get(streamId);
        return stream == null
                ? List.of()
                : stream.queues().values().stream().map(Queue::of).toList();
    }

    /** The queue on this topic that a group has named for its dead letters; null if it has named none of them. */
    public static @Nullable Queue forDeadLetters(GroupEntry source, TopicEntry topic) {
        QueueEntry policy = source.options().queue();
        for (GroupEntry group : topic.groups().values()) {
            QueueEntry entry = group.options().queue();
            if (entry != null && policy != null && policy.redrivesTo(entry.name())) {
                return new Queue(topic, group, entry);
            }
        }
        return null;
    }

    private static Queue of(StreamEntry.QueueGroup found) {
        return new Queue(found.topic(), found.group(), found.entry());
    }

    /** Whether the topic was made for this queue. Such a queue's group has the topic's name, or is its first one if the topic was renamed. */
    public boolean ownsTopic() {
        int ownerId = topic.groups().values().stream()
                .filter(one -> one.name().equals(topic.name()))
                .mapToInt(GroupEntry::id)
                .findAny()
                .orElse(0);
        return topic.options().isMadeForQueue() && group.id() == ownerId;
    }

    public GroupName groupName() {
        return new GroupName(
                new Identifier.Numeric(topic.streamId()),
                new Identifier.Numeric(topic.id()),
                new Identifier.Numeric(group.id()));
    }
}
