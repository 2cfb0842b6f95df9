// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.status;

import static io.keptlog.service.ServiceFixture.id;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.mockito.ArgumentMatchers.any;
import static org.mockito.ArgumentMatchers.anyInt;
import static org.mockito.Mockito.mock;
import static org.mockito.Mockito.when;

import com.google.common.base.Suppliers;
import io.keptlog.Seeds;
import io.keptlog.claims.ClaimCoordinator;
import io.keptlog.claims.state.Now;
import io.keptlog.claims.steps.ClaimEnvironment;
import io.keptlog.claims.steps.GroupActions;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.Finding;
import io.keptlog.domain.catalog.CatalogChange;
import io.keptlog.domain.catalog.Permissions;
import io.keptlog.domain.catalog.UserEntry;
import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.domain.claims.Ending;
import io.keptlog.domain.claims.QueueEntry;
import io.keptlog.domain.claims.TaskEvent;
import io.keptlog.domain.claims.Worker;
import io.keptlog.domain.message.BatchBuilder;
import io.keptlog.domain.message.BufferPool;
import io.keptlog.domain.message.EventAttributes;
import io.keptlog.service.ServiceFixture;
import io.keptlog.service.WaitingClients;
import io.keptlog.service.groups.ClaimService;
import io.keptlog.service.groups.ClaimService.ClaimRequest;
import io.keptlog.service.groups.ClaimService.GroupName;
import io.keptlog.service.groups.GroupService;
import io.keptlog.service.groups.JobService;
import io.keptlog.service.groups.LagService;
import io.keptlog.service.groups.LagService.GroupLag;
import io.keptlog.service.groups.LocalClaims;
import io.keptlog.service.groups.PartitionLags;
import io.keptlog.service.workers.WorkerCounts;
import io.keptlog.service.workers.WorkerRegistry;
import io.keptlog.service.workers.WorkerService;
import io.keptlog.storage.AllBrokers;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** The findings of a group as time passes, with real claims and a test clock. */
class GroupAttentionTest {
    private static final Duration LONG = Duration.ofMinutes(2);
    private static final GroupName GROUP = new GroupName(id(0), id(0), id(0));

    @AutoClose
    private final ServiceFixture server = new ServiceFixture();

    private final WaitingClients readers = new WaitingClients(10, 10);
    private final WorkerRegistry registry =
            new WorkerRegistry(server.clock, () -> TimeUnit.MILLISECONDS.toNanos(server.clock.millis()));
    private final List<Long> durations = new ArrayList<>();
    private final GroupService groups = server.groups;
    private ClaimService claims;
    private WorkerService workers;
    private LagService lags;
    /** The monotonic clock of the lags, which setting the server's clock does not move. */
    private Duration elapsed = Duration.ofMillis(1);

    @BeforeEach
    void start() {
        server.aTopic(1, Map.of());
        GroupActions actions = mock(GroupActions.class);
        var environment = new ClaimEnvironment(
                server.catalogStore,
                server.strategies,
                () -> actions,
                () -> new Now(server.clock.millis(), server.clock.millis()),
                Suppliers.ofInstance(Seeds.random(getClass())),
                "boot",
                1 << 30,
                LONG);
        var router = new LocalClaims(
                server.openLogs,
                server.offsetStore::claims,
                new ClaimCoordinator(
                        environment,
                        (partition, group, millis) -> durations.add(millis),
                        Ending.Listener.NONE,
                        TaskEvent.Listener.NONE));
        when(actions.callGroup(any(), anyInt(), any(), any()))
                .then(call -> router.call(
                        call.getArgument(0), call.getArgument(1), call.getArgument(2), call.getArgument(3)));
        claims = new ClaimService(server.catalogStore, server.openLogs, router, server.starts, readers, LONG);
        workers = new WorkerService(server.catalogStore, mock(JobService.class), registry, AllBrokers.ONLY_THIS);
        lags = new LagService(
                server.catalogStore,
                server.openLogs,
                new PartitionLags(
                        server.catalogStore,
                        server.openLogs,
                        server.offsetStore,
                        router,
                        server.retention,
                        () -> new Now(elapsed.toMillis(), server.clock.millis())),
                LONG);
        groups.create(id(0), id(0), "billing", Map.of("lease", "20m"), 0);
    }

