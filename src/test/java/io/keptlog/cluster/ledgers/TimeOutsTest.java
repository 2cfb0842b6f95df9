// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.ledgers;

import static io.keptlog.storage.TestLogs.soon;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.mockito.AdditionalAnswers.delegatesTo;
import static org.mockito.ArgumentMatchers.anyLong;
import static org.mockito.Mockito.RETURNS_DEEP_STUBS;
import static org.mockito.Mockito.doAnswer;
import static org.mockito.Mockito.mock;
import static org.mockito.Mockito.never;
import static org.mockito.Mockito.spy;
import static org.mockito.Mockito.times;
import static org.mockito.Mockito.verify;
import static org.mockito.Mockito.when;

import io.keptlog.cluster.LocalCluster;
import io.keptlog.cluster.bookies.RackPolicy;
import io.keptlog.cluster.metadata.ClusterMetadata;
import io.keptlog.cluster.metadata.ClusterReports;
import io.keptlog.domain.ConsumerKey;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.Durability;
import io.keptlog.domain.Limits;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.QuorumPolicy;
import io.keptlog.domain.SharedBytes;
import io.keptlog.domain.message.MessageBatch;
import io.keptlog.storage.ConsumerLimit;
import io.keptlog.storage.IdempotentAppendContract;
import io.keptlog.storage.frame.FrameHeader;
import io.keptlog.storage.producer.ProducerSnapshot;
import io.keptlog.storage.producer.ProducerStates;
import io.keptlog.system.harness.Await;
import io.netty.channel.EventLoopGroup;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongPredicate;
import java.util.stream.IntStream;
import javax.net.ssl.SSLContext;
import org.apache.bookkeeper.client.BKException;
import org.apache.bookkeeper.client.api.BKException.Code;
import org.apache.bookkeeper.client.api.ReadHandle;
import org.apache.bookkeeper.net.BookieId;
import org.apache.bookkeeper.proto.PerChannelBookieClientPool;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.test.util.ReflectionTestUtils;

/** Work that has timed out on a starved machine gets further with the next attempt. */
@Tag("long")
class TimeOutsTest {
    private static final ConsumerKey CONSUMER = new ConsumerKey(ConsumerKey.Kind.CONSUMER, 1);
    private static final QuorumPolicy POLICY = QuorumPolicy.DEFAULT;

    @TempDir
    static Path directory;

    private static LocalCluster cluster;
    private static LedgerFixture broker;

    private final PartitionSpec spec = LedgerFixture.newSpec(Durability.REPLICATED);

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

    private static PartitionStorage storage(LedgerClient client) {
        return new PartitionStorage(
                broker.metadata,
                client,
                broker.monitor,
                new SharedBytes(64 << 20),
                InstantSource.system(),
                ReadMemory.of(64 << 20),
                ConsumerLimit.DEFAULT);
    }

    /** @param fails is asked for each read, with the number of its entries */
    private static LedgerClient withReads(LongPredicate fails, CompletableFuture<?> result) {
        LedgerClient client = spy(broker.client);
        doAnswer(open -> {
                    ReadHandle real = soon().get(broker.client.openLedger(open.getArgument(0)));
                    return CompletableFuture.completedFuture(mock(
                            ReadHandle.class,
                            call -> call.getMethod().getName().matches("read(Unconfirmed)?Async")
                                            && fails.test(call.<Long>getArgument(1) - call.<Long>getArgument(0) + 1)
                                    ? result
                                    : delegatesTo(real).answer(call)));
                })
                .when(client)
                .openLedger(anyLong());
        return client;
    }

    private static CompletableFuture<?> failure(int code) {
        return CompletableFuture.failedFuture(BKException.create(code));
    }

    private void storeOffsetsUpTo(int last) {
        try (OffsetLedger offsets = broker.storage.openOffsets(spec, POLICY)) {
            // Waiting gives each offset an entry of its own.
            IntStream.rangeClosed(1, last)
                    .forEach(offset -> offsets.awaitReplicated(offsets.store(CONSUMER, offset, soon()), soon()));
            assertThat(offsets.get(CONSUMER, soon())).hasValue(last);
        }
    }

