// SPDX-License-Identifier: Apache-2.0
package io.keptlog.process;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Instant;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class CrashReportsTest {
    private static final Instant TIME = Instant.parse("2026-11-30T10:00:00Z");

    @TempDir
    Path directory;

    private Path crash(String name, String jar, Instant time) throws IOException {
        String text =
                "# Problematic frame:\n# V  [libjvm.so+0x1]  Compile::Optimize\n\nCommand Line: -Xmx1g " + jar + "\n";
        return Files.setLastModifiedTime(Files.writeString(directory.resolve(name), text), FileTime.from(time));
    }

    @Test
    void aReportIsMentionedOnceAndThoseOfOtherProgramsAreLeftAlone() throws IOException {
        crash("hs_err_pid7.log", "/app/keptlog.jar", TIME);
        Path foreign = crash("hs_err_pid8.log", "shop.jar", TIME);
        Path pattern = directory.resolve("hs_err_pid%p.log");
        Path renamed = directory.resolve("keptlog-crash-20261130T100000Z.log");
        assertThat(CrashReports.collect(pattern))
                .containsExactly(new CrashReports.Crash(TIME, renamed, "V  [libjvm.so+0x1]  Compile::Optimize"));
        assertThat(CrashReports.collect(pattern)).isEmpty();
        assertThat(directory.toFile().listFiles()).containsOnly(renamed.toFile(), foreign.toFile());
    }

    @Test
    void aServerThatKeepsCrashingKeepsItsNewestReports() throws IOException {
        for (int i = 0; i < 15; i++) {
            Path report = crash("crash[1].txt", "keptlog.jar", TIME.plusSeconds(i));
            assertThat(CrashReports.collect(report)).hasSize(1);
        }
        assertThat(directory.toFile().list())
                .hasSize(CrashReports.KEPT_MAX)
                .contains("keptlog-crash-20261130T100014Z.log");
    }
}
