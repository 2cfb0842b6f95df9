// SPDX-License-Identifier: Apache-2.0
package io.keptlog.model;

import io.keptlog.system.harness.Reply;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** Creating, changing and deleting queues. */
final class Queues {
    /** The attributes that depend on a queue's name or on other queues, so that {@link Options} does not have them. */
    static final String FIFO = "FifoQueue";

    static final String REDRIVE = "RedrivePolicy";
    static final String ALLOW = "RedriveAllowPolicy";

    private static final String TASK_PAYLOAD = "keptlog-task-payload";

    private Queues() {}

    static void create(Model model, Dice dice) {
        boolean fifo = model.swarm.has(FIFO) != dice.oneIn(8);
        String name = Topics.freeName(model, fifo ? ".fifo" : "");
        var options = new TreeMap<String, @Nullable String>();
        Map<String, String> attributes = choose(model, dice, name, fifo, true, options);
        if (model.swarm.has("short expiry")) {
            attributes.put("MessageRetentionPeriod", "60");
        }
        create(model, name, attributes, options);
    }

    static Group create(
            Model model, String name, Map<String, String> attributes, Map<String, @Nullable String> options) {
        if (name.endsWith(".fifo")) {
            attributes.put(FIFO, "true");
        }
        model.api
                .sqs("CreateQueue", Map.of("QueueName", name, "Attributes", attributes))
                .insist();
        return created(model, name, attributes, options);
    }

    static void createWithOptions(Model model, Dice dice) {
        boolean fifo = dice.oneIn(3);
        String name = Topics.freeName(model, fifo ? ".fifo" : "");
        var options = new TreeMap<String, @Nullable String>(
                Map.of("lease", dice.of("5s", "600s"), "max_deliveries", dice.of("1", "2")));
        var sent = new TreeMap<>(options);
        deadLetterQueue(model, dice, name, fifo).ifPresent(target -> {
            sent.put("dead_letter_queue", target.queue());
            options.put("dead_letter_topic", target.topic.name);
            options.put(Group.DEAD_LETTER_QUEUE, target.queue());
        });
        Map<String, String> tags =
                model.swarm.has("task libraries", 3) ? Map.of(TASK_PAYLOAD, "json-object") : Map.of();
        model.api
                .http("POST", model.stream + "/queues", Map.of("name", name, "options", sent, "tags", tags))
                .insist();
        Group queue = created(model, name, Map.of(), options);
        if (!tags.isEmpty()) {
            refuseTextForTask(queue);
        }
    }

    /** Removes the tag afterwards, because the model's payloads are text. */
    private static void refuseTextForTask(Group queue) {
        Api api = queue.topic.model.api;
        Reply reply = api.http("POST", queue.topic.path + "/events?task=t", "id,name", "Content-Type", "text/csv")
                .once(400);
        Rule.SERVER_WORKS.require(!Api.isDone(reply), "a task of %s has got a payload that is no JSON object", queue);
        api.sqs("UntagQueue", queue, Map.of("TagKeys", List.of(TASK_PAYLOAD))).insist();
    }

    /** Gives a queue its dead letter queue as an option of its group, or takes it away. */
    static void nameDeadLetterQueue(Model model, Dice dice) {
        Group source = dice.pick(model.queues());
        Optional<Group> target =
                deadLetterQueue(model, dice, source.topic.name, source.isFifo()).filter(any -> !dice.oneIn(4));
        var options = new TreeMap<String, @Nullable String>();
        options.put(Group.DEAD_LETTER_QUEUE, target.map(Group::queue).orElse(null));
        model.api.http("PUT", source.path, Map.of("options", options)).insist();
        options.put("dead_letter_topic", target.map(queue -> queue.topic.name).orElse(null));
        source.change(options);
    }

    /** The refused change must leave the group's jobs as they are, and so must the policy those of its present sources. */
    static void denyDeadLetters(Model model, Dice dice) {
        Group source = dice.pick(model.groups());
        Group target = dice.pick(deadLetterQueue(model, dice, source.topic.name, dice.oneIn(2)).stream());
        allow(target, "denyAll");
        Reply reply = model.api
                .http("PUT", source.path, Map.of("options", Map.of("dead_letter_topic", target.topic.name)))
                .insist(400);
        Rule.SERVER_WORKS.require(reply.text().contains(ALLOW), "denyAll has not refused a new source: %s", reply);
        allow(target, "allowAll");
    }

    private static void allow(Group queue, String permission) {
        Map<String, String> attributes = Map.of(ALLOW, Api.text(Map.of("redrivePermission", permission)));
        queue.topic
                .model
                .api
                .sqs("SetQueueAttributes", queue, Map.of("Attributes", attributes))
                .insist();
    }

    private static Optional<Group> deadLetterQueue(Model model, Dice dice, String topic, boolean fifo) {
        return dice.find(model.topicsBefore(topic)
                .flatMap(one -> one.groups.stream())
                .filter(one -> one.isQueue() && one.isFifo() == fifo));
    }

    private static Group created(
            Model model, String name, Map<String, String> attributes, Map<String, @Nullable String> options) {
        var topic = new Topic(
                model,
                name,
                1,
                Map.of(
                        "durability",
                        "persisted",
                        "consumer_offset_durability",
                        "persisted",
                        "message_expiry",
                        "345600s"));
        topic.madeForQueue = true;
        var queue = new Group(topic, name, Map.of("queue", name));
        apply(queue, attributes, options);
        // A policy also means a later queue of the name that it has.
        model.jobs().forEach(Job::optionsChanged);
        return queue;
    }

