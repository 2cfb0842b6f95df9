// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.ownership;

import static io.keptlog.cluster.LocalCluster.createTopic;
import static io.keptlog.cluster.LocalCluster.log;
import static io.keptlog.cluster.ledgers.LedgerFixture.append;
import static io.keptlog.storage.TestLogs.refused;
import static io.keptlog.storage.TestLogs.soon;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowableOfType;
import static org.hamcrest.Matchers.is;

import io.keptlog.cluster.BookKeeperStore;
import io.keptlog.cluster.LocalCluster;
import io.keptlog.cluster.dev.LocalBookie;
import io.keptlog.cluster.ledgers.LedgerFixture;
import io.keptlog.cluster.ledgers.LedgerLog;
import io.keptlog.cluster.ledgers.OffsetLedger;
import io.keptlog.cluster.ledgers.StoredFrame.EntryPosition;
import io.keptlog.cluster.metadata.CatalogValues;
import io.keptlog.cluster.metadata.ClusterMetadata;
import io.keptlog.cluster.ownership.Brokers.Broker;
import io.keptlog.domain.ClusterView.BookieView;
import io.keptlog.domain.ConsumerKey;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.Durability;
import io.keptlog.domain.Durability.Visibility;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.QuorumPolicy;
import io.keptlog.domain.message.BatchBuilder;
import io.keptlog.domain.message.BufferPool;
import io.keptlog.storage.OffsetStore;
import io.keptlog.storage.PartitionLog;
import io.keptlog.storage.TailWatch;
import io.keptlog.system.harness.Await;
import java.lang.reflect.Proxy;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Collectors;
import org.apache.pulsar.metadata.api.MetadataStoreException;
import org.apache.pulsar.metadata.api.extended.MetadataStoreExtended;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.test.util.ReflectionTestUtils;

/** Which broker owns a partition, and how partitions move. */
@Timeout(180)
@Tag("long")
class PartitionOwnershipTest {
    private static final int PARTITIONS = 8;
    private static final Set<Integer> EVEN = Set.of(0, 2, 4, 6);
    private static final Set<Integer> ODD = Set.of(1, 3, 5, 7);

    @TempDir
    Path directory;

    private static void appendToAll(BookKeeperStore broker, PartitionRef topic) {
        for (int p = 0; p < PARTITIONS; p++) {
            append(log(broker, topic, p), "kept");
        }
    }

    @Test
    void aPartitionStaysWithItsOwnerWhileNoOtherBrokerCouldWriteToIt() throws Exception {
        try (var cluster = new LocalCluster(directory, 2);
                BookKeeperStore first = cluster.openBroker("first")) {
            PartitionRef topic = createTopic(
                    first, PARTITIONS, Map.of("ensemble_size", "2", "write_quorum", "2", "ack_quorum", "1"));
            appendToAll(first, topic);
            cluster.bookies().getLast().close();
            Awaitility.await("the end of the bookie's session")
                    .atMost(Duration.ofSeconds(40))
                    .until(() -> first.replication().bookies().stream()
                                    .filter(BookieView::writable)
                                    .count()
                            == 1);
            try (BookKeeperStore second = cluster.openBroker("second")) {
                // Longer than the set of brokers must be stable before partitions move.
                var deadline = Deadline.inMillis(6_000);
                while (!deadline.passed()) {
                    appendToAll(first, topic);
                }
                assertThat(second.logs().all()).isEmpty();
                assertThat(first.logs().all()).hasSize(PARTITIONS);
                appendToAll(second, topic);
            }
        }
    }

