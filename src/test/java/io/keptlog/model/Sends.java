// SPDX-License-Identifier: Apache-2.0
package io.keptlog.model;

import io.keptlog.client.Chains;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.Reply;
import java.net.URI;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.UUID;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

/** Every way into a topic. */
final class Sends {
    private static final int LARGE_BYTES = 300_000;

    /** More jobs than a group keeps in a partition when memory is short. */
    static final int MANY = 300;

    private static final String EXPECTED_PARTITIONS = "Keptlog-Expected-Partitions";

    private static final String ID = "/confirmations/0/message_id";

    private static final List<Map.Entry<String, String>> MISREAD = List.of(
            Map.entry("/events?deliver_after=5M", "{}"),
            Map.entry("/events?key_from=/customer", "{}"),
            Map.entry("/events", "{\n}"),
            Map.entry("/messages", "{\n}"),
            Map.entry("/messages", "a\rb"));

    private Sends() {}

    static void events(Model model, Dice dice) {
        Topic topic = dice.pick(model.topics());
        if (model.step % 3 == 0) {
            refuseOtherPartitions(topic, model.step % 2 == 0 ? "a" : null);
        }
        events(topic, dice, dice.oneIn(2) ? 1 : 1 + dice.below(3));
    }

    static void many(Model model, Dice dice) {
        events(dice.pick(model.topics().filter(topic -> topic.messages().count() < MANY)), dice, MANY);
    }

    static Reply events(Topic topic, Dice dice, int count) {
        Model model = topic.model;
        String key = key(model, dice);
        int delay = delaySeconds(model, dice);
        boolean persisted = dice.oneIn(4);
        List<Message> messages = Stream.generate(() -> create(topic, key, delay, count == 1 && dice.oneIn(2)))
                .limit(count)
                .toList();
        if (model.swarm.has("tasks", 3)) {
            String task = "task-" + model.step % 3;
            messages.forEach(message -> message.task = task);
        }
        model.expiries.give(messages, dice);
        return events(messages, delay, persisted, model.swarm.has("idempotency keys", 3));
    }

    /** The messages have one topic and one key. */
    static Reply events(List<Message> messages, int delay, boolean persisted, boolean repeats) {
        Topic topic = messages.getFirst().topic;
        Model model = topic.model;
        String key = messages.getFirst().key;
        var headers = new ArrayList<>(List.of("Content-Type", "text/plain"));
        headers.addAll(persisted ? List.of("Keptlog-Durability", "persisted") : List.of());
        headers.addAll(repeats ? List.of("Idempotency-Key", messages.getFirst().name) : List.of());
        if (model.step % 5 == 0) {
            headers.addAll(List.of(EXPECTED_PARTITIONS, Integer.toString(topic.partitions)));
        }
        String task = messages.getFirst().task;
        long expires = messages.getFirst().expiresMillis;
        long meantFor = messages.getFirst().meantForMillis;
        Function<@Nullable String, Api.Call> withTask = name -> model.api.http(
                "POST",
                topic.path + "/events?split=lines" + (key == null ? "" : "&key=" + key)
                        + (delay == 0 ? "" : "&deliver_after=" + delay + "s") + (name == null ? "" : "&task=" + name)
                        + (expires == 0 ? "" : "&expires=" + expires + "ms")
                        + (meantFor == 0 ? "" : "&deliver_at=" + Instant.ofEpochMilli(meantFor)),
                messages.stream().map(message -> message.payload).collect(Collectors.joining("\n")),
                headers.toArray(String[]::new));
        Api.Call call = withTask.apply(task);
        Reply reply = call.once();
        if (repeats && reply.status() < 0) {
            reply = call.once();
        }
        record(messages, reply, persisted);
        if (Api.isDone(reply) && messages.size() == 1) {
            Message message = messages.getFirst();
            message.id = reply.at(ID).asString(null);
            Rule.SERVER_WORKS.require(
                    message.id != null || reply.status() == 200, "the receipt of %s has no id", message);
            if (repeats && task != null && message.synced) {
                repeat(message, call, withTask.apply("other"));
            }
        }
        return reply;
    }

    /** Sends an event for a number of partitions that the topic does not have. If it were stored, a reader would meet a message that was never sent. */
    private static void refuseOtherPartitions(Topic topic, @Nullable String key) {
        Reply reply = topic.model
                .api
                .http(
                        "POST",
                        topic.path + "/events" + (key == null ? "" : "?key=" + key),
                        "misrouted",
                        "Content-Type",
                        "text/plain",
                        EXPECTED_PARTITIONS,
                        Integer.toString(topic.partitions + 1))
                .once(412);
        Rule.SERVER_WORKS.require(!Api.isDone(reply), "%s has stored an event for other partitions", topic);
    }

