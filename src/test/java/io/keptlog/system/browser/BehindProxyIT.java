// SPDX-License-Identifier: Apache-2.0
package io.keptlog.system.browser;

import static org.assertj.core.api.Assertions.assertThat;

import com.sun.net.httpserver.HttpServer;
import io.keptlog.cluster.dev.FreePorts;
import io.keptlog.http.read.PollHandler;
import io.keptlog.system.harness.Await;
import io.keptlog.system.harness.Background;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.Nginx;
import io.keptlog.system.harness.RawSocket;
import io.keptlog.system.harness.Reply;
import io.keptlog.system.harness.ServerProcess;
import io.keptlog.system.harness.Shell;
import io.keptlog.system.harness.SqsClient;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.ResourceLock;
import tools.jackson.databind.json.JsonMapper;

/**
 * Runs docs/proxy.md with a real nginx. The longest wait passes while the other tests run. Classes run in alphabetical order, and this one mostly
 * waits, so its name must not be among the last.
 */
@Tag("long")
@ResourceLock("browser")
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
class BehindProxyIT {
    private static final String TRUSTED = "--keptlog.trusted-proxies=127.0.0.1";
    private static final Duration DEADLINE = Duration.ofMinutes(2);
    private static final int CURSOR_MAX_CHARS = 8000;

    @TempDir
    static Path directory;

    private static ServerProcess server;
    private static Nginx nginx;
    private static Client client;
    private static CompletableFuture<Reply> longestWait;

    @BeforeAll
    static void start() throws IOException {
        Nginx.requireInstalled();
        server = ServerProcess.start(directory.resolve("data"), TRUSTED);
        nginx = new Nginx(directory.resolve("nginx"), server.port(), UnaryOperator.identity());
        client = new Client(nginx.url());
        String poll = client.newTopic(1) + "/messages?wait=" + PollHandler.POLL_WAIT_MAX_SECONDS + "s";
        longestWait = CompletableFuture.supplyAsync(() -> client.get(poll), Thread::startVirtualThread);
    }

    @AfterAll
    static void stop() {
        if (nginx != null) {
            nginx.close();
        }
        if (server != null) {
            server.close();
        }
    }

    @Test
    @Order(Integer.MAX_VALUE)
    void theLongestWaitEndsWithTheServersReply() {
        assertThat(longestWait.join().expect(200).payloads()).isEmpty();
    }

    @Test
    void secretUrlsWorkAsTheyAreHandedOutAndReachNoLog() throws IOException {
        String topic = nginx.tlsUrl() + client.newTopic(1);
        String inbox = createUrl(nginx, topic + "/inboxes", "{\"name\": \"hook\"}");
        String link = createUrl(nginx, topic + "/read-links", "{}");
        assertThat(List.of(inbox, link)).allMatch(url -> url.startsWith(nginx.tlsUrl() + "/"));

        curl(nginx, inbox, "--json", "{\"paid\": 42}");
        assertThat(curl(nginx, link + "?from=first")).contains("\"paid\"");

        // As careless senders write it. The last one is too long for nginx, which refuses it before it has chosen a
        // location.
        String secret = secretOf(inbox);
        for (String path : List.of(
                "//inboxes/kpin_" + secret,
                "/inboxes/kpin%5F" + secret,
                "/inbox/kpin_" + secret,
                "/inboxes/kpin_" + secret + "?" + "x".repeat(20_000))) {
            RawSocket.get(nginx.port(), path);
        }
        Await.until("the last request is logged", DEADLINE, () -> nginx.logs().contains(" 414 "));
        assertThat(nginx.logs())
                .contains("POST /inboxes/kpin_***", "GET /read-links/kprl_***")
                .doesNotContain(secret, secretOf(link));
    }

    @Test
    void theServerKeepsAnIdleConnectionForAsLongAsTheGuideSays() throws IOException {
        // This client asks for keep-alive, so the server names its timeout.
        var ping = URI.create("http://127.0.0.1:" + server.port() + "/ping")
                .toURL()
                .openConnection();
        int seconds = Integer.parseInt(ping.getHeaderField("Keep-Alive").replace("timeout=", ""));
        assertThat(seconds).isGreaterThan(2 * PollHandler.POLL_WAIT_MAX_SECONDS);
        assertThat(Files.readString(Path.of("docs/proxy.md"))).contains("within " + seconds + " s");
    }

    @Test
    void theErrorLogHasNoSecretWhenTheServerIsDown() throws IOException {
        String secret = "s".repeat(40);
        try (var alone = new Nginx(directory.resolve("alone"), FreePorts.next(), UnaryOperator.identity())) {
            for (String path : List.of("/inboxes/kpin_" + secret, "/read-links/kprl_" + secret, "/streams")) {
                new Client(alone.url()).get(path).expect(502);
            }
            assertThat(alone.logs()).contains("Connection refused").doesNotContain(secret);
        }
    }

    @Test
    void anEventStreamIsNotHeldBack() throws IOException {
        String topic = client.newTopic(1);
        String link = client.post(topic + "/read-links", "{}").expect(200).text("/url");
        var follow = new ProcessBuilder("curl", "-sSN", "--noproxy", "*", "-H", "Accept: text/event-stream", link);
        try (var stream = Background.start(follow, directory.resolve("stream"))) {
            stream.await("the first cursor", () -> stream.output().contains("cursor"));
            client.produce(topic, 0, "at once");
            stream.await("the event", () -> stream.output().contains("at once"));
        }
    }

