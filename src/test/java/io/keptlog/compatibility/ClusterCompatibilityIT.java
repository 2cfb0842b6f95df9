// SPDX-License-Identifier: Apache-2.0
package io.keptlog.compatibility;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.cluster.LocalCluster;
import io.keptlog.storage.Format;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** As {@link CompatibilityTest}, for what earlier builds have stored in a cluster. */
class ClusterCompatibilityIT {
    @TempDir
    Path directory;

    /** The first set passes through every migration, and the newest has every feature. */
    static List<Path> firstAndNewest() throws IOException {
        Path newest = CompatibilityTest.newestSet();
        return List.of(newest.resolveSibling("44c1b32"), newest);
    }

    static Stream<Path> otherSets() throws IOException {
        return CompatibilityTest.sets().stream().filter(Predicate.not(firstAndNewest()::contains));
    }

    @Tag("long")
    @ParameterizedTest
    @MethodSource("firstAndNewest")
    void theClustersOfTheFirstAndTheLastReleaseOpen(Path set) throws Exception {
        aClusterOpensWithEverythingInItAndItsCatalogGetsTheNewFormat(set);
    }

    @Tag("release")
    @ParameterizedTest
    @MethodSource("otherSets")
    void aClusterOpensWithEverythingInItAndItsCatalogGetsTheNewFormat(Path set) throws Exception {
        try (var cluster = new LocalCluster(directory, 2);
                var stored = new StoredCluster(cluster)) {
            stored.restore(set.resolve("cluster.zip"));
            CompatibilityTest.check(
                    set.resolve("cluster.answers"),
                    List.of("--keptlog.cluster.metadata-uri=" + cluster.metadataUri()),
                    CompatibilityTest.ANOTHER_BOOT,
                    client -> LocalCluster.awaitSyncedBookies(client, 2),
                    difference -> difference.endsWith("/replication_factor is 2 instead of 1"));
            assertThat(stored.catalogFormat()).isEqualTo(Format.BEGUN_JOBS.catalogVersion());
        }
    }
}
