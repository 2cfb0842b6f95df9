// SPDX-License-Identifier: Apache-2.0
package io.keptlog.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.system.harness.Await;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.LoopDisk;
import io.keptlog.system.harness.Reply;
import io.keptlog.system.harness.ServerProcess;
import io.keptlog.system.harness.Shell;
import io.keptlog.system.harness.WorkGroup;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A file system that takes no writes for a while, under more partitions than the server has carriers. */
@Tag("root")
class FrozenDiskIT {
    private static final int PARTITIONS = 32;
    /** With two cores. */
    private static final int INSIDE_A_WRITE_MAX = 24;

    private static final Duration SOON = Duration.ofSeconds(60);
    private static final Duration UNTIL_THE_THAW = Duration.ofMinutes(5);

    @TempDir
    Path directory;

    @Test
    void onlyWritesWaitAndTheyGoOnAfterTheThaw() {
        try (LoopDisk disk = LoopDisk.make(directory, 512);
                ServerProcess server = ServerProcess.start(
                        disk.mountPoint().resolve("data"),
                        "-XX:ActiveProcessorCount=2",
                        "--keptlog.write-timeout=10s")) {
            Client client = new Client(Client.overHttp("http://127.0.0.1:" + server.port(), SOON, UNTIL_THE_THAW), null)
                    .login(Client.USERNAME, Client.PASSWORD);
            String busy = client.newTopic(PARTITIONS);
            String other = client.newTopic(1);
            client.produce(other, 0, "never read before");
            for (int partition = 0; partition < PARTITIONS; partition++) {
                client.produce(busy, partition, "before");
            }
            WorkGroup group = WorkGroup.create(client, busy, "");
            group.say(group.claim("max_messages=1").expect(200), "ack", "").expect(200);
            var sends = new ArrayList<CompletableFuture<Reply>>();

            Shell.run("fsfreeze", "--freeze", disk.mountPoint().toString());
            try {
                for (int i = 0; i < 2 * PARTITIONS; i++) {
                    int partition = i / 2;
                    sends.add(begin(() -> client.tryProduce(busy, partition, List.of("during"))));
                }
                Supplier<Reply> store = () -> client.put(
                        busy + "/consumer-offsets", "{'consumer_id': 'reader', 'partition_id': 0, 'offset': 0}");
                awaitRefusals(List.of(begin(store), begin(store), begin(store)), 2);
                awaitRefusals(sends, sends.size() - INSIDE_A_WRITE_MAX);
                awaitRefusals(List.of(begin(() -> group.claim(""))), 1);

                Client newcomer = server.client().login(Client.USERNAME, Client.PASSWORD);
                for (String path : List.of(
                        "/ping",
                        "/actuator/health/liveness",
                        "/actuator/health/readiness",
                        "/actuator/prometheus",
                        "/stats",
                        "/durability",
                        busy)) {
                    newcomer.get(path).expect(200);
                }
                assertThat(newcomer.readAll(other, 0)).containsExactly("never read before");
                assertThat(newcomer.readAll(busy, 0)).containsExactly("before");

                Await.until(
                        "the finding in the metrics",
                        SOON,
                        () -> newcomer.get("/actuator/prometheus").text().contains("reason=\"disk_stalled\""));
                assertThat(newcomer.get("/attention").expect(200).text()).contains("disk_stalled", "PosixFiles");
                newcomer.get("/actuator/health").expect(503).has("/components/progress/status", "DOWN");
            } finally {
                Shell.run("fsfreeze", "--unfreeze", disk.mountPoint().toString());
            }

            for (int partition = 0; partition < PARTITIONS; partition++) {
                var expected = new ArrayList<>(List.of("before"));
                sends.subList(2 * partition, 2 * partition + 2).stream()
                        .filter(send -> send.join().expect(201, 503).status() == 201)
                        .forEach(send -> expected.add("during"));
                client.produce(busy, partition, "after");
                expected.add("after");
                assertThat(client.readAll(busy, partition)).isEqualTo(expected);
            }
            group.say(group.claim("").expect(200), "ack", "").expect(200);
            Await.until("health", SOON, () -> client.get("/actuator/health").status() == 200);
            assertThat(server.log()).contains("A disk has not answered");
        }
    }

    private static CompletableFuture<Reply> begin(Supplier<Reply> request) {
        return CompletableFuture.supplyAsync(request, Thread::startVirtualThread);
    }

    /** Only requests that are inside a system call may stay without an answer. */
    private static void awaitRefusals(List<CompletableFuture<Reply>> requests, int count) {
        Await.until(
                count + " replies",
                SOON,
                () -> requests.stream().filter(CompletableFuture::isDone).count() >= count);
        requests.stream()
                .filter(CompletableFuture::isDone)
                .forEach(reply -> reply.join().expect(503));
    }
}
