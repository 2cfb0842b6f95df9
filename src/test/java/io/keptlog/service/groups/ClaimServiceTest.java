// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.groups;

import static io.keptlog.service.ServiceFixture.id;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.mockito.Mockito.mock;
import static org.mockito.Mockito.verifyNoInteractions;

import com.google.common.base.Suppliers;
import io.keptlog.Seeds;
import io.keptlog.claims.ClaimCoordinator;
import io.keptlog.claims.ClaimRouter;
import io.keptlog.claims.state.Now;
import io.keptlog.claims.steps.ClaimEnvironment;
import io.keptlog.claims.steps.GroupActions;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.Durability.Visibility;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.catalog.CatalogChange;
import io.keptlog.domain.catalog.TopicEntry.GroupEntry;
import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.domain.claims.Worker;
import io.keptlog.service.Refusal;
import io.keptlog.service.ServiceFixture;
import io.keptlog.service.WaitingClients;
import io.keptlog.service.groups.ClaimService.ClaimRequest;
import io.keptlog.service.groups.ClaimService.Claimed;
import io.keptlog.service.groups.ClaimService.GroupName;
import io.keptlog.storage.PartitionLog;
import io.keptlog.system.harness.Await;
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** How claims choose their partition and wait. The rules within a partition are in {@code ClaimCoordinatorTest}. */
class ClaimServiceTest {
    private static final GroupName GROUP = new GroupName(id(0), id(0), id(0));
    private static final Duration LONG = Duration.ofMinutes(2);

    private final GroupActions actions = mock(GroupActions.class);

    @AutoClose
    private final ServiceFixture fixture = new ServiceFixture();

    private final WaitingClients readers = new WaitingClients(1_000, 1_000);
    private final AtomicInteger attempts = new AtomicInteger();
    private volatile int brokenPartition = -1;
    private volatile ErrorCode brokenBy = ErrorCode.NOT_PRIMARY;
    /** If set, the broken partition still carries out one claim before it fails. */
    private volatile boolean losesReply;

    private ClaimService claims;
    private WorkService work;

    @BeforeEach
    void start() {
        fixture.aTopic(3, Map.of());
        fixture.catalogStore.change(state -> new CatalogChange.GroupCreated(0, 0, new GroupEntry(0, 1, "billing")));
        var coordinator = new ClaimCoordinator(new ClaimEnvironment(
                fixture.catalogStore,
                fixture.strategies,
                () -> actions,
                Now.of(InstantSource.system()),
                Suppliers.ofInstance(Seeds.random(getClass())),
                "boot",
                1 << 30,
                LONG));
        var local = new LocalClaims(fixture.openLogs, fixture.offsetStore::claims, coordinator);
        var router = new ClaimRouter() {
            @Override
            public <R> R call(PartitionSpec partition, int groupId, ClaimCall<R> call, Deadline deadline) {
                if (partition.ref().partitionId() == brokenPartition) {
                    if (losesReply && call instanceof ClaimCall.Fill) {
                        losesReply = false;
                        var _ = local.call(partition, groupId, call, deadline);
                    }
                    throw new KeptlogException(brokenBy, "nobody owns it");
                }
                attempts.addAndGet(call instanceof ClaimCall.Claim ? 1 : 0);
                return local.call(partition, groupId, call, deadline);
            }
        };
        claims = new ClaimService(fixture.catalogStore, fixture.openLogs, router, fixture.starts, readers, LONG);
        work = new WorkService(fixture.catalogStore, fixture.openLogs, router, claims, LONG);
    }

    @AfterEach
    void stop() {
        readers.stop();
    }

    private void produce(int partition, String... payloads) {
        fixture.log(partition).append(ServiceFixture.batch(payloads), Deadline.in(LONG));
    }

    private Claimed claim(Duration wait, Long partition) {
        return claims.claim(new ClaimRequest(GROUP, 1, 1, null, 1_000, wait, 600_000L, partition, null), Runnable::run);
    }

    /** Returns when all of them wait. */
    private List<CompletableFuture<Claimed>> waiting(int workers, Long partition) {
        var asleep = new AtomicInteger();
        var all = new ArrayList<CompletableFuture<Claimed>>();
        for (int i = 0; i < workers; i++) {
            all.add(CompletableFuture.supplyAsync(
                    () -> claims.claim(
                            new ClaimRequest(GROUP, 1, 1, null, 1_000, LONG, 600_000L, partition, null), wait -> {
                                asleep.incrementAndGet();
                                wait.run();
                            }),
                    Thread::startVirtualThread));
        }
        Await.until("the workers wait", LONG, () -> asleep.get() >= workers);
        return all;
    }

