// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import static io.keptlog.system.harness.MovingKeys.MOVES;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.keptlog.system.harness.MovingKeys;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A producer whose topic gets another number of partitions. */
class ClientResizeTest extends ClientFixture {
    private static final String SEND = "/events";

    private final CountDownLatch release = new CountDownLatch(1);

    private static Message moving(String text) {
        return Message.text(text).withKey(MOVES);
    }

    /** Returns a message that moves, and that the producer sends in this form. */
    private static Message inForm(String form, String text) {
        return switch (form) {
            case "records" -> moving(text);
            case "name" -> Message.text(text).withUnique(MOVES);
            default -> moving(text).withIdempotencyKey(text);
        };
    }

    private void addPartition() {
        direct.admin().addPartitions(stream, TOPIC, 1);
    }

    private void removePartition() throws IOException, InterruptedException {
        call("DELETE", "~/partitions?partitions_count=1", "");
    }

    /** Returns a producer that knows the present number of partitions, and has stored "first" in partition 0. */
    private Producer started() {
        Producer producer = client.newProducer().build();
        producer.send(stream, TOPIC, Message.text("first").withPartition(0)).join();
        return producer;
    }

    /** Sends a message whose request meets the fault only when the test releases it. */
    private CompletableFuture<Receipt> sendHeld(Producer producer, Message message, FaultyProxy.Fault then) {
        long before = proxy.count(SEND);
        proxy.next(SEND, proxy.holdUntil(release, then));
        CompletableFuture<Receipt> result = producer.send(stream, TOPIC, message);
        until(() -> proxy.count(SEND) > before);
        return result;
    }

    private List<String> storedIn(int partition) {
        return texts(stored().stream()
                .filter(event -> event.partition() == partition)
                .toList());
    }

    private static void assertFails(CompletableFuture<Receipt> result, SendException.Outcome outcome, String code) {
        assertThatThrownBy(result::join).cause().isInstanceOfSatisfying(SendException.class, e -> {
            assertThat(e.code()).as(e.getMessage()).isEqualTo(code);
            assertThat(e.outcome()).isEqualTo(outcome);
        });
    }

    @ParameterizedTest
    @ValueSource(strings = {"records", "name", "idempotency key"})
    void waitingMessagesMoveInTheirOrderUnlessTheyNameTheirPartition(String form) {
        Producer producer = started();
        List<CompletableFuture<Receipt>> sent = new ArrayList<>();
        sent.add(sendHeld(producer, inForm(form, "a"), proxy::pass));
        sent.add(producer.send(stream, TOPIC, moving("named").withPartition(0)));
        sent.add(producer.send(stream, TOPIC, moving("b")));
        sent.add(producer.send(stream, TOPIC, inForm(form, "c")));
        addPartition();
        release.countDown();
        producer.flush();

        assertThat(sent).extracting(one -> one.resultNow().partition()).containsExactly(1, 0, 1, 1);
        assertThat(storedIn(0)).containsExactly("first", "named");
        assertThat(storedIn(1)).containsExactly("a", "b", "c");
    }

    @ParameterizedTest
    @ValueSource(strings = {"records", "name", "idempotency key"})
    void aBatchInDoubtThatIsStoredStaysAndThoseBehindItMove(String form) {
        Producer producer = started();
        var inDoubt = sendHeld(producer, inForm(form, "a"), (exchange, body) -> {
            proxy.forward(exchange, body);
            addPartition();
        });
        var behind = producer.send(stream, TOPIC, inForm(form, "b"));
        release.countDown();

        assertThat(List.of(inDoubt.join().partition(), behind.join().partition()))
                .containsExactly(0, 1);
        assertThat(storedIn(0)).containsExactly("first", "a");
        assertThat(storedIn(1)).containsExactly("b");
    }

    @Test
    void aBatchInDoubtThatIsNotStoredMovesAndItsDelayedRequestIsRefused() {
        Producer producer = started();
        List<Integer> statuses = new CopyOnWriteArrayList<>();
        var moved = new CountDownLatch(1);
        var inDoubt = sendHeld(producer, moving("a"), (exchange, body) -> {
            addPartition();
            FaultyProxy.refuse(504, "produce_timeout", 0).apply(exchange, body);
            exchange.close();
            moved.await();
            statuses.add(proxy.forward(exchange, body).statusCode());
        });
        release.countDown();
        assertThat(inDoubt.join().partition()).isOne();
        moved.countDown();
        until(() -> !statuses.isEmpty());

        assertThat(statuses).containsExactly(412);
        assertThat(texts(stored())).containsExactlyInAnyOrder("first", "a");
    }

