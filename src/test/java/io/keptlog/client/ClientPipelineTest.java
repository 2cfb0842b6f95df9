// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.sun.net.httpserver.HttpExchange;
import io.keptlog.client.FaultyProxy.Fault;
import io.keptlog.client.SendException.Outcome;
import java.io.IOException;
import java.net.http.HttpResponse;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Several requests under way for one partition. */
class ClientPipelineTest extends ClientFixture {
    private static final String BATCH = "/events?partition_id=";
    private static final String COMBINED = "split=batches";
    private static final String FOLLOWER = "follows=true";

    private final CountDownLatch release = new CountDownLatch(1);

    /** Each message is a batch. */
    private Producer.Builder oneByOne() {
        return client.newProducer().batchBytes(1);
    }

    /** Sends a, b, c and so on, which meet these faults once all of them are under way. */
    private List<CompletableFuture<Receipt>> inFlight(Producer producer, Fault... faults) {
        List<CompletableFuture<Receipt>> results = new ArrayList<>();
        long before = proxy.count(BATCH);
        for (Fault fault : faults) {
            proxy.next(BATCH, proxy.holdUntil(release, fault));
            results.add(send(producer, Character.toString('a' + results.size())));
            until(() -> proxy.count(BATCH) == before + results.size());
        }
        release.countDown();
        return results;
    }

    private static List<Long> offsets(List<CompletableFuture<Receipt>> results) {
        return results.stream().map(one -> one.join().offset()).toList();
    }

    private static SendException failure(CompletableFuture<Receipt> result) {
        return (SendException) result.handle((receipt, failure) -> failure).join();
    }

    @Test
    void aPartitionThatDoesNotKnowTheProducerDoesNotBeginWithAFollower() {
        var refused = new CountDownLatch(2);
        var statuses = new ConcurrentLinkedQueue<Integer>();
        Fault early = (exchange, body) -> {
            HttpResponse<byte[]> reply = proxy.forward(exchange, body);
            statuses.add(reply.statusCode());
            FaultyProxy.relay(exchange, reply);
            refused.countDown();
        };
        var results = inFlight(oneByOne().build(), proxy.holdUntil(refused, proxy::pass), early, early);

        assertThat(offsets(results)).containsExactly(0L, 1L, 2L);
        assertThat(statuses).containsExactly(409, 409);
        assertThat(texts(stored())).containsExactly("a", "b", "c");
        assertThat(proxy.count(FOLLOWER)).as("one at a time after a failure").isEqualTo(2);
    }

    @Test
    void receiptsComeInOrderWhenRepliesDoNot() {
        var last = new CountDownLatch(1);
        var order = new ConcurrentLinkedQueue<Long>();
        var watched = new CountDownLatch(1);
        Fault slowReply = (exchange, body) -> {
            HttpResponse<byte[]> reply = proxy.forward(exchange, body);
            last.await();
            watched.await();
            FaultyProxy.relay(exchange, reply);
        };
        Producer producer = oneByOne().build();
        inFlight(producer, slowReply, slowReply, (exchange, body) -> {
                    proxy.pass(exchange, body);
                    last.countDown();
                })
                .forEach(result -> {
                    var _ = result.thenAccept(receipt -> order.add(receipt.offset()));
                });
        watched.countDown();
        producer.flush();
        assertThat(order).containsExactly(0L, 1L, 2L);
    }

