// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.groups;

import io.keptlog.domain.ConsumerKey;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.Lag;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.catalog.TopicEntry.GroupEntry;
import io.keptlog.domain.claims.GroupOptions;
import java.util.List;

/**
 * Decides whether the jobs of a topic allow another number of partitions. Only groups that protect their jobs count. It asks
 * the groups, so never call it inside a change of the catalog. It does not stop sends. Thread-safe.
 */
public final class UnfinishedJobs {
    private static final int COUNTING_MAX_MILLIS = 10_000;

    private final PartitionLags lags;
    private final NamedJobs names;

    public UnfinishedJobs(PartitionLags lags, NamedJobs names) {
        this.lags = lags;
        this.names = names;
    }

    /** @throws KeptlogException UNFINISHED_JOBS, or TRANSIENT_NOT_ACCEPTED if a partition cannot be counted */
    public void requireResizable(TopicEntry topic, int newCount) {
        var deadline = Deadline.inMillis(COUNTING_MAX_MILLIS);
        List<PartitionSpec> all = topic.specs();
        List<GroupEntry> groups = topic.groups().values().stream()
                .filter(GroupEntry::protectsJobs)
                .toList();
        if (newCount < all.size()) {
            requireNone(topic, groups, all.subList(newCount, all.size()), "in the partitions that would go.", deadline);
        }
        List<GroupEntry> ordered = groups.stream()
                .filter(group -> group.options().order() != GroupOptions.Order.NONE)
                .toList();
        requireNone(
                topic,
                ordered,
                all,
                "and keeps an order. Keys would move to other partitions, where new jobs could overtake older ones.",
                deadline);
        for (GroupEntry group : groups) {
            if (!ordered.contains(group) && names.hasAny(topic, group, deadline)) {
                throw new KeptlogException(
                        ErrorCode.UNFINISHED_JOBS,
                        "The group '" + group.name() + "' of the topic '" + topic.name()
                                + "' has unfinished jobs that were sent with 'unique' or 'replace'. Their names would move to"
                                + " other partitions, where a new job could neither replace them nor wait for them. Stop"
                                + " those senders, and finish or skip the jobs first, including jobs for later.",
                        "partitions_count");
            }
        }
    }

    private void requireNone(
            TopicEntry topic, List<GroupEntry> groups, List<PartitionSpec> partitions, String harm, Deadline deadline) {
        if (groups.isEmpty()) {
            return;
        }
        List<PartitionLags.View> views = partitions.stream()
                .map(partition -> lags.view(partition, true, deadline))
                .toList();
        for (GroupEntry group : groups) {
            var consumer = new ConsumerKey(ConsumerKey.Kind.CONSUMER_GROUP, group.id());
            Lag lag = LagService.total(views.stream().map(view -> view.of(consumer, group)));
            // A dead letter that blocks its key is also among the messages.
            long jobs = lag.messages() + lag.jobs().scheduled() + lag.jobs().dead() - lag.blocked();
            String subject = "The group '" + group.name() + "' of the topic '" + topic.name() + "'";
            if (jobs > 0) {
                throw new KeptlogException(
                        ErrorCode.UNFINISHED_JOBS,
                        subject + " has " + (lag.complete() ? "" : "at least ") + jobs
                                + (jobs == 1 ? " unfinished job " : " unfinished jobs ") + harm
                                + " Stop the senders, and finish or skip the jobs first, including dead letters and jobs for later.",
                        "partitions_count");
            }
            if (!lag.complete()) {
                throw KeptlogException.retryable(
                        ErrorCode.TRANSIENT_NOT_ACCEPTED,
                        subject
                                + " may have unfinished jobs in a partition that is damaged or does not answer. Nothing was changed.",
                        1);
            }
        }
    }
}
