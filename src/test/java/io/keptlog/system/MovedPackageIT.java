// SPDX-License-Identifier: Apache-2.0
package io.keptlog.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.system.harness.ServerProcess;
import io.keptlog.system.harness.Shell;
import io.keptlog.system.harness.Tarball;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A package runs in another directory than the one in which its cache was trained. */
@Tag("long")
class MovedPackageIT {
    @Test
    void itReadsTheSettingsBesideItsOwnJar(@TempDir Path directory) throws IOException {
        Path home = directory.toRealPath().resolve("moved package");
        Shell.run("cp", "-a", Tarball.home().toString(), home.toString());
        Path data = directory.resolve("named-in-the-file");
        Files.writeString(home.resolve("app/application.properties"), "keptlog.data-dir=" + data);
        List<String> command = List.of(
                "env",
                "--chdir=" + directory,
                // With this option, the JVM refuses to start without its cache.
                "JAVA_OPTS=-XX:AOTMode=on",
                home + "/bin/keptlog",
                ServerProcess.SHOW_PORT,
                "--server.port=0");

        try (var server = ServerProcess.spawn(command, ServerProcess.ROOT, directory.resolve("server.log"))) {
            server.awaitReady();

            assertThat(data).as(server.tail()).isNotEmptyDirectory();
        }
    }
}
