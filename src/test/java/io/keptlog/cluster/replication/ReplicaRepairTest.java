// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.replication;

import static io.keptlog.storage.TestLogs.refused;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.collect.Sets;
import io.keptlog.cluster.LocalCluster;
import io.keptlog.cluster.bookies.RepairRoom;
import io.keptlog.cluster.ledgers.LedgerClient;
import io.keptlog.cluster.ledgers.LedgerFixture;
import io.keptlog.cluster.ledgers.LedgerLog;
import io.keptlog.cluster.ledgers.PartitionStorage;
import io.keptlog.cluster.ownership.OwnedPartition;
import io.keptlog.domain.ClusterView.DecommissionReport;
import io.keptlog.domain.ClusterView.DecommissionReport.LastCopies;
import io.keptlog.domain.ClusterView.DecommissionReport.StrandedStream;
import io.keptlog.domain.ClusterView.PartitionReplication.LedgerReplication;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.DepthReport;
import io.keptlog.domain.DepthReport.CopyState;
import io.keptlog.domain.DepthReport.DepthCounts;
import io.keptlog.domain.DepthReport.DepthRange;
import io.keptlog.domain.DepthReport.EntryPlace;
import io.keptlog.domain.DepthReport.KeptDepth;
import io.keptlog.domain.DepthReport.RepairReport;
import io.keptlog.domain.Durability;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.QuorumPolicy;
import io.keptlog.domain.RecoveryReport;
import io.keptlog.storage.RecoveryReports;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CopyOnWriteArrayList;
import org.apache.bookkeeper.client.BookKeeper;
import org.apache.bookkeeper.client.RackawareEnsemblePlacementPolicy;
import org.apache.bookkeeper.conf.ClientConfiguration;
import org.apache.bookkeeper.net.BookieId;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Missing copies are found exactly, and restored on request or by the auditor. */
@Tag("long")
class ReplicaRepairTest {
    private static final QuorumPolicy POLICY = new QuorumPolicy(3, 3, 2);
    private static final Duration SETTLED = Duration.ofSeconds(3);
    private static final int ALL = 1000;

    @TempDir
    Path directory;

    private LocalCluster cluster;
    private LedgerFixture broker;
    private PartitionSpec spec;
    private ReplicaRepair repair;
    private final Reports reports = new Reports();

    private static final class Reports implements RecoveryReports {
        final List<RecoveryReport> stored = new CopyOnWriteArrayList<>();
        volatile int refusals;

        @Override
        public void add(RecoveryReport report) {
            if (refusals > 0) {
                refusals--;
                throw new KeptlogException(ErrorCode.SYNC_FAILED, "the metadata store does not answer");
            }
            stored.add(report);
        }

        @Override
        public List<RecoveryReport> list() {
            return List.copyOf(stored);
        }
    }

    @BeforeEach
    void start() throws Exception {
        cluster = new LocalCluster(directory, 3);
        broker = new LedgerFixture(cluster);
        spec = LedgerFixture.newSpec(Durability.PERSISTED);
        repair = new ReplicaRepair(
                broker.client, RepairRoom.UNLIMITED, InstantSource.system(), SETTLED, bytes -> {}, bytes -> {});
    }

    @AfterEach
    void stop() throws Exception {
        broker.close();
        cluster.close();
    }

    private static Deadline deadline() {
        return Deadline.inMillis(30_000);
    }

    private List<LedgerReplication> ledgers() {
        return broker.client.storedLedgers(PartitionStorage.name(spec), deadline());
    }

    private DepthReport check(EntryPlace from, int entriesMax) {
        return repair.check(ledgers(), spec.incarnation(), from, entriesMax, deadline());
    }

    private List<DepthRange> missing() {
        return check(EntryPlace.FIRST, ALL).notFull();
    }

    private RepairReport repair() {
        return repair.repair(this::ledgers, spec.incarnation(), EntryPlace.FIRST, ALL, bookie -> true, deadline());
    }

    private static void append(LedgerLog log, String what, int count) {
        for (int i = 0; i < count; i++) {
            LedgerFixture.append(log, what + i);
        }
    }

