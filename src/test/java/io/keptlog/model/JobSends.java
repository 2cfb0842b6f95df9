// SPDX-License-Identifier: Apache-2.0
package io.keptlog.model;

import io.keptlog.system.harness.Reply;
import io.keptlog.system.harness.SenderIds;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.function.Function;

/** Sends jobs with different keys and options under one idempotency key, as a library's {@code send_many} does. */
final class JobSends {
    /** How long before its arrival an outbox has made an id, by a clock that may be five minutes ahead. */
    private static final List<Long> AGES_MILLIS = List.of(0L, 40_000L, 300_000L, -300_000L, 86_400_000L);

    private JobSends() {}

    static void many(Model model, Dice dice) {
        Topic topic = dice.pick(model.topics());
        var messages = new ArrayList<Message>();
        var events = new ArrayList<Map<String, String>>();
        for (int left = 2 + dice.below(5); left > 0; left--) {
            int delay = Sends.delaySeconds(model, dice);
            Message message = Sends.create(topic, Sends.key(model, dice), delay, false);
            message.task = dice.oneIn(3) ? null : dice.of("task-0", "task-1");
            var event = new TreeMap<String, String>();
            event.put("text", message.payload);
            event.put("key", message.key);
            event.put("task", message.task);
            event.put("deliver_after", delay == 0 ? null : delay + "s");
            event.values().removeIf(Objects::isNull);
            model.expiries.give(List.of(message), dice);
            Expiries.addTo(event, message);
            if (model.swarm.has("outbox")) {
                message.hasSendersId = true;
                event.put("id", SenderIds.of(model.now() - dice.pick(AGES_MILLIS.stream()), message.name.hashCode()));
            }
            messages.add(message);
            events.add(event);
        }
        String group = topic.groups.isEmpty() ? "none" : topic.groups.getFirst().name;
        boolean withdrawn = model.swarm.has("outbox") && dice.oneIn(4);
        if (withdrawn) {
            messages.forEach(model.expiries::withdraw);
        }
        Function<String, Api.Call> request = query -> model.api.http(
                "POST",
                topic.path + "/events?ids=true&group=" + group + query,
                Map.of("events", events),
                "Content-Type",
                "application/vnd.keptlog.events+json",
                "Idempotency-Key",
                messages.getFirst().name);
        Api.Call call = request.apply(withdrawn ? "&withdrawn=true" : "");
        Reply reply = call.once();
        if (reply.status() < 0) {
            reply = call.once();
        }
        for (int i = 0; i < messages.size(); i++) {
            Message message = messages.get(i);
            if (Api.isDone(reply)) {
                message.partition = (int) reply.number("/partition_ids/" + i);
                message.offset = reply.number("/offsets/" + i);
                message.id = reply.at("/message_ids/" + i).asString(null);
            }
            Sends.record(message, Api.isDone(reply), false);
        }
        if (messages.stream().allMatch(message -> message.synced)) {
            // Only events that retention has not deleted can be compared.
            boolean isLater = !withdrawn
                    && dice.oneIn(2)
                    && topic.expiryMillis() == 0
                    && !topic.options.containsKey("max_topic_size");
            if (isLater) {
                events.getLast().remove("deliver_after");
                events.getLast()
                        .put(
                                "deliver_at",
                                Instant.ofEpochMilli(model.now() + 7_000).toString());
            }
            // Whichever of a send and its withdrawal comes second is a repeat.
            boolean withdraws = !withdrawn && !isLater && model.swarm.has("outbox") && dice.oneIn(3);
            repeat(topic, request.apply(withdraws ? "&withdrawn=true" : ""), reply, dice);
        }
    }

    /** The repeat must store nothing, also if the keys now lead to other partitions. */
    private static void repeat(Topic topic, Api.Call call, Reply first, Dice dice) {
        Model model = topic.model;
        long begun = model.now();
        if (topic.partitions < 3 && Topics.isResizable(topic) && dice.oneIn(2)) {
            Topics.resize(topic, true);
        }
        if (model.now() - begun > 60_000) {
            // The topic's idempotency window may have passed.
            return;
        }
        Reply repeated = call.once();
        Rule.SERVER_WORKS.require(
                !Api.isDone(repeated)
                        || (repeated.status() == 200
                                && repeated.at("/offsets").equals(first.at("/offsets"))
                                && repeated.at("/partition_ids").equals(first.at("/partition_ids"))
                                && (repeated.at("/message_ids").equals(first.at("/message_ids"))
                                        || topic.expiryMillis() > 0)
                                && repeated.at("/cancelled").isMissingNode()),
                "the repeat has another receipt: %s",
                repeated);
    }
}
