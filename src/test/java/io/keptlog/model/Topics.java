// SPDX-License-Identifier: Apache-2.0
package io.keptlog.model;

import io.keptlog.system.harness.MovingKeys;
import io.keptlog.system.harness.Reply;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;

/** Changes to topics and their partitions. */
final class Topics {
    private static final int TOPICS_MAX = 4;

    private Topics() {}

    /** Later topics mostly have later names, but the name of a deleted one is used again. */
    static String freeName(Model model, String suffix) {
        return IntStream.range(0, TOPICS_MAX)
                        .mapToObj(i -> "t" + i)
                        .filter(name -> model.topics().noneMatch(topic -> topic.name.startsWith(name)))
                        .findFirst()
                        .orElseThrow(Dice.NoChoice::new)
                + suffix;
    }

    static void create(Model model, Dice dice) {
        String name = freeName(model, "");
        Map<String, String> options = Options.choose(Options.OF_TOPICS, true, model, dice, name);
        if (options.containsKey("max_topic_size") || options.containsKey("preallocate_segments")) {
            options.put("segment_size", "1MiB");
        }
        if (model.swarm.has("short expiry")) {
            options.put("message_expiry", model.swarm.seconds(dice, 60) + "s");
        }
        int partitions = model.swarm.has("partitions", 3) ? 1 + dice.below(3) : 1;
        create(model, name, partitions, options);
    }

    static Topic create(Model model, String name, int partitions, Map<String, String> options) {
        model.api
                .http(
                        "POST",
                        model.stream + "/topics",
                        Map.of("name", name, "partitions_count", partitions, "options", options))
                .insist();
        return new Topic(model, name, partitions, options);
    }

    static void update(Model model, Dice dice) {
        Topic topic = dice.pick(model.topics());
        Map<String, String> options = Options.choose(Options.OF_TOPICS, false, model, dice, topic.name);
        if (!topic.options.containsKey("segment_size")) {
            options.remove("max_topic_size");
        }
        set(topic, options);
    }

    static void set(Topic topic, Map<String, String> options) {
        topic.model
                .api
                .http("PUT", topic.path, Map.of("name", topic.name, "options", options))
                .insist();
        topic.options.putAll(options);
    }

    static void delete(Model model, Dice dice) {
        delete(dice.pick(model.topics()));
    }

    static void delete(Topic topic) {
        topic.model.api.http("DELETE", topic.path, "").insist();
        topic.deleted();
    }

    static void purge(Model model, Dice dice) {
        Topic chosen = dice.pick(model.topics());
        boolean all = dice.oneIn(4);
        ConditionalWrites.purge(model, dice, all ? model.stream : chosen.path);
        if (all) {
            model.schedules.purged();
        }
        model.topics().filter(topic -> all || topic == chosen).forEach(topic -> {
            topic.jobs().forEach(Job::mayBeMoved);
            topic.messages().forEach(message -> topic.discard(message, true));
        });
    }

    static void resize(Model model, Dice dice) {
        Topic topic = dice.pick(model.topics().filter(Topics::isResizable));
        resize(topic, topic.partitions == 1 || (topic.partitions == 2 && dice.oneIn(2)));
    }

    static boolean isResizable(Topic topic) {
        return !"fixed".equals(topic.options.get("partition_resize_policy"));
    }

    static void resize(Topic topic, boolean adds) {
        Model model = topic.model;
        int last = topic.partitions - 1;
        int newCount = adds ? last + 2 : last;
        if (adds) {
            model.api
                    .http("POST", topic.path + "/partitions", Map.of("partitions_count", 1, "dry_run", true))
                    .once(409, 503);
        }
        Reply reply = adds
                ? model.api
                        .http("POST", topic.path + "/partitions", Map.of("partitions_count", 1))
                        .once(409, 503)
                : model.api
                        .http("DELETE", topic.path + "/partitions?partitions_count=1", "")
                        .once(409, 503);
        if (Api.isInDoubt(reply)) {
            model.calm();
        }
        topic.partitions = model.api.get(topic.path).path("partitions_count").asInt();
        if (reply.status() == 409) {
            Rule.SERVER_WORKS.require(
                    topic.partitions == last + 1
                            && (topic.inherited
                                    || topic.groups.stream()
                                            .filter(group -> group.protects || group.mayProtect)
                                            .flatMap(Group::jobs)
                                            .filter(job -> (!adds && job.message.mayBeIn(last))
                                                    || homeAfterMove(job, last + 1, newCount) >= 0)
                                            .findAny()
                                            .isPresent()),
                    "%s could not be resized, although no job depends on it: %s",
                    topic,
                    reply);
        }
        if (topic.partitions != last + 1) {
            // A dead letter queue may have taken a job over.
            List<Job> harmed = topic.jobs()
                    .filter(job -> job.isOwed() && !job.copies.mayExist() && !job.mayBeLost)
                    .filter(job -> (!adds && job.message.isIn(last)) || isLeftBehind(job, last + 1, newCount))
                    .toList();
            Rule.RESIZING_WAITS.require(harmed.isEmpty(), "%s was resized beside %s", topic, harmed);
        }
        if (topic.partitions == last) {
            topic.groups.forEach(Group::forgetLost);
            topic.messages()
                    .filter(message -> message.mayBeIn(last))
                    .forEach(message -> topic.discard(message, message.isIn(last) && message.addressedAppends == 0));
        }
    }

    /** Returns the partition to which a resize moves the job's key or name, or -1 if it stays or does not matter. */
    private static int homeAfterMove(Job job, int oldCount, int newCount) {
        Names.Name name = job.message.jobName;
        String key = job.message.key == null && name != null ? name.text() : job.message.key;
        if (key == null || (name == null && job.group.has("order", "none"))) {
            return -1;
        }
        int home = MovingKeys.partitionOf(key, newCount);
        return home == MovingKeys.partitionOf(key, oldCount) ? -1 : home;
    }

    private static boolean isLeftBehind(Job job, int oldCount, int newCount) {
        int home = homeAfterMove(job, oldCount, newCount);
        return home >= 0 && !job.message.mayBeIn(home);
    }

    /** No job may suffer from it. An open recovery report refuses it. */
    static void deleteSegments(Model model, Dice dice) {
        Topic topic = dice.pick(model.topics());
        model.api
                .http(
                        "DELETE",
                        topic.path + "/partitions/" + dice.below(topic.partitions) + "?segments_count="
                                + (1 + dice.below(3)),
                        "")
                .once(409, 503);
    }
}
