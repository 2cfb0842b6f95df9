// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage;

import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.annotation.JsonPropertyOrder;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.catalog.TopicEntry.PartitionEntry;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.annotation.JsonDeserialize;
import tools.jackson.databind.annotation.JsonSerialize;
import tools.jackson.databind.util.StdConverter;

/** A partition in the catalog's JSON. The hidden logs are left out until it has some, so that it stays as earlier formats have it. */
@JsonInclude(JsonInclude.Include.NON_NULL)
@JsonPropertyOrder({"id", "createdAtMicros", "incarnation"})
final class StoredPartition {
    private @Nullable Integer id;
    private @Nullable Long createdAtMicros;
    private @Nullable Long incarnation;
    private @Nullable Long carryIncarnation;
    private @Nullable List<TopicEntry.ResultLogEntry> resultLogs;

    @JsonSerialize(converter = ToStored.class)
    @JsonDeserialize(converter = FromStored.class)
    interface Converted {}

    static final class ToStored extends StdConverter<PartitionEntry, StoredPartition> {
        @Override
        public StoredPartition convert(PartitionEntry partition) {
            var stored = new StoredPartition();
            stored.id = partition.id();
            stored.createdAtMicros = partition.createdAtMicros();
            stored.incarnation = partition.incarnation();
            stored.carryIncarnation = partition.hasCarryLog() ? Long.valueOf(partition.carryIncarnation()) : null;
            stored.resultLogs = partition.resultLogs().isEmpty() ? null : partition.resultLogs();
            return stored;
        }
    }

    static final class FromStored extends StdConverter<StoredPartition, PartitionEntry> {
        @Override
        public PartitionEntry convert(StoredPartition stored) {
            if (stored.id == null || stored.createdAtMicros == null || stored.incarnation == null) {
                throw new IllegalArgumentException("a partition lacks its id, its time of creation or its incarnation");
            }
            return new PartitionEntry(
                    stored.id,
                    stored.createdAtMicros,
                    stored.incarnation,
                    Objects.requireNonNullElse(stored.carryIncarnation, 0L),
                    Objects.requireNonNullElse(stored.resultLogs, List.of()));
        }
    }
}
