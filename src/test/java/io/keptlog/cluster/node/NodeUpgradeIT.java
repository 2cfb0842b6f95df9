// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.node;

import static io.keptlog.cluster.node.NodeProcesses.eventually;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.keptlog.system.harness.Await;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.Reply;
import io.keptlog.system.harness.ServerProcess;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;

/** Upgrades three nodes of the jar {@code -Dolder.jar} in turn, as docs/upgrading.md says, while senders and a consumer go on. */
@Tag("scale")
class NodeUpgradeIT {
    private static final int PARTITIONS = 6;
    private static final String TOPIC = Client.topic("shop", "orders");

    private static final String TASKS = Client.topic("shop", "tasks");

    /** A request that the last release does not know. It must wait for the last node. */
    private static final String NEW_FEATURE = TASKS + "/consumer-groups/worker/jobs/named?task=index&name=doc-7";

    @TempDir(cleanup = CleanupMode.ON_SUCCESS)
    Path directory;

    private volatile boolean done;

    /** Sends to one partition through any node, and stores each receipt's offset for a consumer. */
    private final class Sender {
        final int partition;
        final Map<Long, String> acknowledged = new ConcurrentHashMap<>();
        long consumed = -1;
        /** Requests to a node that was away. */
        int unanswered;

        Sender(int partition) {
            this.partition = partition;
        }

        void run(List<Client> nodes) {
            for (int attempt = 0; !done; attempt++) {
                try {
                    send(nodes.get(attempt % nodes.size()), partition + "-" + attempt);
                } catch (UncheckedIOException e) {
                    unanswered++;
                }
                Await.pause(50);
            }
        }

        private void send(Client node, String message) {
            Reply receipt = node.tryProduce(TOPIC, partition, List.of(message));
            if (receipt.status() == 201) {
                long offset = receipt.number("/confirmations/0/base_offset");
                assertThat(acknowledged.put(offset, message))
                        .as("the former message at %d", offset)
                        .isNull();
                if (node.storeOffset(TOPIC, partition, "billing", offset).status() == 204) {
                    consumed = offset;
                }
            }
        }

        void assertAllIsStored(Client node) {
            List<String> stored = node.readAll(TOPIC, partition);
            acknowledged.forEach((offset, message) ->
                    assertThat(stored).element(offset.intValue()).isEqualTo(message));
            assertThat(stored).doesNotHaveDuplicates();
            assertThat(node.offset(TOPIC, partition, "billing").number("/stored_offset"))
                    .isGreaterThanOrEqualTo(consumed);
        }
    }

    @Test
    @Timeout(value = 40, unit = TimeUnit.MINUTES)
    void nothingIsLostAndTheNumbersStayUntilTheOperatorChangesThem() throws Exception {
        String older = System.getProperty("older.jar");
        assumeTrue(older != null, "needs -Dolder.jar; checks/upgrade.sh builds one");
        List<Sender> senders =
                IntStream.range(0, PARTITIONS).mapToObj(Sender::new).toList();
        try (var nodes = new NodeProcesses(
                        directory,
                        "-XX:TieredStopAtLevel=1",
                        "-Dkeptlog.write-timeout=30s",
                        "-Dkeptlog.cluster.session-timeout=15s");
                var threads = Executors.newVirtualThreadPerTaskExecutor()) {
            nodes.startAll(Path.of(older));
            List<Client> clients = IntStream.range(0, NodeProcesses.COUNT)
                    .mapToObj(nodes::client)
                    .toList();
            Client first = clients.getFirst();
            first.post(
                            "/streams",
                            "{'name': 'shop', 'options': {'ensemble_size': '2', 'write_quorum': '2', 'ack_quorum': '2'}}")
                    .expect(200);
            first.createTopic("shop", "orders", PARTITIONS, "persisted");
            first.createTopic("shop", "tasks", 1, "persisted");
            first.post(TASKS + "/consumer-groups", "{'name': 'worker', 'options': {'order': 'none'}}")
                    .expect(200, 201);
            first.post(TASKS + "/events?task=index&unique=doc-7", "{}").expect(201);
            List<Future<?>> sending = senders.stream()
                    .<Future<?>>map(sender -> threads.submit(() -> sender.run(clients)))
                    .toList();
            try {
                for (int node = 0; node < NodeProcesses.COUNT; node++) {
                    nodes.awaitGreen();
                    awaitProgress(senders);
                    if (node > 0) {
                        assertThat(first.get(NEW_FEATURE).expect(503).text()).contains("upgrade_in_progress");
                    }
                    nodes.stop(node);
                    awaitProgress(senders);
                    nodes.start(node, ServerProcess.jar());
                }
                nodes.awaitGreen();
                awaitProgress(senders);
                eventually(() -> first.get(NEW_FEATURE).expect(200).has("/state", "ready"));
                first.get(TOPIC + "/partitions/0/replication").has("/policy/write_quorum", 2);

                first.put("/streams/shop", "{'name': 'shop', 'options': {'ensemble_size': '3', 'write_quorum': '3'}}")
                        .expect(204);
                for (Sender sender : senders) {
                    eventually(() -> assertThat(nodes.copies(TOPIC, sender.partition))
                            .startsWith(2)
                            .endsWith(3));
                }
                nodes.awaitGreen();
                nodes.loseDisk(2);
                awaitProgress(senders);
            } finally {
                done = true;
            }
            for (Future<?> one : sending) {
                one.get();
            }
            assertThat(senders).allMatch(sender -> sender.unanswered > 0);
            senders.forEach(sender -> eventually(() -> sender.assertAllIsStored(first)));
            assertThat(first.get("/recovery").expect(200).json()).isEmpty();
            System.out.println("Compared "
                    + senders.stream()
                            .mapToInt(sender -> sender.acknowledged.size())
                            .sum() + " acknowledged messages.");
        }
    }

    private static void awaitProgress(List<Sender> senders) {
        List<Integer> before =
                senders.stream().map(sender -> sender.acknowledged.size()).toList();
        senders.forEach(sender -> Await.until(
                "receipts for partition " + sender.partition,
                NodeProcesses.PATIENCE,
                () -> sender.acknowledged.size() >= before.get(sender.partition) + 20));
    }
}
