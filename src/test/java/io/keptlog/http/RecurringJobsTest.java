// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.PastedCommands;
import io.keptlog.system.harness.ServerProcess;
import io.keptlog.system.harness.Shell;
import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.web.server.LocalServerPort;

/** The commands of docs/recurring.md. The starter's RecurringTest has its Java. */
@ServerTest
class RecurringJobsTest {
    private static final Path DOCUMENT = Path.of("docs/recurring.md");

    @Test
    void manyInstancesAtOnceMakeOneJobForEachPeriod(
            @Autowired Client root, @LocalServerPort int port, @TempDir Path directory) throws IOException {
        String crowd = "for instance in $(seq 8); do tick 2027-01-10 & done; wait\n";

        Shell.Outcome pasted = PastedCommands.run(
                "set -eu -o pipefail\n" + PastedCommands.of(DOCUMENT) + crowd, directory, port, ServerProcess.ROOT);

        assertThat(pasted.exitCode()).as(pasted.output()).isZero();
        PastedCommands.requireShown(DOCUMENT, pasted.output());
        assertThat(root.get(Client.topic("office", "reports") + "/events")
                        .at("/events")
                        .findValuesAsString("day"))
                .containsExactly("2027-01-08", "2027-01-09", "2027-01-10");
    }
}
