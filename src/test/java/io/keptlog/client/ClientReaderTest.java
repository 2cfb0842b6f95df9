// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.time.Instant;
import java.util.concurrent.CompletableFuture;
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
}
