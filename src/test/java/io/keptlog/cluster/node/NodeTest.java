// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.node;

import static io.keptlog.cluster.LocalCluster.createTopic;
import static io.keptlog.cluster.LocalCluster.log;
import static io.keptlog.cluster.ledgers.LedgerFixture.append;
import static io.keptlog.cluster.ledgers.LedgerFixture.readAll;
import static io.keptlog.cluster.node.LocalNodes.PATIENCE;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.keptlog.cluster.BookKeeperStore;
import io.keptlog.cluster.ClusterSettings;
import io.keptlog.cluster.metadata.ZooKeeperServers;
import io.keptlog.cluster.support.NodeAddress;
import io.keptlog.cluster.support.NodeAddress.Port;
import io.keptlog.cluster.support.NodeLogin;
import io.keptlog.domain.ClusterView.BookieView.BookieSignals;
import io.keptlog.domain.ClusterView.BookieView.JournalSync;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.DepthReport.DepthCounts;
import io.keptlog.domain.DepthReport.EntryPlace;
import io.keptlog.domain.Fitness.Cause;
import io.keptlog.domain.Fitness.Finding;
import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.QuorumPolicy;
import io.keptlog.domain.StartRetry;
import io.keptlog.system.harness.Await;
import java.io.IOException;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLSocket;
import org.apache.bookkeeper.client.BKException;
import org.apache.bookkeeper.client.BookKeeper;
import org.apache.bookkeeper.conf.ClientConfiguration;
import org.apache.zookeeper.KeeperException;
import org.apache.zookeeper.ZooKeeper;
import org.apache.zookeeper.client.ZKClientConfig;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.springframework.util.FileSystemUtils;
import tools.jackson.databind.json.JsonMapper;

/** Real ZooKeeper servers and bookies. Each test tells one story, because a cluster takes seconds to form. */
@Tag("long")
class NodeTest {
    private static final int PARTITIONS = 6;

    @TempDir
    Path directory;

    private final List<String> sent = new ArrayList<>();

    @Test
    void copiesReturnToAnOldDiskAndToAnEmptyOne() throws Exception {
        try (var nodes = new LocalNodes(directory, null)) {
            nodes.start(0, 1, 2);
            Path yesterday = directory.resolve("yesterday");
            PartitionRef topic;
            try (var broker = nodes.openBroker(0)) {
                assertThat(broker.replication().defaultPolicy()).isEqualTo(new QuorumPolicy(3, 3, 2));
                assertThat(broker.replication().warnings(QuorumPolicy.THREE_COPIES))
                        .isEmpty();
                assertThat(broker.replication().policy(Map.of("write_quorum", "2")))
                        .isEqualTo(new QuorumPolicy(2, 2, 2));
                // With two copies, a single one that stays missing is noticed below.
                topic = createTopic(broker, PARTITIONS, Map.of("ensemble_size", "2"));
                send(broker, topic);
                showsTheSignalsOfAllBookies(broker);
                refusesStrangers(nodes);
            }
            nodes.stop(1);
            FileSystemUtils.copyRecursively(nodes.disk(1), yesterday);
            Path ofDeletedLedger = Files.createDirectories(nodes.disk(1).resolve("ledgers/current/7/f"));
            nodes.start(1);
            assertThat(ofDeletedLedger).doesNotExist();
            try (var broker = nodes.openBroker(0)) {
                send(broker, topic);
            }
            nodes.stop(1);
            replace(nodes.disk(1), yesterday);
            nodes.start(1);
            awaitCopies(nodes);

            nodes.stop(2);
            FileSystemUtils.deleteRecursively(nodes.disk(2));
            nodes.start(2);
            awaitCopies(nodes);

            nodes.stop(0);
            try (var broker = nodes.openBroker(2)) {
                assertHasAll(broker, topic);

                nodes.stop(1);
                Await.until("the quorum is lost", PATIENCE, () -> nodes.get(2).outage() != null);
                var key = CompletableFuture.runAsync(
                        () -> StartRetry.run(broker.catalog()::latest), Thread::startVirtualThread);
                assertThat(broker.isZooKeeperSilentUntil(Deadline.inMillis(3_000)))
                        .isTrue();
                nodes.start(0);
                assertThat(key).as("a step of a start outlasts an election").succeedsWithin(PATIENCE);
            }
            assertThat(nodes.failures).isEmpty();
        }
    }

