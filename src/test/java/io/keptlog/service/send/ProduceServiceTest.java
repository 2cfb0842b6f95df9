// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.send;

import static io.keptlog.service.ServiceFixture.batch;
import static io.keptlog.service.ServiceFixture.id;
import static org.assertj.core.api.Assertions.assertThat;
import static org.mockito.AdditionalAnswers.delegatesTo;
import static org.mockito.Mockito.mock;
import static org.mockito.Mockito.when;

import io.keptlog.domain.ConsumerKey;
import io.keptlog.domain.Durability;
import io.keptlog.domain.Durability.Evidence;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.ServiceObserver;
import io.keptlog.service.Refusal;
import io.keptlog.service.ServiceFixture;
import io.keptlog.service.archive.ArchiveService;
import io.keptlog.service.send.ProduceService.Partitioning;
import io.keptlog.service.send.ProduceService.Receipt;
import io.keptlog.service.send.ProduceService.Route;
import io.keptlog.storage.Catalog;
import io.keptlog.system.harness.Await;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;

class ProduceServiceTest {
    @AutoClose
    private final ServiceFixture server = new ServiceFixture();

    private Receipt produce(Partitioning partitioning, String... payloads) {
        return server.produce.produce(id(0), id(0), partitioning, batch(payloads), null);
    }

    private long persistedEnd() {
        return server.log(0).syncTarget().persistedEnd();
    }

    @Test
    void aReplicatedTopicAcknowledgesWithoutAnFsync() {
        server.aTopic(1, Map.of());
        Receipt receipt = produce(Partitioning.BALANCED, "a", "b");
        assertThat(receipt.partition()).isEqualTo(new PartitionRef(0, 0, 0));
        assertThat(receipt.baseOffset()).isZero();
        assertThat(receipt.endOffset()).isEqualTo(2);
        assertThat(receipt.evidence()).isEqualTo(Evidence.IN_PAGE_CACHE);
        assertThat(receipt.persistedEndOffset()).isZero();
        assertThat(persistedEnd()).isZero();
    }

    @Test
    void aPersistedTopicAcknowledgesAfterAnFsync() {
        server.aTopic(1, Map.of("durability", "persisted"));
        Receipt receipt = produce(Partitioning.BALANCED, "a", "b");
        assertThat(receipt.evidence()).isEqualTo(Evidence.ON_STABLE_STORAGE);
        assertThat(receipt.level()).isEqualTo(Durability.PERSISTED);
        assertThat(receipt.persistedEndOffset()).isEqualTo(2);
        assertThat(persistedEnd()).isEqualTo(2);
    }

    @Test
    void aRequestCanDemandMoreDurabilityThanItsTopicButNotLess() {
        server.aTopic(1, Map.of());
        Receipt raised = server.produce.produce(id(0), id(0), Partitioning.BALANCED, batch("a"), Durability.PERSISTED);
        assertThat(raised.evidence()).isEqualTo(Evidence.ON_STABLE_STORAGE);
        assertThat(raised.level()).isEqualTo(Durability.PERSISTED);
        server.catalog.createTopic(id(0), "strict", 1, ServiceFixture.settings(Map.of("durability", "persisted")));
        Refusal.expect(
                ErrorCode.BAD_REQUEST,
                () -> server.produce.produce(id(0), id(1), Partitioning.BALANCED, batch("a"), Durability.REPLICATED));
    }

    @Test
    void withoutAnAckAPersistedTopicAppendsAndRequestsAnFsync() {
        server.aTopic(1, Map.of("durability", "persisted"));
        var syncs = server.holdSyncs();
        server.produce.dispatch(id(0), id(0), Partitioning.BALANCED, batch("a"));
        assertThat(server.log(0).status().endOffset()).isEqualTo(1);
        assertThat(persistedEnd()).isZero();
        syncs.release();
        Await.until("the message is persisted", ServiceFixture.TIMEOUT, () -> persistedEnd() == 1);
    }

    @Test
    void withoutAnAckAReplicatedTopicRequestsNoFsync() {
        server.aTopic(2, Map.of());
        server.produce.dispatch(id(0), id(0), new Partitioning.PartitionId(0), batch("a"));
        // An fsync of the first partition would have begun before this one.
        server.produce.produce(id(0), id(0), new Partitioning.PartitionId(1), batch("b"), Durability.PERSISTED);
        assertThat(server.log(0).status().endOffset()).isEqualTo(1);
        assertThat(persistedEnd()).isZero();
    }

