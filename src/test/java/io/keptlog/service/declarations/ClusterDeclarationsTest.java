// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.declarations;

import static io.keptlog.service.ServiceFixture.id;
import static org.assertj.core.api.Assertions.assertThat;
import static org.mockito.ArgumentMatchers.any;
import static org.mockito.Mockito.mock;
import static org.mockito.Mockito.when;

import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.catalog.UserEntry;
import io.keptlog.domain.claims.Worker;
import io.keptlog.service.FormatGate;
import io.keptlog.service.ServiceFixture;
import io.keptlog.service.declarations.Declaration.Mode;
import io.keptlog.service.groups.ClaimService.GroupName;
import io.keptlog.service.schedules.ScheduleRules;
import io.keptlog.service.schedules.ScheduleRules.Written;
import io.keptlog.service.sqs.QueueLifecycle;
import io.keptlog.service.users.UserService;
import io.keptlog.service.workers.LiveDeclarations;
import io.keptlog.service.workers.WorkerService;
import io.keptlog.storage.AllBrokers;
import io.keptlog.storage.CatalogJson;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import tools.jackson.databind.json.JsonMapper;

/** Declarations through several brokers, which share a catalog and a test clock, and exchange JSON. */
class ClusterDeclarationsTest {
    private static final GroupName QUEUE = new GroupName(id(0), id(0), id(0));
    private static final Map<String, Written> HOURLY =
            Map.of("hourly", new Written(null, "1h", null, "t", "{}", null, Map.of(), null, null, null, false));

    @AutoClose
    private final ServiceFixture server = new ServiceFixture();

    private final QueueLifecycle queues = new QueueLifecycle(server.catalogStore, server.catalog, server.groups);
    private final List<Broker> brokers = new ArrayList<>();

    private final class Broker implements AllBrokers {
        private final Map<String, UnaryOperator<String>> answers = new HashMap<>();
        private final DeclarationService service;
        private boolean isSilent;

        Broker() {
            WorkerService workers = mock(WorkerService.class);
            when(workers.list(any())).thenReturn(new WorkerService.Listing(List.of(), true));
            var live = new LiveDeclarations(
                    workers,
                    new FormatGate(server.catalogStore),
                    this,
                    () -> TimeUnit.MILLISECONDS.toNanos(server.clock.millis()));
            service = new DeclarationService(
                    server.catalogStore, server.groups, queues, new ScheduleRules(server.clock), live, server.clock);
            brokers.add(this);
        }

        @Override
        public <Q, A> Query<Q, A> register(String name, Class<Q> request, Class<A> reply, Function<Q, A> here) {
            JsonMapper json = JsonMapper.shared();
            answers.put(name, asked -> json.writeValueAsString(here.apply(json.readValue(asked, request))));
            return (asked, deadline) -> {
                List<A> replies = brokers.stream()
                        .filter(broker -> !broker.isSilent)
                        .map(broker ->
                                Objects.requireNonNull(broker.answers.get(name)).apply(json.writeValueAsString(asked)))
                        .map(answer -> json.readValue(answer, reply))
                        .toList();
                return new Replies<>(replies, replies.size() == brokers.size());
            };
        }

        void declare(Mode mode, Map<String, String> options, Map<String, Written> schedules) {
            var declared = new Declaration(mode, false, options, Map.of(), schedules);
            service.declare(QUEUE, declared, new Worker(UserEntry.ROOT_ID, "", "worker"));
        }

        void repeatWithoutAnything(int times) {
            for (int i = 0; i < times; i++) {
                server.passes(LiveDeclarations.REPEAT);
                declare(Mode.REPEAT, Map.of(), Map.of());
            }
        }
    }

    @BeforeEach
    void createQueue() {
        new UserService(server.catalogStore, ServiceFixture.NO_HASHING, server.clock)
                .createRoot("root", "a long password");
        server.aTopic(1, Map.of());
        queues.createOn(0, id(0), "mails", Map.of(), Map.of(), UserEntry.ROOT_ID);
    }

    private TopicEntry topic() {
        return Objects.requireNonNull(server.catalogStore.state().findTopic(0, 0));
    }

    private boolean isDropped() {
        return Objects.requireNonNull(topic().schedules().get("hourly")).dropped();
    }

    private int maxInFlight() {
        return Objects.requireNonNull(topic().groups().get(0)).options().maxInFlight();
    }

    @Test
    void aDeclarationOutlivesTheBrokerThatHasGotIt() {
        var first = new Broker();
        var second = new Broker();
        second.repeatWithoutAnything(8);
        first.declare(Mode.START, Map.of(), HOURLY);
        brokers.remove(first);

        second.repeatWithoutAnything(5);
        assertThat(isDropped()).isFalse();
        second.repeatWithoutAnything(1);
        assertThat(isDropped()).isTrue();
    }

    @Test
    void nothingIsDroppedOnTheWordOfOneBroker() {
        var first = new Broker();
        var second = new Broker();
        second.repeatWithoutAnything(8);
        second.isSilent = true;
        first.declare(Mode.START, Map.of(), HOURLY);
        second.isSilent = false;

        second.repeatWithoutAnything(5);
        first.isSilent = true;
        second.repeatWithoutAnything(5);
        assertThat(isDropped()).isFalse();
        first.isSilent = false;
        second.repeatWithoutAnything(1);
        assertThat(isDropped()).isTrue();
    }

    @Test
    void aWorkerStartsDuringAnUpgradeAndItsCodeTakesItsOptionsOverAfterwards() {
        var broker = new Broker();
        server.catalogStore.upgrading(true);
        broker.declare(Mode.START, Map.of("max_in_flight", "3"), HOURLY);
        broker.repeatWithoutAnything(8);

        assertThat(maxInFlight()).isEqualTo(3);
        assertThat(isDropped()).isFalse();
        assertThat(new String(CatalogJson.encode(server.catalogStore.state()), StandardCharsets.UTF_8))
                .doesNotContain("setBy");

        server.catalogStore.upgrading(false);
        broker.declare(Mode.REPEAT, Map.of("max_in_flight", "3"), HOURLY);
        broker.repeatWithoutAnything(6);

        assertThat(maxInFlight()).isZero();
        assertThat(isDropped()).isTrue();
    }
}