    @Test
    @Tag("release")
    void threeCopiesGoOnWithANodeAwayAndAreCompleteSoonAfterItsReturn() throws Exception {
        try (var nodes = new LocalNodes(directory, null)) {
            nodes.start(0, 1, 2);
            PartitionRef topic;
            try (var broker = nodes.openBroker(0)) {

                topic = createTopic(broker, PARTITIONS, Map.of());
                send(broker, topic);
            }
            nodes.stop(2);
            try (var broker = nodes.openBroker(1)) {
                sendToAll(broker, topic);
                nodes.start(2);
                sendToAll(broker, topic);
                Await.until(
                        "three copies of everything",
                        PATIENCE,
                        () -> broker.replication().streamDepths().stream()
                                .anyMatch(stream ->
                                        stream.counts().equals(DepthCounts.full((long) PARTITIONS * sent.size()))));
                assertThat(broker.replication()
                                .depth(topic, EntryPlace.FIRST, 1_000)
                                .notFull())
                        .isEmpty();
                assertThat(broker.replication().lacksSpareBookie(new QuorumPolicy(3, 3, 2)))
                        .isFalse();
            }
            nodes.stop(0);
            try (var broker = nodes.openBroker(2)) {
                sendToAll(broker, topic);
                assertHasAll(broker, topic);
            }
            assertThat(nodes.failures).isEmpty();
        }
    }

    @Test
    void aFurtherNodeJoinsOverTls() throws Exception {
        SSLContext tls = LocalNodes.tls(directory);
        try (var nodes = new LocalNodes(directory, tls)) {
            nodes.start(3, 2, 1, 0);
            // The listed nodes tell the time, although they run no broker here.
            try (var broker = nodes.openBroker(3, () -> Instant.now().minus(Duration.ofDays(2)))) {
                assertThat(broker.logs().fitness().findings())
                        .extracting(Finding::cause)
                        .containsExactly(Cause.CLOCK_WRONG_AND_ALONE);
            }
            try (var broker = nodes.openBroker(3)) {
                PartitionRef topic = createTopic(broker, PARTITIONS, Map.of("ensemble_size", "4"));
                send(broker, topic);
                assertHasAll(broker, topic);
                Await.until(
                        "all servers tell their role",
                        PATIENCE,
                        () -> broker.replication().zooKeeperServers().stream()
                                        .filter(one -> one.up())
                                        .count()
                                == 3);
            }
            String further = nodes.addresses.get(3).toString();
            try (var clocks = new NodeClocks(
                    nodes.listed.getFirst().toString(), nodes.listed, () -> List.of(further), nodes.login)) {
                Await.until(
                        "the others would notice its silence",
                        PATIENCE,
                        () -> clocks.ask().get(further).isPresent());
                assertThat(clocks.ask().keySet())
                        .filteredOn(witness -> !clocks.votes(witness))
                        .containsExactly(further);
            }
            for (Port port : List.of(Port.STATUS, Port.ZOOKEEPER, Port.ELECTION)) {
                try (var socket = (SSLSocket) tls.getSocketFactory()
                        .createSocket(
                                "127.0.0.1", nodes.listed.getFirst().at(port).port())) {
                    socket.setSoTimeout((int) PATIENCE.toMillis());
                    assertThat(socket.getSession().getPeerCertificates())
                            .as("%s", port)
                            .isNotEmpty();
                }
            }
        }
    }

    private static void showsTheSignalsOfAllBookies(BookKeeperStore broker) {
        Await.until(
                "all bookies have answered",
                PATIENCE,
                () -> broker.replication().bookies().stream()
                        .allMatch(bookie -> bookie.signals().status() == BookieSignals.Status.UP));
        assertThat(broker.replication().bookies()).hasSize(3).allSatisfy(bookie -> {
            assertThat(bookie.signals().forceWriteQueue()).isNotNull();
            assertThat(bookie.signals().addsInProgress()).isNotNull();
            assertThat(bookie.signals().diskUsed()).isBetween(0.0, 1.0);
        });
    }

    @Test
    void aNodeSaysWhyItHasNoQuorumAndThatTheOthersHaveGoneBackInTime() throws Exception {
        try (var nodes = new LocalNodes(directory, null)) {
            nodes.start(0, 1, 2);
            nodes.stop(1, 2);
            Await.until(
                    "the third names both",
                    PATIENCE,
                    () -> String.valueOf(nodes.get(0).outage())
                            .endsWith("Node %s does not answer. Node %s does not answer."
                                    .formatted(nodes.listed.get(1), nodes.listed.get(2))));
            for (int node : List.of(1, 2)) {
                FileSystemUtils.copyRecursively(nodes.disk(node), directory.resolve("old-" + node));
            }
            int before = beats(nodes);
            nodes.start(1, 2);
            Await.until("the cluster commits again", PATIENCE, () -> beats(nodes) > before + 1);
            nodes.stop(0, 1, 2);
            for (int node : List.of(1, 2)) {
                replace(nodes.disk(node), directory.resolve("old-" + node));
            }
            nodes.start(1, 2);

            Map<Path, Long> files = files(nodes.disk(0));
            assertThatThrownBy(() -> nodes.start(0)).hasMessageContaining("The cluster has forgotten");
            assertThatThrownBy(() -> Node.start(nodes.settings(0), new NodeLogin("x".repeat(32), null), why -> {}))
                    .hasMessageContaining("has another keptlog.cluster.secret");
            assertThat(files(nodes.disk(0))).isEqualTo(files);

            FileSystemUtils.deleteRecursively(nodes.disk(0).resolve("zookeeper"));
            FileSystemUtils.deleteRecursively(nodes.disk(0).resolve("journal/zookeeper"));
            nodes.start(0);
            assertThat(nodes.failures).isEmpty();

            String journal =
                    "BookieJournal-" + nodes.listed.getFirst().at(Port.BOOKIE).port();
            Thread.getAllStackTraces().keySet().stream()
                    .filter(thread -> thread.getName().equals(journal))
                    .findAny()
                    .orElseThrow()
                    .interrupt();
            Await.until("the node notices", PATIENCE, () -> nodes.failures.containsKey(0));
            assertThat(nodes.failures.get(0)).startsWith("Its bookie has ended");
        }
    }