    @Test
    void balancedRequestsUseTheTopicsPartitionsInTurn() {
        server.aTopic(3, Map.of());
        server.catalog.createTopic(id(0), "other", 3, ServiceFixture.settings(Map.of()));
        List<Integer> chosen = new ArrayList<>();
        for (int i = 0; i < 6; i++) {
            chosen.add(produce(Partitioning.BALANCED, "a", "b").partition().partitionId());
            server.produce.produce(id(0), id(1), Partitioning.BALANCED, batch("x"), null);
        }
        assertThat(chosen).containsExactly(0, 1, 2, 0, 1, 2);
    }

    @Test
    void aKeyChoosesItsPartitionByItsHash() {
        server.aTopic(5, Map.of());
        for (String key : List.of("a", "customer-17", "é", "\0")) {
            byte[] bytes = key.getBytes(StandardCharsets.UTF_8);
            int expected = (int) (Integer.toUnsignedLong(ConsumerKey.hash(bytes)) % 5);
            assertThat(produce(new Partitioning.MessagesKey(bytes), "m")
                            .partition()
                            .partitionId())
                    .isEqualTo(expected);
        }
    }

    @Test
    void theHashIsXxh32WithSeedZero() {
        assertThat(ConsumerKey.hash(new byte[0])).isEqualTo(0x02CC5D05);
        assertThat(ConsumerKey.hash("abc".getBytes(StandardCharsets.US_ASCII))).isEqualTo(0x32D153FF);
    }

    @Test
    void absentPlacesAreNamed() {
        Refusal.expect(ErrorCode.STREAM_ID_NOT_FOUND, () -> produce(Partitioning.BALANCED, "a"));
        server.aTopic(0, Map.of());
        assertThat(Refusal.expect(ErrorCode.PARTITION_NOT_FOUND, () -> produce(Partitioning.BALANCED, "a"))
                        .field())
                .isEqualTo("partition_id");
        server.catalog.addPartitions(id(0), id(0), 1, (resized, newCount) -> {});
        Refusal.expect(ErrorCode.PARTITION_NOT_FOUND, () -> produce(new Partitioning.PartitionId(4294967295L), "a"));
        Refusal.expect(
                ErrorCode.TOPIC_ID_NOT_FOUND,
                () -> server.produce.dispatch(id(0), id(7), Partitioning.BALANCED, batch("a")));
    }

    @Test
    void aFailedFsyncIsNeverReportedAsSuccess() {
        server.aTopic(1, Map.of("durability", "persisted"));
        server.failSyncs(server.directory(0));
        Refusal.expect(ErrorCode.SYNC_FAILED, () -> produce(Partitioning.BALANCED, "a"));
    }

    @Test
    void aFencedPartitionIsSkippedOnlyIfTheServerChooses() {
        server.aTopic(2, Map.of());
        server.fence(0);
        for (int i = 0; i < 4; i++) {
            assertThat(produce(Partitioning.BALANCED, "a").partition().partitionId())
                    .isEqualTo(1);
        }
        Refusal.expect(ErrorCode.PARTITION_FENCED, () -> produce(new Partitioning.PartitionId(0), "a"));
        server.fence(1);
        Refusal.expect(ErrorCode.PARTITION_FENCED, () -> produce(Partitioning.BALANCED, "a"));
    }

    @Test
    void aLogThatWasPurgedMeanwhileIsLookedUpAgain() {
        server.aTopic(1, Map.of());
        server.produce("purged");
        var before = server.catalogStore.state();
        server.catalog.purgeTopic(id(0), id(0));
        Catalog late = mock(Catalog.class, delegatesTo(server.catalogStore));
        var service = new ProduceService(
                late,
                server.openLogs,
                ArchiveService.NONE,
                server.resizes,
                server.strategies,
                ServiceObserver.NONE,
                ServiceFixture.TIMEOUT);
        Supplier<Receipt> send = () -> service.produce(id(0), id(0), new Partitioning.PartitionId(0), batch("a"), null);

        when(late.state()).thenReturn(before);
        Refusal.expect(ErrorCode.PARTITION_NOT_FOUND, send::get);
        when(late.state()).thenReturn(before, server.catalogStore.state());
        assertThat(send.get().baseOffset()).isZero();
    }

    @Test
    void aRouteIsInvalidAfterAPurge() {
        server.aTopic(1, Map.of());
        Route route = server.produce.route(id(0), id(0), Partitioning.BALANCED, null);
        server.produce.append(route, batch("a"));
        server.catalog.purgeTopic(id(0), id(0));
        Refusal.expect(ErrorCode.PARTITION_NOT_FOUND, () -> server.produce.append(route, batch("b")));
        assertThat(server.log(0).status().endOffset()).isZero();
    }
}
