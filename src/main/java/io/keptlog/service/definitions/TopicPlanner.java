// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.definitions;

import com.google.common.collect.Sets;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.Identifier;
import io.keptlog.domain.Quantities;
import io.keptlog.domain.QuorumPolicy;
import io.keptlog.domain.catalog.CatalogChange;
import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.domain.catalog.Permissions.TopicPermissions;
import io.keptlog.domain.catalog.StreamEntry;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.catalog.TopicEntry.TopicOptions;
import io.keptlog.service.CatalogLookup;
import io.keptlog.service.ChangeWarnings;
import io.keptlog.service.Micros;
import io.keptlog.service.catalog.CatalogService;
import io.keptlog.service.catalog.Incarnations;
import io.keptlog.service.catalog.TopicOption;
import io.keptlog.service.catalog.TopicOption.TopicSettings;
import io.keptlog.service.definitions.Outcome.Resource;
import io.keptlog.service.sqs.QueueLifecycle;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Drafts the streams and topics of a file, including the topics that its new queues need. */
public final class TopicPlanner {
    /** The settings of a new topic for which a file names no options. */
    static final TopicSettings DEFAULTS =
            new TopicSettings(Map.of(), Map.of("durability", "persisted", "consumer_offset_durability", "persisted"));

    private static final int NEW_PARTITIONS_MAX = 10_000;

    private final CatalogService catalog;
    private final Function<Map<String, String>, List<QuorumPolicy.Warning>> quorumWarnings;
    private final InstantSource clock;

    /** @param quorumWarnings has those of a stream with the given options */
    public TopicPlanner(
            CatalogService catalog,
            Function<Map<String, String>, List<QuorumPolicy.Warning>> quorumWarnings,
            InstantSource clock) {
        this.quorumWarnings = quorumWarnings;
        this.catalog = catalog;
        this.clock = clock;
    }

    void plan(Entry file, Draft draft, Incarnations incarnations) {
        int nextStreamId = draft.before.nextStreamId();
        for (Entry declared : file.each(Shape.STREAMS)) {
            StreamEntry old = draft.before.findStream(new Identifier.Name(declared.name()));
            stream(declared, old, old == null ? nextStreamId++ : old.id(), draft);
        }
        CatalogState state = draft.state();
        int newPartitions = 0;
        for (Entry declared : file.each(Shape.STREAMS)) {
            StreamEntry stream = Draft.requireStream(state, declared, declared.name());
            int nextTopicId = stream.nextTopicId();
            for (Entry topic : topics(declared, stream, draft)) {
                TopicEntry old = stream.findTopic(new Identifier.Name(topic.name()));
                newPartitions += old == null
                        ? create(declared, topic, stream, nextTopicId++, draft, incarnations)
                        : update(declared, topic, stream, old, draft, incarnations);
                if (newPartitions > NEW_PARTITIONS_MAX) {
                    throw topic.invalid(
                            "A file can add at most " + NEW_PARTITIONS_MAX + " partitions at once. Apply it in parts.");
                }
            }
        }
    }

    private void stream(Entry declared, @Nullable StreamEntry old, int id, Draft draft) {
        // The same words for both cases, so that they do not tell whether the stream exists.
        declared.requirePermission(
                old == null ? draft.held.everywhere().manageStreams() : draft.held.anyOn(id),
                "manage_streams, or one on this stream");
        declared.check(() -> CatalogLookup.requireName(declared.name(), ErrorCode.INVALID_STREAM_NAME));
        Resource resource = draft.declare(Resource.stream(declared.name()));
        Map<String, String> present = old == null ? Map.of() : old.options();
        Map<String, String> wanted = declared.get(Shape.OPTIONS).texts();
        wanted.entrySet().removeAll(present.entrySet());
        var options = new TreeMap<>(declared.located(() -> catalog.streamOptions(present, wanted)));
        String account = declared.text(StreamEntry.ACCOUNT_ID);
        if (account != null) {
            if (!account.matches("[0-9]{12}")) {
                throw declared.get(StreamEntry.ACCOUNT_ID).invalid("An account id must have exactly 12 digits.");
            }
            if (old == null || !account.equals(old.accountId())) {
                options.put(StreamEntry.ACCOUNT_ID, account);
                if (old != null && !old.queues().isEmpty()) {
                    draft.warnOfChange(
                            resource,
                            () -> Stream.of("Its queues get other URLs and ARNs. Clients that still use the account id "
                                    + old.accountId() + " get AccessDenied."));
                }
            }
        }
        if (draft.report(resource, old == null, Draft.differences(present, options))) {
            declared.requirePermission(draft.held.on(id).manageStream(), "manage_stream");
            if (old == null) {
                declared.requireClearName();
            }
            draft.warnOfChange(
                    resource, () -> quorumWarnings.apply(options).stream().map(QuorumPolicy.Warning::text));
            draft.put(new CatalogChange.StreamCreated(id, Micros.now(clock), declared.name(), options));
        }
        if (draft.held.on(id).readStream()) {
            draft.leaves(
                    resource,
                    options.keySet(),
                    Sets.union(
                            declared.members().keySet(),
                            declared.get(Shape.OPTIONS).members().keySet()));
        }
    }

