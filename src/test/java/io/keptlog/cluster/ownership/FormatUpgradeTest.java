// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.ownership;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.mockito.ArgumentMatchers.any;
import static org.mockito.Mockito.mock;
import static org.mockito.Mockito.spy;
import static org.mockito.Mockito.timeout;
import static org.mockito.Mockito.verify;
import static org.mockito.Mockito.when;

import io.keptlog.cluster.BookKeeperStore;
import io.keptlog.cluster.LocalCluster;
import io.keptlog.cluster.bookies.Bookies;
import io.keptlog.cluster.metadata.CatalogValues;
import io.keptlog.cluster.metadata.ClusterCatalog;
import io.keptlog.cluster.metadata.ClusterMetadata;
import io.keptlog.cluster.ownership.Brokers.Broker;
import io.keptlog.cluster.support.NodeAddress;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.Fault;
import io.keptlog.domain.QuorumPolicy;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("long")
class FormatUpgradeTest {
    private static final int NEW = CatalogValues.FORMAT;
    private static final int OLD = CatalogValues.PREVIOUS_FORMAT;
    private static final List<NodeAddress> LISTED = NodeAddress.parseAll("one:3100,two:3100,three:3100");
    private static final int SESSION_MILLIS = 60_000;

    private final Set<String> knownBookies = new HashSet<>();
    private LocalCluster cluster;
    private ClusterMetadata metadata;

    @BeforeEach
    void start(@TempDir Path directory) throws Exception {
        cluster = new LocalCluster(directory, 0);
        metadata = new ClusterMetadata(cluster.metadataUri(), SESSION_MILLIS);
    }

    @AfterEach
    void stop() {
        metadata.close();
        cluster.close();
    }

    private ClusterCatalog catalog(int newestFormat) {
        return new ClusterCatalog(metadata, InstantSource.system(), QuorumPolicy.DEFAULT, newestFormat);
    }

    private Brokers unregistered(String name, int format) {
        return new Brokers(
                metadata, new Broker(name + "-" + format, name, "", "127.0.0.1:1", format), SESSION_MILLIS, gone -> {});
    }

    /** Registers a broker that wants its share of the partitions. */
    private Brokers register(String name, int format) {
        Brokers brokers = unregistered(name, format);
        brokers.keepAlive();
        brokers.resume();
        return brokers;
    }

    private FormatUpgrade upgradeOfNodes(ClusterCatalog catalog, Brokers brokers) {
        Bookies bookies = mock();
        when(bookies.all(any())).thenReturn(knownBookies);
        return new FormatUpgrade(catalog, brokers, bookies, LISTED);
    }

    @Test
    void theUpgradeWaitsForEveryListedNodeAndForAFurtherOneUntilItIsRemoved() {
        catalog(OLD);
        ClusterCatalog catalog = catalog(NEW);
        knownBookies.add(NodeAddress.parse("four:3100").bookieId());
        register("one:3100", NEW);
        FormatUpgrade upgrade = upgradeOfNodes(catalog, register("two:3100", NEW));

        upgrade.raiseIfAllAreReady();
        assertThat(catalog.format()).isEqualTo(OLD);
        assertThat(upgrade.awaitedNodes()).containsExactly("four:3100", "three:3100");

        register("three:3100", NEW);
        upgrade.raiseIfAllAreReady();
        assertThat(catalog.format()).as("without the further node").isEqualTo(OLD);

        knownBookies.clear();
        register("three:3100", OLD);
        upgrade.raiseIfAllAreReady();
        assertThat(catalog.format()).as("with a node of the old release").isEqualTo(OLD);

        register("three:3100", NEW);
        upgrade.raiseIfAllAreReady();
        assertThat(catalog.format()).isEqualTo(NEW);
        assertThat(upgrade.awaitedNodes()).isEmpty();
    }

    @Test
    void aNewClusterHasTheNewestFormat() {
        assertThat(catalog(NEW).format()).isEqualTo(NEW);
    }

    @Test
    void anOlderClusterIsRefusedWhileOneOfItsBrokersRuns() {
        catalog(OLD - 1);
        register("one:3100", OLD - 1);
        register("two:3100", OLD);
        ClusterCatalog catalog = catalog(NEW);
        FormatUpgrade upgrade = upgradeOfNodes(catalog, unregistered("three:3100", NEW));

        assertThatThrownBy(() -> upgrade.raiseAfterFullStop(Duration.ZERO))
                .hasFieldOrPropertyWithValue("code", ErrorCode.INVALID_CONFIGURATION)
                .hasMessageContainingAll("before 0.9.0: one:3100. ", "Stop all brokers");
        assertThat(catalog(NEW).format()).isEqualTo(OLD - 1);
    }

    @Test
    void anOlderClusterWaitsForTheSessionsOfItsBrokersButNotForAbsentNodes() throws Exception {
        catalog(OLD - 1);
        register("one:3100", OLD - 1);
        register("two:3100", OLD);
        ClusterCatalog catalog = catalog(NEW);
        Brokers starting = spy(unregistered("one:3100", NEW));
        FormatUpgrade upgrade = upgradeOfNodes(catalog, starting);

        var start = CompletableFuture.runAsync(() -> upgrade.raiseAfterFullStop(Duration.ofMinutes(1)));
        verify(starting, timeout(30_000).atLeast(2)).registered();
        assertThat(catalog(NEW).format()).isEqualTo(OLD - 1);
        metadata.delete("/keptlog/brokers/one:3100-" + (OLD - 1));
        start.get(30, TimeUnit.SECONDS);

        assertThat(catalog(NEW).format()).isEqualTo(OLD);
    }

    @Test
    void aBrokerThatIsTooOldForTheCatalogHasNoShare() throws Exception {
        cluster.addBookie(true);
        try (BookKeeperStore broker = cluster.openBroker("new")) {
            Map<String, String> oneCopy = Map.of("ensemble_size", "1", "write_quorum", "1", "ack_quorum", "1");
            register("old", OLD);
            eventually(() -> assertThat(broker.logs().faults())
                    .extracting(Fault::reason)
                    .anyMatch(reason -> reason.startsWith("Broker old is too old")));
            LocalCluster.createTopic(broker, 12, oneCopy);
            eventually(() -> assertThat(broker.logs().all()).hasSize(12));
            assertThat(broker.replication().brokers()).hasSize(1);
        }
    }

    @Test
    void aBrokerThatMeetsANewerFormatGivesUpItsShare() throws Exception {
        cluster.addBookie(true);
        try (BookKeeperStore broker = cluster.openBroker("old")) {
            LocalCluster.createTopic(broker, 2, Map.of("ensemble_size", "1", "write_quorum", "1", "ack_quorum", "1"));
            eventually(() -> assertThat(broker.logs().all()).hasSize(2));
            List<String> partitions =
                    broker.ownership().open().stream().map(OwnedPartition::name).toList();
            var observer = new Brokers(
                    metadata, new Broker("observer", "observer", "", "", NEW + 1), SESSION_MILLIS, gone -> {});

            catalog(NEW + 1).raiseFormat(NEW + 1);
            eventually(() -> assertThat(partitions)
                    .allMatch(partition -> observer.locks().lockHolder(partition) == null));
            assertThat(broker.replication().brokers()).isEmpty();
            assertThat(broker.logs().faults()).anyMatch(fault -> fault.reason().contains("format " + (NEW + 1)));
        }
    }

    private static void eventually(Runnable assertion) {
        Awaitility.await().atMost(Duration.ofSeconds(40)).untilAsserted(assertion::run);
    }
}