    @Test
    void messagesLeaveARemovedPartitionUnlessTheyNameIt() throws Exception {
        addPartition();
        Producer producer = started();
        var _ = sendHeld(producer, moving("a"), proxy::pass);
        var named = producer.send(stream, TOPIC, Message.text("named").withPartition(1));
        var _ = producer.send(stream, TOPIC, moving("b"));
        removePartition();
        release.countDown();
        producer.close();

        assertFails(named, SendException.Outcome.NOT_STORED, "partition_not_found");
        assertThat(storedIn(0)).containsExactly("first", "a", "b");
    }

    @Test
    void aBatchInDoubtWhosePartitionIsGoneIsReportedAndNotSentAgain() {
        addPartition();
        Producer producer = started();
        var inDoubt = sendHeld(producer, moving("a"), (exchange, body) -> {
            proxy.forward(exchange, body);
            removePartition();
        });
        var behind = producer.send(stream, TOPIC, moving("b"));
        release.countDown();

        assertFails(inDoubt, SendException.Outcome.UNKNOWN, "partitions_changed");
        assertThat(behind.join().partition()).isZero();
        assertThat(storedIn(0)).containsExactly("first", "b");
    }

    @Test
    void aNewMessageWaitsBehindThoseOfItsKeyButNotBehindOtherPartitions() {
        addPartition();
        Producer producer = started();
        var slow = sendHeld(producer, moving("a"), proxy::pass);
        addPartition();
        producer.send(stream, TOPIC, Message.text("other").withPartition(0)).join();
        var later = producer.send(stream, TOPIC, moving("b"));
        release.countDown();

        assertThat(List.of(slow.join().partition(), later.join().partition()))
                .containsOnly(MovingKeys.partitionOf(MOVES, 3));
        assertThat(later.join().offset()).isEqualTo(slow.join().offset() + 1);
    }

    @Test
    void namesNoNumberOfPartitionsWhileSomeBrokersWouldRefuseThat() {
        List<Boolean> conditional = new CopyOnWriteArrayList<>();
        FaultyProxy.Fault earlierRelease = (exchange, body) -> {
            conditional.add(exchange.getRequestHeaders().containsKey("Keptlog-Expected-Partitions"));
            byte[] reply = proxy.forward(exchange, body).body();
            exchange.getResponseHeaders().add("Keptlog-Partitions-Count", "1");
            exchange.sendResponseHeaders(200, reply.length);
            exchange.getResponseBody().write(reply);
        };
        proxy.next(SEND, earlierRelease, earlierRelease);
        Producer producer = started();
        send(producer, "upgraded").join();
        addPartition();

        assertThat(conditional).containsExactly(false, false);
        assertThat(producer.send(stream, TOPIC, moving("a")).join().partition()).isOne();
    }

    /** Small batches make the producer pipeline its requests, and many keys make it combine partitions. */
    @Test
    void aBusyProducerStoresEachMessageOnceAndNoKeyReturnsToAnEarlierPartition() {
        int keys = 16;
        List<CompletableFuture<Receipt>> sent = new ArrayList<>();
        try (Producer producer = direct.newProducer().batchBytes(2_000).build()) {
            CompletableFuture<Void> resize = CompletableFuture.completedFuture(null);
            for (int i = 0; i < 6_000; i++) {
                sent.add(producer.send(stream, TOPIC, Message.text("" + i).withKey("k" + i % keys)));
                if (i % 1_000 == 999) {
                    resize.join();
                    sent.get(i - 900).join();
                    resize = CompletableFuture.runAsync(this::addPartition);
                }
            }
            resize.join();
        }

        assertThat(stored()).hasSameSizeAs(sent);
        for (int key = 0; key < keys; key++) {
            int partitions = 1;
            Receipt before = null;
            for (int i : IntStream.iterate(key, at -> at < sent.size(), at -> at + keys)
                    .toArray()) {
                Receipt receipt = sent.get(i).resultNow();
                while (partitions < 8 && MovingKeys.partitionOf("k" + key, partitions) != receipt.partition()) {
                    partitions++;
                    before = null;
                }
                assertThat(partitions).as("message %s", i).isLessThan(8);
                assertThat(receipt.offset()).isGreaterThan(before == null ? -1 : before.offset());
                before = receipt;
            }
        }
    }
}
