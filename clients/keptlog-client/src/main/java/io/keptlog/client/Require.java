// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import java.time.Duration;
import java.util.Map;

/** Checks of arguments. Each throws IllegalArgumentException. */
final class Require {
    /** Longer times are as good as forever, and would overflow as nanoseconds. */
    private static final Duration LONGEST = Duration.ofDays(36_500);

    private Require() {}

    /** The server would read an expiry without a unit as microseconds. 0 and 2^64 - 1 stand for its default and for no limit. */
    static Map<String, String> units(Map<String, String> topicOptions) {
        String expiry = topicOptions.getOrDefault("message_expiry", "").strip();
        that(
                !expiry.matches("0*[1-9][0-9]*") || expiry.equals(Long.toUnsignedString(-1)),
                "message_expiry needs a unit. Write #ms for milliseconds, #s for seconds or #d for days."
                        .replace("#", expiry));
        return topicOptions;
    }

    static void that(boolean condition, String message) {
        if (!condition) {
            throw new IllegalArgumentException(message);
        }
    }

    static int between(int value, int min, int max, String name) {
        that(value >= min && value <= max, name + " must be from " + min + " to " + max + ", not " + value + ".");
        return value;
    }

    static Duration positive(Duration value, String name) {
        that(value.compareTo(Duration.ofMillis(1)) >= 0, name + " must be at least 1 ms, not " + value + ".");
        return notNegative(value, name);
    }

    static Duration notNegative(Duration value, String name) {
        that(!value.isNegative(), name + " must not be negative.");
        return value.compareTo(LONGEST) > 0 ? LONGEST : value;
    }
}
