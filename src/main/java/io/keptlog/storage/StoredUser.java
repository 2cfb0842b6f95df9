// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage;

import io.keptlog.domain.catalog.AccessKeyEntry;
import io.keptlog.domain.catalog.Identity;
import io.keptlog.domain.catalog.UserEntry;
import io.keptlog.domain.catalog.UserEntry.TokenEntry;
import java.util.List;
import java.util.SortedMap;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.annotation.JsonDeserialize;
import tools.jackson.databind.annotation.JsonSerialize;
import tools.jackson.databind.util.StdConverter;

/** A user in the catalog's JSON, where one member holds both sets of {@link StoredPermissions permissions}. */
record StoredUser(
        int id,
        long createdAtMicros,
        String username,
        String passwordHash,
        boolean active,
        int generation,
        @Nullable String keptSession,
        JsonNode permissions,
        SortedMap<String, TokenEntry> tokens,
        SortedMap<String, AccessKeyEntry> accessKeys,
        List<Identity> identities) {
    @JsonSerialize(converter = ToStored.class)
    @JsonDeserialize(converter = FromStored.class)
    interface Converted {}

    static final class ToStored extends StdConverter<UserEntry, StoredUser> {
        @Override
        public StoredUser convert(UserEntry user) {
            return new StoredUser(
                    user.id(),
                    user.createdAtMicros(),
                    user.username(),
                    user.passwordHash(),
                    user.active(),
                    user.generation(),
                    user.keptSession(),
                    new StoredPermissions(user.permissions(), user.permissionsBeforeUpgrade()).encode(),
                    user.tokens(),
                    user.accessKeys(),
                    user.identities());
        }
    }

    static final class FromStored extends StdConverter<StoredUser, UserEntry> {
        @Override
        public UserEntry convert(StoredUser stored) {
            StoredPermissions granted = StoredPermissions.decode(stored.permissions);
            return new UserEntry(
                    stored.id,
                    stored.createdAtMicros,
                    stored.username,
                    stored.passwordHash,
                    stored.active,
                    stored.generation,
                    stored.keptSession,
                    granted.permissions(),
                    stored.tokens,
                    stored.accessKeys,
                    stored.identities,
                    granted.beforeUpgrade());
        }
    }
}
