// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain.catalog;

import io.keptlog.domain.ConsumerKey;
import io.keptlog.domain.message.JobOptions;
import io.keptlog.domain.message.ScheduleStamp;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * A schedule of a topic, as the catalog stores it. The time of its last job is not here. It is stored with that job, in
 * a {@link ScheduleStamp}. Times are in Unix milliseconds. The nested records are stored as JSON, so the names of
 * their components must not change.
 *
 * @param userId the user with whose permissions the schedule sends. That user may have been deleted
 * @param since when the schedule got its present settings. It makes jobs only for later times
 * @param lost when a purge, the removal of a partition or a restore last happened that may have deleted the schedule's
 *     last job, or null if none has. If no partition has a job of the schedule, it continues from this time
 * @param newestId the id that the schedule's next job gets in its stamp
 * @param places the partitions that the schedule has used, oldest first. The next job goes to the last one. The list is
 *     empty if the topic has no partitions
 * @param dropped whether the schedule is paused only because its declarer has dropped it. Declaring it again lifts that
 *     pause
 */
public record ScheduleEntry(
        String name,
        Settings settings,
        int userId,
        TimeAndCount since,
        @Nullable TimeAndCount lost,
        long newestId,
        List<Place> places,
        Declarer declarer,
        boolean dropped) {
    /** How many partitions a schedule remembers. If its last job is in an older one, it continues as after a purge. */
    private static final int PLACES_MAX = 16;
    /** The clocks of two brokers may differ by this much without either being wrong. */
    private static final long CLOCK_SKEW_MILLIS = 1_000;

    public ScheduleEntry {
        places = List.copyOf(places);
    }

    /** A schedule that nobody has declared. */
    public ScheduleEntry(
            String name,
            Settings settings,
            int userId,
            TimeAndCount since,
            @Nullable TimeAndCount lost,
            long newestId,
            List<Place> places) {
        this(name, settings, userId, since, lost, newestId, places, Declarer.NONE, false);
    }

    /**
     * What the user has set.
     *
     * @param cron the cron expression, or null if the schedule has an interval
     * @param everyMillis the interval, or 0 if the schedule has a cron expression
     * @param task the name of the task that each job calls, or null if the jobs name no task
     * @param expiresMillis see {@link JobOptions#expiresMillis}
     * @param unique whether each job is unique, with the schedule's name as its name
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
            boolean paused,
            long expiresMillis,
            boolean unique) {
        public Settings {
            headers = Collections.unmodifiableSortedMap(new TreeMap<>(headers));
        }

        public Settings withPaused(boolean isPaused) {
            return new Settings(
                    cron, everyMillis, zone, task, payload, key, headers, contentType, isPaused, expiresMillis, unique);
        }

        /** Returns the options of the jobs of the schedule that has this name. */
        public JobOptions jobOptions(String name) {
            return JobOptions.NONE
                    .withExpires(expiresMillis)
                    .withName(unique ? new JobOptions.Name(name, JobOptions.Mode.UNIQUE) : null);
        }
    }

    /**
     * A point in time, and how far the schedule had come by then.
     *
     * @param times how many scheduled times had passed since the schedule was created, not counting those during a
     *     pause. In {@link #lost}, this number is valid only if that time is not after {@link #since}. Otherwise the
     *     next change of the settings fills it in
     */
    public record TimeAndCount(long millis, long times) {}

    /**
     * A partition that the schedule uses or has used.
     *
     * @param id the {@link ScheduleStamp#id} of the schedule's jobs in that partition
     */
    public record Place(int partitionId, long id) {}

    /** Returns the id that this schedule had before it was last assigned to a partition. */
    public long previousId() {
        return newestId - ScheduleStamp.ID_STEP;
    }

    /** Returns the number that no other schedule of the topic has; see {@link ScheduleStamp#SLOTS}. */
    public int slot() {
        return ScheduleStamp.slotOf(newestId);
    }

    /** Returns the partition for the next job, or null if the topic has no partitions. */
    public @Nullable Place place() {
        return places.isEmpty() ? null : places.getLast();
    }

    public ScheduleEntry withUser(int newUserId) {
        return new ScheduleEntry(name, settings, newUserId, since, lost, newestId, places, declarer, dropped);
    }

    public ScheduleEntry withDeclarer(Declarer newDeclarer, boolean isDropped) {
        return new ScheduleEntry(name, settings, userId, since, lost, newestId, places, newDeclarer, isDropped);
    }

    /** Returns whether this declarer would pause the schedule by dropping it. */
    public boolean runsFor(Declarer by) {
        return declarer == by && !settings.paused();
    }

    /**
     * Repairs a schedule that was set or purged while the clock was ahead. If {@link #since} or {@link #lost} lies in
     * the future, the result has the present time there instead. Otherwise the schedule would skip all times until
     * then.
     */
    public ScheduleEntry withClockCorrected(long nowMillis) {
        boolean sinceIsAhead = since.millis() > nowMillis + CLOCK_SKEW_MILLIS;
        // Jobs up to the time in 'lost' may already have run. If that time is only a few minutes ahead, the schedule
        // waits for it, so that it repeats none of them.
        boolean lostIsAhead = lost != null && ScheduleStamp.isFarAhead(lost.millis(), nowMillis);
        var now = new TimeAndCount(nowMillis, since.times());
        return sinceIsAhead || lostIsAhead
                ? new ScheduleEntry(
                        name,
                        settings,
                        userId,
                        sinceIsAhead ? now : since,
                        lostIsAhead ? now : lost,
                        newestId,
                        places,
                        declarer,
                        dropped)
                : this;
    }

    /** Returns this schedule assigned to the partition of its jobs' key, or to partition 0 if they have no key. */
    ScheduleEntry inPartitionOfKey(int partitions, long nowMillis) {
        if (partitions == 0) {
            return this;
        }
        String key = settings.key() == null && settings.unique() ? name : settings.key();
        int wanted = key == null
                ? 0
                : Integer.remainderUnsigned(ConsumerKey.hash(key.getBytes(StandardCharsets.UTF_8)), partitions);
        if (!places.isEmpty() && places.getLast().partitionId() == wanted) {
            return this;
        }
        // The schedule may have used this partition before. A new id keeps a job from back then from being taken for
        // its last one.
        long id = newestId + ScheduleStamp.ID_STEP;
        var all = new ArrayList<>(places);
        all.add(new Place(wanted, id));
        var moved = new ScheduleEntry(name, settings, userId, since, lost, id, all, declarer, dropped);
        return all.size() > PLACES_MAX ? moved.withoutOldestPlaces(1, nowMillis) : moved;
    }

    /**
     * Returns this schedule after its topic has lost partitions, or their messages in a purge.
     *
     * @param partitions how many partitions, counted from partition 0, still have their messages
     */
    ScheduleEntry afterPartitionsRemoved(int partitions, long nowMillis) {
        int forgotten = places.size();
        while (forgotten > 0 && places.get(forgotten - 1).partitionId() < partitions) {
            forgotten--;
        }
        // Also forget the partitions that the schedule used before a deleted one. Their last job may be older than the
        // deleted one, and continuing from it could repeat a job.
        return forgotten == 0 ? this : withoutOldestPlaces(forgotten, nowMillis);
    }

    /**
     * Returns this schedule with a note that its last job may be missing from this time on. A restore needs that,
     * because the archive lacks the jobs that retention had already deleted.
     */
    public ScheduleEntry markLastJobLost(long millis) {
        return withoutOldestPlaces(0, millis);
    }

    /** Forgets the oldest partitions, and notes in {@link #lost} that the last job may have gone with them. */
    private ScheduleEntry withoutOldestPlaces(int count, long nowMillis) {
        var lostAt = new TimeAndCount(Math.max(nowMillis, since.millis()), since.times());
        return new ScheduleEntry(
                name,
                settings,
                userId,
                since,
                lostAt,
                newestId,
                places.subList(count, places.size()),
                declarer,
                dropped);
    }
}
