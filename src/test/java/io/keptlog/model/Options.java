// SPDX-License-Identifier: Apache-2.0
package io.keptlog.model;

import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;
import org.springframework.boot.convert.DurationStyle;

/** The values that histories give to options. A seed turns on half of them. */
final class Options {
    /** Null leaves the option out. */
    interface Value {
        @Nullable
        String choose(Model model, Dice dice, String topic);
    }

    record Option(String key, boolean changes, Value value) {}

    static final List<Option> OF_TOPICS = List.of(
            new Option("message_expiry", true, seconds(3_600, "s")),
            new Option("max_topic_size", true, of("1MiB", "2MiB")),
            new Option("segment_size", false, of("1MiB")),
            new Option("durability", false, of("persisted")),
            new Option("consumer_offset_durability", false, of("persisted")),
            new Option("messages_required_to_save", false, of("1", "3")),
            new Option("size_of_messages_required_to_save", false, of("512")),
            new Option("preallocate_segments", false, (model, dice, topic) -> String.valueOf(dice.oneIn(8))),
            new Option("partition_resize_policy", false, of("fixed", "mutable")),
            new Option("idempotency_window", true, of("5m", "1d")),
            new Option("stored_compression", true, of("none", "lz4", "zstd")));

    static final List<Option> OF_GROUPS = List.of(
            new Option("order", false, of("key", "none", "partition")),
            new Option("start", false, of("first", "now")),
            new Option(
                    "queue",
                    false,
                    (model, dice, topic) -> dice.oneIn(2) ? null : "on" + model.step + dice.of("", ".fifo")),
            new Option("lease", true, seconds(3_600, "s")),
            new Option("backoff", true, seconds(3_600, "s")),
            new Option("backoff_max", true, of("1d", "2d")),
            new Option("max_deliveries", true, of("1", "2", "5")),
            new Option(
                    "dead_letter_topic",
                    true,
                    (model, dice, topic) -> dice.find(model.topicsBefore(topic))
                            .map(target -> target.name)
                            .orElse(null)),
            new Option("on_dead_letter", true, of("block", "block", "skip")),
            new Option("delay", true, seconds(Swarm.LONGEST_SECONDS, "s")),
            new Option("paused", true, of("false", "false", "false", "true")),
            new Option("rate_limit", true, sometimes("2/1s", "3/2s", "1/20s", "4/400s")),
            new Option("max_in_flight", true, sometimes("1", "2", "3")),
            new Option("result_expiry", true, seconds(Swarm.LONGEST_SECONDS, "s")),
            new Option("rate_limit_per_key", true, forKeys("2/1s", "1/20s", "3/400s")),
            new Option("max_in_flight_per_key", true, forKeys("1", "2")),
            new Option("fair", true, of("true", "true", "false")),
            new Option("pause_after", true, of("0", "2")));

    static final List<Option> OF_QUEUES = List.of(
            new Option("VisibilityTimeout", true, seconds(3_600, "")),
            new Option("MessageRetentionPeriod", true, of("60", "3600")),
            new Option("DelaySeconds", true, seconds(900, "")),
            new Option("ReceiveMessageWaitTimeSeconds", true, of("0", "1")));

    static final List<Option> OF_FIFO_QUEUES = List.of(
            new Option("ContentBasedDeduplication", true, of("true", "false")),
            new Option("DeduplicationScope", true, of("queue", "messageGroup")));

    private Options() {}

    static Map<String, String> choose(List<Option> options, boolean creates, Model model, Dice dice, String topic) {
        var chosen = new TreeMap<String, String>();
        for (Option option : options) {
            String value = option.value.choose(model, dice, topic);
            boolean wanted = creates ? !dice.oneIn(4) : dice.oneIn(2) && option.changes;
            if (wanted && value != null && model.swarm.has(option.key)) {
                chosen.put(option.key, value);
            }
        }
        return chosen;
    }

    /** The groups of an earlier release have other units than seconds. */
    static long millis(String duration) {
        return DurationStyle.SIMPLE.parse(duration, ChronoUnit.SECONDS).toMillis();
    }

    private static Value of(String... values) {
        return (model, dice, topic) -> dice.of(values);
    }

    /** For options that keep a history from getting far. */
    private static Value sometimes(String... values) {
        return (model, dice, topic) -> model.swarm.has("limits") ? dice.of(values) : null;
    }

    private static Value forKeys(String... values) {
        return (model, dice, topic) -> model.swarm.has("limits of keys") ? dice.of(values) : null;
    }

    private static Value seconds(int max, String unit) {
        return (model, dice, topic) -> model.swarm.seconds(dice, max) + unit;
    }
}
