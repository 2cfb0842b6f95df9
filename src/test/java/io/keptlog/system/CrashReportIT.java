// SPDX-License-Identifier: Apache-2.0
package io.keptlog.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.system.harness.Await;
import io.keptlog.system.harness.ServerProcess;
import io.keptlog.system.harness.Tarball;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("release")
class CrashReportIT {
    @TempDir
    Path directory;

    @Test
    void theReportOfACrashLandsInTheServicesLogDirectoryAndTheNextStartNamesIt() throws Exception {
        Path logs = Files.createDirectory(directory.resolve("service logs"));
        try (ServerProcess server = start(logs, "first.log")) {
            server.signal("SEGV");
            server.awaitExit(Duration.ofMinutes(2));
            assertThat(logs.toFile().listFiles())
                    .as(server::tail)
                    .singleElement()
                    .satisfies(report -> assertThat(report).content().contains("SIGSEGV", "Command Line:"));
        }
        try (ServerProcess server = start(logs, "second.log")) {
            Await.until("a warning", Duration.ofMinutes(2), () -> server.log().contains("The Java runtime crashed"));
            assertThat(logs.toFile().listFiles())
                    .singleElement()
                    .satisfies(report -> assertThat(server.log()).contains("report=" + report + " frame=\"C "));
        }
    }

    private ServerProcess start(Path logs, String output) {
        var environment = new HashMap<>(ServerProcess.ROOT);
        environment.put("LOGS_DIRECTORY", logs.toString());
        environment.put("JAVA_OPTS", "-Xmx256m -XX:TieredStopAtLevel=1 -XX:-CreateCoredumpOnCrash");
        List<String> command = List.of(
                Tarball.launcher().toString(),
                "--server.port=0",
                ServerProcess.SHOW_PORT,
                "--keptlog.data-dir=" + directory.resolve("data"));
        ServerProcess server = ServerProcess.spawn(command, environment, directory.resolve(output));
        // A signal to the process can reach any thread that is just starting, so the test lets the start end first.
        server.awaitReady();
        return server;
    }
}
