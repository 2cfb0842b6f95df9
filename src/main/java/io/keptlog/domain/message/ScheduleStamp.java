// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain.message;

import java.time.Duration;

/**
 * Says for which schedule and time a job was made. It is written in the same frame as the job, so a crash cannot keep
 * the job and lose the schedule's last time, or the other way round.
 *
 * @param id identifies the schedule. The schedule gets a new id whenever it moves to another partition, and after a
 *     purge
 * @param timeMillis the scheduled time, in Unix milliseconds
 * @param times how many scheduled times have passed since the schedule was created, including this one. It is stored in
 *     32 bits
 * @param missed how many of those times got no job. It is stored in 32 bits
 */
public record ScheduleStamp(long id, long timeMillis, long times, long missed) {
    /**
     * How many stamps a partition remembers. A schedule's slot is the remainder of its id by this number, and no two
     * schedules of a topic have the same slot. The partition keeps the newest stamp for each slot, so its memory is
     * limited and it never has to drop the stamp of an existing schedule.
     */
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

    /**
     * Returns whether a stored time is so far in the future that the clock must have been wrong. A schedule does not
     * wait for such a time.
     */
    public static boolean isFarAhead(long storedMillis, long nowMillis) {
        return storedMillis - nowMillis > AHEAD_MAX_MILLIS;
    }
}
