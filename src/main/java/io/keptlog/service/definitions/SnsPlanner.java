// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.definitions;

import io.keptlog.domain.catalog.CatalogChange;
import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.domain.catalog.DeclaredSecrets;
import io.keptlog.domain.catalog.SnsTopicEntry;
import io.keptlog.domain.catalog.SnsTopicEntry.Subscription;
import io.keptlog.domain.catalog.StreamEntry;
import io.keptlog.service.definitions.Outcome.Resource;
import io.keptlog.service.sns.SnsRules;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;

/** Drafts the SNS topics of a file, with their subscriptions. */
public final class SnsPlanner {
    private final SnsRules rules;

    public SnsPlanner(SnsRules rules) {
        this.rules = rules;
    }

    private static boolean isNeededFor(Entry file) {
        return file.each(Shape.STREAMS).stream()
                .anyMatch(stream -> !stream.each(Shape.SNS_TOPICS).isEmpty());
    }

    void plan(Entry file, Draft draft) {
        if (!isNeededFor(file)) {
            return;
        }
        CatalogState state = draft.state();
        for (Entry declared : file.each(Shape.STREAMS)) {
            StreamEntry stream = Draft.requireStream(state, declared, declared.name());
            var room = new SnsRules.Room(stream);
            declared.each(Shape.SNS_TOPICS).forEach(topic -> planTopic(topic, stream, room, draft));
        }
    }

    private void planTopic(Entry declared, StreamEntry stream, SnsRules.Room room, Draft draft) {
        declared.requirePermission(draft.held.on(stream.id()).readTopics(), "manage_topics");
        Resource resource = draft.declare(Resource.stream(stream.name()).snsTopic(declared.name()));
        SnsTopicEntry old = stream.snsTopics().get(declared.name());
        SnsTopicEntry present = old == null ? declared.located(() -> rules.newTopic(declared.name())) : old;
        Entry attributes = declared.get(Shape.ATTRIBUTES);
        Entry tags = declared.get(Shape.TAGS);
        String key =
                DeclaredSecrets.mark("sns/" + stream.id() + "/" + present.name() + "/" + present.createdAtMicros());
        Set<String> droppedAttributes = draft.notes.dropSettings(
                resource, key, present.attributes(), attributes.members().keySet());
        Set<String> droppedTags = draft.notes.dropSettings(
                resource, key + Shape.TAGS, present.tags(), tags.members().keySet());
        SnsTopicEntry untagged = attributes.located(() -> rules.withAttributes(
                present, attributes.withEmpty(droppedAttributes).texts()));
        SnsTopicEntry topic = tags.located(() -> rules.withTags(untagged, tags.texts(), droppedTags));
        if (manages(stream, draft)) {
            draft.notes.declareSettings(
                    key, topic.attributes(), attributes.members().keySet());
            draft.notes.declareSettings(
                    key + Shape.TAGS, topic.tags(), tags.members().keySet());
        }
        Map<String, String> values = values(topic.attributes(), topic.tags());
        draft.report(resource, old == null, Draft.differences(values(present.attributes(), present.tags()), values));
        draft.leaves(
                resource,
                values.keySet(),
                values(attributes.texts(), tags.texts()).keySet());

        for (Entry subscription : declared.each(Shape.SUBSCRIPTIONS)) {
            topic = withSubscription(subscription, resource.subscription(subscription.name()), topic, stream, draft);
        }
        for (Subscription one : present.subscriptions().values()) {
            var unnamed = new DroppedThings.Unnamed(resource.subscription(one.queue()), keyOf(one), "");
            if (manages(stream, draft)
                    && !one.dropped()
                    && !declared.get(Shape.SUBSCRIPTIONS).has(one.queue())
                    && DroppedThings.drops(unnamed, declared, Shape.SUBSCRIPTIONS, draft)) {
                topic = topic.with(one.asDropped());
            }
        }
        if (!topic.equals(old)) {
            save(declared, topic, stream, room, draft);
        }
    }

    private static boolean manages(StreamEntry stream, Draft draft) {
        return draft.held.on(stream.id()).manageTopics();
    }

    private static String keyOf(Subscription subscription) {
        return DeclaredSecrets.mark("subscription/" + subscription.id());
    }

    private SnsTopicEntry withSubscription(
            Entry declared, Resource resource, SnsTopicEntry topic, StreamEntry stream, Draft draft) {
        String queue = declared.name();
        Subscription old = topic.subscriptions().get(queue);
        Map<String, String> present = old == null ? Map.of() : SnsRules.attributesOf(old);
        Set<String> named = declared.members().keySet();
        Map<String, String> texts = declared.texts();
        if (old != null) {
            draft.notes
                    .dropSettings(resource, keyOf(old), present, named)
                    .forEach(name -> texts.put(name, name.equals(SnsRules.RAW) ? "false" : ""));
        }
        SnsTopicEntry changed = declared.located(() -> rules.withSubscription(topic, queue, texts));
        Subscription subscription =
                Objects.requireNonNull(changed.subscriptions().get(queue));
        Map<String, String> values = SnsRules.attributesOf(subscription);
        if (manages(stream, draft)) {
            draft.notes.declare(keyOf(subscription), "");
            draft.notes.declareSettings(keyOf(subscription), values, named);
        }
        List<String> differences = Draft.differences(present, values);
        if (old != null && old.dropped()) {
            differences.add(DroppedThings.DECLARED_AGAIN);
        }
        draft.report(draft.declare(resource), old == null, differences);
        draft.leaves(resource, values.keySet(), declared.members().keySet());
        if (!stream.queues().containsKey(declared.name())) {
            throw declared.invalid(
                    "The stream has no such queue, so the subscription would drop its copies. Declare it under 'queues'.");
        }
        return changed;
    }

    private static void save(Entry declared, SnsTopicEntry topic, StreamEntry stream, SnsRules.Room room, Draft draft) {
        declared.requirePermission(manages(stream, draft), "manage_topics");
        declared.check(() -> room.put(topic));
        draft.put(new CatalogChange.SnsTopicSaved(stream.id(), topic));
    }

    private static Map<String, String> values(Map<String, String> attributes, Map<String, String> tags) {
        var values = new TreeMap<>(attributes);
        tags.forEach((key, value) -> values.put(Shape.TAGS + "." + key, value));
        return values;
    }

    /** Leaves out dropped subscriptions, and those of queues that are missing, because a file must not have them. */
    static Tree written(StreamEntry stream, SnsTopicEntry topic) {
        var subscriptions = new Tree();
        topic.subscriptions().forEach((queue, subscription) -> {
            if (stream.queues().containsKey(queue) && !subscription.dropped()) {
                subscriptions.entry(queue, Tree.of(SnsRules.attributesOf(subscription)));
            }
        });
        return new Tree()
                .section(Shape.ATTRIBUTES, Tree.of(topic.attributes()))
                .section(Shape.TAGS, Tree.of(topic.tags()))
                .section(Shape.SUBSCRIPTIONS, subscriptions);
    }
}
