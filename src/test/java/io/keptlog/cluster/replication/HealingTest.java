// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.replication;

import static io.keptlog.cluster.ledgers.LedgerFixture.readAll;
import static io.keptlog.storage.TestLogs.soon;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.keptlog.cluster.LocalCluster;
import io.keptlog.cluster.bookies.RepairRoom;
import io.keptlog.cluster.ledgers.BookieCopies;
import io.keptlog.cluster.ledgers.LedgerFixture;
import io.keptlog.cluster.ledgers.LedgerLog;
import io.keptlog.cluster.ledgers.LedgerRepair;
import io.keptlog.cluster.ledgers.StoredFrame.EntryPosition;
import io.keptlog.cluster.metadata.ClusterReports;
import io.keptlog.cluster.ownership.OwnedPartition;
import io.keptlog.domain.ClusterView.BookieView.BookieSignals;
import io.keptlog.domain.ClusterView.SecondCopy;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.DepthReport.DepthCounts;
import io.keptlog.domain.DepthReport.KeptDepth;
import io.keptlog.domain.Durability;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.QuorumPolicy;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.LongConsumer;
import java.util.stream.IntStream;
import org.awaitility.Awaitility;
import org.awaitility.core.ConditionFactory;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The audit as nodes run it: with the bookies' lists of entries, a scrub, and a limit to what it writes. */
@Tag("long")
class HealingTest {
    private static final QuorumPolicy TWO = QuorumPolicy.DEFAULT;
    private static final QuorumPolicy THREE = new QuorumPolicy(3, 3, 2);
    private static final long DISK_BYTES = 10L << 30;

    @TempDir
    Path directory;

    private final PartitionSpec spec = LedgerFixture.newSpec(Durability.REPLICATED);
    private LocalCluster cluster;
    private LedgerFixture broker;
    private volatile long freeBytes = DISK_BYTES / 2;
    private final RepairRoom room = RepairRoom.ofNodes(
            bookie -> new BookieSignals(
                    BookieSignals.Status.UP,
                    Map.of(),
                    null,
                    null,
                    null,
                    1 - (double) freeBytes / DISK_BYTES,
                    freeBytes),
            () -> 1);

    private void start(int bookies) throws Exception {
        cluster = new LocalCluster(directory, bookies);
        broker = new LedgerFixture(cluster);
    }

    @AfterEach
    void stop() throws Exception {
        broker.close();
        cluster.close();
    }

    private static ConditionFactory eventually() {
        return Awaitility.await().atMost(Duration.ofSeconds(90));
    }

    private static List<String> messages(int from, int to) {
        return IntStream.range(from, to).mapToObj(i -> "<message " + i + ">").toList();
    }

    private static void append(LedgerLog log, int from, int to) {
        messages(from, to).forEach(message -> LedgerFixture.append(log, message));
    }

    /** Returns the closed ledger that has them. */
    private long send(int count) {
        try (LedgerLog log = broker.create(spec, TWO)) {
            append(log, 0, count);
            return log.openLedger();
        }
    }

    private static OwnedPartition owned(LedgerLog log) {
        return new OwnedPartition(log, () -> {
            throw new AssertionError("the auditor needs no offsets");
        });
    }

    private static AuditSettings settings(@Nullable Duration scrubEvery) {
        return new AuditSettings(Duration.ofSeconds(1), Duration.ofMinutes(10), 8 << 20, scrubEvery, true);
    }

    private ReplicaAuditor auditor(LedgerLog log, @Nullable Duration scrubEvery) {
        OwnedPartition partition = owned(log);
        return new ReplicaAuditor(
                broker.client,
                () -> List.of(partition),
                () -> false,
                ref -> true,
                new ClusterReports(broker.metadata),
                InstantSource.system(),
                room,
                settings(scrubEvery));
    }

    private SecondCopy verdict(ReplicaAuditor auditor) {
        var bookies = broker.client.bookies();
        return auditor.secondCopies(bookies.sessions(bookies.live(soon()))).getFirst();
    }

    private void awaitGoodCopy(int bookie, long ledgerId, long entryId) {
        var copies = new BookieCopies(broker.client);
        eventually()
                .ignoreExceptions()
                .until(() -> soon().get(copies.read(
                                cluster.bookies().get(bookie).id(), new EntryPosition(ledgerId, entryId)))
                        != null);
    }

