// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.groups;

import io.keptlog.domain.ConsumerKey;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.Lag;
import io.keptlog.domain.LongComputation;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.catalog.TopicEntry.GroupEntry;
import io.keptlog.domain.claims.GroupOptions;
import io.keptlog.service.FormatGate;
import io.keptlog.service.OpenLogs;
import io.keptlog.storage.Catalog;
import io.keptlog.storage.Format;
import io.keptlog.storage.PartitionLog;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.ObjIntConsumer;

/**
 * Decides whether the jobs of a topic allow another number of partitions. Only groups that protect their jobs count. It
 * asks the groups, so never call it inside a change of the catalog. Thread-safe.
 */
public final class UnfinishedJobs {
    private static final int COUNTING_MAX_MILLIS = 20_000;

    /** Sends wait for the count of a closed topic. */
    private static final int COUNTING_CLOSED_MAX_MILLIS = 5_000;

    private static final String ADVICE =
            " Stop the senders, and finish or skip the jobs first, including dead letters and jobs for later.";

    private final Catalog catalog;
    private final OpenLogs openLogs;
    private final PartitionLags lags;
    private final JobLookup lookup;

    public UnfinishedJobs(Catalog catalog, OpenLogs openLogs, PartitionLags lags, JobLookup lookup) {
        this.catalog = catalog;
        this.openLogs = openLogs;
        this.lags = lags;
        this.lookup = lookup;
    }

    /**
     * Returns the check for one request, which takes a topic and its new number of partitions. It throws
     * UNFINISHED_JOBS, or TRANSIENT_NOT_ACCEPTED if a partition cannot be counted. Run it before the topic is closed to
     * sends and again afterwards. The second run reads only the messages that have arrived since the first.
     */
    public ObjIntConsumer<TopicEntry> newCheck() {
        return new Check();
    }

    private record Search(long incarnation, int groupId, GroupOptions.Order order, int oldCount, int newCount) {}

    /** The offset up to which a search has found no job. It holds only while the log keeps its epoch. */
    private record Searched(long epoch, long endOffset) {}

    private final class Check implements ObjIntConsumer<TopicEntry> {
        private final Map<Search, Searched> searched = new HashMap<>();

        @Override
        public void accept(TopicEntry topic, int newCount) {
            List<GroupEntry> groups = topic.groups().values().stream()
                    .filter(GroupEntry::protectsJobs)
                    .toList();
            if (groups.isEmpty()) {
                return;
            }
            var deadline = Deadline.inMillis(topic.resize() == null ? COUNTING_MAX_MILLIS : COUNTING_CLOSED_MAX_MILLIS);
            List<PartitionSpec> all = topic.specs();
            if (newCount < all.size()) {
                new FormatGate(catalog).require(Format.BEGUN_JOBS, "Removals of partitions that can have jobs");
            }
            all.forEach(partition -> awaitVisible(partition, deadline));
            List<PartitionLags.View> views = all.stream()
                    .map(partition -> lags.view(partition, true, deadline))
                    .toList();
            int staying = Math.min(newCount, all.size());
            for (GroupEntry group : groups) {
                requireNone(topic, group, views.subList(staying, all.size()));
            }
            for (GroupEntry group : groups) {
                List<PartitionSpec> withJobs = all.subList(0, staying).stream()
                        .filter(partition ->
                                hasJobs(topic, group, views.get(partition.ref().partitionId())))
                        .toList();
                if (!withJobs.isEmpty()) {
                    requireNoneMoves(topic, group, withJobs, newCount, deadline);
                }
            }
        }

        private void requireNoneMoves(
                TopicEntry topic, GroupEntry group, List<PartitionSpec> partitions, int newCount, Deadline deadline) {
            int oldCount = topic.partitions().size();
            GroupOptions.Order order = group.options().order();
            var moving = new MovingJobs(catalog, openLogs, lookup, group, oldCount, newCount);
            boolean isComplete = LongComputation.run(() -> partitions.stream()
                    .allMatch(partition -> search(
                            new Search(partition.incarnation(), group.id(), order, oldCount, newCount),
                            lookup.open(partition),
                            moving,
                            deadline)));
            if (moving.found() > 0) {
                throw refusal(
                        topic,
                        group,
                        moving.found(),
                        isComplete,
                        order == GroupOptions.Order.NONE
                                ? "with a name that would move to another partition, where a new job of that name could"
                                        + " neither replace the old one nor wait for it."
                                : "with a key or name that would move to another partition, where new jobs could overtake"
                                        + " older ones.");
            }
            if (!isComplete) {
                throw uncounted(topic, group, "has too large a backlog to search it for keys and names in time.");
            }
        }

