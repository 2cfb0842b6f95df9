// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.catalog;

import io.keptlog.http.extras.Setting;
import io.keptlog.service.catalog.CatalogService;
import io.keptlog.service.catalog.TopicOption.OptionSpec;
import io.keptlog.service.catalog.TopicOption.TopicSettings;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.IntSupplier;
import java.util.function.UnaryOperator;

/** The options that a request to create a topic or a stream may have put in the wrong place, or misspelled. */
final class CatalogExtras {
    private CatalogExtras() {}

    /** @param copies of each message in the topic's stream */
    static List<Setting> ofTopic(CatalogService catalog, TopicSettings settings, IntSupplier copies) {
        List<Setting> all = topicOptions(catalog, settings, copies, CatalogExtras::inOptions);
        for (String key : CatalogService.STREAM_OPTION_KEYS) {
            all.add(Setting.of(
                    key,
                    "'" + key + "' is an option of a stream, not of a topic.",
                    value -> key.equals("write_quorum") && value.equals(Integer.toString(copies.getAsInt()))));
        }
        return withOptionsMember(all);
    }

    /** A setting of a topic takes effect if it is the default of the stream's future topics. */
    static List<Setting> ofStream(CatalogService catalog, Map<String, String> options) {
        UnaryOperator<String> advice = key -> "'" + key + "' is a setting of a topic, not of a stream.";
        // A single node has no such options, and keeps one copy.
        var defaults = new HashMap<>(Map.of("ensemble_size", "1", "write_quorum", "1", "ack_quorum", "1"));
        catalog.options("stream").forEach(option -> defaults.put(option.key(), defaultText(option)));
        List<Setting> all = new ArrayList<>();
        for (String key : CatalogService.STREAM_OPTION_KEYS) {
            all.add(Setting.withValue(key, inOptions(key), options.getOrDefault(key, defaults.get(key))));
        }
        all.add(Setting.withValue("partitions_count", advice.apply("partitions_count"), "1"));
        all.addAll(topicOptions(catalog, new TopicSettings(Map.of(), Map.of()), () -> catalog.copies(options), advice));
        return withOptionsMember(all);
    }

    /** A stream's options are flags and 32-bit numbers. */
    private static String defaultText(OptionSpec option) {
        ByteBuffer value = ByteBuffer.wrap(option.defaultValue()).order(ByteOrder.LITTLE_ENDIAN);
        return option.kind().equals("bool") ? Boolean.toString(value.get() != 0) : Integer.toString(value.getInt());
    }

    private static String inOptions(String key) {
        return "Use '" + key + "' inside the member 'options'.";
    }

    private static List<Setting> topicOptions(
            CatalogService catalog, TopicSettings settings, IntSupplier copies, UnaryOperator<String> advice) {
        List<Setting> all = new ArrayList<>();
        for (OptionSpec option : catalog.options("topic")) {
            String key = option.key();
            all.add(Setting.of(
                    key,
                    advice.apply(key),
                    value -> key.equals("replication_factor")
                            ? value.equals(Integer.toString(copies.getAsInt()))
                            : CatalogService.takesEffect(settings, key, value)));
        }
        all.add(Setting.of(
                "enforce_fsync",
                advice.apply("durability"),
                value -> Setting.isSame(
                        value, Boolean.toString(CatalogService.takesEffect(settings, "durability", "persisted")))));
        return all;
    }

    private static List<Setting> withOptionsMember(List<Setting> options) {
        List<Setting> all = new ArrayList<>(options);
        all.add(Setting.ofObject("options", "Use the member 'options'.", options));
        return all;
    }
}
