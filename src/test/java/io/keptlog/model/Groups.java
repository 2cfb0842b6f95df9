// SPDX-License-Identifier: Apache-2.0
package io.keptlog.model;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** Creating, changing and deleting groups. */
final class Groups {
    private static final int OF_A_TOPIC_MAX = 3;

    private Groups() {}

    static void create(Model model, Dice dice) {
        Topic topic = dice.pick(model.topics().filter(one -> one.groups.size() < OF_A_TOPIC_MAX));
        Map<String, String> options = Options.choose(Options.OF_GROUPS, true, model, dice, topic.name);
        if (dice.oneIn(8)) {
            options.clear();
        }
        if (options.containsKey("queue")) {
            options.remove("order");
        }
        KeyLimits.dropIfOrderedByPartition(options, "partition".equals(options.get("order")));
        create(topic, "g" + model.step, options);
    }

    static Group create(Topic topic, String name, Map<String, String> options) {
        Model model = topic.model;
        model.api
                .http("POST", topic.path + "/consumer-groups", Map.of("name", name, "options", options))
                .insist();
        var group = new Group(topic, name, options);
        if (group.has("start", "now")) {
            Resets.passAll(group, true, true);
            Resets.startHere(group);
        }
        if (!options.isEmpty()) {
            group.protect();
        }
        return group;
    }

    /** As our commands and workers do. A worker's group is not created on a topic that was made for a queue. */
    static void createWithoutOptions(Model model, Dice dice) {
        Topic topic = dice.pick(model.topics().filter(one -> one.groups.size() < OF_A_TOPIC_MAX && !one.inherited));
        String name = "g" + model.step;
        boolean implicit = dice.oneIn(2);
        model.api
                .http(
                        "POST",
                        topic.path + "/consumer-groups",
                        Map.of("name", name, "protects_jobs", true, "implicit", implicit))
                .insist(404);
        boolean exists = model.api
                        .http("GET", topic.path + "/consumer-groups/" + name, "")
                        .insist(404)
                        .status()
                != 404;
        Rule.OPTIONS_HOLD.require(
                exists != (implicit && topic.madeForQueue),
                "%s in %s: implicit=%s, created=%s",
                name,
                topic,
                implicit,
                exists);
        if (exists) {
            new Group(topic, name, Map.of()).protect();
        }
    }

    static void update(Model model, Dice dice) {
        Group group = dice.pick(model.groups());
        Map<String, @Nullable String> options = Options.choose(Options.OF_GROUPS, false, model, dice, group.topic.name);
        options.replaceAll((key, value) -> dice.oneIn(4) ? null : value);
        KeyLimits.dropIfOrderedByPartition(options, group.has("order", "partition"));
        if (group.protects ? !options.isEmpty() : options.values().stream().anyMatch(Objects::nonNull)) {
            set(group, options);
        }
    }

    /** The pause holds through a shorter one and a restart, until its time is over or somebody resumes the group. */
    static void pauseForATime(Model model, Dice dice) {
        Group group = dice.pick(Workers.busyGroups(model).filter(one -> one.protects && !one.has("paused", "true")));
        long endMillis = model.now() + 2_000;
        for (String duration : List.of("2s", "1ms")) {
            model.api
                    .http("POST", group.path + "/pause", Map.of("duration", duration))
                    .insist();
        }
        group.pausedUntilMillis = endMillis;
        if (dice.oneIn(3)) {
            Disturbances.restart(model, dice);
        }
        Optional.ofNullable(Workers.poll(group, 1)).ifPresent(model.unanswered::add);
        if (dice.oneIn(2)) {
            model.idle(Duration.ofSeconds(2));
            Optional.ofNullable(Workers.poll(group, 1)).ifPresent(model.unanswered::add);
        }
        group.pausedUntilMillis = 0;
        set(group, Map.of("paused", "false"));
    }

    static void nameDeadLetterTopic(Model model, Dice dice) {
        Group group = dice.pick(model.groups());
        set(group, Map.of("dead_letter_topic", dice.pick(model.topicsBefore(group.topic.name)).name));
    }

    /** A start discards no jobs, so a group that protects them is still owed what it was. */
    static void changeStart(Model model, Dice dice) {
        Group group = dice.pick(model.groups());
        String start = dice.of("now", "now", "first", "10s");
        if (!group.protects && !start.equals("first")) {
            group.jobs().filter(job -> job.message.dueMillis <= model.latest()).forEach(Job::mayBeFinished);
            Resets.startHere(group);
        }
        if (dice.oneIn(3)) {
            Definitions.declare(group, Map.of("start", start));
        } else {
            set(group, Map.of("start", start));
        }
        if (!start.equals("now")) {
            group.jobs().filter(job -> job.mayBeBeforeStart).forEach(job -> {
                job.beforeStart = false;
                job.mayComeAgain();
            });
        }
    }

    static void makeOrEndQueue(Model model, Dice dice) {
        Group group = dice.pick(model.groups().filter(one -> one.claimed && !one.has("order", "partition")));
        var options = new TreeMap<String, @Nullable String>();
        options.put("queue", group.isQueue() ? null : "on" + model.step + (group.has("order", "none") ? "" : ".fifo"));
        group.options.keySet().removeIf(attribute -> Character.isUpperCase(attribute.charAt(0)));
        set(group, options);
        group.jobs().flatMap(job -> job.sources.stream()).forEach(source -> source.copies.mayBeNotices());
        model.jobs().forEach(Job::optionsChanged);
    }

    static void set(Group group, Map<String, @Nullable String> options) {
        group.topic
                .model
                .api
                .http("PUT", group.path, Map.of("options", new TreeMap<>(options)))
                .insist();
        group.change(options);
        group.protect();
    }

    /** From now on, nothing but its jobs keeps the group from working. */
    static void resume(Group group) {
        var options = new TreeMap<String, @Nullable String>(Map.of("paused", "false", "pause_after", "0"));
        options.put("rate_limit", null);
        options.put("max_in_flight", null);
        KeyLimits.OPTIONS.forEach(option -> options.put(option, null));
        set(group, options);
    }

    static void delete(Model model, Dice dice) {
        Group group = dice.pick(model.groups());
        model.api.http("DELETE", group.path, "").insist();
        group.deleted();
    }
}
