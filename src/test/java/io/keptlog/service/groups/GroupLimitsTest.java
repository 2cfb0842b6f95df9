// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.groups;

import static io.keptlog.service.ServiceFixture.id;
import static org.assertj.core.api.Assertions.assertThat;
import static org.mockito.ArgumentMatchers.any;
import static org.mockito.ArgumentMatchers.anyInt;
import static org.mockito.Mockito.when;

import com.google.common.base.Suppliers;
import io.keptlog.Seeds;
import io.keptlog.claims.ClaimCoordinator;
import io.keptlog.claims.ClaimRouter;
import io.keptlog.claims.state.Now;
import io.keptlog.claims.steps.ClaimEnvironment;
import io.keptlog.claims.steps.GroupActions;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.catalog.CatalogChange;
import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.domain.claims.GroupOptions;
import io.keptlog.service.ServiceFixture;
import io.keptlog.service.WaitingClients;
import io.keptlog.service.groups.QueueService.Delivery;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BiConsumer;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.mockito.Mockito;

/** The options {@code rate_limit} and {@code max_in_flight} over three partitions, with test clocks. */
class GroupLimitsTest implements ClaimRouter {
    private static final Duration LONG = Duration.ofMinutes(2);
    private static final long HOUR = 3_600_000;

    @AutoClose
    private final ServiceFixture fixture = new ServiceFixture();

    private final WaitingClients readers = new WaitingClients(100, 100);
    private final GroupActions actions = Mockito.mock(GroupActions.class);
    private final AtomicLong millis = new AtomicLong(1);
    private final AtomicLong wallAhead = new AtomicLong(fixture.clock.millis());
    private volatile BiConsumer<Integer, ClaimCall<?>> beforeCall = (partition, call) -> {};
    private volatile ClaimCoordinator coordinator;
    private final GroupService groups = fixture.groups;
    private QueueService queues;

    @BeforeEach
    void start() {
        fixture.aTopic(3, Map.of());
        when(actions.callGroup(any(), anyInt(), any(), any()))
                .then(one -> call(one.getArgument(0), one.getArgument(1), one.getArgument(2), one.getArgument(3)));
        failOver();
        queues = new QueueService(
                new ClaimService(fixture.catalogStore, fixture.openLogs, this, fixture.starts, readers, LONG),
                this,
                LONG);
        groups.create(id(0), id(0), "g", Map.of("queue", "q", "lease", "10h"), 0);
        for (int partition = 0; partition < 3; partition++) {
            fixture.log(partition)
                    .append(
                            ServiceFixture.batch(
                                    Collections.nCopies(1_000, "job").toArray(String[]::new)),
                            Deadline.in(LONG));
        }
    }

    @AfterEach
    void stop() {
        readers.stop();
    }

    /** Only the records are left. */
    private void failOver() {
        coordinator = new ClaimCoordinator(new ClaimEnvironment(
                fixture.catalogStore,
                fixture.strategies,
                () -> actions,
                () -> {
                    long now = millis.get();
                    return new Now(now, now + wallAhead.get());
                },
                Suppliers.ofInstance(Seeds.random(getClass())),
                null,
                1 << 30,
                LONG));
    }

    @Override
    public <R> R call(PartitionSpec partition, int groupId, ClaimCall<R> call, Deadline deadline) {
        beforeCall.accept(partition.ref().partitionId(), call);
        return new LocalClaims(fixture.openLogs, fixture.offsetStore::claims, coordinator)
                .call(partition, groupId, call, deadline);
    }

    private Queue queue() {
        return Queue.find(fixture.catalogStore.state(), 0, "q");
    }

    private void set(String option, String value) {
        groups.update(queue().groupName(), Map.of(option, value), Set.of(), 0);
    }

    private List<Delivery> receive(Duration wait) {
        return queues.receive(queue(), new QueueService.ReceiveRequest(1, 10, wait, null), Runnable::run)
                .deliveries();
    }

    private List<Delivery> receiveAll() {
        return Stream.generate(() -> receive(Duration.ZERO))
                .takeWhile(some -> !some.isEmpty())
                .flatMap(List::stream)
                .toList();
    }

    private void delete(List<Delivery> deliveries) {
        queues.delete(queue(), deliveries.stream().map(Delivery::handle).toList(), null);
    }

    @ParameterizedTest
    @CsvSource({"1, 1000", "3, 1000", "50, 1000", "200, 3600000"})
    void noSpanHasMoreAndNineTenthsAreUsedWithoutLongGaps(int limit, long span) {
        set("rate_limit", limit + "/" + span + "ms");
        var random = new Random(limit);
        var times = new ArrayList<Long>();
        while (millis.addAndGet(random.nextLong(span / 25)) < 10 * span) {
            receiveAll().forEach(job -> times.add(millis.get()));
        }
        assertThat(times).hasSizeGreaterThanOrEqualTo(9 * limit);
        for (int i = limit; i < times.size(); i++) {
            assertThat(times.get(i) - times.get(i - limit)).isGreaterThan(span);
            assertThat(times.get(i) - times.get(i - 1)).isLessThan(span / limit + span / 2);
        }
    }

