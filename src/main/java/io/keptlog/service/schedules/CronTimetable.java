// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.schedules;

import java.time.Duration;
import java.time.Instant;
import java.time.ZoneId;
import java.time.ZoneOffset;
import java.time.zone.ZoneOffsetTransition;
import java.time.zone.ZoneRules;
import org.jspecify.annotations.Nullable;

/**
 * The times of a cron expression in a time zone.
 *
 * <p>When the clocks go forward, all times in the skipped period become one time at its end. An expression whose hour is
 * {@code *} does not get that time, because it runs in the next hour anyway. When the clocks go back, an expression with a
 * fixed minute and hour runs only in the first of the two equal periods, and any other runs in both.
 */
record CronTimetable(CronFields fields, String zoneName, ZoneRules zone) implements Timetable {
    /** New zone rules are assumed to move a local time by at most this much. */
    private static final long SHIFT_MAX_MILLIS = Duration.ofHours(3).toMillis();

    CronTimetable(String expression, String zoneName) {
        this(CronFields.parse(expression), zoneName, TimeZones.rules(zoneName));
    }

    @Override
    public long underPresentRules(long jobTime, @Nullable ZoneOffset jobOffset) {
        // An expression that runs in every hour keeps running, because new rules must not silence it for an hour.
        if (fields.everyHour() || (jobOffset == null && isTime(jobTime))) {
            return jobTime;
        }
        Instant instant = Instant.ofEpochMilli(jobTime);
        // If the job's offset is not known, the best guess is that of Java's rules, which release 0.7.0 used.
        ZoneOffset former = jobOffset == null && TimeZones.isKnownToJava(zoneName)
                ? ZoneId.of(zoneName).getRules().getOffset(instant)
                : jobOffset;
        long shift = former == null
                ? 0
                : (former.getTotalSeconds() - zone.getOffset(instant).getTotalSeconds()) * 1_000L;
        // If the result is no time of this expression, the job was made with other settings, and not with other rules.
        return Math.abs(shift) <= SHIFT_MAX_MILLIS && isTime(jobTime + shift) ? jobTime + shift : jobTime;
    }

    @Override
    public boolean needsOffset(long jobTime) {
        // New rules can only have moved the job's local time to another time of the expression that is near it.
        long nearby = count(jobTime - SHIFT_MAX_MILLIS - 1, jobTime + SHIFT_MAX_MILLIS);
        return !fields.everyHour() && !zoneName.equals(ScheduleRules.UTC) && nearby > (isTime(jobTime) ? 1 : 0);
    }

    private boolean isTime(long millis) {
        return count(millis - 1, millis) > 0;
    }

    /** Splits the period wherever the zone changes its clocks, and counts each part in local time. */
    @Override
    public long count(long after, long upTo) {
        long from = Math.floorDiv(after, 1_000) + 1;
        long end = Math.floorDiv(upTo, 1_000) + 1;
        long count = 0;
        while (from < end) {
            Instant start = Instant.ofEpochSecond(from);
            ZoneOffsetTransition next = zone.nextTransition(start);
            long to = next == null ? end : Math.min(end, next.toEpochSecond());
            count += countAtOneOffset(from, to, zone.getOffset(start).getTotalSeconds());
            from = to;
        }
        return count;
    }

    /**
     * Counts the times in a period during which the zone has one offset. All parameters are in seconds.
     *
     * @param to the end of the period, which is not included
     */
    private long countAtOneOffset(long from, long to, int offset) {
        ZoneOffsetTransition lastChange = zone.previousTransition(Instant.ofEpochSecond(from + 1));
        if (lastChange == null) {
            return fields.count(from + offset, to + offset);
        }
        long localTimeBeforeChange =
                lastChange.toEpochSecond() + lastChange.getOffsetBefore().getTotalSeconds();
        if (lastChange.isGap() && !fields.everyHour() && lastChange.toEpochSecond() == from) {
            // The clocks have just gone forward. The skipped times and this very second make one job together.
            return Math.min(1, fields.count(localTimeBeforeChange, from + offset + 1))
                    + fields.count(from + offset + 1, to + offset);
        }
        // After the clocks have gone back, a fixed time leaves out the local times that have already been there.
        return fields.count(
                fields.fixed() ? Math.max(localTimeBeforeChange, from + offset) : from + offset, to + offset);
    }
}