    @Test
    void aRefusedBatchInTheMiddleTakesNoOtherAlongAndAStrayFollowerStaysOut() throws Exception {
        var late = new CompletableFuture<Integer>();
        var finished = new CountDownLatch(1);
        Fault stray = (exchange, body) -> {
            exchange.sendResponseHeaders(504, -1);
            finished.await();
            late.complete(proxy.forward(exchange, body).statusCode());
        };
        Fault forbidden = FaultyProxy.refuse(403, "unauthorized", 0);
        Producer producer = oneByOne().build();
        var secondTry = new CountDownLatch(1);
        var results = inFlight(producer, proxy::pass, proxy.holdUntil(secondTry, forbidden), stray);
        proxy.next(BATCH, forbidden);
        secondTry.countDown();
        producer.flush();
        finished.countDown();

        assertThat(failure(results.get(1)).outcome()).isEqualTo(Outcome.NOT_STORED);
        assertThat(results.get(2).join().offset()).isOne();
        assertThat(late.join()).isEqualTo(409);
        assertThat(texts(stored())).containsExactly("a", "c");
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void aBatchThatAProxyRepeatedAndWhoseCopyWasTurnedAwayIsStoredOnce(boolean followerIsConfirmed) {
        Fault repeated = (exchange, body) -> {
            proxy.forward(exchange, body);
            FaultyProxy.refuse(429, "too_many_requests", 0).apply(exchange, body);
        };
        var results = inFlight(oneByOne().build(), repeated, followerIsConfirmed ? proxy::pass : proxy.loseReply());
        assertThat(offsets(results)).containsExactly(0L, 1L);
        assertThat(texts(stored())).containsExactly("a", "b");
    }

    @Test
    void followersOfALostBatchAreStoredOnce() {
        Producer producer = oneByOne().build();
        send(producer, "kept").join();
        Fault lost = (exchange, body) -> {
            exchange.sendResponseHeaders(201, 0);
            exchange.getResponseBody()
                    .write("{\"confirmations\":[{\"base_offset\":1,\"end_offset\":2}]}".getBytes(UTF_8));
        };
        var results = inFlight(producer, lost, proxy.loseReply(), proxy.loseReply());
        assertThat(offsets(results)).containsExactly(1L, 1L, 2L);
        assertThat(texts(stored())).containsExactly("kept", "b", "c");
    }

    @Test
    void afterARefusedFollowerOneRequestGoesAtATime() {
        Fault refusal = FaultyProxy.refuse(400, "invalid_command", 0);
        Producer producer = oneByOne().build();
        var results = inFlight(producer, proxy::pass, refusal, refusal);
        assertThat(offsets(results)).containsExactly(0L, 1L, 2L);
        offsets(IntStream.range(0, 20).mapToObj(i -> send(producer, "x")).toList());
        assertThat(proxy.count(FOLLOWER)).isEqualTo(2);
    }

    @Test
    void closingSaysWhichMessagesWereUnderWay() {
        Fault never = proxy.holdUntil(new CountDownLatch(1), proxy::pass);
        Producer producer = oneByOne().requestsPerPartition(3).build();
        var results = inFlight(producer, never, never, never);
        results.add(send(producer, "d"));
        producer.close(Duration.ZERO);
        assertThat(results)
                .map(result -> failure(result).outcome())
                .containsExactly(Outcome.UNKNOWN, Outcome.UNKNOWN, Outcome.UNKNOWN, Outcome.NOT_STORED);
    }

    @Test
    void theServerSaysWhatFollowsNeeds() {
        for (String query : List.of("follows=maybe", "follows=true", "follows=true&partition_id=0")) {
            assertThatThrownBy(() -> call("POST", "~/events?" + query, "{}")).hasMessageContaining("'follows'");
        }
        assertThat(stored()).isEmpty();
    }

    /** Each partition has a history of its own. The seed fixes the faults, but not which request meets which. */
    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    @Tag("long")
    void keepsItsPromisesThroughDroppedDelayedAndRepeatedRequests(boolean smallBatches) throws Exception {
        int partitions = 10;
        int messages = smallBatches ? 40 : 250;
        long seed = Long.getLong("seed", 1);
        var random = new Random(seed);
        direct.admin().createTopic(stream, "wide", partitions, Map.of());
        var network = new Network();
        for (int partition = 0; partition < partitions; partition++) {
            // In the odd partitions, every failure may pass.
            for (int i = 0; i < 40; i++) {
                proxy.next(BATCH + partition, network.fault(random, partition % 2 == 0));
            }
        }
        for (int i = 0; i < 60; i++) {
            proxy.next(COMBINED, network.fault(random, false));
        }
        Producer producer = client.newProducer()
                .batchBytes(smallBatches ? 1 << 20 : 600)
                .pipeliningPause(Duration.ZERO)
                .build();
        List<List<CompletableFuture<Receipt>>> results = new ArrayList<>();
        for (int partition = 0; partition < partitions; partition++) {
            results.add(new ArrayList<>());
            for (int i = 0; i < messages; i++) {
                Message message = Message.text(Integer.toString(i)).withPartition(partition);
                if (smallBatches && random.nextInt(partitions) <= partition) {
                    // Such a message ends a batch, so there are many small ones. Neighbours share a request.
                    message = message.withIdempotencyKey("key " + i);
                }
                boolean bad = partition % 2 == 0 && random.nextInt(150) == 0;
                results.getLast().add(producer.send(stream, "wide", bad ? message.withId("no id") : message));
            }
        }
        producer.flush();
        network.deliverAll();

        List<Event> all = direct.newReader(stream, "wide")
                .limit(10_000)
                .build()
                .poll(Duration.ZERO)
                .events();
        for (int partition = 0; partition < partitions; partition++) {
            int wanted = partition;
            List<Integer> log = all.stream()
                    .filter(event -> event.partition() == wanted)
                    .map(event -> Integer.valueOf(event.text()))
                    .toList();
            String where = "seed " + seed + ", partition " + partition;
            assertThat(log).as(where).isSorted().doesNotHaveDuplicates();
            assertThat(log).as(where).hasSizeGreaterThan(partition % 2 == 0 ? 0 : messages - 1);
            for (int i = 0; i < messages; i++) {
                CompletableFuture<Receipt> result = results.get(partition).get(i);
                if (!result.isCompletedExceptionally()) {
                    assertThat(log.indexOf(i)).as(where).isEqualTo(result.join().offset());
                } else if (failure(result).outcome() == Outcome.NOT_STORED) {
                    assertThat(log).as(where).doesNotContain(i);
                } else {
                    assertThat(partition).as(where).isEven();
                }
            }
        }
        assertThat(proxy.count(smallBatches ? COMBINED : FOLLOWER)).isGreaterThan(partitions);
    }

    /** Loses requests and replies, and delivers copies of requests long after their senders have given up. */
    private final class Network {
        private final Queue<Stray> strays = new ConcurrentLinkedQueue<>();
        private final AtomicInteger onTheirWay = new AtomicInteger();

        private record Stray(HttpExchange exchange, byte[] body) {}

        Fault fault(Random random, boolean mayBeFinal) {
            int delayMillis = random.nextInt(3) * random.nextInt(30);
            boolean freesAStray = random.nextInt(10) == 0;
            Fault fault = switch (random.nextInt(30)) {
                case 0 -> (exchange, body) -> {};
                case 1, 2 -> proxy.loseReply();
                case 3, 4 -> (exchange, body) -> strays.add(new Stray(exchange, body));
                case 5 -> FaultyProxy.refuse(429, "too_many_requests", 0);
                case 6 ->
                    !mayBeFinal
                            ? proxy::pass
                            : (exchange, body) -> {
                                strays.add(new Stray(exchange, body));
                                exchange.sendResponseHeaders(500, -1);
                            };
                case 7 -> mayBeFinal ? FaultyProxy.refuse(403, "unauthorized", 0) : proxy::pass;
                default -> proxy::pass;
            };
            return (exchange, body) -> {
                if (freesAStray) {
                    deliverOne();
                }
                Thread.sleep(delayMillis);
                fault.apply(exchange, body);
            };
        }

        private void deliverOne() {
            Stray stray = strays.poll();
            if (stray == null) {
                return;
            }
            onTheirWay.incrementAndGet();
            Thread.startVirtualThread(() -> {
                try {
                    proxy.forward(stray.exchange(), stray.body());
                    onTheirWay.decrementAndGet();
                } catch (IOException | InterruptedException e) {
                    throw new IllegalStateException(e);
                }
            });
        }

        void deliverAll() {
            while (!strays.isEmpty()) {
                deliverOne();
            }
            until(() -> onTheirWay.get() == 0);
        }
    }
}
