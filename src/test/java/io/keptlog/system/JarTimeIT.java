// SPDX-License-Identifier: Apache-2.0
package io.keptlog.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.system.harness.ServerProcess;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;

/** bin/keptlog and the system tests run a cached copy of the jar until the jar is newer. */
class JarTimeIT {
    @Test
    void theJarIsNoOlderThanWhatItWasMadeFrom() throws IOException {
        Path jar = ServerProcess.jar();

        assertThat(Files.getLastModifiedTime(jar))
                .isGreaterThanOrEqualTo(Files.getLastModifiedTime(jar.resolveSibling("keptlog.jar.original")));
    }
}