    @Test
    void theCursorOfTheLargestTopicPassesAndSoDoesTheLongestOneInARequest() {
        String stream = "s".repeat(255);
        client.createStream(stream);
        client.createTopic(stream, stream, 256, "replicated");
        String topic = Client.topic(stream, stream);
        for (int partition = 0; partition < 256; partition++) {
            client.produce(topic, partition, "one");
        }
        String events = topic + "/events?";
        Reply first = client.get(events + "limit=1000", "Accept", Client.NDJSON).expect(200);
        String cursor = first.header("Keptlog-Cursor");
        client.get(events + "cursor=" + cursor, "Accept", Client.NDJSON).expect(200);
        assertThat(client.get(events + "cursor=" + "A".repeat(CURSOR_MAX_CHARS))
                        .expect(400)
                        .code())
                .isEqualTo("invalid_cursor");
    }

    /** A real cursor of this length needs very large offsets, so another server sends this one. */
    @Test
    void theLongestCursorPassesInAReply() throws IOException {
        String cursor = "A".repeat(CURSOR_MAX_CHARS);
        HttpServer other = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
        other.createContext("/", exchange -> {
            try (exchange) {
                exchange.getResponseHeaders().set("Keptlog-Cursor", cursor);
                exchange.sendResponseHeaders(200, -1);
            }
        });
        other.start();
        try (var proxy =
                new Nginx(directory.resolve("cursor"), other.getAddress().getPort(), UnaryOperator.identity())) {
            assertThat(new Client(proxy.url()).get("/").expect(200).header("Keptlog-Cursor"))
                    .isEqualTo(cursor);
        } finally {
            other.stop(0);
        }
    }

    @Test
    void anSqsRequestKeepsItsSignature() {
        SqsClient sqs = SqsClient.of(nginx.url(), client, client.newStream());
        sqs.create("jobs", "").expect(200).has("/QueueUrl", sqs.url("jobs"));
        sqs.on("jobs", "SendMessage", "'MessageBody': 'signed'").expect(200);
        sqs.on("jobs", "ReceiveMessage", "'WaitTimeSeconds': 20").expect(200).has("/Messages/0/Body", "signed");
    }

    @Test
    void aSlashInANameAndALargeBodyArrive() {
        client.createStream("a/b");
        client.createTopic("a%2Fb", "large", 1, "replicated");
        byte[] lines = ("x".repeat(999) + "\n").repeat(3000).getBytes(StandardCharsets.UTF_8);
        client.ndjson(Client.topic("a%2Fb", "large"), 0, lines).expect(201);
        assertThat(client.readAll(Client.topic("a%2Fb", "large"), 0)).hasSize(3000);
    }

    @Test
    void theConsoleAndSecretUrlsWorkBelowAPrefix() throws IOException {
        Browser.requireChromium();
        try (var below = ServerProcess.launch(
                        directory.resolve("below"), TRUSTED, "--server.servlet.context-path=/log");
                var proxy = new Nginx(
                        directory.resolve("prefix"),
                        below.awaitPort().port(),
                        block -> block.replace("location / ", "location /log/ "));
                Browser browser = Browser.open(proxy.port())) {
            var root = new Client(proxy.url() + "/log");
            Await.until(
                    "it is ready",
                    DEADLINE,
                    () -> root.get("/actuator/health/readiness").status() == 200);
            String topic = root.newTopic(1);
            String inbox = createUrl(proxy, proxy.tlsUrl() + "/log" + topic + "/inboxes", "{\"name\": \"hook\"}");
            assertThat(inbox).startsWith(proxy.tlsUrl() + "/log/inboxes/");
            curl(proxy, inbox, "--json", "{\"paid\": 42}");

            browser.address("log/");
            browser.logIn(Client.USERNAME, Client.PASSWORD);
            browser.find("h1", "Overview");
            browser.page(topic);
            browser.awaitText("main", "paid");
            assertThat(browser.complaints()).isEmpty();
            assertThat(proxy.logs()).contains("/log/inboxes/kpin_***").doesNotContain(secretOf(inbox));
        }
    }

    /** A client cannot choose the host or the port with headers of its own. */
    private static String createUrl(Nginx proxy, String url, String body) {
        String reply = curl(
                proxy,
                url,
                "--user",
                Client.USERNAME + ":" + Client.PASSWORD,
                "-H",
                "X-Forwarded-Host: other.example",
                "--json",
                body);
        return JsonMapper.shared().readTree(reply).path("url").asString();
    }

    private static String curl(Nginx proxy, String... arguments) {
        var command = new ArrayList<>(List.of("curl", "-sS", "--fail-with-body", "--noproxy", "*"));
        command.addAll(List.of("--cacert", proxy.certificate().toString()));
        command.addAll(List.of(arguments));
        return Shell.run(command.toArray(String[]::new));
    }

    private static String secretOf(String url) {
        return url.replaceFirst(".*?/kp(in|rl)_", "");
    }
}