    /** Repeats a send that is stored and synced, once as it was and once with another task. Neither may store anything. */
    private static void repeat(Message message, Api.Call same, Api.Call withOtherTask) {
        Reply refused = withOtherTask.once(422);
        Rule.SERVER_WORKS.require(!Api.isDone(refused), "another task counts as a repeat of %s", message);
        Reply repeated = same.once();
        Rule.SERVER_WORKS.require(
                !Api.isDone(repeated)
                        || repeated.at(ID).asString("").equals(message.id)
                        || message.topic.expiryMillis() > 0,
                "the repeat of %s has another id: %s",
                message,
                repeated);
    }

    /** Several messages with idempotency keys, of which each has a result of its own. */
    static void chain(Model model, Dice dice) {
        Topic topic = dice.pick(model.topics());
        String key = dice.of("a", "b", "c");
        List<Message> messages = Stream.generate(() -> create(topic, key, 0, false))
                .limit(2 + dice.below(3))
                .toList();
        byte[] body = Chains.body(messages.stream()
                .map(one -> io.keptlog.client.Message.text(one.payload)
                        .withKey(key)
                        .withIdempotencyKey(one.name)
                        .withId(new UUID(1, one.name.hashCode()).toString()))
                .toList());
        Api.Call call = model.api.http(
                "POST",
                topic.path + "/events?split=batches&follows=true",
                HexFormat.of().formatHex(body),
                "Content-Type",
                Chains.CONTENT_TYPE);
        Reply reply = call.once();
        if (reply.status() < 0) {
            reply = call.once();
        }
        if (!Api.isDone(reply)) {
            record(messages, reply, false);
            return;
        }
        Map<Integer, JsonNode> lines = reply.text()
                .lines()
                .map(JsonMapper.shared()::readTree)
                .collect(Collectors.toMap(line -> line.path("batch").asInt(), line -> line));
        for (int i = 0; i < messages.size(); i++) {
            JsonNode line = lines.get(i);
            Message message = messages.get(i);
            byte[] alone =
                    JsonMapper.shared().writeValueAsBytes(Map.of("confirmations", List.of(line.path("confirmation"))));
            record(List.of(message), new Reply(line.path("status").asInt(), reply.headers(), alone), false);
            Rule.SERVER_WORKS.require(message.stored || model.isTroubled(), "a batch has failed: %s", line);
            Rule.SERVER_WORKS.require(
                    i == 0
                            || !message.stored
                            || (messages.get(i - 1).stored && messages.get(i - 1).offset < message.offset),
                    "%s has overtaken the batch before it",
                    message);
        }
    }

    static void message(Model model, Dice dice) {
        Message message = create(dice.pick(model.topics()), dice.of("a", "b"), 0, false);
        var headers = new ArrayList<>(List.of("Content-Type", Client.BYTES, "Keptlog-Key", message.key));
        boolean repeats = model.step % 2 == 0;
        if (repeats) {
            headers.addAll(List.of(model.step % 4 == 0 ? "Idempotency-Key" : "X-Idempotency-Key", message.name));
        }
        Api.Call call = model.api.http(
                "POST", message.topic.path + "/messages", message.payload, headers.toArray(String[]::new));
        record(List.of(message), call.once(), false);
        if (repeats && message.synced) {
            Rule.SERVER_WORKS.require(call.once().status() != 201, "the repeat of %s was stored", message);
        }
        if (model.step % 3 == 0) {
            misread(message.topic);
        }
    }

    /** Sends what could only be stored with another meaning. If any of it were stored, a reader would meet a message that was never sent. */
    private static void misread(Topic topic) {
        Map.Entry<String, String> request = MISREAD.get(topic.model.step / 3 % MISREAD.size());
        Reply reply = topic.model
                .api
                .http("POST", topic.path + request.getKey(), request.getValue(), "Content-Type", Client.NDJSON)
                .once(400);
        Rule.SERVER_WORKS.require(!Api.isDone(reply), "%s was stored", request);
    }

