// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.ledgers;

import static io.keptlog.storage.TestLogs.soon;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.fail;

import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.read.ListAppender;
import io.keptlog.cluster.LocalCluster;
import io.keptlog.cluster.metadata.ClusterReports;
import io.keptlog.domain.ConsumerKey;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.Durability;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.Fault;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.QuorumPolicy;
import io.keptlog.storage.ClaimLog;
import io.keptlog.storage.ClaimRecord;
import io.keptlog.storage.ConsumerLimit;
import io.keptlog.storage.OffsetStore;
import io.keptlog.storage.OffsetStoreContract;
import io.keptlog.storage.SyncTarget;
import io.keptlog.system.harness.Await;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.bookkeeper.client.LedgerMetadataBuilder;
import org.apache.bookkeeper.meta.LedgerManager;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.slf4j.LoggerFactory;

/** To open the offsets again means that a new owner takes over. */
@Tag("long")
class OffsetLedgerContractTest extends OffsetStoreContract {
    @TempDir
    static Path directory;

    private static LocalCluster cluster;
    private static LedgerFixture broker;
    private static int run;

    private Ledgers store = new Ledgers();

    @BeforeAll
    static void start() throws Exception {
        cluster = new LocalCluster(directory, 2);
        broker = new LedgerFixture(cluster);
    }

    @AfterAll
    static void stop() throws Exception {
        broker.close();
        cluster.close();
    }

    private static OffsetLedger open(String partition, AtomicLong numbers) {
        return new OffsetLedger(
                broker.client,
                broker.metadata,
                partition,
                QuorumPolicy.DEFAULT,
                broker.monitor,
                ConsumerLimit.DEFAULT,
                numbers,
                ledgerId -> fail("lost"));
    }

    @BeforeEach
    void fresh() {
        run++;
        store = new Ledgers();
    }

    @Override
    protected OffsetStore store() {
        return store;
    }

    @Override
    protected OffsetStore reopened() {
        store.awaitConfirmed();
        // The former owner stays open, because it does not know that it was replaced.
        store = new Ledgers();
        return store;
    }

    @Test
    void aFailedChangeOfThePolicyWarnsOnceAndWritesGoOn() {
        var consumer = new ConsumerKey(ConsumerKey.Kind.CONSUMER, 1);
        var logger = (Logger) LoggerFactory.getLogger(OffsetRewriter.class);
        var lines = new ListAppender<ILoggingEvent>();
        lines.start();
        logger.addAppender(lines);
        try (OffsetLedger ledger = open("changed", new AtomicLong())) {
            ledger.awaitReplicated(ledger.store(consumer, 1, soon()), soon());
            for (int round = 0; round < 2; round++) {
                ledger.rewriter().follow(new QuorumPolicy(3, 3, 2), () -> true);
            }
            ledger.awaitReplicated(ledger.store(consumer, 2, soon()), soon());
        } finally {
            logger.detachAppender(lines);
        }
        assertThat(lines.list).singleElement().asString().contains("WARN", "changed", "3/3/2");
    }

    @Test
    void claimsAndOffsetsShareEntriesAndTheNextOwnerFindsThemAll() {
        int records = 2_000;
        var consumer = new ConsumerKey(ConsumerKey.Kind.CONSUMER, 1);
        var deadline = Deadline.inMillis(60_000);
        try (OffsetLedger ledger = open("shared", new AtomicLong())) {
            ClaimLog claims = ledger.claims(0);
            long last = 0;
            for (int i = 1; i <= records; i++) {
                assertThat(claims.append(
                                claims.position(), List.of(new ClaimRecord(i, 1, i, i + 1L, new byte[i])), deadline))
                        .isPresent();
                last = ledger.store(consumer, i, deadline);
                if (i == 50) {
                    ledger.rewriter().rewriteIfOn(bookie -> true);
                }
            }
            assertThat(ledger.awaitReplicated(last, deadline).entryId()).isLessThan(2L * records - 100);
        }
        try (OffsetLedger next = open("shared", new AtomicLong())) {
            assertThat(next.get(consumer, deadline)).hasValue(records);
            assertThat(next.claims(0).replay().records())
                    .hasSize(records)
                    .allMatch(record -> record.body().length == record.number());
        }
    }