    private static WorkService.Slots slots(int slots, String callId) {
        return new WorkService.Slots(
                new ClaimRequest(GROUP, 1, slots, null, 1_000, Duration.ZERO, 600_000L, null, null),
                callId,
                false,
                false);
    }

    private void assertThatAJobComesUncountedOncePartitionZeroIsBack() {
        brokenPartition = -1;
        Claimed again = claim(Duration.ofSeconds(10), 0L);
        assertThat(again).isNotNull();
        assertThat(again.grant().deliveries()).containsExactly(1);
    }

    @Test
    void jobsThatAnOwnerHasGrantedWithoutReplyGoBackIfTheWorkerHearsOfNoError() {
        produce(0, "a");
        produce(1, "b");
        brokenPartition = 0;
        brokenBy = ErrorCode.OFFSET_WRITE_TIMEOUT;
        losesReply = true;

        assertThat(work.fill(slots(2, "one"), Runnable::run))
                .map(Claimed::partitionId)
                .containsExactly(1);

        assertThatAJobComesUncountedOncePartitionZeroIsBack();
    }

    @Test
    void theJobsOfAnUnansweredCallGoBackAfterAFailover() {
        produce(0, "a");
        assertThat(work.fill(slots(1, "lost"), Runnable::run)).hasSize(1);
        brokenPartition = 0;

        var report = new WorkService.Report(new Worker(1, "", ""), List.of(), Map.of(), List.of("lost"));
        assertThat(work.report(report, slots(0, "next")).failure()).isNull();

        assertThatAJobComesUncountedOncePartitionZeroIsBack();
    }

    /** Returns when the call waits. */
    private CompletableFuture<List<Claimed>> waitingCall(String callId) {
        var asleep = new AtomicInteger();
        var wanted = new ClaimRequest(GROUP, 1, 1, null, 1_000, LONG, 600_000L, null, null);
        CompletableFuture<List<Claimed>> call = CompletableFuture.supplyAsync(
                () -> work.fill(new WorkService.Slots(wanted, callId, false, false), wait -> {
                    asleep.incrementAndGet();
                    wait.run();
                }),
                Thread::startVirtualThread);
        Await.until("the call waits", LONG, () -> asleep.get() > 0);
        return call;
    }

    @Test
    void aCallThatStillWaitsLeavesTheJobToItsRepeat() {
        CompletableFuture<List<Claimed>> abandoned = waitingCall("once");
        CompletableFuture<List<Claimed>> repeat = waitingCall("once");

        produce(1, "a");

        assertThat(CompletableFuture.allOf(abandoned, repeat)).succeedsWithin(LONG);
        assertThat(abandoned.join()).isEmpty();
        assertThat(repeat.join()).map(Claimed::partitionId).containsExactly(1);
    }

    @Test
    void theJobsThatARepeatCannotReachGoBackAfterTheFailover() {
        produce(0, "a");
        assertThat(work.fill(slots(1, "once"), Runnable::run)).hasSize(1);
        produce(1, "b");
        brokenPartition = 0;

        assertThat(work.fill(slots(1, "once"), Runnable::run))
                .map(Claimed::partitionId)
                .containsExactly(1);

        assertThatAJobComesUncountedOncePartitionZeroIsBack();
    }

    @Test
    void partitionsTakeTurns() {
        IntStream.range(0, 3).forEach(partition -> produce(partition, "a", "b"));
        assertThat(IntStream.range(0, 6).map(i -> claim(Duration.ZERO, null).partitionId()))
                .containsExactly(0, 1, 2, 0, 1, 2);
        assertThat(claim(Duration.ZERO, null)).isNull();
        assertThat(fixture.catalogStore.state().findTopic(0, 0).groups().get(0).claimed())
                .isTrue();
    }

    @Test
    void messagesWakeOnlyAsManyWorkersAsTheyServe() {
        List<CompletableFuture<Claimed>> workers = waiting(200, null);
        attempts.set(0);
        produce(1, "a", "b", "c");
        Await.until(
                "three claims",
                LONG,
                () -> workers.stream().filter(CompletableFuture::isDone).count() == 3);
        assertThat(attempts).hasValueBetween(3, 6);
        assertThat(readers.count()).isEqualTo(197);
    }