        private boolean search(Search search, PartitionLog log, MovingJobs moving, Deadline deadline) {
            PartitionLog.LogStatus status = log.status();
            Searched before = searched.get(search);
            long from = before != null && before.epoch == status.epoch() ? before.endOffset : 0;
            boolean isComplete = moving.search(log, from, status.visibleEnd(), deadline);
            if (isComplete && moving.found() == 0) {
                searched.put(search, new Searched(status.epoch(), status.visibleEnd()));
            }
            return isComplete;
        }
    }

    /** A group does not see the messages that still wait for their fsync, but their senders may be confirmed. */
    private void awaitVisible(PartitionSpec partition, Deadline deadline) {
        try {
            PartitionLog log = openLogs.require(partition, deadline, ErrorCode.TRANSIENT_NOT_ACCEPTED);
            PartitionLog.LogStatus status = log.status();
            if (status.visibleEnd() < status.endOffset()) {
                var _ = log.syncTarget().awaitPersisted(status.endOffset(), deadline);
            }
        } catch (KeptlogException e) {
            throw KeptlogException.retryable(
                    ErrorCode.TRANSIENT_NOT_ACCEPTED,
                    "The jobs of partition " + partition.ref().partitionId()
                            + " cannot be counted, so nothing was changed. The cause: " + e.reason(),
                    1);
        }
    }

    private static void requireNone(TopicEntry topic, GroupEntry group, List<PartitionLags.View> removed) {
        if (removed.isEmpty()) {
            return;
        }
        Lag lag = lagOf(group, removed);
        if (unfinished(lag) > 0) {
            throw refusal(topic, group, unfinished(lag), lag.complete(), "in the partitions that would go.");
        }
        requireComplete(topic, group, lag);
    }

    private static boolean hasJobs(TopicEntry topic, GroupEntry group, PartitionLags.View partition) {
        Lag lag = lagOf(group, List.of(partition));
        requireComplete(topic, group, lag);
        return unfinished(lag) > 0;
    }

    private static Lag lagOf(GroupEntry group, List<PartitionLags.View> partitions) {
        var consumer = new ConsumerKey(ConsumerKey.Kind.CONSUMER_GROUP, group.id());
        return LagService.total(partitions.stream().map(view -> view.of(consumer, group)));
    }

    private static long unfinished(Lag lag) {
        // A dead letter that blocks its key is also among the messages.
        return lag.messages() + lag.jobs().scheduled() + lag.jobs().dead() - lag.blocked();
    }

    private static void requireComplete(TopicEntry topic, GroupEntry group, Lag lag) {
        if (!lag.complete()) {
            throw uncounted(
                    topic, group, "may have unfinished jobs in a partition that is damaged or does not answer.");
        }
    }

    private static KeptlogException refusal(
            TopicEntry topic, GroupEntry group, long jobs, boolean isExact, String harm) {
        return new KeptlogException(
                ErrorCode.UNFINISHED_JOBS,
                subject(topic, group) + " has " + (isExact ? "" : "at least ") + jobs
                        + (jobs == 1 ? " unfinished job " : " unfinished jobs ") + harm + ADVICE,
                "partitions_count");
    }

    private static KeptlogException uncounted(TopicEntry topic, GroupEntry group, String why) {
        return KeptlogException.retryable(
                ErrorCode.TRANSIENT_NOT_ACCEPTED, subject(topic, group) + " " + why + " Nothing was changed.", 1);
    }

    private static String subject(TopicEntry topic, GroupEntry group) {
        return "The group '" + group.name() + "' of the topic '" + topic.name() + "'";
    }
}