    /** An append waits for the ack quorum only, so the last copy may still be on its way. */
    private void awaitAllCopies(LedgerLog log) {
        Awaitility.await("all copies").atMost(Duration.ofMinutes(1)).untilAsserted(() -> {
            var ofAnyAge = new ReplicaRepair(
                    broker.client,
                    RepairRoom.UNLIMITED,
                    InstantSource.system(),
                    Duration.ZERO,
                    bytes -> {},
                    bytes -> {});
            DepthReport found = ofAnyAge.check(log.ledgers(), spec.incarnation(), EntryPlace.FIRST, ALL, deadline());
            assertThat(found.notFull()).isEmpty();
            assertThat(found.ranges())
                    .last()
                    .extracting(DepthRange::toOffset)
                    .isEqualTo(log.status().endOffset());
        });
    }

    private ReplicaAuditor startAuditor(LedgerLog log, boolean guaranteed) {
        return startAuditor(log, guaranteed, false);
    }

    private ReplicaAuditor startAuditor(LedgerLog log, boolean guaranteed, boolean partitionsMove) {
        var partition = new OwnedPartition(log, () -> {
            throw new AssertionError("the auditor needs no offsets");
        });
        var auditor = new ReplicaAuditor(
                broker.client,
                () -> List.of(partition),
                () -> partitionsMove,
                ref -> guaranteed,
                reports,
                InstantSource.system(),
                RepairRoom.UNLIMITED,
                new AuditSettings(SETTLED, Duration.ofSeconds(2), 8 << 20, null, false));
        auditor.start();
        return auditor;
    }

    private KeptDepth await(ReplicaAuditor auditor, long belowWriteQuorum, long messages) {
        Awaitility.await("below the write quorum: " + belowWriteQuorum)
                .atMost(Duration.ofSeconds(90))
                .untilAsserted(() -> {
                    DepthCounts counts = auditor.result(spec).counts();
                    assertThat(counts.belowWriteQuorum()).isEqualTo(belowWriteQuorum);
                    assertThat(counts.messages()).isEqualTo(messages);
                });
        return auditor.result(spec);
    }

    /**
     * @param copies how many copies are restored
     */
    private void assertRestored(boolean byAuditor, long from, long to, long copies) {
        try (LedgerLog log = broker.reopen(spec, POLICY)) {
            long end = log.status().endOffset();
            if (byAuditor) {
                try (ReplicaAuditor onlyReports = startAuditor(log, false)) {
                    KeptDepth found = await(onlyReports, to - from, end);
                    assertThat(found.counts().atAckQuorum()).isEqualTo(to - from);
                    assertThat(found.ranges().getFirst().fromOffset()).isEqualTo(from);
                    assertThat(found.ranges().getLast().toOffset()).isEqualTo(to);
                    assertThat(found.written()).isZero();
                }
                try (ReplicaAuditor restores = startAuditor(log, true)) {
                    KeptDepth whole = await(restores, 0, end);
                    assertThat(whole.written()).isEqualTo(copies);
                    assertThat(whole.ranges()).isEmpty();
                }
            } else {
                RepairReport repaired = repair();
                assertThat(repaired.failures()).isEmpty();
                assertThat(repaired.written() + repaired.replicated()).isEqualTo(copies);
            }
            assertThat(missing()).isEmpty();
            assertThat(LedgerFixture.readAll(log, 0)).hasSize((int) end);
        }
        assertThat(reports.stored).isEmpty();
    }

    @Test
    void aRepairWritesCopiesAlthoughItsRateDoesNotLetItCheckAllEntriesInTime() throws Exception {
        try (LedgerLog log = broker.create(spec, POLICY)) {
            cluster.bookies().get(1).close();
            // Each message fills the ledger, and a broker that still counts three bookies would try to begin the next
            // one.
            broker.awaitWritableBookies(2);
            append(log, "x".repeat(1 << 20), 10);
        }
        cluster.restart(1);
        broker.awaitWritableBookies(3);
        Awaitility.await()
                .atMost(Duration.ofMinutes(1))
                .until(() -> missing().getFirst().absent() == 1);
        var throttled = new ReplicaRepair(
                broker.client,
                RepairRoom.UNLIMITED,
                InstantSource.system(),
                SETTLED,
                bytes -> Deadline.inMillis(1_500).parkUntil(() -> false),
                bytes -> {});

        RepairReport report = throttled.repair(
                this::ledgers, spec.incarnation(), EntryPlace.FIRST, ALL, bookie -> false, Deadline.inMillis(12_000));

        assertThat(report.written()).isPositive();
        assertThat(report.after().notFull()).isEmpty();
        assertThat(report.after().next()).isNotNull();
    }

