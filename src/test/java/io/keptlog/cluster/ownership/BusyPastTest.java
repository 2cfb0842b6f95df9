// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.ownership;

import static io.keptlog.storage.TestLogs.soon;
import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.cluster.BookKeeperStore;
import io.keptlog.cluster.LocalCluster;
import io.keptlog.cluster.ledgers.LedgerFixture;
import io.keptlog.cluster.ledgers.OffsetLedger;
import io.keptlog.cluster.ledgers.PartitionStorage;
import io.keptlog.domain.ConsumerKey;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.storage.ClaimLog;
import io.keptlog.storage.ClaimRecord;
import io.keptlog.storage.IdempotentAppendContract;
import io.keptlog.storage.PartitionLog;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Counts the entries that the next owner of a queue would read and write after a kill. Each takes a request. */
@Tag("long")
class BusyPastTest {
    private static LocalCluster cluster;
    private static BookKeeperStore broker;
    private static LedgerFixture observer;

    private final PartitionLog log = LocalCluster.log(broker, LocalCluster.createTopic(broker, 1, Map.of()));
    private final PartitionSpec spec = log.spec();

    @BeforeAll
    static void start(@TempDir Path directory) throws Exception {
        cluster = new LocalCluster(directory, 2);
        broker = cluster.openBroker("broker");
        observer = new LedgerFixture(cluster);
    }

    @AfterAll
    static void stop() throws Exception {
        observer.close();
        broker.close();
        cluster.close();
    }

    private OffsetLedger offsets() {
        return broker.ownership().acquire(spec).offsets();
    }

    /** Writes one entry for each record. Only the last {@code kept} records are still needed at the end. */
    private void claim(int records, int bytesEach, int kept) {
        OffsetLedger offsets = offsets();
        ClaimLog claims = offsets.claims(0);
        for (int i = 1; i <= records; i++) {
            var record = new ClaimRecord(i, Math.max(1, i - kept + 1), i, i + 1L, new byte[bytesEach]);
            long number =
                    claims.append(claims.position(), List.of(record), soon()).orElseThrow();
            offsets.awaitReplicated(number, soon());
        }
    }

    /** Writes one more entry, because its receipt tells how many the ledger had. */
    private long entriesOfOffsets() {
        OffsetLedger offsets = offsets();
        long number = offsets.store(new ConsumerKey(ConsumerKey.Kind.CONSUMER, 1), 0, soon());
        return offsets.awaitReplicated(number, soon()).entryId();
    }

    private static void eventually(Runnable assertion) {
        Awaitility.await()
                .pollInterval(Duration.ofMillis(500))
                .atMost(Duration.ofSeconds(40))
                .untilAsserted(assertion::run);
    }

    @Test
    void fewFramesAreLeftToReplayOnceTheBrokerIsQuiet() {
        for (int i = 0; i < 300; i++) {
            log.append(IdempotentAppendContract.once("key " + i, "body"), soon());
        }
        String path = "/keptlog/producers/" + PartitionStorage.name(spec);
        long end = log.status().endOffset();
        eventually(() -> {
            long snapshotEnd = Long.parseLong(observer.metadata.get(path).text().split(",", -1)[0]);
            // Each frame has two messages.
            assertThat((end - snapshotEnd) / 2).as("frames after the snapshot").isLessThan(100);
        });
    }

    /** The second case has few entries, but results of jobs make them large, and their snapshot exceeds 1 MiB. */
    @ParameterizedTest
    @CsvSource({"300, 50, 300, 110", "60, 65536, 20, 35"})
    void fewEntriesOfClaimsAreLeftToReplayOnceTheBrokerIsQuiet(int records, int bytesEach, int kept, int entriesMax) {
        claim(records, bytesEach, kept);
        eventually(() -> assertThat(entriesOfOffsets()).isLessThan(entriesMax));
    }

    @Test
    void theNextOwnerWritesTheRecordsOfClaimsBackInOneEntry() {
        claim(80, 50, 80);
        OffsetLedger former = offsets();
        broker.ownership().dropAll();
        Awaitility.await("the partition is open again")
                .atMost(Duration.ofMinutes(1))
                .ignoreException(KeptlogException.class)
                .until(() -> !offsets().equals(former));

        assertThat(entriesOfOffsets())
                .as("one entry of offsets, and one of claims")
                .isEqualTo(2);
        assertThat(offsets().claims(0).replay().records()).hasSize(80);
    }
}
