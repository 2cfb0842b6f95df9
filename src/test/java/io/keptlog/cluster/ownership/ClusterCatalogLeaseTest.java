// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.ownership;

import static io.keptlog.storage.TestLogs.refused;
import static io.keptlog.storage.TestLogs.soon;
import static org.assertj.core.api.Assertions.assertThat;
import static org.mockito.Mockito.clearInvocations;
import static org.mockito.Mockito.doAnswer;
import static org.mockito.Mockito.mock;
import static org.mockito.Mockito.spy;
import static org.mockito.Mockito.times;
import static org.mockito.Mockito.verify;
import static org.mockito.Mockito.when;

import io.keptlog.cluster.LocalCluster;
import io.keptlog.cluster.metadata.CatalogValues;
import io.keptlog.cluster.metadata.ClusterCatalog;
import io.keptlog.cluster.metadata.ClusterMetadata;
import io.keptlog.cluster.metadata.LocalCopy;
import io.keptlog.cluster.ownership.Brokers.Broker;
import io.keptlog.cluster.support.ClusterErrors;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.QuorumPolicy;
import io.keptlog.domain.catalog.CatalogChange;
import io.keptlog.storage.SyncTarget;
import io.keptlog.system.harness.Await;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Brokers that cannot reach each other, so that none confirms a change. */
@Tag("long")
class ClusterCatalogLeaseTest {
    private static final int SESSION_MILLIS = 60_000;
    private static final String HEAD = ClusterMetadata.ROOT + "/catalog";
    private static final Duration BRIEFLY = Duration.ofMillis(50);

    private static LocalCluster cluster;

    private final List<Member> members = new ArrayList<>();
    private final AtomicInteger tellings = new AtomicInteger();
    private volatile List<Long> told = List.of();
    private volatile Duration clockAhead = Duration.ZERO;

    @BeforeAll
    static void start(@TempDir Path directory) throws Exception {
        cluster = new LocalCluster(directory, 0);
    }

    @AfterAll
    static void stop() {
        cluster.close();
    }

    @AfterEach
    void leave() throws IOException {
        for (Member member : members) {
            member.lease.close();
            member.link.restoreIfCut();
            member.metadata.close();
            member.link.close();
        }
    }

    private final class Member {
        final LossyLink link = new LossyLink(cluster.zooKeeperPort());
        final ClusterMetadata metadata = spy(new ClusterMetadata(link.uri(), SESSION_MILLIS));
        final LocalCopy keys = mock();
        final AtomicInteger writes = new AtomicInteger();
        volatile boolean hasMajority = true;
        volatile List<Long> keyVersions = List.of(0L, 0L);
        volatile Runnable afterReading = () -> {};
        final Brokers brokers;
        final ClusterCatalog catalog;
        final ClusterCatalogLease lease;

        Member(String name, int sessionMillis) throws IOException {
            var self = new Broker(name, name, "", name, CatalogValues.FORMAT);
            brokers = new Brokers(metadata, self, sessionMillis, address -> {});
            brokers.keepAlive();
            brokers.acknowledgeSessionLoss();
            catalog = new ClusterCatalog(metadata, InstantSource.system(), QuorumPolicy.DEFAULT, CatalogValues.FORMAT);
            doAnswer(call -> {
                        afterReading.run();
                        return null;
                    })
                    .when(keys)
                    .refreshIfChanged();
            doAnswer(call -> {
                        writes.incrementAndGet();
                        if (!hasMajority) {
                            throw ClusterErrors.unavailable("No majority has confirmed the write.");
                        }
                        return call.callRealMethod();
                    })
                    .when(metadata)
                    .time();
            when(keys.versions()).thenAnswer(call -> keyVersions);
            lease = new ClusterCatalogLease(
                    metadata,
                    catalog,
                    keys,
                    brokers,
                    () -> Instant.now().plus(clockAhead),
                    (addresses, versions, deadline) -> {
                        told = versions;
                        tellings.incrementAndGet();
                        return false;
                    });
            lease.start();
            members.add(this);
        }

        Member(String name) throws IOException {
            this(name, SESSION_MILLIS);
        }

        int createStream() {
            return catalog.change(state -> new CatalogChange.StreamCreated(
                            state.nextStreamId(), 1, "s" + state.nextStreamId(), Map.of()))
                    .streamId();
        }

        void refreshAndCutOff() throws IOException {
            lease.refresh(soon());
            link.cut();
        }

        /** Returns when a refresh has read the catalog, and holds that refresh until the result is completed. */
        CompletableFuture<Void> holdRefresh() {
            var reached = new CompletableFuture<Void>();
            var released = new CompletableFuture<Void>();
            afterReading = () -> {
                reached.complete(null);
                soon().parkUntilDone(released);
            };
            var _ = lease.refreshSoon();
            assertThat(reached).succeedsWithin(Duration.ofMinutes(1));
            return released;
        }

        void awaitRefreshes(int count) {
            var done = new AtomicInteger();
            afterReading = done::incrementAndGet;
            Await.until(count + " refreshes", Duration.ofMinutes(1), () -> done.get() >= count);
        }

        void refuses() {
            refused(ErrorCode.QUORUM_UNAVAILABLE, () -> lease.require(BRIEFLY));
        }
    }