    @SuppressWarnings("try") // Both clients throw InterruptedException when they close.
    private static void refusesStrangers(LocalNodes nodes) throws Exception {
        NodeAddress node = nodes.listed.getFirst();
        var anonymous = new ZKClientConfig();
        anonymous.setProperty(ZKClientConfig.ENABLE_CLIENT_SASL_KEY, "false");
        try (var stranger = new ZooKeeper(node.zooKeeper(), 30_000, event -> {}, anonymous)) {
            assertThatThrownBy(() -> stranger.getChildren("/", false))
                    .isInstanceOf(KeeperException.SessionClosedRequireAuthException.class);
        }
        // This client finds the bookies with the login of the JVM, but does not log in to them.
        var conf = new ClientConfiguration()
                .setMetadataServiceUri(ClusterSettings.bookKeeperUri(NodeAddress.metadataUri(nodes.listed)));
        try (var stranger = new BookKeeper(conf)) {
            var ledger = stranger.createLedger(2, 2, BookKeeper.DigestType.CRC32C, new byte[0]);
            assertThatThrownBy(() -> ledger.addEntry(new byte[1]))
                    .isInstanceOf(BKException.BKUnauthorizedAccessException.class);
        }
        NodeAddress leader = nodes.listed.get(new ZooKeeperServers(NodeAddress.metadataUri(nodes.listed))
                .list().stream().map(one -> one.role()).toList().indexOf("leader"));
        try (var follower = new Socket(leader.host(), leader.at(Port.QUORUM).port())) {
            follower.setSoTimeout((int) PATIENCE.toMillis());
            follower.getOutputStream().write(new byte[Long.BYTES]);
            assertThat(follower.getInputStream().read())
                    .as("the leader's answer without a login")
                    .isEqualTo(-1);
        }
    }

    private void send(BookKeeperStore broker, PartitionRef topic) {
        Await.until(
                "the bookies are known to sync",
                PATIENCE,
                () -> broker.replication().bookies().stream()
                        .allMatch(bookie -> bookie.journalSync() == JournalSync.SYNCED));
        sendToAll(broker, topic);
    }

    private void sendToAll(BookKeeperStore broker, PartitionRef topic) {
        for (int i = 0; i < 10; i++) {
            sent.add("m" + sent.size());
            for (int p = 0; p < PARTITIONS; p++) {
                assertThat(append(log(broker, topic, p), sent.getLast())
                                .awaitPersisted(Deadline.in(PATIENCE))
                                .copies())
                        .isEqualTo(2);
            }
        }
    }

    private void assertHasAll(BookKeeperStore broker, PartitionRef topic) {
        for (int p = 0; p < PARTITIONS; p++) {
            assertThat(readAll(log(broker, topic, p), 0)).isEqualTo(sent);
        }
        assertThat(broker.reports().list()).isEmpty();
    }

    private static void awaitCopies(LocalNodes nodes) {
        try (var broker = nodes.openBroker(0)) {
            Await.until(
                    "all partitions have two copies",
                    PATIENCE,
                    () -> broker.replication().secondCopies().present() == PARTITIONS);
        }
    }

    private static int beats(LocalNodes nodes) {
        return JsonMapper.shared()
                .readValue(nodes.disk(0).resolve("zookeeper/heartbeat"), Heartbeat.Beat.class)
                .count();
    }

    private static void replace(Path disk, Path by) throws IOException {
        FileSystemUtils.deleteRecursively(disk);
        Files.move(by, disk);
    }

    private static Map<Path, Long> files(Path disk) throws IOException {
        try (Stream<Path> all = Files.walk(disk)) {
            return all.filter(file -> !file.endsWith("lock"))
                    .collect(
                            Collectors.toMap(file -> file, file -> file.toFile().lastModified()));
        }
    }
}
