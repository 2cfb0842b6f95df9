// SPDX-License-Identifier: Apache-2.0
package io.keptlog.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.ServerProcess;
import java.io.BufferedReader;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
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

    private static Process start(ServerProcess server, String arguments) throws IOException {
        var builder = new ProcessBuilder(
                ServerProcess.java(),
                "-XX:TieredStopAtLevel=1",
                "-jar",
                ServerProcess.jar().toString());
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
