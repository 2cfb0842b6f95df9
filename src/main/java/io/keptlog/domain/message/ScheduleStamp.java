// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain.message;

import java.time.Duration;
import java.util.random.RandomGenerator;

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
     * How many stamps a partition remembers. A schedule's id names its slot, and no two schedules of a topic have the same
     * slot. The partition keeps the newest stamp for each slot, so its memory is limited and it never has to drop the
     * stamp of an existing schedule.
     */
    public static final int SLOTS = 16 * 1_024;

    /** Ids that differ by this number have the same slot. Releases before 0.9.0 have only this many slots. */
    public static final int ID_STEP = 1_024;

    /** The ids of the later slots have this bit, and have the slot's quotient by {@link #ID_STEP} from the next shift on. */
    private static final long LATER_SLOT = 1L << 62;

    private static final int QUOTIENT_SHIFT = 58;
    private static final int RANDOM_BITS = 47;

    private static final long AHEAD_MAX_MILLIS = Duration.ofMinutes(5).toMillis();
    private static final long COUNT_MAX = 0xFFFF_FFFFL;

    public ScheduleStamp {
        times = Math.clamp(times, 0, COUNT_MAX);
        missed = Math.clamp(missed, 0, COUNT_MAX);
    }

    public static int slotOf(long id) {
        long quotient = id >= LATER_SLOT ? (id - LATER_SLOT) >>> QUOTIENT_SHIFT : 0;
        return (int) quotient * ID_STEP + Math.floorMod(id, ID_STEP);
    }

    /** Returns a random id with this slot. It leaves room for adding {@link #ID_STEP} any number of times. */
    public static long newId(int slot, RandomGenerator random) {
        long quotient = slot / ID_STEP;
        return (quotient == 0 ? 0 : LATER_SLOT | quotient << QUOTIENT_SHIFT)
                + random.nextLong(1L << RANDOM_BITS) * ID_STEP
                + slot % ID_STEP;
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
