// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.PastedCommands;
import io.keptlog.system.harness.ServerProcess;
import io.keptlog.system.harness.Shell;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.web.server.LocalServerPort;

/** The commands of docs/recurring.md. */
@ServerTest
class RecurringJobsTest {
    private static final Path DOCUMENT = Path.of("docs/recurring.md");

    @Test
    void theGuideMakesAJobAndShowsItsState(@Autowired Client root, @LocalServerPort int port, @TempDir Path directory)
            throws IOException {
        Shell.Outcome pasted = PastedCommands.run(
                "set -eu -o pipefail\n" + PastedCommands.of(DOCUMENT), directory, port, ServerProcess.ROOT);

        assertThat(pasted.exitCode()).as(pasted.output()).isZero();
        PastedCommands.requireShown(DOCUMENT, pasted.output());
        String topic = Client.topic("office", "reports");
        root.get(topic + "/events").has("/events/0/data/kind", "daily");

        root.put(topic + "/schedules/daily", "{'every': '1s', 'payload': 'soon'}")
                .expect(200);
        Awaitility.await()
                .atMost(Duration.ofSeconds(60))
                .untilAsserted(() -> root.get(topic + "/schedules/daily").has("/last_job/states/reporting", "ready"));
        root.delete(topic + "/schedules/daily").expect(204);
    }
}
