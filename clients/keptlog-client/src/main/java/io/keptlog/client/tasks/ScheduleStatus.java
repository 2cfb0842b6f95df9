// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.tasks;

import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;

/**
 * A schedule as the server has it. Its durations are the server's texts, such as {@code 15m}.
 *
 * @param cron the five fields of Unix, also if the schedule was set with six
 * @param declaredBy {@code runtime} after {@link Jobs#setSchedule}, {@code code} for a worker's, or {@code file}
 * @param next the next five times, or none during a pause
 * @param problem why the schedule cannot send
 */
public record ScheduleStatus(
        String name,
        @Nullable String task,
        @Nullable String cron,
        String zone,
        @Nullable String every,
        String argumentsJson,
        @Nullable String key,
        Map<String, String> headers,
        @Nullable String expires,
        boolean unique,
        boolean paused,
        @Nullable String declaredBy,
        List<Instant> next,
        @Nullable String problem) {
    static ScheduleStatus of(JsonNode json) {
        return new ScheduleStatus(
                json.path("name").asString(),
                json.path("task").stringValue(null),
                json.path("cron").stringValue(null),
                json.path("zone").stringValue("UTC"),
                json.path("every").stringValue(null),
                json.path("payload").asString(""),
                json.path("key").stringValue(null),
                json.path("headers")
                        .propertyStream()
                        .filter(header -> !header.getKey().startsWith("keptlog-"))
                        .collect(Collectors.toUnmodifiableMap(
                                Map.Entry::getKey, header -> header.getValue().asString())),
                json.path("expires").stringValue(null),
                json.path("unique").asBoolean(false),
                json.path("paused").asBoolean(false),
                json.path("declared_by").stringValue(null),
                json.path("next")
                        .valueStream()
                        .map(time -> Instant.parse(time.asString()))
                        .toList(),
                json.path("problem").stringValue(null));
    }
}
