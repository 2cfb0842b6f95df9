// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.status;

import static io.keptlog.service.ServiceFixture.id;
import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.claims.ClaimRouter;
import io.keptlog.claims.state.Now;
import io.keptlog.domain.ConsumerKey;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.Usage;
import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.metrics.UsageMeters;
import io.keptlog.service.ServiceFixture;
import io.keptlog.service.groups.LagService;
import io.keptlog.service.groups.PartitionLags;
import io.keptlog.service.workers.WorkerCounts;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;

class UsageSurveyTest {
    private static final ClaimRouter NOBODY_CLAIMS = new ClaimRouter() {
        @Override
        public <R> R call(PartitionSpec partition, int groupId, ClaimCall<R> call, Deadline deadline) {
            throw new AssertionError("a group that has never claimed was inspected");
        }
    };

    @AutoClose
    private final ServiceFixture server = new ServiceFixture();

    private final PartitionLags lags = new PartitionLags(
            server.catalogStore,
            server.openLogs,
            server.offsetStore,
            NOBODY_CLAIMS,
            server.retention,
            Now.of(server.clock));
    private final UsageSurvey survey = new UsageSurvey(
            server.catalogStore,
            server.logs,
            server.offsetStore,
            lags,
            new GroupAttention(
                    server.catalogStore,
                    new LagService(server.catalogStore, server.openLogs, lags, Duration.ofMinutes(1)),
                    () -> new WorkerCounts(Map.of(), true)),
            new GroupRates(Optional.empty(), server.clock),
            server.clock);

    @Test
    void theConsumersOfOneTopicCannotTakeAllSeries() {
        PartitionSpec partition = server.aTopic(1, Map.of()).entry().specs().getFirst();
        server.produce("a", "b", "c");
        int last = UsageSurvey.CONSUMERS_MAX + 10;
        for (int consumer = 0; consumer <= last; consumer++) {
            server.offsetStore.store(partition, ConsumerKey.consumer(id(consumer)), consumer == last ? 0 : 1);
        }
        server.catalog.createTopic(id(0), "quiet", 1, ServiceFixture.settings(Map.of()));
        server.groups.create(id(0), id(1), "billing");
        assertThat(survey.count().consumers())
                .hasSize(UsageSurvey.CONSUMERS_MAX)
                .map(Usage.Consumer::name)
                .contains("billing", Integer.toString(last));
    }

    @Test
    void aTopicThatWasBeingCreatedDuringARoundIsCountedFromItsFirstMessage() {
        server.passes(Duration.ofSeconds(5));
        assertThat(survey.count().topics()).isEmpty();
        // Its time of creation is taken before it is stored.
        server.passes(Duration.ofSeconds(-1));
        server.aTopic(1, Map.of());
        server.produce("a", "b");
        server.passes(Duration.ofSeconds(6));

        assertThat(survey.count().topics()).map(Usage.Topic::appended).containsExactly(2L);
        assertThat(survey.count().topics()).map(Usage.Topic::appended).containsExactly(0L);
    }

    @Test
    void aNewTopicIsCountedFromItsFirstMessageAfterTheClockWasAhead() {
        server.passes(Duration.ofHours(2));
        assertThat(survey.count().topics()).isEmpty();
        server.passes(Duration.ofHours(-2));
        assertThat(survey.count().topics()).isEmpty();
        server.aTopic(1, Map.of());
        server.produce("a", "b");
        assertThat(survey.count().topics()).map(Usage.Topic::appended).containsExactly(2L);
    }

    @Test
    void metersFollowATopicAndGoWithIt() {
        var registry = new SimpleMeterRegistry();
        var meters = new UsageMeters(registry);
        server.aTopic(1, Map.of());
        server.groups.create(id(0), id(0), "billing");
        for (int round = 0; round < 2; round++) {
            server.produce("a", "b");
            server.passes(Duration.ofSeconds(30));
            meters.show(survey.count());
        }
        assertThat(registry.get("keptlog.topic.appended.messages").counter().count())
                .isEqualTo(4);
        assertThat(registry.get("keptlog.consumer.lag").gauge().value()).isEqualTo(60);

        server.catalog.deleteTopic(id(0), id(0));
        meters.show(survey.count());
        assertThat(registry.getMeters()).isEmpty();
    }
}