    /** The next owner reads each entry with a request of its own. */
    @Test
    void aShortenedLedgerHasFewEntriesHoweverManyRecordsItHad() {
        var deadline = Deadline.inMillis(120_000);
        try (OffsetLedger ledger = open("shortened", new AtomicLong())) {
            ClaimLog claims = ledger.claims(0);
            for (int i = 1; i <= 1_100; i++) {
                long number = claims.append(
                                claims.position(), List.of(new ClaimRecord(i, 1, i, i + 1L, new byte[400])), deadline)
                        .orElseThrow();
                ledger.awaitReplicated(number, deadline);
            }

            ledger.rewriter().shortenWhenDue(() -> false);
            assertThat(ledger.lastConfirmed().entryId()).isEqualTo(1_100);
            Await.until("a new ledger has begun in time", Duration.ofMinutes(1), () -> {
                ledger.rewriter().shorten(() -> true);
                return ledger.lastConfirmed().entryId() < 5;
            });
        }
        try (OffsetLedger next = open("shortened", new AtomicLong())) {
            assertThat(next.claims(0).replay().records()).hasSize(1_100);
        }
    }

    /** Sooner or later, the old and the new ledger share a thread of BookKeeper's client. */
    @Test
    void aNewLedgerCanStartWhileWritesAreInFlight() {
        var consumer = new ConsumerKey(ConsumerKey.Kind.CONSUMER, 1);
        var deadline = Deadline.inMillis(60_000);
        try (OffsetLedger ledger = open("rewritten", new AtomicLong())) {
            for (int offset = 0; offset < 16; offset++) {
                for (int skipped = 0; skipped < offset; skipped++) {
                    broker.client.newLedgerId().join();
                }
                long number = ledger.store(consumer, offset, deadline);
                ledger.rewriter().rewriteIfOn(bookie -> true);
                ledger.awaitReplicated(number, deadline);
            }
        }
        try (OffsetLedger next = open("rewritten", new AtomicLong())) {
            assertThat(next.get(consumer, deadline)).hasValue(15);
        }
    }

    @Test
    void offsetsAreKeptWhenTheAnswersOfTheMetadataStoreAreLost() {
        var consumer = new ConsumerKey(ConsumerKey.Kind.CONSUMER, 1);
        for (int owner = 0; owner < 3; owner++) {
            try (var ledger = new OffsetLedger(
                    broker.client,
                    broker.repeatingWrites("/keptlog/offsets/"),
                    "repeated",
                    QuorumPolicy.DEFAULT,
                    broker.monitor,
                    ConsumerLimit.DEFAULT,
                    new AtomicLong(),
                    ledgerId -> fail("lost"))) {
                assertThat(ledger.get(consumer, soon()).orElse(0)).isEqualTo(owner);
                ledger.store(consumer, owner + 1, soon());
                // The next owner finds only what is confirmed.
                assertThat(ledger.get(consumer, soon())).hasValue(owner + 1);
            }
        }
    }

    /** As after a restore of ZooKeeper, whose backup has the ledger open or closed. */
    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void offsetsThatNoBookieHasAnyMoreAreReportedOnce(boolean closed) throws Exception {
        PartitionSpec spec = LedgerFixture.newSpec(Durability.PERSISTED);
        long empty = broker.client
                .createLedger(QuorumPolicy.DEFAULT, new byte[0])
                .get()
                .getId();
        if (closed) {
            LedgerManager ledgers = broker.client.context().getLedgerManager();
            var stored = ledgers.readLedgerMetadata(empty).get();
            var withTwoEntries = LedgerMetadataBuilder.from(stored.getValue())
                    .withClosedState()
                    .withLastEntryId(1)
                    .withLength(100)
                    .build();
            ledgers.writeLedgerMetadata(empty, withTwoEntries, stored.getVersion())
                    .get();
        }
        broker.metadata.create(
                "/keptlog/offsets/" + PartitionStorage.name(spec),
                Long.toString(empty).getBytes(StandardCharsets.UTF_8));

        broker.storage.openOffsets(spec, QuorumPolicy.DEFAULT).close();
        broker.storage.openOffsets(spec, QuorumPolicy.DEFAULT).close();

        assertThat(new ClusterReports(broker.metadata).list())
                .filteredOn(report -> report.incarnation() == spec.incarnation())
                .singleElement()
                .matches(report -> report.needsAttention() && report.detail().contains("consumer offsets"));
    }

