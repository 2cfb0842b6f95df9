// SPDX-License-Identifier: Apache-2.0
package io.keptlog.bench.loads;

import java.util.Map;
import java.util.Objects;

/**
 * The topic of a benchmark.
 *
 * @param synced whether a send waits for an fsync
 * @param copies Kafka's replicas: 1, or 3 of which 2 must confirm a send
 * @param backlog how many messages readers and workers find
 */
record Setup(String topic, int partitions, boolean synced, int copies, int backlog) {
    /** Removes its own settings, which begin with {@code bench.}, from the map. */
    static Setup takeFrom(Map<String, String> settings) {
        return new Setup(
                take(settings, "topic", "bench"),
                Integer.parseInt(take(settings, "partitions", "1")),
                Boolean.parseBoolean(take(settings, "synced", "true")),
                Integer.parseInt(take(settings, "copies", "1")),
                Integer.parseInt(take(settings, "backlog", "2000000")));
    }

    private static String take(Map<String, String> settings, String name, String otherwise) {
        return Objects.requireNonNullElse(settings.remove("bench." + name), otherwise);
    }
}
