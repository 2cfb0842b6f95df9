// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.mockito.ArgumentMatchers.any;
import static org.mockito.Mockito.mock;
import static org.mockito.Mockito.times;
import static org.mockito.Mockito.verify;
import static org.mockito.Mockito.when;

import io.keptlog.client.internal.Request;
import io.keptlog.client.internal.Transport;
import java.net.URI;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.CyclicBarrier;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Requests that serve many topics or groups, and the one request of an idle worker. */
@Tag("long")
class ClientSharingTest extends ClientFixture {
    private static final String SHARED = "POST /calls";
    private static final String CALLS = "/calls";
    private static final String IDLE_WAIT = "wait_only=true";
    private static final String GROUP = "billing";
    private static final List<String> TOPICS =
            IntStream.range(0, 12).mapToObj(i -> "topic " + i).toList();

    private final Queue<String> handled = new ConcurrentLinkedQueue<>();
    private final AtomicInteger idle = new AtomicInteger();
    private final WorkerListener listener = new WorkerListener() {
        @Override
        public void onIdle() {
            idle.incrementAndGet();
        }
    };

    private void createTopics() {
        TOPICS.forEach(topic -> direct.admin().createTopic(stream, topic, 1, Map.of()));
    }

    /** It knows all topics, each of which has one message, and its next request always waits for the one in flight. */
    private Producer patientProducer() {
        createTopics();
        Producer producer = client.newProducer()
                .thresholds(new RequestDispatcher.Thresholds(1, Duration.ofHours(1)))
                .build();
        TOPICS.forEach(
                topic -> producer.send(stream, topic, Message.text("first")).join());
        return producer;
    }

    /** Sends two messages to each topic during another request, so that they share the next one. */
    private List<CompletableFuture<Receipt>> sendTogether(Producer producer) {
        // A request of a cold server may have been slow, after which a topic sends alone once.
        TOPICS.forEach(
                topic -> producer.send(stream, topic, Message.text("second")).join());
        send(producer, "opens the topic").join();
        send(producer, "is quick").join();
        var release = new CountDownLatch(1);
        long before = proxy.count("/events");
        proxy.next("/events", proxy.holdUntil(release, proxy::pass));
        var _ = send(producer, "holds the others back");
        until(() -> proxy.count("/events") > before);
        List<CompletableFuture<Receipt>> results = Stream.of("a", "b")
                .flatMap(text -> TOPICS.stream()
                        .map(topic -> producer.send(
                                stream,
                                topic,
                                topic.endsWith("1")
                                        ? Message.text(text).withIdempotencyKey(text)
                                        : Message.text(text))))
                .toList();
        release.countDown();
        producer.flush();
        return results;
    }

    private void assertEachIsStoredOnceAndInOrder(List<CompletableFuture<Receipt>> results) {
        for (int i = 0; i < results.size(); i++) {
            assertThat(results.get(i).join().offset()).isEqualTo(2 + i / TOPICS.size());
        }
        assertThat(TOPICS)
                .allSatisfy(topic -> assertThat(texts(direct.newReader(stream, topic)
                                .build()
                                .poll(Duration.ZERO)
                                .events()))
                        .containsExactly("first", "second", "a", "b"));
    }

    @Test
    void topicsThatBecomeReadyDuringARequestShareTheNextOne() {
        assertEachIsStoredOnceAndInOrder(sendTogether(patientProducer()));
        assertThat(proxy.count(SHARED)).isOne();
    }

    @Test
    void aLostReplyStoresNothingTwice() {
        proxy.next(CALLS, proxy.loseReply());
        assertEachIsStoredOnceAndInOrder(sendTogether(patientProducer()));
        assertThat(proxy.count(SHARED)).isOne();
    }

    /** As proxies that pass only the paths that they know. */
    @ParameterizedTest
    @ValueSource(ints = {404, 403, 200})
    void withoutTheRouteEachTopicGetsItsOwnRequests(int status) {
        proxy.next(CALLS, FaultyProxy.refuse(status, "not_found", 0));
        assertEachIsStoredOnceAndInOrder(sendTogether(patientProducer()));
        assertThat(proxy.count(SHARED)).isOne();
    }

    /** Keeps the workers of all topics busy until the condition holds, and checks that each job has run once. */
    private void workUntil(KeptlogClient through, BooleanSupplier condition) {
        createTopics();
        for (String topic : TOPICS) {
            through.newWorker(stream, topic, GROUP)
                    .concurrency(2)
                    .lease(Duration.ofHours(1))
                    .start(event -> handled.add(event.text() + "/" + event.deliveryCount()));
        }
        List<String> sent = new ArrayList<>();
        try (Producer producer = direct.newProducer().build()) {
            until(() -> {
                for (int i = 0; i < 20 * TOPICS.size() && sent.size() - handled.size() < 500; i++) {
                    var _ = producer.send(stream, TOPICS.get(i % TOPICS.size()), Message.text("job " + sent.size()));
                    sent.add("job " + sent.size() + "/1");
                }
                return condition.getAsBoolean();
            });
        }
        // What the closing workers have claimed must not wait for its lease.
        through.close();
        TOPICS.forEach(topic -> direct.newWorker(stream, topic, GROUP)
                .start(event -> handled.add(event.text() + "/" + event.deliveryCount())));
        until(() -> handled.size() >= sent.size());
        assertThat(handled.stream().sorted())
                .containsExactlyElementsOf(sent.stream().sorted().toList());
        until(() -> TOPICS.stream()
                .allMatch(topic ->
                        direct.admin().group(stream, topic, GROUP).orElseThrow().lag() == 0));
    }