    @Test
    void aRequestDoesNotReopenAPartitionOfAnotherBrokersShare() throws Exception {
        try (var cluster = new LocalCluster(directory, 2);
                BookKeeperStore first = cluster.openBroker("first");
                BookKeeperStore second = cluster.openBroker("second")) {
            PartitionRef topic = createTopic(first, 1, Map.of());
            append(log(first, topic, 0), "kept");
            var ownership = (PartitionOwnership) ReflectionTestUtils.getField(first, "ownership");
            var brokers = (Brokers) ReflectionTestUtils.getField(first, "brokers");
            OwnedPartition partition = ownership.open().getFirst();

            // The steps of an isolated broker's balancer, with a request between two rounds.
            ((OwnershipBalancer) ReflectionTestUtils.getField(first, "balancer")).close();
            brokers.setUnfit(true);
            ownership.drop(partition);
            Await.until(
                    "it is closed, and of the other's share",
                    Duration.ofMinutes(1),
                    () -> brokers.keepAlive()
                            && ownership.isEmpty()
                            && !ownership.share().test(partition.name()));
            assertThatThrownBy(() -> ownership.acquire(partition.spec())).isInstanceOf(KeptlogException.class);
            ownership.releaseUnusedLocks();

            Await.until("the other broker owns it", Duration.ofMinutes(1), () -> owned(second)
                    .contains(0));
            assertThat(log(second, topic, 0).status().endOffset()).isEqualTo(1);
        }
    }

    @Test
    void aPartitionThatClosesBeginsNoFurtherOpeningOfItsOffsets() throws Exception {
        try (var one = new OnePartition()) {
            var openings = new AtomicInteger();
            var timedOut = new CountDownLatch(1);
            var partition = new OwnedPartition(one.log, () -> {
                openings.incrementAndGet();
                assertThat(Deadline.inMillis(60_000).await(timedOut)).isTrue();
                throw new KeptlogException(ErrorCode.QUORUM_UNAVAILABLE, "No bookie answers.");
            });
            Runnable request = () -> assertThatThrownBy(partition::offsets).isInstanceOf(KeptlogException.class);
            var threads = new ArrayList<>(List.of(Thread.ofPlatform().start(request)));
            Await.until("the first opening", Duration.ofMinutes(1), () -> openings.get() == 1);
            for (Runnable call : List.of(request, partition::close, request)) {
                Thread next = Thread.ofPlatform().start(call);
                Await.until("it waits", Duration.ofMinutes(1), () -> next.getState() != Thread.State.RUNNABLE);
                threads.add(next);
            }

            timedOut.countDown();
            for (Thread thread : threads) {
                assertThat(thread.join(Duration.ofMinutes(1))).isTrue();
            }
            assertThat(openings).hasValue(1);
        }
    }

    @Test
    void aPartitionThatIsHandedOverUnderLoadHasOneOwner() throws Exception {
        try (var cluster = new LocalCluster(directory, 2);
                BookKeeperStore first = cluster.openBroker("first")) {
            PartitionRef topic = createTopic(first, PARTITIONS, Map.of());
            appendToAll(first, topic);
            var stop = new AtomicBoolean();
            var reads = new ArrayList<Future<?>>();
            try (var readers = Executors.newVirtualThreadPerTaskExecutor();
                    BookKeeperStore second = cluster.openBroker("second")) {
                try (AutoCloseable stopping = () -> stop.set(true)) {
                    for (int p = 0; p < PARTITIONS; p++) {
                        PartitionLog log = log(first, topic, p);
                        reads.add(readers.submit(() -> {
                            while (!stop.get()) {
                                assertThat(log.status().endOffset()).isEqualTo(1);
                                LockSupport.parkNanos(1_000_000);
                            }
                        }));
                    }
                    // On a busy machine, the second broker answers slowly and gets its share only after a minute.
                    Awaitility.await("half of the partitions for each broker")
                            .atMost(Duration.ofSeconds(100))
                            .during(Duration.ofSeconds(2))
                            .until(() -> List.of(owned(first), owned(second)), is(List.of(EVEN, ODD)));
                }
                for (Future<?> read : reads) {
                    read.get();
                }
            }
        }
    }

