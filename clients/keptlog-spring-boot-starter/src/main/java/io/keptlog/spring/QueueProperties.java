// SPDX-License-Identifier: Apache-2.0
package io.keptlog.spring;

import java.time.Duration;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;
import org.springframework.boot.context.properties.ConfigurationPropertiesSource;

/**
 * The properties below keptlog.client.queues.NAME. The descriptions become the metadata that IDEs show.
 *
 * @param concurrency Number of the queue's jobs that this instance runs at once. Defaults to keptlog.client.worker.concurrency.
 * @param maxDeliveries Number of tries after which a job is a dead letter. Defaults to 10.
 * @param backoff Pause before the first retry, which doubles with each further one. Defaults to 1s.
 * @param backoffMax Longest pause before a retry. Defaults to 5m.
 * @param lease Time after which others get the jobs of an instance that has died. Defaults to 30s.
 * @param delay Time for which each job waits after it was sent.
 * @param resultExpiry Time for which a result is kept. Defaults to 1d.
 * @param rateLimit Most tries of all instances in a span of time, such as 10/s or 500/1h.
 * @param rateLimitPerKey Most tries of one key's jobs in a span of time.
 * @param maxInFlight Most jobs that all instances together run at once.
 * @param maxInFlightPerKey Most jobs of one key that run at once.
 * @param fair Whether keys take turns. Defaults to true.
 * @param pauseAfter Number of dead letters in a row after which the queue pauses itself.
 * @param onDeadLetter What becomes of a dead letter: "block" keeps it, and "skip" drops it.
 */
@ConfigurationPropertiesSource
record QueueProperties(
        @Nullable Integer concurrency,
        @Nullable Integer maxDeliveries,
        @Nullable Duration backoff,
        @Nullable Duration backoffMax,
        @Nullable Duration lease,
        @Nullable Duration delay,
        @Nullable Duration resultExpiry,
        @Nullable String rateLimit,
        @Nullable String rateLimitPerKey,
        @Nullable Integer maxInFlight,
        @Nullable Integer maxInFlightPerKey,
        @Nullable Boolean fair,
        @Nullable Integer pauseAfter,
        @Nullable String onDeadLetter) {

    /** Returns the options that are set, under the server's names. */
    Map<String, String> options() {
        Map<String, String> options = new TreeMap<>();
        put(options, "max_deliveries", maxDeliveries);
        put(options, "backoff", backoff);
        put(options, "backoff_max", backoffMax);
        put(options, "lease", lease);
        put(options, "delay", delay);
        put(options, "result_expiry", resultExpiry);
        put(options, "rate_limit", rateLimit);
        put(options, "rate_limit_per_key", rateLimitPerKey);
        put(options, "max_in_flight", maxInFlight);
        put(options, "max_in_flight_per_key", maxInFlightPerKey);
        put(options, "fair", fair);
        put(options, "pause_after", pauseAfter);
        put(options, "on_dead_letter", onDeadLetter);
        return options;
    }

    private static void put(Map<String, String> options, String name, @Nullable Object value) {
        if (value != null && !value.equals("")) {
            options.put(name, value instanceof Duration time ? time.toMillis() + "ms" : value.toString());
        }
    }
}
