// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import static io.keptlog.client.BinaryFormPropertyTest.sealed;
import static io.keptlog.client.BinaryFormPropertyTest.withRecordChecksums;
import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.sun.net.httpserver.HttpExchange;
import io.keptlog.client.FaultyProxy.Fault;
import java.io.IOException;
import java.net.http.HttpResponse;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.UnaryOperator;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The binary form between a client and a server, with a proxy that damages it. */
class ClientWireTest extends ClientFixture {
    private static final String BATCH = "partition_id=0&split=records";

    @Test
    void aBatchThatIsDamagedOnItsWayGoesAgain() {
        proxy.next(BATCH, sending(ClientWireTest::flipped), sending(ClientWireTest::flipped));
        try (Producer producer = client.newProducer().build()) {
            assertThat(send(producer, "precious").join().offset()).isEqualTo(0);
        }
        assertThat(proxy.count(BATCH)).isEqualTo(3);
        assertThat(texts(stored())).containsExactly("precious");
    }

    @Test
    void aRecordThatWasDamagedBeforeItsBatchWasMadeIsNotStored() {
        proxy.next(BATCH, sending(body -> sealed(flipped(body))));
        assertRefused(Message.text("precious"), "checksum_mismatch");
    }

    @Test
    void aRecordCannotSetItsTimestampOrPassTheLimitOfATime() {
        proxy.next(BATCH, sending(body -> {
            body[8 + 24] = 1;
            return sealed(withRecordChecksums(body));
        }));
        assertRefused(Message.text("a"), "invalid_format");
        assertRefused(Message.text("a").withDeliverAt(Instant.now().plus(Duration.ofDays(400))), "bad_request");
        assertRefused(Message.text("a").withDeliverAt(Instant.MAX), "bad_request");
        assertRefused(Message.text("a").withKeyBytes(new byte[9_000]), "invalid_key_value_length");
        assertRefused(Message.text("a").withKeyBytes(new byte[70_000]), "invalid_key_value_length");
        assertRefused(Message.text("a").withId("no id"), "invalid_command");
    }

    private void assertRefused(Message message, String code) {
        try (Producer producer = client.newProducer().build()) {
            assertThatThrownBy(producer.send(stream, TOPIC, message)::join)
                    .cause()
                    .isInstanceOfSatisfying(SendException.class, e -> {
                        assertThat(e.code()).isEqualTo(code);
                        assertThat(e.outcome()).isEqualTo(SendException.Outcome.NOT_STORED);
                    });
        }
        assertThat(stored()).isEmpty();
    }

    @Test
    void aTraceThatAProxyAddsIsKeptAsWithJson() {
        proxy.next(BATCH, proxy.withHeader("traceparent", "00-1-2-01"));
        try (Producer producer = client.newProducer().build()) {
            send(producer, "a").join();
        }
        assertThat(stored().getFirst().headers())
                .containsExactly(new Header("traceparent", "00-1-2-01".getBytes(UTF_8)));
    }

    @Test
    void aReaderNeverReturnsADamagedEvent() {
        store("precious");
        proxy.next("/events", replying(ClientWireTest::flipped), replying(body -> sealed(flipped(body))));
        assertThat(texts(client.newReader(stream, TOPIC).build().poll(PATIENCE).events()))
                .containsExactly("precious");
        assertThat(proxy.count("/events")).isEqualTo(3);

        proxy.next("/events", replying(body -> sealed(flipped(body))));
        try (KeptlogClient impatient =
                asRoot(proxy.url()).retryTimeout(Duration.ZERO).build()) {
            Reader reader = impatient.newReader(stream, TOPIC).build();
            assertThatThrownBy(() -> reader.poll(PATIENCE))
                    .hasMessageContaining("offset 0 of partition 0")
                    .isInstanceOfSatisfying(
                            KeptlogException.class, e -> assertThat(e.code()).isEqualTo("checksum_mismatch"));
            assertThat(texts(reader.poll(PATIENCE).events())).containsExactly("precious");
        }
    }