    @Test
    void aWorkerThatWaitsForOnePartitionGetsNothingFromOthers() throws Exception {
        CompletableFuture<Claimed> worker = waiting(1, 2L).getFirst();
        produce(0, "for somebody else");
        assertThat(claim(LONG, null).partitionId()).isZero();
        produce(2, "a");
        assertThat(worker.get().partitionId()).isEqualTo(2);
    }

    @Test
    void aWaitingWorkerIsServedFromAPurgedPartition() throws Exception {
        CompletableFuture<Claimed> worker = waiting(1, null).getFirst();
        fixture.catalog.purgeTopic(id(0), id(0));
        produce(1, "a");
        assertThat(worker.get().partitionId()).isEqualTo(1);
    }

    @Test
    void theClaimOfAPurgedPartitionHasExpired() {
        produce(0, "a");
        Claimed claim = claim(Duration.ZERO, null);
        fixture.catalog.purgeTopic(id(0), id(0));
        produce(0, "another");
        assertThatThrownBy(
                        () -> claims.settle(GROUP, claim.claimId(), token -> new ClaimCall.Acknowledge(1, token, null)))
                .isInstanceOfSatisfying(
                        KeptlogException.class, e -> assertThat(e.code()).isEqualTo(ErrorCode.CLAIM_EXPIRED));
        assertThat(claim(Duration.ZERO, null).grant().offsets()).containsExactly(0);
    }

    @Test
    void theWorkersOfADeletedGroupAreTold() {
        List<CompletableFuture<Claimed>> workers = waiting(20, null);
        fixture.catalogStore.change(state -> new CatalogChange.GroupDeleted(0, 0, 0));
        assertThat(workers)
                .allSatisfy(worker -> assertThat(worker)
                        .failsWithin(LONG)
                        .withThrowableOfType(ExecutionException.class)
                        .withMessageContaining("Consumer group 0 not found"));
    }

    @Test
    void aStopEndsTheWaitsWithoutAClaim() {
        List<CompletableFuture<Claimed>> workers = waiting(3, null);
        readers.stop();
        assertThat(workers)
                .allSatisfy(worker ->
                        assertThat(worker).succeedsWithin(Duration.ofMinutes(1)).isNull());
    }

    @Test
    void aPartitionThatFailsHoldsUpNoOtherAndIsReportedWhenThereIsNoWork() {
        brokenPartition = 0;
        produce(2, "a");
        assertThat(claim(Duration.ZERO, null).partitionId()).isEqualTo(2);
        assertThatThrownBy(() -> claim(Duration.ZERO, null)).hasMessage("nobody owns it");
    }

    @Test
    void aGroupForWhichThereIsNoMemoryIsRefusedInsteadOfWaitingInEveryPartition() {
        brokenPartition = 1;
        brokenBy = ErrorCode.SERVER_BUSY;
        Refusal.expect(
                ErrorCode.SERVER_BUSY,
                () -> claims.claim(new ClaimRequest(GROUP, 1, 1, null, 1_000, LONG, null, null, null), wait -> {
                    throw new AssertionError("the worker waits");
                }));
    }

    @Test
    void messagesThatAreAtHandAreNotReadAgain() {
        produce(0, "a", "b", "c", "d");
        PartitionLog unused = mock();
        try (var atHand = fixture.log(0).read(0, 4, 1 << 20, Visibility.TOPIC)) {
            var read = new ArrayList<Long>();
            assertThat(new ChosenMessages(unused, new long[] {1, 3}, atHand)
                            .forEach((index, message) -> read.add(message.offset())))
                    .isEmpty();
            assertThat(read).containsExactly(1L, 3L);
        }
        verifyNoInteractions(unused);
    }

    @Test
    void scatteredMessagesAreReadByTheirOffsets() {
        produce(0, IntStream.range(0, 200).mapToObj(Integer::toString).toArray(String[]::new));
        var read = new ArrayList<Long>();
        assertThat(new ChosenMessages(fixture.log(0), new long[] {1, 3, 4, 150})
                        .forEach((index, message) -> read.add(message.offset())))
                .isEmpty();
        assertThat(read).containsExactly(1L, 3L, 4L, 150L);
        fixture.logs.close();
        assertThat(fixture.disk.mappings()).isZero();
    }
}
