// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.groups;

import static io.keptlog.service.ServiceFixture.id;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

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
import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.domain.claims.QueueCounts;
import io.keptlog.domain.claims.QueueEntry;
import io.keptlog.service.ServiceFixture;
import io.keptlog.service.WaitingClients;
import io.keptlog.service.groups.ClaimService.ClaimRequest;
import io.keptlog.service.groups.QueueService.Delivery;
import io.keptlog.service.groups.QueueService.ReceiveRequest;
import io.keptlog.service.groups.QueueService.Received;
import io.keptlog.service.groups.QueueService.Results;
import io.keptlog.service.groups.QueueService.VisibilityChange;
import io.keptlog.storage.CatalogJson;
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.mockito.Mockito;

/** The option {@code queue}, and a queue over several partitions. The rules within a partition are in {@code QueueTest}. */
class QueueServiceTest {
    private static final Duration LONG = Duration.ofMinutes(2);

    @AutoClose
    private final ServiceFixture fixture = new ServiceFixture();

    private final WaitingClients readers = new WaitingClients(1_000, 1_000);
    private final GroupActions nothingIsMissing = Mockito.mock(GroupActions.class);
    private volatile int brokenPartition = -1;
    private final GroupService groups = fixture.groups;
    private ClaimService claims;
    private QueueService queues;

    @BeforeEach
    void start() {
        fixture.aTopic(3, Map.of());
        var local = new LocalClaims(
                fixture.openLogs,
                fixture.offsetStore::claims,
                new ClaimCoordinator(new ClaimEnvironment(
                        fixture.catalogStore,
                        fixture.strategies,
                        () -> nothingIsMissing,
                        Now.of(InstantSource.system()),
                        Suppliers.ofInstance(Seeds.random(getClass())),
                        "boot",
                        1 << 30,
                        LONG)));
        var router = new ClaimRouter() {
            @Override
            public <R> R call(PartitionSpec partition, int groupId, ClaimCall<R> call, Deadline deadline) {
                if (partition.ref().partitionId() == brokenPartition) {
                    throw new KeptlogException(ErrorCode.NOT_PRIMARY, "nobody owns it");
                }
                return local.call(partition, groupId, call, deadline);
            }
        };
        claims = new ClaimService(fixture.catalogStore, fixture.openLogs, router, fixture.starts, readers, LONG);
        queues = new QueueService(claims, router, LONG);
    }

    @AfterEach
    void stop() {
        readers.stop();
    }

    private Queue create(String name, String... keysAndValues) {
        Map<String, String> options = new HashMap<>(Map.of("queue", name));
        for (int i = 0; i < keysAndValues.length; i += 2) {
            options.put(keysAndValues[i], keysAndValues[i + 1]);
        }
        groups.create(id(0), id(0), "g" + groups.list(id(0), id(0)).size(), options, 0);
        return find(name);
    }

    private Queue find(String name) {
        return Queue.find(fixture.catalogStore.state(), 0, name);
    }

    private Map<String, String> options(Queue queue) {
        return groups.get(id(0), id(0), id(queue.group().id())).options().stream()
                .collect(Collectors.toMap(option -> option.key(), option -> option.value()));
    }

    private void produce(int partition, String... payloads) {
        fixture.log(partition).append(ServiceFixture.batch(payloads), Deadline.in(LONG));
    }

    private List<Delivery> receive(Queue queue, int max) {
        var deliveries = new ArrayList<Delivery>();
        queues.receive(queue, new ReceiveRequest(1, max, Duration.ZERO, 600_000L), Runnable::run)
                .forEach((delivery, message, attributes) -> {
                    assertThat(message.offset()).isEqualTo(delivery.offset());
                    deliveries.add(delivery);
                });
        return deliveries;
    }

    private static List<String> handles(List<Delivery> deliveries) {
        return deliveries.stream().map(Delivery::handle).toList();
    }

    private static List<ErrorCode> codes(Results results) {
        return results.errors().stream()
                .map(error -> error == null ? null : error.code())
                .toList();
    }

    private Results show(Queue queue, String handle) {
        return queues.changeVisibility(queue, 1, List.of(new VisibilityChange(handle, 0)));
    }

    @Test
    void aQueueHasItsOwnDefaultsAndKeepsItsMessagesFromTheStart() {
        Queue queue = create("jobs", "lease", "0");
        assertThat(queue.group().claimed()).isTrue();
        assertThat(options(queue))
                .containsAllEntriesOf(Map.of(
                        "queue",
                        "jobs",
                        "order",
                        "none",
                        "lease",
                        "0s",
                        "backoff",
                        "0s",
                        "max_deliveries",
                        "0",
                        "pause_after",
                        "0"));
        assertThat(options(create("jobs.fifo", "lease", "12h"))).containsEntry("order", "key");

        groups.update(queue.groupName(), Map.of("max_deliveries", "3"), Set.of(), 0);
        assertThat(options(queue)).containsEntry("max_deliveries", "3");
        groups.update(queue.groupName(), Map.of(), Set.of("max_deliveries"), 0);
        assertThat(options(queue)).containsEntry("max_deliveries", "0");

        groups.update(queue.groupName(), Map.of("queue", ""), Set.of(), 0);
        assertThat(options(queue))
                .containsAllEntriesOf(Map.of("order", "none", "max_deliveries", "10"))
                .doesNotContainKey("queue");
        assertThat(Queue.all(fixture.catalogStore.state(), 0))
                .extracting(one -> one.entry().name())
                .containsExactly("jobs.fifo");
    }

