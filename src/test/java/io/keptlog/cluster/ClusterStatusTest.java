// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.tuple;

import io.keptlog.Keptlog;
import io.keptlog.cluster.dev.FreePorts;
import io.keptlog.system.harness.Client;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import tools.jackson.databind.JsonNode;

@Tag("long")
class ClusterStatusTest {
    @Test
    void aBookieAndAZooKeeperServerThatWentDownBeforeTheBrokerStartedAreReported(@TempDir Path directory)
            throws Exception {
        try (var cluster = new LocalCluster(directory, 3)) {
            cluster.bookies().getLast().close();
            String down = "127.0.0.1:" + FreePorts.next();
            try (var server = Keptlog.application()
                    .run(
                            "--server.port=0",
                            "--keptlog.root-username=" + Client.USERNAME,
                            "--keptlog.root-password=" + Client.PASSWORD,
                            "--keptlog.cluster.metadata-uri=" + cluster.metadataUri() + "," + down,
                            "--keptlog.cluster.session-timeout=20s")) {
                Client client = ClusterHttpTest.clientOf(server);
                awaitFindings(client, "zookeeper_down", "bookie_down");
                assertThat(client.get("/cluster/zookeeper").json().valueStream())
                        .extracting(
                                one -> one.get("address").asString(),
                                one -> one.path("role").asString(""))
                        .containsExactly(
                                tuple(cluster.metadataUri().replace("zk:", ""), "standalone"), tuple(down, ""));
                assertThat(warningsOfNewStream(client, "tight")).containsExactly("no_spare_bookie");
                awaitFindings(client, "zookeeper_down", "bookie_down", "no_spare_bookie");

                client.createTopic("tight", "orders", 1, "replicated");
                client.send("POST", Client.topic("tight", "orders") + "/events", "one", "Content-Type", "text/plain")
                        .expect(201);
                awaitReasons(
                        client,
                        "Stream tight needs 2 writable bookies, and has none to spare. Bring back what is down or full, or add a bookie.");

                cluster.restart(2);

                awaitFindings(client, "zookeeper_down");
                assertThat(warningsOfNewStream(client, "roomy")).isEmpty();
                awaitReasons(client);
                client.as(null).get("/actuator/health/redundant").expect(503).has("/status", "AT_RISK");
                client.get("/actuator/health").expect(200).has("/status", "UP");

                cluster.bookies().getFirst().close();
                awaitReasons(
                        client,
                        "Stream tight needs 2 writable bookies, and has none to spare. Bring back what is down or full, or add a bookie.",
                        "Messages of 1 partition lack a second copy. Start what is down, and wait for the repair.");
                cluster.restart(0);
                awaitReasons(client);
            }
        }
    }

    /** Besides those that a cluster with one ZooKeeper server and one broker always has. */
    private static void awaitReasons(Client client, String... reasons) {
        var expected = new ArrayList<>(
                List.of("ZooKeeper needs 2 of its 2 servers, and has 1 in its quorum.", "There is no second broker."));
        expected.addAll(List.of(reasons));
        Awaitility.await()
                .atMost(Duration.ofMinutes(1))
                .untilAsserted(() -> assertThat(client.get("/cluster/status")
                                .at("/reasons")
                                .valueStream()
                                .map(JsonNode::asString))
                        .isEqualTo(expected));
    }

    private static List<String> warningsOfNewStream(Client client, String name) {
        return client.post("/streams", "{'name': '%s'}", name).headers().allValues("Keptlog-Warning");
    }

    private static void awaitFindings(Client client, String... reasons) {
        Awaitility.await()
                .atMost(Duration.ofMinutes(1))
                .untilAsserted(() -> assertThat(client.get("/attention").json().findValuesAsString("reason"))
                        .filteredOn(reason -> !reason.endsWith("nearly_full"))
                        .containsExactlyInAnyOrder(reasons));
    }
}