    static void toInbox(Model model, Dice dice) {
        Topic topic = dice.pick(model.topics());
        String name = "in" + model.step;
        // No payload has such a key, and an inbox stores it all the same.
        Map<String, String> settings =
                model.step % 2 == 0 ? Map.of("name", name, "key_from", "/k") : Map.of("name", name);
        Reply inbox = model.api.http("POST", topic.path + "/inboxes", settings).once();
        if (Api.isDone(inbox)) {
            Message message = create(topic, null, 0, false);
            record(
                    List.of(message),
                    model.api
                            .http(
                                    dice.of("POST", "PUT", "GET"),
                                    URI.create(inbox.text("/url")).getPath(),
                                    message.payload,
                                    "Content-Type",
                                    "text/plain")
                            .once(),
                    true);
            model.api.http("DELETE", topic.path + "/inboxes/" + name, "").once();
        }
    }

    static void toQueue(Model model, Dice dice) {
        sendTo(dice.pick(model.queues()), dice);
    }

    static void sendTo(Group queue, Dice dice) {
        Model model = queue.topic.model;
        var messages = new ArrayList<Message>();
        var entries = new ArrayList<Map<String, Object>>();
        for (int left = dice.oneIn(2) ? 1 : 1 + dice.below(3); left > 0; left--) {
            int delay = queue.isFifo() ? 0 : delaySeconds(model, dice);
            Message message = create(queue.topic, queue.isFifo() ? dice.of("a", "b", "c") : null, delay, dice.oneIn(4));
            Map<String, Object> entry = new TreeMap<>(Map.of("MessageBody", message.payload));
            if (queue.isFifo()) {
                entry.put("MessageGroupId", message.key);
                if (!queue.has("ContentBasedDeduplication", "true")) {
                    entry.put("MessageDeduplicationId", message.name);
                }
            } else if (delay > 0) {
                entry.put("DelaySeconds", delay);
            }
            messages.add(message);
            entries.add(entry);
        }
        Reply reply = Queues.singleOrBatch("SendMessage", queue, entries).once();
        Rule.SERVER_WORKS.require(
                !Api.isDone(reply) || reply.at("/Failed").isEmpty(), "valid entries have failed: %s", reply);
        record(messages, reply, false);
    }

    static void flush(Model model, Dice dice) {
        Topic topic = dice.pick(model.topics());
        int partition = dice.below(topic.partitions);
        if (Api.isDone(model.api
                .http("POST", topic.path + "/partitions/" + partition + "/flush", "")
                .once())) {
            topic.messages().filter(message -> message.isIn(partition)).forEach(message -> message.synced = true);
        }
    }

    static @Nullable String key(Model model, Dice dice) {
        return dice.oneIn(4) || model.swarm.has("no keys", 4) ? null : dice.of("a", "b", "c");
    }

    static int delaySeconds(Model model, Dice dice) {
        return model.swarm.has("deliver later") && dice.oneIn(3) ? model.swarm.seconds(dice, Swarm.LONGEST_SECONDS) : 0;
    }

    static Message create(Topic topic, @Nullable String key, int delaySeconds, boolean mayBeLarge) {
        Model model = topic.model;
        String name = model.nextName();
        return create(
                topic,
                name,
                mayBeLarge && model.swarm.has("large messages", 12) ? name + "x".repeat(LARGE_BYTES) : name,
                key,
                delaySeconds);
    }

    static Message create(Topic topic, String name, String payload, @Nullable String key, int delaySeconds) {
        Model model = topic.model;
        var message = new Message(topic, name, payload, key, model.now());
        message.dueMillis = delaySeconds == 0 ? 0 : model.now() + 1_000L * delaySeconds;
        message.queueDelayMillis = topic.groups.stream()
                .mapToLong(group -> group.millis(Group.DELAY_SECONDS))
                .max()
                .orElse(0);
        message.mayHaveTime = delaySeconds > 0 || message.queueDelayMillis > 0;
        message.partition = topic.partitions == 1 ? 0 : Message.UNKNOWN;
        return message;
    }

    static void record(List<Message> messages, Reply reply, boolean persisted) {
        JsonNode confirmations = Api.isDone(reply) ? reply.at("/confirmations") : null;
        for (int i = 0; i < messages.size(); i++) {
            Message message = messages.get(i);
            if (confirmations != null && confirmations.size() == 1) {
                message.partition = confirmations.at("/0/partition_id").asInt();
                message.offset = confirmations.at("/0/base_offset").asLong() + i;
            }
            record(message, Api.isDone(reply), persisted);
        }
    }

    static void record(Message message, boolean stored, boolean persisted) {
        message.topic.add(message);
        message.latestMillis = message.topic.model.latest();
        message.stored = stored;
        message.synced = stored && (persisted || message.topic.syncsSends());
        message.jobs().forEach(Job::sent);
        message.topic.model.expiries.review();
    }
}
