// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.schedules;

import io.keptlog.domain.catalog.ScheduleEntry;
import io.keptlog.domain.catalog.ScheduleEntry.TimeAndCount;
import io.keptlog.domain.message.ScheduleStamp;
import java.time.ZoneOffset;
import org.jspecify.annotations.Nullable;

/**
 * Says whether a schedule must make a job now, and how many of its times it has missed. The answer depends only on the
 * schedule's entry in the catalog, on its last job and on the clock, so every server comes to the same one. Times are in
 * Unix milliseconds.
 *
 * @param due the stamp for the job that must be made now, or null if no job is due
 * @param missed how many of the schedule's times have passed and will never get a job
 * @param upcomingAfter the schedule's upcoming times are those after this one
 */
record NextJob(@Nullable ScheduleStamp due, long missed, long upcomingAfter) {
    /** How far back a schedule looks for due times when the time that it has stored is unusable. */
    private static final long LOOK_BACK_MILLIS = 60_000;

    /**
     * @param lastJob the stamp of the schedule's last job, or null if no partition has one
     * @param lastJobOffset the zone offset in that job's header, or null if it has not been read
     */
    static NextJob of(
            ScheduleEntry schedule, @Nullable ScheduleStamp lastJob, @Nullable ZoneOffset lastJobOffset, long now) {
        Timetable timetable = Timetable.of(schedule.settings());
        TimeAndCount changed = schedule.since();
        TimeAndCount lost = schedule.lost();
        // If a purge or a restore may have removed the last job, pretend that one was made at that time. The schedule
        // then repeats no earlier time, and counts its missed times from 0.
        ScheduleStamp last =
                lastJob == null && lost != null ? new ScheduleStamp(0, lost.millis(), lost.times(), 0) : lastJob;

        long from;
        long missed;
        if (last == null) {
            // The schedule has never made a job, so it has missed all times that it had with earlier settings.
            from = changed.millis();
            missed = changed.times();
        } else if (last.timeMillis() > changed.millis() || ScheduleStamp.isFarAhead(changed.millis(), now)) {
            // Continue from the last job. It is newer than the settings, or they were stored under a wrong clock.
            from = last.timeMillis();
            missed = last.missed();
        } else {
            // The settings were changed after the last job. The times between the two will never get a job.
            from = changed.millis();
            missed = last.missed() + Math.max(0, changed.times() - last.times());
        }

        boolean storedTimeIsInFuture = ScheduleStamp.isFarAhead(from, now);
        if (storedTimeIsInFuture) {
            // The clock has been set back. Waiting for the stored time could silence the schedule for hours, so
            // continue from the recent past instead, but not from before the settings were changed.
            from = Math.max(
                    now - LOOK_BACK_MILLIS, ScheduleStamp.isFarAhead(changed.millis(), now) ? 0 : changed.millis());
        } else if (lastJob != null && from > changed.millis()) {
            // An upgrade may have brought new zone rules since the last job. Its local time must not run again.
            from = Math.max(changed.millis(), timetable.underPresentRules(from, lastJobOffset));
        }

        long dueCount = timetable.count(from, now);
        if (dueCount == 0) {
            return new NextJob(null, missed, Math.max(from, now));
        }
        // Only the latest due time gets a job. The earlier ones are missed, unless they come from the look back above.
        missed += storedTimeIsInFuture ? 0 : dueCount - 1;
        long time = timetable.nth(from, now, dueCount);
        return new NextJob(
                new ScheduleStamp(
                        schedule.newestId(), time, countUpTo(schedule, time).times(), missed),
                missed,
                now);
    }

    /** Returns the given time together with the number of times that the schedule has had from its creation until then. */
    static TimeAndCount countUpTo(ScheduleEntry schedule, long millis) {
        TimeAndCount changed = schedule.since();
        return new TimeAndCount(
                millis, changed.times() + Timetable.of(schedule.settings()).count(changed.millis(), millis));
    }
}
