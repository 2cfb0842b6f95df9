// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.keptlog.domain.catalog.TopicEntry.GroupEntry;
import io.keptlog.domain.claims.GroupOptions;
import io.keptlog.domain.claims.StartOffset;
import java.lang.reflect.RecordComponent;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.annotation.JsonDeserialize;
import tools.jackson.databind.annotation.JsonSerialize;
import tools.jackson.databind.node.ObjectNode;
import tools.jackson.databind.util.StdConverter;

/** A group in the catalog's JSON. Options and claims are left out until the group has them, so that it stays as earlier formats have it. */
@JsonInclude(JsonInclude.Include.NON_NULL)
final class StoredGroup {
    /** The components of {@link GroupOptions} behind {@code explicit}, which earlier formats do not have. They are left out while they have their default. */
    private static final List<String> LATER_OPTIONS = Stream.of(GroupOptions.class.getRecordComponents())
            .map(RecordComponent::getName)
            .dropWhile(name -> !name.equals("explicit"))
            .skip(1)
            .toList();

    private static final ObjectNode DEFAULTS = CatalogJson.Mapper.MAPPER.valueToTree(GroupOptions.DEFAULT);

    private @Nullable Integer id;
    private @Nullable Long createdAtMicros;
    private @Nullable String name;
    private @Nullable ObjectNode options;
    private @Nullable Boolean claimed;
    private @Nullable List<StartOffset> starts;

    @JsonSerialize(converter = ToStored.class)
    @JsonDeserialize(converter = FromStored.class)
    interface Converted {}

    private static ObjectNode write(GroupOptions options) {
        ObjectNode json = CatalogJson.Mapper.MAPPER.valueToTree(options);
        return json.without(LATER_OPTIONS.stream()
                .filter(name -> json.get(name).equals(DEFAULTS.get(name)))
                .toList());
    }

    private static GroupOptions read(ObjectNode json) {
        LATER_OPTIONS.forEach(name -> json.putIfAbsent(name, DEFAULTS.get(name)));
        return CatalogJson.Mapper.MAPPER.treeToValue(json, GroupOptions.class);
    }

    static final class ToStored extends StdConverter<GroupEntry, StoredGroup> {
        @Override
        public StoredGroup convert(GroupEntry group) {
            var stored = new StoredGroup();
            stored.id = group.id();
            stored.createdAtMicros = group.createdAtMicros();
            stored.name = group.name();
            stored.options = group.options().equals(GroupOptions.DEFAULT) ? null : write(group.options());
            stored.claimed = group.claimed() ? true : null;
            stored.starts = group.starts();
            return stored;
        }
    }

    static final class FromStored extends StdConverter<StoredGroup, GroupEntry> {
        @Override
        public GroupEntry convert(StoredGroup stored) {
            if (stored.id == null || stored.createdAtMicros == null || stored.name == null) {
                throw new IllegalArgumentException("a group lacks its id, its time of creation or its name");
            }
            return new GroupEntry(
                    stored.id,
                    stored.createdAtMicros,
                    stored.name,
                    stored.options == null ? GroupOptions.DEFAULT : read(stored.options),
                    Objects.requireNonNullElse(stored.claimed, false),
                    stored.starts);
        }
    }
}
