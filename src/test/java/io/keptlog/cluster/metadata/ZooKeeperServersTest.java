// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.metadata;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.cluster.LocalCluster;
import java.nio.file.Path;
import java.time.Duration;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("long")
class ZooKeeperServersTest {
    @Test
    void aServerTellsHowManyZnodesItHas(@TempDir Path directory) throws Exception {
        try (var cluster = new LocalCluster(directory, 0)) {
            var servers = new ZooKeeperServers(cluster.metadataUri());
            // ZooKeeper and an empty BookKeeper have about five each.
            Awaitility.await()
                    .atMost(Duration.ofSeconds(30))
                    .untilAsserted(
                            () -> assertThat(servers.list().getFirst().znodes()).isBetween(8L, 20L));
        }
    }
}
