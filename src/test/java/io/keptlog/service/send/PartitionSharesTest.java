// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.send;

import static io.keptlog.service.ServiceFixture.id;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.message.BufferPool;
import io.keptlog.domain.message.EventAttributes;
import io.keptlog.domain.message.JobOptions;
import io.keptlog.domain.message.MessageBatch;
import io.keptlog.service.Refusal;
import io.keptlog.service.ServiceFixture;
import io.keptlog.service.send.EventBatches.StoredEvent;
import io.keptlog.service.send.EventSendService.BatchSize;
import io.keptlog.service.send.EventSendService.SendRequest;
import io.keptlog.service.send.ProduceService.Partitioning;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** A request with an idempotency key and many keys stores each event once, wherever its first try has stopped. */
class PartitionSharesTest {
    private static final int EVENTS = 40;

    @AutoClose
    private final ServiceFixture server = new ServiceFixture();

    private final EventSendService events =
            new EventSendService(server.catalogStore, server.produce, new BufferPool(), server.clock);

    @BeforeEach
    void topic() {
        server.aTopic(3, Map.of());
    }

    private EventBatches collected(Runnable beforeAppend) {
        var request = new SendRequest(
                id(0),
                id(0),
                Partitioning.BALANCED,
                new WriteOptions(true, null, false, null, MessageBatch.ANY_OFFSET),
                new BatchSize(1_000, 1 << 20),
                "once".getBytes(UTF_8),
                null,
                null,
                null,
                JobOptions.NONE,
                false,
                true,
                false);
        EventBatches batches = events.begin(request, beforeAppend, bytes -> {});
        batches.body(new byte[1], 1);
        for (int i = 1; i <= EVENTS; i++) {
            var attributes = EventAttributes.NONE.withKey(("k" + i).getBytes(UTF_8));
            batches.add(attributes, new byte[1], 0, 1, 0, i);
        }
        return batches;
    }

    private List<StoredEvent> send(Runnable beforeAppend) {
        try (EventBatches batches = collected(beforeAppend)) {
            batches.finish();
            return batches.await().listed();
        }
    }

    private void addTwoPartitions() {
        server.passes(Duration.ofSeconds(1));
        server.catalog.addPartitions(id(0), id(0), 2, (topic, count) -> {});
    }

    private long stored(int partitions) {
        return IntStream.range(0, partitions)
                .mapToLong(partition -> server.log(partition).status().endOffset())
                .sum();
    }

    @Test
    void aRepeatCompletesTheDivisionOfItsFirstTryAlthoughPartitionsWereAdded() {
        Refusal.expect(
                ErrorCode.SERVER_BUSY,
                () -> send(() -> {
                    if (stored(3) > 0) {
                        throw new KeptlogException(ErrorCode.SERVER_BUSY, "Says the test.");
                    }
                }));
        long first = stored(3);
        assertThat(first).isBetween(1L, EVENTS - 1L);
        addTwoPartitions();

        List<StoredEvent> listed = send(() -> {});
        assertThat(listed).filteredOn(StoredEvent::isRepeat).hasSize((int) first);
        assertThat(listed)
                .extracting(event -> (int) event.id().getLeastSignificantBits())
                .isEqualTo(IntStream.rangeClosed(1, EVENTS).boxed().toList());
        assertThat(List.of(stored(3), stored(5))).containsOnly((long) EVENTS);
    }

    @Test
    void aFirstTryThatItsRepeatHasOvertakenStoresNothing() {
        // Without the mark, partitions can be added in the middle of a send.
        server.catalogStore.upgrading(true);
        var isFirstCall = new AtomicBoolean(true);
        Refusal.expect(
                ErrorCode.TRANSIENT_NOT_ACCEPTED,
                () -> send(() -> {
                    if (isFirstCall.getAndSet(false)) {
                        addTwoPartitions();
                        assertThat(send(() -> {})).hasSize(EVENTS).noneMatch(StoredEvent::isRepeat);
                    }
                }));
        assertThat(stored(5)).isEqualTo(EVENTS);
    }

    @Test
    void aFirstTryThatWasCollectedBeforeAResizeFindsItsRepeat() {
        try (EventBatches delayed = collected(() -> {})) {
            addTwoPartitions();
            assertThat(send(() -> {})).hasSize(EVENTS).noneMatch(StoredEvent::isRepeat);
            delayed.finish();
            assertThat(delayed.await().listed()).hasSize(EVENTS).allMatch(StoredEvent::isRepeat);
        }
        assertThat(stored(5)).isEqualTo(EVENTS);
    }
}
