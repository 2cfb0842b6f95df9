// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.schedules;

import io.keptlog.domain.catalog.ScheduleEntry.Settings;
import java.time.Duration;
import java.time.ZoneOffset;
import java.util.OptionalLong;
import org.jspecify.annotations.Nullable;

/** The times of a schedule, in Unix milliseconds. The searches follow from {@link #count}, so they agree with it. */
interface Timetable {
    /** The rarest expression is a February 29 on one day of the week, which can be 40 years away. */
    long HORIZON_MILLIS = Duration.ofDays(41 * 366).toMillis();

    /** The number of times after the first moment, up to and including the second. It is 0 if the second is not later. */
    long count(long after, long upTo);

    /** @param settings must be valid */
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
     * Returns when the local time of an earlier job occurs by the present zone rules. That differs from the job's own
     * time if an upgrade has brought new rules since. Continuing from the result keeps that local time from running twice.
     *
     * @param jobOffset the zone's offset by the rules that made the job, or null if it is not known
     */
    default long underPresentRules(long jobTime, @Nullable ZoneOffset jobOffset) {
        return jobTime;
    }

    /** Returns whether {@link #underPresentRules} needs the job's offset to tell which local time the job was made for. */
    default boolean needsOffset(long jobTime) {
        return false;
    }

    /** The first time after this moment; empty if none ever comes. */
    default OptionalLong next(long after) {
        long from = after;
        for (long span = 1_000; from - after < HORIZON_MILLIS; from += span, span *= 4) {
            if (count(from, from + span) > 0) {
                return OptionalLong.of(find(from, from + span, 1));
            }
        }
        return OptionalLong.empty();
    }

    /** The n-th time after the first moment. There must be that many up to the second. */
    default long find(long after, long upTo, long n) {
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
