// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assertions.assertTimeout;

import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.Reply;
import io.keptlog.system.harness.TimeLimit;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import tools.jackson.databind.JsonNode;

/** ZooKeeper, four bookies, AutoRecovery and two brokers as processes. The tests are ordered, because killed processes are not started again. */
@Tag("release")
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
@Timeout(value = 600, unit = TimeUnit.SECONDS)
class ClusterIT {
    private static final Map<String, String> POLICY =
            Map.of("ensemble_size", "3", "write_quorum", "3", "ack_quorum", "2");

    @TempDir
    static Path directory;

    private static ClusterProcesses cluster;
    private static Client first;
    private static Client second;

    /** A message that was answered with 201. */
    private record Acked(int partition, long offset, String payload) {}

    @BeforeAll
    static void start() {
        cluster = new ClusterProcesses(directory, 4, 2, "--broker-arg=--keptlog.write-timeout=20s");
        first = cluster.brokers.getFirst();
        second = cluster.brokers.getLast();
        // The first answer is slow, and a test measures a later one.
        first.get("/actuator/prometheus").expect(200);
    }

    @AfterAll
    static void stop() {
        cluster.close();
    }

    /** Producers that run until they are closed, and the answers that they got. */
    private static final class Load implements AutoCloseable {
        final Queue<Acked> acked = new ConcurrentLinkedQueue<>();
        final Queue<String> failed = new ConcurrentLinkedQueue<>();
        private final AtomicBoolean stopped = new AtomicBoolean();
        private final ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor();

        Load(Client broker, String topic, int partitions, int producers) {
            var numbers = new AtomicInteger();
            for (int p = 0; p < producers; p++) {
                int partition = p % partitions;
                threads.execute(() -> {
                    while (!stopped.get()) {
                        String payload = "m" + numbers.getAndIncrement();
                        try {
                            Reply reply = broker.tryProduce(topic, partition, List.of(payload));
                            if (reply.status() == 201) {
                                long offset = reply.number("/confirmations/0/base_offset");
                                acked.add(new Acked(partition, offset, payload));
                            } else {
                                failed.add(reply.toString());
                            }
                        } catch (UncheckedIOException e) {
                            failed.add(e.toString());
                        }
                    }
                });
            }
        }

        void awaitAcked(int more) {
            int target = acked.size() + more;
            Awaitility.await().atMost(Duration.ofSeconds(60)).untilAsserted(() -> assertThat(acked.size())
                    .as("acknowledged; failed: %s", failed)
                    .isGreaterThanOrEqualTo(target));
        }

        @Override
        public void close() throws InterruptedException {
            stopped.set(true);
            threads.shutdown();
            assertThat(threads.awaitTermination(60, TimeUnit.SECONDS))
                    .as("producers end")
                    .isTrue();
        }
    }

    private static void assertKept(Client broker, String topic, int partitions, Iterable<Acked> acked) {
        List<List<String>> stored = IntStream.range(0, partitions)
                .mapToObj(partition -> broker.readAll(topic, partition))
                .toList();
        for (Acked one : acked) {
            assertThat(stored.get(one.partition()).get((int) one.offset())).isEqualTo(one.payload());
        }
    }

    @Test
    @Order(1)
    void pulsarsOwnAdminClientSetsReadsAndRemovesThePolicy() throws Exception {
        cluster.createTopic("pulsar", Map.of(), 1, "persisted");
        String token = first.session(Client.USERNAME, Client.PASSWORD);
        Map<String, String> told = PulsarAdminCalls.call(cluster.addresses.getLast(), token, "public/pulsar");
        assertThat(told).containsEntry("set", "[3, 3, 2]");
        assertThat(told.get("refused")).startsWith("412").contains("got 2, 3, 2");
        assertThat(told).containsEntry("kept", "[3, 3, 2]").containsEntry("removed", "[0, 0, 0]");
        assertThat(told.get("absent")).startsWith("404");
    }

    @Test
    @Order(2)
    void aPolicyChangesWithTheNextLedgerAndEntriesAreStriped() {
        String topic = cluster.createTopic(
                "policy", Map.of("ensemble_size", "4", "write_quorum", "3", "ack_quorum", "2"), 1, "persisted");
        for (int i = 0; i < 10; i++) {
            first.produce(topic, 0, "x" + i);
        }
        Reply before = first.get(topic + "/partitions/0/replication");
        assertThat(before.at("/ledgers")).hasSize(1);
        for (int e = 0; e < 10; e++) {
            for (int i = 0; i < 3; i++) {
                assertThat(before.text("/entries/" + e + "/bookies/" + i))
                        .isEqualTo(before.text("/ledgers/0/ensembles/0/bookies/" + (e + i) % 4));
            }
        }
        // 2, 3, 2 is no policy.
        first.put("/streams/policy", "{'name': 'policy', 'options': {'ensemble_size': '2'}}")
                .expect(400);
        Reply changed = first.put(
                        "/streams/policy",
                        "{'name': 'policy', 'options': {'ensemble_size': '2', 'write_quorum': '2', 'ack_quorum': '1'}}")
                .expect(204);
        assertThat(changed.headers().allValues("Keptlog-Warning"))
                .containsExactly("ack_quorum_one", "ack_below_write_quorum");
        Awaitility.await("the next ledger has the new policy")
                .atMost(Duration.ofSeconds(30))
                .until(() -> first.produce(topic, 0, "later").number("/confirmations/0/copies") == 1);
        JsonNode ledgers = first.get(topic + "/partitions/0/replication").at("/ledgers");
        assertThat(ledgers.at("/0/policy/ensemble_size").asInt()).isEqualTo(4);
        assertThat(ledgers.get(ledgers.size() - 1).at("/policy/ack_quorum").asInt())
                .isEqualTo(1);
    }

