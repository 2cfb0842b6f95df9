// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain.message;

import java.time.Duration;

/**
 * Marks the job that a schedule makes for one of its times. The stamp is in the job's frame, so the job and the
 * schedule's last time are stored together or not at all.
 *
 * @param id identifies the schedule in this partition. Its remainder by {@link #SLOTS} is the schedule's slot, which no
 *     other schedule of the topic has at the same time. A log keeps one stamp for each slot, and so never has to evict one
 * @param timeMillis the scheduled time, in Unix milliseconds
 * @param times how many times the schedule has had, including this one. Stored as a u32
 * @param missed how many of those times made no job. Stored as a u32
 */
public record ScheduleStamp(long id, long timeMillis, long times, long missed) {
    public static final int SLOTS = 1_024;

    private static final long AHEAD_MAX_MILLIS = Duration.ofMinutes(5).toMillis();
    private static final long COUNT_MAX = 0xFFFF_FFFFL;

    public ScheduleStamp {
        times = Math.clamp(times, 0, COUNT_MAX);
        missed = Math.clamp(missed, 0, COUNT_MAX);
    }

    public static int slotOf(long id) {
        return Math.floorMod(id, SLOTS);
    }

    public int slot() {
        return slotOf(id);
    }

    /** Whether a stored time is so far ahead that the clock must have been wrong. It would otherwise silence its schedule. */
    public static boolean isFarAhead(long storedMillis, long nowMillis) {
        return storedMillis - nowMillis > AHEAD_MAX_MILLIS;
    }
}
