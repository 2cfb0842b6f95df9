// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import java.time.Duration;

/** Checks of arguments. Each throws IllegalArgumentException. */
final class Require {
    /** Longer times are as good as forever, and would overflow as nanoseconds. */
    private static final Duration LONGEST = Duration.ofDays(36_500);

    private Require() {}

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
