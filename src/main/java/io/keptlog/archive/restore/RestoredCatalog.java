// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive.restore;

import com.google.common.collect.Maps;
import io.keptlog.domain.catalog.AppliedDefinitions;
import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.domain.catalog.StreamEntry;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.catalog.TopicEntry.GroupEntry;
import io.keptlog.domain.claims.QueueEntry;
import java.io.IOException;
import java.time.Instant;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** Builds the catalog of a restored server from the archived one: keeps only the requested topic, if there is one, advances the id counters, and tells the schedules which moment was restored. */
final class RestoredCatalog {
    private RestoredCatalog() {}

    static CatalogState of(CatalogState archived, RestoreRequest.@Nullable Topic only, int idsSkipped, Instant moment)
            throws IOException {
        StreamEntry onlyStream = only == null ? null : archived.findStream(only.stream());
        TopicEntry onlyTopic = only == null || onlyStream == null ? null : onlyStream.findTopic(only.topic());
        if (only != null && onlyTopic == null) {
            throw new IOException("The " + (onlyStream == null ? "stream" : "topic")
                    + " does not exist at that moment. If it was deleted, choose an earlier one with --until.");
        }
        SortedMap<Integer, StreamEntry> streams = new TreeMap<>();
        for (StreamEntry stream : onlyStream == null ? archived.streams().values() : List.of(onlyStream)) {
            SortedMap<Integer, TopicEntry> topics = new TreeMap<>();
            for (TopicEntry topic : onlyTopic == null ? stream.topics().values() : List.of(onlyTopic)) {
                topics.put(
                        topic.id(),
                        new TopicEntry(
                                topic.streamId(),
                                topic.id(),
                                topic.createdAtMicros(),
                                topic.name(),
                                topic.options(),
                                topic.partitions(),
                                topic.nextGroupId() + idsSkipped,
                                onlyTopic == null ? topic.groups() : restoredAlone(topic, stream.nextTopicId()),
                                topic.inboxes(),
                                Maps.transformValues(
                                        topic.schedules(), one -> one.markLastJobLost(moment.toEpochMilli()))));
            }
            streams.put(
                    stream.id(),
                    new StreamEntry(
                            stream.id(),
                            stream.createdAtMicros(),
                            stream.name(),
                            stream.options(),
                            stream.nextTopicId() + idsSkipped,
                            topics,
                            onlyTopic == null ? stream.snsTopics() : new TreeMap<>()));
        }
        return new CatalogState(
                archived.nextStreamId() + idsSkipped,
                streams,
                archived.nextUserId() + idsSkipped,
                archived.users(),
                archived.removals(),
                archived.revokedSessions(),
                // When only one topic is restored, forget which resources definitions files have created, because most
                // of them are not restored.
                onlyTopic == null
                        ? archived.definitions()
                        : AppliedDefinitions.NONE.withSecrets(
                                archived.definitions().secrets()),
                archived.issuerKeys());
    }

    /**
     * Returns the groups of a topic that is restored alone, with a mark on each queue. Without the mark, a queue would
     * conclude that its dead letter queue was deleted, and would discard its dead letters.
     */
    private static SortedMap<Integer, GroupEntry> restoredAlone(TopicEntry topic, int nextTopicId) {
        var groups = new TreeMap<>(topic.groups());
        groups.replaceAll((id, group) -> {
            QueueEntry queue = group.options().queue();
            return queue == null
                    ? group
                    : group.with(group.options()
                            .withQueue(queue.withAttribute(QueueEntry.RESTORED_ALONE, Integer.toString(nextTopicId))));
        });
        return groups;
    }
}
