// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service;

import io.keptlog.domain.ConsumerKey;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.Identifier;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.catalog.CatalogChange;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.catalog.TopicEntry.GroupEntry;
import io.keptlog.service.CatalogLookup.Missing;
import io.keptlog.storage.Catalog;
import io.keptlog.storage.OffsetStore;
import java.time.InstantSource;
import java.util.List;

/**
 * Consumer groups: create, read, delete. A call that returned is durable; one that threw changed nothing, unless the code is SYNC_FAILED. A
 * topic never reuses the id of a group, so a new group does not inherit offsets even if the server crashes between the deletion of a group
 * and that of its offsets.
 */
public final class GroupService {
    private final Catalog catalog;
    private final OffsetStore offsets;
    private final InstantSource clock;
    private final int groupsPerTopicMax;

    public GroupService(Catalog catalog, OffsetStore offsets, InstantSource clock, int groupsPerTopicMax) {
        this.groupsPerTopicMax = groupsPerTopicMax;
        this.catalog = catalog;
        this.offsets = offsets;
        this.clock = clock;
    }

    /** A consumer group as clients see it. It has no members: clients join over other transports than HTTP. */
    public record GroupView(int id, String name, int partitions) {
        private static GroupView of(TopicEntry topic, GroupEntry group) {
            return new GroupView(group.id(), group.name(), topic.partitions().size());
        }
    }

    /** Sorted by id. */
    public List<GroupView> list(Identifier stream, Identifier topic) {
        TopicEntry entry = CatalogLookup.topic(catalog.state(), stream, topic, Missing.SPECIFIC);
        return entry.groups().values().stream().map(g -> GroupView.of(entry, g)).toList();
    }

    public GroupView get(Identifier stream, Identifier topic, Identifier group) {
        TopicEntry entry = CatalogLookup.topic(catalog.state(), stream, topic, Missing.PLAIN);
        return GroupView.of(entry, CatalogLookup.group(entry, group, Missing.PLAIN));
    }

    public GroupView create(Identifier stream, Identifier topic, String name) {
        CatalogLookup.requireName(name, ErrorCode.INVALID_CONSUMER_GROUP_NAME);
        CatalogChange.GroupCreated created = catalog.change(state -> {
            TopicEntry entry = CatalogLookup.topic(state, stream, topic, Missing.SPECIFIC);
            if (entry.groups().values().stream().anyMatch(g -> g.name().equals(name))) {
                throw new KeptlogException(
                        ErrorCode.CONSUMER_GROUP_NAME_ALREADY_EXISTS,
                        "A consumer group named '" + name + "' already exists in this topic.",
                        "name");
            }
            if (entry.groups().size() >= groupsPerTopicMax) {
                throw new KeptlogException(
                        ErrorCode.BAD_REQUEST,
                        "A topic can have at most " + groupsPerTopicMax
                                + " consumer groups; delete one, or raise keptlog.max-groups-per-topic.");
            }
            var group = new GroupEntry(entry.nextGroupId(), Micros.now(clock), name);
            return new CatalogChange.GroupCreated(entry.streamId(), entry.id(), group);
        });
        return get(
                new Identifier.Numeric(created.streamId()),
                new Identifier.Numeric(created.topicId()),
                new Identifier.Numeric(created.group().id()));
    }

    /** Deletes the group and its offsets. */
    public void delete(Identifier stream, Identifier topic, Identifier group) {
        CatalogChange.GroupDeleted deleted = catalog.change(state -> {
            TopicEntry entry = CatalogLookup.topic(state, stream, topic, Missing.SPECIFIC);
            return new CatalogChange.GroupDeleted(
                    entry.streamId(),
                    entry.id(),
                    CatalogLookup.group(entry, group, Missing.SPECIFIC).id());
        });
        TopicEntry entry = catalog.state().findTopic(deleted.streamId(), deleted.topicId());
        if (entry != null) {
            offsets.forget(entry.specs(), new ConsumerKey(ConsumerKey.Kind.CONSUMER_GROUP, deleted.groupId()));
        }
    }
}
