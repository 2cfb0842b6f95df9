// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.ledgers;

import static io.keptlog.cluster.ledgers.LedgerFixture.append;
import static io.keptlog.cluster.ledgers.LedgerFixture.readAll;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.tuple;

import io.keptlog.cluster.LocalCluster;
import io.keptlog.cluster.dev.LocalBookie;
import io.keptlog.cluster.metadata.ClusterReports;
import io.keptlog.domain.ConsumerKey;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.Durability;
import io.keptlog.domain.Durability.Visibility;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.QuorumPolicy;
import io.keptlog.domain.RecoveryReport;
import io.keptlog.domain.message.MessageBatch;
import io.keptlog.domain.message.Slice;
import io.keptlog.domain.message.Slice.Gap;
import io.keptlog.storage.PartitionLog;
import io.keptlog.storage.TestBatches;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import org.apache.bookkeeper.client.LedgerMetadataBuilder;
import org.apache.bookkeeper.net.BookieId;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.springframework.util.FileSystemUtils;

/** The disks of all bookies go back to a snapshot, once for all tests. Each test has a partition of its own, which was in another state at that time. */
@Tag("long")
class RolledBackBookiesTest {
    private static final QuorumPolicy POLICY = new QuorumPolicy(2, 2, 2);
    private static final ConsumerKey CONSUMER = new ConsumerKey(ConsumerKey.Kind.CONSUMER, 1);

    private static final PartitionSpec ALL_LOST = spec();
    private static final PartitionSpec READ_ONLY = spec();
    private static final PartitionSpec OPEN = spec();
    private static final PartitionSpec CLOSED = spec();
    private static final PartitionSpec BEHIND_THE_MARK = spec();
    private static final PartitionSpec TRIMMED = spec();
    private static final PartitionSpec PRODUCERS = spec();
    private static final PartitionSpec OPEN_OFFSETS = spec();
    private static final PartitionSpec CLOSED_OFFSETS = spec();
    private static final PartitionSpec STILL_OWNED = spec();
    private static final PartitionSpec IDLE = spec();

    @TempDir
    static Path directory;

    private static LocalCluster cluster;
    private static LedgerFixture firstBroker;
    private static LedgerFixture broker;
    private static LedgerLog stillOwned;

    private static PartitionSpec spec() {
        return LedgerFixture.newSpec(Durability.REPLICATED);
    }

    private static Deadline soon() {
        return Deadline.inMillis(30_000);
    }

    /** The first broker leaves some ledgers open, as if it had been killed. */
    @BeforeAll
    static void rollBack() throws Exception {
        cluster = new LocalCluster(directory, 2);
        broker = new LedgerFixture(cluster);
        firstBroker = new LedgerFixture(cluster);
        LedgerFixture first = firstBroker;
        LedgerLog open = first.create(OPEN, POLICY);
        LedgerLog closed = first.create(CLOSED, POLICY);
        LedgerLog behind = first.create(BEHIND_THE_MARK, POLICY);
        LedgerLog trimmed = first.create(TRIMMED, POLICY);
        LedgerLog producers = first.create(PRODUCERS, POLICY);
        LedgerLog idle = first.create(IDLE, POLICY);
        stillOwned = first.create(first.storage(ReadMemory.of(1 << 20)), STILL_OWNED, POLICY);
        List.of(open, closed, behind, trimmed, idle, stillOwned).forEach(log -> fill(log, "kept", 3));
        producers.append(sent(0, 3), soon());
        LedgerLog ofOpenOffsets = first.create(OPEN_OFFSETS, POLICY);
        first.storage.create(CLOSED_OFFSETS);
        OffsetLedger openOffsets = first.storage.openOffsets(OPEN_OFFSETS, POLICY);
        OffsetLedger closedOffsets = first.storage.openOffsets(CLOSED_OFFSETS, POLICY);
        List.of(openOffsets, closedOffsets).forEach(offsets -> commit(offsets, 1));

        withStoppedBookies("live", "snapshot");

        for (PartitionSpec spec : List.of(ALL_LOST, READ_ONLY)) {
            LedgerLog log = first.create(spec, POLICY);
            fill(log, "lost", 5);
            log.drain(soon());
        }
        fill(open, "lost", 2);
        open.drain(soon());
        fill(closed, "lost", 40);
        closed.sealActive(soon());
        fill(closed, "lost", 7);
        closed.drain(soon());
        closed.close();
        behind.maintain(POLICY);
        fill(behind, "lost", 4);
        behind.close();
        trimmed.sealActive(soon());
        fill(trimmed, "lost", 2);
        trimmed.deleteSegments(3, Gap.Reason.RETENTION);
        trimmed.drain(soon());
        producers.sealActive(soon());
        producers.append(sent(3, 2), soon());
        producers.drain(soon());
        List.of(openOffsets, closedOffsets).forEach(offsets -> commit(offsets, 2));
        ofOpenOffsets.saveHighWaterMark(openOffsets);
        closedOffsets.close();
        fill(stillOwned, "lost", 30);
        idle.drain(soon());

        withStoppedBookies("snapshot", "live");
    }

