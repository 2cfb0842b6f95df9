// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.status;

import static io.keptlog.domain.Finding.critical;
import static io.keptlog.domain.Finding.warning;
import static io.keptlog.service.status.Wording.count;
import static io.keptlog.service.status.Wording.span;

import com.google.common.base.Suppliers;
import io.keptlog.domain.Finding;
import io.keptlog.domain.Finding.Reason;
import io.keptlog.domain.Lag;
import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.domain.catalog.StreamEntry;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.catalog.TopicEntry.GroupEntry;
import io.keptlog.domain.claims.GroupOptions;
import io.keptlog.domain.claims.ResultLoss;
import io.keptlog.service.groups.GroupService.GroupView;
import io.keptlog.service.groups.LagService;
import io.keptlog.service.groups.LagService.GroupLag;
import io.keptlog.service.groups.Queue;
import io.keptlog.service.workers.WorkerCounts;
import io.keptlog.storage.Catalog;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** The one place that decides whether a group or a consumer needs attention. Replies, the console, the commands and the alerts only show its findings. Thread-safe. */
public final class GroupAttention {
    /** Long enough for a deployment, or for an autoscaler to start the first worker. */
    private static final Duration WITHOUT_WORKER_MAX = Duration.ofMinutes(1);

    private static final Duration WAIT_MAX = Duration.ofMinutes(5);

    private final Catalog catalog;
    private final LagService lags;
    private final Supplier<WorkerCounts> workers;

    public GroupAttention(Catalog catalog, LagService lags, Supplier<WorkerCounts> workers) {
        this.catalog = catalog;
        this.lags = lags;
        this.workers = workers;
    }

    /** The findings that apply to plain consumers and groups alike. */
    public static List<Finding> ofConsumer(Lag lag) {
        var found = new ArrayList<Finding>();
        if (lag.holdsBackRetention()) {
            found.add(warning(Reason.HOLDS_BACK_RETENTION, "holds back retention"));
        }
        if (!lag.complete()) {
            found.add(warning(Reason.INCOMPLETE, "incomplete, because a partition did not answer"));
        }
        return found;
    }

    public Check check() {
        return new Check();
    }

    private record GroupId(int streamId, int topicId, int groupId) {
        static GroupId of(TopicEntry topic, GroupEntry group) {
            return new GroupId(topic.streamId(), topic.id(), group.id());
        }
    }

    /** The groups that send their dead letters to each dead letter queue. */
    private Map<GroupId, List<GroupView>> findSources() {
        CatalogState state = catalog.state();
        var found = new HashMap<GroupId, List<GroupView>>();
        for (StreamEntry stream : state.streams().values()) {
            for (TopicEntry topic : stream.topics().values()) {
                for (GroupEntry group : topic.groups().values()) {
                    Queue queue = deadLetterQueue(stream, group);
                    if (queue != null) {
                        found.computeIfAbsent(GroupId.of(queue.topic(), queue.group()), id -> new ArrayList<>())
                                .add(GroupView.of(state, topic, group));
                    }
                }
            }
        }
        return found;
    }

    private static @Nullable Queue deadLetterQueue(StreamEntry stream, GroupEntry source) {
        GroupOptions.DeadLetterTopic named = source.options().deadLetterTopic();
        TopicEntry target = named == null ? null : stream.topics().get(named.topicId());
        return named == null || target == null || target.createdAtMicros() != named.topicCreatedAtMicros()
                ? null
                : Queue.forDeadLetters(source, target);
    }

    /** One look at any number of groups. It asks the brokers for their workers at most once, and only if that matters. */
    public final class Check {
        private final Supplier<WorkerCounts> counts = Suppliers.memoize(workers::get);
        private final Supplier<Map<GroupId, List<GroupView>>> sources =
                Suppliers.memoize(GroupAttention.this::findSources);

        private Check() {}

        int workersOf(TopicEntry topic, GroupEntry group) {
            return counts.get().of(topic, group);
        }

        /** Returns when the group's pause for a time ends, or null. That pause is no finding, because it ends by itself. */
        public @Nullable Instant pausedUntil(GroupEntry group) {
            return lags.pausedUntil(group);
        }

        /** A finding that explains the others comes first. */
        public List<Finding> of(GroupLag one) {
            TopicEntry topic = one.group().topic();
            return of(topic, one.group().entry(), one.lag(), topic.partitions().size());
        }

