// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.Keptlog;
import io.keptlog.archive.format.ArchiveMarker;
import io.keptlog.archive.store.ArchiveUrl;
import io.keptlog.archive.store.ObjectStore;
import io.keptlog.cluster.LocalCluster;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.PartitionRef;
import io.keptlog.service.archive.ArchiveService;
import io.keptlog.storage.Archive;
import io.keptlog.system.harness.Await;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.Reply;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.springframework.boot.web.server.servlet.context.ServletWebServerApplicationContext;
import org.springframework.context.ConfigurableApplicationContext;

/** One topic is written much faster than the archive can take it, and another one has {@code archived} writes. */
@Tag("long")
class BusyTopicTest {
    private static final Duration PATIENCE = Duration.ofMinutes(1);

    @TempDir
    Path directory;

    @Test
    void onOneNodeTheBusyTopicWaitsAndTheQuietOneIsArchivedInTime() throws Exception {
        try (var node = start(archive(), "--keptlog.data-dir=" + directory.resolve("data"))) {
            Client client = client(node);
            client.createStream("s");
            writeBoth(client, node);
        }
    }

    @Test
    void aSenderThatNeverRetriesIsSlowedDownButNotRefused() throws Exception {
        try (var node = start(archive(), "--keptlog.data-dir=" + directory.resolve("data"))) {
            Client client = client(node);
            client.createStream("s");
            client.createTopic("s", "quiet", 1, "persisted");
            client.createTopic("s", "busy", 1, "replicated");
            Await.until("the archive runs", PATIENCE, () -> sendArchived(client).status() == 201);
            var random = new Random(1);
            // The upload of one takes longer than a write may.
            byte[] noise = new byte[1_900_000];
            for (int i = 0; i < 4; i++) {
                random.nextBytes(noise);
                client.send("POST", Client.topic("s", "busy") + "/events", noise, "Content-Type", Client.BYTES)
                        .expect(201);
            }
            assertThat(client.get(Client.topic("s", "busy")).number("/messages_count"))
                    .isEqualTo(4);
        }
    }

    @Test
    void theBusyTopicAlsoWaitsAtABrokerThatDoesNotArchive() throws Exception {
        try (var cluster = new LocalCluster(directory, 2)) {
            String uri = "--keptlog.cluster.metadata-uri=" + cluster.metadataUri();
            try (var one = start(uri, "--keptlog.cluster.broker-name=one", archive());
                    var two = start(uri, "--keptlog.cluster.broker-name=two")) {
                LocalCluster.awaitSyncedBookies(client(one), 2);
                LocalCluster.awaitSyncedBookies(client(two), 2);
                client(one)
                        .post("/streams", "{'name': 's', 'options': {'ensemble_size': '2'}}")
                        .expect(200);
                writeBoth(client(one), two);
            }
        }
    }

    private static void writeBoth(Client quiet, ConfigurableApplicationContext busyServer) throws Exception {
        Client busy = client(busyServer);
        quiet.createTopic("s", "quiet", 1, "persisted");
        quiet.createTopic("s", "busy", 2, "persisted");
        Await.until("the archive runs", PATIENCE, () -> sendArchived(quiet).status() == 201);
        // Until its next heartbeat, a broker can take more than the archive uploads in time.
        Await.until("the budget applies", PATIENCE, () -> hasBudget(busyServer));

        var done = new AtomicBoolean();
        var stored = new AtomicInteger();
        var flood = CompletableFuture.runAsync(
                () -> {
                    var random = new Random(1);
                    byte[] noise = new byte[64 << 10];
                    // The limit spares the disk if nothing slows this writer down.
                    while (!done.get() && stored.get() < 1_000) {
                        random.nextBytes(noise);
                        Reply reply = busy.send(
                                        "POST",
                                        Client.topic("s", "busy") + "/events",
                                        noise,
                                        "Content-Type",
                                        Client.BYTES)
                                .expect(201, 503);
                        stored.addAndGet(reply.status() == 201 ? 1 : 0);
                    }
                },
                task -> Thread.ofVirtual().start(task));
        try {
            for (int i = 0; i < 5; i++) {
                int before = stored.get();
                Reply archived = sendArchived(quiet);
                assertThat(archived.status())
                        .as(() -> archived.text() + " after " + stored + " busy messages: "
                                + quiet.get("/archive").text())
                        .isEqualTo(201);
                Await.until("the busy topic gets on", PATIENCE, () -> flood.isDone() || stored.get() > before);
            }
        } finally {
            done.set(true);
            flood.get(PATIENCE.toSeconds(), TimeUnit.SECONDS);
        }
        assertThat(quiet.get(Client.topic("s", "busy")).number("/messages_count"))
                .isEqualTo(stored.get());
    }

    private static boolean hasBudget(ConfigurableApplicationContext server) {
        return !Archive.Admission.FREE.equals(
                server.getBean(ArchiveService.class).admit(new PartitionRef(0, 0, 0), 0, Deadline.inMillis(0)));
    }

    private static Reply sendArchived(Client client) {
        return client.send(
                "POST",
                Client.topic("s", "quiet") + "/events",
                "order",
                "Content-Type",
                "text/plain",
                "Keptlog-Durability",
                "archived");
    }

    private String archive() throws IOException {
        String url = directory.resolve("archive").toUri().toString();
        try (ObjectStore store = ArchiveUrl.parse(url).open()) {
            assertThat(ArchiveMarker.init(store)).isTrue();
        }
        return "--keptlog.archive.url=" + url;
    }

    private static ConfigurableApplicationContext start(String... settings) {
        var arguments = new ArrayList<>(List.of(
                "--server.port=0",
                "--server.address=127.0.0.1",
                "--keptlog.root-username=" + Client.USERNAME,
                "--keptlog.root-password=" + Client.PASSWORD,
                "--keptlog.archive.rate=200KB",
                "--keptlog.archive.interval=1h",
                "--keptlog.archive.write-timeout=15s"));
        arguments.addAll(List.of(settings));
        return Keptlog.application().run(arguments.toArray(String[]::new));
    }

    private static Client client(ConfigurableApplicationContext server) {
        return new Client("http://127.0.0.1:"
                + ((ServletWebServerApplicationContext) server).getWebServer().getPort());
    }
}
