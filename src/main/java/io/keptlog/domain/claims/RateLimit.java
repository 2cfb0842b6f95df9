// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain.claims;

/** At most so many deliveries in any span of this length. Stored in the catalog as JSON: the names of the components must not change. */
public record RateLimit(int deliveries, long spanMillis) {
    public static final int DELIVERIES_MAX = 1_000_000_000;
    public static final long SPAN_MIN_MILLIS = 1_000;
    public static final long SPAN_MAX_MILLIS = 31L * 24 * 3_600_000;

    /** The longest span of a limit for each key. A group must remember every key that has had a delivery within the span. */
    public static final long SPAN_MAX_PER_KEY_MILLIS = 3_600_000;
}
