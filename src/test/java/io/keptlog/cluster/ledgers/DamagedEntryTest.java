// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.ledgers;

import static io.keptlog.cluster.ledgers.LedgerFixture.append;
import static io.keptlog.storage.TestLogs.refused;
import static io.keptlog.storage.TestLogs.soon;
import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.cluster.LocalCluster;
import io.keptlog.cluster.metadata.ClusterReports;
import io.keptlog.domain.Durability;
import io.keptlog.domain.Durability.Visibility;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.QuorumPolicy;
import io.keptlog.domain.message.IdempotencyKey;
import io.keptlog.domain.message.Slice;
import io.keptlog.storage.PartitionLog.Appended;
import io.keptlog.storage.TestBatches;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.stream.LongStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Entries are bad on all their bookies. Each partition has two ledgers of ten entries, with one message each. These have idempotency keys, so an opening reads them all. */
@Tag("long")
class DamagedEntryTest {
    private static final QuorumPolicy POLICY = QuorumPolicy.DEFAULT;
    private static final int PER_LEDGER = 10;
    private static final int SENT = 2 * PER_LEDGER;

    @SuppressWarnings("ImmutableEnumChecker") // These are values.
    enum Damage {
        FIRST(0),
        WHERE_A_SEARCH_BEGINS(5),
        END_OF_A_LEDGER(9),
        START_OF_A_LEDGER(10),
        AROUND_AN_INTACT_ONE(12, 13, 15, 16),
        LAST(19),
        LAST_TWO(18, 19);

        final List<Long> offsets;
        final PartitionSpec spec = LedgerFixture.newSpec(Durability.REPLICATED);

        Damage(long... offsets) {
            this.offsets = LongStream.of(offsets).boxed().toList();
        }

        String message(long offset) {
            return "<" + this + " " + offset + ">";
        }
    }

    @TempDir
    static Path directory;

    private static final Map<Damage, List<Long>> LEDGERS = new EnumMap<>(Damage.class);
    private static final PartitionSpec SNAPSHOTTED = LedgerFixture.newSpec(Durability.REPLICATED);
    private static final List<Long> BAD_IN_SNAPSHOT = List.of(0L, 5L);
    private static final List<Long> BAD_BUT_CACHED = List.of(1L, 3L);
    private static LedgerLog stillOpen;
    private static LedgerLog openAndEndsInDamage;
    private static LedgerLog openAndDamagedTwice;
    private static LocalCluster cluster;
    private static LedgerFixture broker;

    @BeforeAll
    static void damage() throws Exception {
        cluster = new LocalCluster(directory, 2);
        broker = new LedgerFixture(cluster);
        var texts = new ArrayList<String>();
        for (Damage one : Damage.values()) {
            try (LedgerLog log = broker.create(one.spec, POLICY)) {
                for (int offset = 0; offset < SENT; offset++) {
                    if (offset == PER_LEDGER) {
                        log.sealActive(soon());
                    }
                    send(log, one, offset);
                }
                log.saveHighWaterMark(null);
                LEDGERS.put(one, List.copyOf(log.entries().keySet()));
            }
            one.offsets.forEach(offset -> texts.add(one.message(offset)));
        }
        try (LedgerLog log = broker.create(SNAPSHOTTED, POLICY)) {
            for (int offset = 0; offset < ProducerSnapshots.PRODUCER_SNAPSHOT_EVERY_LEDGERS; offset++) {
                sendSnapshotted(log, offset);
                log.sealActive(soon());
            }
        }
        // After so many ledgers, an opening stores a snapshot with all keys.
        broker.reopen(SNAPSHOTTED, POLICY).close();
        BAD_IN_SNAPSHOT.forEach(offset -> texts.add(snapshotted(offset)));
        stillOpen = broker.create(LedgerFixture.newSpec(Durability.REPLICATED), POLICY);
        LongStream.rangeClosed(0, BAD_BUT_CACHED.getLast()).forEach(offset -> sendCached(stillOpen, offset));
        BAD_BUT_CACHED.forEach(offset -> texts.add(cached(offset)));
        openAndEndsInDamage = broker.create(LedgerFixture.newSpec(Durability.REPLICATED), POLICY);
        LongStream.range(0, PER_LEDGER).forEach(offset -> append(openAndEndsInDamage, "<open " + offset + ">"));
        texts.add("<open " + (PER_LEDGER - 1) + ">");
        openAndDamagedTwice = broker.create(LedgerFixture.newSpec(Durability.REPLICATED), POLICY);
        LongStream.range(0, PER_LEDGER).forEach(offset -> append(openAndDamagedTwice, "<twice " + offset + ">"));
        texts.addAll(List.of("<twice 1>", "<twice " + (PER_LEDGER - 1) + ">"));
        cluster.damage(0, texts.toArray(String[]::new));
        cluster.damage(1, texts.toArray(String[]::new));
        broker.awaitWritableBookies(2);
    }

