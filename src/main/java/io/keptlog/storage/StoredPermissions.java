// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage;

import com.fasterxml.jackson.annotation.JsonIgnore;
import io.keptlog.domain.catalog.CatalogChange.PermissionsChanged;
import io.keptlog.domain.catalog.Permissions;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.annotation.JsonDeserialize;
import tools.jackson.databind.node.NullNode;
import tools.jackson.databind.node.ObjectNode;
import tools.jackson.databind.util.StdConverter;

/**
 * Permissions in the catalog's JSON, which has two forms. The form without the member {@code manageJobs} is that of the
 * releases before 0.9.0. In it, reading includes {@code poll_messages}, so decoding grants that to every reader. The
 * upgrade therefore needs no step of its own, whether the JSON comes from a journal, from an archive or from ZooKeeper.
 *
 * @param beforeUpgrade the permissions as they were stored if decoding has added to them, and otherwise null
 */
record StoredPermissions(
        @Nullable Permissions permissions, @Nullable Permissions beforeUpgrade) {
    private static final String MANAGE_JOBS = "manageJobs";

    static StoredPermissions decode(@Nullable JsonNode json) {
        if (json == null || json.isNull()) {
            return new StoredPermissions(null, null);
        }
        if (json.path("global").has(MANAGE_JOBS)) {
            return new StoredPermissions(CatalogJson.Mapper.MAPPER.treeToValue(json, Permissions.class), null);
        }
        JsonNode complete = json.deepCopy();
        levels(complete).forEach(level -> level.put(MANAGE_JOBS, false));
        Permissions stored = CatalogJson.Mapper.MAPPER.treeToValue(complete, Permissions.class);
        Permissions upgraded = stored.withPollForReaders();
        return new StoredPermissions(upgraded, upgraded.equals(stored) ? null : stored);
    }

    /** Keeps the permissions that the upgrade has added to as they were stored, so that each start can list their users. */
    JsonNode encode() {
        if (permissions == null) {
            return NullNode.getInstance();
        }
        JsonNode json = CatalogJson.Mapper.MAPPER.valueToTree(beforeUpgrade == null ? permissions : beforeUpgrade);
        if (beforeUpgrade != null) {
            levels(json).forEach(level -> level.remove(MANAGE_JOBS));
        }
        return json;
    }

    /** Returns the objects of the server, of each stream and of each topic. */
    private static Stream<ObjectNode> levels(JsonNode json) {
        Stream<JsonNode> narrower = json.path("streams")
                .valueStream()
                .flatMap(stream ->
                        Stream.concat(Stream.of(stream), stream.path("topics").valueStream()));
        return Stream.concat(Stream.of(json.path("global")), narrower)
                .filter(JsonNode::isObject)
                .map(ObjectNode.class::cast);
    }

    /** The change {@code permissions_changed} in the catalog's JSON. */
    @JsonDeserialize(converter = ChangeFromStored.class)
    interface ConvertedChange {
        @JsonIgnore
        @Nullable
        Permissions beforeUpgrade();
    }

    record StoredChange(int userId, JsonNode permissions) {}

    static final class ChangeFromStored extends StdConverter<StoredChange, PermissionsChanged> {
        @Override
        public PermissionsChanged convert(StoredChange change) {
            StoredPermissions stored = decode(change.permissions);
            return new PermissionsChanged(change.userId, stored.permissions, stored.beforeUpgrade);
        }
    }
}
