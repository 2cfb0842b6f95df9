// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.sqs;

import io.keptlog.domain.Quantities;
import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.domain.claims.GroupOptions;
import io.keptlog.service.groups.Queue;
import java.util.List;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

/** The queue attribute that names a dead letter queue. */
record RedrivePolicy(String accountId, String queueName, int maxReceiveCount) {
    private static final String TARGET = "deadLetterTargetArn";
    private static final String COUNT = "maxReceiveCount";
    private static final int COUNT_MAX = 1_000;
    private static final Pattern ARN = Pattern.compile("arn:[\\w-]+:sqs:[\\w.-]*:([0-9]+):([\\w.-]+)");

    /** @throws SqsException INVALID_PARAMETER_VALUE */
    static RedrivePolicy parse(String text) {
        JsonNode policy;
        try {
            policy = JsonMapper.shared().readTree(text);
        } catch (JacksonException e) {
            throw invalid("it is not valid JSON");
        }
        if (!policy.isObject() || !Set.of(TARGET, COUNT).containsAll(policy.propertyNames())) {
            throw invalid("it must be a JSON object with " + TARGET + " and " + COUNT);
        }
        Matcher arn = ARN.matcher(policy.path(TARGET).stringValue(""));
        if (!arn.matches()) {
            throw invalid(TARGET + " must be the QueueArn of a queue");
        }
        JsonNode count = policy.path(COUNT);
        long receives = Quantities.number(count.stringValue(count.toString())).orElse(0L);
        if (receives < 1 || receives > COUNT_MAX) {
            throw invalid(COUNT + " must be a whole number from 1 to " + COUNT_MAX);
        }
        return new RedrivePolicy(arn.group(1), arn.group(2), (int) receives);
    }

    static SqsException invalid(String why) {
        return SqsException.invalid("The RedrivePolicy is invalid: " + why + ".");
    }

    /**
     * The policy of a queue as it was set, unless the options of its group have been changed since. Empty if it has none, or if its dead letter
     * topic has no queue that a policy could name.
     */
    static String of(Queue queue, Account account, CatalogState state) {
        GroupOptions options = queue.group().options();
        GroupOptions.DeadLetterTopic target = options.deadLetterTopic();
        if (target == null) {
            return "";
        }
        List<String> names = Queue.all(state, account.streamId()).stream()
                .filter(other -> other.topic().id() == target.topicId())
                .map(other -> other.entry().name())
                .toList();
        String asSet = QueueAttribute.REDRIVE_POLICY.stored(queue);
        if (!asSet.isEmpty()) {
            RedrivePolicy policy = parse(asSet);
            boolean deleted = state.findTopic(account.streamId(), target.topicId()) == null;
            if (policy.maxReceiveCount == options.maxDeliveries() && (deleted || names.contains(policy.queueName))) {
                return asSet;
            }
        }
        return names.isEmpty() || options.maxDeliveries() == GroupOptions.UNLIMITED_DELIVERIES
                ? ""
                : JsonMapper.shared()
                        .createObjectNode()
                        .put(TARGET, account.arn(names.getFirst()))
                        .put(COUNT, options.maxDeliveries())
                        .toString();
    }
}
