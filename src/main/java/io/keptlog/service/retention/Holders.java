// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.retention;

import io.keptlog.claims.steps.GroupStart;
import io.keptlog.domain.ConsumerKey;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.catalog.TopicEntry.GroupEntry;
import io.keptlog.storage.OffsetStore;
import io.keptlog.storage.OffsetStore.ConsumerOffset;
import io.keptlog.storage.PartitionLog;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Finds the consumers and groups for which the first segments of a partition must stay. Thread-safe. */
final class Holders {
    private final OffsetStore offsets;
    private final WaitingJobs jobs;

    Holders(OffsetStore offsets, WaitingJobs jobs) {
        this.offsets = offsets;
        this.jobs = jobs;
    }

    /** Those that hold a message before this offset, the slowest first. */
    List<Holder> before(long endOffset, TopicEntry topic, PartitionLog log) {
        int partitionId = log.spec().ref().partitionId();
        var holders = new ArrayList<Holder>();
        for (ConsumerOffset reader : readers(topic, log).toList()) {
            ConsumerKey consumer = reader.consumer();
            long next = reader.offset() + 1;
            GroupEntry group = consumer.kind() == ConsumerKey.Kind.CONSUMER_GROUP
                    ? topic.groups().get(consumer.id())
                    : null;
            if (next >= endOffset) {
                continue;
            }
            if (group == null || !group.claimed()) {
                boolean awaitsWorkers =
                        group != null && offsets.get(log.spec(), consumer).isEmpty();
                holders.add(new Holder(
                        awaitsWorkers ? Holder.Kind.BACKLOG : Holder.Kind.UNREAD,
                        group == null ? consumer : keyOf(group),
                        partitionId,
                        next,
                        next));
            } else {
                long backlog = jobs.backlogStart(log, group, next, endOffset);
                if (backlog < endOffset) {
                    // The stored offset cannot tell: a group whose very first job waits has none.
                    long oldest = jobs.oldestJob(log, group, backlog);
                    holders.add(new Holder(Holder.Kind.BACKLOG, keyOf(group), partitionId, backlog, oldest));
                }
            }
        }
        holders.sort(Comparator.comparingLong(Holder::offset));
        return holders;
    }

    /** The stored offsets. A group that protects its jobs also counts where it has none, as if it had read everything before its start. */
    private Stream<ConsumerOffset> readers(TopicEntry topic, PartitionLog log) {
        List<ConsumerOffset> stored = offsets.list(log.spec());
        Set<ConsumerKey> withOffset =
                stored.stream().map(ConsumerOffset::consumer).collect(Collectors.toSet());
        return Stream.concat(
                stored.stream().filter(offset -> !isDeletedGroup(topic, offset.consumer())),
                topic.groups().values().stream()
                        .filter(group -> group.protectsJobs() && !withOffset.contains(keyOf(group)))
                        .map(group -> new ConsumerOffset(keyOf(group), GroupStart.first(group, log) - 1)));
    }

    /** A crash, or a claim that races with the deletion, can leave its offset behind, and no request can name the group any more. */
    private static boolean isDeletedGroup(TopicEntry topic, ConsumerKey consumer) {
        return consumer.kind() == ConsumerKey.Kind.CONSUMER_GROUP
                && Integer.compareUnsigned(consumer.id(), topic.nextGroupId()) < 0
                && !topic.groups().containsKey(consumer.id());
    }

    private static ConsumerKey keyOf(GroupEntry group) {
        return new ConsumerKey(ConsumerKey.Kind.CONSUMER_GROUP, group.id(), group.name());
    }
}
