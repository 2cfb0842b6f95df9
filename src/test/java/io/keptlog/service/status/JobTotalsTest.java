// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.status;

import static io.keptlog.service.ServiceFixture.id;
import static org.assertj.core.api.Assertions.assertThat;
import static org.mockito.Mockito.mock;

import com.google.common.base.Suppliers;
import io.keptlog.Seeds;
import io.keptlog.claims.ClaimCoordinator;
import io.keptlog.claims.state.Now;
import io.keptlog.claims.steps.ClaimEnvironment;
import io.keptlog.claims.steps.GroupActions;
import io.keptlog.domain.catalog.CatalogChange;
import io.keptlog.domain.catalog.TopicEntry.ResultLogEntry;
import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.service.ServiceFixture;
import io.keptlog.service.WaitingClients;
import io.keptlog.service.groups.ClaimService;
import io.keptlog.service.groups.ClaimService.ClaimRequest;
import io.keptlog.service.groups.ClaimService.GroupName;
import io.keptlog.service.groups.LagService;
import io.keptlog.service.groups.LocalClaims;
import io.keptlog.service.groups.PartitionLags;
import io.keptlog.service.workers.WorkerCounts;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The rounds of the survey count each done job once, whatever happens to its topic in between. */
class JobTotalsTest {
    private static final Duration LONG = Duration.ofMinutes(2);
    private static final GroupName GROUP = new GroupName(id(0), id(0), id(0));

    @AutoClose
    private final ServiceFixture server = new ServiceFixture();

    @AutoClose("stop")
    private final WaitingClients readers = new WaitingClients(10, 10);

    private ClaimService claims;
    private UsageSurvey survey;

    @BeforeEach
    void start() {
        var environment = new ClaimEnvironment(
                server.catalogStore,
                server.strategies,
                Suppliers.ofInstance(mock(GroupActions.class)),
                Now.of(server.clock),
                Suppliers.ofInstance(Seeds.random(getClass())),
                "boot",
                1 << 30,
                LONG);
        var router = new LocalClaims(server.openLogs, server.offsetStore::claims, new ClaimCoordinator(environment));
        var lags = new PartitionLags(
                server.catalogStore,
                server.openLogs,
                server.offsetStore,
                router,
                server.retention,
                Now.of(server.clock));
        var attention = new GroupAttention(
                server.catalogStore,
                new LagService(server.catalogStore, server.openLogs, lags, LONG),
                () -> new WorkerCounts(Map.of(), true));
        var rates = new GroupRates(Optional.empty(), server.clock);
        claims = new ClaimService(server.catalogStore, server.openLogs, router, server.starts, readers, LONG);
        survey = new UsageSurvey(
                server.catalogStore, server.logs, server.offsetStore, lags, attention, rates, server.clock);
        server.aTopic(1, Map.of());
        server.groups.create(id(0), id(0), "billing", Map.of("order", "none"), 0);
    }

    /** A group counts as new for some seconds, and is then counted from its first job. */
    @ParameterizedTest
    @ValueSource(ints = {1, 60})
    void theFirstResultOfAGroupChangesNoCount(int secondsBetweenRounds) {
        finishOneJob();
        assertThat(doneInRoundAfter(secondsBetweenRounds)).isOne();

        finishOneJob();
        server.catalogStore.change(state -> new CatalogChange.ResultLogAdded(0, 0, 0, new ResultLogEntry(0, 0, 77)));

        assertThat(doneInRoundAfter(secondsBetweenRounds)).isOne();
    }

    @Test
    void aNewPartitionCostsTheOthersNoJob() {
        finishOneJob();
        assertThat(doneInRoundAfter(60)).isOne();

        finishOneJob();
        server.catalog.addPartitions(id(0), id(0), 1, (topic, count) -> {});

        assertThat(doneInRoundAfter(60)).isOne();
        assertThat(doneInRoundAfter(60)).isZero();
    }

    private void finishOneJob() {
        server.produce("job");
        var request = new ClaimRequest(GROUP, 0, 1, null, 1 << 20, Duration.ZERO, null, null, null);
        claims.settle(
                GROUP,
                claims.claim(request, Runnable::run).claimId(),
                token -> new ClaimCall.Acknowledge(0, token, null));
    }

    private long doneInRoundAfter(int seconds) {
        server.passes(Duration.ofSeconds(seconds));
        return survey.count().consumers().getFirst().done();
    }
}
