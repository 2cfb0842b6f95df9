// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.catalog;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.catalog.CatalogChange;
import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.domain.catalog.TopicEntry.PartitionEntry;
import io.keptlog.domain.catalog.TopicEntry.TopicOptions;
import io.keptlog.storage.Placement;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;

class IncarnationsTest {
    private static final Placement THREE = new Placement(
            3,
            (partition, incarnation) -> Math.floorMod(incarnation + partition.partitionId() + partition.topicId(), 3));

    private CatalogState state = CatalogState.EMPTY.apply(new CatalogChange.StreamCreated(0, 1, "shop", Map.of()));
    private int topics;

    /** Returns how many of the new topic's partitions each broker owns. */
    private Map<Integer, Long> createTopic(int partitions) {
        int id = topics++;
        Supplier<Incarnations> request = Incarnations.forRequest(id, THREE, state);
        List<PartitionEntry> entries = request.get().entries(0, id, 0, partitions, 1);
        assertThat(request.get().entries(0, id, 0, partitions, 1)).isEqualTo(entries);
        state = state.apply(new CatalogChange.TopicCreated(0, id, 1, "topic" + id, TopicOptions.DEFAULT, entries));
        return entries.stream()
                .collect(Collectors.groupingBy(
                        one -> THREE.owner().applyAsInt(new PartitionRef(0, id, one.id()), one.incarnation()),
                        Collectors.counting()));
    }

    @Test
    void theBrokersShareThePartitionsOfATopicEvenly() {
        assertThat(createTopic(65).values()).containsExactlyInAnyOrder(21L, 22L, 22L);
    }

    @Test
    void eachSmallTopicGoesToTheBrokerWithTheFewestPartitions() {
        for (int topic = 0; topic < 30; topic++) {
            assertThat(createTopic(1)).containsOnlyKeys(topic % 3);
        }
    }
}
