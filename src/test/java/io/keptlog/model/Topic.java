// SPDX-License-Identifier: Apache-2.0
package io.keptlog.model;

import com.google.common.collect.LinkedHashMultiset;
import com.google.common.collect.Multiset;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;

/** A topic, with every message that it may ever have had. */
final class Topic {
    private static final int INHERITED_MAX = 100;

    final Model model;
    final String name;
    final String path;
    final Map<String, String> options;
    final List<Group> groups = new ArrayList<>();
    private final Map<String, Message> messages = new LinkedHashMap<>();
    int partitions;
    boolean madeForQueue;

    /** A crash or a repair may have taken messages, which even a later group counts as lost. */
    boolean mayHaveGaps;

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

    boolean syncsSends() {
        return isPersisted("durability") || groups.stream().anyMatch(Group::isQueue);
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

    boolean has(Message message) {
        return message.equals(messages.get(message.name));
    }

    Message add(Message message) {
        messages.put(message.name, message);
        return message;
    }

    /** The message that this topic has if the server appends that one here. */
    Message copyOf(Message original) {
        Message message = messages.computeIfAbsent(original.name, same -> {
            var first = new Message(this, same, original.payload, original.key, model.now());
            first.appends = 0;
            first.sentHere = false;
            // The server syncs its own copies before it relies on them.
            first.synced = true;
            return first;
        });
        message.copy = true;
        message.latestMillis = Long.MAX_VALUE;
        return message;
    }

    /** A message that an earlier release has stored. Several have the same payload. */
    Message inherit(String payload, @Nullable String key) {
        Message message = copyOf(new Message(this, payload, payload, key, 0));
        message.mayBeAppended(INHERITED_MAX);
        return message;
    }

    Message identify(String received) {
        String payload = SnsTopic.unwrap(received);
        Message message = messages.get(Message.nameOf(payload));
        if (message == null && inherited && !payload.startsWith("<m")) {
            Message found = inherit(payload, null);
            // It may have been in a reply that never arrived.
            found.jobs().forEach(job -> job.deliveries = EarlierRelease.DELIVERIES_MAX);
            return found;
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
        Multiset<Message> found = LinkedHashMultiset.create();
        events().forEach(event -> found.add(identify(event)));
        found.forEachEntry((message, count) -> Rule.ONE_LETTER.require(
                count <= message.appends + message.addressedAppends, "%s has %s %s times", this, message, count));
        return found.elementSet();
    }

    List<JsonNode> events() {
        var events = new ArrayList<JsonNode>();
        JsonNode page = model.api.get(path + "/events?limit=1000");
        while (!page.path("events").isEmpty()) {
            page.path("events").forEach(events::add);
            page = model.api.get(
                    path + "/events?limit=1000&cursor=" + page.path("cursor").asString());
        }
        return events;
    }

    /** The messages that retention has left, and that every group gets. */
    Set<Message> readForAll() {
        return read().stream().filter(message -> message.addressedAppends == 0).collect(Collectors.toSet());
    }

    /** A call has removed the message, or may have. */
    void discard(Message message, boolean certainly) {
        message.stored = false;
        message.jobs().forEach(job -> {
            job.limitedDeliveries.clear();
            job.mayLeaveTheBalance();
            job.mayBeLeftToItsQueue();
            job.mayBeFinished();
            job.sources.forEach(source -> source.copies.mayBeNotices());
        });
        if (certainly) {
            message.jobs().forEach(job -> job.finishAll(true));
        }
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
