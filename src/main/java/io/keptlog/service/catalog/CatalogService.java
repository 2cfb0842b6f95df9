// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.catalog;

import com.google.common.collect.Lists;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.Identifier;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionContext;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.catalog.CatalogChange;
import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.domain.catalog.IdempotencyWindow;
import io.keptlog.domain.catalog.ResizeMark;
import io.keptlog.domain.catalog.StreamEntry;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.catalog.TopicEntry.PartitionEntry;
import io.keptlog.domain.catalog.TopicEntry.TopicOptions;
import io.keptlog.service.CatalogLookup;
import io.keptlog.service.CatalogLookup.Missing;
import io.keptlog.service.Micros;
import io.keptlog.service.OpenLogs;
import io.keptlog.service.Resize;
import io.keptlog.service.ResizeGate;
import io.keptlog.service.catalog.PartitionCreator.Creation;
import io.keptlog.service.catalog.TopicOption.OptionSpec;
import io.keptlog.service.catalog.TopicOption.OptionValue;
import io.keptlog.service.catalog.TopicOption.TopicSettings;
import io.keptlog.storage.Catalog;
import io.keptlog.storage.PartitionLog;
import io.keptlog.storage.PartitionLog.LogStatus;
import io.keptlog.storage.Replication;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.function.BiFunction;
import java.util.function.Consumer;
import java.util.function.ObjIntConsumer;
import java.util.function.Predicate;
import java.util.function.UnaryOperator;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Streams, topics and partitions: create, read, update, purge, delete. A change that returned is durable, and new partitions can be used at
 * once; a change that threw was not made, unless the code is SYNC_FAILED. Ids are never reused. The files and offsets of what was deleted are
 * removed in the background. Reading never waits: a log that is not open counts as empty.
 *
 * <p>Every method that names a stream or topic throws STREAM_ID_NOT_FOUND or TOPIC_ID_NOT_FOUND if it does not exist; the get methods throw
 * NOT_FOUND.
 */
public final class CatalogService {
    private static final int PARTITIONS_PER_REQUEST_MAX = 1000;
    /** Limits the size of a topic's catalog record and of its reply. */
    public static final int PARTITIONS_PER_TOPIC_MAX = 10_000;

    /** Also on a single node, which refuses them. */
    public static final Set<String> STREAM_OPTION_KEYS = Set.of(
            StreamOptions.ENSEMBLE_SIZE,
            StreamOptions.WRITE_QUORUM,
            StreamOptions.ACK_QUORUM,
            StreamOptions.GUARANTEE_WRITE_QUORUM);

    /** The id of a stream or topic that does not exist. */
    public static final int ABSENT = -1;

    private final Catalog catalog;
    private final OpenLogs openLogs;
    private final PartitionCreator creator;
    private final ResizeGate resizes;
    private final DeletionWorker deletions;
    private final InstantSource clock;
    private final StreamOptions streamOptions;

    /** @param replication empty on a single node, whose streams have no options */
    public CatalogService(
            Catalog catalog,
            OpenLogs openLogs,
            PartitionCreator creator,
            ResizeGate resizes,
            DeletionWorker deletions,
            InstantSource clock,
            Optional<Replication> replication) {
        this.catalog = catalog;
        this.openLogs = openLogs;
        this.creator = creator;
        this.resizes = resizes;
        this.deletions = deletions;
        this.clock = clock;
        this.streamOptions = new StreamOptions(replication.map(Replication::defaultPolicy));
    }

    // Streams

    /** Sorted by id. */
    public List<StreamView> streams() {
        return Lists.transform(List.copyOf(catalog.state().streams().values()), this::view);
    }

    public StreamView stream(Identifier stream) {
        return view(CatalogLookup.stream(catalog.state(), stream, Missing.PLAIN));
    }

    public StreamView createStream(String name, Map<String, String> options) {
        CatalogLookup.requireName(name, ErrorCode.INVALID_STREAM_NAME);
        Map<String, String> canonical = streamOptions.patched(Map.of(), options);
        CatalogChange.StreamCreated created = catalog.change(state -> {
            requireFree(state, name, ABSENT);
            return new CatalogChange.StreamCreated(state.nextStreamId(), Micros.now(clock), name, canonical);
        });
        return stream(new Identifier.Numeric(created.streamId()));
    }

