// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.sns;

import io.keptlog.domain.SnsCounts;
import io.keptlog.domain.catalog.SnsTopicEntry;
import io.keptlog.domain.catalog.SnsTopicEntry.Subscription;
import io.keptlog.service.groups.Queue;
import io.keptlog.service.sns.SnsActivity;
import io.keptlog.service.sns.SnsRules;
import io.swagger.v3.oas.annotations.media.Schema;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

@Schema(description = "Each broker counts from its own start, and these are the sums.")
record SnsTopicReply(
        String name,

        @Schema(description = "Those that differ from their defaults.")
        Map<String, String> attributes,

        Map<String, String> tags,
        long published,

        @Schema(description = "The published messages that have reached no queue.")
        long unrouted,

        @Schema(description = "The messages that were recognized as repeats.")
        long repeated,

        @Schema(description = "The messages whose Publish has failed.")
        long failed,

        @Schema(description = "The calls of Publish and PublishBatch that were refused as invalid.")
        long refused,

        @Nullable SnsRefusal lastRefusal,

        @Schema(description = "Whether all brokers have reported their counts.")
        boolean complete,

        List<SubscriptionReply> subscriptions) {

    static SnsTopicReply of(SnsTopicEntry topic, SnsActivity.Report report, Function<String, @Nullable Queue> queues) {
        SnsCounts counts = report.topic(topic.name());
        SnsCounts.Refusals refusals = counts.refusals();
        return new SnsTopicReply(
                topic.name(),
                topic.attributes(),
                topic.tags(),
                counts.published(),
                counts.unrouted(),
                counts.repeated(),
                counts.failed(),
                counts.refusedCalls(),
                refusals == null ? null : new SnsRefusal(refusals.lastAtMicros(), refusals.lastReason()),
                report.complete(),
                topic.subscriptions().values().stream()
                        .map(one -> SubscriptionReply.of(one, queues.apply(one.queue()), counts.queue(one.queue())))
                        .toList());
    }

    @Schema(description = "Why the topic has last refused a call as invalid.")
    record SnsRefusal(
            @Schema(description = "Microseconds since the epoch.")
            long at,

            String reason) {}

    record SubscriptionReply(
            String queue,

            @Nullable
            @Schema(
                    description = "That of the queue, or null if the queue is missing.",
                    types = {"integer", "null"})
            Integer topicId,

            @Nullable
            @Schema(
                    description = "That of the queue, or null if the queue is missing.",
                    types = {"integer", "null"})
            Integer groupId,

            @Schema(description = "Those that differ from their defaults.")
            Map<String, String> attributes,

            @Schema(description = "The copies that the queue has stored.")
            long delivered,

            @Schema(description = "The messages that did not match the filter.")
            long filtered,

            @Schema(description = "The copies that were dropped because the queue was missing.")
            long missing,

            @Schema(description = "Whether it filters out every message, because its definitions file has dropped it.")
            boolean dropped) {
        static SubscriptionReply of(Subscription subscription, @Nullable Queue queue, SnsCounts.Copies copies) {
            return new SubscriptionReply(
                    subscription.queue(),
                    queue == null ? null : queue.topic().id(),
                    queue == null ? null : queue.group().id(),
                    SnsRules.attributesOf(subscription),
                    copies.delivered(),
                    copies.filtered(),
                    copies.missing(),
                    subscription.dropped());
        }
    }
}