    @Test
    void aHandOverShortensAndOpensOnlyTheOffsetsThatAreInUse() throws Exception {
        try (var cluster = new LocalCluster(directory, 2);
                BookKeeperStore first = cluster.openBroker("first")) {
            PartitionRef topic = createTopic(first, 2, Map.of());
            var consumer = new ConsumerKey(ConsumerKey.Kind.CONSUMER, 1);
            first.ownership().acquire(log(first, topic, 1).spec());
            OffsetLedger offsets =
                    first.ownership().acquire(log(first, topic, 0).spec()).offsets();
            var deadline = Deadline.inMillis(120_000);
            for (int offset = 0; offset < 50; offset++) {
                offsets.awaitReplicated(offsets.store(consumer, offset, deadline), deadline);
            }

            try (BookKeeperStore second = cluster.openBroker("second")) {
                LocalCluster.awaitEachOther(first, second);
                ((Brokers) ReflectionTestUtils.getField(first, "brokers")).pause();
                ((PartitionHandover) ReflectionTestUtils.getField(first, "handover")).leave(deadline, deadline);

                Await.until(
                        "the offsets are open, although nobody has asked",
                        Duration.ofMinutes(1),
                        () -> second.ownership().open().stream()
                                .filter(partition -> partition.offsetsIfOpen() != null)
                                .map(partition -> partition.spec().ref().partitionId())
                                .toList()
                                .equals(List.of(0)));
                EntryPosition lastToReplay = ReflectionTestUtils.invokeMethod(offsets, "lastConfirmed");
                assertThat(lastToReplay.entryId())
                        .as("the snapshot's only entry")
                        .isZero();
            }
        }
    }

    /** The cleaner of carried messages relies on this, because a topic's expiry can be raised while the partition moves. */
    @Test
    void aConditionalAppendAsksOnTheOwnerAfterItsWaitForThePartition() throws Exception {
        try (var cluster = new LocalCluster(directory, 2);
                BookKeeperStore first = cluster.openBroker("first");
                BookKeeperStore second = cluster.openBroker("second");
                var builder = new BatchBuilder(new BufferPool(), 0)) {
            LocalCluster.awaitEachOther(first, second);
            PartitionRef topic = createTopic(first, 1, Map.of());
            PartitionLog owned = log(first, topic);
            builder.begin();
            builder.end(0, 1, 0);
            var deadline = Deadline.inMillis(120_000);
            first.ownership().drop(first.ownership().acquire(owned.spec()));

            assertThat(owned.appendIf(builder.build(), deadline, owned::isOwnedHere))
                    .isNotNull();
            assertThat(owned.appendIf(builder.build(), deadline, () -> false)).isNull();
            assertThat(log(second, topic).appendIf(builder.build(), deadline, () -> true))
                    .isNull();

            assertThat(owned.status().endOffset()).isOne();
        }
    }

    @Test
    void aClosedPartitionGoesToTheBrokerWhoseShareItIsWithoutAnyRequest() throws Exception {
        try (var cluster = new LocalCluster(directory, 2);
                BookKeeperStore first = cluster.openBroker("first")) {
            appendToAll(first, createTopic(first, PARTITIONS, Map.of()));
            try (BookKeeperStore second = cluster.openBroker("second")) {
                LocalCluster.awaitEachOther(first, second);
                // Before the hand-over, which waits until the set of brokers is stable.
                first.ownership().open().forEach(first.ownership()::drop);

                Awaitility.await("half of the partitions for each broker")
                        .atMost(Duration.ofSeconds(100))
                        .until(() -> List.of(owned(first), owned(second)), is(List.of(EVEN, ODD)));
            }
        }
    }

    /** Each broker asks the owner again after 10 s, which must not be what wakes its readers. */
    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void aWaitingReaderGetsTheFirstMessageAfterAMoveAtOnce(boolean atOldOwner) throws Exception {
        try (var cluster = new LocalCluster(directory, 2);
                BookKeeperStore first = cluster.openBroker("first")) {
            PartitionRef topic = createTopic(first, 1, Map.of());
            append(log(first, topic), "before");
            try (BookKeeperStore second = cluster.openBroker("second");
                    var readers = Executors.newVirtualThreadPerTaskExecutor()) {
                LocalCluster.awaitEachOther(first, second);
                PartitionLog log = log(atOldOwner ? first : second, topic);
                var beforeAskingAgain = Deadline.inMillis(9_000);
                Future<Long> end = readers.submit(() -> log.watch(Visibility.TOPIC)
                        .awaitBeyond(1, () -> log.status().visibleEnd(), Deadline.inMillis(30_000)));
                TailWatch atOwner =
                        first.ownership().open().iterator().next().log().watch(Visibility.TOPIC);
                Await.until("the owner is asked", Duration.ofMinutes(1), atOwner::isWatched);

                first.handOver();
                append(log(second, topic), "after");

                long waitNanos = Math.max(beforeAskingAgain.remainingNanos(), TimeUnit.SECONDS.toNanos(4));
                assertThat(end.get(waitNanos, TimeUnit.NANOSECONDS)).isEqualTo(2);
            }
        }
    }

