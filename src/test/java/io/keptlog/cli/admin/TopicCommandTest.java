// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.admin;

import static org.assertj.core.api.Assertions.assertThat;

import com.sun.net.httpserver.HttpServer;
import io.keptlog.cli.Commands;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import tools.jackson.databind.json.JsonMapper;

class TopicCommandTest {
    @ParameterizedTest
    @CsvSource({
        "--partitions 1, persisted, persisted",
        "--durability replicated, replicated, persisted",
        "--consumer-offset-durability replicated, persisted, replicated",
        "--offset-durability replicated, persisted, replicated",
        "--durability persisted --consumer-offset-durability replicated, persisted, replicated"
    })
    void eachLevelIsPersistedUnlessAnotherIsChosen(
            String options, String durability, String offsetDurability, @TempDir Path directory) throws Exception {
        var sent = new AtomicReference<>("");
        HttpServer server = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
        server.createContext("/", exchange -> {
            sent.set(new String(exchange.getRequestBody().readAllBytes(), StandardCharsets.UTF_8));
            exchange.sendResponseHeaders(200, 2);
            exchange.getResponseBody().write("{}".getBytes(StandardCharsets.UTF_8));
            exchange.close();
        });
        server.start();
        try {
            Path token = Files.writeString(directory.resolve("token"), "token\n");
            String url = "http://127.0.0.1:" + server.getAddress().getPort();
            var command = new ArrayList<>(
                    List.of("topic", "create", "shop", "orders", "--url", url, "--token-file", token.toString()));
            command.addAll(List.of(options.split(" ")));
            assertThat(Commands.run(command.toArray(String[]::new))).hasValue(0);
        } finally {
            server.stop(0);
        }
        var chosen = JsonMapper.shared().readTree(sent.get()).path("options");
        assertThat(chosen.path("durability").asString(null)).isEqualTo(durability);
        assertThat(chosen.path("consumer_offset_durability").asString(null)).isEqualTo(offsetDurability);
    }
}
