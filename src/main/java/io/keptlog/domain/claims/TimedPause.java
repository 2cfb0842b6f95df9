// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain.claims;

import java.time.Duration;

/**
 * A pause of a group that ends by itself. The catalog stores it as JSON, so the names of the components must not change.
 * Both times are Unix times.
 */
public record TimedPause(long startMillis, long endMillis) {
    public static final long LENGTH_MAX_MILLIS = Duration.ofDays(1).toMillis();

    /** The clock of the broker that hands out jobs may be this far behind that of the broker which began the pause. */
    private static final long CLOCK_SKEW_MILLIS = 60_000;

    /** A time well before the start means that somebody has set the clock back. The group must not stand still for that long. */
    public boolean lastsAt(long nowMillis) {
        return nowMillis >= startMillis - CLOCK_SKEW_MILLIS && nowMillis < endMillis;
    }
}
