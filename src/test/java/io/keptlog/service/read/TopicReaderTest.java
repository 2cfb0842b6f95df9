// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.read;

import static io.keptlog.service.ServiceFixture.batch;
import static io.keptlog.service.ServiceFixture.id;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.keptlog.domain.Durability.Visibility;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.ServiceObserver;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.service.ServiceFixture;
import io.keptlog.service.read.EventPage.Part;
import io.keptlog.service.send.ProduceService.Partitioning;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;

class TopicReaderTest {
    @AutoClose
    private final ServiceFixture services = new ServiceFixture();

    private final Set<Integer> withoutMemory = new HashSet<>();

    private TopicReader readerOfThreePartitions() {
        services.aTopic(3, Map.of());
        for (int partition = 0; partition < 3; partition++) {
            services.produce.produce(id(0), id(0), new Partitioning.PartitionId(partition), batch("a"), null);
        }
        TopicEntry topic = services.catalogStore.state().findTopic(0, 0);
        return new TopicReader(
                services.catalogStore,
                spec -> {
                    if (withoutMemory.contains(spec.ref().partitionId())) {
                        throw KeptlogException.retryable(ErrorCode.SERVER_BUSY, "No memory.", 1);
                    }
                    return services.log(spec.ref().partitionId());
                },
                ServiceObserver.NONE,
                topic,
                new EventCursor(0, true, 0, new TreeMap<>(), 0),
                null,
                Visibility.TOPIC);
    }

    private static List<Integer> partitionsOfNextPage(TopicReader reader) {
        try (EventPage page = reader.next(100, 1 << 20)) {
            return page.parts().stream().map(Part::partitionId).toList();
        }
    }

    @Test
    void aPageEndsWhereMemoryRunsOutAndTheNextGoesOnThere() {
        try (TopicReader reader = readerOfThreePartitions()) {
            withoutMemory.add(1);
            assertThat(partitionsOfNextPage(reader)).containsExactly(0);
            assertThatThrownBy(() -> partitionsOfNextPage(reader)).hasMessageContaining("No memory.");
            withoutMemory.clear();
            assertThat(partitionsOfNextPage(reader)).containsExactly(1, 2);
        }
    }
}