    private static void withStoppedBookies(String from, String to) throws Exception {
        cluster.bookies().parallelStream().forEach(LocalBookie::close);
        for (int i = 0; i < cluster.bookies().size(); i++) {
            FileSystemUtils.deleteRecursively(disk(i, to));
            FileSystemUtils.copyRecursively(disk(i, from), disk(i, to));
            cluster.restart(i);
        }
        broker.awaitWritableBookies(2);
        firstBroker.awaitWritableBookies(2);
    }

    private static Path disk(int bookie, String name) {
        return name.equals("live") ? cluster.directory(bookie) : directory.resolve(name + bookie);
    }

    @AfterAll
    static void stop() throws Exception {
        firstBroker.close();
        broker.close();
        cluster.close();
    }

    private static void fill(PartitionLog log, String what, int count) {
        for (int i = 0; i < count; i++) {
            append(log, what);
        }
    }

    private static MessageBatch sent(long sequence, int count) {
        return TestBatches.stamped(sequence, Collections.nCopies(count, TestBatches.record(1, new byte[] {1})));
    }

    private static void commit(OffsetLedger offsets, long offset) {
        offsets.awaitReplicated(offsets.store(CONSUMER, offset, soon()), soon());
    }

    private static List<RecoveryReport> reports(PartitionSpec spec) {
        return new ClusterReports(broker.metadata)
                .list().stream()
                        .filter(report -> report.incarnation() == spec.incarnation())
                        .toList();
    }

    /** What a reader gets from the first offset on: the offsets of messages, and gaps. */
    private static List<Object> seen(PartitionLog log) {
        var seen = new ArrayList<>();
        for (long next = log.status().firstOffset(); next < log.status().endOffset(); ) {
            try (Slice slice = log.read(next, 100, 1 << 20, Visibility.TOPIC)) {
                if (slice.gap() != null) {
                    seen.add(slice.gap());
                }
                for (long offset = slice.startOffset(); offset < slice.nextOffset(); offset++) {
                    seen.add(offset);
                }
                next = slice.nextOffset();
            }
        }
        return seen;
    }

    /** Three owners: before the first new message, with it, and after it. */
    private static void assertLost(PartitionSpec spec, List<Long> kept, long from, long to) {
        var expected = new ArrayList<Object>(kept);
        expected.add(damage(from, to));
        for (int owner = 0; owner < 3; owner++) {
            try (LedgerLog log = broker.reopen(spec, POLICY)) {
                assertThat(seen(log)).isEqualTo(expected);
                log.awaitReplicated(log.status().endOffset(), soon());
                if (owner == 1) {
                    assertThat(append(log, "new").baseOffset()).isEqualTo(to);
                    expected.add(to);
                    assertThat(seen(log)).isEqualTo(expected);
                }
            }
        }
        assertThat(reports(spec))
                .filteredOn(RecoveryReport::needsAttention)
                .extracting(RecoveryReport::fromOffset, RecoveryReport::toOffset)
                .containsExactly(tuple(from, to));
    }

