// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.keptlog.cluster.dev.FreePorts;
import io.keptlog.system.harness.Background;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.PastedCommands;
import io.keptlog.system.harness.ServerProcess;
import io.keptlog.system.harness.Shell;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.web.server.LocalServerPort;
import tools.jackson.databind.JsonNode;

/** Other projects' programs send events, set up as docs/reference/senders.md shows. Only the port and the path of a log file differ. */
@ServerTest
@Tag("long")
class SendersTest {
    private static final Path DOCUMENT = Path.of("docs/reference/senders.md");
    private static final Path PYTHON = Path.of("target/senders/bin/python").toAbsolutePath();
    private static final Path SYSLOG_NG = Path.of("/usr/sbin/syslog-ng");
    private static final String SECRET = "whsec_" + Client.base64("the secret of the sender");

    @TempDir
    static Path directory;

    @Autowired
    Client root;

    @LocalServerPort
    int port;

    @BeforeAll
    static void makeTopicsInboxesAndAToken(@LocalServerPort int port) throws IOException {
        Shell.Outcome pasted = PastedCommands.run(
                "set -eu -o pipefail\n" + PastedCommands.of(DOCUMENT), directory, port, ServerProcess.ROOT);
        assertThat(pasted.exitCode()).as(pasted.output()).isZero();
        PastedCommands.requireShown(DOCUMENT, pasted.output());
    }

    @Test
    void syslogNgSendsEachLineOfABatchAsAnEvent() throws IOException {
        assumeTrue(
                Files.isExecutable(SYSLOG_NG)
                        && Shell.run(SYSLOG_NG.toString(), "--version").contains("http"),
                "skipped: the packages syslog-ng-core and syslog-ng-mod-http are not installed");
        List<String> messages =
                IntStream.range(0, 250).mapToObj(i -> "Zoë said \"" + i + "\"").toList();
        Path log = Files.writeString(
                directory.resolve("app.log"),
                messages.stream()
                        .map(text -> "Dec 26 10:00:00 web-1 shop[7]: " + text + "\n")
                        .collect(Collectors.joining()));
        Files.writeString(
                directory.resolve("syslog-ng.conf"),
                blocks("conf").getFirst().replace("/var/log/app.log", log.toString()));
        ProcessBuilder command = program(
                SYSLOG_NG.toString(),
                "--foreground",
                "--stderr",
                "--no-caps",
                "--cfgfile=" + directory.resolve("syslog-ng.conf"),
                "--persist-file=" + directory.resolve("syslog-ng.persist"),
                "--pidfile=" + directory.resolve("syslog-ng.pid"),
                "--control=" + directory.resolve("syslog-ng.ctl"));
        try (var sender = Background.start(command, directory.resolve("syslog-ng.out"))) {
            sender.await("all lines", () -> events("logs").size() >= messages.size());
        }
        List<JsonNode> events = events("logs");
        assertThat(events)
                .extracting(event -> event.at("/data/message").asString())
                .isEqualTo(messages);
        assertThat(events).allSatisfy(event -> assertThat(event.path("key")).isEqualTo(event.at("/data/host")));
    }

    @Test
    void alertmanagerSendsANotificationWithTheKeyOfItsGroup() throws IOException {
        assumeTrue(
                Shell.has("prometheus-alertmanager"), "skipped: the package prometheus-alertmanager is not installed");
        Files.writeString(directory.resolve("alertmanager.yml"), blocks("yaml").getFirst());
        String address = "127.0.0.1:" + FreePorts.next();
        ProcessBuilder command = program(
                "prometheus-alertmanager",
                "--config.file=alertmanager.yml",
                "--storage.path=alertmanager",
                "--web.listen-address=" + address,
                "--cluster.listen-address=");
        try (var sender = Background.start(command, directory.resolve("alertmanager.out"))) {
            var alertmanager = new Client("http://" + address).as(null);
            sender.await("Alertmanager", () -> alertmanager.get("/-/ready").status() == 200);
            alertmanager
                    .post("/api/v2/alerts", "[{'labels': {'alertname': 'DiskFull', 'host': 'web-1'}}]")
                    .expect(200);
            sender.await("a notification", () -> !events("alerts").isEmpty());
        }
        JsonNode event = events("alerts").getFirst();
        assertThat(event.at("/data/alerts/0/labels/host").asString()).isEqualTo("web-1");
        assertThat(event.path("key").asString()).isEqualTo("{}:{alertname=\"DiskFull\"}");
    }

    @Test
    void theCloudEventsSdkReadsWhatItSentInBothModes() throws IOException {
        python("to_binary_event", SECRET);
        assertThat(events("cloudevents"))
                .extracting(event -> event.path("content_type").asString() + " " + event.at("/data/order")
                        + event.at("/data/data/order"))
                .containsExactly("application/json 1039", "application/cloudevents+json 1039");
        assertThat(python("from_http_event", SECRET))
                .isEqualTo("com.example.order.paid Zoë {'order': 1039}\n".repeat(2));
    }

    @Test
    void aWebhookThatIsSentTwiceIsReadOnceWithItsSignature() throws IOException {
        assertThat(python("attempt", SECRET)).isEqualTo("201\n200\n");
        assertThat(python("compare_digest", SECRET)).isEqualTo("msg_1 verified\n");
        assertThat(python("compare_digest", "whsec_" + Client.base64("another secret")))
                .isEqualTo("msg_1 refused\n");
    }

    private List<JsonNode> events(String topic) {
        return root.get(Client.topic("inbox", topic) + "/events?limit=1000")
                .expect(200)
                .at("/events")
                .valueStream()
                .toList();
    }

    private List<String> blocks(String language) throws IOException {
        return Pattern.compile("```" + language + "\n(.*?)```", Pattern.DOTALL)
                .matcher(Files.readString(DOCUMENT))
                .results()
                .map(block -> block.group(1).replace("127.0.0.1:3000", "127.0.0.1:" + port))
                .toList();
    }

    /** Runs the program that contains this word, and returns what it has printed. */
    private String python(String word, String secret) throws IOException {
        assumeTrue(
                Files.isExecutable(PYTHON),
                "skipped: checks/senders-requirements.txt is not installed in target/senders; see .ci/run");
        String source = blocks("python").stream()
                .filter(block -> block.contains(word))
                .findFirst()
                .orElseThrow();
        Path file = Files.writeString(directory.resolve(word + ".py"), source);
        ProcessBuilder command = program(PYTHON.toString(), "-X", "utf8", file.toString());
        command.environment().put("WEBHOOK_SECRET", secret);
        Shell.Outcome outcome = Shell.tryRun(command);
        assertThat(outcome.exitCode()).as(outcome.output()).isZero();
        return outcome.output();
    }

    private static ProcessBuilder program(String... command) throws IOException {
        var program = new ProcessBuilder(command).directory(directory.toFile());
        program.environment().putAll(ServerProcess.ROOT);
        program.environment()
                .put(
                        "KEPTLOG_TOKEN",
                        Files.readString(directory.resolve("keptlog-token")).strip());
        program.environment().put("no_proxy", "127.0.0.1");
        return program;
    }
}