    @Test
    void aBrokerThatHasNotConfirmedAChangeRefusesUntilItHasTheChange() throws IOException {
        var changer = new Member("changer");
        var deaf = new Member("deaf");
        deaf.refreshAndCutOff();

        int stream = changer.createStream();
        changer.lease.awaitBrokers();

        deaf.refuses();
        deaf.link.restoreIfCut();
        deaf.lease.refresh(soon());
        assertThat(deaf.catalog.state().streams()).containsKey(stream);
        assertThat(deaf.lease.require()).isEqualTo(changer.catalog.revision());
    }

    @Test
    void aCallerSharesNoRefreshThatBeganBeforeItAsked() throws IOException {
        var changer = new Member("changer");
        var reader = new Member("reader");
        CompletableFuture<Void> earlier = reader.holdRefresh();
        int stream = changer.createStream();

        var found = reader.lease
                .refreshSoon()
                .thenApply(done -> reader.catalog.state().streams().containsKey(stream));
        earlier.complete(null);

        assertThat(found).succeedsWithin(Duration.ofMinutes(1)).isEqualTo(true);
    }

    /** With an older catalog, the broker would take its change for failed, and delete the values that the catalog names. */
    @Test
    void aChangeWhoseReplyIsLostDuringARefreshIsMadeOnce() throws IOException {
        var changer = new Member("changer");
        var reader = new Member("reader");
        long before = reader.metadata.getLatest(HEAD).version();
        int streams = reader.catalog.refresh().streams().size();
        var lost = new AtomicBoolean();
        CompletableFuture<Void> earlier = changer.holdRefresh();
        changer.link.loseAnswerIf(() -> reader.metadata.get(HEAD).version() > before && !lost.getAndSet(true));

        int stream = changer.createStream();
        earlier.complete(null);

        // The broker's deletions come before this on its connection.
        changer.metadata.sync();
        assertThat(lost).isTrue();
        assertThat(new Member("new").catalog.state().streams())
                .hasSize(streams + 1)
                .containsKey(stream);
    }

    @Test
    void aBrokerReadsTheCatalogOnceForAChange() throws IOException {
        var changer = new Member("changer");
        var reader = new Member("reader");
        reader.lease.refresh(soon());
        clearInvocations(reader.metadata);

        int changes = 5;
        for (int change = 0; change < changes; change++) {
            changer.createStream();
            for (int refresh = 0; refresh < 3; refresh++) {
                reader.lease.refresh(soon());
            }
        }

        verify(reader.metadata, times(changes)).get(HEAD);
    }

    @Test
    void theWallClockAloneEndsTheTrust() throws IOException {
        var paused = new Member("paused");
        paused.refreshAndCutOff();

        clockAhead = Duration.ofMinutes(1);

        paused.refuses();
    }

    /** No change would wait for it. */
    @Test
    void aBrokerWithoutARegistrationTrustsNothing() throws IOException {
        var expired = new Member("expired");

        expired.metadata.delete(ClusterMetadata.ROOT + "/brokers/expired");
        expired.refreshAndCutOff();

        expired.refuses();
    }

    /** ZooKeeper's leader answers syncs from its memory until it notices that it has no followers. */
    @Test
    void syncsAloneDoNotExtendTheTrust() throws IOException {
        var changer = new Member("changer");
        var cutOff = new Member("cut-off");
        cutOff.lease.refresh(soon());
        cutOff.hasMajority = false;

        changer.createStream();
        changer.lease.awaitBrokers();
        cutOff.refuses();
    }

    @Test
    void aBrokerConfirmsAChangeOnlyIfItHasItsVersions() throws IOException {
        var changer = new Member("changer");
        var behind = new Member("behind");
        changer.keyVersions = List.of(1L, 0L);
        behind.keyVersions = List.of(0L, 1L);
        changer.createStream();
        changer.lease.awaitBrokers();
        refused(ErrorCode.QUORUM_UNAVAILABLE, () -> behind.lease.confirm(told, soon()));

        assertThat(told).startsWith(changer.metadata.get(HEAD).version()).endsWith(1L, 0L);
        changer.lease.confirm(told, soon());
    }

    @Test
    void anIdleBrokerMakesNoWritesUntilARequestNeedsItsCatalog() throws IOException {
        var idle = new Member("idle");
        idle.lease.refresh(soon());
        idle.awaitRefreshes(2);
        int writes = idle.writes.get();
        idle.awaitRefreshes(5);
        assertThat(idle.writes).hasValue(writes);

        assertThat(idle.lease.require()).isEqualTo(idle.catalog.revision());
        assertThat(idle.writes).hasValueGreaterThan(writes);
    }

    @Test
    void aStateIsAwaitedOnlyOnce() throws IOException {
        var changer = new Member("changer");
        changer.createStream();
        changer.lease.awaitBrokers();
        tellings.set(0);

        changer.lease.awaitBrokers();

        assertThat(tellings).hasValue(0);
    }

    @Test
    void anAppendWaitsForTheRenewalOfALeaseInTheSameSession() throws Exception {
        Brokers owner = new Member("owner", 400).brokers;
        owner.keepAlive();
        var append = new LeasedAppend(mock(SyncTarget.class), owner, owner.session());
        Await.until("the lease has ended", Duration.ofMinutes(1), () -> !owner.leaseHolds());
        refused(ErrorCode.PRODUCE_TIMEOUT, () -> append.awaitReplicated(1, Deadline.in(BRIEFLY)));

        var waiting = CompletableFuture.runAsync(() -> append.awaitReplicated(1, soon()), Thread::startVirtualThread);
        Await.until("the append is answered", Duration.ofMinutes(1), () -> owner.keepAlive() && waiting.isDone());

        assertThat(waiting).isCompleted();
    }
}
