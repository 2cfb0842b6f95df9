// SPDX-License-Identifier: Apache-2.0
package io.keptlog.system.browser;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.PartitionFiles;
import io.keptlog.system.harness.ServerProcess;
import io.keptlog.system.harness.Shell;
import io.keptlog.system.harness.TestIssuer;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.parallel.ResourceLock;

/** A server, a browser, and a stranger before each test. Skipped where there is no Chromium. */
@Tag("long")
@ResourceLock("browser")
abstract class ConsoleFixture {
    /** An issuer of the shared server, which the login page does not offer. */
    static final String ISSUER = "company";

    /** The stream with the torn tail, which is the only one that outlasts a test class. */
    private static final String SEEDED = "seeded";

    static ServerProcess server;
    static Browser browser;
    static Client client;

    /** One server and one browser for all of these tests; they end with this JVM. The last start has cut a torn tail, so there is a report. */
    @BeforeAll
    static void start() throws IOException {
        Browser.requireChromium();
        if (server != null) {
            return;
        }
        Path data = Files.createTempDirectory("keptlog-console");
        try (ServerProcess before = ServerProcess.start(data, "--keptlog.flush-age=1h")) {
            before.client().createStream(SEEDED);
            before.client().createTopic(SEEDED, "torn", 1, "replicated");
            before.client().produce(Client.topic(SEEDED, "torn"), 0, "kept");
            before.client().produce(Client.topic(SEEDED, "torn"), 0, "torn off");
            before.kill();
        }
        Path segment = new PartitionFiles(data, 0, 0, 0).newestSegment();
        long cut = PartitionFiles.frames(segment).getLast().position() + 40;
        PartitionFiles.damage(segment, file -> file.setLength(cut));
        var issuer = new TestIssuer();
        String setting = "--keptlog.issuers." + ISSUER;
        server = ServerProcess.start(
                data,
                setting + ".url=" + issuer.url(),
                setting + ".audience=keptlog",
                "--keptlog.retention-interval=1s");
        client = server.client();
        browser = Browser.open(server.port());
        Runtime.getRuntime().addShutdownHook(new Thread(() -> {
            browser.close();
            server.close();
            issuer.close();
            Shell.run("rm", "-r", data.toString());
        }));
    }

    /**
     * Which classes share a JVM differs from run to run. So each class deletes its streams, whose names and findings
     * could disturb a later class, and leaves the page, which would keep refreshing itself.
     */
    @AfterAll
    static void cleanUp() {
        if (browser == null) {
            return;
        }
        browser.openAsAStranger();
        for (var stream : client.get("/streams").json()) {
            if (!stream.path("name").asString().equals(SEEDED)) {
                client.delete("/streams/" + stream.path("id").asLong()).expect(204);
            }
        }
    }

    @BeforeEach
    void aStranger() {
        browser.system("light");
        browser.window(1280, 900);
        browser.openAsAStranger();
        browser.complaints();
    }

    /** Statuses that a test provokes are complained about as well; a broken policy or script never is. */
    @AfterEach
    void nothingIsBlockedAndNothingFails() {
        assertThat(browser.complaints())
                .filteredOn(c -> !c.contains("Failed to load resource: the server responded with a status of 4"))
                .isEmpty();
    }

    void logIn() {
        browser.logIn(Client.USERNAME, Client.PASSWORD);
        browser.find("h1", "Overview");
    }

    /** The path of a new topic with messages, below / and below #/. */
    String topicWith(String name, int messages) {
        if (client.get("/streams/" + name).status() == 404) {
            client.createStream(name);
        }
        long stream = client.get("/streams/" + name).number("/id");
        long topic = client.createTopic(name, name, 2, "persisted").path("id").asLong();
        String path = "/streams/" + stream + "/topics/" + topic;
        for (int i = 0; i < messages; i++) {
            client.produce(path, 0, "message " + i);
        }
        return path;
    }

    static List<String> pages(String topic) {
        return List.of(
                "/",
                "/streams",
                topic.replaceAll("/topics.*", ""),
                topic,
                topic + "/produce",
                topic + "/inboxes",
                topic + "/schedules",
                topic + "/consumers",
                topic + "/durability",
                topic + "/settings",
                topic + "/replication",
                "/jobs?id=nothing",
                "/schedules",
                "/server",
                "/recovery",
                "/archive",
                "/users",
                "/users/0",
                "/tokens",
                "/access-keys",
                "/nowhere");
    }
}
