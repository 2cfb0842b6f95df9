// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain.catalog;

import io.keptlog.domain.ConsumerKey;
import io.keptlog.domain.message.ScheduleStamp;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * A schedule of a topic. Its last time is not here, but in the partition that got its last job. Times are in Unix
 * milliseconds. Stored as JSON: the names of the components must not change.
 *
 * @param userId the user with whose permissions it sends; that user may have been deleted
 * @param since when it got these settings. It makes no job for that time or an earlier one
 * @param lost the last moment at which its last job may have been forgotten, through a purge, the removal of a partition
 *     or a restore. If none of its places has a job, it goes on from that moment
 * @param newestId the id of its newest place, or of the last one that it had
 * @param places the partitions that it has sent to, with the present one last. Empty if the topic has no partitions
 */
public record ScheduleEntry(
        String name,
        Settings settings,
        int userId,
        Moment since,
        @Nullable Moment lost,
        long newestId,
        List<Place> places) {
    /** A schedule that moves more often than this without making a job goes on as after a purge. */
    private static final int PLACES_MAX = 16;
    /** The clocks of two brokers may differ by this much without either being wrong. */
    private static final long CLOCK_SKEW_MILLIS = 1_000;

    public ScheduleEntry {
        places = List.copyOf(places);
    }

    /**
     * What the user has set.
     *
     * @param cron null if the schedule has an interval
     * @param everyMillis 0 if the schedule has a cron expression
     * @param task the name of the task that each job calls; null if the jobs name no task
     */
    public record Settings(
            @Nullable String cron,
            long everyMillis,
            String zone,
            @Nullable String task,
            String payload,
            @Nullable String key,
            SortedMap<String, String> headers,
            @Nullable String contentType,
            boolean paused) {
        public Settings {
            headers = Collections.unmodifiableSortedMap(new TreeMap<>(headers));
        }

        public Settings withPaused(boolean isPaused) {
            return new Settings(cron, everyMillis, zone, task, payload, key, headers, contentType, isPaused);
        }
    }

    /**
     * @param times how many times the schedule has had up to this moment, without paused ones. For a moment after {@link
     *     #since}, it is filled in at the next change of the settings, and not read before
     */
    public record Moment(long millis, long times) {}

    /** @param id see {@link ScheduleStamp#id} */
    public record Place(int partitionId, long id) {}

    public int slot() {
        return ScheduleStamp.slotOf(newestId);
    }

    /** Where the next job goes; null if the topic has no partitions. */
    public @Nullable Place place() {
        return places.isEmpty() ? null : places.getLast();
    }

    public ScheduleEntry withUser(int newUserId) {
        return new ScheduleEntry(name, settings, newUserId, since, lost, newestId, places);
    }

    /**
     * Returns this schedule with those of its recorded times set to now that a wrong clock has put in the future. The
     * schedule would otherwise skip its times until the clock reaches them.
     */
    public ScheduleEntry withClockCorrected(long nowMillis) {
        boolean sinceIsAhead = since.millis() > nowMillis + CLOCK_SKEW_MILLIS;
        // The jobs up to 'lost' may have run. As after a last job, the schedule waits for that time unless it is far
        // ahead.
        boolean lostIsAhead = lost != null && ScheduleStamp.isFarAhead(lost.millis(), nowMillis);
        var now = new Moment(nowMillis, since.times());
        return sinceIsAhead || lostIsAhead
                ? new ScheduleEntry(
                        name, settings, userId, sinceIsAhead ? now : since, lostIsAhead ? now : lost, newestId, places)
                : this;
    }

    /** The schedule in the partition of its key, or in the first one if it has no key. */
    ScheduleEntry placed(int partitions, long nowMillis) {
        if (partitions == 0) {
            return this;
        }
        String key = settings.key();
        int wanted = key == null
                ? 0
                : Integer.remainderUnsigned(ConsumerKey.hash(key.getBytes(StandardCharsets.UTF_8)), partitions);
        if (!places.isEmpty() && places.getLast().partitionId() == wanted) {
            return this;
        }
        // A new id tells the jobs of this stay from those of an earlier stay in the same partition.
        long id = newestId + ScheduleStamp.SLOTS;
        var all = new ArrayList<>(places);
        all.add(new Place(wanted, id));
        var moved = new ScheduleEntry(name, settings, userId, since, lost, id, all);
        return all.size() > PLACES_MAX ? moved.withoutOldest(1, nowMillis) : moved;
    }

    /** The schedule after all partitions from this number on were deleted. */
    ScheduleEntry keeping(int partitions, long nowMillis) {
        int gone = places.size();
        while (gone > 0 && places.get(gone - 1).partitionId() < partitions) {
            gone--;
        }
        // The places before a deleted one go too, because their jobs may not be the last.
        return gone == 0 ? this : withoutOldest(gone, nowMillis);
    }

    /** The schedule after a restore of this moment. The archive lacks its last job if retention had deleted that. */
    public ScheduleEntry restored(long momentMillis) {
        return withoutOldest(0, momentMillis);
    }

    private ScheduleEntry withoutOldest(int count, long nowMillis) {
        var moment = new Moment(Math.max(nowMillis, since.millis()), since.times());
        return new ScheduleEntry(name, settings, userId, since, moment, newestId, places.subList(count, places.size()));
    }
}