    private static List<Entry> topics(Entry declared, StreamEntry stream, Draft draft) {
        var topics = new ArrayList<>(declared.each(Shape.TOPICS));
        for (Entry queue : declared.each(Shape.QUEUES)) {
            if (!stream.queues().containsKey(queue.name())
                    && !declared.get(Shape.TOPICS).has(queue.name())) {
                queue.requirePermission(draft.held.on(stream.id()).manageTopics(), "manage_topics");
                TopicEntry same = stream.findTopic(new Identifier.Name(queue.name()));
                if (same != null && !QueueLifecycle.isUnused(same)) {
                    throw queue.invalid(
                            "The stream has a topic with this name, but no such queue. Choose another name, or declare that topic too, to put the queue on it.");
                }
                topics.add(Entry.empty(queue.name(), queue.line()));
            }
        }
        return topics;
    }

    /** Returns the number of new partitions. */
    private int create(
            Entry parent, Entry declared, StreamEntry stream, int id, Draft draft, Incarnations incarnations) {
        String name = declared.name();
        declared.requirePermission(draft.held.on(stream.id()).manageTopics(), "manage_topics");
        boolean forQueue =
                parent.get(Shape.QUEUES).has(name) && !stream.queues().containsKey(name);
        if (!forQueue) {
            declared.requireClearName();
        }
        Map<String, String> options = options(declared);
        (forQueue ? QueueLifecycle.TOPIC_DEFAULTS : DEFAULTS).options().forEach(options::putIfAbsent);
        int partitions = partitions(declared, 1);
        TopicEntry topic =
                declared.located(() -> catalog.newTopic(stream, id, name, partitions, options, incarnations));
        TopicEntry created = forQueue ? topic.with(name, topic.options().madeForQueue()) : topic;
        draft.put(created);
        note(declared, created, draft);
        if (parent.get(Shape.TOPICS).has(name)) {
            Resource resource = Resource.stream(stream.name()).topic(name);
            draft.report(resource, true, Draft.differences(Map.of(), values(topic, TopicOptions.DEFAULT)));
            draft.warn(
                    resource,
                    ChangeWarnings.ofTopic(
                            topic.options(),
                            Map.of(),
                            declared.get(Shape.OPTIONS).texts()));
        }
        return partitions;
    }

    /** Returns the number of new partitions. */
    private int update(
            Entry parent, Entry declared, StreamEntry stream, TopicEntry old, Draft draft, Incarnations incarnations) {
        TopicPermissions held = draft.held.on(stream.id(), old.id());
        declared.requirePermission(held.readTopic(), "manage_topics");
        Resource resource = draft.declare(Resource.stream(stream.name()).topic(old.name()));
        var partitions = new ArrayList<>(old.partitions());
        int more = partitions(declared, partitions.size()) - partitions.size();
        if (more < 0) {
            throw declared.get(Shape.PARTITIONS)
                    .invalid("The topic has " + partitions.size()
                            + " partitions, and a file never deletes any. Declare at least as many.");
        }
        if (more > 0) {
            partitions.addAll(
                    declared.get(Shape.PARTITIONS).located(() -> catalog.morePartitions(old, more, incarnations)));
        }
        TopicEntry kept =
                parent.get(Shape.TOPICS).has(old.name()) ? withoutDropped(declared, resource, old, draft) : old;
        TopicEntry topic = withOptions(declared, resource, stream, kept.with(partitions), draft);
        if (held.manageTopic()) {
            note(declared, topic, draft);
        }
        if (draft.report(
                resource, false, Draft.differences(values(old, topic.options()), values(topic, old.options())))) {
            declared.requirePermission(held.manageTopic(), "manage_topic");
            draft.put(topic);
        }
        if (parent.get(Shape.TOPICS).has(old.name())) {
            noteUndeclared(declared, resource, topic, parent.get(Shape.QUEUES).has(old.name()), draft);
        }
        return more;
    }

