// SPDX-License-Identifier: Apache-2.0
package io.keptlog.model;

import io.keptlog.system.harness.Reply;
import io.keptlog.system.harness.SnsClient;
import io.keptlog.system.harness.SqsClient;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.json.JsonMapper;

/** A topic of SNS, and the calls on it. A message is owed to each queue that subscribes and matches, and must come to no other group. */
final class SnsTopic {
    private static final String[] COLOURS = {"red", "green"};

    private final Model model;
    private final String name;
    private final boolean byContent;
    /** Whether it is managed through the server's own API, which needs no ARNs. */
    private final boolean byRoutes;
    /** By the name of the queue, which may have been deleted since. */
    private final SortedMap<String, Subscriber> subscribers = new TreeMap<>();

    private record Subscriber(String arn, Filter filter) {}

    /** Each message has a colour as its attribute. Its body is no JSON object, so it matches no policy on the body. */
    enum Filter {
        NONE,
        RED,
        ON_THE_BODY;

        boolean passes(String colour) {
            return this == NONE || (this == RED && colour.equals("red"));
        }

        Map<String, String> attributes() {
            return new TreeMap<>(Map.of(
                    "FilterPolicy",
                    this == NONE ? "{}" : "{\"colour\":[\"red\"]}",
                    "FilterPolicyScope",
                    this == ON_THE_BODY ? "MessageBody" : "MessageAttributes"));
        }
    }

    record Entry(String name, @Nullable String group, String colour) {}

    SnsTopic(Model model, String name) {
        this.model = model;
        this.name = name;
        byContent = model.swarm.has("deduplication by content");
        byRoutes = model.swarm.has("routes for SNS");
        Map<String, String> wanted = isFifo()
                ? Map.of("FifoTopic", "true", "ContentBasedDeduplication", String.valueOf(byContent))
                : Map.of();
        Map<String, String> form = attributes(wanted);
        form.put("Name", name);
        (byRoutes ? route("POST", "", Map.of("name", name, "attributes", wanted)) : model.api.sns("CreateTopic", form))
                .insist();
        if (isFifo() && model.swarm.has("deduplication by group")) {
            call("SetTopicAttributes", Map.of("AttributeName", "FifoThroughputScope", "AttributeValue", "MessageGroup"))
                    .insist();
        }
        model.snsTopics.put(name, this);
    }

    private boolean isFifo() {
        return name.endsWith(".fifo");
    }

    private Api.Call route(String method, String path, Object body) {
        return model.api.http(method, model.stream + "/sns-topics" + path, body);
    }

    private Api.Call call(String action, Map<String, String> parameters) {
        var form = new TreeMap<>(parameters);
        form.put("TopicArn", model.api.snsArn(name));
        return model.api.sns(action, form);
    }

    private static Map<String, String> attributes(Map<String, String> attributes) {
        var form = new TreeMap<String, String>();
        new TreeMap<>(attributes).forEach((key, value) -> {
            String entry = "Attributes.entry." + (form.size() / 2 + 1);
            form.putAll(Map.of(entry + ".key", key, entry + ".value", value));
        });
        return form;
    }

    static void subscribe(Model model, Dice dice) {
        Group queue = dice.pick(model.queues());
        String name = queue.isFifo() || dice.oneIn(3) ? "news.fifo" : "news";
        SnsTopic topic = model.snsTopics.containsKey(name) ? model.snsTopics.get(name) : new SnsTopic(model, name);
        topic.subscribe(queue, dice.oneIn(2), dice.oneIn(2) ? Filter.NONE : dice.pick(Stream.of(Filter.values())));
    }

    /** Changes the queue's subscription if it has one. */
    void subscribe(Group queue, boolean raw, Filter filter) {
        Map<String, String> wanted = filter.attributes();
        wanted.put("RawMessageDelivery", String.valueOf(raw));
        Subscriber old = subscribers.get(queue.queue());
        if (byRoutes) {
            route("PUT", "/" + name + "/subscriptions/" + queue.queue(), Map.of("attributes", wanted))
                    .insist();
            subscribers.put(queue.queue(), new Subscriber("", filter));
        } else if (old == null) {
            Map<String, String> form = attributes(wanted);
            form.putAll(Map.of("Protocol", "sqs", "Endpoint", model.api.arn(queue)));
            subscribers.put(
                    queue.queue(),
                    new Subscriber(SnsClient.value(call("Subscribe", form).insist(), "SubscriptionArn"), filter));
        } else {
            wanted.forEach((key, value) -> model.api
                    .sns(
                            "SetSubscriptionAttributes",
                            Map.of("SubscriptionArn", old.arn, "AttributeName", key, "AttributeValue", value))
                    .insist());
            subscribers.put(queue.queue(), new Subscriber(old.arn, filter));
        }
    }

    static void unsubscribe(Model model, Dice dice) {
        SnsTopic topic = dice.pick(model.snsTopics.values().stream());
        if (dice.oneIn(3)) {
            (topic.byRoutes ? topic.route("DELETE", "/" + topic.name, "") : topic.call("DeleteTopic", Map.of()))
                    .insist();
            model.snsTopics.remove(topic.name);
        } else {
            String queue = dice.pick(topic.subscribers.keySet().stream());
            Subscriber gone = topic.subscribers.remove(queue);
            Api.Call call = topic.byRoutes
                    ? topic.route("DELETE", "/" + topic.name + "/subscriptions/" + queue, "")
                    : model.api.sns("Unsubscribe", Map.of("SubscriptionArn", gone.arn));
            call.insist();
        }
    }

