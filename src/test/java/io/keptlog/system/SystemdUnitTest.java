// SPDX-License-Identifier: Apache-2.0
package io.keptlog.system;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;

class SystemdUnitTest {
    /** By default, systemd gives up after five starts in ten seconds. It ignores the limit's setting in the section of the service. */
    @Test
    void aServerThatKeepsFailingIsStartedAgainWithinSecondsAndWithoutEnd() throws IOException {
        String[] sections =
                Files.readString(Path.of("src/packaging/keptlog.service")).split("\\[Service]");

        assertThat(sections[0].lines()).contains("StartLimitIntervalSec=0");
        assertThat(sections[1].lines())
                .contains("Restart=on-failure")
                .anyMatch(line -> line.matches("RestartSec=[1-9]"));
    }
}
