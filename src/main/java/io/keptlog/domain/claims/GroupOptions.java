// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain.claims;

import io.keptlog.domain.RecordComponents;
import java.time.Duration;
import java.util.Collections;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * How a consumer group shares work. Stored in the catalog as JSON: the names of the components must not change, and new ones go at the end.
 *
 * @param startMicros the time that the group's {@link StartOffset}s stand for; {@link #FIRST} for the oldest message
 * @param delayMillis a message can be claimed this long after its append
 * @param pauseReason why the group has paused itself; null if it runs, or if a user paused it
 * @param pauseAfter the group pauses itself after this many dead letters in a row in one partition; 0 = never
 * @param explicit sorted keys of the options that a client set
 * @param queue null unless the group is a queue
 * @param keepScheduled whether the group also gets the events before its start that are due after it. Users cannot
 *     set it. It is true for a start other than {@code first}, unless a release before 0.9.0 has stored that start
 * @param rateLimit null for none
 * @param maxInFlight 0 for no limit
 * @param fair whether keys take turns
 * @param resultExpiryMillis how long the result of a job is kept after its acknowledgement
 * @param maxInFlightPerKey 0 for no limit
 * @param rateLimitPerKey null for none
 * @param setBy an {@link OptionSetter} for the keys of some options; see {@link #setterOf}
 * @param timedPause the last pause for a time, which may be over. It is independent of {@code paused}
 */
public record GroupOptions(
        Order order,
        long startMicros,
        long leaseMillis,
        long backoffMillis,
        long backoffMaxMillis,
        int maxDeliveries,
        @Nullable DeadLetterTopic deadLetterTopic,
        OnDeadLetter onDeadLetter,
        long delayMillis,
        boolean paused,
        @Nullable String pauseReason,
        int pauseAfter,
        Set<String> explicit,
        @Nullable QueueEntry queue,
        boolean keepScheduled,
        @Nullable RateLimit rateLimit,
        int maxInFlight,
        boolean fair,
        long resultExpiryMillis,
        int maxInFlightPerKey,
        @Nullable RateLimit rateLimitPerKey,
        Map<String, String> setBy,
        @Nullable TimedPause timedPause) {
    public static final long FIRST = 0;
    public static final long LEASE_MIN_MILLIS = 1_000;
    public static final long LEASE_MAX_MILLIS = 3_600_000;
    /** The lease of a received message may also be 0. */
    public static final long QUEUE_LEASE_MAX_MILLIS = 12 * 3_600_000L;
    /** The longest back-off, delay of a release, or delay of a group: 30 days. */
    public static final long PAUSE_MAX_MILLIS = 30L * 24 * 3_600_000;

    public static final long RESULT_EXPIRY_MIN_MILLIS = 1_000;
    public static final long RESULT_EXPIRY_MAX_MILLIS = Duration.ofDays(365).toMillis();

    /** The highest {@code max_deliveries}. */
    public static final int DELIVERIES_MAX = 10_000;
    /** The {@code max_deliveries} of a queue that has no limit. Users write and read it as 0. */
    public static final int UNLIMITED_DELIVERIES = Integer.MAX_VALUE;

    /** For the annotations of the API and the commands, which take only constants. A test requires every option here. */
    public static final String SUMMARY =
            "order (key, partition or none), start (first, now or a time), lease, backoff, backoff_max, max_deliveries,"
                    + " dead_letter_topic, dead_letter_queue, on_dead_letter (block or skip), delay, paused, pause_after,"
                    + " rate_limit (such as 10/s), max_in_flight, rate_limit_per_key, max_in_flight_per_key,"
                    + " fair, result_expiry, queue. Durations need a unit.";

    private static final RecordComponents<GroupOptions> COMPONENTS = new RecordComponents<>(GroupOptions.class);

    public static final GroupOptions DEFAULT = new GroupOptions(
            Order.KEY,
            FIRST,
            30_000,
            1_000,
            300_000,
            10,
            null,
            OnDeadLetter.BLOCK,
            0,
            false,
            null,
            100,
            Set.of(),
            null,
            false,
            null,
            0,
            false,
            Duration.ofDays(1).toMillis(),
            0,
            null,
            Map.of(),
            null);
    /** A queue makes no dead letters unless it is told to, and has no back-off. */
    public static final GroupOptions QUEUE_DEFAULT = DEFAULT.withUnlimitedDeliveries()
            .with("order", Order.NONE)
            .with("backoffMillis", 0L)
            .with("pauseAfter", 0);

    public GroupOptions {
        explicit = Collections.unmodifiableSortedSet(new TreeSet<>(explicit));
        setBy = Collections.unmodifiableSortedMap(new TreeMap<>(setBy));
    }

    /** Which messages must wait for earlier ones. */
    public enum Order {
        KEY,
        PARTITION,
        NONE
    }

    /** What happens to a dead letter if the group has no topic for it. */
    public enum OnDeadLetter {
        BLOCK,
        SKIP
    }

    /**
     * A topic of the same stream. Ids can be used again, so the times of creation tell a successor from the topic or user that was meant.
     *
     * @param userId the user who named the topic, and with whose rights dead letters are sent
     */
    public record DeadLetterTopic(int topicId, long topicCreatedAtMicros, int userId, long userCreatedAtMicros) {}

    /** Whether a dead letter stays until an operator decides. */
    public boolean blocks() {
        return deadLetterTopic == null && onDeadLetter == OnDeadLetter.BLOCK;
    }

    /** Whether a claim or a receive needs a {@link Permit}. */
    public boolean hasLimits() {
        return rateLimit != null || maxInFlight > 0;
    }

    /** Whether each key has limits of its own. Each partition enforces these alone, unlike the limits of the whole group, for which it asks partition 0. */
    public boolean limitsKeys() {
        return rateLimitPerKey != null || maxInFlightPerKey > 0;
    }

    /** Returns the {@link OptionSetter} of an option. That of {@code dead_letter_queue} is under {@code dead_letter_topic}. */
    public String setterOf(String key) {
        return setBy.getOrDefault(key, explicit.contains(key) ? OptionSetter.USER : OptionSetter.NOBODY);
    }

    /** A broker of 0.9.0 cannot read the result, so call this only behind the gate of its format. */
    public GroupOptions withSetter(String key, String setter) {
        var changed = new TreeMap<>(setBy);
        changed.put(key, setter);
        return with("setBy", changed);
    }

    /** Returns the Unix time at which the present pause for a time ends, or 0 if there is none. */
    public long pausedUntilMillis(long nowMillis) {
        return timedPause != null && timedPause.lastsAt(nowMillis) ? timedPause.endMillis() : 0;
    }

    /** Whether the group hands out nothing, because of either kind of pause. */
    public boolean isPausedAt(long nowMillis) {
        return paused || pausedUntilMillis(nowMillis) != 0;
    }

    public GroupOptions withTimedPause(@Nullable TimedPause pause) {
        return with("timedPause", pause);
    }

    public GroupOptions pausedBecause(String reason) {
        return with("paused", true).with("pauseReason", reason);
    }

    public GroupOptions withQueue(@Nullable QueueEntry newQueue) {
        return with("queue", newQueue);
    }

    public GroupOptions withUnlimitedDeliveries() {
        return with("maxDeliveries", UNLIMITED_DELIVERIES);
    }

    public GroupOptions withDeadLetterTopic(@Nullable DeadLetterTopic newTopic) {
        return with("deadLetterTopic", newTopic);
    }

    public GroupOptions keepingScheduled() {
        return with("keepScheduled", true);
    }

    public GroupOptions withStart(long micros) {
        return with("startMicros", micros);
    }

    public @Nullable Object get(String component) {
        return COMPONENTS.get(this, component);
    }

    public GroupOptions with(String component, @Nullable Object value) {
        return COMPONENTS.with(this, component, value);
    }
}
