// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.catalog;

import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.http.extras.Setting;
import io.keptlog.service.catalog.CatalogService.StreamView;
import java.util.ArrayList;
import java.util.List;

/** Extras with which a request tries to delete less than its path names. They take effect only if there is nothing else to delete. */
final class DeletionExtras {
    private static final List<String> LIMITS =
            List.of("offset", "before", "until", "older_than", "timestamp", "key", "count", "keep");

    private DeletionExtras() {}

    static List<Setting> ofStream(StreamView stream) {
        String advice = "This request is for the whole stream. For one topic, name it in the path.";
        List<Setting> all = limits(advice);
        all.add(Setting.of("partition_id", advice, value -> false));
        all.add(Setting.of(
                "topic_id",
                advice,
                value -> stream.topics().stream()
                        .allMatch(topic -> value.equals(topic.entry().name())
                                || value.equals(Integer.toString(topic.entry().id())))));
        return all;
    }

    static List<Setting> ofTopic(TopicEntry topic) {
        String advice = "This request is for all messages of the topic. To delete the oldest ones of a partition, use"
                + " DELETE on partitions/{partition_id} with 'segments_count'.";
        List<Setting> all = limits(advice);
        all.add(Setting.withValue("partition_id", advice, topic.partitions().size() == 1 ? "0" : null));
        return all;
    }

    static List<Setting> ofLastPartitions(TopicEntry topic, long count) {
        return List.of(Setting.withValue(
                "partition_id",
                "Only the last partitions of a topic can be removed.",
                count == 1 ? Integer.toString(topic.partitions().size() - 1) : null));
    }

    private static List<Setting> limits(String advice) {
        return new ArrayList<>(LIMITS.stream()
                .map(name -> Setting.of(name, advice, value -> false))
                .toList());
    }
}
