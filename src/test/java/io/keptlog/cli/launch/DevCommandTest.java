// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.launch;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.keptlog.Keptlog;
import io.keptlog.cli.terminal.Impossible;
import io.keptlog.domain.DevelopmentMode;
import io.keptlog.lifecycle.DevelopmentServer;
import io.keptlog.service.users.DevelopmentKeys;
import io.keptlog.service.users.DevelopmentKeys.StreamKey;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.RawSocket;
import io.keptlog.system.harness.Reply;
import io.keptlog.system.harness.SnsClient;
import io.keptlog.system.harness.SqsClient;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Clock;
import java.util.List;
import java.util.Set;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.web.server.context.WebServerInitializedEvent;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.event.GenericApplicationListener;
import picocli.CommandLine;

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

    @Test
    void theExportedKeyReachesTheOneStreamOfTheFileAndWithoutOneTheStreamDev() {
        assertThat(DevelopmentServer.Started.of(server).exported()).isEqualTo(new StreamKey("123456789012", "shop"));
        assertThat(server.getBean(DevelopmentKeys.class).preferred(List.of())).isEqualTo(new StreamKey("test", "dev"));
    }

    @Test
    void aPortInUseIsReportedWithTheOptionThatChangesIt() {
        assertThatThrownBy(CommandLine.populateCommand(new DevCommand(), "--port=" + port)::call)
                .isInstanceOf(Impossible.class)
                .hasMessageContaining("--port 0");
    }

    @Test
    void aFileThatIsAppliedLaterMayHaveIdentitiesToo() {
        Reply reply = anybody.post(
                "/definitions", "{'text': 'users: {builds: {identities: [{issuer: github, claims: {sub: ci}}]}}'}");

        assertThat(reply.expect(200).text("/warnings/0")).contains("identities", "ignored");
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

    private static int statusAt(String host, String... headers) {
        String[] all =
                Stream.concat(Stream.of("Host: " + host), Stream.of(headers)).toArray(String[]::new);
        return RawSocket.send(port, "GET", "/streams", "", all).status();
    }

    @Test
    void theNamesOfContainersForTheirHostAndThoseUnderLocalhostAreMatchedByWholeLabels() {
        for (String host : List.of(
                "host.docker.internal:3000",
                "HOST.containers.internal",
                "host.testcontainers.internal",
                "sqs.eu-west-1.localhost:4566",
                "localhost.")) {
            assertThat(statusAt(host)).as(host).isEqualTo(200);
        }
        for (String host : List.of(
                "notlocalhost",
                "localhost.invalid",
                "a.localhost.invalid",
                "myhost.docker.internal",
                "a.host.docker.internal",
                "host.docker.internal.invalid")) {
            assertThat(statusAt(host)).as(host).isEqualTo(403);
        }
    }

    @Test
    void browsersNeedAllowHostUnderANameThatANetworkCanAnswerFor() {
        for (String header : List.of(
                "User-Agent: Mozilla/5.0",
                "Accept-Language: *",
                "Accept-Language: ",
                "Origin: http://host.docker.internal",
                "Sec-Fetch-Site: same-origin")) {
            assertThat(statusAt("host.docker.internal", header)).as(header).isEqualTo(403);
        }
        // Node's fetch sends these two headers.
        assertThat(statusAt("host.docker.internal", "Accept-Language: *", "Sec-Fetch-Mode: cors"))
                .isEqualTo(200);
        for (String host : List.of("app.localhost", "keptlog")) {
            assertThat(statusAt(host, "User-Agent: Mozilla/5.0")).as(host).isEqualTo(200);
        }
    }

    private static SqsClient sqs() {
        return new SqsClient(url, anybody, "", "test", "test", DevelopmentMode.ACCOUNT_ID);
    }

    @Test
    void anAwsClientUnderAnotherNameIsRefusedInItsOwnForm() {
        Reply json = underAnotherName(sqs().raw("ListQueues", "{}"));
        Reply xml = underAnotherName(sqs().rawForm("Action=ListQueues"));

        assertThat(json.text("/__type")).contains("AccessDenied");
        assertThat(json.text("/message")).contains("--allow-host other.invalid");
        assertThat(SqsClient.xml(xml, "//Error/Message"))
                .singleElement()
                .asString()
                .contains("--allow-host other.invalid");
    }

    private static Reply underAnotherName(String request) {
        return RawSocket.exchange(port, request.replaceFirst("Host: .*", "Host: other.invalid"))
                .expect(403);
    }

    @Test
    void anUnsignedAwsRequestIsToldThatAnyKeyWillDo() {
        for (Reply reply : List.of(
                anybody.get("/?Action=ListQueues"),
                anybody.get("/queue/mails?Action=ReceiveMessage"),
                anybody.send("POST", "/", "{}", "X-Amz-Target", "AmazonSQS.ListQueues"))) {
            assertThat(reply.expect(403).text()).contains("any key will do").doesNotContain("access-key create");
        }
    }

    @Test
    void theQueueUrlsOfElasticMqAndLocalStackWork() {
        sqs().create("moved", "").expect(200);

        for (String path : List.of("/queue/moved", "/queue/moved/", "/queue/eu-west-1/000000000000/moved")) {
            sqs().call("SendMessage", "{'QueueUrl': 'http://localhost:9324" + path + "', 'MessageBody': 'a'}")
                    .expect(200);
            sqs().form(Clock.systemUTC(), "sqs", path, "Action=SendMessage&MessageBody=b")
                    .expect(200);
        }
        sqs().on("moved", "GetQueueAttributes", "'AttributeNames': ['All']")
                .has("/Attributes/ApproximateNumberOfMessages", "6");
    }

    @Test
    void aBrokenFileEndsTheStartBeforeThePortAnswers(@TempDir Path directory) throws IOException {
        Path file = Files.writeString(
                directory.resolve("file"), "streams: {shop: {queues: {mails: {dead_letter_queue: missing}}}}");
        SpringApplication application = Keptlog.application();
        new DevelopmentServer(new DevelopmentMode(Set.of()), "127.0.0.1", 0, directory.resolve("data"), file)
                .configure(application);
        var listened = new AtomicBoolean();
        application.addListeners(
                GenericApplicationListener.forEventType(WebServerInitializedEvent.class, event -> listened.set(true)));

        assertThatThrownBy(application::run).hasStackTraceContaining("Line 1");
        assertThat(listened).isFalse();
    }

    @Test
    void theFilesOfGitAndOfFileManagersMayLieInItsDirectory(@TempDir Path directory) throws IOException {
        for (String name : List.of(".gitignore", ".gitkeep", ".DS_Store", "README.md", "Thumbs.db")) {
            Files.createFile(directory.resolve(name));
        }

        assertThat(DevCommand.prepare(directory)).isDirectory();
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
