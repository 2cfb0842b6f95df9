// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli;

import static org.assertj.core.api.Assertions.assertThat;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpsConfigurator;
import com.sun.net.httpserver.HttpsServer;
import io.keptlog.http.ServerTest;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.TestKeys;
import io.keptlog.system.harness.WorkGroup;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyStore;
import java.time.Duration;
import java.util.Base64;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.beans.factory.annotation.Autowired;

/** Secrets and certificates are replaced under a running command, which reaches the shared server through a proxy with TLS. */
@Tag("long")
@ServerTest
@Timeout(180)
class ReplacedFilesTest {
    private static final String PASSWORD = "a word";
    private static Authority oldAuthority;
    private static Authority newAuthority;

    @Autowired
    private Client root;

    @TempDir
    private Path directory;

    private final AtomicInteger refusals = new AtomicInteger();
    private final AtomicInteger reads = new AtomicInteger();
    private final CompletableFuture<CommandRun> run = new CompletableFuture<>();
    private volatile boolean wasIdle;
    private volatile boolean isShuttingDown;
    private HttpsServer proxy;
    private Thread command;
    private String name;
    private Client user;
    private WorkGroup group;
    private Path caFile;
    private Path secretFile;

    private record Authority(SSLContext server, String pem) {
        static Authority in(Path file) throws Exception {
            Path keys = TestKeys.create(file);
            char[] password = TestKeys.PASSWORD.toCharArray();
            var managers = KeyManagerFactory.getInstance(KeyManagerFactory.getDefaultAlgorithm());
            KeyStore store = KeyStore.getInstance(keys.toFile(), password);
            managers.init(store, password);
            SSLContext server = SSLContext.getInstance("TLS");
            server.init(managers.getKeyManagers(), null, null);
            String encoded = Base64.getMimeEncoder()
                    .encodeToString(store.getCertificate("mykey").getEncoded());
            return new Authority(server, "-----BEGIN CERTIFICATE-----\n" + encoded + "\n-----END CERTIFICATE-----\n");
        }
    }

    @BeforeAll
    static void makeKeys(@TempDir Path keys) throws Exception {
        oldAuthority = Authority.in(keys.resolve("old"));
        newAuthority = Authority.in(keys.resolve("new"));
    }

    @BeforeEach
    void setUp() throws IOException {
        group = WorkGroup.create(root, root.newTopic(1), "'lease': '5s'").fill("first");
        name = root.newUser("{'global': {'poll_messages': true, 'read_topics': true}}");
        user = root.as(name, PASSWORD);
        caFile = Files.writeString(directory.resolve("ca.pem"), oldAuthority.pem());
        secretFile = Files.writeString(directory.resolve("secret"), newToken("old"));
        listen(0, oldAuthority);
    }

    @AfterEach
    void stop() throws InterruptedException {
        command.interrupt();
        command.join(Duration.ofMinutes(1));
        proxy.stop(0);
    }

