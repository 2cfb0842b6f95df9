// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.tasks;

import java.time.Duration;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;

/**
 * The figures of one task in one queue. The first three count from {@link QueueCounts#countedSince}, and the others are
 * those of the last hour.
 *
 * @param failed the tries that have failed, including those after which the job came again
 * @param died the jobs that have become dead letters
 * @param perSecond how many jobs were done in a second
 * @param failureShare the share of the tries that have failed, from 0 to 1
 * @param waitTime from the time when a job was due to its first try, or null if no job has begun
 * @param runTime from the start of a try to its outcome, or null if no try has ended
 */
public record TaskCounts(
        long done,
        long failed,
        long died,
        double perSecond,
        double failureShare,
        @Nullable Times waitTime,
        @Nullable Times runTime) {
    static final TaskCounts ZERO = new TaskCounts(0, 0, 0, 0, 0, null, null);

    /** The median and the 95th percentile of a time. Each is accurate to about 10 %. */
    public record Times(Duration median, Duration p95) {}

    static TaskCounts of(JsonNode task) {
        return new TaskCounts(
                task.path("done").asLong(0),
                task.path("failed").asLong(0),
                task.path("died").asLong(0),
                task.at("/recent/per_second").asDouble(0),
                task.at("/recent/failure_share").asDouble(0),
                timesOf(task.path("wait")),
                timesOf(task.path("run")));
    }

    private static @Nullable Times timesOf(JsonNode times) {
        return times.isObject() ? new Times(millis(times.path("median_ms")), millis(times.path("p95_ms"))) : null;
    }

    private static Duration millis(JsonNode number) {
        return Duration.ofNanos(Math.round(number.asDouble(0) * 1e6));
    }
}
