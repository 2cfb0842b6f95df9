// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive.commit;

import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.domain.catalog.StreamEntry;
import io.keptlog.domain.catalog.TopicEntry;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** The order in which a cluster's end offsets are captured. Dead letter topics come first, so that no commit has a dead letter without its original message. */
final class DeadLetterOrder {
    private DeadLetterOrder() {}

    /**
     * Returns all partitions, in sets that must be captured one after another. A topic's dead letter topics are in
     * earlier sets than the topic itself. Hidden logs come last, so that a carry log has every message that its
     * partition had deleted when that was captured.
     */
    static List<List<PartitionSpec>> of(CatalogState state) {
        List<List<PartitionSpec>> sets = new ArrayList<>();
        List<PartitionSpec> hiddenLogs = new ArrayList<>();
        for (StreamEntry stream : state.streams().values()) {
            Map<Integer, TopicEntry> left = new HashMap<>(stream.topics());
            for (int step = 0; !left.isEmpty(); step++) {
                List<TopicEntry> ready = left.values().stream()
                        .filter(topic -> !sendsTo(topic, left))
                        .toList();
                // The server refuses cycles of dead letter topics. If there is one all the same, no order is right, so
                // all remaining topics are taken together.
                for (TopicEntry topic : ready.isEmpty() ? List.copyOf(left.values()) : ready) {
                    if (sets.size() == step) {
                        sets.add(new ArrayList<>());
                    }
                    sets.get(step).addAll(topic.specs());
                    hiddenLogs.addAll(topic.hiddenSpecs());
                    left.remove(topic.id());
                }
            }
        }
        if (!hiddenLogs.isEmpty()) {
            sets.add(hiddenLogs);
        }
        return sets;
    }

    private static boolean sendsTo(TopicEntry topic, Map<Integer, TopicEntry> others) {
        return topic.groups().values().stream()
                .map(group -> group.options().deadLetterTopic())
                .anyMatch(named -> named != null && others.containsKey(named.topicId()));
    }
}
