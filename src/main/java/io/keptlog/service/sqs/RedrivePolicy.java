// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.sqs;

import io.keptlog.domain.Quantities;
import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.claims.GroupOptions;
import io.keptlog.service.groups.Queue;
import java.util.Optional;
import java.util.Set;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

/** The queue attribute that names a dead letter queue. */
record RedrivePolicy(String accountId, String queueName, int maxReceiveCount) {
    private static final String TARGET = "deadLetterTargetArn";
    private static final String COUNT = "maxReceiveCount";
    private static final int COUNT_MAX = 1_000;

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
        QueueArn arn = target(policy).orElseThrow(() -> invalid(TARGET + " must be the QueueArn of a queue"));
        long receives = count(policy);
        if (receives < 1 || receives > COUNT_MAX) {
            throw invalid(COUNT + " must be a whole number from 1 to " + COUNT_MAX);
        }
        return new RedrivePolicy(arn.accountId(), arn.queueName(), (int) receives);
    }

    private static Optional<QueueArn> target(JsonNode policy) {
        return QueueArn.parse(policy.path(TARGET).stringValue(""));
    }

    /** 0 if it is no number. */
    private static long count(JsonNode policy) {
        JsonNode count = policy.path(COUNT);
        return policy.has(COUNT)
                ? Quantities.number(count.stringValue(count.toString())).orElse(0L)
                : GroupOptions.DEFAULT.maxDeliveries();
    }

    /** @param reported from {@link #of}, which need not be a policy that can be set */
    boolean isSameAs(String reported) {
        JsonNode other = JsonMapper.shared().readTree(reported);
        return count(other) == maxReceiveCount && target(other).equals(Optional.of(new QueueArn(accountId, queueName)));
    }

    /** Whether a text is the reported policy. A tool may have changed its spaces, its order or the quotes of its count. */
    static boolean repeats(String text, String reported) {
        JsonNode before = JsonMapper.shared().readTree(reported);
        JsonNode after;
        try {
            after = JsonMapper.shared().readTree(text);
        } catch (JacksonException e) {
            // Parsing it as a new policy reports this.
            return false;
        }
        return after.size() == before.size()
                && after.has(COUNT)
                && after.path(TARGET).equals(before.path(TARGET))
                && count(after) == count(before);
    }

    static SqsException invalid(String why) {
        return SqsException.invalid("The RedrivePolicy is invalid: " + why + ".");
    }

    /**
     * Empty unless the group has a dead letter topic or limits its deliveries. Frameworks such as Celery delete a failed
     * message if its queue reports no policy. The ARN has the topic's name if the group has named no queue there, and
     * a name that no queue can have if there is no topic.
     */
    static String of(Queue queue, Account account, CatalogState state) {
        GroupOptions options = queue.group().options();
        GroupOptions.DeadLetterTopic target = options.deadLetterTopic();
        String asSet = asSet(queue, state);
        if (target == null && options.maxDeliveries() == GroupOptions.UNLIMITED_DELIVERIES) {
            return "";
        }
        if (!asSet.isEmpty() && account.has(parse(asSet).accountId)) {
            return asSet;
        }
        TopicEntry topic = target == null ? null : state.findTopic(account.streamId(), target.topicId());
        String missing = target == null ? "(none)" : "(deleted)";
        return JsonMapper.shared()
                .createObjectNode()
                .put(TARGET, account.arn(topic == null ? missing : nameIn(topic, queue)))
                .put(COUNT, options.maxDeliveries())
                .toString();
    }

    /** The text that was set through SQS; empty if there is none, or if the options of the group have been changed since. */
    static String asSet(Queue queue, CatalogState state) {
        GroupOptions options = queue.group().options();
        GroupOptions.DeadLetterTopic target = options.deadLetterTopic();
        String text = QueueAttribute.REDRIVE_POLICY.stored(queue);
        if (target == null || text.isEmpty()) {
            return "";
        }
        RedrivePolicy policy = parse(text);
        TopicEntry topic = state.findTopic(queue.topic().streamId(), target.topicId());
        return policy.maxReceiveCount == options.maxDeliveries()
                        && (topic == null || nameIn(topic, queue).equals(policy.queueName))
                ? text
                : "";
    }

    /** Whether the policy from {@link #of} has the ARN of a queue that the group has not named yet, and could. */
    static boolean wouldNameAQueue(Queue source, CatalogState state) {
        GroupOptions options = source.group().options();
        GroupOptions.DeadLetterTopic target = options.deadLetterTopic();
        TopicEntry topic =
                target == null ? null : state.findTopic(source.topic().streamId(), target.topicId());
        if (topic == null || Queue.forDeadLetters(source.group(), topic) != null) {
            return false;
        }
        Queue namesake = Queue.find(state, topic.streamId(), topic.name());
        return namesake != null
                && namesake.topic().id() == topic.id()
                && namesake.entry().fifo() == source.entry().fifo()
                && options.maxDeliveries() <= COUNT_MAX;
    }

    private static String nameIn(TopicEntry deadLetterTopic, Queue source) {
        Queue target = Queue.forDeadLetters(source.group(), deadLetterTopic);
        return target == null ? deadLetterTopic.name() : target.entry().name();
    }
}
