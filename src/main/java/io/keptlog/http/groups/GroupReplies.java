// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.groups;

import com.fasterxml.jackson.annotation.JsonUnwrapped;
import com.google.common.base.Utf8;
import io.keptlog.domain.Lag;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.claims.Balance;
import io.keptlog.domain.claims.GroupOptions;
import io.keptlog.domain.claims.Progress;
import io.keptlog.http.FindingReply;
import io.keptlog.http.LagReply;
import io.keptlog.http.catalog.TopicController.OptionReply;
import io.keptlog.service.groups.GroupService.GroupView;
import io.keptlog.service.groups.LagService;
import io.keptlog.service.groups.LagService.GroupDetails;
import io.keptlog.service.groups.LagService.GroupLag;
import io.keptlog.service.groups.PartitionLags.Standing;
import io.keptlog.service.status.GroupAttention.Check;
import io.swagger.v3.oas.annotations.media.Schema;
import java.nio.charset.StandardCharsets;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** Consumer groups and their lag, as replies show them. */
final class GroupReplies {
    private static final String KEY = "Text, an object with the member base64 for other bytes, or null.";

    private GroupReplies() {}

    @Schema(
            description =
                    "What has become of the jobs since the group was last reset. The other members add up to given.")
    public record BalanceReply(
            long given,

            @Schema(description = "Acknowledged by a worker.")
            long done,

            @Schema(description = "Skipped by an operator, or by on_dead_letter.")
            long skipped,

            @Schema(description = "Purged, or deleted in their dead letter queue.")
            long discarded,

            @Schema(description = "Moved to another queue, or left to it.")
            long handedOver,

            @Schema(description = "Including the losses that were cleared.")
            long lost,

            @Schema(description = "Not finished, including scheduled jobs and dead letters.")
            long open) {
        static BalanceReply of(Balance one) {
            return new BalanceReply(
                    one.given(), one.done(), one.skipped(), one.discarded(), one.handedOver(), one.lost(), one.open());
        }
    }

    public record ClaimCounts(
            @Schema(description = "Jobs that are due, have not been tried, and only wait for a worker.")
            long ready,

            @Schema(description = "Retrying jobs whose pause is over, so that they wait for a worker too.")
            long dueRetries,

            @Schema(description = "How long the oldest ready job or due retry has waited.")
            double readyAgeSeconds,

            long openClaims,

            @Schema(description = "Messages in the open claims.")
            long claimed,

            @Schema(description = "Messages that have failed and will come again.")
            long retrying,

            @Schema(description = "Since the group was last reset.")
            long deadLetters,

            @Schema(description = "Dead letters that are still in their partition.")
            long blocked,

            @Schema(description = "Messages that were deleted or damaged before the group had finished them.")
            long lost,

            @Schema(description = "Jobs that have never been due. They are not lag.")
            long scheduled,

            @Schema(description = "Jobs behind an earlier one of their key that is dead or retrying, or of their name.")
            long held,

            @Schema(description = "Dead letters that nobody has retried or skipped, including the moved ones.")
            long dead,

            @Schema(description = "Acknowledged messages since the group was last reset.")
            long done,

            @Schema(
                    description =
                            "Deliveries that ended in a retry, a dead letter or an expired lease, in the same time.")
            long failed,

            @Schema(description = "Whether there is a hindrance in a partition.")
            boolean hindered,

            @Schema(description = "Whether jobs wait for a limit of the group or of their key.")
            boolean atLimit,

            @Schema(description = "Those of the ready jobs and due retries that wait for the limit of their key.")
            long limited,

            BalanceReply balance) {
        static ClaimCounts of(Lag lag) {
            return new ClaimCounts(
                    lag.ready(),
                    lag.dueRetries(),
                    lag.readyAgeSeconds(),
                    lag.openClaims(),
                    lag.claimed(),
                    lag.retrying(),
                    lag.deadLetters(),
                    lag.blocked(),
                    lag.lost(),
                    lag.jobs().scheduled(),
                    lag.jobs().held(),
                    lag.jobs().dead(),
                    lag.jobs().done(),
                    lag.jobs().failed(),
                    lag.jobs().hinderedPartitions() > 0,
                    lag.jobs().waitsForAnyLimit(),
                    lag.jobs().limited(),
                    BalanceReply.of(lag.jobs().balance()));
        }
    }

    @Schema(description = "A consumer group. Clients cannot join a group over HTTP, so it has no members.")
    public record GroupReply(
            int id,
            @Schema(example = "billing") String name,
            int partitionsCount,
            int membersCount,

            @Schema(description = "All options in effect, by key.")
            Map<String, OptionReply> options,

            boolean paused,

            @Schema(
                    description = "Why the group has paused itself; otherwise null.",
                    types = {"string", "null"})
            @Nullable
            String pauseReason,

            @Schema(
                    description = "When the group's pause for a time ends; null if it has none now.",
                    types = {"string", "null"},
                    format = "date-time")
            @Nullable
            String pausedUntil,

            @Schema(
                    description =
                            "Whether a client may store its offset. False for a queue, and for a group that has claimed.")
            boolean takesOffsets,

            @Schema(description = "The problems that need attention. Empty if all is well.")
            List<FindingReply> attention,

            @JsonUnwrapped LagReply lag,
            @JsonUnwrapped ClaimCounts claims) {
        static GroupReply of(GroupLag one, Check attention) {
            GroupView view = one.group();
            GroupOptions options = view.entry().options();
            return new GroupReply(
                    view.id(),
                    view.name(),
                    view.topic().partitions().size(),
                    0,
                    OptionReply.of(view.options()),
                    options.paused(),
                    options.pauseReason(),
                    Objects.toString(attention.pausedUntil(view.entry()), null),
                    view.entry().takesOffsets(),
                    FindingReply.ofAll(attention.of(one)),
                    LagReply.of(one.lag()),
                    ClaimCounts.of(one.lag()));
        }
    }

