// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.ledgers;

import static io.keptlog.cluster.ledgers.LedgerFixture.append;
import static io.keptlog.cluster.ledgers.LedgerFixture.readAll;
import static io.keptlog.storage.TestLogs.refused;
import static io.keptlog.storage.TestLogs.soon;
import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assertions.assertAll;

import io.keptlog.cluster.LocalCluster;
import io.keptlog.cluster.dev.LocalBookie;
import io.keptlog.cluster.ledgers.StoredFrame.EntryPosition;
import io.keptlog.cluster.metadata.ClusterReports;
import io.keptlog.domain.ConsumerKey;
import io.keptlog.domain.Durability;
import io.keptlog.domain.Durability.Visibility;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.QuorumPolicy;
import io.keptlog.domain.RecoveryReport;
import io.keptlog.domain.message.Slice;
import io.keptlog.storage.IdempotentAppendContract;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.apache.bookkeeper.client.api.WriteHandle;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A new owner meets bad copies among the entries that it needs first. */
@Tag("long")
class DamagedEndTest {
    private static final QuorumPolicy POLICY = QuorumPolicy.THREE_COPIES;
    private static final int SENT = 5;
    private static final int LAST = SENT - 1;
    /** Partition → its entry that is bad in all copies, and given up before a bookie goes away. */
    private static final Map<String, Integer> GIVEN_UP =
            Map.of("first", 0, "inner", 2, "marked end", LAST, "unmarked end", LAST);
    /** Partition → its entry whose only good copy is on the bookie that goes away. */
    private static final Map<String, Integer> AWAY = Map.of("away first", 0, "away inner", 2);
    /** Seen from an entry's ledger ID, which a bookie checks itself. */
    private static final int ENTRY_ID_BYTES = 8;

    @TempDir
    Path directory;

    private final Map<String, PartitionSpec> specs = new HashMap<>();
    private final Map<String, Long> ledgers = new HashMap<>();

    private static List<String> messages(String name, int count) {
        return IntStream.range(0, count)
                .mapToObj(i -> "<" + name + " " + i + ">")
                .toList();
    }

    private static String last(String name) {
        return messages(name, SENT).getLast();
    }

    private void send(LedgerFixture broker, LocalCluster cluster, String name) {
        specs.put(name, LedgerFixture.newSpec(Durability.REPLICATED));
        LedgerLog log = broker.create(specs.get(name), POLICY);
        messages(name, SENT).forEach(message -> append(log, message));
        ledgers.put(name, log.openLedger());
        if (name.startsWith("marked")) {
            log.saveHighWaterMark(null);
        }
        var copies = new BookieCopies(broker.client);
        cluster.bookies()
                .forEach(bookie -> Awaitility.await()
                        .atMost(Duration.ofMinutes(1))
                        .ignoreExceptions()
                        .until(() -> soon().get(copies.read(bookie.id(), new EntryPosition(log.openLedger(), LAST)))
                                != null));
    }

    /** The bookie then answers with an I/O error instead of the copy. It must be stopped. */
    private void damageHeader(Path bookie, String name) throws IOException {
        byte[] ids = ByteBuffer.allocate(2 * Long.BYTES)
                .putLong(ledgers.get(name))
                .putLong(LAST)
                .array();
        try (Stream<Path> files = Files.walk(bookie.resolve("ledgers"))) {
            for (Path file :
                    files.filter(one -> one.toString().endsWith(".log")).toList()) {
                byte[] bytes = Files.readAllBytes(file);
                String text = new String(bytes, ISO_8859_1);
                int message = text.indexOf(last(name));
                if (message >= 0) {
                    bytes[text.lastIndexOf(new String(ids, ISO_8859_1), message) + ENTRY_ID_BYTES] ^= 1;
                    Files.write(file, bytes);
                }
            }
        }
    }

