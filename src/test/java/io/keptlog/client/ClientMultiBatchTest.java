// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.client.FaultyProxy.Fault;
import io.keptlog.client.SendException.Outcome;
import io.keptlog.storage.file.FaultyFiles;
import io.keptlog.storage.file.FileLayer;
import io.keptlog.storage.file.InterceptedFiles.Call;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.Timer;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.function.IntFunction;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.TestConfiguration;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Import;
import org.springframework.context.annotation.Primary;
import org.springframework.test.annotation.DirtiesContext;

/** Requests that carry batches for several partitions, against a server of its own whose disk stalls or fails on demand. */
@Import(ClientMultiBatchTest.Disk.class)
@DirtiesContext
@Tag("long")
class ClientMultiBatchTest extends ClientFixture {
    private static final String WIDE = "wide";
    private static final int PARTITIONS = 8;
    private static final String ALONE = "/events?partition_id=";
    private static final String COMBINED = "split=batches";
    private static final Duration NEVER = Duration.ofHours(1);

    @TestConfiguration(proxyBeanMethods = false)
    static class Disk {
        @Bean
        @Primary
        FaultyFiles faultyFiles() {
            return new FaultyFiles(FileLayer.system());
        }
    }

    @Autowired
    FaultyFiles files;

    @Autowired
    MeterRegistry meters;

    @BeforeEach
    void createTopic() {
        direct.admin().createTopic(stream, WIDE, PARTITIONS, Map.of("durability", "persisted"));
    }

    /** Its next request always waits for the one in flight. */
    private Producer.Builder patient(KeptlogClient through) {
        return through.newProducer().thresholds(new RequestDispatcher.Thresholds(1, NEVER));
    }

    private static Message text(int partition) {
        return Message.text("m" + partition).withPartition(partition);
    }

    /** Sends one message to each partition. Those after the first are sent during its request, so they share the next one. */
    private List<CompletableFuture<Receipt>> sendTogether(Producer producer, IntFunction<Message> messages) {
        var release = new CountDownLatch(1);
        long before = proxy.count(ALONE);
        proxy.next(ALONE, proxy.holdUntil(release, proxy::pass));
        List<CompletableFuture<Receipt>> results = new ArrayList<>(List.of(producer.send(stream, WIDE, text(0))));
        until(() -> proxy.count(ALONE) > before);
        IntStream.range(1, PARTITIONS).forEach(i -> results.add(producer.send(stream, WIDE, messages.apply(i))));
        release.countDown();
        producer.flush();
        return results;
    }

    private List<Event> events() {
        return direct.newReader(stream, WIDE).build().poll(Duration.ZERO).events();
    }

    private void assertEachIsStoredOnce(List<CompletableFuture<Receipt>> results) {
        List<String> places =
                IntStream.range(0, PARTITIONS).mapToObj(i -> i + "/0").toList();
        assertThat(results)
                .map(result -> result.join().partition() + "/" + result.join().offset())
                .isEqualTo(places);
        assertThat(events())
                .map(event -> event.partition() + "/" + event.offset())
                .containsExactlyInAnyOrderElementsOf(places);
    }

    private static void assertFails(CompletableFuture<Receipt> result, Outcome outcome, String code) {
        assertThat(result.exceptionNow()).isInstanceOfSatisfying(SendException.class, e -> {
            assertThat(e.code()).as(e.getMessage()).isEqualTo(code);
            assertThat(e.outcome()).isEqualTo(outcome);
        });
    }

    private Predicate<Path> logOf(int partition) throws Exception {
        String topic = Integer.toString(call("GET", ClientContext.topicPath(stream, WIDE), "")
                .path("id")
                .asInt());
        String streamId = Integer.toString(
                call("GET", ClientContext.streamPath(stream), "").path("id").asInt());
        String directory = "/streams/" + streamId + "/topics/" + topic + "/partitions/" + partition + "/";
        return path -> path.toString().contains(directory) && path.toString().endsWith(".log");
    }

