// SPDX-License-Identifier: Apache-2.0
package io.keptlog.system.harness;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class PastedCommandsTest {
    @ParameterizedTest
    @ValueSource(ints = {0, 3})
    void aJobThatStopsSlowlyHasEndedWithTheScript(int exitCode, @TempDir Path directory) throws IOException {
        String script = """
                set -eu
                mkfifo started
                (trap 'sleep 0.3; touch stopped; exit' TERM; echo > started; for _ in {1..600}; do sleep 0.1; done) &
                read -r < started
                exit %d
                """.formatted(exitCode);

        Shell.Outcome outcome = PastedCommands.run(script, directory, 0, Map.of());

        assertThat(outcome.exitCode()).as(outcome.output()).isEqualTo(exitCode);
        assertThat(directory.resolve("stopped")).exists();
    }
}
