// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service;

import io.keptlog.domain.Identifier;
import io.keptlog.domain.Quantities;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.catalog.TopicEntry.GroupEntry;
import io.keptlog.domain.catalog.TopicEntry.TopicOptions;
import io.keptlog.domain.claims.GroupOptions;
import io.keptlog.domain.claims.QueueEntry;
import java.math.BigDecimal;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Decides which warnings a change of the catalog gets. The API and definitions files both ask here, and the commands
 * print what the API says.
 */
public final class ChangeWarnings {
    private static final String EXPIRY = "message_expiry";
    private static final String COMPRESSION = "compression_algorithm";
    private static final Set<String> OF_OVERLAPPING_RUNS =
            Set.of("queue", "order", "max_in_flight", "max_in_flight_per_key");
    private static final long SHORT_MICROS = TimeUnit.SECONDS.toMicros(1);

    /** Any retention that was meant in seconds is below this, and up to 41 days that were meant in milliseconds. */
    private static final long SHORT_WITHOUT_UNIT_MICROS = TimeUnit.HOURS.toMicros(1);

    /** Each is also the name of a warning of the API. */
    public enum Code {
        IGNORED,
        SHORT_EXPIRY,
        NUMERIC_NAME,
        DEAD_LETTER_QUEUE_NOT_NAMED,
        QUEUES_SHARE_TOPIC,
        RUNS_CAN_OVERLAP,
        ORDERED_BY_DEFAULT,
        UNEVEN_STEP,
        SENDERS_STOPPED,
        CONSUMERS_UNPROTECTED
    }

    public record Notice(Code code, String text) {}

    private ChangeWarnings() {}

    /** @param name that of a stream, topic, group or user; null if the change gives none */
    public static List<Notice> ofName(@Nullable String name) {
        return name != null && Identifier.parse(name, "name") instanceof Identifier.Numeric
                ? List.of(new Notice(
                        Code.NUMERIC_NAME,
                        "Commands and the API read the name '" + name + "' as an ID. Add a letter to it."))
                : List.of();
    }

    /**
     * @param result the topic's options after the change
     * @param members the options that a request has as members, whose documented unit is microseconds
     * @param options the other options, as they were typed
     */
    public static List<Notice> ofTopic(TopicOptions result, Map<String, String> members, Map<String, String> options) {
        var found = new ArrayList<Notice>();
        String expiry = options.getOrDefault(EXPIRY, members.get(EXPIRY));
        if (expiry != null) {
            found.addAll(ofExpiry(EXPIRY, result.messageExpiryMicros(), !Quantities.lacksUnit(expiry)));
        }
        if ((options.containsKey(COMPRESSION) || members.containsKey(COMPRESSION))
                && result.compression() != TopicOptions.Compression.NONE) {
            found.add(new Notice(
                    Code.IGNORED,
                    "'" + COMPRESSION
                            + "' is only remembered. To compress messages, set stored_compression to lz4 or zstd."));
        }
        return found;
    }

    /** @param micros unsigned; 0 for the default */
    public static List<Notice> ofExpiry(String field, long micros, boolean hasUnit) {
        if (micros <= 0 || micros >= (hasUnit ? SHORT_MICROS : SHORT_WITHOUT_UNIT_MICROS)) {
            return List.of();
        }
        String seconds = BigDecimal.valueOf(micros, 6).stripTrailingZeros().toPlainString();
        return List.of(new Notice(
                Code.SHORT_EXPIRY,
                "'" + field + "' is only " + seconds + " s. A number without a unit counts as microseconds."));
    }

    /**
     * @param group after the change
     * @param named the keys of the options that the change sets or resets, which include {@code queue} for a new queue
     */
    public static List<Notice> ofGroup(
            TopicEntry topic, GroupEntry group, @Nullable TopicEntry deadLetterTopic, Set<String> named) {
        var found = new ArrayList<Notice>();
        if (!Collections.disjoint(named, OF_OVERLAPPING_RUNS)
                && topic.schedules().values().stream()
                        .anyMatch(one -> one.settings().key() != null)) {
            found.addAll(ofScheduleKey(group));
        }
        QueueEntry queue = group.options().queue();
        if (queue == null) {
            found.addAll(ofDefaultOrder(group, named));
            return found;
        }
        List<String> targets = deadLetterTopic == null ? List.of() : queuesOf(deadLetterTopic);
        if ((named.contains("queue") || named.contains("dead_letter_topic"))
                && !targets.isEmpty()
                && targets.stream().noneMatch(queue::redrivesTo)) {
            found.add(
                    new Notice(
                            Code.DEAD_LETTER_QUEUE_NOT_NAMED,
                            "The queue on the 'dead_letter_topic' gets only copies: deleting one does not end its job, and"
                                    + " send-back is refused. To make it the dead letter queue, set 'dead_letter_queue' instead."));
        }
        if (named.contains("queue") && queuesOf(topic).size() > 1) {
            found.add(new Notice(
                    Code.QUEUES_SHARE_TOPIC,
                    "The topic has another queue, and each of its queues also gets what is sent to the others. For separate"
                            + " messages, give each queue its own topic."));
        }
        return found;
    }

    /** These two options suggest that a key's jobs run side by side, which the default order prevents. */
    private static List<Notice> ofDefaultOrder(GroupEntry group, Set<String> named) {
        GroupOptions options = group.options();
        boolean expectsParallelJobs = (named.contains("fair") && options.fair())
                || (named.contains("max_in_flight_per_key") && options.maxInFlightPerKey() > 1);
        return expectsParallelJobs
                        && options.order() == GroupOptions.Order.KEY
                        && !options.explicit().contains("order")
                ? List.of(new Notice(
                        Code.ORDERED_BY_DEFAULT,
                        "The group has the default order 'key', so each key's jobs run one at a time, and a failed job holds the later ones. "
                                + (group.hasFixedOrder()
                                        ? "Its order is fixed, so you need a new group with order=none to change that."
                                        : "To change that, set order=none before the first claim.")))
                : List.of();
    }

    /** Warns if this group can run the jobs of a schedule side by side, although the schedule has a key. */
    public static List<Notice> ofScheduleKey(GroupEntry group) {
        GroupOptions options = group.options();
        return options.order() == GroupOptions.Order.NONE
                        && options.maxInFlight() != 1
                        && options.maxInFlightPerKey() != 1
                ? List.of(new Notice(
                        Code.RUNS_CAN_OVERLAP,
                        "The runs of a schedule can overlap despite its key, because "
                                + (options.queue() == null ? "the group '" : "the standard queue '") + group.name()
                                + "' keeps no order. Set max_in_flight_per_key=1 there, which limits every key."))
                : List.of();
    }

    private static List<String> queuesOf(TopicEntry topic) {
        return topic.groups().values().stream()
                .flatMap(group -> Stream.ofNullable(group.options().queue()))
                .map(QueueEntry::name)
                .toList();
    }
}