    @AfterAll
    static void stop() throws Exception {
        stillOpen.close();
        openAndEndsInDamage.close();
        openAndDamagedTwice.close();
        broker.close();
        cluster.close();
    }

    @ParameterizedTest
    @EnumSource
    void whatPrecedesItIsServedAndTheRestAfterItsLossIsAccepted(Damage one) {
        long firstBad = one.offsets.getFirst();
        List<Long> intact = LongStream.range(0, SENT)
                .boxed()
                .filter(offset -> !one.offsets.contains(offset))
                .toList();
        try (LedgerLog log = broker.reopen(one.spec, POLICY)) {
            assertThat(log.status().endOffset()).isEqualTo(SENT);
            for (long from = firstBad - 1; from >= 0; from--) {
                try (Slice slice = log.read(from, SENT, 1 << 20, Visibility.TOPIC)) {
                    assertThat(slice.startOffset()).isEqualTo(from);
                    assertThat(slice.nextOffset()).isEqualTo(firstBad);
                }
            }
            refused(ErrorCode.PARTITION_DAMAGED, () -> log.read(firstBad, 1, 1 << 20, Visibility.TOPIC));
            assertThat(intact)
                    .as("repeats are known")
                    .allMatch(offset -> send(log, one, offset).baseOffset() == offset);
            assertThat(reportedOffsets(one)).isEmpty();

            List<AcceptedLosses.Run> runs = one.offsets.stream()
                    .map(offset -> new AcceptedLosses.Run(
                            LEDGERS.get(one).get((int) (offset / PER_LEDGER)),
                            offset % PER_LEDGER,
                            offset % PER_LEDGER))
                    .toList();
            broker.client.acceptedLosses().add(one.spec, runs, 0);

            assertThat(offsets(log)).isEqualTo(intact);
        }
        try (LedgerLog log = broker.reopen(one.spec, POLICY)) {
            assertThat(append(log, "new").baseOffset()).isEqualTo(SENT);
            assertThat(offsets(log)).startsWith(intact.toArray(Long[]::new)).hasSize(intact.size() + 1);
        }
        assertThat(reportedOffsets(one)).containsExactlyInAnyOrderElementsOf(one.offsets);

        broker.storage.delete(one.spec);
        assertThat(broker.client.acceptedLosses().of(one.spec)).isEmpty();
    }

    @Test
    void theRepeatOfAMessageThatWasGivenUpIsStoredOnce() {
        var storedAt = new ArrayList<Long>();
        try (LedgerLog log = broker.reopen(SNAPSHOTTED, POLICY)) {
            List<Long> ledgers = List.copyOf(log.entries().keySet());
            List<AcceptedLosses.Run> runs = BAD_IN_SNAPSHOT.stream()
                    .map(offset -> new AcceptedLosses.Run(ledgers.get(offset.intValue()), 0, 0))
                    .toList();
            broker.client.acceptedLosses().add(SNAPSHOTTED, runs, 0);

            for (long offset : BAD_IN_SNAPSHOT) {
                Appended again = sendSnapshotted(log, offset);
                assertThat(again.duplicate()).as("offset %d", offset).isFalse();
                assertThat(sendSnapshotted(log, offset).baseOffset()).isEqualTo(again.baseOffset());
                storedAt.add(again.baseOffset());
            }
            assertThat(sendSnapshotted(log, 6).baseOffset()).isEqualTo(6);
        }
        try (LedgerLog log = broker.reopen(SNAPSHOTTED, POLICY)) {
            assertThat(BAD_IN_SNAPSHOT.stream()
                            .map(offset -> sendSnapshotted(log, offset).baseOffset()))
                    .containsExactlyElementsOf(storedAt);
            assertThat(offsets(log)).containsAll(storedAt);
        }
    }

