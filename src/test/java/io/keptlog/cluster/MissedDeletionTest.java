// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster;

import static io.keptlog.cluster.ledgers.LedgerFixture.append;
import static io.keptlog.storage.TestLogs.refused;
import static io.keptlog.storage.TestLogs.soon;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.keptlog.cluster.ledgers.LedgerFixture;
import io.keptlog.cluster.metadata.ClusterMetadata;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.QuorumPolicy;
import io.keptlog.domain.catalog.CatalogChange;
import io.keptlog.storage.PartitionLog;
import io.keptlog.system.harness.Await;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The owner has no session and hears of no change, like a broker that was paused. */
@Tag("long")
class MissedDeletionTest {
    /** No new owner has fenced the ledger, as if a bookie had forgotten the fence. */
    @Test
    void anOwnerAcknowledgesNothingIfItsSessionHasEndedDuringTheAppend(@TempDir Path directory) throws Exception {
        try (var cluster = new LocalCluster(directory, 2);
                var broker = cluster.openBroker("owner");
                var metadata = new ClusterMetadata(cluster.metadataUri(), 30_000)) {
            PartitionLog log = LocalCluster.log(broker, LocalCluster.createTopic(broker, 1, Map.of()));
            PartitionLog.Appended stored = append(log, "one");
            var before = broker.ownership().open();

            metadata.children("/keptlog/brokers").forEach(id -> metadata.delete("/keptlog/brokers/" + id));
            Await.until(
                    "the owner has noticed",
                    Duration.ofMinutes(1),
                    () -> !broker.ownership().open().equals(before));

            refused(ErrorCode.PRODUCE_TIMEOUT, () -> stored.awaitReplicated(soon()));
        }
    }

    @Test
    void anOwnerAcknowledgesNothingOnceTheDeletionIsAnswered(@TempDir Path directory) throws Exception {
        try (var cluster = new LocalCluster(directory, 2);
                var paused = new LedgerFixture(cluster);
                var broker = cluster.openBroker("other")) {
            // Taking the partition would fence its owner too.
            broker.handOver();
            PartitionRef partition = LocalCluster.createTopic(broker, 1, Map.of());
            try (var log =
                    paused.reopen(broker.catalog().state().findPartition(partition), new QuorumPolicy(2, 2, 2))) {
                append(log, "one");

                broker.catalog()
                        .change(state -> new CatalogChange.TopicDeleted(partition.streamId(), partition.topicId()));

                assertThatThrownBy(() -> append(log, "never")).isInstanceOf(KeptlogException.class);
                assertThatThrownBy(() -> append(log, "nor in a new ledger")).isInstanceOf(KeptlogException.class);
            }
        }
    }
}
