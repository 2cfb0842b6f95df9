// SPDX-License-Identifier: Apache-2.0
package io.keptlog.system.browser;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.sun.net.httpserver.HttpServer;
import io.keptlog.cluster.dev.FreePorts;
import io.keptlog.system.harness.Await;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.ServerProcess;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Supplier;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.ResourceLock;
import org.openqa.selenium.WebElement;

/** The page of docs/live.md, on a site of its own, shows what a webhook sends to an inbox. */
@Tag("long")
@ResourceLock("browser")
class LivePageIT {
    private static final String TOPIC = Client.topic("shop", "hooks");

    @TempDir
    Path directory;

    private final int port = FreePorts.next();
    private final Client root = new Client("http://127.0.0.1:" + port);
    private final AtomicInteger links = new AtomicInteger();

    LivePageIT() throws IOException {}

    @Test
    void aWebhookThatIsSentTwiceAppearsOnceAlsoAfterALinkHasExpiredAndAfterARestart() throws IOException {
        Browser.requireChromium();
        String page = Pattern.compile("```html\n(.*?)```", Pattern.DOTALL)
                .matcher(Files.readString(Path.of("docs/live.md")))
                .results()
                .findFirst()
                .orElseThrow()
                .group(1);
        HttpServer site = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
        serve(site, "/", "text/html", () -> page);
        serve(
                site,
                "/link",
                Client.JSON,
                () -> root.post(TOPIC + "/read-links", "{'expiry': '%s'}", links.getAndIncrement() == 0 ? "3s" : "1h")
                        .text());
        site.start();
        var logs = new StringBuilder();
        try (Browser browser = Browser.open(site.getAddress().getPort())) {
            URI inbox;
            try (ServerProcess server = start()) {
                root.createStream("shop");
                root.createTopic("shop", "hooks", 1, "persisted");
                inbox = URI.create(root.post(TOPIC + "/inboxes", "{'name': 'shop', 'id_from': '/id'}")
                        .text("/url"));
                browser.address("");
                sendTwice(inbox, 1);
                browser.awaitText("ul", "\"id\":1");
                Await.until("a second link", Duration.ofSeconds(60), () -> links.get() > 1);
                sendTwice(inbox, 2);
                browser.awaitText("ul", "\"id\":2");
                server.stop(Duration.ofSeconds(60));
                logs.append(server.log());
            }
            try (ServerProcess server = start()) {
                webhook(inbox, 2, 3, 200);
                sendTwice(inbox, 3);
                browser.awaitText("ul", "\"id\":3");
                assertThat(root.get(TOPIC + "/events").at("/events")).hasSize(3);
                root.as(null).get(inbox.getPath() + "x").refused(401);
                root.delete(TOPIC + inbox.getPath()).refused(404);
                server.stop(Duration.ofSeconds(60));
                logs.append(server.log());
            }
            assertThat(browser.all("li"))
                    .map(WebElement::getText)
                    .containsExactly("{\"id\":1,\"try\":1}", "{\"id\":2,\"try\":1}", "{\"id\":3,\"try\":1}");
        } finally {
            site.stop(0);
        }
        try (Stream<Path> files = Files.list(directory.resolve("access"))) {
            for (Path file : files.toList()) {
                logs.append(Files.readString(file));
            }
        }
        assertThat(logs)
                .contains("\"path\":\"/inboxes/kpin_***\"", "\"path\":\"/read-links/kprl_***\"", "(inbox)")
                .doesNotContainPattern("kp(in|rl)_[^*]");
    }

    private ServerProcess start() {
        return ServerProcess.start(
                directory.resolve("data"),
                "--server.port=" + port,
                "--keptlog.write-timeout=30s",
                "--keptlog.access-log=" + directory.resolve("access"));
    }

    private static void sendTwice(URI inbox, int id) {
        webhook(inbox, id, 1, 201);
        webhook(inbox, id, 2, 200);
    }

    private static void webhook(URI inbox, int id, int attempt, int status) {
        new Client(inbox.getScheme() + "://" + inbox.getAuthority())
                .as(null)
                .post(inbox.getPath() + "?attempt=" + attempt, "{'id': " + id + ", 'try': " + attempt + "}")
                .expect(status);
    }

    private static void serve(HttpServer site, String path, String type, Supplier<String> body) {
        site.createContext(path, exchange -> {
            try (exchange) {
                byte[] bytes = body.get().getBytes(UTF_8);
                exchange.getResponseHeaders().set("Content-Type", type);
                exchange.sendResponseHeaders(200, bytes.length);
                exchange.getResponseBody().write(bytes);
            }
        });
    }
}
