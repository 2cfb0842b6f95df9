// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.launch;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.Keptlog;
import io.keptlog.system.harness.Background;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.RawSocket;
import io.keptlog.system.harness.Shell;
import io.keptlog.system.harness.SqsClient;
import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Starts the command once, with a file that was written for a cluster, and reads what it prints and logs. */
@Tag("long")
class DevProductionFileTest {
    private static final String FILE = """
            streams:
              shop:
                account_id: '123456789012'
                options: {write_quorum: 3, ack_quorum: 2}
                queues: {mails: }
                topics:
                  orders:
                    options: {replication_factor: 3}
                    inboxes: {payments: {secret: "${file:secrets/missing}"}}
              billing:
                account_id: '123456789012'
                queues: {invoices: }
              Bob's old jobs:
                account_id: '000000000000'
                queues: {reports: }
            users:
              iggy: {password: "${ROOT_SECRET}"}
              web:
                password: short
                identities: [{issuer: kubernetes, claims: {sub: web}}]
                permissions: {streams: {shop: {send_messages: true}}}
                access_keys:
                  local: {stream: shop, id: test, secret: test}
                  fallback: {stream: shop, id: FALLBACK, secret: "${NOT_SET:-local}"}
                  production: {stream: shop, id: PRODUCTION, secret: "${NOT_SET}"}
                personal_access_tokens:
                  local: {secret: kpt_test}
                  production: {secret: "${NOT_SET}"}
            """;

    private static Background server;
    private static Map<String, String> printed;
    private static String url;
    private static Client anybody;

    @BeforeAll
    static void start(@TempDir Path directory) throws IOException {
        var command = new ProcessBuilder(
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                "-XX:TieredStopAtLevel=1",
                "-XX:+UseSerialGC",
                "-cp",
                System.getProperty("java.class.path"),
                Keptlog.class.getName(),
                "dev",
                "--port=0",
                "--data-dir=" + directory.resolve("data"),
                Files.writeString(directory.resolve("production.yaml"), FILE).toString());
        command.environment().putAll(Map.of("SERVER_ADDRESS", "0.0.0.0", "ROOT_SECRET", "a long password"));
        Path output = directory.resolve("output");
        server = Background.start(command, output);
        server.await("the printed variables", () -> server.output().contains("The console is at"));
        printed = Shell.run("bash", "-c", "eval \"$(grep ^export \"$0\")\"; env", output.toString())
                .lines()
                .filter(line -> line.matches("(AWS|KEPTLOG)_\\w+=.*"))
                .map(line -> line.split("=", 2))
                .collect(Collectors.toMap(pair -> pair[0], pair -> pair[1]));
        url = printed.get("KEPTLOG_CLIENT_URL");
        anybody = new Client(url).as(null);
    }

    @AfterAll
    static void stop() {
        server.close();
    }

    private static SqsClient sqs(String keyId, String secret) {
        return new SqsClient(url, anybody, "", keyId, secret, "");
    }

    private static String firstQueue(String keyId, String secret) {
        return sqs(keyId, secret).call("ListQueues", "{}").expect(200).text("/QueueUrls/0");
    }

    private static void awaitLogged(String text) throws IOException {
        server.await(text, () -> server.output().contains(text));
    }

    @Test
    void theStreamThatDeclaresTheDefaultAccountGetsThePrintedKeyAndAllUnknownOnes() {
        assertThat(printed).containsEntry("KEPTLOG_CLIENT_STREAM", "Bob's old jobs");
        assertThat(List.of(
                        firstQueue(printed.get("AWS_ACCESS_KEY_ID"), printed.get("AWS_SECRET_ACCESS_KEY")),
                        firstQueue("unknown", "any")))
                .containsOnly(url + "/000000000000/reports");
    }

    @Test
    void eachStreamIsNamedWithAKeyThatReachesItEvenIfTwoShareAnAccount() throws IOException {
        assertThat(Pattern.compile("The AWS key (\\S+) reaches the stream (.+)\\.")
                        .matcher(server.output())
                        .results()
                        .map(line -> line.group(2) + " "
                                + firstQueue(line.group(1), "any").replace(url, "")))
                .containsExactly(
                        "shop /123456789012/mails",
                        "billing /123456789012/invoices",
                        "Bob's old jobs /000000000000/reports");
    }

    @Test
    void weakAndMissingSecretsWorkWithThePermissionsOfTheirUser() {
        Map.of("test", "test", "FALLBACK", "local", "PRODUCTION", "test").forEach((id, secret) -> {
            assertThat(firstQueue(id, secret)).endsWith("/mails");
            sqs(id, secret).create("more", "").expect(403);
            sqs(id, "wrong").call("ListQueues", "{}").expect(403);
        });
        anybody.as("web", "short").get("/users/me").has("/username", "web");
        anybody.as("web", "kpt_test").get("/users/me").has("/username", "web");
    }

    @Test
    void thePrintedPasswordWorksBesideTheOneThatTheFileGivesRoot() {
        for (String password : List.of(printed.get("KEPTLOG_CLIENT_PASSWORD"), "a long password")) {
            anybody.as(printed.get("KEPTLOG_CLIENT_USERNAME"), password)
                    .get("/users/me")
                    .has("/id", 0);
        }
        assertThat(printed).doesNotContainKey("KEPTLOG_CLIENT_TOKEN");
    }

    @Test
    void itWarnsOfAllThatAnOrdinaryServerWouldTreatDifferently() throws IOException {
        for (String place : List.of(
                "4 (options)",
                "8 (replication_factor)",
                "9 (secret)",
                "19 (password)",
                "20 (identities)",
                "23 (secret)",
                "24 (secret)",
                "25 (secret)",
                "27 (secret)",
                "28 (secret)")) {
            awaitLogged("Line " + place);
        }
    }

    @Test
    void itWarnsOfServerAddressButStaysOnLoopback() throws IOException {
        assertThat(server.output()).containsPattern("SERVER_ADDRESS.*--listen").doesNotContain("without TLS");
    }

    @Test
    void theLogSaysOnceThatKeysOfTwelveDigitsShareTheirQueuesAndNamesARefusedHost() throws IOException {
        for (String id : List.of("111111111111", "222222222222", "111111111111")) {
            assertThat(firstQueue(id, "any")).endsWith("/reports");
        }
        for (String host : List.of("first.invalid", "first.invalid", "last.invalid")) {
            RawSocket.send(URI.create(url).getPort(), "GET", "/streams", "", "Host: " + host)
                    .expect(403);
        }

        awaitLogged("--allow-host last.invalid");
        assertThat(server.output())
                .containsOnlyOnce("--allow-host first.invalid")
                .containsOnlyOnce("its own queues");
    }
}
