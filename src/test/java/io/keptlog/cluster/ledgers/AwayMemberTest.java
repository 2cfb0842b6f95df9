// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.ledgers;

import static io.keptlog.cluster.ledgers.LedgerFixture.append;
import static io.keptlog.cluster.ledgers.LedgerFixture.readAll;
import static io.keptlog.storage.TestLogs.soon;
import static org.assertj.core.api.Assertions.assertThat;

import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.read.ListAppender;
import io.keptlog.cluster.LocalCluster;
import io.keptlog.cluster.bookies.RackPolicy;
import io.keptlog.cluster.dev.LocalBookie;
import io.keptlog.domain.ConsumerKey;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.Durability;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.QuorumPolicy;
import io.keptlog.domain.SharedBytes;
import io.keptlog.storage.ConsumerLimit;
import io.keptlog.system.harness.Await;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.function.LongPredicate;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import org.apache.bookkeeper.proto.BookieServer;
import org.apache.bookkeeper.server.EmbeddedServer;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.io.TempDir;
import org.slf4j.LoggerFactory;
import org.springframework.test.util.ReflectionTestUtils;

/** Three copies on three bookies that count as nodes. The tests run in order: the last bookie is frozen, away, and read-only. */
@Tag("long")
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
class AwayMemberTest {
    private static final QuorumPolicy POLICY = new QuorumPolicy(3, 3, 2);
    private static final ConsumerKey CONSUMER = new ConsumerKey(ConsumerKey.Kind.CONSUMER, 1);
    private static final int PENDING_BYTES = 2 << 20;

    @TempDir
    static Path directory;

    private static LocalCluster cluster;
    private static LedgerFixture broker;

    private final PartitionSpec spec = LedgerFixture.newSpec(Durability.PERSISTED);

    @BeforeAll
    static void start() throws Exception {
        cluster = new LocalCluster(directory, 3);
        broker = newBroker();
    }

    private static LedgerFixture newBroker() throws Exception {
        return ofNodes(new LedgerFixture(cluster), PENDING_BYTES / 8);
    }

    private static BookieServer lastServer() {
        return ((EmbeddedServer) ReflectionTestUtils.getField(cluster.bookies().getLast(), "server"))
                .getBookieService()
                .getServer();
    }

    private static LedgerFixture ofNodes(LedgerFixture fixture, long lagMaxBytes) {
        fixture.client
                .bookies()
                .away()
                .useNodes(cluster.bookies().stream().map(LocalBookie::id).toList(), lagMaxBytes);
        return fixture;
    }

    @AfterAll
    static void stop() throws Exception {
        broker.close();
        cluster.close();
    }

    private static List<String> numbers(int end) {
        return IntStream.range(0, end).mapToObj(Integer::toString).toList();
    }

    @Order(1)
    @Test
    void aFrozenMemberDoesNotTakeTheMemoryThatTheOthersNeed() {
        var storage = new PartitionStorage(
                broker.metadata,
                broker.client,
                broker.monitor,
                new SharedBytes(PENDING_BYTES),
                InstantSource.system(),
                ReadMemory.of(64 << 20),
                ConsumerLimit.DEFAULT);
        BookieServer server = lastServer();
        try (LedgerLog log = broker.create(storage, spec, POLICY)) {
            append(log, "connects");
            server.suspendProcessing();
            try {
                // More than the sockets take.
                for (int i = 0; i < 200; i++) {
                    append(log, "x".repeat(100_000));
                }
            } finally {
                server.resumeProcessing();
            }
            assertThat(log.persistedEnd()).isEqualTo(201);
        }
    }

    @Order(1)
    @Test
    @Tag("release")
    void addsThatHaveTimedOutDoNotPileUpInTheConnectionOfAFrozenMember() throws Exception {
        int lagMegabytes = 16;
        try (LedgerFixture own = ofNodes(new LedgerFixture(cluster, RackPolicy.DEFAULT, 2), lagMegabytes << 20);
                LedgerLog log = own.create(spec, POLICY)) {
            append(log, "connects");
            String frozen = cluster.bookies().getLast().id();
            lastServer().suspendProcessing();
            try {
                // The adds time out several times over.
                for (var frozenUntil = Deadline.inMillis(10_000); !frozenUntil.passed(); Await.pause(50)) {
                    append(log, "x".repeat(1 << 20));
                }
            } finally {
                lastServer().resumeProcessing();
            }
            NavigableMap<Long, Long> sent = log.entries();
            var copies = new BookieCopies(own.client);
            long received = 0;
            for (Map.Entry<Long, Long> ledger : sent.entrySet()) {
                // The bookie reads this request after all that the connection has held.
                LongPredicate has = Awaitility.await()
                        .atMost(Duration.ofMinutes(1))
                        .ignoreExceptions()
                        .until(() -> soon().get(copies.list(frozen, ledger.getKey())), Objects::nonNull);
                received += LongStream.range(0, ledger.getValue()).filter(has).count();
            }
            assertThat(received).isBetween(1L, lagMegabytes + 4L);

            Await.until("it gets entries again", Duration.ofMinutes(1), () -> {
                append(log, "later");
                Map.Entry<Long, Long> newest = log.entries().lastEntry();
                return soon().get(copies.list(frozen, newest.getKey())).test(newest.getValue() - 2);
            });
        }
    }

