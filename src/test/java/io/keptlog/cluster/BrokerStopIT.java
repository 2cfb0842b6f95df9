// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.cluster.ownership.LossyLink;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.ServerProcess;
import io.keptlog.system.harness.TimeLimit;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("release")
class BrokerStopIT {
    private static final int PARTITIONS = 16;

    @Test
    void aBrokerThatLosesZooKeeperWithItsSigtermExitsInTime(@TempDir Path directory) throws Exception {
        try (var cluster = new LocalCluster(directory, 2);
                // The bookies keep ZooKeeper, because BookKeeper's client tries for ever if it is closed while it
                // reconnects.
                var link = new LossyLink(cluster.zooKeeperPort());
                var broker = ServerProcess.start(
                        directory.resolve("broker"),
                        "--keptlog.cluster.metadata-uri=" + link.uri(),
                        "--keptlog.cluster.session-timeout=20s",
                        "--keptlog.write-timeout=" + LocalCluster.WRITE_TIMEOUT_SECONDS + "s")) {
            Client client = broker.client();
            String topic = client.newTopic(PARTITIONS, "durability", "replicated");
            for (int partition = 0; partition < PARTITIONS; partition++) {
                client.produce(topic, partition, "kept");
            }
            link.cut();
            assertThat(broker.terminate(TimeLimit.of(Duration.ofSeconds(15)))).isEqualTo(143);
        }
    }
}
