// SPDX-License-Identifier: Apache-2.0
package io.keptlog.model;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Stream;
import tools.jackson.databind.JsonNode;

/** A topic, with every message that it may ever have had. */
final class Topic {
    final Model model;
    final String name;
    final String path;
    final Map<String, String> options;
    final List<Group> groups = new ArrayList<>();
    private final Map<String, Message> messages = new LinkedHashMap<>();
    int partitions;
    int queuesEver;
    boolean madeForQueue;

    /** An earlier release has made it, and may have carried messages that the model has not seen. */
    boolean inherited;

    Topic(Model model, String name, int partitions, Map<String, String> options) {
        this.model = model;
        this.name = name;
        this.path = model.stream + "/topics/" + name;
        this.partitions = partitions;
        this.options = new TreeMap<>(options);
        model.topics.put(name, this);
    }

    boolean isPersisted(String option) {
        return "persisted".equals(options.get(option));
    }

    /** 0 if messages never expire. */
    long expiryMillis() {
        return Options.millis(options.getOrDefault("message_expiry", "0"));
    }

    Stream<Message> messages() {
        return List.copyOf(messages.values()).stream();
    }

    Stream<Job> jobs() {
        return groups.stream().flatMap(Group::jobs);
    }

    Message add(Message message) {
        messages.put(message.name, message);
        return message;
    }

    /** From now on, the server may append that message here. */
    Message expectCopy(Message original) {
        Message message = messages.computeIfAbsent(
                original.name, same -> new Message(this, same, original.payload, original.key, model.now()));
        message.copy = true;
        message.jobs().forEach(Job::mayComeAgain);
        return message;
    }

    Message identify(String payload) {
        Message message = messages.get(Message.nameOf(payload));
        if (message == null && inherited && !payload.startsWith("<m")) {
            return expectCopy(new Message(this, payload, payload, null, 0));
        }
        Rule.SERVER_WORKS.require(
                message != null && message.payload.equals(payload),
                "%s has a message that nobody sent there: %s",
                this,
                Message.nameOf(payload));
        return message;
    }

    Message identify(JsonNode event) {
        Message message = identify(Message.payloadOf(event));
        message.partition = event.path("partition_id").asInt();
        message.offset = event.path("offset").asLong();
        return message;
    }

    /** The messages that retention has left to readers. */
    Set<Message> read() {
        var found = new LinkedHashSet<Message>();
        JsonNode page = model.api.get(path + "/events?limit=1000");
        while (!page.path("events").isEmpty()) {
            page.path("events").forEach(event -> found.add(identify(event)));
            page = model.api.get(
                    path + "/events?limit=1000&cursor=" + page.path("cursor").asString());
        }
        return found;
    }

    /** A call has removed the message, or may have. */
    void discard(Message message, boolean certainly) {
        message.jobs().forEach(job -> job.limitedDeliveries.clear());
        message.stored = false;
        message.origins.forEach(queuesEver > 0 ? Job::mayBeFinished : Job::copyDiscarded);
        message.origins.forEach(Job::mayBeCopiedTwice);
        message.jobs().forEach(certainly ? job -> job.finish(true) : Job::mayBeFinished);
    }

    void deleted() {
        messages().forEach(message -> discard(message, true));
        List.copyOf(groups).forEach(Group::deleted);
        model.topics.remove(name);
    }

    @Override
    public String toString() {
        return name;
    }
}
