// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;

import java.time.Duration;
import java.time.Instant;
import java.util.Collections;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class ClientReaderTest extends ClientFixture {
    private static final int PAGES = 40;

    @Test
    void continuesBehindItsCursorThroughFailures() {
        store("a", "b", "c");
        Reader reader = client.newReader(stream, TOPIC).limit(1).build();
        assertThat(texts(reader.poll(PATIENCE).events())).containsExactly("a");
        proxy.next("/events", proxy.loseReply(), proxy.loseReply(), FaultyProxy.refuse(503, "server_busy", 0));
        Reader.Page page = reader.poll(PATIENCE);
        assertThat(texts(page.events())).containsExactly("b");
        assertThat(texts(client.newReader(stream, TOPIC)
                        .after(page.cursor())
                        .build()
                        .poll(PATIENCE)
                        .events()))
                .containsExactly("c");
    }

    @Test
    void nowIsWhenTheReaderWasBuiltAndAPollWaits() {
        store("old");
        Reader reader = client.newReader(stream, TOPIC).fromNow().build();
        store("a");
        assertThat(texts(reader.poll(Duration.ZERO).events())).containsExactly("a");
        var page = CompletableFuture.supplyAsync(() -> reader.poll(PATIENCE));
        until(() -> proxy.count("wait=20000ms") == 1);
        store("b");
        assertThat(texts(page.join().events())).containsExactly("b");
        assertThat(reader.poll(Duration.ofMillis(50)).events()).isEmpty();
        assertThat(client.newReader(stream, TOPIC)
                        .from(Instant.EPOCH)
                        .partition(0)
                        .build()
                        .poll(PATIENCE)
                        .events())
                .hasSize(3);
    }

    @Test
    void reportsAPurgeAsAGap() throws Exception {
        store("a");
        Reader reader = client.newReader(stream, TOPIC).build();
        assertThat(reader.poll(PATIENCE).gaps()).isEmpty();
        call("DELETE", "~/purge", "");
        store("b");
        Reader.Page page = reader.poll(PATIENCE);
        assertThat(page.gaps()).containsExactly(new Gap(0, 1, 0, "purge"));
        assertThat(texts(page.events())).containsExactly("b");
    }

    @Test
    void readsAheadInFewRequestsAndEachPageHasItsOwnCursor() {
        direct.admin().createTopic(stream, "wide", 3, Map.of());
        try (Producer producer = direct.newProducer().build()) {
            IntStream.range(0, 400)
                    .mapToObj(i ->
                            producer.send(stream, "wide", Message.text("e" + i).withPartition(i % 3)))
                    .toList()
                    .forEach(CompletableFuture::join);
        }
        Reader ahead =
                client.newReader(stream, "wide").limit(4).nanoClock(() -> 0).build();
        Reader plain = direct.newReader(stream, "wide").limit(4).prefetch(false).build();
        for (int i = 0; i <= 100; i++) {
            if (i == 30) {
                proxy.next("/events", proxy.loseReply(), proxy.loseReply(), FaultyProxy.refuse(503, "server_busy", 0));
            }
            Reader.Page expected = plain.poll(Duration.ZERO);
            Reader.Page page = ahead.poll(Duration.ZERO);
            assertThat(texts(page.events())).hasSize(i < 100 ? 4 : 0).isEqualTo(texts(expected.events()));
            assertThat(page.cursor()).isEqualTo(expected.cursor());
        }
        assertThat(proxy.count("/events")).isLessThan(20);
    }

    @Test
    void fetchesWhileTheApplicationWorksAndReadsAnOldPageAgain() throws Exception {
        store(IntStream.range(0, 20).mapToObj(i -> Message.text("e" + i)).toList());
        var now = new AtomicLong();
        Reader reader =
                client.newReader(stream, TOPIC).limit(1).nanoClock(now::get).build();
        assertThat(texts(reader.poll(PATIENCE).events())).containsExactly("e0");
        assertThat(texts(reader.poll(PATIENCE).events())).containsExactly("e1");
        until(() -> proxy.count("/events") == 3);
        call("DELETE", "~/purge", "");
        now.addAndGet(Duration.ofSeconds(1).toNanos());
        Reader.Page page = reader.poll(PATIENCE);
        assertThat(page.events()).isEmpty();
        assertThat(page.gaps()).containsExactly(new Gap(0, 2, 0, "purge"));
    }

    @Test
    void aNetworkThatIsTooSlowForLongRepliesStillDeliversEverything() {
        Reader reader = readerOfSinglePages();
        FaultyProxy.Fault onlyShortReplies = (exchange, body) -> {
            if (!exchange.getRequestHeaders().getFirst("Accept").contains("pages=16")) {
                proxy.pass(exchange, body);
            }
        };
        proxy.next("/events", Collections.nCopies(1_000, onlyShortReplies).toArray(FaultyProxy.Fault[]::new));
        assertReadsInOrder(reader);
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void asksAgainBeforeABodyHasArrivedButTrustsOnlyTheCursorInTheBody(boolean wrongHeader) {
        Reader reader = readerOfSinglePages();
        String early =
                direct.newReader(stream, TOPIC).limit(1).build().poll(PATIENCE).cursor();
        var overtaken = new AtomicBoolean();
        proxy.next("/events", proxy::pass, proxy::pass, (exchange, body) -> {
            var reply = proxy.forward(exchange, body);
            String cursor = reply.headers().firstValue("Keptlog-Cursor").orElseThrow();
            exchange.getResponseHeaders().add("Content-Type", Records.TYPE);
            exchange.getResponseHeaders().add("Keptlog-Cursor", wrongHeader ? early : cursor);
            exchange.sendResponseHeaders(200, reply.body().length);
            exchange.getResponseBody().flush();
            until(() -> proxy.count("/events") == 4);
            overtaken.set(true);
            exchange.getResponseBody().write(reply.body());
        });
        assertReadsInOrder(reader);
        assertThat(overtaken).isTrue();
        assertThat(proxy.requests.stream()
                        .filter(request -> request.contains("/events"))
                        .skip(2)
                        .limit(2))
                .as("the next request is no retry")
                .doesNotHaveDuplicates();
    }

    private Reader readerOfSinglePages() {
        store(IntStream.range(0, PAGES).mapToObj(i -> Message.text("e" + i)).toList());
        return client.newReader(stream, TOPIC).limit(1).nanoClock(() -> 0).build();
    }

    private static void assertReadsInOrder(Reader reader) {
        for (long offset = 0; offset < PAGES; offset++) {
            assertThat(reader.poll(PATIENCE).events()).extracting(Event::offset).containsExactly(offset);
        }
    }

    @Test
    void aClosedClientHandsOutNothingThatItHasReadAhead() {
        store("a", "b", "c", "d");
        Reader reader =
                client.newReader(stream, TOPIC).limit(1).nanoClock(() -> 0).build();
        assertThat(texts(reader.poll(PATIENCE).events())).containsExactly("a");
        assertThat(texts(reader.poll(PATIENCE).events())).containsExactly("b");
        client.close();
        assertThatIllegalStateException().isThrownBy(() -> reader.poll(PATIENCE));
    }
}
