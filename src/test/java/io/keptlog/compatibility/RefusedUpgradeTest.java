// SPDX-License-Identifier: Apache-2.0
package io.keptlog.compatibility;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.keptlog.Keptlog;
import io.keptlog.cluster.LocalCluster;
import io.keptlog.cluster.metadata.CatalogValues;
import io.keptlog.cluster.metadata.ClusterCatalog;
import io.keptlog.cluster.metadata.ClusterMetadata;
import io.keptlog.domain.QuorumPolicy;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.InstantSource;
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

    private String fileWithASchedule(String every) throws IOException {
        String text = "streams: {upgraded: {queues: {jobs: {schedules: {tick: {payload: x, every: " + every + "}}}}}}";
        return "--keptlog.definitions=" + Files.writeString(directory.resolve("keptlog.yaml"), text);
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

        assertThatThrownBy(() -> start(where, fileWithASchedule("15M")))
                .rootCause()
                .hasMessageContainingAll("was not upgraded", "Line 1", "15m");
        assertThatThrownBy(() -> start(where, "--keptlog.archive.keep=6M")).hasMessageContaining("archive.keep");
        assertThat(hashesIn(data)).isEqualTo(before);

        start(where, fileWithASchedule("15m"));
        assertThat(Files.readString(data.resolve("format"))).isNotEqualTo(format);
        // After the upgrade, a file must not turn a restart into an outage.
        start(where, fileWithASchedule("15M"));
    }

    @Test
    void aClusterKeepsItsFormat() throws Exception {
        try (var cluster = new LocalCluster(directory.resolve("cluster"), 0);
                var metadata = new ClusterMetadata(cluster.metadataUri(), 60_000)) {
            int previous = CatalogValues.PREVIOUS_FORMAT;
            assertThat(format(metadata, previous)).isEqualTo(previous);

            assertThatThrownBy(() ->
                            start("--keptlog.cluster.metadata-uri=" + cluster.metadataUri(), fileWithASchedule("15M")))
                    .rootCause()
                    .hasMessageContainingAll("was not upgraded", "15m");

            assertThat(format(metadata, CatalogValues.FORMAT)).isEqualTo(previous);
        }
    }

    private static int format(ClusterMetadata metadata, int newestKnown) {
        return new ClusterCatalog(metadata, InstantSource.system(), QuorumPolicy.DEFAULT, newestKnown).format();
    }
}
