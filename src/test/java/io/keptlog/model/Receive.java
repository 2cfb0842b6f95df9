// SPDX-License-Identifier: Apache-2.0
package io.keptlog.model;

import io.keptlog.system.harness.Reply;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;

/** Messages that a worker has received through SQS. */
record Receive(Group group, List<Job> jobs, List<JsonNode> messages) implements Delivery {
    static @Nullable Receive take(Group queue, int count, Map<String, Integer> more) {
        Model model = queue.topic.model;
        long begun = model.now();
        var members = new TreeMap<String, Object>(more);
        members.put("MaxNumberOfMessages", count);
        members.put("AttributeNames", List.of("ApproximateReceiveCount", "MessageDeduplicationId"));
        Reply reply = model.api.sqs("ReceiveMessage", queue, members).once();
        if (!Api.isDone(reply) || model.api.hangsUp || reply.at("/Messages").isEmpty()) {
            Delivery.missed(queue, reply);
            return null;
        }
        List<JsonNode> messages = reply.at("/Messages").valueStream().toList();
        var receive = new Receive(
                queue,
                messages.stream()
                        .map(message -> queue.job(
                                queue.topic.identify(message.path("Body").asString())))
                        .toList(),
                messages);
        String lease = Objects.toString(more.get("VisibilityTimeout"), queue.options.getOrDefault("lease", "30s"));
        receive.begin(
                messages.stream()
                        .map(message -> message.at("/Attributes/ApproximateReceiveCount")
                                .asInt())
                        .toList(),
                begun + Options.millis(lease) - 2);
        GroupLimits.check(receive, begun);
        return receive;
    }

    @Override
    public void acknowledge() {
        long begun = group.topic.model.now();
        Reply reply = call("DeleteMessage", Map.of());
        if (reply.status() != 400) {
            boolean confirmed = Api.isDone(reply) && reply.at("/Failed").isEmpty();
            jobs.forEach(job -> job.results.acknowledged(this, null, begun, confirmed, false));
            jobs.forEach(job -> acknowledged(job, confirmed));
        }
    }

    @Override
    public void retryIn(int seconds) {
        extend(seconds);
    }

    @Override
    public void fail(Dice dice) {
        retryIn(dice.oneIn(3) ? group.topic.model.swarm.seconds(dice, 43_200) : 0);
    }

    @Override
    public void extend(int seconds) {
        long until = group.topic.model.now() + 1_000L * seconds - 2;
        jobs.forEach(job -> job.leasedUntilMillis = Math.min(job.leasedUntilMillis, until));
        call("ChangeMessageVisibility", Map.of("VisibilityTimeout", seconds));
    }

    private Reply call(String action, Map<String, ?> more) {
        List<Map<String, Object>> entries = new ArrayList<>();
        for (JsonNode message : messages) {
            entries.add(new TreeMap<>(more));
            entries.getLast().put("ReceiptHandle", message.path("ReceiptHandle").asString());
        }
        return Queues.singleOrBatch(action, group, entries).once(400);
    }

    @Override
    public String toString() {
        return jobs.toString();
    }
}
