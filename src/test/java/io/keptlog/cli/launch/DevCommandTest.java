// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.launch;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.keptlog.Keptlog;
import io.keptlog.domain.DevelopmentMode;
import io.keptlog.lifecycle.DevelopmentServer;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.RawSocket;
import io.keptlog.system.harness.SnsClient;
import io.keptlog.system.harness.SqsClient;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.springframework.boot.SpringApplication;
import org.springframework.context.ConfigurableApplicationContext;

/** PackagedCommandsIT starts the command itself, among the variables of an ordinary server. */
class DevCommandTest {
    @TempDir
    static Path home;

    private static ConfigurableApplicationContext server;
    private static int port;
    private static String url;
    private static Client anybody;

    @BeforeAll
    static void start(@TempDir Path files) throws IOException {
        Path file = Files.writeString(
                files.resolve("file"), "streams: {shop: {account_id: '123456789012', queues: {mails: }}}");
        SpringApplication application = Keptlog.application();
        new DevelopmentServer(new DevelopmentMode(Set.of("keptlog")), "127.0.0.1", 0, DevCommand.prepare(home), file)
                .configure(application);
        server = application.run();
        port = server.getEnvironment().getRequiredProperty("local.server.port", Integer.class);
        url = "http://127.0.0.1:" + port;
        anybody = new Client(url).as(null);
    }

    @AfterAll
    static void stop() {
        server.close();
    }

    @Test
    void aRequestWithoutCredentialsActsAsRootAndOthersAreChecked() {
        anybody.createTopic("dev", "orders", 1, "persisted");
        anybody.send("POST", Client.topic("dev", "orders") + "/events", "one").expect(201);

        anybody.as("iggy", "iggy").get("/users/me").has("/id", 0);
        anybody.as("iggy", "wrong").get("/users/me").expect(401);
        assertThat(anybody.get("/sign-in").header("Keptlog-Development")).isEqualTo("true");
    }

    @Test
    void anyAwsKeyWorksAndAnAccountIdChoosesItsStream() {
        var sqs = new SqsClient(url, anybody, "", "test", "test", DevelopmentMode.ACCOUNT_ID);

        assertThat(sqs.create("jobs", "'KmsMasterKeyId': 'alias/aws/sqs'")
                        .expect(200)
                        .text("/QueueUrl"))
                .endsWith("/000000000000/jobs");
        new SnsClient(sqs).create("news").expect(200);
        assertThat(new SqsClient(url, anybody, "", "123456789012", "any", "123456789012")
                        .call("ListQueues", "{}")
                        .text("/QueueUrls/0"))
                .endsWith("/mails");
        SqsClient.of(url, anybody, "dev")
                .withSecret("wrong")
                .call("ListQueues", "{}")
                .expect(403);
    }

    private static int status(String path, String header) {
        return RawSocket.send(port, "GET", path, "", "Host: localhost", header).status();
    }

    @Test
    void foreignPagesAndForeignNamesAreRefused() {
        for (String host : List.of("localhost:1", "KEPTLOG:3000", "10.0.0.1", "[::1]:3000")) {
            assertThat(statusAt(host)).as(host).isEqualTo(200);
        }
        for (String host : List.of("other.invalid", "127.0.0.1.invalid", "keptlog.invalid")) {
            assertThat(statusAt(host)).as(host).isEqualTo(403);
        }
        for (String header : List.of("Origin: http://other.invalid", "Origin: null", "Sec-Fetch-Site: same-site")) {
            assertThat(status("/streams", header)).as(header).isEqualTo(403);
        }
        assertThat(status("/streams?auto_commit=true", "User-Agent: Mozilla/5.0"))
                .isEqualTo(403);
        assertThat(status("/streams", "Sec-Fetch-Site: same-origin")).isEqualTo(200);
        assertThat(status("/ping", "Sec-Fetch-Site: cross-site")).isEqualTo(200);
    }

    private static int statusAt(String host) {
        return RawSocket.send(port, "GET", "/streams", "", "Host: " + host).status();
    }

    @Test
    void itNeverSharesADirectoryWithAnOrdinaryServer(@TempDir Path ordinary) throws IOException {
        assertThat(DevCommand.prepare(home)).isDirectory();
        for (Path used : List.of(home, DevCommand.prepare(home))) {
            assertThatThrownBy(() -> Keptlog.application().run("--server.port=0", "--keptlog.data-dir=" + used))
                    .hasStackTraceContaining("belongs to 'keptlog dev'");
        }

        Files.createFile(Files.createDirectory(ordinary.resolve(DevelopmentMode.DIRECTORY))
                .resolve("format"));
        for (Path used : List.of(ordinary, ordinary.resolve(DevelopmentMode.DIRECTORY))) {
            assertThatThrownBy(() -> DevCommand.prepare(used)).hasMessageContaining("ordinary server");
        }
    }
}
