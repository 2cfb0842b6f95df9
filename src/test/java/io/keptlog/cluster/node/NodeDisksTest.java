// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.node;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.keptlog.cluster.support.NodeAddress;
import io.keptlog.domain.Fitness.Cause;
import io.keptlog.domain.Fitness.Finding;
import io.keptlog.system.harness.Await;
import io.keptlog.system.harness.LoopDisk;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.apache.bookkeeper.conf.ServerConfiguration;
import org.apache.bookkeeper.util.DiskChecker.DiskOutOfSpaceException;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class NodeDisksTest {
    private static final long GIB = 1L << 30;

    @TempDir
    Path directory;

    private static NodeDisks disks(Path data, Path journals, Duration session) {
        List<NodeAddress> nodes = NodeAddress.parseAll("a:3100,b:3100,c:3100");
        return new NodeDisks(new NodeSettings(nodes, nodes.getFirst(), data, journals, session, 0, 0));
    }

    @Test
    @Tag("root")
    void aDiskBelowItsReserveIsNamedOnce() throws IOException {
        try (var disk = LoopDisk.make(directory, 16)) {
            Path small = disk.mountPoint();
            Duration session = Duration.ofMinutes(1);
            NodeDisks one = disks(small, Files.createDirectory(small.resolve("journal")), session);
            NodeDisks two = disks(Files.createDirectory(directory.resolve("data")), small, session);
            assertThat(one.findings()).isEmpty();

            Path filler = disk.fill();
            for (NodeDisks disks : List.of(one, two)) {
                assertThat(disks.findings())
                        .map(Finding::text)
                        .filteredOn(text -> text.contains(small.toString()))
                        .singleElement()
                        .asString()
                        .startsWith("The disk of node a:3100 at " + small + " has 0 MiB free")
                        .endsWith("the node needs no restart.");
            }

            assertThat(two.findings())
                    .as("deleting messages frees nothing on a journal disk")
                    .noneMatch(finding -> finding.text().contains(small + " has")
                            && finding.text().contains("messages"));

            Files.delete(filler);
            Await.until(
                    "the space is back",
                    Duration.ofSeconds(30),
                    () -> one.findings().isEmpty());
        }
    }

    @Test
    void aSlowSyncCountsWhileItLastsAndUntilTheNextOne() throws IOException {
        NodeDisks disks = disks(directory, Files.createDirectory(directory.resolve("journal")), Duration.ofSeconds(2));

        disks.journalSyncs().time(() -> Await.until("it shows", Duration.ofSeconds(30), () -> isSlow(disks)));
        assertThat(isSlow(disks)).isTrue();

        disks.journalSyncs().time(() -> {});
        assertThat(isSlow(disks)).isFalse();
    }

    private static boolean isSlow(NodeDisks disks) {
        return disks.findings().stream().anyMatch(finding -> finding.cause() == Cause.DISK_SLOW);
    }

    @Test
    void theBookiesLimitFollowsADiskThatHasGrown() throws IOException {
        var conf = new ServerConfiguration();
        float atStart = GrowingDiskChecker.threshold(2 * GIB);
        conf.setDiskUsageThreshold(atStart).setDiskUsageWarnThreshold(atStart);
        var checker = new GrowingDiskChecker(conf);

        float used = checker.checkDir(disk(100 * GIB, 3 * GIB));

        assertThat(used).isGreaterThan(atStart).isLessThan(conf.getDiskLowWaterMarkUsageThreshold());
        assertThatThrownBy(() -> checker.checkDir(disk(100 * GIB, GIB))).isInstanceOf(DiskOutOfSpaceException.class);
    }

    private File disk(long totalBytes, long freeBytes) {
        return new File(directory.toString()) {
            @Override
            public long getTotalSpace() {
                return totalBytes;
            }

            @Override
            public long getUsableSpace() {
                return freeBytes;
            }
        };
    }
}
