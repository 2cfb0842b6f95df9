// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.ledgers;

import static io.keptlog.cluster.LocalCluster.createTopic;
import static io.keptlog.cluster.LocalCluster.log;
import static io.keptlog.cluster.ledgers.LedgerFixture.append;
import static io.keptlog.cluster.ledgers.LedgerFixture.readAll;
import static io.keptlog.storage.TestLogs.refused;
import static io.keptlog.storage.TestLogs.soon;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.keptlog.cluster.BookKeeperStore;
import io.keptlog.cluster.LocalCluster;
import io.keptlog.cluster.dev.LocalBookie;
import io.keptlog.domain.ClusterView.PartitionReplication;
import io.keptlog.domain.ClusterView.PartitionReplication.LedgerReplication;
import io.keptlog.domain.Durability;
import io.keptlog.domain.Durability.Visibility;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.QuorumPolicy;
import io.keptlog.storage.PartitionLog;
import io.keptlog.storage.PartitionLog.LogStatus;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Partitions with missing bookies or ledgers. */
@Tag("long")
class LostBookiesTest {
    @TempDir
    Path directory;

    @Test
    void withTooFewBookiesOpenLedgersContinueAndNewOwnersAreReadOnlyUntilThereAreEnough() throws Exception {
        var policy = new QuorumPolicy(3, 3, 2);
        try (var cluster = new LocalCluster(directory, 3);
                var first = new LedgerFixture(cluster);
                var second = new LedgerFixture(cluster)) {
            PartitionSpec spec = LedgerFixture.newSpec(Durability.PERSISTED);
            var expected = new ArrayList<String>();
            try (LedgerLog log = first.create(spec, policy)) {
                fill(log, expected, "before", 5);
                cluster.bookies().getFirst().close();
                first.awaitWritableBookies(2);
                second.awaitWritableBookies(2);
                fill(log, expected, "during", 20);
                log.endLedger();
                log.maintain(policy);
                fill(log, expected, "still the same ledger", 5);
                assertThat(log.ledgers()).hasSize(1);

                second.assertReadOnly(spec, policy, "needs 3 bookies, but only 2 are available", expected);
                assertThatThrownBy(() -> append(log, "the former owner is fenced"))
                        .isInstanceOf(KeptlogException.class);
            }
            cluster.addBookie(true);
            second.awaitWritableBookies(3);
            try (LedgerLog log = second.reopen(spec, policy)) {
                fill(log, expected, "after", 5);
                assertThat(readAll(log, 0)).isEqualTo(expected);
            }
        }
    }

    private static void fill(PartitionLog log, List<String> expected, String what, int count) {
        for (int i = 0; i < count; i++) {
            append(log, what + i);
            expected.add(what + i);
        }
    }

    @Test
    void recentMessagesAreReadWithoutBookies() throws Exception {
        try (var cluster = new LocalCluster(directory, 2);
                var broker = new LedgerFixture(cluster)) {
            String big = "x".repeat(20_000);
            PartitionStorage tenFramesInMemory = broker.storage(ReadMemory.of(10 * 20_000));
            try (LedgerLog log = broker.create(
                    tenFramesInMemory, LedgerFixture.newSpec(Durability.REPLICATED), QuorumPolicy.DEFAULT)) {
                for (int i = 0; i < 30; i++) {
                    append(log, i + big);
                }
                assertThat(readAll(log, 0)).hasSize(30);
                cluster.bookies().forEach(LocalBookie::close);
                assertThat(readAll(log, 25)).hasSize(5).first().isEqualTo("25" + big);
                assertThatThrownBy(() -> log.read(0, 1, 1 << 20, Visibility.TOPIC))
                        .as("older messages do need the bookies")
                        .isInstanceOf(KeptlogException.class);
            }
        }
    }

    @Test
    void aDamagedPartitionIsReportedAndDescribedAndOthersStayReadable() throws Exception {
        try (var cluster = new LocalCluster(directory, 2)) {
            PartitionSpec listGone;
            PartitionSpec ledgerGone;
            PartitionSpec healthy;
            try (BookKeeperStore broker = cluster.openBroker("first")) {
                PartitionRef topic = createTopic(broker, 3, Map.of());
                listGone = filled(broker, topic, 0);
                ledgerGone = filled(broker, topic, 1);
                healthy = filled(broker, topic, 2);
            }
            try (var admin = new LedgerFixture(cluster)) {
                admin.metadata.delete("/managed-ledgers/" + PartitionStorage.name(listGone));
                long ledger = admin.client
                        .storedLedgers(PartitionStorage.name(ledgerGone), soon())
                        .getFirst()
                        .ledgerId();
                admin.client.deleteLedger(ledger).get();
            }
            try (BookKeeperStore broker = cluster.openBroker("second")) {
                for (PartitionSpec damaged : List.of(listGone, ledgerGone)) {
                    refused(ErrorCode.PARTITION_DAMAGED, () -> log(broker, damaged.ref())
                            .status());
                    assertThat(broker.logs().faults())
                            .anyMatch(f -> f.toString().contains("partition " + damaged.ref()));
                    assertThat(broker.replication().secondCopies().unfit())
                            .anyMatch(
                                    reason -> reason.startsWith("Partition " + damaged.ref() + " cannot be opened. "));
                }
                assertThat(broker.replication().of(listGone.ref(), 0, 10).ledgers())
                        .isEmpty();
                assertThat(broker.replication().of(ledgerGone.ref(), 0, 10).ledgers())
                        .first()
                        .extracting(LedgerReplication::policy)
                        .as("BookKeeper does not know the ledger")
                        .isNull();
                assertThat(log(broker, healthy.ref()).status().endOffset()).isEqualTo(2);
            }
            cluster.bookies().getLast().close();
            try (BookKeeperStore broker = cluster.openBroker("third")) {
                Awaitility.await()
                        .atMost(Duration.ofSeconds(60))
                        .ignoreExceptions()
                        .until(() -> log(broker, healthy.ref()).status().state() == LogStatus.State.READ_ONLY);
                PartitionReplication readOnly = broker.replication().of(healthy.ref(), 0, 10);
                assertThat(readOnly.ledgers().stream()
                                .mapToLong(LedgerReplication::entries)
                                .sum())
                        .isEqualTo(2);
                assertThat(readOnly.entries())
                        .isNotEmpty()
                        .allMatch(e -> e.bookies().size() == 2);
            }
        }
    }

    private static PartitionSpec filled(BookKeeperStore broker, PartitionRef topic, int partition) {
        PartitionLog log = log(broker, topic, partition);
        append(log, "a");
        append(log, "b");
        return log.spec();
    }
}