    @AfterEach
    void stop() {
        readers.stop();
    }

    private GroupLag standing() {
        return lags.of(groups.list(id(0), id(0))).getFirst();
    }

    private List<String> findingsAfter(int minutes) {
        Duration time = Duration.ofMinutes(minutes).plusSeconds(1);
        server.passes(time);
        elapsed = elapsed.plus(time);
        return findings().stream().map(Finding::text).toList();
    }

    private String claim() {
        var request = new ClaimRequest(GROUP, 0, 1, null, 1 << 20, Duration.ZERO, null, null, null);
        return workers.claiming(GROUP, new Worker(0, "127.0.0.1", "test"), () -> claims.claim(request, Runnable::run))
                .claimId();
    }

    private void failForAnHour() {
        String claim = claim();
        claims.settle(
                GROUP,
                claim,
                token ->
                        new ClaimCall.Release(0, token, ClaimCall.Release.Outcome.RETRY, null, 3_600_000L, "no", null));
        registry.finished(claim, 1);
    }

    private void reject() {
        claims.settle(
                GROUP,
                claim(),
                token -> new ClaimCall.Release(0, token, ClaimCall.Release.Outcome.REJECT, null, null, "no", null));
    }

    private List<Finding> findings() {
        return new GroupAttention(server.catalogStore, lags, workers::count)
                .check()
                .of(standing());
    }

    @Test
    void aDeadLetterThatHoldsNothingIsOnlyAWarning() {
        groups.update(GROUP, Map.of("order", "none"), Set.of(), 0);
        produceWithKeys("a", "a");
        reject();
        assertThat(findings()).containsExactly(Finding.warning(Finding.Reason.DEAD_LETTERS, "1 dead letter to decide"));
        assertThat(findingsAfter(30))
                .containsExactly("no worker, and 1 job waiting for up to 30 min", "1 dead letter to decide");
    }

    @Test
    void aDeadLetterBlocksWhileJobsAreHeldBehindIt() {
        produceWithKeys("a", "a", "a");
        reject();
        assertThat(findings())
                .containsExactly(
                        Finding.critical(Finding.Reason.BLOCKED, "blocked by 1 dead letter, with 2 jobs held"));
    }

    @Test
    void aDeadLetterIsNotBlamedForTheJobsBehindTheRetryOfAnotherKey() {
        produceWithKeys("dies", "fails", "fails");
        reject();
        failForAnHour();
        assertThat(findingsAfter(6))
                .containsExactly("1 job held behind retries for up to 6 min", "1 dead letter to decide");
    }

    @Test
    void aRetryingJobDoesNotHideThoseWithoutAWorker() {
        server.produce("fails", "a", "b");
        failForAnHour();
        assertThat(findingsAfter(1)).isEmpty();
        assertThat(findingsAfter(1)).containsExactly("no worker, and 2 jobs waiting for up to 2 min");
        claim();
        assertThat(findingsAfter(0)).isEmpty();
    }

    @Test
    void aGroupNeedsNoWorkerWhileItIsPausedForATime() {
        server.produce("a");
        groups.pauseFor(GROUP, "10m");
        assertThat(findingsAfter(2)).isEmpty();
        assertThat(findingsAfter(4)).containsExactly("1 job waiting for up to 6 min, and paused for a time");
        assertThat(findingsAfter(5)).containsExactly("no worker, and 1 job waiting for up to 11 min");
    }

