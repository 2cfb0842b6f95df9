// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;

import java.time.Duration;
import java.time.Instant;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class ClientReaderTest extends ClientFixture {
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
