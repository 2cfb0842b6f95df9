// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.tasks;

import java.time.Instant;
import java.util.Collections;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;

/**
 * The number of a queue's jobs in each state. {@code done} and {@code skipped} count since its last reset or purge.
 *
 * @param paused whether the queue is paused, for good or for a time
 * @param pausedUntil the end of a pause for a time, while that lasts
 * @param complete false if a partition could not be counted
 * @param tasks the figures of each task that has had jobs, by its name. The server counts up to 100 tasks
 * @param countedSince when those figures have begun. They begin again when a server restarts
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
        boolean complete,
        Map<String, TaskCounts> tasks,
        Instant countedSince) {
    /** Returns the figures of a task, which are zero if it has had no jobs. */
    public TaskCounts task(Class<? extends Task<?>> type) {
        return task(TaskType.of(type).name());
    }

    /** Works like {@link #task(Class)}, for a task that this program has no record for. */
    public TaskCounts task(String name) {
        return tasks.getOrDefault(name, TaskCounts.ZERO);
    }

    static QueueCounts of(JsonNode group, JsonNode figures) {
        Instant pausedUntil = JobStatus.time(group, "paused_until");
        Map<String, TaskCounts> tasks = new TreeMap<>();
        figures.path("tasks").forEach(task -> tasks.put(task.path("name").asString(), TaskCounts.of(task)));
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
                group.path("complete").asBoolean(false)
                        && figures.path("complete").asBoolean(false),
                Collections.unmodifiableMap(tasks),
                Instant.ofEpochSecond(figures.path("counted_since").asLong(0)));
    }
}
