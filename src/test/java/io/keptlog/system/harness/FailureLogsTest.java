// SPDX-License-Identifier: Apache-2.0
package io.keptlog.system.harness;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.Seeds;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class FailureLogsTest {
    @Test
    void aFailureShowsTheEndOfAServersLog(@TempDir Path directory) throws IOException {
        Path log = Files.writeString(directory.resolve("server.log"), "first\n" + "more\n".repeat(10_000) + "last\n");
        FailureLogs.watch(log);

        Throwable failure = new FailureLogs().addTo(new AssertionError());

        assertThat(failure.getSuppressed())
                .anySatisfy(shown -> assertThat(shown.getMessage())
                        .contains(log.toString())
                        .endsWith("more\nlast\n")
                        .doesNotContain("first\n"));
    }

    @Test
    void aFailureSaysHowToRepeatItsSeeds() {
        assertThat(new FailureLogs().addTo(new AssertionError())).hasStackTraceContaining(Seeds.assignment());
    }
}