        /** @param partitions how many the lag covers */
        List<Finding> of(TopicEntry topic, GroupEntry group, Lag lag, int partitions) {
            var found = new ArrayList<Finding>();
            GroupOptions options = group.options();
            if (options.paused()) {
                found.add(
                        options.pauseReason() == null
                                ? warning(Reason.PAUSED, "paused")
                                : critical(Reason.PAUSED, "paused itself"));
            }
            long blocking = blockingLetters(lag);
            if (blocking > 0) {
                found.add(critical(
                        Reason.BLOCKED,
                        "blocked by " + count(blocking, "dead letter") + ", with "
                                + count(lag.jobs().behindDead(), "job") + " held"));
            }
            if (lag.lost() > 0) {
                found.add(critical(Reason.LOST, "lost " + count(lag.lost(), "message")));
            }
            ResultLoss resultLoss = lag.jobs().resultLoss();
            if (resultLoss != null) {
                found.add(ofResults(resultLoss));
            }
            if (lag.jobs().hinderedPartitions() > 0) {
                found.add(critical(
                        Reason.HINDERED, "hindered in " + count(lag.jobs().hinderedPartitions(), "partition")));
            }
            long letters = lag.jobs().dead() - blocking;
            if (!options.paused()) {
                ofBacklog(topic, group, lag, partitions)
                        .or(() -> ofHeld(lag))
                        .filter(one -> letters == 0 || one.reason() != Reason.DEAD_LETTERS)
                        .ifPresent(found::add);
            }
            if (letters > 0) {
                found.add(ofLetters(letters));
            }
            found.addAll(ofConsumer(lag));
            return found;
        }

        private Optional<Finding> ofBacklog(TopicEntry topic, GroupEntry group, Lag lag, int partitions) {
            long waiting = lag.ready()
                    + lag.dueRetries()
                    - lag.jobs().limited()
                    + lag.jobs().stalled();
            if (waiting <= 0 || lag.readyAgeMillis() < WITHOUT_WORKER_MAX.toMillis()) {
                return Optional.empty();
            }
            List<GroupView> itsSources =
                    group.options().queue() == null ? null : sources.get().get(GroupId.of(topic, group));
            if (itsSources != null) {
                return ofDeadLetterQueue(lag.messages() + lag.jobs().scheduled(), itsSources);
            }
            String jobs = count(waiting, "job") + " waiting for up to " + span(lag.readyAgeMillis());
            if (pausedUntil(group) != null) {
                // A paused group needs no worker. But pauses can follow each other for ever, so a long wait is
                // reported.
                return lag.readyAgeMillis() < WAIT_MAX.toMillis()
                        ? Optional.empty()
                        : Optional.of(warning(Reason.BEHIND, jobs + ", and paused for a time"));
            }
            if (lag.jobs().stalled() > 0 && lag.readyAgeMillis() >= WAIT_MAX.toMillis()) {
                return Optional.of(
                        warning(Reason.BEHIND, jobs + ", because unfinished jobs fill max_in_flight_per_key"));
            }
            if (lag.jobs().atLimit()) {
                // A limit is the operator's choice, as long as jobs get through it.
                return lag.readyAgeMillis() >= WAIT_MAX.toMillis() && lags.isStalled(topic, group, WAIT_MAX)
                        ? Optional.of(warning(Reason.BEHIND, jobs + ", because unfinished jobs fill max_in_flight"))
                        : Optional.empty();
            }
            // A group that polls and stores offsets has readers, which the server does not count.
            boolean polls = !group.claimed() && lag.partitionsWithoutOffset() < partitions;
            if (!polls && lag.claimed() == 0 && counts.get().complete() && workersOf(topic, group) == 0) {
                return Optional.of(critical(Reason.NO_WORKER, "no worker, and " + jobs));
            }
            return lag.readyAgeMillis() < WAIT_MAX.toMillis()
                    ? Optional.empty()
                    : Optional.of(warning(Reason.BEHIND, jobs));
        }

        /** It is meant to have no worker. Its sources report their letters, unless they were purged or reset since. */
        private Optional<Finding> ofDeadLetterQueue(long unfinished, List<GroupView> itsSources) {
            long unreported = unfinished
                    - lags.of(itsSources).stream()
                            .mapToLong(source ->
                                    source.lag().jobs().dead() - source.lag().blocked())
                            .sum();
            return unreported > 0 ? Optional.of(ofLetters(unreported)) : Optional.empty();
        }
    }

    /** The dead letters that are still in their partitions block a group only while jobs wait behind one of them. */
    private static long blockingLetters(Lag lag) {
        return lag.jobs().behindDead() > 0 ? lag.blocked() : 0;
    }

    /** The group's other jobs go on, so these letters are only a warning. */
    private static Finding ofLetters(long letters) {
        return warning(Reason.DEAD_LETTERS, count(letters, "dead letter") + " to decide");
    }

    private static Finding ofResults(ResultLoss loss) {
        String cause = switch (loss.cause()) {
            case DISK_SPACE -> "the disk was short";
            case PARTITION_LIMIT -> "the limit of partitions left no room for their log";
            case DAMAGE -> "their log was damaged or could not be written";
        };
        return warning(
                Reason.RESULTS_LOST,
                "lost results before their expiry, most recently at "
                        + Instant.ofEpochMilli(loss.millis()).truncatedTo(ChronoUnit.SECONDS) + ", because " + cause);
    }

    /** A job that fails again and again holds up its key, in a queue without a limit of deliveries for ever. */
    private static Optional<Finding> ofHeld(Lag lag) {
        long held = lag.jobs().heldByKey();
        return held == 0
                        || blockingLetters(lag) > 0
                        || lag.jobs().atLimit()
                        || lag.heldAgeMillis() < WAIT_MAX.toMillis()
                ? Optional.empty()
                : Optional.of(warning(
                        Reason.BEHIND,
                        count(held, "job") + " held behind retries for up to " + span(lag.heldAgeMillis())));
    }
}
