// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.tasks;

import java.time.Instant;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;

/**
 * The number of a queue's jobs in each state. {@code done} and {@code skipped} count since its last reset or purge.
 *
 * @param paused whether the queue is paused, for good or for a time
 * @param pausedUntil the end of a pause for a time, while that lasts
 * @param complete false if a partition could not be counted
 */
public record QueueCounts(
        long scheduled,
        long ready,
        long held,
        long running,
        long retrying,
        long dead,
        long done,
        long skipped,
        boolean paused,
        @Nullable Instant pausedUntil,
        boolean complete) {
    static QueueCounts of(JsonNode group) {
        Instant pausedUntil = JobStatus.time(group, "paused_until");
        return new QueueCounts(
                group.path("scheduled").asLong(0),
                group.path("ready").asLong(0),
                group.path("held").asLong(0),
                group.path("claimed").asLong(0),
                group.path("retrying").asLong(0),
                group.path("dead").asLong(0),
                group.at("/balance/done").asLong(0),
                group.at("/balance/skipped").asLong(0),
                group.path("paused").asBoolean(false) || pausedUntil != null,
                pausedUntil,
                group.path("complete").asBoolean(false));
    }
}