    /** The writers die without closing their ledgers. */
    @Test
    void theLedgersAreRecoveredAndNoAcknowledgedEntryIsCut() throws Exception {
        try (var cluster = new LocalCluster(directory, 3);
                var former = new LedgerFixture(cluster)) {
            List.of("one", "header", "two", "marked", "unmarked").forEach(name -> send(former, cluster, name));
            GIVEN_UP.keySet().forEach(name -> send(former, cluster, name));
            AWAY.keySet().forEach(name -> send(former, cluster, name));
            cluster.bookies().forEach(LocalBookie::close);
            damageHeader(cluster.directory(0), "header");
            LocalCluster.flipBit(cluster.directory(0), last("one"));
            for (int bookie = 0; bookie < 3; bookie++) {
                LocalCluster.flipBit(cluster.directory(bookie), last("marked"));
                LocalCluster.flipBit(cluster.directory(bookie), last("unmarked"));
                for (Map.Entry<String, Integer> bad : GIVEN_UP.entrySet()) {
                    LocalCluster.flipBit(
                            cluster.directory(bookie),
                            messages(bad.getKey(), SENT).get(bad.getValue()));
                }
            }
            for (int bookie = 0; bookie < 2; bookie++) {
                LocalCluster.flipBit(cluster.directory(bookie), last("two"));
                for (Map.Entry<String, Integer> bad : AWAY.entrySet()) {
                    LocalCluster.flipBit(
                            cluster.directory(bookie),
                            messages(bad.getKey(), SENT).get(bad.getValue()));
                }
                cluster.restart(bookie);
            }

            try (var next = new LedgerFixture(cluster)) {
                next.client
                        .bookies()
                        .away()
                        .useNodes(
                                cluster.bookies().stream().map(LocalBookie::id).toList(), 1 << 20);
                next.awaitWritableBookies(2);
                assertHasAll(next, "one");
                assertHasAll(next, "header");
                assertThatThrownBy(() -> next.reopen(specs.get("two"), POLICY))
                        .hasMessageContaining("the partition waits");
                assertAll(GIVEN_UP.entrySet().stream()
                        .map(bad -> () -> assertGoesOnWithoutTheThirdBookie(next, bad.getKey(), bad.getValue())));
                assertAll(AWAY.entrySet().stream()
                        .map(bad -> () -> assertOnlyThisEntryWaits(next, bad.getKey(), bad.getValue())));

                cluster.restart(2);
                next.awaitWritableBookies(3);
                Awaitility.await()
                        .atMost(Duration.ofMinutes(1))
                        .ignoreExceptions()
                        .untilAsserted(() -> assertHasAll(next, "two"));
                AWAY.keySet().forEach(name -> assertHasAll(next, name));
                assertThat(new ClusterReports(next.metadata).list())
                        .extracting(RecoveryReport::incarnation)
                        .containsExactlyInAnyOrderElementsOf(GIVEN_UP.keySet().stream()
                                .map(name -> specs.get(name).incarnation())
                                .toList());
                assertGoesOnAfterTheLossIsAccepted(next, "marked");
                assertGoesOnAfterTheLossIsAccepted(next, "unmarked");
            }
        }
    }

    /** A disk that is replaced gets no copy of an entry that was given up, not even a bad one. */
    @Test
    void aGivenUpEndThatTheAnsweringBookiesLackIsNotWaitedFor() throws Exception {
        try (var cluster = new LocalCluster(directory, 3);
                var broker = new LedgerFixture(cluster)) {
            broker.client
                    .bookies()
                    .away()
                    .useNodes(cluster.bookies().stream().map(LocalBookie::id).toList(), 1 << 20);
            var copies = new BookieCopies(broker.client);
            var intact = new HashMap<EntryPosition, BookieCopies.Entry>();
            String holder = cluster.bookies().getLast().id();
            for (String name : List.of("marked end", "marked and kept", "marked and short")) {
                send(broker, cluster, name);
                // The first call closes the ledger, and the second leaves an empty one behind it.
                broker.reopen(specs.get(name), POLICY).close();
                broker.reopen(specs.get(name), POLICY).close();
                long ledger = ledgers.get(name);
                if (!name.equals("marked and kept")) {
                    broker.client
                            .acceptedLosses()
                            .add(specs.get(name), List.of(new AcceptedLosses.Run(ledger, LAST, LAST)), 0);
                }
                for (int entry = 0; entry < (name.equals("marked and short") ? LAST - 1 : LAST); entry++) {
                    var position = new EntryPosition(ledger, entry);
                    intact.put(position, soon().get(copies.read(holder, position)));
                }
            }
            for (int bookie = 0; bookie < 2; bookie++) {
                cluster.replaceDisk(bookie);
                String id = cluster.bookies().get(bookie).id();
                intact.forEach((position, entry) -> Awaitility.await()
                        .atMost(Duration.ofMinutes(1))
                        .pollDelay(Duration.ZERO)
                        .ignoreExceptions()
                        .untilAsserted(() -> soon().get(copies.write(id, position, entry))));
            }
            cluster.bookies().getLast().close();
            broker.awaitWritableBookies(2);

            for (String name : List.of("marked and kept", "marked and short")) {
                assertThatThrownBy(() -> broker.reopen(specs.get(name), POLICY))
                        .as("%s lacks an entry that nobody has given up", name)
                        .hasMessageContaining("the partition waits");
            }
            assertGoesOnWithoutTheThirdBookie(broker, "marked end", LAST);
        }
    }

