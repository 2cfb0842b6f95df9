// SPDX-License-Identifier: Apache-2.0
package io.keptlog.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.ServerProcess;
import io.keptlog.system.harness.Shell;
import io.keptlog.system.harness.UnpackedJar;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("long")
class OffsetCommandIT {
    private int port;

    @Test
    void aConsumerIsRewoundSkippedForwardAndReset(@TempDir Path data) {
        try (ServerProcess server = ServerProcess.start(data)) {
            port = server.port();
            Client client = server.client();
            client.createStream("s");
            client.createTopic("s", "t", 3, "persisted");
            client.produce(Client.topic("s", "t"), 0, "a", "b", "c");
            client.produce(Client.topic("s", "t"), 1, "d");

            assertThat(run(0, "offset show s t --consumer c -o json")).containsExactly("[]");
            assertThat(run(0, "consume s t --consumer c --no-follow")).containsExactly("a", "b", "c", "d");
            assertThat(run(2, "offset set s t 0 --consumer c")).asString().contains("--partition");
            assertThat(run(1, "offset set s t 3 --consumer c --partition 0"))
                    .asString()
                    .contains("at most 2");
            assertThat(run(0, "offset set s t 0 --consumer c --partition 0 -o json"))
                    .containsExactly("[{\"partition_id\":0,\"current_offset\":2,\"stored_offset\":0}]");
            assertThat(run(0, "consume s t --consumer c --follow --count 2")).containsExactly("b", "c");

            assertThat(run(0, "offset delete s t --consumer c")).hasSize(2);
            assertThat(run(1, "offset delete s t --consumer c")).asString().contains("no stored offset");
            assertThat(run(0, "consume s t --consumer c --no-store")).containsExactly("a", "b", "c", "d");

            client.post(Client.topic("s", "t") + "/consumer-groups", "{'name': 'g'}");
            assertThat(run(0, "offset set s t last --group g"))
                    .map(line -> line.replaceAll(" +", " "))
                    .containsExactly("PARTITION STORED OFFSET NEWEST OFFSET", "0 2 2", "1 0 0");
            assertThat(run(0, "offset show s t --consumer g")).asString().contains("use --group", "(none)");
            assertThat(run(0, "consume s t --group g"))
                    .singleElement()
                    .asString()
                    .contains("does not share work");
            assertThat(run(0, "tail s t --partition 1 --no-follow")).containsExactly("d");
        }
    }

    @Test
    void aUserWhoMayOnlySendNeedNotChooseAPartition(@TempDir Path directory) throws IOException {
        try (ServerProcess server = ServerProcess.start(directory.resolve("data"))) {
            port = server.port();
            Client client = server.client();
            client.createStream("s");
            client.createTopic("s", "t", 3, "persisted");
            client.createTopic("s", "empty", 0, "persisted");
            client.post(
                            "/users",
                            "{'username': 'sender', 'password': '%s', 'permissions': {'global': {'send_messages': true}}}",
                            Client.PASSWORD)
                    .expect(200);
            Path lines = Files.writeString(directory.resolve("lines"), "a\nb\n");

            run(0, "produce s t " + lines + " --username sender");

            assertThat(run(0, "consume s t --consumer c")).containsExactly("a", "b");
            assertThat(run(0, "topic create s z -c compression_algorithm=gzip"))
                    .asString()
                    .contains("set stored_compression");
            assertThat(run(0, "topic show s z -o text")).asString().contains("gzip (not applied)");
            assertThat(run(1, "produce s empty " + lines)).asString().contains("has no partitions");
        }
    }

    private List<String> run(int exitCode, String arguments) {
        var command = new ArrayList<>(List.of(ServerProcess.java()));
        command.addAll(UnpackedJar.command());
        command.addAll(List.of(arguments.split(" ")));
        var process = new ProcessBuilder(command);
        process.environment().put("KEPTLOG_CLIENT_URL", "http://127.0.0.1:" + port);
        process.environment().put("KEPTLOG_CLIENT_USERNAME", Client.USERNAME);
        process.environment().put("KEPTLOG_CLIENT_PASSWORD", Client.PASSWORD);
        Shell.Outcome outcome = Shell.tryRun(process);
        assertThat(outcome.exitCode()).as(arguments + "\n" + outcome.output()).isEqualTo(exitCode);
        return outcome.output().lines().toList();
    }
}
