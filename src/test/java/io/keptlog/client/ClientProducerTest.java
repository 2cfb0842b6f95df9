// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.keptlog.domain.ConsumerKey;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ClientProducerTest extends ClientFixture {
    private static final String BATCH = "/events?partition_id=";

    private final CountDownLatch release = new CountDownLatch(1);

    private static void assertFails(CompletableFuture<Receipt> result, SendException.Outcome outcome, String code) {
        assertThatThrownBy(result::join).cause().isInstanceOfSatisfying(SendException.class, e -> {
            assertThat(e.code()).as(e.getMessage()).isEqualTo(code);
            assertThat(e.outcome()).isEqualTo(outcome);
        });
    }

    /** Sends "first" and keeps its request under way, so that later messages form one batch. */
    private CompletableFuture<Receipt> sendHeld(Producer producer) {
        proxy.next(BATCH, proxy.holdUntil(release, proxy::pass));
        CompletableFuture<Receipt> first = send(producer, "first");
        until(() -> proxy.count(BATCH) == 1);
        return first;
    }

    @Test
    void jobsWithOptionsShareRequestsWithOthersAndANameChoosesThePartitionButIsNoKey() throws Exception {
        call("POST", "/streams/" + stream + "/topics/" + TOPIC + "/partitions", "{\"partitions_count\": 6}");
        List<CompletableFuture<Receipt>> sent = new ArrayList<>();
        try (Producer producer = direct.newProducer().build()) {
            for (int i = 0; i < 30; i++) {
                Message job = Message.text("job").withExpires(i % 2 == 0 ? Duration.ofNanos(1) : null);
                sent.add(producer.send(
                        stream,
                        TOPIC,
                        i % 3 == 0
                                ? job.withKey("größe")
                                : i % 3 == 1 ? job.withUnique("größe") : job.withReplace("größe")));
            }
            Message once = Message.text("job").withUnique("größe").withIdempotencyKey("k");
            sent.add(producer.send(stream, TOPIC, once));
            assertThat(producer.send(stream, TOPIC, once).join().offset()).isEqualTo(30);
        }
        assertThat(stored())
                .extracting(event -> event.key() + event.offset() + event.messageId())
                .isEqualTo(sent.stream()
                        .map(CompletableFuture::join)
                        .map(one -> (one.offset() % 3 == 0 && one.offset() < 30 ? "größe" : null)
                                + one.offset()
                                + one.messageId())
                        .toList());
        assertThat(call("GET", "/streams/" + stream + "/topics/" + TOPIC + "/events?limit=4", "")
                        .findValues("job_options"))
                .hasToString(
                        "[{\"expires\":\"1ms\"}, {\"unique\":\"größe\"}, {\"expires\":\"1ms\",\"replace\":\"größe\"}]");
    }

    @Test
    void aBatchWithALastJobIsStoredOnceAlthoughItsReplyIsLost() {
        try (Producer producer = client.newProducer().build()) {
            List<Message> jobs =
                    List.of(Message.text("a").withKey("a"), Message.text("b").withKey("b"));
            var _ = send(producer, "before");
            proxy.next("last=true", proxy.loseReply());
            List<Receipt> receipts = producer.sendWithLast(stream, TOPIC, jobs, Message.text("last"));

            assertThat(proxy.count("last=true")).isEqualTo(2);
            assertThat(texts(stored())).containsExactly("before", "a", "b", "last");
            assertThat(stored().subList(1, 4))
                    .extracting(event -> event.offset() + " " + event.messageId())
                    .isEqualTo(receipts.stream()
                            .map(one -> one.offset() + " " + one.messageId())
                            .toList());
            assertThatThrownBy(() -> producer.sendWithLast(
                            stream, TOPIC, jobs, Message.text("last").withExpires(Duration.ofHours(1))))
                    .isInstanceOfSatisfying(
                            SendException.class,
                            e -> assertThat(e.outcome()).isEqualTo(SendException.Outcome.NOT_STORED));
        }
    }

    @Test
    void aLoneMessageLeavesAtOnceAndThoseBehindItShareARequestAndKeepTheirAttributes() {
        Producer producer =
                client.newProducer().durability(Durability.PERSISTED).build();
        CompletableFuture<Receipt> first = sendHeld(producer);
        byte[] binary = {0, -1, '"', '\n'};
        Message rich = Message.of(binary)
                .withKeyBytes(binary)
                .withContentType("x/\"y\"")
                .withId("42")
                .withHeader("ü\"", "1")
                .withHeader("b", binary)
                .withHeader("b", "x".repeat(300));
        var second = producer.send(stream, TOPIC, rich);
        var third = producer.send(stream, TOPIC, Message.of(new byte[0]));
        release.countDown();
        producer.flush();

        assertThat(List.of(first, second, third))
                .extracting(one -> one.resultNow().offset())
                .containsExactly(0L, 1L, 2L);
        assertThat(third.join().durability()).isEqualTo(Durability.PERSISTED);
        assertThat(proxy.count(BATCH)).isEqualTo(2);
        List<Event> events = stored();
        assertThat(events.get(1).toMessage()).usingRecursiveComparison().isEqualTo(rich);
        assertThat(events.get(2).toMessage())
                .usingRecursiveComparison()
                .ignoringFields("id")
                .isEqualTo(Message.of(new byte[0]));
    }

    @Test
    void aRetryThatTheServerCannotCompareHasSucceeded() {
        Producer producer = client.newProducer().build();
        proxy.next(BATCH, proxy.loseReply(), (exchange, body) -> {
            String receipts = new String(proxy.forward(exchange, body).body(), UTF_8);
            byte[] error = receipts.replaceFirst("\\{", "{\"code\":\"sequence_not_compared\",")
                    .getBytes(UTF_8);
            exchange.sendResponseHeaders(409, error.length);
            exchange.getResponseBody().write(error);
        });
        assertThat(send(producer, "first").join().offset()).isZero();
        assertThat(send(producer, "second").join().offset()).isOne();
        assertThat(texts(stored())).containsExactly("first", "second");
    }

    @Test
    void aBodyOfManyChunksArrivesWhole() {
        byte[] payload = new byte[700_001];
        new Random(1).nextBytes(payload);
        store(List.of(Message.of(payload)));
        assertThat(stored().getFirst().payload()).isEqualTo(payload);
    }

    @Test
    void hashesKeysAsTheServerDoes() {
        var random = new Random(1);
        for (int length = 0; length < 100; length++) {
            byte[] key = new byte[length];
            random.nextBytes(key);
            assertThat(Xxh32.hash(key)).isEqualTo(ConsumerKey.hash(key));
        }
    }

    @Test
    void storesEachMessageOnceAndInOrderThroughLostRepliesRefusalsAndARestart() throws IOException {
        Producer producer = client.newProducer().batchBytes(1_000).build();
        proxy.next(
                BATCH,
                proxy.loseReply(),
                FaultyProxy.refuse(503, "server_busy", 0),
                proxy::pass,
                FaultyProxy.refuse(429, "too_many_requests", 0),
                proxy::pass,
                FaultyProxy.refuse(504, "produce_timeout", 0),
                proxy.loseReply(),
                proxy::pass,
                proxy.holdUntil(release, proxy.loseReply()));
        List<String> texts = IntStream.range(0, 100).mapToObj(Integer::toString).toList();
        var results = texts.stream().map(text -> send(producer, text)).toList();
        until(() -> proxy.count(BATCH) == 9);
        proxy.goAway();
        release.countDown();
        proxy.comeBack();

        assertThat(results)
                .extracting(one -> Long.toString(one.join().offset()))
                .isEqualTo(texts);
        assertThat(texts(stored())).isEqualTo(texts);
    }

    @Test
    void waitsAsLongAsTheServerAsks() {
        proxy.next(BATCH, FaultyProxy.refuse(429, "too_many_requests", 1));
        long start = System.nanoTime();
        send(client.newProducer().build(), "a").join();
        assertThat(Duration.ofNanos(System.nanoTime() - start)).isGreaterThanOrEqualTo(Duration.ofSeconds(1));
    }

    @Test
    void aRetryStaysInItsPartitionAndLaterKeysUseAddedOnes() {
        String key = IntStream.range(0, 99)
                .mapToObj(Integer::toString)
                .filter(one -> (Xxh32.hash(one.getBytes(UTF_8)) & 1) == 1)
                .findFirst()
                .orElseThrow();
        proxy.next(BATCH, (exchange, body) -> {
            proxy.forward(exchange, body);
            direct.admin().addPartitions(stream, TOPIC, 1);
        });
        Producer producer = client.newProducer().build();

        assertThat(producer.send(stream, TOPIC, Message.text("a").withKey(key))
                        .join()
                        .partition())
                .isZero();
        assertThat(producer.send(stream, TOPIC, Message.text("b").withKey(key))
                        .join()
                        .partition())
                .isOne();
        assertThat(texts(stored())).containsExactlyInAnyOrder("a", "b");
    }

    @Test
    void aSlowReplyDoesNotLeadKeysBackToTheirOldPartitions() {
        direct.admin().addPartitions(stream, TOPIC, 1);
        String key = IntStream.range(0, 99)
                .mapToObj(Integer::toString)
                .filter(one -> Integer.remainderUnsigned(Xxh32.hash(one.getBytes(UTF_8)), 3) == 2)
                .findFirst()
                .orElseThrow();
        var answered = new CountDownLatch(1);
        proxy.next(BATCH + 0, (exchange, body) -> {
            var reply = proxy.forward(exchange, body);
            answered.countDown();
            release.await();
            FaultyProxy.relay(exchange, reply);
        });
        Producer producer = client.newProducer().build();
        var slow = producer.send(stream, TOPIC, Message.text("a").withPartition(0));
        until(() -> answered.getCount() == 0);
        direct.admin().addPartitions(stream, TOPIC, 1);
        producer.send(stream, TOPIC, Message.text("b").withPartition(1)).join();
        release.countDown();
        slow.join();

        assertThat(producer.send(stream, TOPIC, Message.text("c").withKey(key))
                        .join()
                        .partition())
                .isEqualTo(2);
    }

    @Test
    void repeatsARequestThatTimedOutAndDoesNotTakeAProxysWordThatNothingWasStored() {
        Producer producer = client.newProducer().build();
        proxy.next(
                BATCH,
                (exchange, body) -> {
                    proxy.forward(exchange, body);
                    exchange.sendResponseHeaders(408, -1);
                },
                FaultyProxy.refuse(503, "partition_fenced", 0),
                FaultyProxy.refuse(408, "request_timeout", 0));
        assertFails(send(producer, "a"), SendException.Outcome.UNKNOWN, "partition_fenced");
        send(producer, "b").join();
        assertThat(texts(stored())).containsExactly("a", "b");
    }

    @Test
    void aMessageFarAboveTheServersLimitIsRefusedAndHoldsNothingUp() {
        Producer producer = direct.newProducer().deliveryTimeout(PATIENCE).build();
        var huge = producer.send(stream, TOPIC, Message.of(new byte[20 << 20]));
        var next = send(producer, "a");
        assertFails(huge, SendException.Outcome.NOT_STORED, "payload_too_large");
        assertThat(next.join().offset()).isZero();
    }

    @Test
    void goesOnAfterAPurge() throws Exception {
        Producer producer = client.newProducer().build();
        send(producer, "a").join();
        call("DELETE", "~/purge", "");
        assertThat(send(producer, "b").join().offset()).isZero();
        assertThat(texts(stored())).containsExactly("b");
    }

    @Test
    void goesOnAfterTheServerHasLostConfirmedMessages() {
        Producer producer = client.newProducer().build();
        send(producer, "a").join();
        proxy.next(
                BATCH,
                (exchange, body) -> {
                    exchange.sendResponseHeaders(201, 0);
                    exchange.getResponseBody()
                            .write("{\"confirmations\":[{\"base_offset\":1,\"end_offset\":2}]}".getBytes(UTF_8));
                },
                proxy.loseReply());
        send(producer, "lost").join();

        assertThat(send(producer, "b").join().offset()).isOne();
        assertThat(texts(stored())).containsExactly("a", "b");
    }

    @Test
    void takesANewIdWhenItIsFencedUnlessTheBatchIsInDoubt() {
        Producer producer = client.newProducer().build();
        FaultyProxy.Fault fenced = FaultyProxy.refuse(409, "producer_fenced", 0);
        proxy.next(BATCH, fenced, proxy::pass, proxy.loseReply(), fenced);
        send(producer, "a").join();
        assertFails(send(producer, "b"), SendException.Outcome.UNKNOWN, "producer_fenced");
        send(producer, "c").join();
        assertThat(texts(stored())).containsExactly("a", "b", "c");
    }

    @Test
    void aFailureSaysWhetherTheMessageMayBeStoredAndDoesNotSwallowTheNext() {
        Producer producer = client.newProducer().build();
        FaultyProxy.Fault fenced = FaultyProxy.refuse(503, "partition_fenced", 0);
        proxy.next(BATCH, fenced, proxy.loseReply(), fenced, FaultyProxy.refuse(500, "sync_failed", 0));
        assertFails(send(producer, "a"), SendException.Outcome.NOT_STORED, "partition_fenced");
        assertFails(send(producer, "b"), SendException.Outcome.UNKNOWN, "partition_fenced");
        assertFails(send(producer, "c"), SendException.Outcome.UNKNOWN, "sync_failed");
        assertFails(
                producer.send(stream, "typo", Message.text("d")),
                SendException.Outcome.NOT_STORED,
                "topic_id_not_found");
        assertFails(
                producer.send(stream, TOPIC, Message.text("e").withPartition(1)),
                SendException.Outcome.NOT_STORED,
                "partition_not_found");
        send(producer, "f").join();
        assertThat(texts(stored())).containsExactly("b", "f");
    }

    @Test
    void theDeliveryTimeoutEndsALongRetryAfter() {
        proxy.next(BATCH, FaultyProxy.refuse(503, "server_busy", 3_600));
        Producer producer =
                client.newProducer().deliveryTimeout(Duration.ofMillis(500)).build();
        assertThatThrownBy(send(producer, "a")::join).cause().hasFieldOrPropertyWithValue("code", "timeout");
        assertThat(proxy.count(BATCH)).isLessThan(2);
    }

    @ParameterizedTest
    @CsvSource({",", "key a,", ",key b", "key a,key b"})
    void aRequestThatWasGivenUpCannotLandBehindLaterMessages(String firstKey, String laterKey) {
        Producer producer = client.newProducer().build();
        send(producer, "before").join();
        var late = new CompletableFuture<String>();
        proxy.next("/events", (exchange, body) -> {
            exchange.sendResponseHeaders(500, -1);
            release.await();
            late.complete(new String(proxy.forward(exchange, body).body(), UTF_8));
        });
        assertFails(
                producer.send(stream, TOPIC, Message.text("a").withIdempotencyKey(firstKey)),
                SendException.Outcome.UNKNOWN,
                "http_error");
        producer.send(stream, TOPIC, Message.text("b").withIdempotencyKey(laterKey))
                .join();
        release.countDown();
        assertThat(late.join()).contains("409", "producer_fenced");
        assertThat(texts(stored())).containsExactly("before", "b");
    }

    @Test
    void badMessagesDoNotTakeTheirBatchAlong() {
        Producer producer = client.newProducer().batchBytes(8 << 20).build();
        var _ = sendHeld(producer);
        var results = Stream.of(
                        Message.text("a"),
                        Message.text("x").withId("no id"),
                        Message.text("b"),
                        Message.of(new byte[2 << 20]),
                        Message.text("c"),
                        Message.text("x").withHeader("h", new byte[9_000]),
                        Message.text("d"))
                .map(message -> producer.send(stream, TOPIC, message))
                .toList();
        release.countDown();
        producer.flush();

        assertThat(texts(stored())).containsExactly("first", "a", "b", "c", "d");
        assertFails(results.get(1), SendException.Outcome.NOT_STORED, "invalid_command");
        assertFails(results.get(3), SendException.Outcome.NOT_STORED, "payload_too_large");
        assertFails(results.get(5), SendException.Outcome.NOT_STORED, "invalid_header_value");
    }

    @Test
    void aFullBufferRefusesAndClosingEndsWhatIsLeft() {
        client.admin().ping();
        Producer producer =
                client.newProducer().bufferBytes(500).maxBlock(Duration.ZERO).build();
        // Each attempt to look the topic up is short, because nothing may block. This message is never sent.
        until(() -> producer.send(stream, TOPIC, Message.of(new byte[1_000])).exceptionNow()
                        instanceof SendException refusal
                && refusal.code().equals("buffer_full"));
        var underWay = sendHeld(producer);
        var waiting = send(producer, "b");
        assertFails(send(producer, "c"), SendException.Outcome.NOT_STORED, "buffer_full");
        producer.close(Duration.ZERO);
        assertFails(underWay, SendException.Outcome.UNKNOWN, "closed");
        assertFails(waiting, SendException.Outcome.NOT_STORED, "closed");
        assertFails(send(producer, "d"), SendException.Outcome.NOT_STORED, "closed");
    }

    @Test
    @SuppressWarnings("FutureReturnValueIgnored") // Those messages only fill the producer.
    @Tag("long")
    void stalledPartitionsTakeNeitherAllThreadsNorTheWholeBuffer() {
        int stalled = 20;
        direct.admin().createTopic(stream, "wide", stalled, Map.of());
        IntStream.range(0, stalled).forEach(i -> proxy.next("/wide" + BATCH, proxy.holdUntil(release, proxy::pass)));
        try (KeptlogClient patient =
                asRoot(proxy.url()).requestTimeout(Duration.ofMinutes(2)).build()) {
            Producer producer = patient.newProducer()
                    .bufferBytes(100_000)
                    .maxBlock(Duration.ofSeconds(2))
                    .build();
            try {
                // A message that is still on its way would share its request with the next one.
                until(() -> !send(producer, "first").isCompletedExceptionally());
                producer.flush();
                for (int i = 0; i < stalled; i++) {
                    // One after the other, so that each takes a request and a thread of its own.
                    Message message = Message.text("x").withPartition(i);
                    until(() -> !producer.send(stream, "wide", message).isCompletedExceptionally());
                    int sent = i + 1;
                    until(() -> proxy.count("/wide" + BATCH) == sent);
                }
                CompletableFuture<Receipt> last;
                do {
                    last = producer.send(stream, "wide", Message.text("x").withPartition(0));
                } while (!last.isDone());
                assertFails(last, SendException.Outcome.NOT_STORED, "buffer_full");

                assertThat(send(producer, "healthy")).succeedsWithin(PATIENCE);
            } finally {
                release.countDown();
            }
        }
    }

    @Test
    @SuppressWarnings("FutureReturnValueIgnored") // The topic shows what became of them.
    void aMessageWithAnIdempotencyKeyIsStoredOnceByAnyProducerAlsoAfterPartitionsWereAdded() {
        Producer producer = client.newProducer().build();
        sendHeld(producer);
        List<Message> once = IntStream.range(0, 4)
                .mapToObj(i -> Message.text("once" + i).withIdempotencyKey(" \"" + i + "\""))
                .toList();
        send(producer, "before");
        once.forEach(message -> producer.send(stream, TOPIC, message));
        send(producer, "after");
        release.countDown();
        producer.flush();
        direct.admin().addPartitions(stream, TOPIC, 3);

        Producer other = direct.newProducer().build();
        assertThat(once)
                .map(message -> other.send(stream, TOPIC, message).join())
                .map(receipt -> receipt.partition() + "/" + receipt.offset())
                .containsExactly("0/2", "0/3", "0/4", "0/5");
        Message different =
                Message.text("other").withIdempotencyKey(once.getFirst().idempotencyKey());
        assertFails(other.send(stream, TOPIC, different), SendException.Outcome.NOT_STORED, "idempotency_key_reused");
        assertThat(texts(stored())).containsExactly("first", "before", "once0", "once1", "once2", "once3", "after");
    }

    @Test
    void aRepeatInAnotherTraceGetsTheFirstReceipt() {
        Producer producer = client.newProducer().build();
        Message once = Message.text("once").withIdempotencyKey("k");
        assertThat(List.of("one", "two"))
                .map(trace -> producer.send(stream, TOPIC, once.withHeader("traceparent", trace))
                        .join()
                        .offset())
                .containsExactly(0L, 0L);
        assertThat(texts(stored())).containsExactly("once");

        assertThat(producer.send(stream, TOPIC, once.withId("2").withHeader("traceparent", "three")))
                .failsWithin(Duration.ofMinutes(1))
                .withThrowableThat()
                .withMessageContaining("idempotency_key_reused");
    }

    @Test
    void aServerWithoutAnArchiveRefusesWhatMustBeArchived() {
        Producer producer = client.newProducer().durability(Durability.ARCHIVED).build();
        assertThatThrownBy(send(producer, "a")::join).hasMessageContaining("archive");
        assertThat(stored()).isEmpty();
    }

    @Test
    void aUserWhoMayOnlySendCanUseKeysAndOutlastsTheEndOfTheSession() throws Exception {
        call(
                "POST",
                "/users",
                "{\"username\":\"" + stream
                        + "\",\"password\":\"sender-pass-1\",\"status\":\"active\",\"permissions\":{\"global\":{\"send_messages\":true}}}");
        try (KeptlogClient sender = KeptlogClient.builder()
                .urls(proxy.url())
                .password(stream, "sender-pass-1")
                .build()) {
            Producer producer = sender.newProducer().build();
            producer.send(stream, TOPIC, Message.text("a").withKey("k")).join();
            call("PUT", "/users/" + stream, "{\"status\":\"inactive\"}");
            call("PUT", "/users/" + stream, "{\"status\":\"active\"}");
            send(producer, "b").join();
        } finally {
            call("DELETE", "/users/" + stream, "");
        }
        assertThat(texts(stored())).containsExactly("a", "b");
        assertThat(proxy.count("/users/login")).isEqualTo(2);
    }

    @Test
    void movesToAnotherBrokerWhenOneIsAwayOrUnavailable() throws IOException {
        try (var away = new FaultyProxy(port);
                KeptlogClient several = asRoot(away.url() + ", " + proxy.url() + ",http://127.0.0.1:" + port + "/")
                        .build()) {
            away.goAway();
            proxy.next(BATCH, proxy::pass, FaultyProxy.refuse(503, "shutting_down", 0));
            Producer producer = several.newProducer().build();
            List.of("a", "b", "c").forEach(text -> send(producer, text).join());
        }
        assertThat(proxy.count(BATCH)).isEqualTo(2);
        assertThat(texts(stored())).containsExactly("a", "b", "c");
    }
}
