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