    @Test
    void consumersNoticeNothingOfAHandOver() throws Exception {
        try (var cluster = new LocalCluster(directory, 2);
                BookKeeperStore first = cluster.openBroker("first")) {
            PartitionRef topic = createTopic(first, PARTITIONS, Map.of());
            appendToAll(first, topic);
            var stop = new AtomicBoolean();
            var started = new CountDownLatch(2 * PARTITIONS);
            var consumers = new ArrayList<Future<?>>();
            try (BookKeeperStore second = cluster.openBroker("second");
                    var threads = Executors.newVirtualThreadPerTaskExecutor()) {
                try (AutoCloseable stopping = () -> stop.set(true)) {
                    for (int p = 0; p < PARTITIONS; p++) {
                        PartitionSpec spec = log(first, topic, p).spec();
                        consumers.add(threads.submit(() -> consume(first.offsets(), spec, 1, started, stop)));
                        consumers.add(threads.submit(() -> consume(second.offsets(), spec, 2, started, stop)));
                    }
                    assertThat(started.await(1, TimeUnit.MINUTES)).isTrue();
                    LocalCluster.awaitEachOther(first, second);
                    first.handOver();
                }
                for (Future<?> consumer : consumers) {
                    consumer.get();
                }
            }
        }
    }

    private static void consume(
            OffsetStore offsets, PartitionSpec spec, int id, CountDownLatch started, AtomicBoolean stop) {
        var consumer = new ConsumerKey(ConsumerKey.Kind.CONSUMER, id);
        for (long offset = 0; !stop.get(); offset++) {
            long write = offsets.store(spec, consumer, offset);
            offsets.syncTarget(spec).awaitReplicated(write, soon());
            assertThat(offsets.get(spec, consumer)).hasValue(offset);
            if (offset == 0) {
                started.countDown();
            }
        }
    }

    private static Set<Integer> owned(BookKeeperStore broker) {
        return broker.logs().all().stream()
                .map(log -> log.spec().ref().partitionId())
                .collect(Collectors.toSet());
    }

    @Test
    void retriesOfAPartitionThatCannotBeOpenedAreNoMoves() throws Exception {
        try (var cluster = new LocalCluster(directory, 2);
                BookKeeperStore broker = cluster.openBroker("broker")) {
            PartitionLog log = log(broker, createTopic(broker, 1, Map.of()));
            append(log, "stored");
            cluster.bookies().forEach(LocalBookie::close);
            broker.ownership().dropAll();

            // Otherwise the audit of all other partitions would wait for it in every round.
            Await.until(
                    "the first move has ended",
                    Duration.ofSeconds(30),
                    () -> broker.ownership().open().isEmpty()
                            && !broker.ownership().isMoving());
            var retries = CompletableFuture.runAsync(() -> {
                // The first call may join an attempt that had begun earlier.
                for (int i = 0; i < 2; i++) {
                    Await.until("a failed attempt to open the partition", Duration.ofMinutes(1), () -> {
                        var refusal = catchThrowableOfType(
                                KeptlogException.class, () -> broker.ownership().acquire(log.spec()));
                        return refusal != null && refusal.code() != ErrorCode.NOT_PRIMARY;
                    });
                }
            });
            Await.until("the retries have ended", Duration.ofMinutes(2), () -> {
                boolean ended = retries.isDone();
                assertThat(broker.ownership().isMoving()).isFalse();
                return ended;
            });
            retries.join();
        }
    }

