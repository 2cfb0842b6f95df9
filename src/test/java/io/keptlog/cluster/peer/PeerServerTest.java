// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.peer;

import static io.keptlog.storage.TestLogs.soon;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowableOfType;
import static org.assertj.core.api.InstanceOfAssertFactories.type;
import static org.assertj.core.api.SoftAssertions.assertSoftly;
import static org.mockito.AdditionalAnswers.returnsFirstArg;
import static org.mockito.ArgumentMatchers.any;
import static org.mockito.ArgumentMatchers.anyInt;
import static org.mockito.ArgumentMatchers.anyLong;
import static org.mockito.ArgumentMatchers.eq;
import static org.mockito.ArgumentMatchers.nullable;
import static org.mockito.Mockito.doReturn;
import static org.mockito.Mockito.doThrow;
import static org.mockito.Mockito.mock;
import static org.mockito.Mockito.when;

import io.grpc.ChannelCredentials;
import io.grpc.InsecureChannelCredentials;
import io.grpc.InsecureServerCredentials;
import io.grpc.TlsChannelCredentials;
import io.grpc.TlsServerCredentials;
import io.keptlog.cluster.ledgers.OffsetLedger;
import io.keptlog.domain.ConsumerKey;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.DepthReport.KeptDepth;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.domain.claims.Grant;
import io.keptlog.domain.message.Slice;
import io.keptlog.domain.message.Slice.Gap;
import io.keptlog.storage.PartitionLog;
import io.keptlog.system.harness.Await;
import io.keptlog.system.harness.TestKeys;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.net.Socket;
import java.nio.file.Path;
import java.security.KeyStore;
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import javax.net.ssl.KeyManager;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.TrustManager;
import javax.net.ssl.TrustManagerFactory;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("long")
class PeerServerTest {
    private static final char[] PASSWORD = "password".toCharArray();
    private static final int PATIENT_MILLIS = 30_000;

    private final LocalPartitions partitions = mock();
    private final PartitionSpec partition = mock();
    private final ClusterSecret secret = new ClusterSecret(new byte[32], InstantSource.system());
    private final PeerClient client = new PeerClient(secret, InsecureChannelCredentials.create(), () -> 0);
    private PeerServer server;
    private String address;

    @BeforeEach
    void listen() throws IOException {
        when(partition.ref()).thenReturn(new PartitionRef(1, 1, 0));
        when(partitions.current(any(KeptlogException.class))).then(returnsFirstArg());
        server = new PeerServer("127.0.0.1", 0, secret, InsecureServerCredentials.create());
        address = "127.0.0.1:" + server.port();
    }

    @AfterEach
    void stop() {
        client.close();
        server.close();
    }

    private void start() {
        server.start(new PeerService(partitions, spec -> KeptDepth.NOTHING));
    }

    private static void assertRefused(ErrorCode code, ThrowingCallable call) {
        assertThatCode(call)
                .asInstanceOf(type(KeptlogException.class))
                .extracting(KeptlogException::code)
                .isEqualTo(code);
    }

    private void deleteSegments(PeerClient from, long millis) {
        from.deleteSegments(address, partition, 5, Gap.Reason.RETENTION, Deadline.inMillis(millis));
    }

    @Test
    void aBrokerThatLacksTheVersionsOfAChangeDoesNotConfirmIt() {
        List<Long> versions = List.of(7L, -1L, 0L, 0L);
        doThrow(new KeptlogException(ErrorCode.QUORUM_UNAVAILABLE, "behind"))
                .when(partitions)
                .catalogChanged(eq(versions), any());
        start();
        client.catalogChanged(address, soon());
        assertRefused(ErrorCode.QUORUM_UNAVAILABLE, () -> client.catalogChanged(address, versions, soon()));
    }

    @Test
    void aWriteThatTheOwnerHasNotSeenCanGoToAnotherBroker() {
        assertRefused(ErrorCode.NOT_PRIMARY, () -> deleteSegments(client, PATIENT_MILLIS));
        server.close();
        // A write that leaves before the client has noticed the end of the connection may be stored, for all it knows.
        assertRefused(ErrorCode.NOT_PRIMARY, () -> client.catalogChanged(address, soon()));
        assertRefused(ErrorCode.NOT_PRIMARY, () -> deleteSegments(client, PATIENT_MILLIS));
    }

    private Grant receive(int groupId) {
        return client.claims(
                address,
                partition,
                groupId,
                new ClaimCall.Receive(1, 10, 1 << 20, 1_000),
                Deadline.inMillis(PATIENT_MILLIS));
    }

    private static Grant grant(long token, long... offsets) {
        return new Grant(token, 1_000, offsets, new int[offsets.length], List.of(), null);
    }