    private void listen(int port, Authority authority) throws IOException {
        proxy = HttpsServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), port), 0);
        proxy.setHttpsConfigurator(new HttpsConfigurator(authority.server()));
        proxy.setExecutor(Executors.newVirtualThreadPerTaskExecutor());
        proxy.createContext("/", this::forward);
        proxy.createContext("/hook", exchange -> {
            try (exchange) {
                exchange.getRequestBody().readAllBytes();
                exchange.sendResponseHeaders(204, -1);
            }
        });
        proxy.start();
    }

    private void forward(HttpExchange exchange) throws IOException {
        try (exchange) {
            String uri = exchange.getRequestURI().toString();
            if (isShuttingDown) {
                exchange.getRequestBody().readAllBytes();
                exchange.sendResponseHeaders(503, -1);
                refusals.incrementAndGet();
                return;
            }
            if (uri.contains("wait_only")) {
                wasIdle = true;
            }
            var reply = root.as(exchange.getRequestHeaders().getFirst("Authorization"))
                    .send(
                            exchange.getRequestMethod(),
                            uri,
                            exchange.getRequestBody().readAllBytes(),
                            "Content-Type",
                            Client.JSON,
                            "Accept",
                            Objects.requireNonNullElse(
                                    exchange.getRequestHeaders().getFirst("Accept"), "*/*"));
            byte[] body = reply.body();
            reply.headers().map().forEach((header, values) -> {
                if (header.matches("(?i)content-type|keptlog-.*")) {
                    exchange.getResponseHeaders().put(header, values);
                }
            });
            refusals.addAndGet(reply.status() == 401 ? 1 : 0);
            reads.addAndGet(uri.contains("/messages") ? 1 : 0);
            exchange.sendResponseHeaders(reply.status(), body.length == 0 ? -1 : body.length);
            exchange.getResponseBody().write(body);
        }
    }

    private void changeAuthority() throws IOException {
        proxy.stop(0);
        listen(proxy.getAddress().getPort(), newAuthority);
    }

    private String url() {
        return "https://127.0.0.1:" + proxy.getAddress().getPort();
    }

    private String newToken(String tokenName) {
        return user.post("/personal-access-tokens", "{'name': '" + tokenName + "'}")
                .text("/token");
    }

    private void start(String verb, String rest) {
        String line =
                "%s %s --url %s --ca-file %s %s".formatted(verb, CommandUser.names(group.topic()), url(), caFile, rest);
        command = Thread.ofPlatform().start(() -> run.complete(CommandRun.of(line)));
    }

    private void work(String rest) {
        start("work", "--group " + group.name() + " " + rest);
        awaitJobs();
        until(() -> wasIdle);
    }

    private void awaitJobs() {
        until(() -> group.get().at("/lag_messages").asInt() == 0);
        assertThat(run).isNotDone();
    }

    private void until(BooleanSupplier condition) {
        Awaitility.await().atMost(Duration.ofMinutes(1)).until(() -> run.isDone() || condition.getAsBoolean());
    }

    private void revokeTheToken() {
        user.delete("/personal-access-tokens/old").expect(204);
        group.fill("second");
        until(() -> refusals.get() >= 3);
    }

    @Test
    void aWorkerWaitsForItsNewToken() throws IOException {
        work("--token-file " + secretFile + " -- true");
        Files.delete(secretFile);
        revokeTheToken();
        Files.writeString(secretFile, newToken("new"));
        awaitJobs();
    }

    @Test
    void aWorkerReadsItsNewPassword() throws IOException {
        Files.writeString(secretFile, PASSWORD);
        work("--username " + name + " --password-file " + secretFile + " -- true");
        Files.writeString(secretFile, "another-password");
        user.put(
                        "/users/" + name + "/password",
                        "{'current_password': '" + PASSWORD + "', 'new_password': 'another-password'}")
                .expect(204);
        group.fill("second");
        awaitJobs();
    }

    @Test
    void aRefusalThatLastsKeepsItsExitCode() {
        work("--token-file " + secretFile + " --retry-for 1s -- true");
        revokeTheToken();
        assertThat(run.join().exitCode()).as(run.join().err()).isOne();
    }

    @ParameterizedTest
    @ValueSource(strings = {"tail --from first", "consume --consumer reader"})
    void aFollowerWaitsForItsNewToken(String verb) throws IOException {
        start(verb, "--token-file " + secretFile + " --follow --count 2");
        until(() -> reads.get() > 0);
        revokeTheToken();
        Files.writeString(secretFile, newToken("new"));
        assertThat(run.join().exitCode()).as(run.join().err()).isZero();
        assertThat(run.join().out()).contains("second");
    }

    @Test
    void aWorkerTrustsTheNewAuthorityOfItsServerAndItsEndpoint() throws IOException {
        Path signing = Files.writeString(directory.resolve("signing"), "whsec_" + "A".repeat(32));
        work("--token-file %s --post-to %s/hook --post-ca-file %s --secret-file %s"
                .formatted(secretFile, url(), caFile, signing));
        changeAuthority();
        Files.writeString(caFile, newAuthority.pem());
        group.fill("second");
        awaitJobs();
    }

    @Test
    void aWorkerBlamesTheCertificateAndNotTheRestartBeforeIt() throws IOException {
        work("--token-file " + secretFile + " --retry-for 10s -- true");
        isShuttingDown = true;
        group.fill("second");
        until(() -> refusals.get() >= 2);
        changeAuthority();
        assertThat(run.join().exitCode()).isEqualTo(2);
        assertThat(run.join().err()).containsPattern("(?s:503.*)not signed by a trusted CA.*--ca-file.*Gave up");
    }
}