    @Test
    void aFlippedBitIsHealedWithoutACommandSoThatTheOtherDiskCanBeLost() throws Exception {
        start(2);
        long ledgerId = send(20);
        try (LedgerLog log = broker.reopen(spec, TWO);
                ReplicaAuditor auditor = auditor(log, Duration.ofDays(7))) {
            auditor.start();
            eventually().until(() -> broker.client.scrubRecords().find(spec).checkedMillis() > 0);
            assertThat(auditor.scrubbedMillis()).isPositive();

            cluster.damage(0, "<message 9>");
            awaitGoodCopy(0, ledgerId, 9);
            eventually().until(() -> auditor.withBadCopies().isEmpty() && verdict(auditor) == SecondCopy.PRESENT);

            cluster.replaceDisk(1);
            awaitGoodCopy(1, ledgerId, 9);
            eventually().until(() -> verdict(auditor) == SecondCopy.PRESENT);
            assertThat(readAll(log, 0)).isEqualTo(messages(0, 20));
            assertThat(auditor.result(spec).written()).as("each copy once").isEqualTo(21);
        }
        assertThat(new ClusterReports(broker.metadata).list()).isEmpty();
    }

    @Test
    @Tag("release")
    void aBadCopyThatAReaderHasMetIsKnownToTheNextOwnerUntilItIsReplaced() throws Exception {
        start(2);
        long ledgerId = send(20);
        // Whichever bookie the reader prefers, it meets one.
        cluster.damage(0, "<message 5>");
        cluster.damage(1, "<message 12>");
        try (var former = new LedgerFixture(cluster);
                LedgerLog log = former.reopen(spec, TWO)) {
            assertThat(readAll(log, 0)).isEqualTo(messages(0, 20));
            former.client.badCopies().store();
        }
        broker.awaitWritableBookies(2);
        long met = broker.client.badCopies().find(ledgerId).entries().first();

        try (LedgerLog log = broker.reopen(spec, TWO);
                ReplicaAuditor auditor = auditor(log, null)) {
            assertThat(auditor.withBadCopies()).containsExactly(spec.ref());
            auditor.start();
            eventually().until(() -> auditor.withBadCopies().isEmpty());
            eventually().until(() -> auditor.result(spec).written() > 0);
            awaitGoodCopy(met == 5 ? 0 : 1, ledgerId, met);
        }
    }

    @Test
    @Tag("release")
    void aHoleBetweenGoodEndsIsFoundAndFilledOnceThereIsRoomAboveTheReserve() throws Exception {
        start(3);
        long ledgerId;
        try (LedgerLog log = broker.create(spec, THREE)) {
            ledgerId = log.openLedger();
            append(log, 0, 10);
            awaitGoodCopy(0, ledgerId, 9);
            cluster.bookies().getFirst().close();
            append(log, 10, 20);
            cluster.restart(0);
            broker.awaitWritableBookies(3);
            append(log, 20, 30);
            awaitGoodCopy(0, ledgerId, 29);
        }
        cluster.replaceDisk(1);
        broker.awaitWritableBookies(3);
        freeBytes = DISK_BYTES / 9;

        try (LedgerLog log = broker.reopen(spec, THREE);
                ReplicaAuditor auditor = auditor(log, null)) {
            auditor.start();
            eventually().until(() -> verdict(auditor) != SecondCopy.UNCHECKED);
            assertThat(verdict(auditor)).isEqualTo(SecondCopy.MISSING);
            eventually()
                    .untilAsserted(() -> assertThat(auditor.result(spec).failures())
                            .anyMatch(failure -> failure.contains("too close to its reserve")));
            assertThat(auditor.result(spec).written()).isZero();
            eventually().until(() -> auditor.healing() == null);
            assertThat(auditor.result(spec).counts().belowAckQuorum()).isEqualTo(10);

            freeBytes = DISK_BYTES / 2;

            eventually().until(() -> auditor.result(spec).ranges().isEmpty() && verdict(auditor) == SecondCopy.PRESENT);
            assertThat(auditor.result(spec).written()).isEqualTo(40);
            assertThat(auditor.result(spec).counts().messages()).isEqualTo(30);
        }
    }

