// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain.catalog;

import io.keptlog.domain.catalog.TopicEntry.TopicOptions;
import java.util.Set;

/** The topic option {@code idempotency_window}. It is stored in {@link TopicOptions#explicit}, as the key, an equals sign and its seconds. */
public final class IdempotencyWindow {
    public static final String KEY = "idempotency_window";
    public static final int DEFAULT_SECONDS = 3_600;
    public static final int MAX_SECONDS = 30 * 24 * 3_600;

    private static final String PREFIX = KEY + "=";

    private IdempotencyWindow() {}

    /**
     * Returns how long the keys of Keptlog's own sends last. In the topic of a queue, that is never less than the
     * default. A shorter window there is meant for the deduplication of SQS, and a job's retries outlast it.
     */
    public static int ofOwnKeys(TopicEntry topic) {
        int seconds = seconds(topic.options());
        return seconds < DEFAULT_SECONDS && hasQueue(topic) ? DEFAULT_SECONDS : seconds;
    }

    private static boolean hasQueue(TopicEntry topic) {
        return topic.options().isMadeForQueue()
                || topic.groups().values().stream()
                        .anyMatch(group -> group.options().queue() != null);
    }

    /** Returns the option's value, which is also the window of SQS and SNS. */
    public static int seconds(TopicOptions options) {
        for (String stored : options.explicit()) {
            if (stored.startsWith(PREFIX)) {
                return Integer.parseInt(stored, PREFIX.length(), stored.length(), 10);
            }
        }
        return DEFAULT_SECONDS;
    }

    /** Replaces the window among the explicit options. */
    public static void store(Set<String> explicit, long seconds) {
        explicit.removeIf(stored -> stored.startsWith(PREFIX));
        if (seconds != DEFAULT_SECONDS) {
            explicit.add(PREFIX + seconds);
        }
    }
}