    // Reported elsewhere: zoolutions/pgbus #389.
    @Test
    void aRetryWaitsForAWorkerOnlyFromTheEndOfItsPause() {
        server.produce("fails");
        failForAnHour();
        assertThat(findingsAfter(59)).isEmpty();
        assertThat(standing().lag().readyAgeMillis()).isZero();
        assertThat(findingsAfter(4)).containsExactly("no worker, and 1 job waiting for up to 3 min");
    }

    @Test
    void aWorkerWithALongJobCountsUntilItsLeaseRunsOut() {
        server.produce("long", "a");
        claim();
        assertThat(findingsAfter(4)).isEmpty();
        assertThat(workers.count().byGroup().values()).containsExactly(1);
        assertThat(findingsAfter(2)).containsExactly("1 job waiting for up to 6 min");
        assertThat(findingsAfter(15)).containsExactly("no worker, and 2 jobs waiting for up to 21 min");
    }

    @Test
    void aPauseADelayAndAClockThatWasSetBackAreNoLackOfWorkers() {
        server.produce("a");
        server.passes(Duration.ofHours(-1));
        assertThat(findingsAfter(0)).isEmpty();
        server.passes(Duration.ofHours(1));
        assertThat(findingsAfter(10)).containsExactly("no worker, and 1 job waiting for up to 10 min");
        groups.update(GROUP, Map.of("delay", "30m"), Set.of(), 0);
        assertThat(findingsAfter(0)).isEmpty();
        groups.update(GROUP, Map.of("paused", "true"), Set.of("delay"), 0);
        assertThat(findingsAfter(0)).containsExactly("paused");
    }

    @Test
    void jobsWhoseDatesAreAheadOfTheClockAgeFromWhenTheyWereFirstSeen() {
        server.passes(Duration.ofDays(2));
        server.produce("a", "b", "c");
        server.passes(Duration.ofDays(-2));
        assertThat(findingsAfter(0)).isEmpty();
        assertThat(findingsAfter(2)).containsExactly("no worker, and 3 jobs waiting for up to 2 min");
        claim();
        assertThat(findingsAfter(4)).containsExactly("2 jobs waiting for up to 6 min");
        assertThat(standing().lag().seconds()).isEqualTo(362);
    }

    @Test
    void aGroupAtItsLimitIsNotStuckUntilItLeavesRoomUnused() {
        groups.update(GROUP, Map.of("rate_limit", "1/1h"), Set.of(), 0);
        server.produce("a", "b");
        claim();
        assertThat(findingsAfter(50)).isEmpty();
        assertThat(standing().lag().jobs().atLimit()).isTrue();
        assertThat(findingsAfter(11)).singleElement().asString().startsWith("no worker");
    }

    @Test
    void aFullMaxInFlightNeedsAttentionOnceNoJobGetsThrough() {
        groups.update(GROUP, Map.of("max_in_flight", "2"), Set.of(), 0);
        server.produce("a", "b", "c", "d");
        String first = claim();
        claim();
        assertThat(findingsAfter(4)).isEmpty();
        claims.settle(GROUP, first, token -> new ClaimCall.Acknowledge(0, token, null));
        claim();
        assertThat(findingsAfter(4)).isEmpty();
        assertThat(findingsAfter(2))
                .containsExactly("1 job waiting for up to 10 min, because unfinished jobs fill max_in_flight");
    }

    @Test
    void jobsBehindARetryOfTheirKeyNeedAttention() {
        groups.update(GROUP, Map.of("order", "partition"), Set.of(), 0);
        server.produce("fails", "a", "b");
        failForAnHour();
        assertThat(findingsAfter(4)).isEmpty();
        assertThat(findingsAfter(2)).containsExactly("2 jobs held behind retries for up to 6 min");
    }