    @Test
    void offsetsAreReadInSmallerStepsAfterATimeOut() {
        storeOffsetsUpTo(50);
        PartitionStorage slow = storage(withReads(entries -> entries > 5, failure(Code.TimeoutException)));
        try (OffsetLedger offsets = slow.openOffsets(spec, POLICY)) {
            assertThat(offsets.get(CONSUMER, soon())).hasValue(50);
        }
        assertThat(new ClusterReports(broker.metadata).list()).isEmpty();
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void theNextOpeningGoesOnWhereTheLastHasFailedUnlessTheOffsetsHaveChanged(boolean changed) {
        storeOffsetsUpTo(900);
        var allowed = new AtomicLong(800);
        PartitionStorage slow = storage(
                withReads(entries -> allowed.addAndGet(-entries) < 0, failure(Code.BookieHandleNotAvailableException)));
        assertThatThrownBy(() -> slow.openOffsets(spec, POLICY)).hasMessageContaining("cannot be read");
        if (changed) {
            storeOffsetsUpTo(3);
        }
        allowed.set(800);
        try (OffsetLedger offsets = slow.openOffsets(spec, POLICY)) {
            assertThat(offsets.get(CONSUMER, soon())).hasValue(changed ? 3 : 900);
        }
    }

    private static ProducerSnapshot snapshotWithThreeBlocks() {
        var states = new ProducerStates();
        states.keys().open();
        long now = TimeUnit.MILLISECONDS.toMicros(System.currentTimeMillis());
        for (int i = 0; i < 13_000; i++) {
            MessageBatch batch = IdempotentAppendContract.once("key " + i, "body");
            states.applied(new FrameHeader(
                    batch.bodyLength(),
                    0,
                    2L * i,
                    now,
                    2,
                    1,
                    1,
                    0,
                    0,
                    batch.producer(),
                    false,
                    batch.idempotencyKey(),
                    batch.compression(),
                    null));
        }
        ProducerSnapshot snapshot = states.snapshot();
        states.keys().close();
        return snapshot;
    }

    @Test
    void aLastSnapshotThatEndsAfterTheNextOwnerHasOpenedKeepsTheBlocksThatThisOwnerHasLoaded() {
        String name = PartitionStorage.name(spec);
        LedgerClient client = spy(broker.client);
        var former = new ProducerSnapshots(client, broker.metadata, () -> POLICY, name, () -> true);
        former.store(new ProducerSnapshots.Snapshot(1, snapshotWithThreeBlocks()));
        StoredFrame frame = mock(StoredFrame.class, RETURNS_DEEP_STUBS);
        IntStream.range(0, 20).forEach(_ -> former.passed(frame));
        var next = new ProducerSnapshots(broker.client, broker.metadata, () -> POLICY, name, () -> true);
        ProducerSnapshot loaded = next.read().producers();

        // The former owner has dropped its keys since its last snapshot.
        LedgerAppender closed = mock();
        when(closed.state()).thenReturn(LedgerAppender.State.CLOSED);
        when(closed.producers()).thenReturn(new ProducerSnapshots.Snapshot(2, ProducerSnapshot.EMPTY));
        former.snapshotAtEnd(closed);
        assertThat(next.read().endOffset()).isEqualTo(2);
        loaded.blockIds().forEach(block -> verify(client, never()).deleteLedger(block));

        next.store(new ProducerSnapshots.Snapshot(3, loaded));
        assertThat(next.read().producers().blockIds()).hasSize(3);
    }

    @ParameterizedTest
    @CsvSource({"append,true", "append,false", "replay,true", "replay,false", "loss,true", "loss,false"})
    void blocksOfKeysAreDeletedOnlyWithTheLease(String cause, boolean leaseHolds) {
        LedgerClient client = spy(broker.client);
        var owner = new ProducerSnapshots(
                client, broker.metadata, () -> POLICY, PartitionStorage.name(spec), () -> leaseHolds);
        ProducerSnapshot stored = snapshotWithThreeBlocks();
        owner.store(new ProducerSnapshots.Snapshot(1, stored));
        var withoutKeys = new ProducerSnapshots.Snapshot(2, ProducerSnapshot.EMPTY);
        // This appender has not been told of a fence.
        LedgerAppender appender = mock();
        when(appender.producers()).thenReturn(withoutKeys);

        switch (cause) {
            case "append" -> owner.requireSnapshotUpTo(2, appender);
            case "replay" -> owner.store(withoutKeys);
            default -> owner.dropIfBeyond(0);
        }

        assertThat(owner.read().producers().blockIds()).isEmpty();
        assertThat(stored.blockIds())
                .hasSize(3)
                .allSatisfy(block -> verify(client, times(leaseHolds ? 1 : 0)).deleteLedger(block));
    }

    @Test
    void aBlockOfKeysThatHasTimedOutIsReadAgainWithoutTheEarlierOnes() {
        long ledger = new SnapshotLedgers(broker.client, () -> POLICY, "keys").write(snapshotWithThreeBlocks());
        var reads = new AtomicInteger();
        LedgerClient slow = withReads(entries -> reads.incrementAndGet() % 3 == 0, failure(Code.TimeoutException));
        assertThat(new SnapshotLedgers(slow, () -> POLICY, "keys").read(ledger).blockIds())
                .hasSize(3);
    }

    /** The caller may be another broker, which gives up at the deadline. */
    @Test
    void aSlowReadReturnsItsFirstFramesBeforeItsDeadline() {
        try (LedgerLog log = broker.create(spec, POLICY)) {
            IntStream.range(0, 10).forEach(i -> LedgerFixture.append(log, "message " + i));
        }
        try (OwnedLog log = storage(withReads(entries -> entries > 1, new CompletableFuture<>()))
                .openLog(spec, POLICY)) {
            var deadline = Deadline.inMillis(Limits.LEDGER_READ_MAX_MILLIS);
            assertThat(log.frames(0, 10, deadline)).hasSize(1);
            assertThat(deadline.passed()).isFalse();
        }
    }

    private static LedgerClient clientOf(ServerSocket bookie, LocalCluster empty, ClusterMetadata metadata)
            throws Exception {
        metadata.create("/ledgers/available/127.0.0.1:" + bookie.getLocalPort(), new byte[0]);
        return new LedgerClient(metadata, empty.bookKeeperUri(), 2, RackPolicy.DEFAULT, SSLContext.getDefault());
    }

    /** The I/O thread takes the connection's lock too, so whoever waits for that thread under the lock can wait for ever. */
    @Test
    void aRequestForTlsTimesOutWithoutWaitingForTheIoThread() throws Exception {
        var starved = new CountDownLatch(1);
        try (var silent = new ServerSocket(0, 1, InetAddress.getLoopbackAddress());
                var empty = new LocalCluster(directory.resolve("empty"), 0);
                var metadata = new ClusterMetadata(empty.metadataUri(), 30_000);
                var client = clientOf(silent, empty, metadata)) {
            silent.setSoTimeout(60_000);
            String bookie = "127.0.0.1:" + silent.getLocalPort();
            var copies = new BookieCopies(client);
            CompletableFuture<?> read = copies.readLast(bookie, 1);
            try (Socket connection = silent.accept()) {
                connection.setSoTimeout(60_000);
                assertThat(connection.getInputStream().read()).isNotNegative();
                var loops = (EventLoopGroup) ReflectionTestUtils.getField(client.connections(), "eventLoopGroup");
                loops.forEach(
                        loop -> loop.execute(() -> Deadline.inMillis(60_000).await(starved)));
                PerChannelBookieClientPool pool = client.connections().lookupClient(BookieId.parse(bookie));
                try {
                    Await.until(
                            "the request has timed out",
                            Duration.ofSeconds(30),
                            () -> pool.getNumPendingCompletionRequests() == 0);
                } finally {
                    starved.countDown();
                }
                assertThatThrownBy(() -> soon().get(read)).hasCauseInstanceOf(BKException.class);
            }
            var _ = copies.readLast(bookie, 1);
            try (Socket next = silent.accept()) {
                next.setSoTimeout(60_000);
                assertThat(next.getInputStream().read()).isNotNegative();
            }
        }
    }
}
