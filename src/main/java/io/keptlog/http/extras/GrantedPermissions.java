// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.extras;

import io.keptlog.domain.catalog.Permissions;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.DeserializationFeature;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.PropertyNamingStrategies;
import tools.jackson.databind.json.JsonMapper;
import tools.jackson.databind.node.MissingNode;

/** What the member {@code permissions} of a body grants, including what wider permissions imply. */
final class GrantedPermissions {
    private static final Pattern LEVEL =
            Pattern.compile("permissions\\.(?:global|streams\\.([0-9]{1,9})(?:\\.topics\\.([0-9]{1,9}))?)\\.");
    private static final JsonMapper MAPPER = JsonMapper.builder()
            .propertyNamingStrategy(PropertyNamingStrategies.SNAKE_CASE)
            .disable(
                    DeserializationFeature.FAIL_ON_NULL_FOR_PRIMITIVES,
                    DeserializationFeature.FAIL_ON_UNKNOWN_PROPERTIES)
            .build();

    private final @Nullable Permissions permissions;

    GrantedPermissions(JsonNode body) {
        permissions = read(body.path("permissions"));
    }

    private static @Nullable Permissions read(JsonNode member) {
        try {
            return member.isObject() ? MAPPER.treeToValue(member, Permissions.class) : null;
        } catch (JacksonException e) {
            // The route reads the same member next, and reports this.
            return null;
        }
    }

    /**
     * The permissions that hold for the server, stream or topic at this path; a missing node for any other path.
     *
     * @param path with a dot at its end
     */
    JsonNode at(String path) {
        Matcher level = LEVEL.matcher(path);
        if (permissions == null || !level.matches()) {
            return MissingNode.getInstance();
        }
        if (level.group(1) == null) {
            return MAPPER.valueToTree(permissions.everywhere());
        }
        int stream = Integer.parseInt(level.group(1));
        return MAPPER.valueToTree(
                level.group(2) == null
                        ? permissions.on(stream)
                        : permissions.on(stream, Integer.parseInt(level.group(2))));
    }
}
