// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Two proxies stand for two brokers, which own the partitions 0 and 1. The client has no URL for the owner of partition 2. */
class ClientOwnersTest extends ClientFixture {
    private static final String QUESTION = "/owned-partitions";

    private final List<String> sent = new ArrayList<>();
    private FaultyProxy second;
    private KeptlogClient both;

    @BeforeEach
    void addABroker() throws Exception {
        call("POST", "~/partitions", "{\"partitions_count\": 2}");
        second = new FaultyProxy(port);
        both = asRoot(proxy.url() + "," + second.url())
                .requestTimeout(Duration.ofMinutes(10))
                .build();
    }

    @AfterEach
    void removeIt() {
        both.close();
        second.close();
    }

    private void shareOut() {
        for (int i = 0; i < 100; i++) {
            proxy.next(QUESTION, owns(0));
            second.next(QUESTION, owns(1));
        }
    }

    private static FaultyProxy.Fault owns(int partition) {
        return (exchange, body) -> {
            byte[] reply = ("{\"partitions_count\":3,\"owned\":[" + partition + "]}").getBytes(UTF_8);
            exchange.sendResponseHeaders(200, reply.length);
            exchange.getResponseBody().write(reply);
        };
    }

    private void sendTo(Producer producer, int partition) {
        sent.add("message " + sent.size());
        producer.send(stream, TOPIC, Message.text(sent.getLast()).withPartition(partition))
                .join();
    }

    private Producer producerThatKnowsTheOwners() {
        shareOut();
        Producer producer = both.newProducer().build();
        until(() -> {
            sendTo(producer, 1);
            return second.count("/events") > 0;
        });
        return producer;
    }

    @Test
    void eachPartitionGoesToItsOwnerOrToTheUsualServer() {
        Producer producer = producerThatKnowsTheOwners();
        sendTo(producer, 0);
        sendTo(producer, 2);
        assertThat(second.requests)
                .filteredOn(request -> request.contains("/events"))
                .allMatch(request -> request.contains("partition_id=1"));
        assertThat(texts(stored())).containsExactlyInAnyOrderElementsOf(sent);
    }

    @Test
    void anOwnerThatCannotBeReachedIsAvoided() throws IOException {
        Producer producer = producerThatKnowsTheOwners();
        long before = second.count("/events");
        second.goAway();
        sendTo(producer, 1);
        second.comeBack();
        sendTo(producer, 1);
        assertThat(second.count("/events")).isEqualTo(before);
        assertThat(texts(stored())).isEqualTo(sent);
    }

    @Test
    @Tag("long")
    void aFrozenOwnerIsGivenUpLongBeforeTheRequestTimeoutAndNothingIsStoredTwice() {
        Producer producer = producerThatKnowsTheOwners();
        second.next("/events", (exchange, body) -> {
            second.forward(exchange, body);
            new CountDownLatch(1).await();
        });
        sendTo(producer, 1);
        assertThat(texts(stored())).isEqualTo(sent);
    }

    @Test
    @Tag("long")
    void theOtherUrlsGetNothingWhileTheFirstAnswersAsASingleNodeOrRefusesTheQuestion() {
        proxy.next(QUESTION, FaultyProxy.refuse(404, "not_found", 0));
        Producer producer = both.newProducer().build();
        until(() -> {
            sendTo(producer, 1);
            return proxy.count(QUESTION) > 2;
        });
        assertThat(second.requests).isEmpty();
    }

    @Test
    void aReaderOfOnePartitionGoesToItsOwner() {
        shareOut();
        Reader reader = both.newReader(stream, TOPIC).partition(1).build();
        until(() -> reader.poll(Duration.ZERO).events().isEmpty() && second.count("/events") > 0);
        store(List.of(Message.text("late").withPartition(1)));
        assertThat(texts(reader.poll(PATIENCE).events())).containsExactly("late");
    }

    @Test
    void aBusyWorkerClaimsAtTheOwnersAndLeavesNoPartitionOut() {
        shareOut();
        Set<Integer> served = ConcurrentHashMap.newKeySet();
        both.newWorker(stream, TOPIC, "group").start(event -> served.add(event.partition()));
        until(() -> {
            store(IntStream.range(0, 9)
                    .mapToObj(i -> Message.text("job").withPartition(i % 3))
                    .toList());
            return second.count("prefer_partition=1") > 0
                    && proxy.count("prefer_partition=2") > 0
                    && served.size() == 3;
        });
        assertThat(second.requests)
                .filteredOn(request -> request.contains("/claims") || request.contains("slots="))
                .allMatch(request -> request.contains("prefer_partition=1"));
    }

    @Test
    void aClaimTriesThePreferredPartitionFirstAndThenTheOthers() throws Exception {
        store(IntStream.range(0, 3)
                .mapToObj(i -> Message.text("job").withPartition(i))
                .toList());
        call("POST", "~/consumer-groups", "{\"name\": \"group\"}");
        List<Integer> claimed = new ArrayList<>();
        for (long preferred : List.of(2L, 2L, 4_294_967_295L)) {
            claimed.add(call("POST", "~/consumer-groups/group/claims?prefer_partition=" + preferred, "")
                    .path("partition_id")
                    .asInt());
        }
        assertThat(claimed).containsExactly(2, 0, 1);
    }
}
