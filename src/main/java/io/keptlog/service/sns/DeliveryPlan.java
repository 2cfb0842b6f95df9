// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.sns;

import io.keptlog.domain.LongComputation;
import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.domain.catalog.SnsTopicEntry;
import io.keptlog.domain.catalog.SnsTopicEntry.Subscription;
import io.keptlog.service.filter.FilterInput;
import io.keptlog.service.filter.FilterPolicy;
import io.keptlog.service.groups.Queue;
import io.keptlog.service.sqs.MessageMetadata;
import io.keptlog.service.sqs.SqsException;
import io.keptlog.service.sqs.SqsMessage;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * The plan for delivering one SNS message: which subscriptions get a copy, which filter the message out, and which have
 * no queue. Making the plan does no I/O.
 *
 * @param missing the subscriptions that match the message, but whose queue does not exist
 */
record DeliveryPlan(SnsMessage message, List<Target> targets, List<Subscription> filtered, List<Subscription> missing) {
    private static final byte[] NO_BODY = {};

    /**
     * At worst, each condition of a filter is tested against each value of a message. Filtering is a {@link
     * LongComputation} if the characters of the filters times the bytes that they look at exceed this number.
     */
    private static final long SHORT_MAX_WORK = 16_000_000;

    /**
     * One queue that gets a copy of the message.
     *
     * @param copy the message for the queue. Its body is empty if the queue gets a JSON envelope, which is built later
     */
    record Target(Subscription subscription, Queue queue, SqsMessage copy) {}

    /**
     * The two properties that decide what a copy looks like. All queues with the same properties share one copy object.
     */
    private record Kind(boolean raw, boolean fifo) {}

    /** @throws SnsException INVALID_PARAMETER if a subscribed queue cannot take its copy */
    static DeliveryPlan of(CatalogState state, int streamId, SnsTopicEntry topic, SnsMessage message) {
        long attributesBytes = message.metadata().attributesBytes();
        long work = 0;
        for (Subscription one : topic.subscriptions().values()) {
            work += one.filterPolicy().length()
                    * (one.filtersBody() ? message.body().length() : attributesBytes);
        }
        if (work <= SHORT_MAX_WORK) {
            return make(state, streamId, topic, message);
        }
        // A parsed message takes many times its size.
        return LongComputation.runToEnd(() -> make(state, streamId, topic, message));
    }

    private static DeliveryPlan make(CatalogState state, int streamId, SnsTopicEntry topic, SnsMessage message) {
        var plan = new DeliveryPlan(message, new ArrayList<>(), new ArrayList<>(), new ArrayList<>());
        var input = new FilterInput(message.body(), message.metadata().attributes());
        var copies = new HashMap<Kind, SqsMessage>();
        for (Subscription one : topic.subscriptions().values()) {
            LongComputation.awaitTimeSlice();
            Queue queue = Queue.find(state, streamId, one.queue());
            if (one.dropped()
                    || (!one.filterPolicy().isEmpty()
                            && !FilterPolicy.of(one.filterPolicy(), SnsRules.scopeOf(one))
                                    .matches(input))) {
                plan.filtered.add(one);
            } else if (queue == null) {
                plan.missing.add(one);
            } else {
                plan.targets.add(target(one, queue, message, copies));
            }
        }
        return plan;
    }

    private static Target target(
            Subscription subscription, Queue queue, SnsMessage message, Map<Kind, SqsMessage> copies) {
        try {
            SqsMessage copy = copies.computeIfAbsent(
                    new Kind(subscription.raw(), queue.entry().fifo()), kind -> copy(kind, queue, message));
            copy.requireFits(queue);
            return new Target(subscription, queue, copy);
        } catch (SqsException e) {
            throw SnsException.invalid("The queue '" + subscription.queue()
                    + "' cannot take this message without an envelope, so no queue got it. " + e.reason());
        }
    }

    private static SqsMessage copy(Kind kind, Queue queue, SnsMessage message) {
        MessageMetadata sent = message.metadata();
        var metadata = new MessageMetadata(
                kind.raw ? sent.attributes() : Collections.emptySortedMap(),
                sent.groupId(),
                kind.fifo ? sent.deduplicationId() : null,
                sent.traceHeader());
        return kind.raw
                ? SqsMessage.of(queue, message.body(), metadata, null)
                : new SqsMessage(NO_BODY, metadata, metadata.toEvent(), null);
    }

    /**
     * Narrows the plan for a repeated message to the subscriptions that its first attempt had. If one of those can no
     * longer get the message, the plan is not narrowed, because the first attempt may have failed at that subscription,
     * and another queue may have replaced it. Every matching queue then gets the message, unless it already has it.
     */
    DeliveryPlan completing(Set<String> subscriptionIds) {
        List<Target> same = targets.stream()
                .filter(target -> subscriptionIds.contains(target.subscription.id()))
                .toList();
        return same.size() < subscriptionIds.size() ? this : new DeliveryPlan(message, same, filtered, missing);
    }
}