    @Test
    void aWriteThatStartsAfterItsDeadlineIsRefused() {
        try (var ledger = open("too-late", new AtomicLong())) {
            var consumer = new ConsumerKey(ConsumerKey.Kind.CONSUMER, 1);
            ledger.store(consumer, 7, soon());
            Deadline over = Deadline.inMillis(0);
            for (ThrowingCallable late : List.<ThrowingCallable>of(
                    () -> ledger.store(consumer, 3, over), () -> ledger.delete(consumer, over))) {
                assertThatThrownBy(late).isInstanceOfSatisfying(KeptlogException.class, e -> assertThat(e.code())
                        .isEqualTo(ErrorCode.TRANSIENT_NOT_ACCEPTED));
            }
            assertThat(ledger.get(consumer, soon())).hasValue(7);
        }
    }

    @Test
    void theFirstClaimOfAGroupCountsTowardsTheLimitOfConsumers() {
        try (var ledger = new OffsetLedger(
                broker.client,
                broker.metadata,
                "full",
                QuorumPolicy.DEFAULT,
                broker.monitor,
                new ConsumerLimit(1),
                new AtomicLong(),
                ledgerId -> fail("lost"))) {
            ledger.store(new ConsumerKey(ConsumerKey.Kind.CONSUMER_GROUP, 0), 3, soon());
            List<ClaimRecord> first = List.of(new ClaimRecord(1, 1, 4, 5, new byte[0]));
            ClaimLog known = ledger.claims(0);
            assertThat(known.append(known.position(), first, soon())).isPresent();
            ClaimLog further = ledger.claims(1);
            assertThatThrownBy(() -> further.append(further.position(), first, soon()))
                    .isInstanceOfSatisfying(KeptlogException.class, e -> assertThat(e.code())
                            .isEqualTo(ErrorCode.TOO_MANY_CONSUMER_OFFSETS));
        }
    }

    /** One ledger for each incarnation of a partition. */
    private static final class Ledgers implements OffsetStore {
        private final Map<Long, OffsetLedger> open = new HashMap<>();
        private final AtomicLong numbers = new AtomicLong();

        private synchronized OffsetLedger of(PartitionSpec partition) {
            return open.computeIfAbsent(
                    partition.incarnation(), i -> OffsetLedgerContractTest.open(name(partition), numbers));
        }

        private static String name(PartitionSpec partition) {
            return "run" + run + "-" + partition.incarnation();
        }

        @Override
        public OptionalLong get(PartitionSpec partition, ConsumerKey consumer) {
            return of(partition).get(consumer, soon());
        }

        @Override
        public long store(PartitionSpec partition, ConsumerKey consumer, long offset) {
            return of(partition).store(consumer, offset, soon());
        }

        @Override
        public long delete(PartitionSpec partition, ConsumerKey consumer) {
            return of(partition).delete(consumer, soon());
        }

        /** The contract opens the store again right after a write, and a new owner may miss unconfirmed writes. */
        synchronized void awaitConfirmed() {
            // A list waits for all changes before it.
            open.values().forEach(ledger -> ledger.list(soon()));
        }

        @Override
        public void forget(List<PartitionSpec> partitions, ConsumerKey consumer) {
            for (PartitionSpec partition : partitions) {
                try {
                    delete(partition, consumer);
                } catch (KeptlogException e) {
                    if (e.code() != ErrorCode.CONSUMER_OFFSET_NOT_FOUND) {
                        throw e;
                    }
                }
            }
        }

        @Override
        public synchronized void forget(List<PartitionSpec> partitions) {
            for (PartitionSpec partition : partitions) {
                OffsetLedger gone = open.remove(partition.incarnation());
                if (gone != null) {
                    gone.close();
                }
                OffsetRoller.remove(broker.metadata, name(partition));
            }
        }

        @Override
        public List<ConsumerOffset> list(PartitionSpec partition) {
            return of(partition).list(soon());
        }

        @Override
        public SyncTarget syncTarget(PartitionSpec partition) {
            return of(partition);
        }

        @Override
        public List<Fault> faults() {
            return List.of();
        }

        @Override
        public void close() {}
    }

    @Test
    void moreOffsetsThanFitIntoOneEntryReachTheNextOwners() {
        int consumers = 12_000;
        for (int owner = 0; owner < 3; owner++) {
            try (var ledger = new OffsetLedger(
                    broker.client,
                    broker.metadata,
                    "many",
                    QuorumPolicy.DEFAULT,
                    broker.monitor,
                    new ConsumerLimit(consumers),
                    new AtomicLong(),
                    ledgerId -> fail("lost"))) {
                for (int id = 0; owner == 0 && id < consumers; id++) {
                    ledger.store(new ConsumerKey(ConsumerKey.Kind.CONSUMER, id, "x".repeat(255)), id, soon());
                }
                assertThat(ledger.list(soon())).hasSize(consumers);
            }
        }
    }
}
