// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.schedules;

import io.keptlog.domain.catalog.ScheduleEntry;
import io.keptlog.domain.catalog.ScheduleEntry.Moment;
import io.keptlog.domain.message.ScheduleStamp;
import java.time.ZoneOffset;
import org.jspecify.annotations.Nullable;

/**
 * Where a schedule stands at one moment. This follows from its entry in the catalog and the stamp of its last job alone,
 * so every server comes to the same result, and a change of the schedule need not ask its partition.
 *
 * @param due the stamp of the job to make now, for the latest time that has none; null if no job is due
 * @param missed the times that will never make a job
 * @param nextAfter the next job after that is for the first time after this moment
 */
record Standing(@Nullable ScheduleStamp due, long missed, long nextAfter) {
    /** A schedule whose stored time is far ahead goes on with the times that are at most this old. */
    private static final long RECENT_MILLIS = 60_000;

    /** @param stored the stamp of the schedule's last job, or null */
    static Standing of(
            ScheduleEntry schedule, @Nullable ScheduleStamp stored, @Nullable ZoneOffset storedOffset, long now) {
        Timetable timetable = Timetable.of(schedule.settings());
        Moment since = schedule.since();
        Moment lost = schedule.lost();
        ScheduleStamp last =
                stored == null && lost != null ? new ScheduleStamp(0, lost.millis(), lost.times(), 0) : stored;

        long from = since.millis();
        long missed = since.times();
        if (last != null && (last.timeMillis() > from || ScheduleStamp.isFarAhead(from, now))) {
            from = last.timeMillis();
            missed = last.missed();
        } else if (last != null) {
            // The times between the last job and the last change have made no job.
            missed = last.missed() + Math.max(0, since.times() - last.times());
        }
        boolean forgotten = ScheduleStamp.isFarAhead(from, now);
        if (forgotten) {
            from = Math.max(now - RECENT_MILLIS, ScheduleStamp.isFarAhead(since.millis(), now) ? 0 : since.millis());
        } else if (stored != null && from > since.millis()) {
            from = Math.max(since.millis(), timetable.underPresentRules(from, storedOffset));
        }
        long open = timetable.count(from, now);
        if (open == 0) {
            return new Standing(null, missed, Math.max(from, now));
        }
        missed += forgotten ? 0 : open - 1;
        long time = timetable.find(from, now, open);
        return new Standing(
                new ScheduleStamp(schedule.newestId(), time, at(schedule, time).times(), missed), missed, now);
    }

    /** This moment with the number of times that the schedule has had up to it. */
    static Moment at(ScheduleEntry schedule, long millis) {
        Moment since = schedule.since();
        return new Moment(
                millis, since.times() + Timetable.of(schedule.settings()).count(since.millis(), millis));
    }
}