    private static TopicSettings defaultsOf(TopicEntry topic) {
        return topic.options().isMadeForQueue() ? QueueLifecycle.TOPIC_DEFAULTS : DEFAULTS;
    }

    private static void note(Entry declared, TopicEntry topic, Draft draft) {
        draft.notes.declareSettings(
                FileNotes.keyOf(topic, Shape.OPTIONS),
                TopicOption.written(topic.options(), defaultsOf(topic)),
                declared.get(Shape.OPTIONS).members().keySet());
    }

    private static TopicEntry withoutDropped(Entry declared, Resource resource, TopicEntry topic, Draft draft) {
        TopicSettings defaults = defaultsOf(topic);
        Set<String> dropped = draft.notes.dropSettings(
                resource,
                FileNotes.keyOf(topic, Shape.OPTIONS),
                TopicOption.written(topic.options(), defaults),
                declared.get(Shape.OPTIONS).members().keySet(),
                key -> TopicOption.canReset(key, topic.options(), defaults));
        dropped.stream()
                .filter(key -> TopicOption.wouldShorten(key, topic.options(), defaults))
                .forEach(key -> draft.warnOfKeptExpiry(resource, key));
        return topic.with(topic.name(), TopicOption.withDefaults(topic.options(), dropped, defaults));
    }

    private static Map<String, String> options(Entry topic) {
        Map<String, String> options = topic.get(Shape.OPTIONS).texts();
        topic.check(() -> TopicOption.requireUnits(options));
        return options;
    }

    private TopicEntry withOptions(Entry declared, Resource resource, StreamEntry stream, TopicEntry old, Draft draft) {
        Map<String, String> options = options(declared);
        TopicEntry topic = declared.located(() -> catalog.withOptions(stream, old, options));
        draft.warn(resource, ChangeWarnings.ofTopic(topic.options(), Map.of(), options));
        return topic;
    }

    /** @param withQueue whether the file declares a queue of the topic's name */
    static void noteUndeclared(Entry declared, Resource resource, TopicEntry topic, boolean withQueue, Draft draft) {
        Map<String, String> options = withQueue && topic.options().isMadeForQueue()
                ? TopicOption.written(topic.options(), QueueLifecycle.TOPIC_DEFAULTS)
                : TopicOption.written(topic.options(), DEFAULTS);
        draft.leaves(
                resource,
                options.keySet(),
                declared.get(Shape.OPTIONS).members().keySet());
        if (topic.partitions().size() != 1) {
            draft.leaves(resource, Set.of(Shape.PARTITIONS), declared.members().keySet());
        }
    }

    private static int partitions(Entry topic, int byDefault) {
        String text = topic.text(Shape.PARTITIONS);
        return text == null
                ? byDefault
                : Quantities.number(text)
                        .filter(count -> count >= 0 && count <= CatalogService.PARTITIONS_PER_TOPIC_MAX)
                        .orElseThrow(() -> topic.get(Shape.PARTITIONS)
                                .invalid("The number of partitions must be a whole number from 0 to "
                                        + CatalogService.PARTITIONS_PER_TOPIC_MAX + ", without a decimal point."))
                        .intValue();
    }

    private static Map<String, String> values(TopicEntry topic, TopicOptions others) {
        Map<String, String> values = TopicOption.written(topic.options(), others);
        values.put(Shape.PARTITIONS, Integer.toString(topic.partitions().size()));
        return values;
    }
}