    @Test
    void healingShowsBeforeTheFirstCopyIsWritten() throws Exception {
        start(3);
        try (LedgerLog log = broker.create(spec, THREE);
                ReplicaAuditor auditor = auditor(log, null)) {
            append(log, 0, 10);
            long ledgerId = log.openLedger();
            awaitGoodCopy(0, ledgerId, 9);
            cluster.replaceDisk(0);
            broker.awaitWritableBookies(3);
            assertThatTheRepairShowsWhileNoTurnReachesALedger(log);
            auditor.start();

            eventually()
                    .until(() -> verdict(auditor) == SecondCopy.PRESENT
                            && auditor.result(spec).counts().messages() == 10);
            assertThat(auditor.healing() != null || auditor.result(spec).written() == 10)
                    .as("the repair is shown, or done")
                    .isTrue();
            eventually().until(() -> auditor.healing() == null);
            assertThat(auditor.result(spec).written()).isEqualTo(10);
        }
    }

    @Test
    void messagesWithOneCopyAreRepairedBeforeOlderOnesWithTwo() throws Exception {
        start(3);
        try (LedgerLog log = broker.create(spec, THREE)) {
            append(log, 0, 10);
            awaitGoodCopy(0, log.openLedger(), 9);
            awaitGoodCopy(2, log.openLedger(), 9);
        }
        try (LedgerLog log = broker.reopen(spec, THREE)) {
            append(log, 10, 11);
            cluster.bookies().getFirst().close();
            append(log, 11, 30);
        }
        cluster.restart(0);
        cluster.replaceDisk(1);
        broker.awaitWritableBookies(3);

        try (LedgerLog log = broker.reopen(spec, THREE)) {
            awaitAnswersOfAllBookies(log.entries().firstKey());
            PartitionAudit audit = newAudit(copied -> {});
            eventually().until(() -> auditOneLedger(audit, log).written() > 0);

            DepthCounts counts = audit.result().counts();
            assertThat(counts.messages()).as("checked before the first repair").isEqualTo(30);
            assertThat(counts.belowAckQuorum()).isZero();
            assertThat(counts.belowWriteQuorum()).isEqualTo(10);
            eventually().until(() -> auditOneLedger(audit, log).ranges().isEmpty());
        }
    }

    @Test
    void smallLedgersAreRepairedAtOnce() throws Exception {
        start(3);
        for (int i = 0; i < 5; i++) {
            try (LedgerLog log = i == 0 ? broker.create(spec, THREE) : broker.reopen(spec, THREE)) {
                append(log, 10 * i, 10 * i + 10);
                awaitGoodCopy(0, log.openLedger(), 9);
                awaitGoodCopy(2, log.openLedger(), 9);
            }
        }
        cluster.replaceDisk(1);
        broker.awaitWritableBookies(3);

        try (LedgerLog log = broker.reopen(spec, THREE)) {
            awaitAnswersOfAllBookies(log.entries().firstKey());
            var copying = new CountDownLatch(2);
            PartitionAudit audit = newAudit(copied -> {
                copying.countDown();
                assertThat(soon().await(copying))
                        .as("another ledger is copied meanwhile")
                        .isTrue();
            });
            eventually().until(() -> {
                audit.run(owned(log), true, Set.of(), soon(), () -> false);
                return audit.isSettled() && audit.result().ranges().isEmpty();
            });

            assertThat(audit.result().written()).isEqualTo(50);
            log.entries().keySet().stream().limit(5).forEach(ledger -> awaitGoodCopy(1, ledger, 5));
        }
    }

    private void awaitAnswersOfAllBookies(long ledgerId) {
        var copies = new BookieCopies(broker.client);
        for (var bookie : cluster.bookies()) {
            eventually().ignoreExceptions().until(() -> soon().get(copies.list(bookie.id(), ledgerId)) != null);
        }
    }

    /** As if each ledger were large enough to use up a turn. */
    private static KeptDepth auditOneLedger(PartitionAudit audit, LedgerLog log) {
        var used = new AtomicBoolean();
        audit.run(owned(log), true, Set.of(), soon(), () -> used.getAndSet(true));
        return audit.result();
    }

