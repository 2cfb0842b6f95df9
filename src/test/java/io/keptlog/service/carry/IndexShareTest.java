// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.carry;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.domain.catalog.TopicEntry.TopicOptions;
import io.keptlog.service.carry.CarryNode.Message;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Each round of retention carries one batch of reminders. The index has room for about twenty batches. */
class IndexShareTest {
    private static final String GROUP = "g";
    private static final int SHARE_BYTES = 1_600;
    private static final int ROUNDS = 30;

    private final CarryNode node = new CarryNode(1, 60_000_000, TopicOptions.UNLIMITED);
    private final List<Message> sent = new ArrayList<>();

    @AfterEach
    void stop() {
        node.close();
    }

    private void carryInRounds(Runnable round) {
        node.indexBytes = SHARE_BYTES;
        node.kill();
        node.group(GROUP, "order", "none");
        long dueMillis = node.wallMillis + Duration.ofDays(1).toMillis();
        for (int i = 0; i < ROUNDS; i++) {
            IntStream.range(0, 3).forEach(_ -> sent.add(node.send("k", dueMillis)));
            assertThat(node.claim(GROUP, 1)).isNull();
            node.passes(Duration.ofMinutes(2));
            round.run();
            assertThat(node.openLogs.carryIndexes().heapBytes()).isLessThanOrEqualTo(SHARE_BYTES);
        }
    }

    private void assertThatAllRun() {
        node.passes(Duration.ofDays(1));
        assertThat(node.work(GROUP)).containsExactlyElementsOf(sent);
    }

    @Test
    void smallBatchesAreMergedSoThatCarryingGoesOn() {
        carryInRounds(node::cleanUp);

        assertThat(node.first()).isEqualTo(sent.size());
        assertThatAllRun();
    }

    @Test
    void jobsKeepTheirSegmentsWhileTheShareIsUsedUp() {
        carryInRounds(() -> node.retention.round());
        assertThat(node.first()).isBetween(1L, sent.size() - 1L);

        node.cleaner.round();
        node.retention.round();
        node.retention.round();

        assertThat(node.first()).isEqualTo(sent.size());
        assertThatAllRun();
    }
}