    @Test
    void partitionsThatBecomeReadyDuringARequestShareTheNextOne() {
        proxy.next(COMBINED, proxy.withHeader("traceparent", "00-1-2-01"));
        var results = sendTogether(
                patient(client).build(), i -> i % 2 == 0 ? text(i) : text(i).withIdempotencyKey("key " + i));

        assertEachIsStoredOnce(results);
        assertThat(results).allMatch(result -> result.join().durability() == Durability.PERSISTED);
        assertThat(proxy.count(COMBINED)).isOne();
        assertThat(proxy.count(ALONE)).isOne();
        assertThat(events()).allSatisfy(event -> {
            assertThat(event.text()).isEqualTo("m" + event.partition());
            assertThat(event.headers()).hasSize(event.partition() == 0 ? 0 : 1);
        });
    }

    @Test
    void aFewMessagesDoNotWaitForEachOtherButFurtherOnesShareARequest() {
        var release = new CountDownLatch(1);
        Producer producer = client.newProducer()
                .thresholds(new RequestDispatcher.Thresholds(3, NEVER))
                .build();
        List<CompletableFuture<Receipt>> results = new ArrayList<>();
        for (int i = 0; i < 3; i++) {
            proxy.next(ALONE, proxy.holdUntil(release, proxy::pass));
            results.add(producer.send(stream, WIDE, text(i)));
            until(() -> proxy.count(ALONE) == results.size());
        }
        IntStream.range(3, PARTITIONS).forEach(i -> results.add(producer.send(stream, WIDE, text(i))));
        release.countDown();

        assertEachIsStoredOnce(results);
        assertThat(proxy.count(ALONE)).isEqualTo(3);
        assertThat(proxy.count(COMBINED)).isOne();
    }

    @ParameterizedTest
    @EnumSource(names = {"WRITE", "SYNC"})
    void aStalledPartitionHoldsUpNeitherTheReceiptsNorTheLaterBatchesOfTheOthers(Call stalled) throws Exception {
        Producer producer = patient(direct).build();
        FaultyFiles.Hold first = files.hold(Call.SYNC, logOf(0));
        FaultyFiles.Hold slow = files.hold(stalled, logOf(1));
        List<CompletableFuture<Receipt>> results = new ArrayList<>();
        try {
            results.add(producer.send(stream, WIDE, text(0)));
            first.awaitArrival();
            IntStream.range(1, PARTITIONS).forEach(i -> results.add(producer.send(stream, WIDE, text(i))));
            first.release();
            slow.awaitArrival();

            for (int i = 2; i < PARTITIONS; i++) {
                assertThat(results.get(i)).succeedsWithin(Duration.ofSeconds(20));
                assertThat(producer.send(stream, WIDE, text(i)).join().offset()).isOne();
            }
            assertThat(results.get(1)).isNotDone();
        } finally {
            first.release();
            slow.release();
        }
        assertThat(results.get(1).join().offset()).isZero();
    }

    @Test
    void aStalledPartitionAndADeletedTopicHoldUpNothingElseInASharedRequest() throws Exception {
        Producer producer = patient(direct).build();
        direct.admin().createTopic(stream, "deleted", 1, Map.of());
        double before = meters.get("keptlog.shared.calls").counter().count();
        // A topic whose last request was slow would not share the next one.
        for (String topic : List.of(WIDE, TOPIC, "deleted")) {
            IntStream.range(0, 3)
                    .forEach(i -> producer.send(stream, topic, text(0)).join());
        }
        direct.admin().deleteTopic(stream, "deleted");
        FaultyFiles.Hold first = files.hold(Call.SYNC, logOf(0));
        FaultyFiles.Hold slow = files.hold(Call.SYNC, logOf(1));
        CompletableFuture<Receipt> stalled;
        try {
            var _ = producer.send(stream, WIDE, text(0));
            first.awaitArrival();
            stalled = producer.send(stream, WIDE, text(1));
            var neighbour = producer.send(stream, WIDE, text(2));
            var refused = producer.send(stream, "deleted", text(0));
            var other = send(producer, "other");
            first.release();
            slow.awaitArrival();

            assertThat(List.of(neighbour, other))
                    .allSatisfy(one -> assertThat(one).succeedsWithin(Duration.ofSeconds(20)));
            until(refused::isDone);
            assertFails(refused, Outcome.NOT_STORED, "topic_id_not_found");
            assertThat(send(producer, "later").join().offset()).isEqualTo(4);
            assertThat(stalled).isNotDone();
        } finally {
            first.release();
            slow.release();
        }
        assertThat(stalled.join().offset()).isZero();
        assertThat(meters.get("keptlog.shared.calls").counter().count()).isGreaterThan(before);
    }

