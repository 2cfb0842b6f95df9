// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.sqs;

import com.google.common.collect.ArrayListMultimap;
import com.google.common.collect.ListMultimap;
import com.google.common.collect.Streams;
import io.keptlog.domain.Identifier;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.domain.catalog.StreamEntry;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.service.CatalogLookup;
import io.keptlog.service.CatalogLookup.Missing;
import io.keptlog.service.groups.DeadLetterTopics;
import io.keptlog.service.groups.GroupService.GroupView;
import io.keptlog.service.groups.LagService;
import io.keptlog.service.groups.LagService.GroupLag;
import io.keptlog.service.groups.Queue;
import io.keptlog.storage.Catalog;
import java.util.HashMap;
import java.util.List;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Describes queues for the server's own API. It checks no permission. Thread-safe. */
public final class QueueViews {
    private final Catalog catalog;
    private final LagService lags;

    public QueueViews(Catalog catalog, LagService lags) {
        this.catalog = catalog;
        this.lags = lags;
    }

    /** @param deadLetterSources the queues whose dead letter queue this one is, sorted by name */
    public record QueueView(
            Queue queue,
            String accountId,
            @Nullable Queue deadLetterQueue,
            List<Queue> deadLetterSources,
            GroupLag lag) {}

    /** @throws KeptlogException STREAM_ID_NOT_FOUND */
    public int streamId(Identifier stream) {
        return CatalogLookup.stream(catalog.state(), stream, Missing.SPECIFIC).id();
    }

    /** @throws KeptlogException STREAM_ID_NOT_FOUND */
    public String accountId(int streamId) {
        return CatalogLookup.stream(catalog.state(), new Identifier.Numeric(streamId), Missing.SPECIFIC)
                .accountId();
    }

    /** The first of the stream's queues that are wanted, sorted by name. */
    public List<QueueView> list(int streamId, Predicate<Queue> wanted, int max) {
        CatalogState state = catalog.state();
        return views(
                state,
                streamId,
                Queue.all(state, streamId).stream().filter(wanted).limit(max).toList());
    }

    public QueueView of(Queue queue) {
        return views(catalog.state(), queue.topic().streamId(), List.of(queue)).getFirst();
    }

    /** A queue's settings come from the catalog alone, so they include no counts of its jobs. */
    public record QueueSettings(
            Queue queue, String accountId, @Nullable Queue deadLetterQueue, GroupView group) {}

    /** Asks no partition, so it also answers while one is unavailable. */
    public QueueSettings settings(Queue queue) {
        CatalogState state = catalog.state();
        StreamEntry stream =
                CatalogLookup.stream(state, new Identifier.Numeric(queue.topic().streamId()), Missing.SPECIFIC);
        return new QueueSettings(
                queue,
                stream.accountId(),
                QueueLifecycle.deadLetterQueue(state, queue),
                GroupView.of(state, queue.topic(), queue.group()));
    }

    /** Returns a test of whether a group reads some group's dead letter topic. It looks at each stream once, and is for one thread. */
    public Predicate<GroupView> deadLetterQueues() {
        CatalogState state = catalog.state();
        var byStream = new HashMap<Integer, Set<Integer>>();
        return group -> byStream.computeIfAbsent(group.topic().streamId(), id -> deadLetterTopicIds(state, id))
                .contains(group.topic().id());
    }

    private static Set<Integer> deadLetterTopicIds(CatalogState state, int streamId) {
        return Stream.ofNullable(state.streams().get(streamId))
                .flatMap(stream -> stream.topics().values().stream())
                .flatMap(topic -> topic.groups().values().stream())
                .flatMap(source -> Stream.ofNullable(DeadLetterTopics.find(state, streamId, source)))
                .map(TopicEntry::id)
                .collect(Collectors.toSet());
    }

    private List<QueueView> views(CatalogState state, int streamId, List<Queue> queues) {
        StreamEntry stream = CatalogLookup.stream(state, new Identifier.Numeric(streamId), Missing.SPECIFIC);
        List<GroupLag> figures = lags.of(queues.stream()
                .map(queue -> GroupView.of(state, queue.topic(), queue.group()))
                .toList());
        ListMultimap<String, Queue> sources = ArrayListMultimap.create();
        for (Queue source : Queue.all(state, streamId)) {
            Queue target = QueueLifecycle.deadLetterQueue(state, source);
            if (target != null) {
                sources.put(target.entry().name(), source);
            }
        }
        return Streams.zip(
                        queues.stream(),
                        figures.stream(),
                        (queue, lag) -> new QueueView(
                                queue,
                                stream.accountId(),
                                QueueLifecycle.deadLetterQueue(state, queue),
                                sources.get(queue.entry().name()),
                                lag))
                .toList();
    }
}