    @Test
    void aStoredWriteIsNeverReportedAsNotStoredWhenItsPartitionCannotBeOpenedAgain() throws Exception {
        try (var cluster = new LocalCluster(directory, 2);
                BookKeeperStore broker = cluster.openBroker("broker")) {
            PartitionLog log = log(broker, createTopic(broker, 1, Map.of()));
            long end = append(log, "stored").endOffset();
            long number = broker.offsets().store(log.spec(), new ConsumerKey(ConsumerKey.Kind.CONSUMER, 1), 0);
            var offsets = broker.offsets().syncTarget(log.spec());
            offsets.awaitReplicated(number, soon());

            cluster.bookies().forEach(LocalBookie::close);
            long unconfirmed = broker.offsets().store(log.spec(), new ConsumerKey(ConsumerKey.Kind.CONSUMER, 2), 0);
            broker.ownership().dropAll();
            assertThat(log.syncTarget().persistedEnd()).isLessThanOrEqualTo(end);
            refused(ErrorCode.PRODUCE_TIMEOUT, () -> log.syncTarget().awaitReplicated(end, Deadline.inMillis(1_000)));
            assertThat(offsets.awaitReplicated(number, soon()).copies()).isEqualTo(2);
            refused(ErrorCode.PRODUCE_TIMEOUT, () -> offsets.awaitReplicated(unconfirmed, Deadline.inMillis(1_000)));
        }
    }

    @Test
    void anEndedSessionIsReportedUntilItsPartitionsAreClosedEvenAfterAnError() throws Exception {
        String registrations = ClusterMetadata.ROOT + "/brokers/";
        try (var cluster = new LocalCluster(directory, 0);
                var own = new ClusterMetadata(cluster.metadataUri(), 10_000);
                var other = new ClusterMetadata(cluster.metadataUri(), 10_000)) {
            var self = new Broker("id-1", "broker", "127.0.0.1:1", "127.0.0.1:2", CatalogValues.FORMAT);
            var brokers = new Brokers(own, self, 60_000, address -> {});
            assertThat(brokers.keepAlive()).isFalse();
            brokers.acknowledgeSessionLoss();
            assertThat(brokers.keepAlive()).isTrue();
            assertThat(brokers.leaseHolds()).isTrue();

            // The end of a session deletes the registration. The next look at the other brokers fails.
            other.delete(registrations + self.id());
            other.create(registrations + "broken", "not a broker".getBytes(StandardCharsets.UTF_8));
            assertThatThrownBy(brokers::keepAlive).isInstanceOf(RuntimeException.class);
            assertThat(brokers.leaseHolds()).isFalse();

            other.delete(registrations + "broken");
            assertThat(brokers.keepAlive()).isFalse();
            assertThat(brokers.leaseHolds()).isFalse();
            brokers.acknowledgeSessionLoss();
            assertThat(brokers.keepAlive()).isTrue();
            assertThat(brokers.leaseHolds()).isTrue();
        }
    }

    @Test
    void theLeaseIsNotRenewedByAServerThatIsCutOffFromTheLeader() throws Exception {
        try (var cluster = new LocalCluster(directory, 0);
                var store = new ClusterMetadata(cluster.metadataUri(), 10_000)) {
            var cutOff = new AtomicBoolean();
            // Such a server still answers reads from its own copy, but passes nothing on to the leader.
            var follower = (MetadataStoreExtended) Proxy.newProxyInstance(
                    getClass().getClassLoader(),
                    new Class<?>[] {MetadataStoreExtended.class},
                    (proxy, method, arguments) ->
                            cutOff.get() && Set.of("sync", "put", "delete").contains(method.getName())
                                    ? CompletableFuture.failedFuture(new MetadataStoreException("no leader"))
                                    : method.invoke(store.store(), arguments));
            var brokers = new Brokers(
                    new ClusterMetadata(follower),
                    new Broker("id", "broker", "127.0.0.1:1", "127.0.0.1:2", 1),
                    2_000,
                    address -> {});
            brokers.keepAlive();
            brokers.acknowledgeSessionLoss();
            // The lease lasts one second, and a busy machine may need longer than that to renew it.
            Await.until("the lease holds", Duration.ofMinutes(1), () -> brokers.keepAlive() && brokers.leaseHolds());

            cutOff.set(true);
            var session = Deadline.inMillis(2_000);
            while (!session.passed()) {
                try {
                    brokers.keepAlive();
                } catch (KeptlogException e) {
                    assertThat(e.code()).isEqualTo(ErrorCode.QUORUM_UNAVAILABLE);
                }
                LockSupport.parkNanos(50_000_000);
            }
            assertThat(brokers.leaseHolds()).isFalse();
        }
    }

