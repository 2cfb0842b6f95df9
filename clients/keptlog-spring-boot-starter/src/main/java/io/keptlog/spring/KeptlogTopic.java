// SPDX-License-Identifier: Apache-2.0
package io.keptlog.spring;

import io.keptlog.client.Durability;
import java.util.HashMap;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import org.springframework.util.Assert;

/**
 * A topic that the application needs. Declare it as a bean: the start creates it with its stream and groups, and fails if the topic exists and is
 * less durable than declared. An existing topic is never changed. Each {@code with} method returns a changed copy.
 */
public final class KeptlogTopic {
    static final String DURABILITY = "durability";
    static final Set<String> DURABILITY_OPTIONS = Set.of(DURABILITY, "consumer_offset_durability");

    final String stream;
    final String name;
    final int partitions;
    final Map<String, String> options;
    final Map<String, Map<String, String>> groups;

    private KeptlogTopic(
            String stream,
            String name,
            int partitions,
            Map<String, String> options,
            Map<String, Map<String, String>> groups) {
        this.stream = stream;
        this.name = name;
        this.partitions = partitions;
        this.options = options;
        this.groups = groups;
    }

    /** A {@code persisted} topic with one partition. */
    public static KeptlogTopic of(String stream, String topic) {
        return new KeptlogTopic(stream, topic, 1, Map.of(), Map.of()).withDurability(Durability.PERSISTED);
    }

    /** Sets the number of partitions. An existing topic with fewer gets a warning, because adding some would move keys. */
    public KeptlogTopic withPartitions(int partitions) {
        Assert.isTrue(partitions > 0, "A topic needs at least one partition.");
        return new KeptlogTopic(stream, name, partitions, options, groups);
    }

    /** Sets the least durability that the application accepts. */
    public KeptlogTopic withDurability(Durability durability) {
        return withOption(DURABILITY, durability.name());
    }

    /** Sets an option by the server's name, such as {@code withOption("message_expiry", "30 days")}. */
    public KeptlogTopic withOption(String option, String value) {
        String canonical = value.strip();
        if (DURABILITY_OPTIONS.contains(option)) {
            canonical = canonical.toLowerCase(Locale.ROOT);
            Assert.isTrue(
                    Set.of("replicated", "persisted").contains(canonical),
                    option + " must be replicated or persisted, not " + value + ".");
        }
        return new KeptlogTopic(stream, name, partitions, with(options, option, canonical), groups);
    }

    /**
     * Adds a group with options by the server's names, such as {@code Map.of("dead_letter_topic", "failed-orders")}. An existing group gets these
     * options too, except {@code start} and {@code paused}.
     */
    public KeptlogTopic withGroup(String group, Map<String, String> options) {
        return new KeptlogTopic(stream, name, partitions, this.options, with(groups, group, Map.copyOf(options)));
    }

    private static <T> Map<String, T> with(Map<String, T> map, String key, T value) {
        Map<String, T> changed = new HashMap<>(map);
        changed.put(key, value);
        return Map.copyOf(changed);
    }

    @Override
    public String toString() {
        return stream + "/" + name;
    }
}
