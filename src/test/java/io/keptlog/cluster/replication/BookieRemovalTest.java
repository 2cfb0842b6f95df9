// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.replication;

import static io.keptlog.storage.TestLogs.refused;
import static io.keptlog.storage.TestLogs.soon;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.keptlog.cluster.LocalCluster;
import io.keptlog.cluster.bookies.RepairRoom;
import io.keptlog.cluster.ledgers.LedgerFixture;
import io.keptlog.cluster.ledgers.LedgerLog;
import io.keptlog.cluster.ledgers.LedgerRepair;
import io.keptlog.cluster.support.NodeAddress;
import io.keptlog.domain.ClusterView.Removal;
import io.keptlog.domain.Durability;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.QuorumPolicy;
import io.keptlog.system.harness.Await;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.springframework.util.FileSystemUtils;

@Tag("long")
class BookieRemovalTest {
    private final PartitionSpec spec = LedgerFixture.newSpec(Durability.REPLICATED);

    private BookieRemoval removal(LedgerFixture broker, NodeAddress listed) {
        return new BookieRemoval(
                broker.client,
                new LedgerRepair(broker.client, RepairRoom.UNLIMITED, bytes -> {}),
                List.of(listed),
                () -> Optional.of(spec)
                        .filter(broker.storage::lacksConfirmedEntries)
                        .map(PartitionSpec::ref),
                Duration.ZERO);
    }

    @Test
    void aLedgerThatIsDeletedWhileItMovesIsNoReasonToRefuse(@TempDir Path directory) throws Exception {
        try (var cluster = new LocalCluster(directory, 3);
                var broker = new LedgerFixture(cluster)) {
            broker.awaitWritableBookies(3);
            String bookie;
            try (LedgerLog log = broker.create(spec, QuorumPolicy.DEFAULT)) {
                LedgerFixture.append(log, "soon deleted");
                bookie = log.ensemble().getFirst();
            }
            var deleted = new AtomicBoolean();
            var deleting = new LedgerRepair(broker.client, RepairRoom.UNLIMITED, bytes -> {
                if (!deleted.getAndSet(true)) {
                    broker.storage.delete(spec);
                }
            });
            var removal = new BookieRemoval(broker.client, deleting, List.of(), Optional::empty, Duration.ZERO);

            assertThat(removal.step(bookie, List.of(), soon())).isEqualTo(new Removal(bookie, Removal.State.MOVING, 0));
            assertThat(deleted).isTrue();
        }
    }

    @Test
    void aNodeThatMayHaveTheOnlyCopyOfTheNewestEntriesStays(@TempDir Path directory) throws Exception {
        try (var cluster = new LocalCluster(directory, 2);
                var former = new LedgerFixture(cluster);
                var broker = new LedgerFixture(cluster)) {
            // Its owner never closes it.
            LedgerLog abandoned = former.create(spec, QuorumPolicy.DEFAULT);
            LedgerFixture.append(abandoned, "on both");
            Path snapshot = directory.resolve("snapshot");
            cluster.bookies().getFirst().close();
            FileSystemUtils.copyRecursively(cluster.directory(0), snapshot);
            cluster.restart(0);
            former.awaitWritableBookies(2);
            LedgerFixture.append(abandoned, "on one");
            abandoned.saveHighWaterMark(null);
            cluster.bookies().forEach(bookie -> bookie.close());
            FileSystemUtils.deleteRecursively(cluster.directory(0));
            FileSystemUtils.copyRecursively(snapshot, cluster.directory(0));
            cluster.restart(0);
            cluster.addBookie(true);
            broker.awaitWritableBookies(2);
            NodeAddress listed =
                    NodeAddress.ofBookie(cluster.bookies().getFirst().id());
            String bookie = cluster.bookies().get(1).id();
            String node = NodeAddress.ofBookie(bookie).toString();
            BookieRemoval removal = removal(broker, listed);

            assertThatThrownBy(() -> removal.step(listed.toString(), List.of(), soon()))
                    .hasMessageContaining("that list never changes");
            refused(ErrorCode.NOT_FOUND, () -> removal.step("four", List.of(), soon()));
            assertThat(removal.step(node, List.of(), soon())).isEqualTo(new Removal(bookie, Removal.State.MOVING, 0));
            assertThatThrownBy(() -> removal.step(node, List.of(), soon()))
                    .hasMessageContaining("lacks acknowledged entries");
            assertThat(broker.client.bookies().leaving().now()).isEmpty();

            cluster.restart(1);
            broker.awaitWritableBookies(3);
            broker.reopen(spec, QuorumPolicy.DEFAULT).close();
            assertThat(removal.step(node, List.of(), soon()).ledgers()).isZero();
            assertThat(removal.step(node, List.of(), soon()).state()).isEqualTo(Removal.State.EMPTY);
            cluster.bookies().get(1).close();
            Await.until(
                    "it is away",
                    Duration.ofMinutes(1),
                    () -> !broker.client.bookies().live(soon()).contains(bookie));
            assertThat(removal.step(node, List.of(), soon()).state()).isEqualTo(Removal.State.REMOVED);
            assertThat(broker.client.bookies().all(soon())).doesNotContain(bookie);
            try (LedgerLog log = broker.reopen(spec, QuorumPolicy.DEFAULT)) {
                assertThat(LedgerFixture.readAll(log, 0)).containsExactly("on both", "on one");
            }
        }
    }
}