    @Test
    void aKeyAtItsLimitNeitherHidesNorAgesTheHeldJobsOfAnotherKey() {
        groups.update(GROUP, Map.of("rate_limit_per_key", "2/1h"), Set.of(), 0);
        produceWithKeys("limited", "limited", "limited");
        for (int i = 0; i < 2; i++) {
            claims.settle(GROUP, claim(), token -> new ClaimCall.Acknowledge(0, token, null));
        }
        assertThat(findingsAfter(10)).isEmpty();

        produceWithKeys("fails", "fails");
        failForAnHour();
        assertThat(findingsAfter(4)).isEmpty();
        assertThat(findingsAfter(2)).containsExactly("1 job held behind retries for up to 6 min");
    }

    @Test
    void hungJobsThatFillTheLimitOfTheirKeyAreReportedAndSlowOnesAreNot() {
        groups.update(GROUP, Map.of("max_in_flight_per_key", "1", "order", "none"), Set.of(), 0);
        produceWithKeys("a", "a", "a", "a");
        String slow = claim();
        assertThat(findingsAfter(4)).isEmpty();
        claims.settle(GROUP, slow, token -> new ClaimCall.Acknowledge(0, token, null));
        claim();
        assertThat(findingsAfter(4)).isEmpty();

        assertThat(findingsAfter(2))
                .containsExactly("2 jobs waiting for up to 10 min, because unfinished jobs fill max_in_flight_per_key");
    }

    @Test
    void aHungJobThatFillsTheLimitOfItsKeyIsReportedInAnOrderedGroupToo() {
        groups.update(GROUP, Map.of("max_in_flight_per_key", "1"), Set.of(), 0);
        produceWithKeys("a", "a", "a");
        claim();

        assertThat(findingsAfter(4)).isEmpty();
        assertThat(findingsAfter(2)).singleElement().asString().startsWith("2 jobs waiting for up to 6 min");
    }

    private void produceWithKeys(String... keys) {
        try (var batch = new BatchBuilder(new BufferPool(), 1024)) {
            for (String key : keys) {
                batch.attributes(EventAttributes.NONE.withKey(key.getBytes(UTF_8)));
                batch.begin();
                batch.payload(new byte[1], 0, 1);
                batch.end(0, 1, 0);
            }
            server.log(0).append(batch.build(), Deadline.in(LONG));
        }
    }

    @Test
    void aSilentBrokerMayHaveTheWorkers() {
        server.produce("a");
        server.passes(Duration.ofMinutes(6));
        assertThat(new GroupAttention(server.catalogStore, lags, () -> new WorkerCounts(Map.of(), false))
                        .check()
                        .of(standing()))
                .map(Finding::reason)
                .containsExactly(Finding.Reason.BEHIND);
    }

    @Test
    void aDeadLetterQueueNeedsNoWorkerButReportsTheLettersThatItsSourceDoesNotCount() {
        groups.update(GROUP, Map.of("queue", "dead"), Set.of(), 0);
        server.produce("letter");
        assertThat(findingsAfter(9)).hasSize(1);
        server.catalogStore.change(state -> new CatalogChange.UserCreated(
                new UserEntry(0, 1, "root", "hash", true, 0, null, Permissions.ROOT, new TreeMap<>())));
        server.catalog.createTopic(id(0), "source", 1, ServiceFixture.settings(Map.of()));
        groups.create(
                id(0),
                id(1),
                "source",
                Map.of("dead_letter_topic", "0", "queue", "source"),
                0,
                entry -> entry.withAttribute(QueueEntry.DEAD_LETTER_QUEUE, "dead"));
        assertThat(findingsAfter(0)).containsExactly("1 dead letter to decide");
    }

    @Test
    void aJobIsTimedOnceFromItsClaimToItsAcknowledgement() {
        server.produce("fails", "a");
        failForAnHour();
        server.passes(Duration.ofSeconds(30));
        String claim = claim();
        server.passes(Duration.ofSeconds(7));
        for (int repeated = 0; repeated < 2; repeated++) {
            claims.settle(GROUP, claim, token -> new ClaimCall.Acknowledge(0, token, null));
        }
        assertThat(durations).containsExactly(7_000L);
    }
}
