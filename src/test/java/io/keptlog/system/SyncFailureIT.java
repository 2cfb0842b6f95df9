// SPDX-License-Identifier: Apache-2.0
package io.keptlog.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.PartitionFiles;
import io.keptlog.system.harness.Reply;
import io.keptlog.system.harness.Rounds;
import io.keptlog.system.harness.ServerProcess;
import io.keptlog.system.harness.Strace;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import tools.jackson.databind.JsonNode;

/** A sync that fails once: no success, the partition takes no more writes until the next start, health names it. */
@Tag("root")
class SyncFailureIT {
    private static final int MESSAGES_MAX = 400;
    private static final String SYNCS = "fsync,fdatasync,msync";

    @TempDir
    Path directory;

    // Reported elsewhere: RocketMQ #2706.
    @Test
    void oneFailedSyncFencesThePartitionUntilARestartVerifiesIt() {
        Strace.assume();
        Path data = directory.resolve("data");
        String sick = Client.topic("s", "sick");
        List<String> acknowledged = new ArrayList<>();
        try (ServerProcess server = ServerProcess.start(data)) {
            Client client = server.client();
            client.createStream("s");
            client.createTopic("s", "sick", 1, "persisted");
            client.createTopic("s", "well", 1, "persisted");
            for (int i = 0; i < 10; i++) {
                client.produce(sick, 0, "before " + i);
                acknowledged.add("before " + i);
            }
            String log = new PartitionFiles(data, 0, 0, 0).newestSegment().toString();
            String[] everySync = {"-P", log, "-e", "trace=" + SYNCS, "-e", "inject=" + SYNCS + ":error=EIO:when=1+"};
            try (Strace strace = Strace.attach(server, directory, everySync)) {
                client.tryProduce(sick, 0, List.of("lost or not")).refused(500).has("/code", "sync_failed");
                assertThat(strace.lines()).anyMatch(line -> line.contains("EIO") && line.contains("INJECTED"));
            }
            // The device is well again; the partition is not trusted all the same.
            Reply fenced =
                    client.tryProduce(sick, 0, List.of("refused")).refused(503).has("/code", "partition_fenced");
            assertThat(fenced.header("Retry-After")).isEmpty();
            assertThat(client.readAll(sick, 0)).isEqualTo(acknowledged);
            client.produce(Client.topic("s", "well"), 0, "others go on");
            Reply health = client.get("/actuator/health").expect(503).has("/status", "DOWN");
            assertThat(health.text()).as("the partition is named").contains("0/0/0");
            client.get("/actuator/health/liveness").expect(200);
            client.get("/actuator/health/readiness").expect(200);
            server.kill();
        }
        try (ServerProcess server = ServerProcess.start(data)) {
            Client client = server.client();
            assertThat(client.readAll(sick, 0)).startsWith(acknowledged.toArray(String[]::new));
            client.produce(sick, 0, "after");
            client.get("/actuator/health").expect(200);
        }
    }

    /** The n-th sync of a thread fails: of the log, of its next segment, of the checkpoint or of the directory, whichever comes then. */
    @Test
    void aSyncThatFailsAtAnyPlaceTakesNothingAcknowledged() {
        Strace.assume();
        int positions = Rounds.of(3);
        Path data = directory.resolve("data");
        Map<String, List<String>> acknowledged = new TreeMap<>();
        try (ServerProcess server = ServerProcess.start(data)) {
            server.client().createStream("s");
            for (int position = 1; position <= positions; position++) {
                String name = "sick-%02d".formatted(position);
                acknowledged.put(Client.topic("s", name), failAt(position, server, data, name));
            }
            server.kill();
        }
        try (ServerProcess server = ServerProcess.start(data)) {
            Client client = server.client();
            acknowledged.forEach((topic, messages) -> {
                assertThat(client.readAll(topic, 0)).as(topic).startsWith(messages.toArray(String[]::new));
                client.produce(topic, 0, "after");
                Rounds.passed("syncs");
            });
        }
    }

    /** @return what was acknowledged */
    private List<String> failAt(int position, ServerProcess server, Path data, String name) {
        Client client = server.client();
        JsonNode made = client.createTopic("s", name, 1, "persisted", "segment_size", "1 MiB");
        String topic = Client.topic("s", name);
        client.produce(topic, 0, "first");
        List<String> kept = new ArrayList<>(List.of("first"));
        var files = new PartitionFiles(data, 0, made.path("id").asLong(), 0);
        String[] oneSync = {
            "-P",
            files.newestSegment().toString(),
            "-P",
            files.directory().resolve("next.tmp").toString(),
            "-P",
            files.directory().toString(),
            "-e",
            "trace=" + SYNCS,
            "-e",
            "inject=" + SYNCS + ":error=EIO:when=" + position
        };
        Reply reply = null;
        try (Strace strace = Strace.attach(server, directory, oneSync)) {
            for (int i = 0; i < MESSAGES_MAX && (reply == null || reply.status() == 201); i++) {
                String message = i + "x".repeat(30_000);
                reply = client.tryProduce(topic, 0, List.of(message));
                if (reply.status() == 201) {
                    kept.add(message);
                }
            }
            assertThat(strace.lines()).as("position " + position).anyMatch(line -> line.contains("INJECTED"));
        }
        assertThat(reply.code()).as(reply.toString()).isIn("sync_failed", "partition_fenced");
        client.tryProduce(topic, 0, List.of("refused")).refused(503).has("/code", "partition_fenced");
        assertThat(client.readAll(topic, 0)).isEqualTo(kept);
        return kept;
    }
}
