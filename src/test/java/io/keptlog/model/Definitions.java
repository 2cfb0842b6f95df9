// SPDX-License-Identifier: Apache-2.0
package io.keptlog.model;

import io.keptlog.service.sqs.QueueLifecycle;
import java.util.Map;
import java.util.TreeMap;
import tools.jackson.databind.JsonNode;

/** Creating and changing queues, groups and topics with a definitions file. */
final class Definitions {
    private Definitions() {}

    static void apply(Model model, Dice dice) {
        switch (dice.below(3)) {
            case 0 -> createQueue(model, dice);
            case 1 -> updateGroupAndTopic(model, dice);
            default ->
                requireNoChange(
                        model, model.api.get("/definitions").path("text").asString());
        }
    }

    private static void createQueue(Model model, Dice dice) {
        String name = Topics.freeName(model, dice.of("", ".fifo"));
        Map<String, String> options = Options.choose(Options.OF_GROUPS, false, model, dice, name);
        send(model, Map.of("queues", Map.of(name, options)));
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
                Map.of(
                        "topics",
                        Map.of(
                                topic.name,
                                new TreeMap<>(Map.of("options", ofTopic, "groups", Map.of(group.name, ofGroup))))));
        topic.options.putAll(ofTopic);
        group.change(ofGroup);
        group.protect();
    }

    static void declare(Group group, Map<String, String> options) {
        send(
                group.topic.model,
                Map.of("topics", Map.of(group.topic.name, Map.of("groups", Map.of(group.name, options)))));
        group.change(options);
        group.protect();
    }

    private static void send(Model model, Map<String, ?> stream) {
        String text = Api.text(Map.of("streams", Map.of(model.stream.replace("/streams/", ""), stream)));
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
