// SPDX-License-Identifier: Apache-2.0
package io.keptlog.process;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.lifecycle.NodeProcess;
import io.keptlog.system.harness.ServerProcess;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.apache.zookeeper.server.ExitCode;
import org.apache.zookeeper.util.ServiceUtils;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

@Tag("long")
class LibraryExitTest {
    @ParameterizedTest
    @CsvSource({"zookeeper, 1, ZooKeeper has given up", "keptlog, 7, ''"})
    void aNodeExitsWithOneWhenALibraryGivesUp(String caller, int exitCode, String line, @TempDir Path directory) {
        ServerProcess node = ServerProcess.spawn(
                List.of(
                        ServerProcess.java(),
                        "-XX:TieredStopAtLevel=1",
                        "-cp",
                        System.getProperty("java.class.path"),
                        Exiting.class.getName(),
                        caller),
                Map.of(),
                directory.resolve("log"));

        assertThat(node.awaitExit(Duration.ofMinutes(1))).isEqualTo(exitCode);
        assertThat(node.log()).contains(line);
    }

    static final class Exiting {
        private Exiting() {}

        public static void main(String[] arguments) {
            NodeProcess.prepare();
            if (arguments[0].equals("zookeeper")) {
                ServiceUtils.requestSystemExit(ExitCode.TXNLOG_ERROR_TAKING_SNAPSHOT.getValue());
            }
            System.exit(7);
        }
    }
}