    @Test
    void aDamagedPageIsNotSkippedForThoseThatWereReadAhead() {
        store("a", "b", "precious", "c", "d", "e");
        Reader reader =
                client.newReader(stream, TOPIC).limit(1).nanoClock(() -> 0).build();
        List<String> read = new ArrayList<>(texts(reader.poll(PATIENCE).events()));
        proxy.next("/events", replying(body -> sealed(flipped(body))));
        while (!read.contains("e")) {
            read.addAll(texts(reader.poll(PATIENCE).events()));
        }
        assertThat(read).containsExactly("a", "b", "precious", "c", "d", "e");
    }

    @ParameterizedTest
    @ValueSource(strings = {"lz4", "zstd"})
    void aCompressedTopicTravelsCompressed(String codec) {
        direct.admin().createTopic(stream, "packed", 1, Map.of("stored_compression", codec));
        var bytes = new AtomicInteger();
        Fault counting = (exchange, body) -> {
            HttpResponse<byte[]> response = proxy.forward(exchange, body);
            bytes.addAndGet(body.length + response.body().length);
            FaultyProxy.relay(exchange, response);
        };
        proxy.next("/packed/", Collections.nCopies(1_000, counting).toArray(Fault[]::new));
        List<String> sent =
                IntStream.range(0, 500).mapToObj(i -> i + "x".repeat(2_000)).toList();
        try (Producer producer = client.newProducer().build()) {
            sent.stream()
                    .map(text -> producer.send(stream, "packed", Message.text(text)))
                    .toList()
                    .forEach(CompletableFuture::join);
        }
        assertThat(bytes.getAndSet(0)).isLessThan(300_000);
        Reader reader = client.newReader(stream, "packed").limit(77).build();
        List<String> read = new ArrayList<>();
        while (read.size() < sent.size()) {
            read.addAll(texts(reader.poll(PATIENCE).events()));
        }
        assertThat(read).isEqualTo(sent);
        assertThat(bytes.get()).isLessThan(300_000);
    }

    @Test
    void theInflatedBlocksOfManyShortPagesCountAgainstTheirReply() throws Exception {
        direct.admin().createTopic(stream, "packed", 1, Map.of("stored_compression", "lz4"));
        call(
                "POST",
                ClientContext.topicPath(stream, "packed") + "/events?split=lines",
                ("x".repeat(200) + "\n").repeat(900));
        Fault greedy = proxy.withHeader("Accept", Records.TYPE + ";pages=64");
        proxy.next("/events", greedy, greedy, greedy);
        Reader reader = client.newReader(stream, "packed")
                .limit(1)
                .prefetch(false)
                .nanoClock(() -> 0)
                .build();
        for (long offset = 0; offset < 40; offset++) {
            assertThat(reader.poll(PATIENCE).events()).extracting(Event::offset).containsExactly(offset);
        }
        // Each page pins a block of 64 KiB, and a reply about 1 MiB.
        assertThat(proxy.count("/events")).isEqualTo(3);
    }

    private static byte[] flipped(byte[] body) {
        body[new String(body, ISO_8859_1).indexOf("precious")] ^= 1;
        return body;
    }

    private Fault sending(UnaryOperator<byte[]> change) {
        return (exchange, body) -> proxy.pass(exchange, change.apply(body));
    }

    private Fault replying(UnaryOperator<byte[]> change) {
        return (exchange, body) -> reply(
                exchange,
                200,
                Records.TYPE,
                change.apply(proxy.forward(exchange, body).body()));
    }

    private static void reply(HttpExchange exchange, int status, String type, byte[] body) throws IOException {
        exchange.getResponseHeaders().set("Content-Type", type);
        exchange.sendResponseHeaders(status, body.length);
        exchange.getResponseBody().write(body);
    }
}
