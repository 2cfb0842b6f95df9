// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.tasks;

import java.time.Instant;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;

/**
 * A worker that has asked for jobs in the last 90 s.
 *
 * @param name its {@code User-Agent}
 * @param address only the worker's own user, and users with {@code read_servers}, see it
 * @param running the number of its jobs
 */
public record WorkerStatus(
        @Nullable String name,
        @Nullable String user,
        @Nullable String address,
        long running,
        @Nullable Instant lastSeen) {
    static WorkerStatus of(JsonNode worker) {
        return new WorkerStatus(
                worker.path("user_agent").stringValue(null),
                worker.path("user").stringValue(null),
                worker.path("address").stringValue(null),
                worker.path("running").asLong(0),
                JobStatus.time(worker, "last_seen"));
    }
}