    @Test
    void receivesThatShareCallsGetTheirOwnResultsWhileOneHangs() throws Exception {
        var asked = new CountDownLatch(1);
        var stop = new CountDownLatch(1);
        when(partitions.claims(any(), anyLong(), anyInt(), any(), any())).thenAnswer(call -> {
            int groupId = call.getArgument(2);
            if (groupId == 0) {
                asked.countDown();
                stop.await();
            } else if (groupId % 2 == 1) {
                throw new KeptlogException(ErrorCode.SERVER_BUSY, "busy");
            }
            return grant(groupId, 1);
        });
        start();
        var hanging = CompletableFuture.supplyAsync(() -> receive(0), Thread::startVirtualThread);
        asked.await();

        List<CompletableFuture<Void>> others = IntStream.rangeClosed(1, 40)
                .mapToObj(groupId -> CompletableFuture.runAsync(
                        () -> {
                            if (groupId % 2 == 1) {
                                assertRefused(ErrorCode.SERVER_BUSY, () -> receive(groupId));
                            } else {
                                assertThat(receive(groupId).token()).isEqualTo(groupId);
                            }
                        },
                        Thread::startVirtualThread))
                .toList();
        others.forEach(CompletableFuture::join);
        assertThat(hanging).isNotDone();
        stop.countDown();
        assertThat(hanging.get().token()).isZero();
    }

    private static Slice slice(int count, int bytes, Runnable unpin) {
        var run = new Slice.RecordRun(MemorySegment.ofArray(new byte[bytes]), 5, count, 0, 1);
        return new Slice(List.of(run), 5, count, 9, 1, null, unpin);
    }

    @Test
    void aGrantComesWithItsMessagesOnlyIfAllAreSmallAndInMemory() {
        var open = new CountDownLatch(3);
        when(partitions.claims(any(), anyLong(), anyInt(), any(), any())).thenReturn(grant(1, 7, 5));
        when(partitions.readFromMemory(any(), anyLong(), eq(5L), eq(3), anyLong()))
                .thenReturn(slice(3, 100, open::countDown))
                .thenReturn(slice(2, 100, open::countDown))
                .thenReturn(slice(3, 1 << 20, open::countDown))
                .thenReturn(null)
                .thenThrow(new KeptlogException(ErrorCode.SERVER_BUSY, "no memory"));
        start();

        assertThat(receive(0).messages().heapBytes()).isEqualTo(100);
        for (String reason : List.of("one is not cached", "too large", "the partition has moved", "no memory")) {
            Grant grant = receive(0);
            assertThat(grant.offsets()).as(reason).containsExactly(7, 5);
            assertThat(grant.messages()).as(reason).isNull();
        }
        assertThat(open.getCount()).isZero();
    }

    @Test
    void aWriteThatTheOwnerDoesNotAnswerMayBeStored() {
        var asked = new CountDownLatch(1);
        var stop = new CountDownLatch(1);
        when(partitions.log(any(), anyLong())).thenAnswer(call -> {
            asked.countDown();
            stop.await();
            throw new KeptlogException(ErrorCode.SHUTTING_DOWN, "too late");
        });
        start();
        client.catalogChanged(address, soon());
        // On a busy machine, a short deadline can pass before the write has left. Then the owner has not seen it.
        ErrorCode code = ErrorCode.NOT_PRIMARY;
        for (long millis = 300;
                code == ErrorCode.NOT_PRIMARY && asked.getCount() > 0 && millis < PATIENT_MILLIS;
                millis *= 4) {
            long waitMillis = millis;
            code = catchThrowableOfType(KeptlogException.class, () -> deleteSegments(client, waitMillis))
                    .code();
        }
        assertThat(code).isEqualTo(ErrorCode.PRODUCE_TIMEOUT);
        stop.countDown();
    }

    @Test
    void aQuestionToASilentBrokerEndsWhenItIsAbandoned() throws Exception {
        var asked = new CountDownLatch(1);
        var stop = new CountDownLatch(1);
        when(partitions.readableLog(any(), anyLong())).thenAnswer(call -> {
            asked.countDown();
            stop.await();
            throw new KeptlogException(ErrorCode.SHUTTING_DOWN, "too late");
        });
        start();
        var question = CompletableFuture.runAsync(
                () -> assertRefused(
                        ErrorCode.NOT_PRIMARY, () -> client.status(address, partition, Deadline.inMillis(60_000))),
                Thread::startVirtualThread);
        try {
            asked.await();
            client.abandon(address);
            question.get(10, TimeUnit.SECONDS);
        } finally {
            stop.countDown();
        }
    }

    @Test
    void anOwnerWhoseLeaseEndsDuringARequestGivesNoAnswerFromMemory() {
        var noLease = new KeptlogException(ErrorCode.NOT_PRIMARY, "no lease");
        when(partitions.current(nullable(Object.class))).thenThrow(noLease);
        doReturn(noLease).when(partitions).current(any(KeptlogException.class));
        when(partitions.readableLog(any(), anyLong())).thenReturn(mock(PartitionLog.class));
        OffsetLedger offsets = mock();
        when(offsets.delete(any(), any())).thenThrow(new KeptlogException(ErrorCode.CONSUMER_OFFSET_NOT_FOUND, "none"));
        when(partitions.offsets(any(), anyLong())).thenReturn(offsets);
        start();

        List<ThrowingCallable> requests = List.of(
                () -> client.segments(address, partition, soon()),
                () -> client.ledgers(address, partition, soon()),
                () -> client.auditedCopies(address, partition, soon()),
                () -> client.deleteOffset(address, partition, new ConsumerKey(ConsumerKey.Kind.CONSUMER, 1), soon()));
        assertSoftly(softly ->
                requests.forEach(request -> softly.assertThatThrownBy(request).hasMessageContaining("no lease")));
    }

