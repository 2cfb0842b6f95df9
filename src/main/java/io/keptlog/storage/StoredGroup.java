// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.keptlog.domain.catalog.TopicEntry.GroupEntry;
import io.keptlog.domain.claims.GroupOptions;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.annotation.JsonDeserialize;
import tools.jackson.databind.annotation.JsonSerialize;
import tools.jackson.databind.util.StdConverter;

/** A group in the catalog's JSON. Options and claims are left out until the group has them, so that it stays as earlier formats have it. */
@JsonInclude(JsonInclude.Include.NON_NULL)
final class StoredGroup {
    private @Nullable Integer id;
    private @Nullable Long createdAtMicros;
    private @Nullable String name;
    private @Nullable GroupOptions options;
    private @Nullable Boolean claimed;

    @JsonSerialize(converter = Write.class)
    @JsonDeserialize(converter = Read.class)
    interface Converted {}

    static final class Write extends StdConverter<GroupEntry, StoredGroup> {
        @Override
        public StoredGroup convert(GroupEntry group) {
            var stored = new StoredGroup();
            stored.id = group.id();
            stored.createdAtMicros = group.createdAtMicros();
            stored.name = group.name();
            stored.options = group.options().equals(GroupOptions.DEFAULT) ? null : group.options();
            stored.claimed = group.claimed() ? true : null;
            return stored;
        }
    }

    static final class Read extends StdConverter<StoredGroup, GroupEntry> {
        @Override
        public GroupEntry convert(StoredGroup stored) {
            if (stored.id == null || stored.createdAtMicros == null || stored.name == null) {
                throw new IllegalArgumentException("a group lacks its id, its time of creation or its name");
            }
            return new GroupEntry(
                    stored.id,
                    stored.createdAtMicros,
                    stored.name,
                    Objects.requireNonNullElse(stored.options, GroupOptions.DEFAULT),
                    Objects.requireNonNullElse(stored.claimed, false));
        }
    }
}
