// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.node;

import static io.keptlog.cluster.node.LocalNodes.PATIENCE;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.collect.Range;
import io.keptlog.cluster.BookKeeperStore;
import io.keptlog.cluster.LocalCluster;
import io.keptlog.cluster.bookies.OwnBookie;
import io.keptlog.cluster.ledgers.LedgerFixture;
import io.keptlog.domain.ClusterView.BookieView;
import io.keptlog.domain.ClusterView.PartitionReplication.LedgerReplication;
import io.keptlog.domain.DepthReport.EntryPlace;
import io.keptlog.domain.Durability;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.PartitionSpec.LogOptions;
import io.keptlog.storage.PartitionLog;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.IntStream;
import org.awaitility.Awaitility;
import org.awaitility.core.ConditionFactory;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** The quick version of {@link GrowingClusterIT}: the nodes only say that their disks are small. */
@Tag("long")
class FourthNodeTest {
    private static final int LEDGERS = 8;
    private static final int LEDGER_BYTES = 1_100_000;
    private static final LogOptions OPTIONS = new LogOptions(1 << 30, Durability.REPLICATED, 1000, 1 << 20, false);
    private static final List<String> MESSAGES = IntStream.range(0, 4)
            .mapToObj(i -> ("" + i).repeat(LEDGER_BYTES / 4))
            .toList();

    private final Map<Integer, BookKeeperStore> brokers = new TreeMap<>();
    private LocalNodes nodes;
    private List<PartitionRef> partitions;
    private volatile Map<Long, Range<Long>> badCopies = Map.of();

    @Test
    @Timeout(600)
    void aFourthNodeTakesItsShareAndTheAuditFollowsTheCopies(@TempDir Path directory) throws Exception {
        nodes = new LocalNodes(directory, null);
        start(0, 1, 2);
        PartitionRef topic = LocalCluster.createTopic(brokers.get(0), LEDGERS, Map.of(), OPTIONS);
        partitions = IntStream.range(0, LEDGERS)
                .mapToObj(id -> new PartitionRef(topic.streamId(), topic.topicId(), id))
                .toList();
        partitions.forEach(partition -> MESSAGES.forEach(message -> LedgerFixture.append(log(partition), message)));

        // All messages are in open ledgers so far.
        start(3);
        eventually().until(() -> entriesOn(3) > 0);
        brokers.remove(3).close();
        nodes.stop(3);
        eventually().untilAsserted(() -> assertThat(lacking()).containsExactly(bookie(3)));

        start(3);
        eventually()
                .during(Duration.ofSeconds(6))
                .untilAsserted(() -> assertThat(brokers.keySet().stream().map(this::entriesOn))
                        .containsOnly(3L * LEDGERS * MESSAGES.size() / 4));
        eventually().untilAsserted(() -> assertThat(lacking()).isEmpty());
        for (PartitionRef partition : partitions) {
            eventually()
                    .untilAsserted(() -> assertThat(brokers.get(0)
                                    .replication()
                                    .depth(partition, new EntryPlace(0, 0), 100)
                                    .ranges())
                            .isNotEmpty()
                            .allMatch(range -> range.present() == 3));
            assertThat(LedgerFixture.readAll(log(partition), 0).equals(MESSAGES))
                    .isTrue();
        }
        eventually()
                .until(() -> brokers.values().stream().anyMatch(broker -> broker.takeScrubbedBytes() >= LEDGER_BYTES));

        badCopies = Map.of(ledgers().getFirst().ledgerId(), Range.closed(0L, 1L));
        eventually().until(this::knowsOfABadCopy);
        badCopies = Map.of();
        eventually().until(() -> !knowsOfABadCopy());
    }

    @AfterEach
    void stop() {
        brokers.values().forEach(BookKeeperStore::close);
        nodes.close();
    }

    private void start(int... started) throws Exception {
        nodes.start(started);
        for (int node : started) {
            OwnBookie.Space real = nodes.get(node).bookie().space();
            brokers.put(node, nodes.openBroker(node));
            brokers.get(node).useOwnBookie(new OwnBookie() {
                @Override
                public Space space() {
                    return new Space(real.bookie(), (long) LEDGERS * LEDGER_BYTES, 0);
                }

                @Override
                public Map<Long, Range<Long>> takeBadCopies() {
                    return badCopies;
                }
            });
        }
    }

    private static ConditionFactory eventually() {
        return Awaitility.await()
                .atMost(PATIENCE.multipliedBy(2))
                .pollDelay(Duration.ZERO)
                .pollInterval(Duration.ofMillis(300))
                .ignoreException(KeptlogException.class);
    }

    private PartitionLog log(PartitionRef partition) {
        return LocalCluster.log(brokers.get(0), partition);
    }

    private String bookie(int node) {
        return nodes.addresses.get(node).bookieId();
    }

    private List<LedgerReplication> ledgers() {
        return partitions.stream()
                .flatMap(partition -> brokers.get(0).replication().of(partition, 0, 0).ledgers().stream())
                .filter(ledger -> ledger.entries() > 0)
                .toList();
    }

    private long entriesOn(int node) {
        return ledgers().stream()
                .filter(ledger -> ledger.bookiesOf(0).contains(bookie(node)))
                .mapToLong(LedgerReplication::entries)
                .sum();
    }

    private List<String> lacking() {
        return brokers.get(0).replication().bookies().stream()
                .filter(bookie -> bookie.underReplicatedLedgers() > 0)
                .map(BookieView::id)
                .toList();
    }

    private boolean knowsOfABadCopy() {
        return brokers.values().stream()
                .anyMatch(broker ->
                        !broker.replication().secondCopies().findings().bad().isEmpty());
    }
}