    @Test
    void badQueuesAreRefused() {
        Queue queue = create("jobs");
        assertThatThrownBy(() -> create("jobs")).hasMessageContaining("already has a queue");
        assertThatThrownBy(() -> create("a.b")).hasMessageContaining("letters, digits");
        assertThatThrownBy(() -> create("x".repeat(76) + ".fifo")).hasMessageContaining("1 to 80");
        assertThatThrownBy(() -> create("other", "order", "key")).hasMessageContaining("leave 'order' out");
        assertThatThrownBy(() -> create("other", "lease", "13h")).hasMessageContaining("from 0s to 12h");
        assertThatThrownBy(() -> groups.update(queue.groupName(), Map.of("queue", "jobs.fifo"), Set.of(), 0))
                .hasMessageContaining("is fixed");
    }

    @Test
    void attributesAndTagsAreStoredAndOtherGroupsAreStoredAsBefore() {
        Queue queue = create("jobs");
        var details = new QueueEntry(
                "jobs", 5, new TreeMap<>(Map.of("DelaySeconds", "7")), new TreeMap<>(Map.of("team", "")));
        groups.update(queue.groupName(), Map.of(), Set.of(), 0, before -> details);
        groups.update(queue.groupName(), Map.of("queue", "jobs", "lease", "1m"), Set.of(), 0);
        QueueEntry stored = Queue.find(
                        CatalogJson.decodeState(CatalogJson.encode(fixture.catalogStore.state())), 0, "jobs")
                .entry();
        assertThat(stored.modifiedAtMicros()).isGreaterThan(details.modifiedAtMicros());
        assertThat(stored)
                .isEqualTo(new QueueEntry("jobs", stored.modifiedAtMicros(), details.attributes(), details.tags()));

        var plain =
                groups.create(id(0), id(0), "plain", Map.of("lease", "1m"), 0).entry();
        assertThat(CatalogJson.Mapper.write(plain))
                .asString()
                .contains("\"leaseMillis\":60000")
                .doesNotContain("queue");
    }

    @Test
    void aReceiveFillsUpFromAllPartitionsAndOneThatFailsSpoilsOnlyItsEntries() {
        Queue queue = create("jobs");
        IntStream.range(0, 3).forEach(partition -> produce(partition, "a", "b"));
        List<Delivery> five = receive(queue, 5);
        assertThat(five).extracting(Delivery::partitionId).containsExactly(0, 0, 1, 1, 2);
        assertThat(queues.counts(queue)).isEqualTo(new QueueCounts(1, 5, 0));

        brokenPartition = 1;
        Results results = queues.delete(queue, handles(five), null);
        assertThat(codes(results)).containsExactly(null, null, ErrorCode.NOT_PRIMARY, ErrorCode.NOT_PRIMARY, null);
        assertThat(results.receipts())
                .extracting(receipt -> receipt.settled().messages())
                .containsExactly(2, 1);
        assertThat(receive(queue, 10)).extracting(Delivery::partitionId).containsExactly(2);
    }

    @Test
    void aHandleBelongsToOneReceiveOfOneQueue() {
        Queue standard = create("jobs");
        Queue fifo = create("jobs.fifo");
        produce(0, "a");
        for (Queue queue : List.of(standard, fifo)) {
            String first = receive(queue, 1).getFirst().handle();
            assertThat(codes(show(queue, first))).containsOnlyNulls();
            String second = receive(queue, 1).getFirst().handle();
            String damaged = (second.charAt(20) == 'A' ? "B" : "A")
                    .transform(other -> second.substring(0, 20) + other + second.substring(21));
            assertThat(codes(queues.delete(queue.entry().fifo() ? standard : fifo, List.of(second), null)))
                    .containsExactly(ErrorCode.CLAIM_NOT_FOUND);
            assertThat(codes(queues.delete(queue, List.of("garbage", "", damaged), null)))
                    .containsOnly(ErrorCode.CLAIM_NOT_FOUND);
            assertThat(codes(queues.delete(queue, List.of(first), null)))
                    .containsExactly(queue.entry().fifo() ? ErrorCode.CLAIM_EXPIRED : null);
            assertThat(codes(show(queue, first))).containsExactly(ErrorCode.CLAIM_EXPIRED);
            assertThat(queues.counts(queue).inFlight()).isEqualTo(1);
            assertThat(codes(queues.delete(queue, List.of(second, second), null)))
                    .containsOnlyNulls();
            assertThat(codes(queues.delete(queue, List.of(second), null))).containsOnlyNulls();
            assertThat(codes(show(queue, second))).containsExactly(ErrorCode.CLAIM_EXPIRED);
        }
    }

    @Test
    void aWaitingReceiveGetsAMessageWhoseLeaseEnds() {
        Queue queue = create("jobs");
        produce(2, "a");
        assertThat(queues.receive(queue, new ReceiveRequest(1, 1, Duration.ZERO, 200L), Runnable::run)
                        .isEmpty())
                .isFalse();
        Received again = queues.receive(queue, new ReceiveRequest(1, 10, LONG, null), Runnable::run);
        assertThat(again.handles()).hasSize(1);
    }

    @Test
    void aWaitingReceiveTakesNothingForAClientThatHasGone() {
        Queue queue = create("jobs");
        assertThatThrownBy(() -> queues.receive(queue, new ReceiveRequest(1, 1, LONG, null), wait -> {
                    produce(1, "a");
                    wait.run();
                    throw new IllegalStateException("gone");
                }))
                .hasMessage("gone");
        assertThat(receive(queue, 1)).extracting(Delivery::receiveCount).containsExactly(1);
    }

    @Test
    void aClaimOnAQueueGetsALeaseThatClaimsAllow() {
        Queue queue = create("jobs", "lease", "0");
        produce(0, "a");
        var request = new ClaimRequest(queue.groupName(), 1, 1, null, 1_000, Duration.ZERO, null, null, null);
        assertThat(claims.claim(request, Runnable::run).grant().leaseMillis()).isEqualTo(1_000);
    }
}
