// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service;

import static io.keptlog.service.ServiceFixture.batch;
import static io.keptlog.service.ServiceFixture.id;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.catalog.CatalogLease;
import io.keptlog.domain.catalog.ResizeMark;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.service.send.ProduceService.Partitioning;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Closing a topic to sends while its partitions change, and what happens when one side is slow or gone. */
class ResizeGateTest {
    @AutoClose
    private final ServiceFixture server = new ServiceFixture();

    @BeforeEach
    void aTopic() {
        server.aTopic(2, Map.of());
    }

    private TopicEntry topic() {
        return server.catalog.entry(id(0), id(0));
    }

    private void send() {
        server.produce.produce(id(0), id(0), new Partitioning.PartitionId(1), batch("job"), null);
    }

    private void removeOne(Runnable whileClosed) {
        server.catalog.removePartitions(id(0), id(0), 1, (topic, count) -> {
            if (topic.resize() != null) {
                whileClosed.run();
            }
        });
    }

    /** The resize does not know its passes, as if that broker did not answer. */
    private ResizeGate ofSilentBroker() {
        return new ResizeGate(server.catalogStore, CatalogLease.OF_ONE_NODE, server.clock);
    }

    @Test
    void theCountWaitsForASendThatHasBegun() {
        CompletableFuture<Void> removal;
        try (ResizeGate.Pass pass = server.resizes.enter(id(0), id(0))) {
            removal = CompletableFuture.runAsync(() -> removeOne(() -> {}), Thread::startVirtualThread);
            await().pollInterval(Duration.ofMillis(5)).until(() -> topic().resize() != null);
            pass.confirm();
            assertThat(topic().resize()).extracting(ResizeMark::counting).isEqualTo(false);
        }
        removal.join();
        assertThat(topic().partitions()).hasSize(1);
        assertThat(topic().resize()).isNull();
    }

    @Test
    void aSendThatTheCountMayHaveMissedIsNotConfirmed() {
        try (ResizeGate.Pass pass = ofSilentBroker().enter(id(0), id(0))) {
            removeOne(() -> {});
            Refusal.expect(ErrorCode.PRODUCE_TIMEOUT, pass::confirm);
        }
    }

    @Test
    void aRefusedResizeOpensTheTopicAndLetsALateSendStand() {
        try (ResizeGate.Pass pass = ofSilentBroker().enter(id(0), id(0))) {
            Refusal.expect(
                    ErrorCode.UNFINISHED_JOBS,
                    () -> removeOne(() -> {
                        throw new KeptlogException(ErrorCode.UNFINISHED_JOBS, "Says the test.");
                    }));
            assertThat(topic().resize()).isNull();
            pass.confirm();
        }
    }

    @Test
    void aSendOpensATopicThatStaysClosedAndTheResizeThenFails() {
        Refusal.expect(
                ErrorCode.TRANSIENT_NOT_ACCEPTED,
                () -> removeOne(() -> {
                    server.passes(Duration.ofMinutes(1));
                    send();
                }));

        assertThat(topic().resize()).isNull();
        assertThat(server.log(1).status().endOffset()).isEqualTo(1);
    }

    @Test
    void aLaterResizeTakesOverFromOneThatHasCrashed() {
        List<TopicEntry> _ = server.resizes.newResize().holdSends(List.of(topic()));
        server.passes(Duration.ofMinutes(1));

        removeOne(() -> {});

        assertThat(topic().partitions()).hasSize(1);
        assertThat(topic().resize()).isNull();
    }

    @Test
    void aChangeOfThePartitionsAfterTheCountRefusesTheResize() {
        Refusal.expect(
                ErrorCode.TRANSIENT_NOT_ACCEPTED, () -> removeOne(() -> server.catalog.purgeTopic(id(0), id(0))));

        assertThat(topic().partitions()).hasSize(2);
        assertThat(topic().resize()).isNull();
    }

    @Test
    void noMarkIsStoredWhileBrokersCannotReadIt() {
        server.catalogStore.upgrading(true);
        server.catalog.addPartitions(
                id(0), id(0), 1, (topic, count) -> assertThat(topic.resize()).isNull());
        assertThat(topic().partitions()).hasSize(3);
    }
}
