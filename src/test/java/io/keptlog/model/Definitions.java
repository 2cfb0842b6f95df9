// SPDX-License-Identifier: Apache-2.0
package io.keptlog.model;

import io.keptlog.service.sqs.QueueLifecycle;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;

/** Creating and changing queues, groups and topics with a definitions file. */
final class Definitions {
    private Definitions() {}

    static void apply(Model model, Dice dice) {
        switch (dice.below(4)) {
            case 0 -> createQueue(model, dice);
            case 1 -> updateGroupAndTopic(model, dice);
            case 2 -> replaceOptions(model, dice);
            default ->
                requireNoChange(
                        model, model.api.get("/definitions").path("text").asString());
        }
    }

    private static void createQueue(Model model, Dice dice) {
        String name = Topics.freeName(model, dice.of("", ".fifo"));
        Map<String, String> options = Options.choose(Options.OF_GROUPS, false, model, dice, name);
        send(model, "queues", Map.of("queues", Map.of(name, options)));
        var topic = new Topic(model, name, 1, QueueLifecycle.TOPIC_DEFAULTS.options());
        topic.madeForQueue = true;
        options.put("queue", name);
        new Group(topic, name, options).protect();
    }

    private static void updateGroupAndTopic(Model model, Dice dice) {
        Group group = dice.pick(model.groups());
        Topic topic = group.topic;
        Map<String, String> ofGroup = Options.choose(Options.OF_GROUPS, false, model, dice, topic.name);
        KeyLimits.dropIfOrderedByPartition(ofGroup, group.has("order", "partition"));
        Map<String, String> ofTopic = Options.choose(Options.OF_TOPICS, false, model, dice, topic.name);
        ofTopic.remove("max_topic_size");
        send(
                model,
                "of step " + model.step,
                Map.of(
                        "topics",
                        Map.of(
                                topic.name,
                                new TreeMap<>(Map.of("options", ofTopic, "groups", Map.of(group.name, ofGroup))))));
        topic.options.putAll(ofTopic);
        group.change(ofGroup);
        group.protect();
    }

    /** Applies a new version of one file. The options that it has set, and nobody else since, return to their defaults. */
    private static void replaceOptions(Model model, Dice dice) {
        Group group = dice.pick(model.groups());
        Topic topic = group.topic;
        Map<String, String> declared = Options.choose(Options.OF_GROUPS, false, model, dice, topic.name);
        KeyLimits.dropIfOrderedByPartition(declared, group.has("order", "partition"));
        // The model does not know whether a group has paused itself since, which a file would leave alone.
        if (group.setByFile.contains("paused")) {
            declared.putIfAbsent("paused", "false");
        }
        Map<String, @Nullable String> changes = new TreeMap<>();
        group.setByFile.forEach(key -> changes.put(key, null));
        if (Options.millis(group.options.getOrDefault("result_expiry", "1d")) > Options.millis("1d")) {
            changes.remove("result_expiry");
        }
        changes.putAll(declared);
        send(model, "lasting", Map.of("topics", Map.of(topic.name, Map.of("groups", Map.of(group.name, declared)))));
        group.change(changes);
        group.setByFile.addAll(declared.keySet());
        group.protect();
    }

    static void declare(Group group, Map<String, String> options) {
        send(
                group.topic.model,
                "of " + group.name + options.keySet(),
                Map.of("topics", Map.of(group.topic.name, Map.of("groups", Map.of(group.name, options)))));
        group.change(options);
        group.protect();
    }

    private static void send(Model model, String name, Map<String, ?> stream) {
        String text = Api.text(Map.of("name", name, "streams", Map.of(model.stream.replace("/streams/", ""), stream)));
        model.api.http("POST", "/definitions", Map.of("text", text)).insist();
    }

    private static void requireNoChange(Model model, String exported) {
        JsonNode changes = model.api
                .http("POST", "/definitions", Map.of("text", exported))
                .insist()
                .json()
                .path("changes");
        Rule.SERVER_WORKS.require(
                changes.isArray() && changes.valueStream().allMatch(change -> mends(model, change)),
                "Applying an export has changed %s",
                changes);
        model.groups().forEach(Group::protect);
        model.groups().forEach(group -> group.setByFile.retainAll(Set.of("paused")));
        model.schedules.exportWasApplied();
    }

    /** A declared group protects its jobs, and one whose user has left sends its dead letters as the file's user. */
    private static boolean mends(Model model, JsonNode change) {
        return model.groups()
                .filter(group -> change.path("name").asString().endsWith("/" + group.name))
                .anyMatch(group -> change.path("details").valueStream().allMatch(detail -> switch (detail.asString()) {
                    case "protects_jobs=true" -> !group.protects;
                    case "sends with your permissions" -> model.aUserHasLeft;
                    default -> false;
                }));
    }
}