    private PartitionAudit newAudit(LongConsumer bytesCopied) {
        InstantSource clock = InstantSource.system();
        AuditSettings settings = settings(null);
        return new PartitionAudit(
                new PartitionAudit.Context(
                        broker.client,
                        new ReplicaRepair(broker.client, room, clock, settings.settled(), read -> {}, bytesCopied),
                        new AwayBookies(settings.goneAfter()),
                        new LossAcceptance(broker.client.acceptedLosses(), new ClusterReports(broker.metadata), clock),
                        clock,
                        settings),
                spec);
    }

    private void assertThatTheRepairShowsWhileNoTurnReachesALedger(LedgerLog log) {
        PartitionAudit audit = newAudit(copied -> {});
        var bookies = broker.client.bookies();

        eventually().until(() -> {
            audit.run(owned(log), true, Set.of(), Deadline.inMillis(0), () -> false);
            return audit.secondCopy(bookies.sessions(bookies.live(soon()))) == SecondCopy.PRESENT;
        });

        assertThat(audit.awaitsRepair()).isTrue();
        assertThat(audit.lackingBytes()).isPositive();
    }

    /** Slow bookies would otherwise time out at the second step of every attempt. */
    @Test
    void aMoveBeginsWithSmallSteps() throws Exception {
        start(2);
        long ledgerId = send(60);
        cluster.addBookie(true);
        broker.awaitWritableBookies(3);
        var steps = new ArrayList<Long>();

        assertThat(new LedgerRepair(broker.client, RepairRoom.UNLIMITED, steps::add)
                        .moveOff(ledgerId, cluster.bookies().getFirst().id(), soon()))
                .isTrue();

        assertThat(steps.get(1)).isBetween(2 * steps.getFirst(), 5 * steps.getFirst());
    }

    @Test
    void aMoveContinuesWhereItEndedAndCopiesOnlyWhatTheBookieLacks() throws Exception {
        start(2);
        long ledgerId = send(20);
        String first = cluster.bookies().getFirst().id();
        String spare = cluster.addBookie(true).id();
        broker.awaitWritableBookies(3);
        var repair = new LedgerRepair(broker.client, room, bytes -> {});

        freeBytes = DISK_BYTES / 9;
        assertThatThrownBy(() -> repair.moveOff(ledgerId, first, soon())).hasMessageContaining("none with room");
        freeBytes = DISK_BYTES / 2;
        int calls = 1;
        for (; !repair.moveOff(ledgerId, first, Deadline.inMillis(0)); calls++) {
            assertThat(holders(ledgerId)).as("until all is copied").contains(first);
            assertThat(calls).isLessThan(20);
        }
        assertThat(holders(ledgerId)).contains(spare).doesNotContain(first);
        awaitGoodCopy(2, ledgerId, 19);

        freeBytes = DISK_BYTES / 9;
        assertThat(repair.moveOff(ledgerId, spare, soon()))
                .as("it still has them")
                .isTrue();
        assertThat(holders(ledgerId)).contains(first).doesNotContain(spare);

        // The only good copy of an entry is on the bookie that is away.
        freeBytes = DISK_BYTES / 2;
        cluster.replaceDisk(2);
        cluster.damage(1, "<message 7>");
        cluster.bookies().getFirst().close();
        broker.awaitWritableBookies(2);
        assertThatThrownBy(() -> repair.moveOff(ledgerId, first, soon())).hasMessageContaining("Entry 7 ");
        assertThat(holders(ledgerId)).contains(first);
    }

    private List<String> holders(long ledgerId) {
        return broker.client
                .ledgers(List.of(ledgerId), Map.of(), soon())
                .getFirst()
                .bookiesOf(0);
    }

    @Test
    void manySmallLedgersAreAllCountedAndADamagedEndAmongThemIsFoundWithoutTheScrub() throws Exception {
        start(2);
        long oldest = send(5);
        for (int from = 5; from < 100; from += 5) {
            try (LedgerLog log = broker.reopen(spec, TWO)) {
                append(log, from, from + 5);
            }
        }
        try (LedgerLog log = broker.reopen(spec, TWO);
                ReplicaAuditor auditor = auditor(log, null)) {
            cluster.damage(0, "<message 4>");
            auditor.start();

            eventually()
                    .until(() -> verdict(auditor) == SecondCopy.PRESENT
                            && auditor.result(spec).counts().equals(DepthCounts.full(100)));
            awaitGoodCopy(0, oldest, 4);
        }
    }
}
