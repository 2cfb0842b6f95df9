// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.keptlog.Keptlog;
import io.keptlog.archive.format.ArchiveMarker;
import io.keptlog.archive.restore.RestoreRequest;
import io.keptlog.archive.store.ArchiveUrl;
import io.keptlog.archive.store.ObjectStore;
import io.keptlog.cluster.LocalCluster;
import io.keptlog.storage.file.PortableFiles;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.Reply;
import io.keptlog.system.harness.WorkGroup;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.awaitility.core.ThrowingRunnable;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.springframework.boot.web.server.servlet.context.ServletWebServerApplicationContext;
import org.springframework.context.ConfigurableApplicationContext;

/** What users see of a cluster's archive, through brokers whose settings differ. */
@Tag("long")
class BrokerArchiveTest {
    private static final Duration PATIENCE = Duration.ofMinutes(2);

    @TempDir
    Path directory;

    private LocalCluster cluster;
    private final Map<String, ConfigurableApplicationContext> servers = new HashMap<>();

    private Client start(String name, String... settings) {
        var arguments = new ArrayList<>(List.of(
                "--server.port=0",
                "--server.address=127.0.0.1",
                "--keptlog.root-username=" + Client.USERNAME,
                "--keptlog.root-password=" + Client.PASSWORD,
                "--keptlog.retention-interval=200ms"));
        arguments.addAll(List.of(settings));
        var server = Keptlog.application().run(arguments.toArray(String[]::new));
        servers.put(name, server);
        return new Client("http://127.0.0.1:"
                + ((ServletWebServerApplicationContext) server).getWebServer().getPort());
    }

    private Client broker(String name, @Nullable Path archive) {
        var settings = new ArrayList<>(List.of(
                "--keptlog.cluster.metadata-uri=" + cluster.metadataUri(),
                "--keptlog.cluster.session-timeout=20s",
                "--keptlog.write-timeout=12s",
                "--keptlog.archive.interval=200ms",
                "--keptlog.archive.write-timeout=50s",
                "--keptlog.cluster.broker-name=" + name));
        if (archive != null) {
            settings.add("--keptlog.archive.url=" + archive.toUri());
        }
        Client broker = start(name, settings.toArray(String[]::new));
        LocalCluster.awaitSyncedBookies(broker, 2);
        return broker;
    }

    private Path archive(String name) throws IOException {
        Path path = Files.createDirectory(directory.resolve(name));
        try (ObjectStore store = ArchiveUrl.parse(path.toUri().toString()).open()) {
            assertThat(ArchiveMarker.init(store)).isTrue();
        }
        return path;
    }

    @AfterEach
    void stop() {
        servers.values().forEach(ConfigurableApplicationContext::close);
        cluster.close();
    }

    private static void sendArchived(Client broker, String topic, int partition, String text) {
        Reply reply = broker.send(
                        "POST",
                        topic + "/messages",
                        Client.batch(partition, text),
                        "Content-Type",
                        Client.JSON,
                        "Keptlog-Durability",
                        "archived")
                .expect(201);
        assertThat(reply.number("/confirmations/0/archived_end_offset"))
                .isEqualTo(reply.number("/confirmations/0/end_offset"));
    }

    private static void eventually(ThrowingRunnable assertion) {
        await().atMost(PATIENCE).untilAsserted(assertion);
    }

    @Test
    void everyBrokerKeepsThePromisesWhicheverArchivesAndTheArchiveRestoresOntoOneNode() throws Exception {
        cluster = new LocalCluster(directory, 2);
        Path archive = archive("archive");
        Client one = broker("one", archive);
        one.post("/streams", "{'name': 's', 'options': {'ensemble_size': '2'}}").expect(200);
        one.createTopic("s", "jobs", 4, "persisted");
        one.createTopic("s", "dead", 1, "persisted");
        String jobs = Client.topic("s", "jobs");
        sendArchived(one, jobs, 0, "a");

        Client without = broker("without", null);
        Path other = archive("other");
        Client astray = broker("astray", other);
        sendArchived(without, jobs, 0, "b");
        sendArchived(astray, jobs, 0, "c");
        WorkGroup group = WorkGroup.create(without, jobs, "'dead_letter_topic': 'dead'");
        group.say(group.claim("partition_id=0&wait=60s"), "ack", "").expect(200);
        group.say(group.claim("partition_id=0&wait=60s"), "release", "{'outcome': 'reject'}")
                .expect(200);
        eventually(() -> {
            group.get().has("/dead_letters", 1);
            Reply explained = without.get(jobs + "/durability")
                    .has("/archive/state", "running")
                    .has("/archive/protects", true);
            explained
                    .has("/partitions/0/archived_end_offset", 3)
                    .has("/failures/4/failure", "cluster_loss")
                    .has("/failures/4/at_risk/messages", 0);
            assertThat(explained.text("/archive/problems/0")).contains("has no keptlog.archive.url", "named one");
            assertThat(astray.get("/durability").text("/archive/problems/0")).contains("is not the cluster's archive");
        });

        // Nobody can archive now, and these two must neither delete nor go elsewhere.
        servers.remove("one").close();
        without.createTopic("s", "short", 1, "persisted", "message_expiry", "1s");
        String expiring = Client.topic("s", "short");
        without.produce(expiring, 0, "kept");
        eventually(() -> assertThat(without.get(expiring + "/durability").number("/failures/4/at_risk/age_millis"))
                .isGreaterThan(5_000));
        assertThat(without.readAll(expiring, 0)).containsExactly("kept");
        assertThat(other.resolve("commits")).isEmptyDirectory();
        servers.remove("astray").close();

        Client two = broker("two", archive);
        sendArchived(without, jobs, 1, "d");
        eventually(() -> without.poll(expiring, "kind=first").has("/count", 0));

        Path away = Files.move(archive, directory.resolve("away"));
        two.produce(jobs, 2, "e");
        eventually(() -> assertThat(without.get("/actuator/prometheus").text())
                .containsPattern("keptlog_archive_failing\\S* 1.0")
                .containsPattern("keptlog_archive_behind_messages\\S* 1.0"));
        without.get("/actuator/health").has("/components/archive/status", "DOWN");
        Files.move(away, archive);
        sendArchived(two, jobs, 3, "f");
        eventually(() -> two.get("/durability").has("/archive/state", "running"));

        // The broker that archived last turns the archive off.
        servers.remove("two").close();
        broker("two", null);
        eventually(() -> without.get("/actuator/health").has("/components/archive/details/state", "none"));

        Path data = directory.resolve("node");
        try (ObjectStore store = ArchiveUrl.parse(archive.toUri().toString()).open()) {
            assertThat(Machine.restore(store, new PortableFiles(), RestoreRequest.everything(data))
                            .missing())
                    .hasSize(1);
        }
        Client node = start("node", "--keptlog.data-dir=" + data);
        assertThat(IntStream.range(0, 4).mapToObj(partition -> node.readAll(jobs, partition)))
                .containsExactly(List.of("a", "b", "c"), List.of("d"), List.of("e"), List.of("f"));
        node.get(Client.topic("s", "dead") + "/events").has("/events/0/text", "b");
        group.as(node).get().has("/dead_letters", 1).has("/lag_messages", 4);
        node.get("/streams/s").expect(200);
    }
}