    @Test
    void anOpenLedgerThatIsWhollyGoneDoesNotGiveOffsetZeroOutAgain() {
        assertLost(ALL_LOST, List.of(), 0, 5);
        assertThat(reports(ALL_LOST).getFirst().detail()).contains("offsets 0 to 4");
    }

    @Test
    void anOwnerWithTooFewBookiesNamesTheLossToo() {
        for (int owner = 0; owner < 2; owner++) {
            try (OwnedLog log = broker.storage.openLog(READ_ONLY, new QuorumPolicy(9, 2, 2))) {
                assertThat(seen(log)).containsExactly(damage(0, 5));
            }
        }
        assertLost(READ_ONLY, List.of(), 0, 5);
    }

    @Test
    void anOpenLedgerHasLostItsEnd() {
        assertLost(OPEN, List.of(0L, 1L, 2L), 3, 5);
    }

    @Test
    void closedLedgersAreLostInPartAndAsAWholeAndRetentionStillDeletesThem() {
        try (LedgerLog log = broker.reopen(CLOSED, POLICY)) {
            assertThat(log.tail().endOffset())
                    .as("the archive can read up to here")
                    .isEqualTo(3);
        }
        assertLost(CLOSED, List.of(0L, 1L, 2L), 3, 50);
        try (LedgerLog log = broker.reopen(CLOSED, POLICY)) {
            assertThat(log.offsetAt(Long.MAX_VALUE, Visibility.TOPIC)).isEqualTo(51);
            assertThat(log.frames(0, 51, soon())).hasSize(4);
            assertThat(log.deleteSegments(3, Gap.Reason.RETENTION)).hasSize(1);
            assertThat(log.sealedSegments()).hasSize(1);
            assertThat(log.deleteSegments(51, Gap.Reason.RETENTION)).hasSize(1);
            assertThat(log.ledgers()).hasSize(1);
        }
    }

    @Test
    void theEntriesOfAClosedLedgerCountWhereTheMarkLags() {
        assertLost(BEHIND_THE_MARK, List.of(0L, 1L, 2L), 3, 7);
    }

    @Test
    void whatRetentionHasDeletedIsNotReportedAsLost() {
        assertLost(TRIMMED, List.of(), 3, 5);
        try (LedgerLog log = broker.reopen(TRIMMED, POLICY)) {
            assertThat(log.deleteSegments(6, Gap.Reason.RETENTION)).hasSize(1);
        }
    }

    @Test
    void theRetryOfALostBatchIsStoredAgain() {
        try (LedgerLog log = broker.reopen(PRODUCERS, POLICY)) {
            assertThat(log.append(sent(0, 3), soon()).duplicate()).isTrue();
            assertThat(log.append(sent(3, 2), soon()).baseOffset()).isEqualTo(5);
        }
    }

    @Test
    void consumerOffsetsGoBackWithAReport() {
        for (PartitionSpec spec : List.of(OPEN_OFFSETS, CLOSED_OFFSETS)) {
            for (int owner = 0; owner < 2; owner++) {
                try (OffsetLedger offsets = broker.storage.openOffsets(spec, POLICY)) {
                    assertThat(offsets.get(CONSUMER, soon())).hasValue(1);
                }
            }
            assertThat(reports(spec))
                    .extracting(RecoveryReport::found)
                    .containsExactly(RecoveryReport.Found.JOURNAL_DAMAGE);
        }
    }