    @ParameterizedTest
    @ValueSource(longs = {0, 5 * HOUR, -5 * HOUR})
    void theRateHoldsThroughAJumpOfTheClockAndAFailover(long jump) {
        set("rate_limit", "1/1h");
        delete(receiveAll());
        wallAhead.addAndGet(jump);
        millis.addAndGet(HOUR / 2);
        coordinator.tick();
        assertThat(receiveAll()).isEmpty();
        failOver();
        assertThat(receiveAll()).isEmpty();
        millis.addAndGet(HOUR / 2 + 2_000);
        assertThat(receiveAll()).hasSize(1);
    }

    @Test
    void retriesCountAndANewRateAppliesAtOnce() {
        set("lease", "1s");
        set("rate_limit", "1/1d");
        assertThat(receiveAll()).hasSize(1);
        millis.addAndGet(2_000);
        assertThat(receiveAll()).isEmpty();
        set("rate_limit", "10/s");
        assertThat(receiveAll()).hasSize(3);
    }

    @Test
    void leasesFromBeforeTheLimitOrAFailoverCount() {
        set("max_in_flight", "2");
        List<Delivery> first = receiveAll();
        set("max_in_flight", "0");
        assertThat(receive(Duration.ZERO)).hasSize(10);
        set("max_in_flight", "25");
        assertThat(receiveAll()).hasSize(13);
        failOver();
        assertThat(receiveAll()).isEmpty();
        delete(first);
        assertThat(receiveAll()).hasSize(2);
    }

    @Test
    void aDeadWorkersPlaceIsFreeAfterItsLeaseAndCannotBeTakenBack() {
        set("max_in_flight", "1");
        Delivery late = receiveAll().getFirst();
        millis.addAndGet(11 * HOUR);
        assertThat(receiveAll()).hasSize(1).noneMatch(job -> job.partitionId() == late.partitionId());
        assertThat(queues.changeVisibility(queue(), 1, List.of(new QueueService.VisibilityChange(late.handle(), HOUR)))
                        .errors())
                .doesNotContainNull();
        assertThat(queues.counts(queue()).inFlight()).isOne();
    }

    @Test
    void jobsWhosePermitWasLostInAFailoverAreTakenBack() {
        set("max_in_flight", "1");
        beforeCall = (partition, call) -> {
            if (call instanceof ClaimCall.Receive) {
                failOver();
            }
        };
        assertThat(receiveAll()).isEmpty();
        assertThat(queues.counts(queue()).inFlight()).isZero();
    }

    @Test
    void thePermitOfADeadBrokerExpires() {
        set("max_in_flight", "1");
        call(fixture.log(0).spec(), 0, new ClaimCall.AcquirePermit(1), Deadline.in(LONG));
        assertThat(receiveAll()).isEmpty();
        millis.addAndGet(3 * LONG.toMillis());
        assertThat(receiveAll()).hasSize(1);
    }

    @Test
    void aSilentPartitionHoldsUpTheOthersForAMinute() {
        set("max_in_flight", "1");
        beforeCall = (partition, call) -> {
            if (partition == 2) {
                throw new KeptlogException(ErrorCode.NOT_PRIMARY, "nobody owns it");
            }
        };
        assertThat(receiveAll()).isEmpty();
        millis.addAndGet(60_000);
        assertThat(receiveAll()).hasSize(1);
    }

    @Test
    void waitingWorkersAllGetTheirTurnAndNeverHaveTooMany() throws Exception {
        set("max_in_flight", "3");
        var running = new AtomicInteger();
        Set<Integer> partitions = ConcurrentHashMap.newKeySet();
        Callable<Integer> worker = () -> {
            int most = 0;
            for (int i = 0; i < 10; i++) {
                List<Delivery> jobs = receive(LONG);
                partitions.add(jobs.getFirst().partitionId());
                most = Math.max(most, running.addAndGet(jobs.size()));
                assertThat(queues.counts(queue()).inFlight()).isBetween(1L, 3L);
                running.addAndGet(-jobs.size());
                delete(jobs);
            }
            return most;
        };
        try (var threads = Executors.newVirtualThreadPerTaskExecutor()) {
            for (Future<Integer> most : threads.invokeAll(Collections.nCopies(12, worker))) {
                assertThat(most.get()).isBetween(1, 3);
            }
        }
        assertThat(partitions).hasSize(3);
    }

    @Test
    void onlyANewStandardQueueIsFairByItself() {
        assertThat(queue().group().options().fair()).isTrue();
        assertThat(groups.create(id(0), id(0), "f", Map.of("queue", "q.fifo"), 0)
                        .entry()
                        .options()
                        .fair())
                .isFalse();
        fixture.catalogStore.change(state -> new CatalogChange.GroupUpdated(
                0, 0, queue().group().with(GroupOptions.QUEUE_DEFAULT.withQueue(queue().entry()))));
        set("lease", "5s");
        assertThat(queue().group().options().fair()).isFalse();
    }
}
