// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster;

import static org.assertj.core.api.Assertions.assertThat;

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
                var broker = ServerProcess.start(
                        directory.resolve("broker"),
                        "--keptlog.cluster.metadata-uri=" + cluster.metadataUri(),
                        "--keptlog.cluster.session-timeout=20s",
                        "--keptlog.write-timeout=" + LocalCluster.WRITE_TIMEOUT_SECONDS + "s")) {
            Client client = broker.client();
            String topic = client.newTopic(PARTITIONS, "durability", "replicated");
            for (int partition = 0; partition < PARTITIONS; partition++) {
                client.produce(topic, partition, "kept");
            }
            cluster.stopZooKeeper();
            try {
                assertThat(broker.terminate(TimeLimit.of(Duration.ofSeconds(15))))
                        .isEqualTo(143);
            } finally {
                // The bookies would wait for it when they stop.
                cluster.restartZooKeeper();
            }
        }
    }
}
