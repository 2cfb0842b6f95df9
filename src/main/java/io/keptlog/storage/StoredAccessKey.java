// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage;

import com.fasterxml.jackson.annotation.JsonCreator;
import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.annotation.JsonPropertyOrder;
import io.keptlog.domain.catalog.AccessKeyEntry;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.annotation.JsonDeserialize;
import tools.jackson.databind.annotation.JsonSerialize;
import tools.jackson.databind.util.StdConverter;

/** An access key in the catalog's JSON. One with a computed secret stays as earlier formats have it. */
@JsonPropertyOrder({"name", "id", "streamId", "secretSalt", "masterSecretCheck", "createdAtMicros", "expiryAtMicros"})
final class StoredAccessKey {
    private final String name;
    private final String id;
    private final int streamId;
    private final String secretSalt;
    private final @Nullable String masterSecretCheck;
    private final long createdAtMicros;
    private final long expiryAtMicros;

    @JsonInclude(JsonInclude.Include.NON_NULL)
    private @Nullable String chosenSecret;

    @JsonCreator
    StoredAccessKey(
            String name,
            String id,
            int streamId,
            String secretSalt,
            @Nullable String masterSecretCheck,
            long createdAtMicros,
            long expiryAtMicros) {
        this.name = name;
        this.id = id;
        this.streamId = streamId;
        this.secretSalt = secretSalt;
        this.masterSecretCheck = masterSecretCheck;
        this.createdAtMicros = createdAtMicros;
        this.expiryAtMicros = expiryAtMicros;
    }

    @JsonSerialize(converter = ToStored.class)
    @JsonDeserialize(converter = FromStored.class)
    interface Converted {}

    static final class ToStored extends StdConverter<AccessKeyEntry, StoredAccessKey> {
        @Override
        public StoredAccessKey convert(AccessKeyEntry key) {
            var stored = new StoredAccessKey(
                    key.name(),
                    key.id(),
                    key.streamId(),
                    key.secretSalt(),
                    key.masterSecretCheck(),
                    key.createdAtMicros(),
                    key.expiryAtMicros());
            stored.chosenSecret = key.chosenSecret();
            return stored;
        }
    }

    static final class FromStored extends StdConverter<StoredAccessKey, AccessKeyEntry> {
        @Override
        public AccessKeyEntry convert(StoredAccessKey key) {
            return new AccessKeyEntry(
                    key.name,
                    key.id,
                    key.streamId,
                    key.secretSalt,
                    key.masterSecretCheck,
                    key.createdAtMicros,
                    key.expiryAtMicros,
                    key.chosenSecret);
        }
    }
}