    @Schema(
            description =
                    "A consumer group with its partitions and what holds it up. Clients cannot join a group over HTTP.")
    public record GroupDetailsReply(
            @JsonUnwrapped GroupReply group,
            List<Member> members,
            List<GroupPartition> partitions,

            @Schema(description = "Dead letters that are still in their partition: at most 10 of each, and 100 in all.")
            List<BlockedMessage> blockedMessages,

            @Schema(
                    description =
                            "The messages behind which most others wait: at most 10 of each partition, and 100 in all.")
            List<BlockingKey> blockingKeys,

            @Schema(
                    description =
                            "The keys at their limit, each with its oldest waiting job: at most 10 of each partition, and 100 in all.")
            List<BlockingKey> limitedKeys) {
        public record Member(int id, int partitionsCount, List<Integer> partitions) {}

        static GroupDetailsReply of(GroupDetails details, Check attention) {
            return new GroupDetailsReply(
                    GroupReply.of(details.total(), attention),
                    List.of(),
                    details.partitions().stream().map(GroupPartition::of).toList(),
                    details.blockedMessages().stream()
                            .map(one -> new BlockedMessage(
                                    one.partitionId(),
                                    one.message().offset(),
                                    key(one.key()),
                                    one.message().deliveries(),
                                    one.message().reason(),
                                    Objects.toString(one.id(), null)))
                            .toList(),
                    BlockingKey.ofAll(details.blockingKeys()),
                    BlockingKey.ofAll(details.limitedKeys()));
        }
    }

    /** As in an event. */
    private static @Nullable Object key(byte @Nullable [] key) {
        if (key == null) {
            return null;
        }
        return Utf8.isWellFormed(key)
                ? new String(key, StandardCharsets.UTF_8)
                : Map.of("base64", Base64.getEncoder().encodeToString(key));
    }

    public record GroupPartition(
            int partitionId,

            @Schema(
                    description = "The last offset with no unfinished message before it, or null.",
                    types = {"integer", "null"})
            @Nullable
            Long storedOffset,

            @JsonUnwrapped LagReply lag,
            @JsonUnwrapped ClaimCounts claims,

            @Schema(
                    description = "Why the group does not get on here, or why nothing is known; otherwise null.",
                    types = {"string", "null"})
            @Nullable
            String hindrance,

            @Schema(
                    description =
                            "What the group keeps here beyond the topic's limits, and how to free that space; otherwise null.",
                    types = {"string", "null"})
            @Nullable
            String retentionHold,

            @Schema(description = "Whether messages wait for the group's delay, and not for a later time of their own.")
            boolean waitsForDelay) {
        static GroupPartition of(Standing one) {
            return new GroupPartition(
                    one.partitionId(),
                    one.storedOffset(),
                    LagReply.of(one.lag()),
                    ClaimCounts.of(one.lag()),
                    one.hindrance(),
                    one.holder() == null ? null : one.holder().text(),
                    one.claims() != null && one.claims().delayed());
        }
    }

    public record BlockedMessage(
            int partitionId,
            long offset,

            @Schema(
                    description = KEY,
                    types = {"string", "object", "null"})
            @Nullable
            Object key,

            int deliveryCount,
            String reason,

            @Schema(description = "Send it with a retry or skip. It is null if the message cannot be read.") @Nullable
            String messageId) {}

    public record BlockingKey(
            int partitionId,
            long offset,

            @Schema(
                    description = KEY,
                    types = {"string", "object", "null"})
            @Nullable
            Object key,

            @Schema(
                    description =
                            "The messages that wait for it or for its key's limit, as far as the group has looked ahead.")
            int waiting) {
        static List<BlockingKey> ofAll(List<LagService.Named<Progress.Blocking>> keys) {
            return keys.stream()
                    .map(one -> new BlockingKey(
                            one.partitionId(),
                            one.message().offset(),
                            GroupReplies.key(one.key()),
                            one.message().waiting()))
                    .toList();
        }
    }

    public record AllGroupsReply(
            List<GroupOfTopic> groups,

            @Schema(description = "Whether there are more than these 1,000.")
            boolean more) {
        static AllGroupsReply of(
                List<GroupLag> groups, boolean more, Check attention, Predicate<GroupView> deadLetterQueues) {
            return new AllGroupsReply(
                    groups.stream()
                            .map(one -> GroupOfTopic.of(one, attention, deadLetterQueues.test(one.group())))
                            .toList(),
                    more);
        }
    }

    public record GroupOfTopic(
            int streamId,
            String streamName,
            int topicId,
            String topicName,

            @Schema(description = "Whether the group's topic is the dead letter topic of some group or queue.")
            boolean getsDeadLetters,

            @JsonUnwrapped GroupReply group) {
        static GroupOfTopic of(GroupLag one, Check attention, boolean getsDeadLetters) {
            TopicEntry topic = one.group().topic();
            return new GroupOfTopic(
                    topic.streamId(),
                    one.group().stream(),
                    topic.id(),
                    topic.name(),
                    getsDeadLetters,
                    GroupReply.of(one, attention));
        }
    }
}