    /** One partition on a bookie of its own, and what an executor would run. */
    private final class OnePartition implements AutoCloseable {
        final OwnedPartitions owned = new OwnedPartitions();
        final ArrayDeque<Runnable> later = new ArrayDeque<>();
        private final LocalCluster cluster = new LocalCluster(directory, 1);
        private final LedgerFixture broker = new LedgerFixture(cluster);
        final LedgerLog log = broker.create(LedgerFixture.newSpec(Durability.REPLICATED), new QuorumPolicy(1, 1, 1));
        final OwnedPartition partition = new OwnedPartition(log, () -> {
            throw new AssertionError("nobody needs the offsets");
        });

        OnePartition() throws Exception {}

        void assertLeaving() {
            CompletableFuture<OwnedPartition> now = owned.get(partition.name());
            assertThat(now).isNotNull();
            assertThatThrownBy(now::join).hasMessageContaining("Another broker");
            assertThat(owned.putIfAbsent(partition.name(), new CompletableFuture<>()))
                    .as("nobody can take it yet")
                    .isSameAs(now);
            assertThat(owned.open()).isEmpty();
        }

        @Override
        public void close() throws Exception {
            log.close();
            broker.close();
            cluster.close();
        }
    }

    @Test
    void nobodyTakesAPartitionBeforeItIsClosed() throws Exception {
        try (var one = new OnePartition()) {
            one.owned.putIfAbsent(one.partition.name(), CompletableFuture.completedFuture(one.partition));
            var released = new AtomicBoolean();
            one.owned.leave(one.partition, () -> released.set(true), one.later::add);
            one.assertLeaving();
            one.owned.leave(one.partition, () -> released.set(false), one.later::add);
            assertThat(one.later).hasSize(1);
            one.later.remove().run();
            assertThat(released).isTrue();
            assertThat(one.owned.contains(one.partition.name())).isFalse();
        }
    }

    @Test
    void aPartitionThatIsBeingOpenedWhenTheSessionEndsIsClosedAndNeverServed() throws Exception {
        try (var one = new OnePartition()) {
            var opening = new CompletableFuture<OwnedPartition>();
            one.owned.putIfAbsent(one.partition.name(), opening);
            one.owned.leaveAll(one.later::add);
            one.assertLeaving();
            opening.complete(one.partition);
            one.assertLeaving();
            one.later.remove().run();
            assertThat(one.owned.contains(one.partition.name())).isFalse();
            refused(ErrorCode.NOT_PRIMARY, () -> append(one.log, "refused"));
        }
    }

    @Test
    void theRequestsOfABrokerToTheMetadataStoreDoNotGrowWithItsIdlePartitions() throws Exception {
        int partitions = 100;
        try (var cluster = new LocalCluster(directory, 2);
                BookKeeperStore broker = cluster.openBroker("broker")) {
            createTopic(broker, partitions, Map.of());
            Awaitility.await("all partitions are open")
                    .atMost(Duration.ofSeconds(60))
                    .until(() -> broker.logs().all().size() == partitions);

            // The first rounds look up each new ledger once.
            Awaitility.await("fewer requests in two seconds than partitions")
                    .atMost(Duration.ofSeconds(60))
                    .until(() -> {
                        long before = cluster.metadataRequests();
                        Await.pause(2_000);
                        return cluster.metadataRequests() - before < partitions;
                    });
        }
    }
}
