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

    /** All partitions, in sets: a topic's dead letter topics are in earlier sets than the topic. Hidden logs come last, so that carry logs have what the others have deleted. */
    static List<List<PartitionSpec>> of(CatalogState state) {
        List<List<PartitionSpec>> sets = new ArrayList<>();
        List<PartitionSpec> hiddenLogs = new ArrayList<>();
        for (StreamEntry stream : state.streams().values()) {
            Map<Integer, TopicEntry> left = new HashMap<>(stream.topics());
            for (int step = 0; !left.isEmpty(); step++) {
                List<TopicEntry> ready = left.values().stream()
                        .filter(topic -> !sendsTo(topic, left))
                        .toList();
                // Groups cannot be given a cycle. If there is one all the same, it has no right order.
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
