// SPDX-License-Identifier: Apache-2.0
package io.keptlog.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.Reply;
import io.keptlog.system.harness.ServerProcess;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HexFormat;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A text file goes in line by line and comes out byte for byte, at both levels, before and after a kill and a stop. */
@Tag("long")
@Tag("release")
class FileRoundTripIT {
    private static final int LINES = 120_000;
    private static final List<String> LEVELS = List.of("replicated", "persisted");

    @TempDir
    Path directory;

    @Test
    void aTextFileComesBackByteForByteBeforeAndAfterAKillAndAStop() {
        byte[] file = text(20261130L);
        String expected = HexFormat.of().formatHex(Client.sha256().digest(file));
        Path data = directory.resolve("data");
        try (ServerProcess server = ServerProcess.start(data)) {
            Client client = server.client();
            client.createStream("files");
            for (String level : LEVELS) {
                client.createTopic("files", level, 2, level);
                Reply reply =
                        client.ndjson(Client.topic("files", level), 1, file).expect(201);
                assertThat(reply.header("Iggy-Durability")).isEqualTo(level);
                reply.has("/stored_lines", LINES);
            }
            readBack(client, expected);
            server.kill();
        }
        try (ServerProcess server = ServerProcess.start(data)) {
            readBack(server.client(), expected);
            assertThat(server.terminate(Duration.ofSeconds(60))).isIn(0, 143);
        }
        try (ServerProcess server = ServerProcess.start(data)) {
            readBack(server.client(), expected);
            assertThat(server.client().get("/recovery").expect(200).json())
                    .as("a kill and a stop leave nothing to report")
                    .isEmpty();
        }
    }

    private static void readBack(Client client, String expected) {
        for (String level : LEVELS) {
            assertThat(client.digest(Client.topic("files", level), 1)).as(level).isEqualTo(expected);
        }
    }

    /** Lines of every kind: empty, with CR, with quotes and tabs, beyond ASCII, long; the last one ends with LF. */
    private static byte[] text(long seed) {
        var random = new Random(seed);
        var text = new StringBuilder();
        for (int n = 0; n < LINES; n++) {
            text.append(
                            switch (random.nextInt(10)) {
                                case 0 -> "";
                                case 1 -> "carriage return at the end of " + n + "\r";
                                case 2 -> "{\"n\":" + n + ",\"quote\":\"\\\"\",\"tab\":\"\t\"}";
                                case 3 -> "Grüße, 世界, 🦉 " + n;
                                case 4 -> "x".repeat(random.nextInt(2_000));
                                default -> n + " " + Long.toString(random.nextLong(), 36);
                            })
                    .append('\n');
        }
        return text.toString().getBytes(StandardCharsets.UTF_8);
    }
}