    @Test
    void theRepeatIsAlsoStoredIfTheOwnerStillHasTheOriginalInMemory() {
        long ledger = stillOpen.entries().firstKey();
        List<AcceptedLosses.Run> runs = BAD_BUT_CACHED.stream()
                .map(offset -> new AcceptedLosses.Run(ledger, offset, offset))
                .toList();
        broker.client.acceptedLosses().add(stillOpen.spec(), runs, 0);

        for (long offset : BAD_BUT_CACHED.reversed()) {
            Appended again = sendCached(stillOpen, offset);
            assertThat(again.duplicate()).as("offset %d", offset).isFalse();
            assertThat(sendCached(stillOpen, offset).baseOffset()).isEqualTo(again.baseOffset());
        }
        assertThat(sendCached(stillOpen, 2).baseOffset()).isEqualTo(2);
        stillOpen.close();

        try (LedgerLog log = broker.reopen(stillOpen.spec(), POLICY)) {
            assertThat(offsets(log)).containsExactly(0L, 2L, 4L, 5L);
        }
    }

    @Test
    void anOpenLedgerIsReadFromTheBookiesAlthoughItsLastEntryIsBad() {
        var read = new ArrayList<Long>();
        openAndEndsInDamage.reader.replay(0, PER_LEDGER - 1, soon(), frame -> read.add(frame.baseOffset()));

        assertThat(read).isEqualTo(LongStream.range(0, PER_LEDGER - 1).boxed().toList());
    }

    /** The status and the repair go by these notes. */
    @Test
    void theBadCopiesThatAReadMeetsInSuchALedgerAreNoted() {
        openAndDamagedTwice.reader.replay(0, PER_LEDGER - 1, soon(), frame -> {});

        BadCopies noted = broker.client.badCopies();
        noted.store();
        assertThat(noted.find(openAndDamagedTwice.openLedger()))
                .extracting(BadCopies.Note::entries)
                .isEqualTo(new BadCopies.Span(1, PER_LEDGER - 1));
    }

    private static String cached(long offset) {
        return "<cached " + offset + ">";
    }

    private static Appended sendCached(LedgerLog log, long offset) {
        return send(log, cached(offset), offset);
    }

    private static String snapshotted(long offset) {
        return "<snapshotted " + offset + ">";
    }

    private static Appended sendSnapshotted(LedgerLog log, long offset) {
        return send(log, snapshotted(offset), offset);
    }

    private static Appended send(LedgerLog log, Damage one, long offset) {
        return send(log, one.message(offset), offset);
    }

    private static Appended send(LedgerLog log, String text, long offset) {
        byte[] record = TestBatches.record(1, text.getBytes(StandardCharsets.UTF_8));
        return log.append(TestBatches.batch(List.of(record)).once(new IdempotencyKey(offset + 1, 2, 3, 3_600)), soon());
    }

    private static List<Long> reportedOffsets(Damage one) {
        return new ClusterReports(broker.metadata)
                .list().stream()
                        .filter(report -> report.incarnation() == one.spec.incarnation())
                        .flatMap(report -> LongStream.range(report.fromOffset(), report.toOffset())
                                .boxed())
                        .toList();
    }

    /** Those of all messages that a reader gets. */
    static List<Long> offsets(LedgerLog log) {
        var found = new ArrayList<Long>();
        for (long next = 0; next < log.status().endOffset(); ) {
            try (Slice slice = log.read(next, SENT, 1 << 20, Visibility.TOPIC)) {
                if (slice.startOffset() > next) {
                    assertThat(slice.gap())
                            .isEqualTo(new Slice.Gap(next, slice.startOffset(), Slice.Gap.Reason.DAMAGE));
                }
                assertThat(slice.nextOffset()).isGreaterThan(next);
                LongStream.range(slice.startOffset(), slice.nextOffset()).forEach(found::add);
                next = slice.nextOffset();
            }
        }
        return found;
    }
}
