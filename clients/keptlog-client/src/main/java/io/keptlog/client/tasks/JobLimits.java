// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.tasks;

import io.keptlog.client.Event;
import io.keptlog.client.internal.TaskRules;
import java.time.Duration;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;
import tools.jackson.databind.node.ObjectNode;

/** The tries, back-off and time limit that a sender has given one job. Each is null if that of the task holds. */
record JobLimits(
        @Nullable Integer maxDeliveries,
        @Nullable Duration backoff,
        @Nullable Duration timeLimit) {
    static final JobLimits NONE = new JobLimits(null, null, null);
    static final Duration BACKOFF_MAX = Duration.ofDays(30);
    /** JavaScript cannot read a larger number. */
    static final Duration TIME_LIMIT_MAX = Duration.ofMillis((1L << 53) - 1);

    /** Returns null if the job has a header that cannot be read. */
    static @Nullable JobLimits of(Event job) {
        String header = job.header(TaskRules.LIMITS_HEADER);
        if (header == null) {
            return NONE;
        }
        try {
            JsonNode json = JsonMapper.shared().readTree(header);
            Long tries = number(json, "max_deliveries", 1, Integer.MAX_VALUE);
            Long backoff = number(json, "backoff_ms", 0, BACKOFF_MAX.toMillis());
            Long timeLimit = number(json, "time_limit_ms", 1, TIME_LIMIT_MAX.toMillis());
            var limits = new JobLimits(
                    tries == null ? null : tries.intValue(),
                    backoff == null ? null : Duration.ofMillis(backoff),
                    timeLimit == null ? null : Duration.ofMillis(timeLimit));
            return json.isObject() ? limits : null;
        } catch (JacksonException | IllegalArgumentException unreadable) {
            return null;
        }
    }

    private static @Nullable Long number(JsonNode json, String name, long min, long max) {
        JsonNode value = json.get(name);
        if (value == null) {
            return null;
        }
        if (!value.isNumber() || !value.canConvertToLong() || value.asLong() < min || value.asLong() > max) {
            throw new IllegalArgumentException(name + " must be a whole number from " + min + " to " + max + ".");
        }
        return value.asLong();
    }

    /** Returns the value of the header, or null if the job needs none. */
    @Nullable
    String header() {
        if (equals(NONE)) {
            return null;
        }
        ObjectNode json = JsonMapper.shared().createObjectNode();
        if (maxDeliveries != null) {
            json.put("max_deliveries", maxDeliveries);
        }
        if (backoff != null) {
            json.put("backoff_ms", SendOptions.wireMillis(backoff));
        }
        if (timeLimit != null) {
            json.put("time_limit_ms", SendOptions.wireMillis(timeLimit));
        }
        return json.toString();
    }

    JobLimits orElse(JobLimits other) {
        return new JobLimits(
                maxDeliveries != null ? maxDeliveries : other.maxDeliveries,
                backoff != null ? backoff : other.backoff,
                timeLimit != null ? timeLimit : other.timeLimit);
    }

    /** Returns the rules of the job's task, with these limits in place of its own. */
    TaskRules applyTo(TaskRules task) {
        return equals(NONE)
                ? task
                : new TaskRules(
                        task.isKnown(),
                        Objects.requireNonNullElse(timeLimit, task.timeLimit()),
                        Objects.requireNonNullElse(maxDeliveries, task.maxDeliveries()),
                        task.hasOnDead(),
                        backoff != null ? backoff : task.backoff(),
                        task.backoffMax(),
                        task.minDelay(),
                        task.retries());
    }
}