    @Test
    void eachBatchFailsByItselfAndTheMetersCountTheFailure() throws Exception {
        // The preallocator syncs this file too, and could use up a failure that is injected only once.
        files.failFrom(Call.SYNC, logOf(3), 1, () -> new IOException("Input/output error"));
        Producer producer = patient(client).build();
        var results = sendTogether(producer, i -> i == 5 ? text(i).withKeyBytes(new byte[9_000]) : text(i));

        assertFails(results.get(3), Outcome.UNKNOWN, "sync_failed");
        assertFails(results.get(5), Outcome.NOT_STORED, "invalid_key_value_length");
        assertThat(results)
                .filteredOn(CompletableFuture::isCompletedExceptionally)
                .hasSize(2);
        until(() -> meters.find("http.server.requests").tag("status", "500").timers().stream()
                        .mapToLong(Timer::count)
                        .sum()
                == 1);

        assertFails(sendTogether(producer, ClientMultiBatchTest::text).get(3), Outcome.NOT_STORED, "partition_fenced");
    }

    @Test
    void aLostReplyStoresNothingTwice() {
        proxy.next(COMBINED, proxy.loseReply());
        assertEachIsStoredOnce(sendTogether(patient(client).build(), ClientMultiBatchTest::text));
    }

    @Test
    void aReplyThatBreaksOffLeavesOnlyTheOtherBatchesInDoubt() {
        proxy.next(COMBINED, (exchange, body) -> {
            byte[] lines = proxy.forward(exchange, body).body();
            exchange.sendResponseHeaders(200, 0);
            exchange.getResponseBody().write(Arrays.copyOf(lines, lines.length - 20));
        });
        assertEachIsStoredOnce(sendTogether(patient(client).build(), ClientMultiBatchTest::text));
        assertThat(proxy.count(COMBINED)).isOne();
        assertThat(proxy.count(ALONE)).isEqualTo(2);
    }

    @Test
    void aRequestThatIsDamagedOrTooLargeForAProxyGoesAgain() {
        Fault damaged = (exchange, body) -> {
            body[body.length / 2] ^= 1;
            proxy.pass(exchange, body);
        };
        proxy.next(COMBINED, damaged, (exchange, body) -> exchange.sendResponseHeaders(413, -1));
        assertEachIsStoredOnce(sendTogether(patient(client).build(), ClientMultiBatchTest::text));
        assertThat(proxy.count(COMBINED)).isGreaterThan(3);
    }

    private static Message once(int number) {
        return Message.text("m" + number).withPartition(1).withIdempotencyKey("key " + number);
    }

    private List<String> textsOfPartitionOne() {
        return events().stream()
                .filter(event -> event.partition() == 1)
                .map(Event::text)
                .toList();
    }

    @ParameterizedTest
    @CsvSource({"nothing,1", "lost reply,8"})
    void messagesWithIdempotencyKeysShareARequestAndKeepTheirOrder(String trouble, int requests) {
        if (!trouble.equals("nothing")) {
            proxy.next(COMBINED, proxy.loseReply());
        }
        var results = sendTogether(patient(client).build(), ClientMultiBatchTest::once);

        assertThat(results.subList(1, PARTITIONS))
                .map(result -> result.join().offset())
                .containsExactly(0L, 1L, 2L, 3L, 4L, 5L, 6L);
        assertThat(textsOfPartitionOne()).containsExactly("m1", "m2", "m3", "m4", "m5", "m6", "m7");
        assertThat(proxy.count(COMBINED)).isEqualTo(requests);
    }

