// SPDX-License-Identifier: Apache-2.0
package io.keptlog.compatibility;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.keptlog.Keptlog;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.HashMap;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A file or a setting that only the previous release accepts stops the start, so that that release can still start. */
@Tag("long")
class RefusedUpgradeTest {
    @TempDir
    Path directory;

    private static void start(String... settings) {
        Keptlog.application()
                .run(Stream.concat(Stream.of("--server.port=0", "--server.address=127.0.0.1"), Stream.of(settings))
                        .toArray(String[]::new))
                .close();
    }

    private static Map<Path, Integer> hashesIn(Path data) throws IOException {
        var hashes = new HashMap<Path, Integer>();
        try (Stream<Path> found = Files.walk(data)) {
            for (Path file : found.filter(Files::isRegularFile)
                    .filter(file -> !file.endsWith("lock"))
                    .toList()) {
                hashes.put(file, Arrays.hashCode(Files.readAllBytes(file)));
            }
        }
        return hashes;
    }

    @Test
    void aDataDirectoryStaysAsItIs() throws Exception {
        Path data = directory.resolve("data");
        Archive.unpack(CompatibilityTest.newestSet().resolve("stopped.zip"), data);
        Map<Path, Integer> before = hashesIn(data);
        String format = Files.readString(data.resolve("format"));
        String where = "--keptlog.data-dir=" + data;

        assertThatThrownBy(() -> start(where, "--keptlog.archive.keep=6M")).hasMessageContaining("archive.keep");
        assertThat(hashesIn(data)).isEqualTo(before);

        start(where);
        assertThat(Files.readString(data.resolve("format"))).isNotEqualTo(format);
    }
}