    @Test
    void offsetsGoBackAndProducersAreRebuiltOnceAllBookiesHaveShownABadCopy() throws Exception {
        PartitionSpec spec = LedgerFixture.newSpec(Durability.REPLICATED);
        var consumer = new ConsumerKey(ConsumerKey.Kind.CONSUMER, 1);
        var everywhere = new QuorumPolicy(2, 2, 2);
        long damaged = 0x2A2B_2C2D_2E2FL;
        try (var cluster = new LocalCluster(directory, 2)) {
            long snapshot;
            try (var former = new LedgerFixture(cluster);
                    LedgerLog log = former.create(spec, everywhere);
                    OffsetLedger offsets = former.storage.openOffsets(spec, everywhere)) {
                for (long offset : List.of(1L, 2L, damaged, 4L, 5L)) {
                    offsets.awaitReplicated(offsets.store(consumer, offset, soon()), soon());
                }
                log.append(IdempotentAppendContract.once("key", "body"), soon());
                WriteHandle ledger = soon().get(former.client.createLedger(everywhere, new byte[1]));
                soon().get(ledger.appendAsync("<snapshot>".getBytes(ISO_8859_1)));
                soon().get(ledger.closeAsync());
                snapshot = ledger.getId();
                former.metadata.update(
                        "/keptlog/producers/" + PartitionStorage.name(spec),
                        before -> ("1," + snapshot).getBytes(ISO_8859_1));
            }
            cluster.bookies().forEach(LocalBookie::close);
            for (int bookie = 0; bookie < 2; bookie++) {
                LocalCluster.flipBit(cluster.directory(bookie), "/.-,+*");
                LocalCluster.flipBit(cluster.directory(bookie), "<snapshot>");
            }
            cluster.restart(0);

            try (var next = new LedgerFixture(cluster)) {
                var reports = new ClusterReports(next.metadata);
                var snapshots = new SnapshotLedgers(next.client, () -> everywhere, "producers");
                refused(ErrorCode.QUORUM_UNAVAILABLE, () -> next.storage.openOffsets(spec, everywhere));
                refused(ErrorCode.QUORUM_UNAVAILABLE, () -> snapshots.read(snapshot));
                assertThat(reports.list()).isEmpty();

                cluster.restart(1);
                next.awaitWritableBookies(2);
                Awaitility.await()
                        .atMost(Duration.ofMinutes(1))
                        .ignoreExceptions()
                        .untilAsserted(() -> {
                            try (OffsetLedger offsets = next.storage.openOffsets(spec, everywhere)) {
                                assertThat(offsets.get(consumer, soon())).hasValue(2);
                            }
                        });
                assertThat(reports.list()).anyMatch(report -> report.detail().contains("only bad copies"));
                try (LedgerLog log = next.reopen(spec, everywhere)) {
                    assertThat(log.append(IdempotentAppendContract.once("key", "body"), soon())
                                    .duplicate())
                            .isTrue();
                }
            }
        }
    }

    private void assertHasAll(LedgerFixture broker, String name) {
        try (LedgerLog log = broker.reopen(specs.get(name), POLICY)) {
            assertThat(readAll(log, 0)).isEqualTo(messages(name, SENT));
        }
    }

    private void assertOnlyThisEntryWaits(LedgerFixture broker, String name, int entry) {
        for (int from = 0; from < SENT; from++) {
            long offset = from;
            // A new owner knows no positions, and has to search.
            try (LedgerLog log = broker.reopen(specs.get(name), POLICY)) {
                if (offset == entry) {
                    refused(ErrorCode.QUORUM_UNAVAILABLE, () -> log.read(offset, SENT, 1 << 20, Visibility.TOPIC));
                    continue;
                }
                try (Slice slice = log.read(offset, SENT, 1 << 20, Visibility.TOPIC)) {
                    assertThat(slice.gap()).isNull();
                    assertThat(slice.startOffset()).isEqualTo(offset);
                    assertThat(slice.nextOffset()).isBetween(offset + 1, (long) (offset < entry ? entry : SENT));
                }
            }
        }
    }

    private void assertGoesOnWithoutTheThirdBookie(LedgerFixture broker, String name, int entry) {
        PartitionSpec spec = specs.get(name);
        broker.client.acceptedLosses().add(spec, List.of(new AcceptedLosses.Run(ledgers.get(name), entry, entry)), 0);
        // The next owner finds an empty ledger behind the damaged one.
        broker.reopen(spec, POLICY).close();
        try (LedgerLog log = broker.reopen(spec, POLICY)) {
            long added = append(log, "new").baseOffset();
            assertThat(added).isGreaterThanOrEqualTo(SENT);
            assertThat(DamagedEntryTest.offsets(log))
                    .filteredOn(offset -> offset != added)
                    .isEqualTo(LongStream.range(0, SENT)
                            .filter(offset -> offset != entry)
                            .boxed()
                            .toList());
        }
    }

    private void assertGoesOnAfterTheLossIsAccepted(LedgerFixture broker, String name) {
        PartitionSpec spec = specs.get(name);
        // Without a mark, the partition does not know its end, and does not open.
        refused(ErrorCode.PARTITION_DAMAGED, () -> {
            try (LedgerLog log = broker.reopen(spec, POLICY)) {
                log.read(LAST, 1, 1 << 20, Visibility.TOPIC);
            }
        });
        broker.client.acceptedLosses().add(spec, List.of(new AcceptedLosses.Run(ledgers.get(name), LAST, LAST)), 0);
        try (LedgerLog log = broker.reopen(spec, POLICY)) {
            assertThat(append(log, "new").baseOffset()).isGreaterThanOrEqualTo(SENT);
        }
    }
}