    @Test
    @Order(2)
    void metricsAreAnsweredWhileZooKeeperIsNot() throws Exception {
        cluster.signal("zookeeper", "STOP");
        try {
            assertTimeout(TimeLimit.of(Duration.ofSeconds(4)), () -> first.get("/actuator/prometheus")
                    .expect(200));
        } finally {
            cluster.signal("zookeeper", "CONT");
        }
    }

    @Test
    @Order(3)
    void aBrokerThatWasFrozenAcknowledgesOnlyWhatIsStored() throws Exception {
        String topic = cluster.createTopic("frozen", Map.of(), 4, "persisted");
        try (var streaming = new StreamingProducer(cluster.addresses, "frozen");
                var load = new Load(first, topic, 4, 8)) {
            load.awaitAcked(200);
            streaming.send(4_000);
            cluster.signal("broker-1", "STOP");
            try (var takeOver = new Load(second, topic, 4, 4)) {
                takeOver.awaitAcked(200);
                cluster.signal("broker-1", "CONT");
                takeOver.awaitAcked(100);
                load.awaitAcked(50);
                takeOver.close();
                load.close();
                assertKept(second, topic, 4, load.acked);
                assertKept(first, topic, 4, takeOver.acked);
                streaming.assertAllStoredOnceAndInOrder(second);
            }
        }
    }

    @Test
    @Order(4)
    void aBookieKilledUnderLoadFailsNoProduceAndLosesNothing() throws Exception {
        String topic = cluster.createTopic("bookie", POLICY, 4, "persisted");
        try (var load = new Load(first, topic, 4, 8)) {
            load.awaitAcked(300);
            cluster.signal("bookie-4", "KILL");
            load.awaitAcked(600);
            load.close();
            assertThat(load.failed).isEmpty();
            assertKept(second, topic, 4, load.acked);
        }
    }

    @Test
    @Order(5)
    void withTooFewBookiesOpenLedgersContinueAndNewOnesAreRefusedWithTheNumbers() throws Exception {
        // Three bookies are left. With E = 3 and Qa = 2, the open ledger continues on two of them.
        awaitWritableBookies(3);
        String few = cluster.createTopic("few", POLICY, 1, "persisted");
        var payloads = new ArrayList<String>();
        for (int i = 0; i < 20; i++) {
            produce(payloads, few, "before" + i);
        }
        cluster.signal("bookie-3", "KILL");
        for (int i = 0; i < 200; i++) {
            produce(payloads, few, "during" + i);
        }
        awaitWritableBookies(2);
        // A new partition needs a new ledger.
        String none = cluster.createTopic("none", POLICY, 1, "persisted");
        Awaitility.await().atMost(Duration.ofSeconds(60)).untilAsserted(() -> assertThat(
                        first.tryProduce(none, 0, List.of("refused"))
                                .expect(503)
                                .text())
                .contains("needs 3 bookies, but only 2 are available"));
        try (var back = cluster.restartBookie("bookie-3")) {
            Awaitility.await("writing resumes by itself")
                    .atMost(Duration.ofSeconds(180))
                    .until(() -> first.tryProduce(none, 0, List.of("taken")).status() == 201);
            produce(payloads, few, "after");
            assertThat(second.readAll(few, 0)).isEqualTo(payloads);
            ownerKilledUnderLoad();
            assertThat(back.isAlive()).isTrue();
        }
    }

    /** A killed bookie is listed until its session ends, and a new ledger may be placed on it meanwhile. */
    private static void awaitWritableBookies(int count) {
        for (Client broker : cluster.brokers) {
            Awaitility.await().atMost(Duration.ofSeconds(60)).untilAsserted(() -> assertThat(
                            broker.get("/bookies").json())
                    .filteredOn(bookie -> bookie.get("writable").asBoolean())
                    .hasSize(count));
        }
    }

    private static void produce(List<String> payloads, String topic, String payload) {
        first.produce(topic, 0, payload).has("/confirmations/0/base_offset", payloads.size());
        payloads.add(payload);
    }

    /** This must be the last step, because broker 1 does not come back. */
    private static void ownerKilledUnderLoad() throws Exception {
        String topic = cluster.createTopic("killed", Map.of(), 4, "persisted");
        try (var load = new Load(first, topic, 4, 8)) {
            load.awaitAcked(300);
            cluster.signal("broker-1", "KILL");
            for (int p = 0; p < 4; p++) {
                int partition = p;
                Awaitility.await("served again")
                        .atMost(Duration.ofSeconds(60))
                        .until(() -> second.tryProduce(topic, partition, List.of("after"))
                                        .status()
                                == 201);
            }
            load.close();
            assertKept(second, topic, 4, load.acked);
        }
    }
}
