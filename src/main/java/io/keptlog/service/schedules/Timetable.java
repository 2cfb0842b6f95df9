// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.schedules;

import io.keptlog.domain.catalog.ScheduleEntry.Settings;
import java.time.Duration;
import java.time.ZoneOffset;
import java.util.OptionalLong;
import org.jspecify.annotations.Nullable;

/**
 * Computes the times at which a schedule runs, in Unix milliseconds. An implementation only has to count times. The
 * methods that find a time are built on {@link #count}, so they cannot disagree with it.
 */
interface Timetable {
    /**
     * How far ahead {@link #next} looks. The rarest expression is February 29 on one day of the week, which can be 40
     * years away.
     */
    long HORIZON_MILLIS = Duration.ofDays(41 * 366).toMillis();

    /** Counts the scheduled times that are later than {@code after} and not later than {@code upTo}. */
    long count(long after, long upTo);

    /**
     * Returns the timetable for settings that {@link ScheduleRules#check} has accepted. A paused schedule has no times.
     */
    static Timetable of(Settings settings) {
        String cron = settings.cron();
        if (settings.paused()) {
            return (after, upTo) -> 0;
        }
        if (cron != null) {
            return new CronTimetable(cron, settings.zone());
        }
        long every = settings.everyMillis();
        return (after, upTo) -> Math.max(0, Math.floorDiv(upTo, every) - Math.floorDiv(after, every));
    }

    /**
     * Converts the time of an earlier job to the present zone rules. If the job was made for 06:00 local time, the
     * result is when the present rules have 06:00 on that day. A schedule that continues from the result does not run
     * that local time twice after an upgrade has brought new rules.
     *
     * @param jobOffset the zone's offset by the rules that made the job, or null if it is not known
     */
    default long underPresentRules(long jobTime, @Nullable ZoneOffset jobOffset) {
        return jobTime;
    }

    /**
     * Returns whether the job's offset could change the result of {@link #underPresentRules}, and so is worth reading.
     */
    default boolean needsOffset(long jobTime) {
        return false;
    }

    /** Returns the first scheduled time that is later than the given one, or empty if there is none. */
    default OptionalLong next(long after) {
        long from = after;
        for (long span = 1_000; from - after < HORIZON_MILLIS; from += span, span *= 4) {
            if (count(from, from + span) > 0) {
                return OptionalLong.of(nth(from, from + span, 1));
            }
        }
        return OptionalLong.empty();
    }

    /**
     * Returns the n-th scheduled time after {@code after}, counted from 1. At least n times must lie before or at
     * {@code upTo}.
     */
    default long nth(long after, long upTo, long n) {
        long low = after;
        long high = upTo;
        long left = n;
        while (high - low > 1) {
            long middle = low + (high - low) / 2;
            long before = count(low, middle);
            if (before >= left) {
                high = middle;
            } else {
                low = middle;
                left -= before;
            }
        }
        return high;
    }
}
