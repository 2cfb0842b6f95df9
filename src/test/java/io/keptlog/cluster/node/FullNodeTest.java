// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.node;

import static io.keptlog.cluster.node.LocalNodes.PATIENCE;
import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.cluster.LocalCluster;
import io.keptlog.cluster.bookies.DiskReserve;
import io.keptlog.cluster.ledgers.LedgerFixture;
import io.keptlog.domain.ClusterView.BookieView.JournalSync;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.message.Slice.Gap;
import io.keptlog.storage.PartitionLog;
import io.keptlog.system.harness.Await;
import io.keptlog.system.harness.LoopDisk;
import java.io.File;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.bookkeeper.bookie.GarbageCollectorThread;
import org.apache.zookeeper.util.ServiceUtils;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.springframework.test.util.ReflectionTestUtils;

/** Needs root, and waits for the bookies' garbage collection. */
@Tag("release")
class FullNodeTest {
    @Test
    @Timeout(600)
    void sendsEndWhileTheBookiesAreWritableAndRetentionGivesTheSpaceBack(@TempDir Path directory) throws Exception {
        // BookKeeper puts off a bookie's first collection by one period for each bookie that this JVM has started.
        ((AtomicLong) ReflectionTestUtils.getField(GarbageCollectorThread.class, "threadNum")).set(0);
        try (var disk = LoopDisk.make(directory, 800);
                var nodes = new LocalNodes(disk.mountPoint(), null)) {
            nodes.start(0, 1, 2);
            try (var broker = nodes.openBroker(0)) {
                PartitionRef topic = LocalCluster.createTopic(broker, 1, Map.of());
                PartitionLog log = LocalCluster.log(broker, topic);
                Await.until(
                        "the bookies are known to sync",
                        PATIENCE,
                        () -> broker.replication().bookies().stream()
                                .allMatch(bookie -> bookie.journalSync() == JournalSync.SYNCED));
                File space = disk.mountPoint().toFile();
                long reserve = DiskReserve.of(space.getTotalSpace()).sendsBytes();
                assertThat(broker.lacksRoomFor(topic)).isFalse();
                while (space.getUsableSpace() > reserve * 3 / 4) {
                    LedgerFixture.append(log, "x".repeat(900_000));
                }

                Await.until("sends are refused", PATIENCE, () -> broker.lacksRoomFor(topic));
                assertThat(broker.replication().bookies()).hasSize(3).allMatch(bookie -> bookie.writable());

                log.sealActive(Deadline.in(PATIENCE));
                assertThat(log.deleteSegments(log.status().endOffset(), Gap.Reason.RETENTION))
                        .isNotEmpty();
                Await.until("there is room again", PATIENCE.multipliedBy(2), () -> !broker.lacksRoomFor(topic));
                assertThat(nodes.failures).isEmpty();
            }
        }
    }

    @Test
    @Timeout(600)
    void aNodeSaysThatItsDiskIsFullAndStartsWithRoomAgain(@TempDir Path directory) throws Exception {
        // A real node has ended by the time ZooKeeper asks for this.
        ServiceUtils.setSystemExitProcedure(ServiceUtils.LOG_ONLY);
        try (var disk = LoopDisk.make(directory.resolve("small"), 200);
                var nodes = new LocalNodes(directory, null)) {
            // A server keeps its log open after a failed write.
            disk.detach();
            Files.createSymbolicLink(
                    nodes.disk(0), Files.createDirectory(disk.mountPoint().resolve("data")));
            nodes.start(0, 1, 2);

            Await.until("the node gives up", PATIENCE, () -> {
                disk.fill();
                return nodes.failures.containsKey(0);
            });
            assertThat(nodes.failures.get(0)).contains("The disk of " + nodes.disk(0), "is full. Make room");
            nodes.stop(0);
            Path filler = disk.fill();
            assertThat(nodes.failToStart(0)).contains("is full. Make room").doesNotContain("empty");

            Files.delete(filler);

            nodes.start(0);
            assertThat(nodes.failures).isEmpty();
        } finally {
            ServiceUtils.setSystemExitProcedure(ServiceUtils.SYSTEM_EXIT);
        }
    }
}