    /**
     * @param name null = unchanged
     * @param options those that are not named keep their value
     * @param reset keys of options that return to the server's default
     */
    public void updateStream(Identifier stream, @Nullable String name, Map<String, String> options, Set<String> reset) {
        if (name != null) {
            CatalogLookup.requireName(name, ErrorCode.INVALID_STREAM_NAME);
        }
        streamOptions.updated(Map.of(), options, reset);
        catalog.change(state -> {
            StreamEntry current = CatalogLookup.stream(state, stream, Missing.SPECIFIC);
            String newName = name == null ? current.name() : name;
            requireFree(state, newName, current.id());
            return new CatalogChange.StreamUpdated(
                    current.id(), newName, streamOptions.updated(current.options(), options, reset));
        });
    }

    private static void requireFree(CatalogState state, String name, int ownId) {
        StreamEntry other = state.findStream(new Identifier.Name(name));
        if (other != null && other.id() != ownId) {
            throw new KeptlogException(
                    ErrorCode.STREAM_NAME_ALREADY_EXISTS, "A stream named '" + name + "' already exists.", "name");
        }
    }

    public void deleteStream(Identifier stream) {
        catalog.change(state -> new CatalogChange.StreamDeleted(
                CatalogLookup.stream(state, stream, Missing.SPECIFIC).id()));
        deletions.wake();
    }

    // Topics

    /** The stream's topics, sorted by id; empty if the stream does not exist. */
    public List<TopicView> topics(Identifier stream) {
        StreamEntry found = catalog.state().findStream(stream);
        return found == null ? List.of() : topicsOf(found);
    }

    public TopicView topic(Identifier stream, Identifier topic) {
        CatalogState state = catalog.state();
        StreamEntry parent = CatalogLookup.stream(state, stream, Missing.PLAIN);
        return view(CatalogLookup.topic(state, stream, topic, Missing.PLAIN), streamOptions.copies(parent.options()));
    }

    public TopicEntry entry(Identifier stream, Identifier topic) {
        return CatalogLookup.topic(catalog.state(), stream, topic, Missing.SPECIFIC);
    }

    /** For each partition, whether this server owns it. Asks no other broker. */
    public List<Boolean> ownedHere(Identifier stream, Identifier topic) {
        TopicEntry entry = CatalogLookup.topic(catalog.state(), stream, topic, Missing.SPECIFIC);
        return IntStream.range(0, entry.partitions().size())
                .mapToObj(id -> {
                    PartitionLog log = openLogs.findNow(CatalogLookup.partition(entry, id));
                    return log != null && log.isOwnedHere();
                })
                .toList();
    }

    public TopicView createTopic(Identifier stream, String name, long partitionsCount, TopicSettings settings) {
        return createTopic(stream, name, partitionsCount, settings, options -> options);
    }

    /**
     * Creates a topic with one partition that is {@link TopicOptions#MADE_FOR_QUEUE}, and its queue in the same change.
     * So no topic takes sends that nobody reads.
     *
     * @param queue gives the queue's group for the new topic, or throws. It may run several times
     */
    public TopicEntry createTopicForQueue(
            Identifier stream,
            String name,
            Map<String, String> options,
            BiFunction<CatalogState, TopicEntry, TopicEntry.GroupEntry> queue) {
        CatalogChange.DefinitionsApplied created = creator.create((state, incarnations) -> {
            StreamEntry parent = CatalogLookup.stream(state, stream, Missing.SPECIFIC);
            requireFree(parent, name, ABSENT);
            TopicEntry plain = newTopic(parent, parent.nextTopicId(), name, 1, options, incarnations);
            TopicEntry topic = plain.with(name, plain.options().madeForQueue());
            // This is the one kind of change that can hold a topic together with its groups.
            var change = new CatalogChange.DefinitionsApplied(
                    List.of(), List.of(topic.with(queue.apply(state, topic))), List.of(), state.definitions());
            return new Creation<>(change, topic.specs());
        });
        return created.topics().getFirst();
    }

    /** A topic with one partition that is {@link TopicOptions#MADE_FOR_SNS}. */
    public TopicView createTopicForSns(Identifier stream, String name, TopicSettings settings) {
        return createTopic(stream, name, 1, settings, TopicOptions::madeForSns);
    }

