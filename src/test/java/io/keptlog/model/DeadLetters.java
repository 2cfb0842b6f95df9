// SPDX-License-Identifier: Apache-2.0
package io.keptlog.model;

import io.keptlog.system.harness.Reply;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicReference;
import java.util.stream.Stream;
import tools.jackson.databind.JsonNode;

/** The two ways in which users of SQS run dead letters again, and what others do meanwhile. */
final class DeadLetters {
    private DeadLetters() {}

    private static Stream<Group> sources(Model model) {
        return model.queues().filter(queue -> queue.deadLetterTopic() != null);
    }

    /** Mostly gives the queue fresh dead letters first, because few would come by chance. */
    private static Group fillQueueOf(Group source, Dice dice) {
        if (!dice.oneIn(3)) {
            Sends.sendTo(source, dice);
            Workers.exhaust(source, 10);
        }
        return dice.pick(source.deadLetterTopic().groups.stream().filter(Group::isQueue));
    }

    /** A script receives a dead letter, sends it to its source with the same deduplication id, and deletes it. */
    static void sendBack(Model model, Dice dice) {
        Group source = dice.pick(sources(model).filter(Group::isFifo));
        Receive received = Receive.take(fillQueueOf(source, dice), 10, Map.of("VisibilityTimeout", 5));
        if (received == null) {
            return;
        }
        Message letter = received.jobs().getLast().message;
        JsonNode id = received.messages().getLast().at("/Attributes/MessageDeduplicationId");
        if (letter.key != null && id.isString() && !letter.origins.isEmpty() && model.sentBack.add(id.asString())) {
            Message again = Sends.create(source.topic, letter.key, 0, false);
            Sends.record(
                    List.of(again),
                    model.api
                            .sqs(
                                    "SendMessage",
                                    source,
                                    Map.of(
                                            "MessageBody",
                                            again.payload,
                                            "MessageGroupId",
                                            again.key,
                                            "MessageDeduplicationId",
                                            id))
                            .once(),
                    false);
        }
        received.acknowledge();
    }

    static void moveTask(Model model, Dice dice) {
        Group source = dice.pick(sources(model));
        Group queue = fillQueueOf(source, dice);
        Map<Job, JsonNode> dead = source.list("&state=dead");
        if (dice.oneIn(5)) {
            sendWithOrigin(
                    queue,
                    source,
                    dice.find(dead.keySet().stream())
                            .map(job -> job.message.offset)
                            .orElse(0L));
        }
        Group destination = switch (dice.below(5)) {
            case 0 -> source;
            case 1 -> dice.pick(model.queues().filter(one -> one.topic != queue.topic));
            default -> null;
        };
        boolean slowly = dice.oneIn(2);
        var task = new AtomicReference<MoveTask>();
        Runnable start = () -> task.set(MoveTask.start(queue, destination, slowly));
        if (model.swarm.has(Operation.ACT_AS_A_USER.name(), 5)) {
            model.api.as(Users.create(model), start);
        } else {
            start.run();
        }
        if (task.get() == null) {
            return;
        }
        for (int left = dice.below(6); left > 0; left--) {
            try {
                actBeside(task.get(), dice.oneIn(3) ? queue : dice.pick(source.topic.groups.stream()), dice);
            } catch (Dice.NoChoice e) {
                model.trace.note("nothing to do");
            }
        }
        String _ = task.get().finish();
    }

    private static void actBeside(MoveTask task, Group group, Dice dice) {
        Model model = group.topic.model;
        switch (dice.below(10)) {
            case 0 -> model.server.restart();
            case 1 -> task.cancel();
            case 2 -> Users.leave(model, dice);
            case 3, 4 -> Decisions.byState(group, "retry", "dead");
            case 5 -> Decisions.one(group, dice);
            case 6 -> Workers.exhaust(group, 1);
            case 7 -> model.idle(Duration.ofMillis(dice.below(1_500)));
            default -> Optional.ofNullable(Workers.poll(group, 2)).ifPresent(Delivery::acknowledge);
        }
    }

    /** Posts what looks like a dead letter to the topic that it came from. No other group may get it. */
    static void postBack(Model model, Dice dice) {
        Group source = dice.pick(model.groups());
        if (source.topic.groups.size() == 1) {
            sendWithOrigin(source, source, 0);
            return;
        }
        // The model does not know this message, so it fails if anybody gets it.
        var event = new TreeMap<>(
                Map.of("text", "posted back", "headers", Map.of("keptlog-origin-topic", source.topic.name)));
        Reply reply = model.api
                .http(
                        "POST",
                        source.topic.path + "/events",
                        Map.of("events", List.of(event)),
                        "Content-Type",
                        "application/vnd.keptlog.events+json")
                .once(409, 503, 507);
        Rule.ONE_LETTER.require(!Api.isDone(reply), "%s has taken a dead letter back for all its groups", source.topic);
    }

    /** A sender writes the headers of a dead letter. That does not make its message one. */
    static Message sendWithOrigin(Group queue, Group source, long offset) {
        Message message = Sends.create(queue.topic, "a", 0, false);
        var headers = new TreeMap<>(Map.of(
                "keptlog-origin-topic",
                source.topic.name,
                "keptlog-origin-group",
                source.name,
                "keptlog-origin-partition",
                "0",
                "keptlog-origin-offset",
                String.valueOf(offset)));
        var event = new TreeMap<>(Map.of("text", message.payload, "key", message.key, "headers", headers));
        Sends.record(
                List.of(message),
                queue.topic
                        .model
                        .api
                        .http(
                                "POST",
                                queue.topic.path + "/events",
                                Map.of("events", List.of(event)),
                                "Content-Type",
                                "application/vnd.keptlog.events+json")
                        .once(),
                false);
        return message;
    }
}
