// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage;

import com.fasterxml.jackson.annotation.JsonCreator;
import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.annotation.JsonPropertyOrder;
import io.keptlog.domain.catalog.SnsTopicEntry;
import io.keptlog.domain.catalog.StreamEntry;
import io.keptlog.domain.catalog.TopicEntry;
import java.util.Collections;
import java.util.Map;
import java.util.Objects;
import java.util.SortedMap;
import tools.jackson.databind.annotation.JsonDeserialize;
import tools.jackson.databind.annotation.JsonSerialize;
import tools.jackson.databind.util.StdConverter;

/** A stream in the catalog's JSON. SNS topics are left out until it has some, so that it stays as earlier formats have it. */
@JsonPropertyOrder({"id", "createdAtMicros", "name", "options", "nextTopicId", "topics"})
final class StoredStream {
    private final int id;
    private final long createdAtMicros;
    private final String name;
    private final Map<String, String> options;
    private final int nextTopicId;
    private final SortedMap<Integer, TopicEntry> topics;

    @JsonInclude(JsonInclude.Include.NON_EMPTY)
    private SortedMap<String, SnsTopicEntry> snsTopics = Collections.emptySortedMap();

    @JsonCreator
    StoredStream(
            int id,
            long createdAtMicros,
            String name,
            Map<String, String> options,
            int nextTopicId,
            SortedMap<Integer, TopicEntry> topics) {
        this.id = id;
        this.createdAtMicros = createdAtMicros;
        this.name = name;
        this.options = Map.copyOf(options);
        this.nextTopicId = nextTopicId;
        this.topics = Objects.requireNonNull(topics);
    }

    @JsonSerialize(converter = ToStored.class)
    @JsonDeserialize(converter = FromStored.class)
    interface Converted {}

    static final class ToStored extends StdConverter<StreamEntry, StoredStream> {
        @Override
        public StoredStream convert(StreamEntry stream) {
            var stored = new StoredStream(
                    stream.id(),
                    stream.createdAtMicros(),
                    stream.name(),
                    stream.options(),
                    stream.nextTopicId(),
                    stream.topics());
            stored.snsTopics = stream.snsTopics();
            return stored;
        }
    }

    static final class FromStored extends StdConverter<StoredStream, StreamEntry> {
        @Override
        public StreamEntry convert(StoredStream stored) {
            return new StreamEntry(
                    stored.id,
                    stored.createdAtMicros,
                    stored.name,
                    stored.options,
                    stored.nextTopicId,
                    stored.topics,
                    stored.snsTopics);
        }
    }
}