    private TopicView createTopic(
            Identifier stream,
            String name,
            long partitionsCount,
            TopicSettings settings,
            UnaryOperator<TopicOptions> mark) {
        CatalogLookup.requireName(name, ErrorCode.INVALID_TOPIC_NAME);
        requirePartitionsCount(partitionsCount, 0);
        TopicOptions options = mark.apply(TopicOption.forCreation(settings, (int) partitionsCount));
        CatalogChange.TopicCreated created = creator.create((state, incarnations) -> {
            StreamEntry parent = CatalogLookup.stream(state, stream, Missing.SPECIFIC);
            requireFree(parent, name, ABSENT);
            TopicOption.checkReplication(settings, streamOptions.copies(parent.options()));
            long now = Micros.now(clock);
            List<PartitionEntry> partitions =
                    incarnations.entries(parent.id(), parent.nextTopicId(), 0, (int) partitionsCount, now);
            var topic = new TopicEntry(
                    parent.id(),
                    parent.nextTopicId(),
                    now,
                    name,
                    options,
                    partitions,
                    0,
                    new TreeMap<>(),
                    new TreeMap<>());
            return new Creation<>(
                    new CatalogChange.TopicCreated(parent.id(), topic.id(), now, name, options, partitions),
                    topic.specs());
        });
        return topic(new Identifier.Numeric(created.streamId()), new Identifier.Numeric(created.topicId()));
    }

    /**
     * @param name null = unchanged
     * @param settings what they leave out stays as it is
     */
    public TopicView updateTopic(Identifier stream, Identifier topic, @Nullable String name, TopicSettings settings) {
        if (name != null) {
            CatalogLookup.requireName(name, ErrorCode.INVALID_TOPIC_NAME);
        }
        CatalogState before = catalog.state();
        CatalogChange.TopicUpdated updated = catalog.change(state -> {
            TopicEntry current = CatalogLookup.topic(state, stream, topic, Missing.SPECIFIC);
            TopicOptions options = TopicOption.forUpdate(current.options(), settings);
            String newName = name == null ? current.name() : name;
            requireFree(CatalogLookup.stream(state, stream, Missing.SPECIFIC), newName, current.id());
            return new CatalogChange.TopicUpdated(current.streamId(), current.id(), newName, options);
        });
        openLogs.topicChanged(before.findTopic(updated.streamId(), updated.topicId()), catalog.state());
        return topic(new Identifier.Numeric(updated.streamId()), new Identifier.Numeric(updated.topicId()));
    }

    private static void requireFree(StreamEntry stream, String name, int ownId) {
        TopicEntry other = stream.findTopic(new Identifier.Name(name));
        if (other != null && other.id() != ownId) {
            throw new KeptlogException(
                    ErrorCode.TOPIC_NAME_ALREADY_EXISTS,
                    "A topic named '" + name + "' already exists in this stream.",
                    "name");
        }
    }

    public void deleteTopic(Identifier stream, Identifier topic) {
        deleteTopicIf(stream, topic, entry -> true);
    }

    /** @throws KeptlogException PRECONDITION_FAILED: the topic does not meet the condition at the moment of the change */
    public void deleteTopicIf(Identifier stream, Identifier topic, Predicate<TopicEntry> condition) {
        catalog.change(state -> {
            TopicEntry entry = CatalogLookup.topic(state, stream, topic, Missing.SPECIFIC);
            if (!condition.test(entry)) {
                throw new KeptlogException(ErrorCode.PRECONDITION_FAILED, "The topic is still needed.");
            }
            return new CatalogChange.TopicDeleted(entry.streamId(), entry.id());
        });
        deletions.wake();
    }

    /** Also deletes its sequence log. */
    public void deleteSnsTopic(Identifier stream, String name) {
        catalog.change(state -> new CatalogChange.SnsTopicDeleted(
                CatalogLookup.stream(state, stream, Missing.SPECIFIC).id(), name));
        deletions.wake();
    }

    // Partitions

    /**
     * @param guard gets the topic and its new number of partitions, and may throw. It runs before the topic is closed to
     *     sends, so that most refusals hold back no send, and again afterwards
     */
    public void addPartitions(Identifier stream, Identifier topic, long count, ObjIntConsumer<TopicEntry> guard) {
        TopicEntry before = checkAddition(stream, topic, count, guard);
        try (Resize resize = resizes.newResize()) {
            creator.create(
                    (state, incarnations) -> {
                        TopicEntry current = CatalogLookup.topic(state, stream, topic, Missing.SPECIFIC);
                        resize.requireAsCounted(current);
                        List<PartitionEntry> added = morePartitions(current, (int) count, incarnations);
                        return new Creation<>(
                                new CatalogChange.PartitionsAdded(current.streamId(), current.id(), added),
                                added.stream().map(current::spec).toList());
                    },
                    () -> {
                        TopicEntry closed = resize.holdSends(List.of(before)).getFirst();
                        guard.accept(closed, countWith(closed, (int) count));
                    });
        }
    }