    static void publish(Model model, Dice dice) {
        while (model.snsTopics.isEmpty() || dice.oneIn(3)) {
            subscribe(model, dice);
        }
        SnsTopic topic = dice.pick(model.snsTopics.values().stream());
        List<Entry> entries = Stream.generate(() -> new Entry(
                        model.nextName(),
                        topic.isFifo() || dice.oneIn(4) ? dice.of("a", "b", "c") : null,
                        dice.of(COLOURS)))
                .limit(dice.oneIn(2) ? 1 : 1 + dice.below(3))
                .toList();
        topic.publish(entries, dice.oneIn(4));
    }

    /** Like an SDK, it repeats a call that has failed, or whose reply it has lost. */
    Reply publish(List<Entry> entries, boolean losesReply) {
        var recipients = new LinkedHashMap<Message, List<Group>>();
        for (Entry entry : entries) {
            for (Topic topic : model.topics.values()) {
                List<Group> queues = topic.groups.stream()
                        .filter(group -> subscribers.containsKey(group.queue())
                                && subscribers.get(group.queue()).filter.passes(entry.colour))
                        .toList();
                if (!queues.isEmpty()) {
                    recipients.put(Sends.create(topic, entry.name, entry.name, entry.group, 0), queues);
                }
            }
        }
        boolean byRoute = byRoutes && entries.size() == 1;
        if (byRoute) {
            checkDryRun(entries.getFirst());
        }
        Api.Call call = byRoute
                ? publishByRoute(entries.getFirst(), false)
                : call(entries.size() == 1 ? "Publish" : "PublishBatch", form(entries));
        Reply first = call.once();
        Reply last = losesReply || Api.isInDoubt(first) ? call.once() : first;
        if (Api.isDone(first) && Api.isDone(last)) {
            List<String> ids = idsOf(first, byRoute);
            Rule.SERVER_WORKS.require(
                    Set.copyOf(ids).size() == entries.size() && ids.equals(idsOf(last, byRoute)),
                    "a retry has other ids than %s: %s",
                    ids,
                    last);
            Rule.SERVER_WORKS.require(
                    !byRoute
                            || !losesReply
                            || recipients.isEmpty()
                            || model.disturbed
                            || last.at("/duplicate").asBoolean(),
                    "a retry is not called a duplicate: %s",
                    last);
        }
        recipients.forEach((message, queues) -> {
            message.addressTo(queues);
            Sends.record(message, Api.isDone(last), false);
        });
        if (Api.isDone(last) && !model.disturbed && model.swarm.has("search after a publish")) {
            String message = entries.getFirst().name;
            States.requirePublished(
                    model,
                    idsOf(last, byRoute).getFirst(),
                    message,
                    recipients.keySet().stream()
                            .filter(one -> one.name.equals(message))
                            .flatMap(Message::jobs)
                            .toList());
        }
        return last;
    }

    private static List<String> idsOf(Reply reply, boolean byRoute) {
        return byRoute ? List.of(reply.text("/message_id")) : SqsClient.xml(reply, "//MessageId");
    }

    private Api.Call publishByRoute(Entry entry, boolean dryRun) {
        String message = dryRun ? "dry run of " + entry.name : entry.name;
        var body = new TreeMap<String, Object>(
                Map.of("message", message, "attributes", Map.of("colour", entry.colour), "dry_run", dryRun));
        if (entry.group != null) {
            body.put("group_id", entry.group);
        }
        if (isFifo() && !byContent) {
            body.put("deduplication_id", entry.name);
        }
        return model.api.http(
                "POST", model.stream + "/sns-topics/" + name + "/publish", body, "Idempotency-Key", entry.name);
    }

    /** The model knows no message of a dry run, so a queue that got one would break a rule. */
    private void checkDryRun(Entry entry) {
        Reply reply = publishByRoute(entry, true).once();
        if (Api.isDone(reply)) {
            var said = new TreeMap<String, Boolean>();
            reply.at("/subscriptions")
                    .forEach(one -> said.put(
                            one.path("queue").asString(), one.path("matches").asBoolean()));
            var expected = new TreeMap<String, Boolean>();
            subscribers.forEach((queue, one) -> expected.put(queue, one.filter.passes(entry.colour)));
            Rule.SERVER_WORKS.require(said.equals(expected), "a dry run does not match %s: %s", expected, reply);
        }
    }

    private Map<String, String> form(List<Entry> entries) {
        var form = new TreeMap<String, String>();
        for (int i = 1; i <= entries.size(); i++) {
            Entry entry = entries.get(i - 1);
            String prefix = entries.size() == 1 ? "" : "PublishBatchRequestEntries.member." + i + ".";
            String attribute = prefix + "MessageAttributes.entry.1.";
            form.putAll(Map.of(
                    prefix + "Id",
                    "e" + i,
                    prefix + "Message",
                    entry.name,
                    attribute + "Name",
                    "colour",
                    attribute + "Value.DataType",
                    "String",
                    attribute + "Value.StringValue",
                    entry.colour));
            if (entry.group != null) {
                form.put(prefix + "MessageGroupId", entry.group);
            }
            if (isFifo() && !byContent) {
                form.put(prefix + "MessageDeduplicationId", entry.name);
            }
        }
        return form;
    }

    /** The message in an envelope, or else the payload itself. */
    static String unwrap(String payload) {
        return payload.startsWith("{\"Type\":\"Notification\"")
                ? JsonMapper.shared().readTree(payload).path("Message").asString()
                : payload;
    }

    @Override
    public String toString() {
        return name;
    }
}
