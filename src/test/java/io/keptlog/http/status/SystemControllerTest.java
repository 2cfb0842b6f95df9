// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.status;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.mockito.Mockito.mock;

import io.keptlog.access.AccessControl;
import io.keptlog.domain.ErrorCode;
import io.keptlog.http.ServerTest;
import io.keptlog.service.Refusal;
import io.keptlog.service.status.SnapshotService;
import io.keptlog.system.harness.Await;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.Reply;
import io.micrometer.core.instrument.MeterRegistry;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.InstantSource;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicReference;
import java.util.zip.ZipEntry;
import java.util.zip.ZipInputStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.mock.web.MockHttpServletResponse;
import tools.jackson.databind.JsonNode;

@ServerTest
class SystemControllerTest {
    @Autowired
    Client root;

    @Test
    void theRootIsThereForEverybody() {
        assertThat(root.as(null).get("/").expect(200).text()).contains("Keptlog");
    }

    @Test
    void statisticsAreRealInEveryMember() {
        String topic = root.newTopic(2);
        root.produce(topic, 0, "a", "b");
        root.post(topic + "/consumer-groups", "{'name': 'g'}").expect(200);
        Reply stats = root.get("/stats")
                .expect(200)
                .has("/iggy_server_version", "0.8.0")
                .has("/process_id", ProcessHandle.current().pid());
        for (String count : new String[] {
            "process_id", "run_time", "start_time", "streams_count",
            "topics_count", "partitions_count", "segments_count", "messages_count",
            "clients_count", "consumer_groups_count", "iggy_server_semver", "threads_count"
        }) {
            assertThat(stats.number("/" + count)).as(count).isPositive();
        }
        for (String size : new String[] {
            "memory_usage",
            "total_memory",
            "available_memory",
            "written_bytes",
            "messages_size_bytes",
            "free_disk_space",
            "total_disk_space"
        }) {
            assertThat(stats.text("/" + size))
                    .as(size)
                    .matches("\\d+(\\.\\d+)? [KMGT]?B")
                    .isNotEqualTo("0 B");
        }
        for (String text : List.of("read_bytes", "hostname", "os_name", "os_version", "kernel_version")) {
            assertThat(stats.text("/" + text)).as(text).isNotBlank();
        }
        assertThat(stats.at("/cpu_usage").isNumber()).isTrue();
        assertThat(stats.at("/total_cpu_usage").isNumber()).isTrue();
        assertThat(stats.at("/cache_metrics").isObject()).isTrue();
        root.produce(topic, 0, "c");
        root.get("/stats").has("/messages_count", stats.number("/messages_count") + 1);
    }

    @Test
    void theHistoryHasOneValueOfEachKindForEachInterval() {
        Await.until("the first interval has passed", Duration.ofSeconds(30), () -> !root.get("/stats/history")
                .at("/times")
                .isEmpty());
        Reply history = root.get("/stats/history?after=0").expect(200).has("/interval_seconds", 5);
        for (String values : List.of("/produced_messages", "/at_risk_bytes", "/persisted_ack/p99", "/sync/p50")) {
            assertThat(history.at(values)).as(values).hasSameSizeAs(history.at("/times"));
        }
        root.get("/stats/history?after=4294967295").has("/times", List.of());
    }

    @Test
    void everyLineOfALongRequestCountsAsProduced(@Autowired MeterRegistry meters) {
        var produced = meters.get("keptlog.produced.messages")
                .tag("durability", "persisted")
                .counter();
        String topic = root.newTopic(1, "durability", "persisted");
        double before = produced.count();
        root.ndjson(topic, 0, "a\n".repeat(2500).getBytes(StandardCharsets.UTF_8))
                .expect(201);
        assertThat(produced.count() - before).isEqualTo(2500);
    }

    @Test
    void metricsAreOpenMetricsWithIggysGauges() {
        Reply first = root.get("/metrics").expect(200);
        assertThat(first.header("Content-Type")).startsWith("application/openmetrics-text");
        for (String gauge : List.of("streams", "topics", "partitions", "segments", "messages", "users", "clients")) {
            assertThat(first.text())
                    .contains("# TYPE " + gauge + " gauge\n")
                    .containsPattern("(?m)^" + gauge + " \\d+$");
        }
        assertThat(first.text()).contains("# TYPE http_requests counter\n").endsWith("# EOF\n");
        root.newStream();
        assertThat(value(root.get("/metrics"), "streams")).isEqualTo(value(first, "streams") + 1);
        await().atMost(Duration.ofSeconds(60))
                .until(() -> value(root.get("/metrics"), "http_requests_total") > value(first, "http_requests_total"));
    }

    private static long value(Reply metrics, String name) {
        return metrics.text()
                .lines()
                .filter(line -> line.startsWith(name + " "))
                .mapToLong(line -> Long.parseLong(line.substring(name.length() + 1)))
                .findFirst()
                .orElseThrow();
    }

    @Test
    void aClientIsAUserAtAnAddress() {
        JsonNode mine = root.get("/clients")
                .expect(200)
                .json()
                .valueStream()
                .filter(client -> client.path("user_id").asInt(-1) == 0)
                .findFirst()
                .orElseThrow();
        root.get("/clients/" + mine.path("client_id"))
                .expect(200)
                .has("/transport", "http")
                .has("/address", mine.path("address").asString())
                .has("/consumer_groups", List.of());
        assertThat(mine.propertyNames())
                .containsExactlyInAnyOrder("client_id", "user_id", "address", "transport", "consumer_groups_count");
        root.get("/clients/4294967295").refused(404, 100, "client_not_found");
    }