    /** Throws what {@link #addPartitions} would throw now, and changes nothing. Returns the topic. */
    public TopicEntry checkAddition(Identifier stream, Identifier topic, long count, ObjIntConsumer<TopicEntry> guard) {
        requirePartitionsCount(count, 1);
        TopicEntry before = CatalogLookup.topic(catalog.latest(), stream, topic, Missing.SPECIFIC);
        guard.accept(before, countWith(before, (int) count));
        return before;
    }

    /** The entries of the partitions that a topic would gain. Changes nothing. */
    public List<PartitionEntry> morePartitions(TopicEntry current, int count, Incarnations incarnations) {
        int first = countWith(current, count) - count;
        return incarnations.entries(current.streamId(), current.id(), first, count, Micros.now(clock));
    }

    /** Throws if the topic cannot have so many more partitions. */
    private static int countWith(TopicEntry current, int count) {
        requireResizable(current);
        int total = current.partitions().size() + count;
        if (total > PARTITIONS_PER_TOPIC_MAX) {
            throw new KeptlogException(
                    ErrorCode.TOO_MANY_PARTITIONS,
                    "A topic can have at most " + PARTITIONS_PER_TOPIC_MAX + " partitions; this would make " + total
                            + ".",
                    "partitions_count");
        }
        TopicOption.checkPreallocation(current.options(), total);
        return total;
    }

    /**
     * Removes the last {@code count} partitions.
     *
     * @param guard as for {@link #addPartitions}
     */
    public void removePartitions(Identifier stream, Identifier topic, long count, ObjIntConsumer<TopicEntry> guard) {
        requirePartitionsCount(count, 1);
        TopicEntry before = CatalogLookup.topic(catalog.latest(), stream, topic, Missing.SPECIFIC);
        guard.accept(before, countWithout(before, (int) count));
        try (Resize resize = resizes.newResize()) {
            TopicEntry closed = resize.holdSends(List.of(before)).getFirst();
            guard.accept(closed, countWithout(closed, (int) count));
            catalog.change(state -> {
                TopicEntry current = CatalogLookup.topic(state, stream, topic, Missing.SPECIFIC);
                resize.requireAsCounted(current);
                return current.schedules().isEmpty()
                        ? new CatalogChange.PartitionsRemoved(current.streamId(), current.id(), (int) count)
                        : new CatalogChange.PartitionsRemovedAt(
                                current.streamId(), current.id(), (int) count, closedAtMicros(current));
            });
        }
        deletions.wake();
    }

    /**
     * Returns when the topic was closed to sends. The schedules of a removed partition continue from that time, so that
     * they still make the jobs that have become due since.
     */
    private long closedAtMicros(TopicEntry topic) {
        ResizeMark mark = topic.resize();
        return mark == null ? Micros.now(clock) : TimeUnit.MILLISECONDS.toMicros(mark.atMillis());
    }

    /** Throws if the topic cannot have so many fewer partitions. */
    private static int countWithout(TopicEntry topic, int count) {
        requireResizable(topic);
        if (count > topic.partitions().size()) {
            throw new KeptlogException(
                    ErrorCode.INVALID_PARTITIONS_COUNT,
                    "The topic has only " + topic.partitions().size() + " partitions.",
                    "partitions_count");
        }
        return topic.partitions().size() - count;
    }

    private static void requireResizable(TopicEntry topic) {
        if (topic.options().hasFixedPartitions()) {
            throw new KeptlogException(
                    ErrorCode.PARTITION_RESIZE_DISABLED,
                    "The topic was created with partition_resize_policy=fixed, so its "
                            + topic.partitions().size() + " partitions cannot become more or fewer.",
                    "partitions_count");
        }
    }

    private static void requirePartitionsCount(long count, int min) {
        if (count < min || count > PARTITIONS_PER_REQUEST_MAX) {
            throw new KeptlogException(
                    ErrorCode.TOO_MANY_PARTITIONS,
                    "'partitions_count' must be from " + min + " to " + PARTITIONS_PER_REQUEST_MAX + "; got " + count
                            + ".",
                    "partitions_count");
        }
    }

    /**
     * Deletes all messages and stored offsets of the topic: each partition is replaced by a new, empty incarnation with the same number.
     */
    public void purgeTopic(Identifier stream, Identifier topic) {
        purgeTopic(stream, topic, topics -> {});
    }

