// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.ownership;

import static io.keptlog.cluster.LocalCluster.createTopic;
import static io.keptlog.cluster.ledgers.LedgerFixture.append;
import static io.keptlog.cluster.ledgers.LedgerFixture.readAll;
import static io.keptlog.storage.TestLogs.refused;
import static io.keptlog.storage.TestLogs.soon;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import io.keptlog.cluster.BookKeeperStore;
import io.keptlog.cluster.LocalCluster;
import io.keptlog.cluster.dev.LocalZooKeeper;
import io.keptlog.cluster.ledgers.LedgerFixture;
import io.keptlog.cluster.ledgers.LedgerLog;
import io.keptlog.cluster.metadata.CatalogValues;
import io.keptlog.cluster.metadata.ClusterCatalog;
import io.keptlog.cluster.metadata.ClusterMetadata;
import io.keptlog.cluster.ownership.Brokers.Broker;
import io.keptlog.domain.Durability;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.QuorumPolicy;
import io.keptlog.domain.catalog.CatalogChange.StreamCreated;
import io.keptlog.domain.message.MessageBatch;
import io.keptlog.domain.message.Slice.Gap;
import io.keptlog.storage.TestBatches;
import io.keptlog.system.harness.Await;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** What a broker does before it reaches the size limits of a real ZooKeeper. */
@Timeout(180)
@Tag("long")
class ZooKeeperLimitsTest {
    private static final String MAX_BUFFER = "jute.maxbuffer";
    private static final int SESSION_MILLIS = 30_000;

    @TempDir
    Path directory;

    /** A client reads the property when it is created. A server reads it once for the whole JVM, so it must run already. */
    private static <T> T withMaxBuffer(int bytes, Callable<T> connect) throws Exception {
        System.setProperty(MAX_BUFFER, Integer.toString(bytes));
        try {
            return connect.call();
        } finally {
            System.clearProperty(MAX_BUFFER);
        }
    }

    private static ClusterMetadata connect(LocalZooKeeper zooKeeper) {
        return new ClusterMetadata("zk:127.0.0.1:" + zooKeeper.port(), SESSION_MILLIS);
    }

    /** The end of a session is one transaction with the paths of all its locks. Long names fill it with few locks. */
    @Test
    void zooKeeperStartsAgainAfterTheSessionOfABrokerWithAllTheLocksItCanTake() throws Exception {
        String name = "p".repeat(10_000);
        KeptlogException refused;
        try (var zooKeeper = new LocalZooKeeper(directory, "127.0.0.1", 0)) {
            try (ClusterMetadata metadata = connect(zooKeeper)) {
                var broker =
                        new Brokers(metadata, new Broker("id", "broker", "a:1", "a:2", 2), SESSION_MILLIS, a -> {});
                refused = catchThrowableOfType(KeptlogException.class, () -> {
                    for (int i = 0; i < 250; i++) {
                        assertThat(broker.locks().lock(name + i)).isTrue();
                    }
                });

                assertThat(broker.locks().lock(name + 190))
                        .as("a lock that it holds")
                        .isTrue();
                broker.locks().unlock(name + 190);
                assertThat(broker.locks().lock(name + 999))
                        .as("in place of another")
                        .isTrue();
                assertThat(broker.locks().lockHolder(name + 249)).isNull();
                metadata.create("/kept", new byte[0]);
            }
        }

        try (var restarted = new LocalZooKeeper(directory, "127.0.0.1", 0)) {
            assertThat(restarted.has("/kept")).isTrue();
        }
        assertThat(refused.code()).isEqualTo(ErrorCode.QUORUM_UNAVAILABLE);
        assertThat(refused.reason()).contains("Start another broker");
    }

    @Test
    void partitionsThatNoLiveBrokerCouldOwnAreNotCreated() throws Exception {
        try (var cluster = new LocalCluster(directory, 0);
                BookKeeperStore first = withMaxBuffer(1_536, () -> cluster.openBroker("first"))) {
            createTopic(first, 30, Map.of());

            refused(ErrorCode.NO_SPACE, () -> createTopic(first, 1, Map.of()));
            assertThat(first.status().partitions()).isEqualTo(30);

            try (BookKeeperStore second = cluster.openBroker("second")) {
                LocalCluster.awaitEachOther(first, second);
                createTopic(first, 1, Map.of());
                assertThat(first.status().partitions()).isEqualTo(31);
            }
        }
    }

    @Test
    void aBrokerStartsWhenTheNamesOfAllStreamsDoNotFitIntoOneAnswer() throws Exception {
        try (var zooKeeper = new LocalZooKeeper(directory, "127.0.0.1", 0);
                ClusterMetadata metadata = withMaxBuffer(2_048, () -> connect(zooKeeper))) {
            var catalog =
                    new ClusterCatalog(metadata, InstantSource.system(), QuorumPolicy.DEFAULT, CatalogValues.FORMAT);
            catalog.change(s -> new StreamCreated(s.nextStreamId(), 1, "orders", Map.of()));
            var leftOver = new ArrayList<String>();
            for (int id = 1; id <= 150; id++) {
                leftOver.add("/keptlog/streams/" + id + "-1-0123456789ab");
                metadata.create(leftOver.getLast(), new byte[0]);
            }

            catalog.deleteUnusedValues();

            Await.until(
                    "unused values are deleted",
                    Duration.ofMinutes(1),
                    () -> leftOver.stream().noneMatch(zooKeeper::has));
            assertThat(metadata.children("/keptlog/streams")).hasSize(1);
        }
    }

    @Test
    void aPartitionWithAllTheLedgersItCanListTakesWritesAgainAfterRetention() throws Exception {
        var policy = new QuorumPolicy(1, 1, 1);
        PartitionSpec spec = LedgerFixture.newSpec(Durability.REPLICATED);
        var stored = new ArrayList<String>();
        try (var cluster = new LocalCluster(directory, 1);
                LedgerFixture broker = withMaxBuffer(1_024, () -> new LedgerFixture(cluster))) {
            MessageBatch repeatable = TestBatches.stamped(0, List.of(TestBatches.record(1, "first".getBytes(UTF_8))));
            try (LedgerLog log = broker.create(spec, policy)) {
                log.append(repeatable, soon());
                stored.add("first");
            }
            // Each opening starts a ledger.
            KeptlogException refused = catchThrowableOfType(KeptlogException.class, () -> {
                for (int i = 0; i < 100; i++) {
                    try (LedgerLog log = broker.reopen(spec, policy)) {
                        append(log, "message " + i);
                        stored.add("message " + i);
                    }
                }
            });
            assertThat(refused.code()).as(refused.reason()).isEqualTo(ErrorCode.NO_SPACE);
            assertThat(refused.reason()).contains("ledgers", "segment_size");

            try (LedgerLog log = broker.reopen(spec, policy)) {
                assertThat(log.append(repeatable, soon()).duplicate()).isTrue();
                assertThat(readAll(log, 0)).hasSizeGreaterThan(10).isEqualTo(stored);
                log.deleteSegments(5, Gap.Reason.RETENTION);
                assertThat(append(log, "more").baseOffset()).isEqualTo(stored.size());
            }
        }
    }
}
