// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.status;

import io.keptlog.domain.Deadline;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.catalog.TopicEntry.GroupEntry;
import io.keptlog.service.groups.GroupService.GroupView;
import io.keptlog.storage.AllBrokers;
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * How many jobs each group has finished and failed in the last hour. Each server counts the partitions that it writes, in
 * memory, and a question adds up the counts of all brokers. Thread-safe.
 */
public final class GroupRates {
    public static final int INTERVAL_SECONDS = RateHistory.INTERVAL_MILLIS / 1_000;

    private static final Duration ASKING_MAX = Duration.ofSeconds(2);

    private final RateHistory history;
    private final AllBrokers.Query<Question, RateHistory.Sums> everywhere;

    public GroupRates(Optional<AllBrokers> brokers, InstantSource clock) {
        history = new RateHistory(clock.millis(), UsageSurvey.CONSUMERS_MAX);
        everywhere = brokers.orElse(AllBrokers.ONLY_THIS)
                .register("group-rates", Question.class, RateHistory.Sums.class, asked -> history.sum(asked.groups));
    }

    /** Brokers send this record to each other as JSON, so the names of its components must not change. */
    record Question(List<RateHistory.Group> groups) {}

    /**
     * Lists of the same length, oldest first. The last interval is still being counted.
     *
     * @param times when each interval ends, in seconds since 1970
     * @param countedSince from when on all brokers that answered have counts, in seconds since 1970
     * @param complete false if some broker's counts are missing
     */
    public record Rates(List<Long> times, List<Long> done, List<Long> failed, long countedSince, boolean complete) {}

    static RateHistory.Group keyOf(TopicEntry topic, GroupEntry group) {
        return new RateHistory.Group(topic.streamId(), topic.id(), group.id(), group.createdAtMicros());
    }

    RateHistory history() {
        return history;
    }

    /** The sum of these groups, since the start of the broker that has run longest. */
    public Rates of(List<GroupView> groups) {
        List<RateHistory.Group> keys =
                groups.stream().map(one -> keyOf(one.topic(), one.entry())).toList();
        RateHistory.Sums own = history.sum(keys);
        AllBrokers.Replies<RateHistory.Sums> all = everywhere.ask(new Question(keys), Deadline.in(ASKING_MAX));
        return total(all.replies().isEmpty() ? List.of(own) : all.replies(), all.complete());
    }

    static Rates total(List<RateHistory.Sums> brokers, boolean complete) {
        long last = brokers.stream().mapToLong(RateHistory.Sums::last).max().orElseThrow();
        long oldest = brokers.stream().mapToLong(RateHistory.Sums::first).min().orElseThrow();
        long newest = brokers.stream().mapToLong(RateHistory.Sums::first).max().orElseThrow();
        var rates =
                new Rates(new ArrayList<>(), new ArrayList<>(), new ArrayList<>(), newest * INTERVAL_SECONDS, complete);
        for (long interval = Math.max(oldest, last - RateHistory.INTERVALS + 1); interval <= last; interval++) {
            long done = 0;
            long failed = 0;
            for (RateHistory.Sums one : brokers) {
                if (interval >= one.first() && interval <= one.last()) {
                    done += one.done().get((int) (interval - one.first()));
                    failed += one.failed().get((int) (interval - one.first()));
                }
            }
            rates.times.add((interval + 1) * INTERVAL_SECONDS);
            rates.done.add(done);
            rates.failed.add(failed);
        }
        return rates;
    }
}
