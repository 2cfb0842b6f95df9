// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.keptlog.system.harness.Background;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.Reply;
import io.keptlog.system.harness.Shell;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.CompletableFuture;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.web.server.LocalServerPort;

/** The workers of {@code examples/workers}. */
@ServerTest
@Tag("long")
class WorkerExamplesTest {
    private static final Pattern BILLED = Pattern.compile("billed order (\\d+)");

    @Autowired
    Client root;

    @LocalServerPort
    int port;

    @TempDir
    Path directory;

    /** On a new machine, Go first compiles its standard library, which takes more than a minute. */
    @Tag("release")
    @Test
    void theGoWorkerDoesTheSame() throws Exception {
        aWorkerKeepsALongJobFinishesItAtSigtermAndReleasesWhatFails("go", "worker.go");
    }

    @ParameterizedTest
    @CsvSource("node,worker.mjs")
    void aWorkerKeepsALongJobFinishesItAtSigtermAndReleasesWhatFails(String language, String file) throws Exception {
        assumeTrue(Shell.has(language), "skipped: " + language + " is not installed");
        Path program = Path.of("examples/workers", file).toAbsolutePath();
        assertThat(Files.readAllLines(program)).hasSizeLessThan(100);
        if (language.equals("go")) {
            Path built = directory.resolve("worker");
            Shell.run("go", "build", "-o", built.toString(), program.toString());
            program = built;
        }
        String topic = root.newTopic(1);
        String group = topic + "/consumer-groups/billing";
        root.post(
                        topic + "/consumer-groups",
                        "{'name': 'billing', 'options': {'max_deliveries': 2, 'backoff': '10ms', 'lease': '3s'}}")
                .expect(200);
        String token = root.as(root.newUser("{'global': {'poll_messages': true}}"), "a word")
                .post("/personal-access-tokens", "{'name': 'worker'}")
                .expect(200)
                .text("/token");
        send(topic, "c4", "{\"order\": 1}\nno order\n{\"order\": 2}");

        try (var worker = Background.start(command(program, group, token), directory.resolve("output"))) {
            worker.await("a dead letter", () -> root.get(group).number("/blocked") == 1);
            send(topic, "c5", "{\"order\": 3}");
            worker.await("all but the blocked key", () -> root.get(group).number("/lag_messages") == 2);
            assertThat(BILLED.matcher(worker.output()).results().map(found -> found.group(1)))
                    .containsExactly("1", "3");

            send(topic, "c5", "{\"order\": 4, \"seconds\": 5}");
            worker.await("the long job", () -> root.get(group).number("/claimed") == 1);
            var rival = CompletableFuture.supplyAsync(() -> root.post(group + "/claims?wait=4500ms", ""));
            assertThat(worker.stop()).as(worker.output()).isZero();
            rival.join().expect(204);
            assertThat(worker.output()).containsOnlyOnce("billed order 4");
            root.get(group).has("/done", 3).has("/failed", 2);
        }
        Reply state = root.get(group).has("/blocked_messages/0/offset", 1).has("/blocked_messages/0/delivery_count", 2);
        assertThat(state.text("/blocked_messages/0/reason")).containsAnyOf("not an order", "KeyError");

        // A worker that had not logged in with the name and password would get 401.
        ProcessBuilder withPassword = command(program, group + "-unknown", "");
        withPassword.environment().put("KEPTLOG_CLIENT_USERNAME", Client.USERNAME);
        withPassword.environment().put("KEPTLOG_CLIENT_PASSWORD", Client.PASSWORD);
        Shell.Outcome refused = Shell.tryRun(withPassword);
        assertThat(refused.exitCode()).isEqualTo(1);
        assertThat(refused.output()).contains("404", "not_found");
    }

    private void send(String topic, String key, String lines) {
        root.send("POST", topic + "/events?key=" + key, lines, "Content-Type", Client.NDJSON)
                .expect(201);
    }

    private ProcessBuilder command(Path program, String group, String token) {
        var command = new ProcessBuilder(program.toString(), "http://127.0.0.1:" + port + group);
        command.environment().put("KEPTLOG_CLIENT_TOKEN", token);
        command.environment().put("KEPTLOG_CLIENT_USERNAME", "ignored beside a token");
        command.environment().put("no_proxy", "127.0.0.1");
        return command;
    }
}