    @Test
    void anOwnerThatKeptRunningLeavesAGapInsideItsLedger() {
        fill(stillOwned, "new", 2);
        stillOwned.close();

        try (LedgerLog log = broker.reopen(STILL_OWNED, POLICY)) {
            assertThat(seen(log)).containsExactly(0L, 1L, 2L, damage(3, 33), 33L, 34L);
            try (Slice inside = log.read(20, 1, 1 << 20, Visibility.TOPIC)) {
                assertThat(inside.gap()).isEqualTo(damage(20, 33));
            }
        }
        assertThat(reports(STILL_OWNED))
                .extracting(RecoveryReport::fromOffset, RecoveryReport::toOffset)
                .containsExactly(tuple(3L, 33L));
    }

    @Test
    void theLossOfOneBookieOfAStripeLeavesTheOtherEntriesReadable() throws Exception {
        PartitionSpec spec = spec();
        long ledgerId;
        try (LedgerLog log = broker.create(spec, new QuorumPolicy(2, 1, 1))) {
            fill(log, "striped", 6);
            ledgerId = log.openLedger();
            log.drain(soon());
        }
        BookieId first = ensemble(ledgerId).getFirst();
        setEnsemble(ledgerId, List.of(first, first));

        try (LedgerLog log = broker.reopen(spec, POLICY)) {
            assertThat(seen(log)).containsExactly(0L, damage(1, 2), 2L, damage(3, 4), 4L, damage(5, 6));
            assertThat(append(log, "new").baseOffset()).isEqualTo(6);
        }
        assertThat(reports(spec)).extracting(RecoveryReport::fromOffset).containsExactlyInAnyOrder(1L, 3L, 5L);
    }

    @Test
    void entriesThatComeBackAreReadAgainUnlessNewMessagesMayHaveTheirOffsets() throws Exception {
        PartitionSpec spec = spec();
        var oneCopy = new QuorumPolicy(1, 1, 1);
        long ledgerId;
        try (LedgerLog log = broker.create(spec, oneCopy)) {
            append(log, "marked", "marked");
            log.saveHighWaterMark(null);
            append(log, "unmarked", "unmarked", "unmarked");
            ledgerId = log.openLedger();
        }
        List<BookieId> right = ensemble(ledgerId);
        setEnsemble(
                ledgerId,
                cluster.bookies().stream()
                        .map(bookie -> BookieId.parse(bookie.id()))
                        .filter(id -> !right.contains(id))
                        .toList());
        try (LedgerLog log = broker.reopen(spec, oneCopy)) {
            assertThat(append(log, "new").baseOffset()).isEqualTo(2);
        }

        setEnsemble(ledgerId, right);

        try (LedgerLog log = broker.reopen(spec, oneCopy)) {
            assertThat(readAll(log, 0)).containsExactly("marked", "marked", "new");
        }
    }

    private static Gap damage(long from, long to) {
        return new Gap(from, to, Gap.Reason.DAMAGE);
    }

    private static List<BookieId> ensemble(long ledgerId) {
        return broker.client.find(ledgerId, soon()).getEnsembleAt(0);
    }

    /** A bookie that never had an entry answers as one that was rolled back. */
    private static void setEnsemble(long ledgerId, List<BookieId> bookies) throws Exception {
        var ledgers = broker.client.context().getLedgerManager();
        var stored = soon().get(ledgers.readLedgerMetadata(ledgerId));
        var changed = LedgerMetadataBuilder.from(stored.getValue())
                .replaceEnsembleEntry(0, bookies)
                .build();
        soon().get(ledgers.writeLedgerMetadata(ledgerId, changed, stored.getVersion()));
    }

    @Test
    void aPartitionThatWasIdleHasLostNothing() {
        try (LedgerLog log = broker.reopen(IDLE, POLICY)) {
            assertThat(readAll(log, 0)).hasSize(3);
            assertThat(append(log, "new").baseOffset()).isEqualTo(3);
        }
        assertThat(reports(IDLE)).isEmpty();
    }
}