    @Test
    void theClusterIsThisNode() {
        Reply cluster = root.get("/cluster/metadata")
                .expect(200)
                .has("/nodes/0/role", "leader")
                .has("/nodes/0/status", "healthy")
                .hasMembers("/nodes/0/endpoints", "tcp", "quic", "http", "websocket");
        assertThat(cluster.text("/name")).isNotBlank();
        assertThat(cluster.text("/nodes/0/ip")).isNotBlank();
        assertThat(cluster.number("/nodes/0/endpoints/http")).isPositive();
    }

    @Test
    void streamsHaveOptionsUsersHaveNoneAndOtherScopesAreRefused() {
        assertThat(root.get("/options/stream").expect(200).json().isArray()).isTrue();
        root.get("/options/user").expect(200).has("", List.of());
        root.get("/options/planet").refused(400, 3, "invalid_command");
    }

    @Test
    void repliesToKnownCallersCarryTheViewAndReadsTakeAConsistency() {
        for (String path : List.of("/streams", "/streams/absent", "/stats")) {
            assertThat(root.get(path).header("Iggy-View")).as(path).isEqualTo("0");
        }
        assertThat(root.post("/streams", "{}").header("Iggy-View")).isEqualTo("0");
        assertThat(root.as(null).get("/streams").header("Iggy-View")).isEmpty();
        root.get("/streams?consistency=serializable").expect(200);
        root.get("/streams?consistency=linearizable").expect(200);
        for (String bad : List.of("", "eventual", "LINEARIZABLE")) {
            root.get("/streams?consistency=" + bad).refused(400).has("/field", "consistency");
        }
    }

    private Map<String, String> snapshot(String json) throws IOException {
        Reply reply = root.post("/snapshot", json).expect(200);
        assertThat(reply.header("Content-Type")).isEqualTo("application/zip");
        assertThat(reply.header("Content-Disposition"))
                .matches("attachment; filename=\"keptlog_snapshot_\\d{8}T\\d{6}Z\\.zip\"");
        var files = new LinkedHashMap<String, String>();
        try (var zip = new ZipInputStream(new ByteArrayInputStream(reply.body()))) {
            for (ZipEntry entry = zip.getNextEntry(); entry != null; entry = zip.getNextEntry()) {
                files.put(entry.getName(), new String(zip.readAllBytes(), StandardCharsets.UTF_8));
            }
        }
        return files;
    }

    @Test
    void aSnapshotHoldsWhatHelpsAndNoSecretAndNoMessage() throws IOException {
        String topic = root.newTopic(1);
        root.produce(topic, 0, "a message that stays inside");
        root.get(topic + "/messages/flush/0/true").expect(200);
        Map<String, String> files = snapshot("{'compression': 'Deflated', 'snapshot_types': ['All']}");
        assertThat(files)
                .containsOnlyKeys(
                        "settings.properties",
                        "server.log",
                        "recovery.txt",
                        "files.txt",
                        "processes.txt",
                        "threads.txt",
                        "memory.txt",
                        "stats.txt",
                        "test.txt");
        assertThat(files.get("settings.properties"))
                .contains("keptlog.root-password=(not shown)", "keptlog.retention-interval=1d");
        assertThat(files.get("files.txt")).contains("secret/jwt.key", ".log");
        assertThat(files.get("threads.txt")).contains("main");
        assertThat(files.get("processes.txt"))
                .contains(Long.toString(ProcessHandle.current().pid()));
        assertThat(files.get("server.log")).isNotBlank();
        assertThat(String.join("\n", files.values()))
                .doesNotContain("could not be made", "hash of " + Client.PASSWORD, "a message that stays inside")
                .doesNotContain("=" + Client.PASSWORD);
        assertThat(snapshot("{}")).hasSameSizeAs(files);
    }

    @ParameterizedTest
    @ValueSource(strings = {"Stored", "Deflated", "Bzip2", "Zstd", "Lzma", "Xz"})
    void everyCompressionOfIggyIsTaken(String compression) throws IOException {
        assertThat(snapshot("{'compression': '" + compression + "', 'snapshot_types': ['Test', 'ResourceUsage']}"))
                .containsOnlyKeys("test.txt", "memory.txt", "stats.txt");
    }

    @Test
    void oneSnapshotIsMadeAtATime() throws IOException {
        var controller = new AtomicReference<SnapshotController>();
        var all = new SnapshotController.SnapshotRequest(null, null);
        var meanwhile =
                new SnapshotService.Part(SnapshotService.Content.TEST, "test.txt", text -> assertThat(Refusal.expect(
                                        ErrorCode.SERVER_BUSY,
                                        () -> controller.get().takeSnapshot(all, new MockHttpServletResponse()))
                                .retryAfterSeconds())
                        .isPositive());
        controller.set(new SnapshotController(
                new SnapshotService(List.of(meanwhile)), InstantSource.system(), mock(AccessControl.class)));
        for (int i = 0; i < 2; i++) {
            var response = new MockHttpServletResponse();
            controller.get().takeSnapshot(all, response);
            assertThat(response.getContentAsByteArray()).isNotEmpty();
        }
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "{'compression': 'Stored', 'snapshot_types': []}",
                "{'compression': 'Rar', 'snapshot_types': ['All']}",
                "{'compression': 'Stored', 'snapshot_types': ['Everything']}",
                "{'compression': 1}",
                "{'compression': ''}",
                "{'types': ['Test']}"
            })
    void aSnapshotOfNothingOrOfSomethingUnknownIsRefused(String json) {
        root.post("/snapshot", json).refused(400);
    }
}
