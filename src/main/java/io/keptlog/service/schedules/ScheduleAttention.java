// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.schedules;

import io.keptlog.domain.Finding;
import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.domain.catalog.Declarer;
import io.keptlog.domain.catalog.ScheduleEntry;
import io.keptlog.domain.catalog.StreamEntry;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.catalog.UserEntry;
import io.keptlog.service.Senders;
import io.keptlog.service.schedules.Scheduler.Failure;
import io.keptlog.storage.Catalog;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Reports the schedules that cannot store their jobs, for example because a disk is full, and those that their declarer
 * has dropped. Schedules whose user may no longer send are reported by {@link Senders} instead. Thread-safe.
 */
public final class ScheduleAttention {
    private static final int LISTED_MAX = 100;

    private final Catalog catalog;
    private final Scheduler scheduler;

    public ScheduleAttention(Catalog catalog, Scheduler scheduler) {
        this.catalog = catalog;
        this.scheduler = scheduler;
    }

    /** Returns the findings that this server knows of, for all topics, without asking other brokers. */
    public List<Finding> known() {
        return findings(catalog.state(), topic -> true, scheduler::failuresHere);
    }

    /** Returns the findings of all brokers, but only for the topics that this user may read. */
    public List<Finding> list(int userId) {
        CatalogState state = catalog.state();
        UserEntry user = state.users().get(userId);
        return findings(
                state,
                topic -> user != null
                        && user.effectivePermissions()
                                .on(topic.streamId(), topic.id())
                                .readTopic(),
                scheduler::failures);
    }

    private static List<Finding> findings(
            CatalogState state, Predicate<TopicEntry> visible, Supplier<List<Failure>> failures) {
        var failing = new ArrayList<Finding>();
        var dropped = new ArrayList<Finding>();
        Reasons reasons = null;
        for (StreamEntry stream : state.streams().values()) {
            for (TopicEntry topic : stream.topics().values()) {
                if (topic.schedules().isEmpty() || !visible.test(topic)) {
                    continue;
                }
                reasons = reasons == null ? new Reasons(failures.get()) : reasons;
                // The metrics call this every few seconds, so look for a reason only if something has failed.
                boolean mayFail =
                        !reasons.byName.isEmpty() || topic.partitions().isEmpty();
                var place = Finding.Subject.inTopic(Finding.Subject.Kind.SCHEDULE, stream.id(), topic.id());
                for (ScheduleEntry schedule : topic.schedules().values()) {
                    String reason = mayFail ? reasons.of(topic, schedule) : null;
                    if (reason != null && failing.size() < LISTED_MAX) {
                        failing.add(Finding.warning(
                                        Finding.Reason.SCHEDULE_FAILING,
                                        subject(stream, topic, schedule) + " cannot store its job. " + reason)
                                .about(place));
                    }
                    if (schedule.dropped() && dropped.size() < LISTED_MAX) {
                        dropped.add(Finding.warning(
                                        Finding.Reason.SCHEDULE_DROPPED,
                                        subject(stream, topic, schedule) + " is paused, because "
                                                + (schedule.declarer() == Declarer.FILE
                                                        ? "a definitions file"
                                                        : "a worker's code")
                                                + " has stopped declaring it.")
                                .about(place));
                    }
                }
            }
        }
        failing.addAll(dropped);
        return failing;
    }

    private static String subject(StreamEntry stream, TopicEntry topic, ScheduleEntry schedule) {
        return "The schedule " + stream.name() + "/" + topic.name() + "/" + schedule.name();
    }

    /** Looks up why a schedule cannot store its job. */
    static final class Reasons {
        private final Map<List<Object>, String> byName = new HashMap<>();

        Reasons(List<Failure> failures) {
            failures.forEach(one -> byName.put(List.of(one.streamId(), one.topicId(), one.name()), one.reason()));
        }

        @Nullable
        String of(TopicEntry topic, ScheduleEntry schedule) {
            if (schedule.settings().paused()) {
                return null;
            }
            return schedule.place() == null
                    ? "The topic has no partitions."
                    : byName.get(List.of(topic.streamId(), topic.id(), schedule.name()));
        }
    }
}
