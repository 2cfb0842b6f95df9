// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.replication;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.domain.Deadline;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.Test;

class AuditBatchesTest {
    private final AuditBatches batches = new AuditBatches(
            Map.of(1L, 1L << 20, 2L, 1L << 20, 3L, 7L << 20, 4L, 100L << 20, 6L, 10L, 7L, 10L),
            new TreeMap<>(Map.of(1L, 9L, 2L, 9L, 3L, 9L, 4L, 9L, 5L, 9L, 6L, 9L, 7L, 9L)));
    private final List<Long> audited = new CopyOnWriteArrayList<>();

    @Test
    void largeUnknownAndLastLedgersRunAloneInTheGivenOrder() {
        Thread caller = Thread.currentThread();
        var alone = new CopyOnWriteArrayList<Long>();

        boolean complete = batches.run(
                List.of(4L, 1L, 2L, 3L, 5L, 6L, 7L),
                Deadline.inMillis(60_000),
                (id, deadline) -> (Thread.currentThread().equals(caller) ? alone : audited).add(id));

        assertThat(complete).isTrue();
        assertThat(alone).containsExactly(4L, 3L, 5L, 6L, 7L);
        assertThat(audited).containsExactlyInAnyOrder(1L, 2L);
    }

    @Test
    void anIncompleteCheckDoesNotHoldUpTheOthers() {
        assertThat(batches.run(
                        List.of(1L, 2L, 4L), Deadline.inMillis(60_000), (id, deadline) -> audited.add(id) && id != 1))
                .isFalse();
        assertThat(audited).containsExactlyInAnyOrder(1L, 2L, 4L);
    }

    @Test
    void nothingBeginsAfterTheTurn() {
        assertThat(batches.run(List.of(4L, 1L, 2L), Deadline.inMillis(0), (id, deadline) -> audited.add(id)))
                .isFalse();
        assertThat(audited).isEmpty();
    }
}