    /** @param condition gets the topic as the purge finds it, and throws to refuse the purge */
    public void purgeTopic(Identifier stream, Identifier topic, Consumer<Collection<TopicEntry>> condition) {
        creator.create((state, incarnations) -> {
            TopicEntry current = CatalogLookup.topic(state, stream, topic, Missing.SPECIFIC);
            condition.accept(List.of(current));
            return purge(incarnations, current.streamId(), List.of(current));
        });
        deletions.wake();
    }

    /**
     * Purges every topic of the stream in one step.
     *
     * @param condition gets the topics as the purge finds them, and throws to refuse the purge
     */
    public void purgeStream(Identifier stream, Consumer<Collection<TopicEntry>> condition) {
        creator.create((state, incarnations) -> {
            StreamEntry current = CatalogLookup.stream(state, stream, Missing.SPECIFIC);
            condition.accept(current.topics().values());
            return purge(incarnations, current.id(), current.topics().values());
        });
        deletions.wake();
    }

    private Creation<CatalogChange.TopicsPurged> purge(
            Incarnations incarnations, int streamId, Collection<TopicEntry> topics) {
        long now = Micros.now(clock);
        Map<Integer, List<PartitionEntry>> byTopic = new TreeMap<>();
        List<PartitionSpec> specs = new ArrayList<>();
        for (TopicEntry topic : topics) {
            List<PartitionEntry> fresh = incarnations.entries(
                    streamId, topic.id(), 0, topic.partitions().size(), now);
            byTopic.put(topic.id(), fresh);
            fresh.forEach(p -> specs.add(topic.spec(p)));
        }
        return new Creation<>(new CatalogChange.TopicsPurged(streamId, byTopic), specs);
    }

    // Entries for a definitions file, which records all of them in one change. These methods change nothing.

    public Map<String, String> streamOptions(Map<String, String> current, Map<String, String> declared) {
        return streamOptions.patched(current, declared);
    }

    public TopicEntry newTopic(
            StreamEntry stream,
            int id,
            String name,
            int partitions,
            Map<String, String> options,
            Incarnations incarnations) {
        CatalogLookup.requireName(name, ErrorCode.INVALID_TOPIC_NAME);
        var settings = new TopicSettings(Map.of(), options);
        TopicOption.checkReplication(settings, streamOptions.copies(stream.options()));
        long now = Micros.now(clock);
        return new TopicEntry(
                stream.id(),
                id,
                now,
                name,
                TopicOption.forCreation(settings, partitions),
                incarnations.entries(stream.id(), id, 0, partitions, now),
                0,
                new TreeMap<>(),
                new TreeMap<>());
    }

    public TopicEntry withOptions(StreamEntry stream, TopicEntry topic, Map<String, String> declared) {
        TopicOption.checkReplication(new TopicSettings(Map.of(), declared), streamOptions.copies(stream.options()));
        return topic.with(topic.name(), TopicOption.asDeclared(topic.options(), declared));
    }

    // Ids and options

    /** The id, or {@link #ABSENT}. With it, permissions can be checked before the caller learns whether the stream exists. */
    public int streamId(Identifier stream) {
        StreamEntry found = catalog.state().findStream(stream);
        return found == null ? ABSENT : found.id();
    }

    public CatalogState state() {
        return catalog.state();
    }

    /** The id, or {@link #ABSENT}. */
    public int topicId(int streamId, Identifier topic) {
        StreamEntry stream = catalog.state().streams().get(streamId);
        TopicEntry found = stream == null ? null : stream.findTopic(topic);
        return found == null ? ABSENT : found.id();
    }

    /**
     * The options that exist, so that clients can discover them.
     *
     * @param scope topic, stream or user
     */
    public List<OptionSpec> options(String scope) {
        return switch (scope) {
            case "topic" -> OptionSpec.TOPIC;
            case "stream" -> streamOptions.specs();
            case "user" -> List.of();
            default ->
                throw new KeptlogException(
                        ErrorCode.INVALID_COMMAND, "'scope' must be topic, stream or user.", "scope");
        };
    }

    /** How many copies of each message a stream with these options keeps. */
    public int copies(Map<String, String> options) {
        return streamOptions.copies(streamOptions.patched(Map.of(), options));
    }

    public int copies(Identifier stream) {
        return streamOptions.copies(
                CatalogLookup.stream(catalog.state(), stream, Missing.SPECIFIC).options());
    }

