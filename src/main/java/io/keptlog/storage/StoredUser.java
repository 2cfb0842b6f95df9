// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage;

import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.annotation.JsonPropertyOrder;
import io.keptlog.domain.catalog.AccessKeyEntry;
import io.keptlog.domain.catalog.Identity;
import io.keptlog.domain.catalog.UserEntry;
import io.keptlog.domain.catalog.UserEntry.TokenEntry;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.annotation.JsonDeserialize;
import tools.jackson.databind.annotation.JsonSerialize;
import tools.jackson.databind.util.StdConverter;

/** A user in the catalog's JSON. Access keys and identities are left out until the user has some, so that it stays as earlier formats have it. */
@JsonPropertyOrder({
    "id",
    "createdAtMicros",
    "username",
    "passwordHash",
    "active",
    "generation",
    "keptSession",
    "permissions",
    "tokens"
})
final class StoredUser {
    private @Nullable Integer id;
    private @Nullable Long createdAtMicros;
    private @Nullable String username;
    private @Nullable String passwordHash;
    private @Nullable Boolean active;
    private @Nullable Integer generation;
    private @Nullable String keptSession;
    private @Nullable JsonNode permissions;
    private @Nullable SortedMap<String, TokenEntry> tokens;

    @JsonInclude(JsonInclude.Include.NON_NULL)
    private @Nullable SortedMap<String, AccessKeyEntry> accessKeys;

    @JsonInclude(JsonInclude.Include.NON_NULL)
    private @Nullable List<Identity> identities;

    @JsonSerialize(converter = ToStored.class)
    @JsonDeserialize(converter = FromStored.class)
    interface Converted {}

    static final class ToStored extends StdConverter<UserEntry, StoredUser> {
        @Override
        public StoredUser convert(UserEntry user) {
            var stored = new StoredUser();
            stored.id = user.id();
            stored.createdAtMicros = user.createdAtMicros();
            stored.username = user.username();
            stored.passwordHash = user.passwordHash();
            stored.active = user.active();
            stored.generation = user.generation();
            stored.keptSession = user.keptSession();
            stored.permissions = new StoredPermissions(user.permissions(), user.permissionsBeforeUpgrade()).encode();
            stored.tokens = user.tokens();
            stored.accessKeys = user.accessKeys().isEmpty() ? null : user.accessKeys();
            stored.identities = user.identities().isEmpty() ? null : user.identities();
            return stored;
        }
    }

    static final class FromStored extends StdConverter<StoredUser, UserEntry> {
        @Override
        public UserEntry convert(StoredUser stored) {
            StoredPermissions granted = StoredPermissions.decode(stored.permissions);
            return new UserEntry(
                    required(stored.id, "id"),
                    required(stored.createdAtMicros, "createdAtMicros"),
                    required(stored.username, "username"),
                    required(stored.passwordHash, "passwordHash"),
                    required(stored.active, "active"),
                    required(stored.generation, "generation"),
                    stored.keptSession,
                    granted.permissions(),
                    required(stored.tokens, "tokens"),
                    stored.accessKeys == null ? new TreeMap<>() : stored.accessKeys,
                    stored.identities == null ? List.of() : stored.identities,
                    granted.beforeUpgrade());
        }

        private static <T> T required(@Nullable T value, String member) {
            if (value == null) {
                throw new IllegalArgumentException("a user lacks " + member);
            }
            return value;
        }
    }
}
