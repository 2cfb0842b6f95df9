// SPDX-License-Identifier: Apache-2.0
package io.keptlog.model;

import io.keptlog.system.harness.Reply;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;

/** The two ways in which users of SQS run dead letters again. */
final class DeadLetters {
    private static final int WAITS_MAX = 60;

    private DeadLetters() {}

    private static Stream<Group> sources(Model model) {
        return model.queues()
                .filter(queue -> queue.deadLetterTopic() != null && queue.deadLetterTopic().queuesEver == 1);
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
        source.list("&state=dead");
        var members = new TreeMap<String, Object>(Map.of("SourceArn", model.api.arn(queue)));
        Group destination = dice.oneIn(3) ? source : null;
        if (destination != null) {
            members.put("DestinationArn", model.api.arn(destination));
        }
        if (dice.oneIn(2) && queue.jobs().count() < WAITS_MAX) {
            members.put("MaxNumberOfMessagesPerSecond", 1);
        }
        // The source may still name a deleted topic of the same name, or the two may be of different kinds.
        Reply started = model.api.sqs("StartMessageMoveTask", members).once(400);
        if (started.status() == 400) {
            return;
        }
        var single = new ArrayList<>(singleLetters(source, queue));
        if (dice.oneIn(3)) {
            model.server.restart();
        }
        if (dice.oneIn(4) && Api.isDone(started)) {
            model.api
                    .sqs("CancelMessageMoveTask", Map.of("TaskHandle", started.text("/TaskHandle")))
                    .once(400, 404);
        }
        String status = await(queue);
        // After a crash, the source may have copied a letter again, behind the end of the task.
        single.retainAll(singleLetters(source, queue));
        queue.jobs().filter(job -> !job.isFinished()).forEach(job -> mayBeMoved(job, destination));
        if (Api.isDone(started) && status.equals("COMPLETED")) {
            single.forEach(letter -> letter.finishAllCopies(false));
        }
    }

    private static List<Job> singleLetters(Group source, Group queue) {
        return source.jobs()
                .map(Job::letter)
                .filter(letter -> letter != null && letter.group == queue)
                .toList();
    }

    private static String await(Group queue) {
        Model model = queue.topic.model;
        for (int i = 0; i < WAITS_MAX; i++) {
            if (model.isTroubled()) {
                model.calm();
            }
            model.idle(Model.SETTLED);
            String status = model.api
                    .sqs("ListMessageMoveTasks", Map.of("SourceArn", model.api.arn(queue)))
                    .insist()
                    .at("/Results/0/Status")
                    .asString("");
            if (!status.endsWith("ING")) {
                return status;
            }
        }
        Rule.EVERY_JOB_RUNS.require(false, "the move task of %s does not end", queue);
        return "";
    }

    private static void mayBeMoved(Job letter, @Nullable Group destination) {
        Model model = letter.group.topic.model;
        boolean owed = letter.isOwed() && !letter.mayBeLost && !letter.mayBeDead;
        var candidates = new LinkedHashSet<>(List.of(letter));
        Stream<Topic> targets = destination != null
                ? Stream.of(destination.topic)
                : letter.message.origins.stream()
                        .map(origin -> model.topics.get(origin.group.topic.name))
                        .filter(Objects::nonNull);
        targets.toList()
                .forEach(topic -> topic.expectCopy(letter.message).jobs().forEach(candidates::add));
        letter.message.origins.forEach(Job::mayBeCopiedTwice);
        letter.message.origins.forEach(origin -> origin.decided = true);
        letter.mayBeFinished();
        if (owed) {
            candidates.forEach(job -> job.oneMustCome = candidates);
        }
    }
}
