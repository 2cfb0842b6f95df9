// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.figures;

import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.storage.PartitionLogs;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Collectors;

/**
 * Notes when this broker began to write each of its partitions. What the previous owner had counted may be gone with
 * that owner, so the figures are only known to be whole from then on. Thread-safe.
 */
final class Takeovers {
    private final PartitionLogs logs;
    /** When each partition was first seen here, by its incarnation. */
    private Map<Long, Long> seenMillis = Map.of();

    Takeovers(PartitionLogs logs) {
        this.logs = logs;
    }

    synchronized void look(long nowMillis) {
        Map<Long, Long> before = seenMillis;
        seenMillis = logs.all().stream()
                .map(log -> log.spec().incarnation())
                .collect(Collectors.toMap(id -> id, id -> before.getOrDefault(id, nowMillis), Math::min));
    }

    /** Returns one time for each of the topic's partitions that this broker writes. */
    synchronized List<Long> of(TopicEntry topic, long nowMillis) {
        look(nowMillis);
        return topic.partitions().stream()
                .map(partition -> seenMillis.get(partition.incarnation()))
                .filter(Objects::nonNull)
                .toList();
    }
}
