// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.tasks;

import tools.jackson.databind.JsonNode;

/**
 * The number of a queue's jobs in each state. {@code done} and {@code skipped} count since its last reset or purge.
 *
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
        boolean complete) {
    static QueueCounts of(JsonNode group) {
        return new QueueCounts(
                group.path("scheduled").asLong(0),
                group.path("ready").asLong(0),
                group.path("held").asLong(0),
                group.path("claimed").asLong(0),
                group.path("retrying").asLong(0),
                group.path("dead").asLong(0),
                group.at("/balance/done").asLong(0),
                group.at("/balance/skipped").asLong(0),
                group.path("paused").asBoolean(false),
                group.path("complete").asBoolean(false));
    }
}
