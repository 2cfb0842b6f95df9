// SPDX-License-Identifier: Apache-2.0
package io.keptlog.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.cluster.dev.FreePorts;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.PastedCommands;
import io.keptlog.system.harness.ServerProcess;
import io.keptlog.system.harness.Shell;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The order services in bash and Python. Between two orders, the server is killed and started again. */
@Tag("long")
class ExamplesIT {
    private static final Path EXAMPLES = Path.of("examples").toAbsolutePath();

    private static final Map<String, List<String>> SERVICES = Map.of(
            "sh", List.of(EXAMPLES.resolve("orders.sh").toString()),
            "py", List.of(EXAMPLES.resolve("orders.py").toString()));

    @TempDir
    Path directory;

    @Test
    void noOrderIsLostOrShippedTwice() throws Exception {
        Files.createSymbolicLink(directory.resolve("examples"), EXAMPLES);
        Path data = directory.resolve("data");
        int port = FreePorts.next();
        try (ServerProcess server = ServerProcess.start(data, "--server.port=" + port)) {
            Path document = Path.of("examples/README.md");
            Shell.Outcome pasted = PastedCommands.run(document, directory, server);
            assertThat(pasted.exitCode()).as(pasted.output()).isZero();
            PastedCommands.requireShown(document, pasted.output());
            assertThat(eachService(1, port, "order", "").values())
                    .allSatisfy(output -> assertThat(output).contains("refused: ", "must not be empty"));
            eachService(port, "order", "before the kill");
            server.kill();
        }
        var orders = CompletableFuture.runAsync(() -> eachService(port, "order", "after it"));
        try (ServerProcess server = ServerProcess.start(data, "--server.port=" + port)) {
            orders.join();
            Map<String, String> shipped = eachService(port, "ship");
            // As if each service had been killed before it could store an offset.
            for (String service : SERVICES.keySet()) {
                String offset = "/consumer-offsets/shipping-" + service + "?partition_id=0";
                server.client().delete(Client.topic("shop", "orders") + offset).expect(204);
            }
            eachService(port, "ship").forEach((service, again) -> shipped.merge(service, again, String::concat));
            assertThat(shipped.values()).allSatisfy(output -> assertThat(output.lines())
                    .containsExactlyInAnyOrder(
                            "shipped: 2 apples",
                            "shipped: 1 pear",
                            "shipped: before the kill",
                            "shipped: before the kill",
                            "shipped: after it",
                            "shipped: after it"));
        }
    }

    private Map<String, String> eachService(int port, String... arguments) {
        return eachService(0, port, arguments);
    }

    /** Runs all services at the same time, in the same directory, as the README does. Returns what they have printed. */
    private Map<String, String> eachService(int exitCode, int port, String... arguments) {
        var outputs = new ConcurrentHashMap<String, String>();
        CompletableFuture.allOf(SERVICES.entrySet().stream()
                        .map(service -> CompletableFuture.runAsync(
                                () -> outputs.put(service.getKey(), run(service.getValue(), exitCode, port, arguments)),
                                task -> Thread.ofVirtual().start(task)))
                        .toArray(CompletableFuture[]::new))
                .join();
        return outputs;
    }

    private String run(List<String> program, int exitCode, int port, String... arguments) {
        try {
            var process = new ProcessBuilder();
            process.command(
                    Stream.concat(program.stream(), Stream.of(arguments)).toList());
            process.directory(
                    Files.createDirectories(directory.resolve("services")).toFile());
            process.environment().putAll(ServerProcess.ROOT);
            process.environment().put("KEPTLOG_CLIENT_URL", "http://127.0.0.1:" + port);
            Shell.Outcome outcome = Shell.tryRun(process);
            assertThat(outcome.exitCode()).as(outcome.output()).isEqualTo(exitCode);
            return outcome.output();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