    /** Expects one range with Qa copies. */
    private DepthRange assertMissing(String bookie, CopyState state) {
        List<DepthRange> missing = missing();
        assertThat(missing).hasSize(1);
        DepthRange range = missing.getFirst();
        assertThat(range.depth()).isEqualTo(DepthRange.Depth.AT_ACK_QUORUM);
        assertThat(range.lacking()).isEqualTo(Map.of(bookie, state));
        return range;
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aClosedLedgerLacksWhatWasWrittenWhileABookieWasAway(boolean byAuditor) throws Exception {
        LedgerLog log = broker.create(spec, POLICY);
        append(log, "on all ", 5);
        awaitAllCopies(log);
        String away = cluster.bookies().get(1).id();
        cluster.bookies().get(1).close();
        append(log, "on two ", 7);
        log.close();
        cluster.restart(1);
        broker.awaitWritableBookies(3);

        DepthRange range = assertMissing(away, CopyState.ABSENT);
        assertThat(range.fromOffset()).isEqualTo(5);
        assertThat(range.toOffset()).isEqualTo(12);
        assertRestored(byAuditor, 5, 12, 7);
    }

    @Test
    void aBookieIsNotAskedWhileItIsAwayAndAtOnceWhenItIsBack() throws Exception {
        try (LedgerLog log = broker.create(spec, new QuorumPolicy(3, 3, 3))) {
            append(log, "on all ", 5);
        }
        Set<String> all = broker.client.bookies().live(deadline());
        String away = cluster.bookies().get(1).id();
        cluster.bookies().get(1).close();
        assertThat(missing()).isNotEmpty();

        repair.askOnly(Sets.difference(all, Set.of(away)));
        cluster.restart(1);
        broker.awaitWritableBookies(3);
        assertThat(missing().getFirst().lacking()).isEqualTo(Map.of(away, CopyState.UNREACHABLE));

        repair.askOnly(all);
        assertThat(missing()).isEmpty();
    }

    /** Without this, a recovery replaces a missing bookie only if its failure arrives before the ack quorum does. */
    public static final class WaitForAllCopies extends RackawareEnsemblePlacementPolicy {
        @Override
        public boolean areAckedBookiesAdheringToPlacementPolicy(Set<BookieId> acked, int writeQuorum, int ackQuorum) {
            return acked.size() >= writeQuorum;
        }
    }

    /** A recovery replaces a missing bookie only from the entries on that it recovers. */
    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aRecoveredLedgerLacksWhatWasWrittenBeforeItsEnsembleChanged(boolean byAuditor) throws Exception {
        LedgerLog writer = broker.create(spec, POLICY);
        long ledgerId = writer.ledgers().getFirst().ledgerId();
        append(writer, "on all ", 5);
        awaitAllCopies(writer);
        String away = cluster.bookies().get(1).id();
        cluster.bookies().get(1).close();
        broker.awaitWritableBookies(2);
        append(writer, "on two ", 6);
        cluster.addBookie(true);
        broker.awaitWritableBookies(3);
        var conf = new ClientConfiguration().setMetadataServiceUri(cluster.bookKeeperUri());
        conf.setEnsemblePlacementPolicy(WaitForAllCopies.class);
        conf.setEnforceMinNumFaultDomainsForWrite(true);
        try (BookKeeper other = BookKeeper.forConfig(conf).build()) {
            other.openLedger(ledgerId, BookKeeper.DigestType.CRC32C, LedgerClient.NO_PASSWORD)
                    .close();
        }
        cluster.restart(1);
        broker.awaitWritableBookies(4);

        var ensembles = new TreeMap<>(ledgers().getFirst().ensembles());
        assertThat(ensembles).as("the recovery has changed the ensemble").hasSize(2);
        DepthRange range = assertMissing(away, CopyState.ABSENT);
        assertThat(range.fromOffset()).isEqualTo(5);
        assertThat(range.toOffset()).isEqualTo(ensembles.lastKey()).isGreaterThan(range.fromOffset());
        assertRestored(byAuditor, range.fromOffset(), range.toOffset(), range.messages());
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void theCopiesOfALostBookieAreRestoredAsSoonAsThereIsASpareOne(boolean byAuditor) throws Exception {
        LedgerLog log = broker.create(spec, POLICY);
        append(log, "kept ", 9);
        awaitAllCopies(log);
        log.close();
        assertThat(missing()).isEmpty();
        String gone = cluster.bookies().get(2).id();
        cluster.bookies().get(2).close();
        broker.awaitWritableBookies(2);
        DepthRange range = assertMissing(gone, CopyState.UNREACHABLE);
        assertThat(range.fromOffset()).isZero();
        assertThat(range.toOffset()).isEqualTo(9);
        RepairReport withoutSpare = repair();
        assertThat(withoutSpare.replicated()).isZero();
        assertThat(withoutSpare.failures()).hasSize(1);
        assertThat(withoutSpare.after().notFull()).hasSize(1);

        cluster.addBookie(true);
        broker.awaitWritableBookies(3);
        assertRestored(byAuditor, 0, 9, 1);
    }

    // Reported elsewhere: BookKeeper #2908.
    @Test
    void aDamagedCopyIsReportedAsCorruptAndReplaced() throws Exception {
        LedgerLog log = broker.create(spec, POLICY);
        for (int i = 0; i < 5; i++) {
            LedgerFixture.append(log, "entry-" + i, "second message");
        }
        awaitAllCopies(log);
        log.close();
        cluster.damage(2, "entry-3");
        broker.awaitWritableBookies(3);
        DepthRange range = assertMissing(cluster.bookies().get(2).id(), CopyState.CORRUPT);
        assertThat(range.fromOffset()).isEqualTo(6);
        assertThat(range.toOffset()).isEqualTo(8);

        RepairReport repaired = repair();
        assertThat(repaired.failures()).isEmpty();
        assertThat(repaired.written()).isEqualTo(1);
        assertThat(missing()).isEmpty();
    }

    @Test
    void theLedgerInUseIsClosedAndCompletedWhenItsBookieIsBack() throws Exception {
        try (LedgerLog log = broker.create(spec, POLICY);
                ReplicaAuditor auditor = startAuditor(log, true)) {
            append(log, "on all ", 5);
            awaitAllCopies(log);
            cluster.bookies().get(1).close();
            broker.awaitWritableBookies(2);
            append(log, "on two ", 8);
            assertThat(await(auditor, 13, 13).counts().atAckQuorum()).isEqualTo(13);
            assertThat(auditor.streams()).singleElement().satisfies(s -> {
                assertThat(s.counts().atAckQuorum()).isEqualTo(13);
                assertThat(s.unaudited()).isZero();
            });
            long open = log.ledgers().getLast().ledgerId();

            cluster.restart(1);
            broker.awaitWritableBookies(3);
            assertThat(await(auditor, 0, 13).written()).isEqualTo(8);
            assertThat(log.ledgers().getFirst().ledgerId()).isEqualTo(open);
            assertThat(log.ledgers().getFirst().open()).isFalse();

            append(log, "after ", 3);
            assertThat(LedgerFixture.readAll(log, 0)).hasSize(16);
            await(auditor, 0, 16);
        }
        assertThat(missing()).isEmpty();
    }

    @Test
    void anEntryThatNoBookieHasIsReportedOnceAndAgainOnlyIfTheReportWasNotStored() throws Exception {
        LedgerLog log = broker.create(spec, POLICY);
        append(log, "kept ", 4);
        awaitAllCopies(log);
        log.close();
        for (int i = 0; i < 3; i++) {
            cluster.damage(i, "kept 2");
        }
        broker.awaitWritableBookies(3);
        reports.refusals = 1;
        try (LedgerLog reopened = broker.reopen(spec, POLICY)) {
            // The second auditor is that of the next owner.
            for (int owner = 0; owner < 2; owner++) {
                try (ReplicaAuditor auditor = startAuditor(reopened, true)) {
                    KeptDepth found = await(auditor, 1, 4);
                    assertThat(found.counts().lost()).isEqualTo(1);
                    assertThat(found.failures()).singleElement().asString().contains("No bookie has a good copy");
                    Awaitility.await("another check")
                            .atMost(Duration.ofSeconds(30))
                            .until(() -> reports.refusals == 0
                                    && !reports.stored.isEmpty()
                                    && !found.lookedAt()
                                            .equals(auditor.result(spec).lookedAt()));
                    // The second check starts at the lost entry, and must find its offsets from the entries beside it.
                    DepthRange lost = auditor.result(spec).ranges().getFirst();
                    assertThat(lost.fromOffset()).isEqualTo(2);
                    assertThat(lost.toOffset()).isEqualTo(3);
                    assertThat(reports.stored).singleElement().satisfies(report -> {
                        assertThat(report.partition()).isEqualTo(spec.ref());
                        assertThat(report.fromOffset()).isEqualTo(2);
                        assertThat(report.toOffset()).isEqualTo(3);
                        assertThat(report.acknowledgedPossible()).isTrue();
                    });
                }
            }
        }
    }

    @Test
    void theReportOfALostFirstEntryNamesItsOffset() throws Exception {
        LedgerLog log = broker.create(spec, POLICY);
        append(log, "kept ", 4);
        awaitAllCopies(log);
        log.close();
        for (int i = 0; i < 3; i++) {
            cluster.damage(i, "kept 0");
        }
        broker.awaitWritableBookies(3);

        try (LedgerLog reopened = broker.reopen(spec, POLICY);
                ReplicaAuditor auditor = startAuditor(reopened, true)) {
            Awaitility.await("the report")
                    .atMost(Duration.ofMinutes(1))
                    .until(() -> auditor.result(spec) != null && !reports.stored.isEmpty());

            assertThat(reports.stored).singleElement().satisfies(report -> {
                assertThat(report.fromOffset()).isZero();
                assertThat(report.toOffset()).isEqualTo(1);
            });
        }
    }

    @Test
    void youngEntriesOfAnOpenLedgerAreNotCheckedAndACheckContinuesWhereTheLastOneEnded() {
        // The clock stands still, so that the entries stay young however long the test takes.
        repair = new ReplicaRepair(
                broker.client,
                RepairRoom.UNLIMITED,
                InstantSource.fixed(Instant.now()),
                SETTLED,
                bytes -> {},
                bytes -> {});
        LedgerLog log = broker.create(spec, POLICY);
        append(log, "young", 5);
        awaitAllCopies(log);
        assertThat(check(EntryPlace.FIRST, ALL).entries()).isZero();
        log.close();
        DepthReport some = check(EntryPlace.FIRST, 2);
        assertThat(some.entries()).isEqualTo(2);
        assertThat(some.next().entryId()).isEqualTo(2);
        DepthReport rest = check(some.next(), ALL);
        assertThat(rest.entries()).isEqualTo(3);
        assertThat(rest.ranges().getFirst().fromOffset()).isEqualTo(2);
        assertThat(rest.next()).isNull();
    }

    @Test
    void entriesThatWereWrittenWhileTheClockWasAheadAreChecked() {
        repair = new ReplicaRepair(
                broker.client,
                RepairRoom.UNLIMITED,
                InstantSource.fixed(Instant.now().minusSeconds(7_200)),
                SETTLED,
                bytes -> {},
                bytes -> {});
        LedgerLog log = broker.create(spec, POLICY);
        append(log, "ahead", 5);
        awaitAllCopies(log);
        assertThat(check(EntryPlace.FIRST, ALL).entries()).isPositive();
    }

    @Test
    void aDecommissionCheckNamesTheStreamsThatNeedTheBookieAndTheLedgersWithTheirLastCopiesThere() {
        LedgerLog log = broker.create(spec, POLICY);
        append(log, "kept", 3);
        log.close();
        var decommission = new DecommissionCheck(broker.client);
        var streams =
                List.of(new StrandedStream(1, "two", QuorumPolicy.DEFAULT), new StrandedStream(2, "three", POLICY));
        String bookie = cluster.bookies().getFirst().id();

        DecommissionReport before = decommission.check(bookie, streams, deadline());
        assertThat(before.alive()).isTrue();
        assertThat(before.writableOthers()).isEqualTo(2);
        assertThat(before.streams()).extracting(StrandedStream::name).containsExactly("three");
        assertThat(before.ledgers()).isEqualTo(1);
        assertThat(before.underReplicated()).isEqualTo(1);
        assertThat(before.lastCopies()).isEmpty();
        assertThat(before.safe()).isFalse();

        cluster.bookies().get(1).close();
        cluster.bookies().get(2).close();
        broker.awaitWritableBookies(1);
        DecommissionReport last = decommission.check(bookie, streams, deadline());
        assertThat(last.streams()).hasSize(2);
        assertThat(last.lastCopies()).extracting(LastCopies::owner).containsExactly(PartitionStorage.name(spec));
        refused(ErrorCode.NOT_FOUND, () -> decommission.check("127.0.0.1:1", streams, deadline()));
    }

    @Test
    void theAuditWaitsWhilePartitionsMoveButNotForEver() {
        LedgerLog writer = broker.create(spec, POLICY);
        append(writer, "message ", 3);
        writer.close();
        var later = Deadline.inMillis(4_000);
        try (LedgerLog log = broker.reopen(spec, POLICY);
                ReplicaAuditor auditor = startAuditor(log, false, true)) {
            Awaitility.await("the first check")
                    .atMost(Duration.ofSeconds(40))
                    .until(() -> auditor.result(spec).counts().messages() == 3);

            assertThat(later.passed()).isTrue();
        }
    }
}
