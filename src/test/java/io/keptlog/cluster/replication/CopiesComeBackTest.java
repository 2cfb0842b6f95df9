// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.replication;

import static io.keptlog.storage.TestLogs.soon;
import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.cluster.LocalCluster;
import io.keptlog.cluster.bookies.RepairRoom;
import io.keptlog.cluster.ledgers.BookieCopies;
import io.keptlog.cluster.ledgers.LedgerFixture;
import io.keptlog.cluster.ledgers.LedgerLog;
import io.keptlog.cluster.ledgers.OffsetLedger;
import io.keptlog.cluster.ledgers.PartitionStorage;
import io.keptlog.cluster.ledgers.StoredFrame.EntryPosition;
import io.keptlog.cluster.metadata.ClusterReports;
import io.keptlog.cluster.ownership.OwnedPartition;
import io.keptlog.domain.ConsumerKey;
import io.keptlog.domain.Durability;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.QuorumPolicy;
import io.keptlog.domain.message.MessageBatch;
import io.keptlog.domain.message.Slice.Gap;
import io.keptlog.storage.TestBatches;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.util.HashMap;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.springframework.util.FileSystemUtils;

/** Every kind of ledger gets its copies back without a command, and without AutoRecovery. */
@Tag("long")
class CopiesComeBackTest {
    private static final QuorumPolicy POLICY = QuorumPolicy.DEFAULT;
    private static final ConsumerKey CONSUMER = new ConsumerKey(ConsumerKey.Kind.CONSUMER, 1);
    /** More than the audit checks in one step. */
    private static final int MESSAGES = 220;

    private final PartitionSpec spec = LedgerFixture.newSpec(Durability.REPLICATED);

    @Test
    void afterAnOlderDiskAndAfterALostBookie(@TempDir Path directory) throws Exception {
        try (var cluster = new LocalCluster(directory, 2);
                var broker = new LedgerFixture(cluster)) {
            Path snapshot = directory.resolve("snapshot");
            copyDisk(cluster, broker, cluster.directory(0), snapshot);
            var guaranteed = new AtomicBoolean();
            try (LedgerLog log = broker.create(spec, POLICY);
                    OffsetLedger offsets = broker.storage.openOffsets(spec, POLICY);
                    ReplicaAuditor auditor = auditor(broker, new OwnedPartition(log, () -> offsets), guaranteed)) {
                fill(log);
                offsets.awaitReplicated(offsets.store(CONSUMER, 7, soon()), soon());
                auditor.start();

                for (boolean option : List.of(false, true)) {
                    Awaitility.await("a complete audit")
                            .atMost(Duration.ofMinutes(1))
                            .until(
                                    () -> auditor.result(spec),
                                    found -> found.counts().messages() == MESSAGES
                                            && found.ranges().isEmpty());
                    guaranteed.set(option);
                    copyDisk(cluster, broker, snapshot, cluster.directory(0));
                    awaitAllCopies(broker, log);
                }

                cluster.bookies().get(1).close();
                cluster.addBookie(true);
                awaitAllCopies(broker, log);
                offsets.awaitReplicated(offsets.store(CONSUMER, 8, soon()), soon());
            }

            cluster.bookies().get(0).close();
            cluster.addBookie(true);
            broker.awaitWritableBookies(2);
            try (LedgerLog log = broker.reopen(spec, POLICY);
                    OffsetLedger offsets = broker.storage.openOffsets(spec, POLICY)) {
                assertThat(LedgerFixture.readAll(log, 1)).hasSize(MESSAGES);
                assertThat(offsets.get(CONSUMER, soon())).hasValue(8);
                assertThat(log.append(idempotentBatch(), soon()).duplicate()).isTrue();
            }
            assertThat(new ClusterReports(broker.metadata).list()).isEmpty();
        }
    }

    @Test
    void anOldLedgerThatLacksCopiesEndsSoThatItCanBeRepairedOnRequest(@TempDir Path directory) throws Exception {
        try (var cluster = new LocalCluster(directory, 3);
                var broker = new LedgerFixture(cluster);
                LedgerLog log = broker.create(spec, new QuorumPolicy(3, 3, 2));
                OffsetLedger offsets = broker.storage.openOffsets(spec, POLICY);
                ReplicaAuditor auditor = auditor(broker, new OwnedPartition(log, () -> offsets), new AtomicBoolean())) {
            LedgerFixture.append(log, "message");
            cluster.replaceDisk(0);
            broker.awaitWritableBookies(3);
            LedgerFixture.age(log);
            auditor.start();

            Awaitility.await("the end of the ledger")
                    .atMost(Duration.ofMinutes(1))
                    .until(() -> !log.ledgers().getFirst().open());
        }
    }

    private static MessageBatch idempotentBatch() {
        return TestBatches.stamped(0, List.of(TestBatches.record(1, new byte[] {1})));
    }

    /** Only the snapshot of the producers remembers the deleted batch. */
    private static void fill(LedgerLog log) {
        log.append(idempotentBatch(), soon());
        log.sealActive(soon());
        for (int i = 0; i < MESSAGES; i++) {
            LedgerFixture.append(log, "message");
        }
        log.sealActive(soon());
        log.deleteSegments(1, Gap.Reason.RETENTION);
    }

    private static ReplicaAuditor auditor(LedgerFixture broker, OwnedPartition partition, AtomicBoolean guaranteed) {
        return new ReplicaAuditor(
                broker.client,
                () -> List.of(partition),
                () -> false,
                ref -> guaranteed.get(),
                new ClusterReports(broker.metadata),
                InstantSource.system(),
                RepairRoom.UNLIMITED,
                new AuditSettings(Duration.ofSeconds(3), Duration.ofSeconds(2), 8 << 20, null, false));
    }

    private static void copyDisk(LocalCluster cluster, LedgerFixture broker, Path from, Path to) throws Exception {
        cluster.bookies().getFirst().close();
        FileSystemUtils.deleteRecursively(to);
        FileSystemUtils.copyRecursively(from, to);
        cluster.restart(0);
        broker.awaitWritableBookies(2);
    }

    /** Reads each copy from its bookie, and does not believe the audit. */
    private void awaitAllCopies(LedgerFixture broker, LedgerLog log) {
        var copies = new BookieCopies(broker.client);
        String name = PartitionStorage.name(spec);
        Awaitility.await("all copies")
                .atMost(Duration.ofSeconds(90))
                .pollInterval(Duration.ofMillis(500))
                .ignoreExceptions()
                .untilAsserted(() -> {
                    var entries = new HashMap<>(log.entries());
                    entries.put(
                            Long.valueOf(broker.metadata
                                    .get("/keptlog/offsets/" + name)
                                    .text()),
                            1L);
                    entries.put(
                            Long.valueOf(broker.metadata
                                    .get("/keptlog/producers/" + name)
                                    .text()
                                    .split(",", -1)[1]),
                            1L);
                    for (var ledger : broker.client.ledgers(entries.keySet(), entries, soon())) {
                        for (long entry = 0; entry < ledger.entries(); entry++) {
                            assertThat(ledger.bookiesOf(entry)).hasSize(2);
                            for (String bookie : ledger.bookiesOf(entry)) {
                                soon().get(copies.read(bookie, new EntryPosition(ledger.ledgerId(), entry)));
                            }
                        }
                    }
                });
    }
}