    static void update(Model model, Dice dice) {
        Group queue = dice.pick(model.queues());
        var options = new TreeMap<String, @Nullable String>();
        Map<String, String> attributes = choose(model, dice, queue.topic.name, queue.isFifo(), false, options);
        if (!attributes.isEmpty()) {
            set(queue, attributes, options);
        } else if (dice.oneIn(2)) {
            model.api
                    .sqs("TagQueue", queue, Map.of("Tags", Map.of("team", "a")))
                    .once();
        } else {
            model.api
                    .sqs("UntagQueue", queue, Map.of("TagKeys", List.of("team")))
                    .once();
        }
    }

    static void redrive(Group source, Group target) {
        var options = new TreeMap<String, @Nullable String>();
        set(source, Map.of(REDRIVE, policy(target, "1", options)), options);
    }

    static void delay(Group queue, int seconds) {
        set(queue, new TreeMap<>(Map.of(Group.DELAY_SECONDS, String.valueOf(seconds))), new TreeMap<>());
    }

    private static void set(Group queue, Map<String, String> attributes, Map<String, @Nullable String> options) {
        queue.topic
                .model
                .api
                .sqs("SetQueueAttributes", queue, Map.of("Attributes", attributes))
                .insist();
        apply(queue, attributes, options);
    }

    private static String policy(Group target, String receives, Map<String, @Nullable String> options) {
        options.put("dead_letter_topic", target.topic.name);
        options.put(Group.DEAD_LETTER_QUEUE, target.queue());
        options.put("max_deliveries", receives);
        return Api.text(Map.of("deadLetterTargetArn", target.topic.model.api.arn(target), "maxReceiveCount", receives));
    }

    /** @param options gets what the redrive policy means for the group */
    private static Map<String, String> choose(
            Model model,
            Dice dice,
            String topic,
            boolean fifo,
            boolean creates,
            Map<String, @Nullable String> options) {
        Map<String, String> attributes = Options.choose(Options.OF_QUEUES, creates, model, dice, topic);
        if (fifo) {
            attributes.putAll(Options.choose(Options.OF_FIFO_QUEUES, creates, model, dice, topic));
        }
        Optional<Group> target = deadLetterQueue(model, dice, topic, fifo);
        if (!creates && dice.oneIn(6)) {
            attributes.put(REDRIVE, "");
            options.put("dead_letter_topic", null);
            options.put(Group.DEAD_LETTER_QUEUE, null);
            options.put("max_deliveries", null);
        } else if (target.isPresent() && !model.swarm.has("no redrive", 5)) {
            attributes.put(REDRIVE, policy(target.get(), dice.of("1", "1", "2"), options));
        }
        return attributes;
    }

    private static void apply(Group queue, Map<String, String> attributes, Map<String, @Nullable String> options) {
        attributes.forEach((name, value) -> {
            switch (name) {
                case "VisibilityTimeout" -> options.put("lease", value);
                case "MessageRetentionPeriod" -> setRetention(queue, value);
                case Group.DELAY_SECONDS -> options.put(queue.isFifo() ? "delay" : name, value);
                default -> options.put(name, value);
            }
        });
        queue.change(options);
        queue.protect();
    }

    /** Only the queue that a topic was made for changes its expiry. */
    private static void setRetention(Group queue, String seconds) {
        Topic topic = queue.topic;
        String micros = topic.model
                .api
                .get(topic.path)
                .at("/options/message_expiry/value")
                .asString();
        boolean topicHasIt = micros.equals(Long.toString(Options.millis(seconds) * 1_000));
        // The model does not know how an earlier release came by its topics.
        if (topic.inherited ? topicHasIt : topic.madeForQueue && queue.name.equals(topic.name)) {
            topic.options.put("message_expiry", seconds);
        }
        Rule.OPTIONS_HOLD.require(
                topicHasIt == (topic.expiryMillis() == Options.millis(seconds)),
                "%s has the expiry %s after its queue %s got a retention period",
                topic,
                micros,
                queue);
    }

    static void delete(Model model, Dice dice) {
        Group queue = dice.pick(model.queues());
        Api.Call call = dice.oneIn(2)
                ? model.api.sqs("DeleteQueue", queue, Map.of())
                : model.api.http("DELETE", model.stream + "/queues/" + queue.queue(), "");
        call.insist();
        // The model does not know how an earlier release came by its topics.
        boolean withItsTopic = queue.topic.inherited
                ? model.api.http("GET", queue.topic.path, "").insist(404).status() == 404
                : queue.topic.madeForQueue && queue.topic.groups.size() == 1;
        if (withItsTopic) {
            queue.topic.deleted();
        } else {
            queue.deleted();
        }
    }

    static Api.Call singleOrBatch(String action, Group queue, List<Map<String, Object>> entries) {
        Api api = queue.topic.model.api;
        if (entries.size() == 1) {
            return api.sqs(action, queue, entries.getFirst());
        }
        for (int i = 0; i < entries.size(); i++) {
            entries.get(i).put("Id", "e" + i);
        }
        return api.sqs(action + "Batch", queue, Map.of("Entries", entries));
    }
}