    @Order(2)
    @Test
    void ledgersAreCreatedWrittenAndRecoveredWithoutTheThirdMember() throws Exception {
        cluster.bookies().getLast().close();
        broker.awaitWritableBookies(2);
        var logged = new ListAppender<ILoggingEvent>();
        logged.start();
        var library = (Logger) LoggerFactory.getLogger("org.apache.bookkeeper");
        LedgerLog former = broker.create(spec, POLICY);
        OffsetLedger formerOffsets = broker.storage.openOffsets(spec, POLICY);
        long ledgerId = former.openLedger();
        library.addAppender(logged);
        try {
            numbers(50).forEach(number -> append(former, number));
        } finally {
            library.detachAppender(logged);
        }
        assertThat(logged.list).as("no line for each add").hasSizeLessThan(10);
        formerOffsets.awaitReplicated(formerOffsets.store(CONSUMER, 7, soon()), soon());
        former.maintain(POLICY);
        append(former, "50");
        assertThat(former.openLedger()).as("a new ledger would be no better").isEqualTo(ledgerId);

        // This broker has never seen the third.
        try (LedgerFixture next = newBroker()) {
            try (LedgerLog log = next.reopen(spec, POLICY);
                    OffsetLedger offsets = next.storage.openOffsets(spec, POLICY)) {
                Durability.Evidence receipt = append(log, "51").awaitPersisted(soon());
                assertThat(receipt.copies()).isEqualTo(2);
                assertThat(readAll(log, 0)).isEqualTo(numbers(52));
                assertThat(offsets.get(CONSUMER, soon())).hasValue(7);
                offsets.awaitReplicated(offsets.store(CONSUMER, 8, soon()), soon());
                assertThat(log.ensemble()).contains(cluster.bookies().getLast().id());
            }
            assertThat(next.client.bookies().shortage(new QuorumPolicy(3, 3, 3), soon()))
                    .contains("needs 3 bookies");
        }
    }

    @Order(3)
    @Test
    void aReadOnlyMemberEndsNoLedger() throws Exception {
        cluster.restart(2, Map.of("forceReadOnlyBookie", "true"));
        Await.until(
                "it is back",
                Duration.ofMinutes(1),
                () -> broker.client.bookies().live(soon()).size() == 3);
        broker.awaitWritableBookies(2);
        try (LedgerLog log = broker.create(spec, POLICY)) {
            numbers(50).forEach(number -> append(log, number));
            assertThat(log.entries().values()).containsExactly(50L);
        }
    }

    @Order(4)
    @Test
    @Tag("release")
    void anEmptyLedgerLeavesAFurtherNodeThatIsAwaySoThatAnotherCanBeLost() throws Exception {
        PartitionSpec idle = LedgerFixture.newSpec(Durability.REPLICATED);
        cluster.bookies().get(2).close();
        LocalBookie further = cluster.addBookie(true);
        broker.awaitWritableBookies(3);
        LedgerLog former = broker.create(idle, POLICY);
        assertThat(former.ensemble()).contains(further.id());
        cluster.restart(2);
        broker.awaitWritableBookies(4);
        further.close();
        broker.awaitWritableBookies(3);

        // As its owner does it, who then dies with its node.
        former.maintain(POLICY);
        if (former.isFenced()) {
            former.close();
            former = broker.reopen(idle, POLICY);
        }
        former.maintain(POLICY);
        assertThat(former.isFenced()).as("once is enough").isFalse();
        cluster.bookies().getFirst().close();

        try (LedgerFixture next = newBroker();
                LedgerLog log = next.reopen(idle, POLICY)) {
            append(log, "0");
            assertThat(readAll(log, 0)).isEqualTo(numbers(1));
        }
    }
}