    @Test
    void amongMessagesWithIdempotencyKeysARepeatIsStoredOnceAndABadOneFailsAlone() {
        var results = sendTogether(
                patient(client).build(), i -> i == 5 ? once(i).withKeyBytes(new byte[9_000]) : once(i == 3 ? 1 : i));

        assertThat(results.get(3).join().offset()).isZero();
        assertFails(results.get(5), Outcome.NOT_STORED, "invalid_key_value_length");
        assertThat(results)
                .filteredOn(CompletableFuture::isCompletedExceptionally)
                .hasSize(1);
        assertThat(textsOfPartitionOne()).containsExactly("m1", "m2", "m4", "m6", "m7");
    }

    @Test
    void aMessageWithAnIdempotencyKeyDoesNotOvertakeOneThatFoundTheDiskFull() throws Exception {
        files.fail(Call.WRITE, logOf(1), 1, () -> new FileLayer.NoSpaceException("ENOSPC"));
        var results = sendTogether(patient(client).build(), ClientMultiBatchTest::once);

        assertThat(results).noneMatch(CompletableFuture::isCompletedExceptionally);
        assertThat(proxy.count(COMBINED)).isGreaterThan(1);
        assertThat(textsOfPartitionOne()).containsExactly("m1", "m2", "m3", "m4", "m5", "m6", "m7");
    }

    @Test
    void aBatchThatFindsItsBrokerUnavailableMovesToTheNextAfterTheTimeItWasTold() {
        proxy.next(COMBINED, (exchange, body) -> {
            exchange.sendResponseHeaders(200, 0);
            exchange.getResponseBody()
                    .write("{\"batch\":0,\"status\":503,\"retry_after\":1,\"error\":{\"code\":\"not_primary\"}}\n"
                            .getBytes(UTF_8));
        });
        try (KeptlogClient two =
                asRoot(proxy.url() + ",http://127.0.0.1:" + port).build()) {
            long startNanos = System.nanoTime();
            two.newProducer()
                    .build()
                    .send(stream, WIDE, text(1).withIdempotencyKey("k"))
                    .join();
            assertThat(Duration.ofNanos(System.nanoTime() - startNanos)).isGreaterThan(Duration.ofSeconds(1));
        }
        assertThat(proxy.count(COMBINED)).isOne();
    }

    @Test
    void theServerRefusesAMalformedBodyAsAWhole() throws Exception {
        List<String> storedMeanwhile = new ArrayList<>();
        var captured = new CompletableFuture<List<String>>();
        proxy.next(COMBINED, (exchange, body) -> {
            List<String> replies = new ArrayList<>();
            int second = 8 + (body.length - 12) / (PARTITIONS - 1);
            // The count, a partition twice, no partition, no records, and lengths beyond the body.
            int[][] changes = {{4, 0}, {4, 6}, {4, 8}, {4, -1}, {second, 1}, {8, -1}, {32, 0}, {36, -1}, {40, -1}};
            for (int[] change : changes) {
                byte[] changed = Records.littleEndian(body.clone())
                        .putInt(change[0], change[1])
                        .array();
                var reply = proxy.forward(exchange, BinaryFormPropertyTest.sealed(changed));
                replies.add(reply.statusCode() + " " + new String(reply.body(), UTF_8));
            }
            storedMeanwhile.addAll(texts(events()));
            captured.complete(replies);
            proxy.pass(exchange, body);
        });
        assertEachIsStoredOnce(sendTogether(patient(client).build(), ClientMultiBatchTest::text));
        assertThat(captured.join())
                .allSatisfy(reply -> assertThat(reply).startsWith("400 ").contains("invalid_format"));
        assertThat(storedMeanwhile).containsExactly("m0");
    }
}
