// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims.state;

import java.time.InstantSource;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;

/**
 * One moment, as read from both the monotonic clock and the wall clock.
 *
 * @param millis the time on the monotonic clock, which is always above 0. The leases of claims and internal pauses use
 *     only this clock
 * @param wallMillis the Unix time, for comparisons with append times and with records from before a restart
 */
public record Now(long millis, long wallMillis) {
    /**
     * If the wall clock and the monotonic clock drift apart by more than this between two operations, the machine
     * concludes that somebody has set the wall clock.
     */
    public static final long CLOCK_SET_MILLIS = 1_000;

    public static Supplier<Now> of(InstantSource wall) {
        long startNanos = System.nanoTime();
        return () -> new Now(1 + TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - startNanos), wall.millis());
    }

    /**
     * Returns by how many milliseconds the wall clock was set ahead since {@code earlier}. The result is negative if
     * the clock was set back.
     */
    public long wallSetSince(Now earlier) {
        return (wallMillis - earlier.wallMillis) - (millis - earlier.millis);
    }
}