    /** Whether a topic that is created with these settings has this value of the option, in whatever way the value is written. */
    public static boolean takesEffect(TopicSettings settings, String key, String value) {
        List<String> effective = values(settings);
        var options = new TreeMap<>(settings.options());
        options.put(key, value);
        try {
            return values(new TopicSettings(settings.members(), options)).equals(effective);
        } catch (KeptlogException invalid) {
            return false;
        }
    }

    private static List<String> values(TopicSettings settings) {
        return OptionValue.of(TopicOption.forCreation(settings, 0), 1).stream()
                .map(OptionValue::value)
                .toList();
    }

    // Entries with the present size of their logs. Their lists, and the replies made of them, create each element when
    // it is read: a long
    // reply that a client does not read then takes no more memory than references to the catalog's own entries.

    public record StreamView(StreamEntry entry, List<OptionValue> options, List<TopicView> topics) {
        public long sizeBytes() {
            return topics.stream().mapToLong(TopicView::sizeBytes).sum();
        }

        public long messages() {
            return topics.stream().mapToLong(TopicView::messages).sum();
        }
    }

    /** @param copies how many copies of each message the stream keeps */
    public record TopicView(TopicEntry entry, int copies, List<OptionValue> options, List<PartitionView> partitions) {
        public long sizeBytes() {
            return partitions.stream().mapToLong(PartitionView::sizeBytes).sum();
        }

        public long carriedBytes() {
            return partitions.stream().mapToLong(PartitionView::carriedBytes).sum();
        }

        /** The size without compression. */
        public long originalSizeBytes() {
            return partitions.stream()
                    .mapToLong(PartitionView::originalSizeBytes)
                    .sum();
        }

        public long messages() {
            return partitions.stream().mapToLong(PartitionView::messages).sum();
        }

        /** How far back every partition still knows all idempotency keys: the topic's window, or less if memory was short. */
        public long idempotencyReachMicros(long nowMicros) {
            long dropped = partitions.stream()
                    .mapToLong(PartitionView::keysDroppedMicros)
                    .max()
                    .orElse(0);
            return Math.clamp(nowMicros - dropped, 0, TimeUnit.SECONDS.toMicros(IdempotencyWindow.ofOwnKeys(entry)));
        }
    }

    /**
     * A partition as clients see it.
     *
     * @param context the present incarnation
     * @param segments 0 when the log is not open
     * @param currentOffset offset of the newest visible message, 0 when there is none; deleting segments does not lower it
     * @param messages stored and visible
     * @param keysDroppedMicros see {@link LogStatus}
     */
    public record PartitionView(
            int id,
            long createdAtMicros,
            PartitionContext context,
            int segments,
            long currentOffset,
            long sizeBytes,
            long originalSizeBytes,
            long messages,
            long carriedBytes,
            long keysDroppedMicros) {}

    private StreamView view(StreamEntry stream) {
        return new StreamView(stream, OptionValue.of(stream.options()), topicsOf(stream));
    }

    private List<TopicView> topicsOf(StreamEntry stream) {
        int copies = streamOptions.copies(stream.options());
        return Lists.transform(List.copyOf(stream.topics().values()), topic -> view(topic, copies));
    }

    private TopicView view(TopicEntry topic, int copies) {
        return new TopicView(
                topic,
                copies,
                OptionValue.of(topic.options(), copies),
                Lists.transform(topic.partitions(), p -> view(topic, p)));
    }

    private PartitionView view(TopicEntry topic, PartitionEntry partition) {
        PartitionSpec spec = topic.spec(partition);
        PartitionContext context = PartitionContext.of(spec);
        LogStatus status = openLogs.statusNow(spec);
        PartitionSpec carrySpec = topic.carrySpec(partition);
        LogStatus carried = carrySpec == null ? null : openLogs.statusNow(carrySpec);
        return status == null
                ? new PartitionView(partition.id(), partition.createdAtMicros(), context, 0, 0, 0, 0, 0, 0, 0)
                : new PartitionView(
                        partition.id(),
                        partition.createdAtMicros(),
                        context,
                        status.segments(),
                        Math.max(0, status.visibleEnd() - 1),
                        status.sizeBytes(),
                        status.sizeBytes() + status.savedBytes(),
                        Math.max(0, status.visibleEnd() - status.firstOffset()),
                        carried == null ? 0 : carried.sizeBytes(),
                        status.keysDroppedMicros());
    }
}
