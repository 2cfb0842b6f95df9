// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage;

import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.annotation.JsonPropertyOrder;
import io.keptlog.domain.catalog.InboxEntry;
import io.keptlog.domain.catalog.ScheduleEntry;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.catalog.TopicEntry.GroupEntry;
import io.keptlog.domain.catalog.TopicEntry.PartitionEntry;
import io.keptlog.domain.catalog.TopicEntry.TopicOptions;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.annotation.JsonDeserialize;
import tools.jackson.databind.annotation.JsonSerialize;
import tools.jackson.databind.util.StdConverter;

/** A topic in the catalog's JSON. Inboxes and schedules are left out until it has some, so that it stays as earlier formats have it. */
@JsonInclude(JsonInclude.Include.NON_NULL)
@JsonPropertyOrder({"streamId", "id", "createdAtMicros", "name", "options", "partitions", "nextGroupId", "groups"})
final class StoredTopic {
    private @Nullable Integer streamId;
    private @Nullable Integer id;
    private @Nullable Long createdAtMicros;
    private @Nullable String name;
    private @Nullable TopicOptions options;
    private @Nullable List<PartitionEntry> partitions;
    private @Nullable Integer nextGroupId;
    private @Nullable SortedMap<Integer, GroupEntry> groups;
    private @Nullable SortedMap<String, InboxEntry> inboxes;
    private @Nullable SortedMap<String, ScheduleEntry> schedules;

    @JsonSerialize(converter = ToStored.class)
    @JsonDeserialize(converter = FromStored.class)
    interface Converted {}

    static final class ToStored extends StdConverter<TopicEntry, StoredTopic> {
        @Override
        public StoredTopic convert(TopicEntry topic) {
            var stored = new StoredTopic();
            stored.streamId = topic.streamId();
            stored.id = topic.id();
            stored.createdAtMicros = topic.createdAtMicros();
            stored.name = topic.name();
            stored.options = topic.options();
            stored.partitions = topic.partitions();
            stored.nextGroupId = topic.nextGroupId();
            stored.groups = topic.groups();
            stored.inboxes = topic.inboxes().isEmpty() ? null : topic.inboxes();
            stored.schedules = topic.schedules().isEmpty() ? null : topic.schedules();
            return stored;
        }
    }

    static final class FromStored extends StdConverter<StoredTopic, TopicEntry> {
        @Override
        public TopicEntry convert(StoredTopic stored) {
            return new TopicEntry(
                    required(stored.streamId, "streamId"),
                    required(stored.id, "id"),
                    required(stored.createdAtMicros, "createdAtMicros"),
                    required(stored.name, "name"),
                    required(stored.options, "options"),
                    required(stored.partitions, "partitions"),
                    required(stored.nextGroupId, "nextGroupId"),
                    required(stored.groups, "groups"),
                    stored.inboxes == null ? new TreeMap<>() : stored.inboxes,
                    stored.schedules == null ? new TreeMap<>() : stored.schedules);
        }

        private static <T> T required(@Nullable T value, String member) {
            if (value == null) {
                throw new IllegalArgumentException("a topic lacks " + member);
            }
            return value;
        }
    }
}
