// SPDX-License-Identifier: Apache-2.0
package io.keptlog.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.ServerProcess;
import io.keptlog.system.harness.UnpackedJar;
import java.io.BufferedReader;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("long")
class FollowingCommandsIT {
    @Test
    void tailAndANewGroupMissNoMessageAfterAPurge(@TempDir Path data) throws Exception {
        try (ServerProcess server = ServerProcess.start(data)) {
            Client client = server.client();
            client.createStream("shop");
            for (String command : List.of("tail", "consume --follow --group packers")) {
                String name = command.replaceAll(" .*", "");
                String topic = Client.topic("shop", name);
                client.createTopic("shop", name, 1, "replicated");
                client.produce(topic, 0, "old");
                Process reader = start(server, command + " --count 3 shop " + name);
                try (BufferedReader lines = reader.inputReader(StandardCharsets.UTF_8)) {
                    assertThat(lines.readLine()).isEqualTo("old");
                    client.delete(topic + "/purge").expect(204);
                    client.produce(topic, 0, "first", "second", "third");
                    assertThat(lines.lines()).as(command).containsExactly("first", "second");
                    assertThat(reader.waitFor()).isZero();
                    assertThat(reader.getErrorStream())
                            .asString(StandardCharsets.UTF_8)
                            .contains("purged");
                } finally {
                    reader.destroyForcibly();
                }
            }
        }
    }

    @Test
    void commandsLeaveOutNoMessageAndSayWhichLineOrNameIsTheProblem(@TempDir Path directory) throws Exception {
        try (ServerProcess server = ServerProcess.start(directory.resolve("data"))) {
            Client client = server.client();
            client.createStream("shop");
            client.createTopic("shop", "big", 1, "replicated");
            // More than one reply can hold.
            String large = ("x".repeat(1_900_000) + "\n").repeat(10);
            Path lines = Files.writeString(directory.resolve("lines"), large + "newest\n" + "x".repeat(2_100_000));

            assertThat(refusal(server, "produce shop big " + lines)).contains("Line 12 of " + lines + " is too large");
            Files.writeString(lines, large + "newest\n");
            assertThat(start(server, "produce shop big " + lines).waitFor()).isZero();
            for (String start : List.of("-n 11", "--from 5m")) {
                Process tail = start(server, "tail shop big --no-follow " + start);
                assertThat(tail.inputReader().lines().map(line -> line.substring(0, 6)))
                        .hasSize(11)
                        .endsWith("newest");
            }

            client.createStream("0");
            assertThat(refusal(server, "stream delete 0 --yes")).contains("use its ID, 1");
            assertThat(refusal(server, "topic delete 0 big --yes")).contains("Nothing was changed");
            assertThat(refusal(server, "topic update 0 big -c message_expiry=1s"))
                    .contains("Nothing was changed");
            client.get(Client.topic("shop", "big")).expect(200);
        }
    }

    private static String refusal(ServerProcess server, String arguments) throws Exception {
        Process command = start(server, arguments);
        String errors = new String(command.getErrorStream().readAllBytes(), StandardCharsets.UTF_8);
        assertThat(command.waitFor()).as(errors).isPositive();
        return errors;
    }

    private static Process start(ServerProcess server, String arguments) throws IOException {
        var builder = new ProcessBuilder(UnpackedJar.java());
        builder.command().addAll(UnpackedJar.command());
        builder.command().addAll(List.of(arguments.split(" ")));
        builder.environment().put("KEPTLOG_CLIENT_URL", "http://127.0.0.1:" + server.port());
        builder.environment().put("KEPTLOG_CLIENT_USERNAME", Client.USERNAME);
        builder.environment().put("KEPTLOG_CLIENT_PASSWORD", Client.PASSWORD);
        Process process = builder.start();
        // Ends a read that would otherwise wait forever.
        CompletableFuture.delayedExecutor(2, TimeUnit.MINUTES).execute(process::destroyForcibly);
        return process;
    }
}