    /** It counts as busy however slow the machine is. */
    private KeptlogClient busyClient() {
        client.close();
        client = asRoot(proxy.url()).busyTime(Duration.ofHours(1)).build();
        return client;
    }

    @Test
    void busyWorkersShareTheirRequestsAndStrandNoLeaseWhenTheyClose() {
        workUntil(busyClient(), () -> proxy.count(SHARED) >= 5);
    }

    @Test
    void busyWorkersGoOnWithoutTheRoute() {
        IntStream.range(0, 100).forEach(i -> proxy.next(CALLS, FaultyProxy.refuse(404, "not_found", 0)));
        workUntil(busyClient(), () -> proxy.count(SHARED) > 0 && handled.size() > 200);
        assertThat(proxy.count(SHARED)).isLessThan(TOPICS.size());
    }

    /** The server has written the second answer 5 s after the first, but they arrive together. */
    @ParameterizedTest
    @CsvSource({"0, true", "5000, false"})
    void theClientStopsSharingBehindAProxyThatHoldsAnswersBack(int millis, boolean goesOn) {
        byte[] answers = ("0 204 0 0\n\n1 204 0 " + millis + "\n\n").getBytes(UTF_8);
        proxy.next(CALLS, (exchange, body) -> {
            exchange.sendResponseHeaders(200, answers.length);
            exchange.getResponseBody().write(answers);
        });
        var context = new ClientContext(
                List.of(URI.create(proxy.url())),
                null,
                new TokenLogin(() -> "any", true),
                PATIENCE,
                PATIENCE,
                PATIENCE);
        Call call = mock(Call.class);
        when(call.request()).thenReturn(Request.of("POST", "/any", PATIENCE));

        context.sharedRequests().send(List.of(call, call), Transport.ANY_SERVER, () -> {});
        context.close();

        verify(call, times(2)).answered(any());
        assertThat(context.sharedRequests().isUsable()).isEqualTo(goesOn);
    }

    private Worker idleWorker(EventHandler handler) {
        direct.admin().createGroup(stream, TOPIC, GROUP, Map.of("lease", "1h"));
        return client.newWorker(stream, TOPIC, GROUP)
                .concurrency(4)
                .listener(listener)
                .start(handler);
    }

    @Test
    void anIdleWorkerHasOneRequestAndThenRunsJobsOnAllItsThreads() {
        var together = new CyclicBarrier(4);
        idleWorker(event -> {
            together.await(PATIENCE.toSeconds(), TimeUnit.SECONDS);
            handled.add(event.text());
        });
        until(() -> idle.get() >= 3);
        assertThat(proxy.count("/work")).isOne();
        assertThat(proxy.count(IDLE_WAIT)).isOne();

        store("a", "b", "c", "d");

        until(() -> handled.size() == 4);
    }

    /** This proxy keeps the request open at the server after the client has left. */
    @Test
    void theWaitOfAClosedWorkerTakesNoJob() {
        var release = new CountDownLatch(1);
        proxy.next(IDLE_WAIT, (exchange, body) -> {
            proxy.forward(exchange, body);
            release.await();
        });
        direct.admin().createGroup(stream, TOPIC, GROUP, Map.of("lease", "1h"));
        // A worker that waited for its request to end would outlast the test's patience.
        Duration longer = PATIENCE.multipliedBy(2);
        try (KeptlogClient patient = asRoot(proxy.url()).requestTimeout(longer).build()) {
            Worker worker = patient.newWorker(stream, TOPIC, GROUP)
                    .concurrency(4)
                    .shutdownTimeout(longer)
                    .start(event -> handled.add("by the closed worker"));
            until(() -> proxy.count(IDLE_WAIT) == 1);

            worker.stop();
            assertThat(worker.termination()).succeedsWithin(PATIENCE);
            store("a");
            direct.newWorker(stream, TOPIC, GROUP)
                    .start(event -> handled.add(event.text() + "/" + event.deliveryCount()));
            until(() -> handled.contains("a/1"));
        }
    }

    @Test
    void anIdleWorkerWhoseWaitIsCutKeepsClaiming() {
        proxy.next(IDLE_WAIT, (exchange, body) -> exchange.sendResponseHeaders(504, -1));
        idleWorker(event -> handled.add(event.text()));
        until(() -> proxy.count(IDLE_WAIT) == 1 && proxy.count("/work") > 4);

        store("a");

        until(() -> handled.contains("a"));
        assertThat(proxy.count(IDLE_WAIT)).isOne();
    }
}