    @Test
    void aBrokerWithAnotherSecretIsRefused() {
        start();
        var other = new ClusterSecret(new byte[] {1}, InstantSource.system());
        try (var stranger = new PeerClient(other, InsecureChannelCredentials.create(), () -> 0)) {
            assertRefused(ErrorCode.NOT_PRIMARY, () -> deleteSegments(stranger, PATIENT_MILLIS));
        }
    }

    @Test
    void aBrokerWithAWrongClockIsToldSo() {
        start();
        var ahead = new ClusterSecret(new byte[32], InstantSource.offset(InstantSource.system(), Duration.ofHours(2)));
        try (var broker = new PeerClient(ahead, InsecureChannelCredentials.create(), () -> 0)) {
            assertThatThrownBy(() -> deleteSegments(broker, PATIENT_MILLIS))
                    .hasMessageContaining("clocks are more than 300 s apart");
        }
    }

    @Test
    void withTlsBothSidesMustHaveATrustedCertificate(@TempDir Path directory) throws Exception {
        KeyManager[] keys = keyManagers(directory, "broker");
        TrustManager[] trusted = trustManagers(directory, "broker");
        server.close();
        server = new PeerServer(
                "127.0.0.1",
                0,
                secret,
                TlsServerCredentials.newBuilder()
                        .keyManager(keys)
                        .trustManager(trusted)
                        .clientAuth(TlsServerCredentials.ClientAuth.REQUIRE)
                        .build());
        address = "127.0.0.1:" + server.port();
        start();
        var both = TlsChannelCredentials.newBuilder().keyManager(keys).trustManager(trusted);
        try (var broker = new PeerClient(secret, both.build(), () -> 0)) {
            // The server allows 5 s for a handshake, and the first one of a JVM can take longer on a busy machine.
            Await.until("the trusted broker gets an answer", Duration.ofMinutes(1), () -> {
                broker.catalogChanged(address, soon());
                return true;
            });
        }
        var stranger = TlsChannelCredentials.newBuilder()
                .keyManager(keyManagers(directory, "stranger"))
                .trustManager(trusted);
        for (ChannelCredentials wrong : List.of(
                stranger.build(),
                TlsChannelCredentials.newBuilder().trustManager(trusted).build(),
                TlsChannelCredentials.create(),
                InsecureChannelCredentials.create())) {
            try (var broker = new PeerClient(secret, wrong, () -> 0)) {
                assertRefused(ErrorCode.NOT_PRIMARY, () -> broker.catalogChanged(address, soon()));
            }
        }
    }

    private static KeyManager[] keyManagers(Path directory, String name) throws Exception {
        Path file = TestKeys.create(directory.resolve(name));
        KeyManagerFactory factory = KeyManagerFactory.getInstance(KeyManagerFactory.getDefaultAlgorithm());
        factory.init(KeyStore.getInstance(file.toFile(), PASSWORD), PASSWORD);
        return factory.getKeyManagers();
    }

    private static TrustManager[] trustManagers(Path directory, String name) throws Exception {
        KeyStore keys = KeyStore.getInstance(directory.resolve(name).toFile(), PASSWORD);
        KeyStore trusted = KeyStore.getInstance(KeyStore.getDefaultType());
        trusted.load(null, null);
        trusted.setCertificateEntry(name, keys.getCertificate("mykey"));
        TrustManagerFactory factory = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
        factory.init(trusted);
        return factory.getTrustManagers();
    }

    @Test
    void strangersCannotKeepBrokersFromConnecting() throws IOException {
        start();
        var strangers = new ArrayList<Socket>();
        for (int i = 0; i < 2 * PeerServer.PEER_CONNECTIONS_UNPROVEN_MAX; i++) {
            strangers.add(new Socket("127.0.0.1", server.port()));
        }
        client.catalogChanged(address, soon());
        var first = strangers.getFirst();
        first.setSoTimeout(PATIENT_MILLIS);
        assertThat(first.getInputStream().readAllBytes())
                .as("until the end of the connection")
                .hasSizeLessThan(100);
        for (Socket stranger : strangers) {
            stranger.close();
        }
    }

    @Test
    void aClientIsToldInPlainWordsWhyTheOwnerCannotBeReached() {
        server.close();

        assertThatThrownBy(() -> deleteSegments(client, 30_000))
                .hasMessageContaining("cannot be reached (the connection failed).");
    }
}
