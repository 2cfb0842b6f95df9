// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.EventStream;
import io.keptlog.system.harness.RawSocket;
import io.keptlog.system.harness.Reply;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class ReadEventsTest extends EventsFixture {
    private void sendTo(int partition, String lines) {
        send("?split=lines&partition_id=" + partition, "text/plain", lines).expect(201);
    }

    private Reply after(Reply earlier, String more) {
        return read("?cursor=" + earlier.text("/cursor") + more);
    }

    private static List<String> texts(Reply page) {
        return page.at("/events")
                .valueStream()
                .map(event -> event.path("text").asString())
                .toList();
    }

    @Test
    void partitionsTakeTurnsAndTheCursorMissesNothing() {
        topic = root.newTopic(2);
        sendTo(0, "a1\na2\na3");
        sendTo(1, "b1");
        Reply first = read("?limit=2");
        assertThat(texts(first)).containsExactly("a1", "a2");
        Reply second = after(first, "&from=now");
        assertThat(texts(second)).containsExactly("b1", "a3");
        assertThat(texts(after(second, ""))).isEmpty();

        root.post(topic + "/partitions", "{'partitions_count': 1}").expect(200, 201, 204);
        sendTo(2, "c1");
        sendTo(0, "a4");
        Reply one = after(second, "&partition_id=2");
        assertThat(texts(one)).containsExactly("c1");
        assertThat(texts(after(one, ""))).containsExactly("a4");
        assertThat(texts(after(read("?partition_id=0&limit=3"), ""))).containsExactly("a4");
    }

    @Test
    void aReaderBeginsWhereItSays() {
        sendTo(0, "old");
        Reply now = read("?from=now");
        sendTo(0, "new");
        assertThat(texts(after(now, ""))).containsExactly("new");
        for (String from :
                List.of("first", "15m", "2000-01-01T01:00:00+01:00", "0001-01-01t00:00:00z", "first&cursor=")) {
            assertThat(texts(read("?from=" + from))).containsExactly("old", "new");
        }
        assertThat(texts(read("?from=9999-01-01T00:00:00Z"))).isEmpty();
        for (String wrong : List.of(
                "from=15", "from=2000-01-01T00:00:00", "wait=5", "wait=2m", "payload=hex", "count=1", "limit=-1")) {
            root.get(topic + "/events?" + wrong).refused(400).has("/field", wrong.split("=")[0]);
        }
    }

    @Test
    void aReaderFromALaterTimeSkipsWhatArrivesBeforeIt() {
        Reply far = read("?from=9999-01-01T00:00:00Z");
        Instant soon = Instant.now().plusMillis(500);
        Reply near = read("?from=" + soon);
        sendTo(0, "early");
        await().until(() -> Instant.now().isAfter(soon));
        sendTo(0, "late");
        assertThat(texts(after(far, "&wait=10ms"))).isEmpty();
        assertThat(texts(after(near, ""))).endsWith("late").isEqualTo(texts(read("?from=" + soon)));
    }

    @Test
    void purgesAndDeletedPartitionsAreGapsThatAreToldOnce() {
        topic = root.newTopic(2);
        sendTo(0, "a\nb");
        Reply before = read("");
        root.delete(topic + "/purge").expect(204);
        root.delete(topic + "/partitions?partitions_count=1").expect(204);
        sendTo(0, "c");

        Reply page = after(before, "");
        assertThat(texts(page)).containsExactly("c");
        page.has("/gaps/0/reason", "partition_deleted")
                .has("/gaps/1/reason", "purge")
                .has("/gaps/1/from_offset", 2);
        assertThat(after(page, "").at("/gaps")).isEmpty();

        Reply lines = root.get(topic + "/events?cursor=" + before.text("/cursor"), "Accept", Client.NDJSON)
                .expect(200);
        assertThat(lines.text().lines())
                .containsExactly(
                        "{\"gap\":" + page.at("/gaps/0") + "}",
                        "{\"gap\":" + page.at("/gaps/1") + "}",
                        page.at("/events/0").toString());
        assertThat(lines.header("Keptlog-Cursor")).isEqualTo(page.text("/cursor"));
    }

    @Test
    void deletedSegmentsAreAGap() {
        topic = root.newTopic(1, "segment_size", "1 MiB", "durability", "persisted");
        Reply before = read("");
        for (int i = 0; i < 3; i++) {
            send("", "", new byte[700_000]).expect(201);
        }
        root.delete(topic + "/partitions/0?segments_count=1").expect(204);
        after(before, "&limit=1")
                .has("/gaps/0/reason", "deletion")
                .has("/gaps/0/to_offset", 1)
                .has("/events/0/offset", 1);
        assertThat(read("?limit=1").at("/gaps")).isEmpty();
        assertThat(root.get(topic + "/events/0/0").refused(404).text("/reason")).contains("deletion");
    }

    @Test
    void aCursorThatIsDamagedOrForeignIsRefused() {
        topic = root.newTopic(2);
        String cursor = read("?partition_id=0").text("/cursor");
        assertThat(root.get(topic + "/events?cursor=" + cursor.substring(1))
                        .refused(400, 400, "invalid_cursor")
                        .text())
                .contains("damaged");
        assertThat(root.get(topic + "/events?partition_id=1&cursor=" + cursor)
                        .refused(400)
                        .text())
                .contains("partition 0");
        assertThat(root.get(root.newTopic(2) + "/events?cursor=" + cursor)
                        .refused(400)
                        .text())
                .contains("another topic");
    }

    @Test
    void beyond256PartitionsTheReaderNamesOne() {
        topic = root.newTopic(256);
        Reply all = read("");
        assertThat(root.get(topic + "/events", "Accept", Client.NDJSON, "Last-Event-ID", all.text("/cursor"))
                        .header("Keptlog-Cursor"))
                .isEqualTo(all.text("/cursor"));
        root.post(topic + "/partitions", "{'partitions_count': 1}").expect(200, 201, 204);
        sendTo(256, "a");
        root.get(topic + "/events?cursor=" + all.text("/cursor")).refused(400).has("/field", "partition_id");
        assertThat(texts(after(all, "&partition_id=256"))).containsExactly("a");
        root.delete(topic).expect(204);
    }

    @Test
    void aWaitEndsWithAnEventInAnyPartitionEvenANewOne() throws Exception {
        topic = root.newTopic(2);
        Reply start = read("");
        try (ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor()) {
            Future<Reply> waiting = threads.submit(() -> after(start, "&wait=60s"));
            assertThat(texts(after(start, "&wait=100ms"))).isEmpty();
            root.post(topic + "/partitions", "{'partitions_count': 1}").expect(200, 201, 204);
            sendTo(2, "a");
            assertThat(texts(waiting.get(30, TimeUnit.SECONDS))).containsExactly("a");
        }
    }

    @Test
    void anEventStreamFollowsTheTopicAndResumesFromItsIds() {
        topic = root.newTopic(2);
        String start;
        String afterFirst;
        try (EventStream stream = EventStream.open(port, topic + "/events?from=now", RawSocket.ROOT)
                .expectOk()) {
            start = stream.next().id();
            sendTo(1, "a");
            assertThat(stream.messages(1).getFirst().json().path("text").asString())
                    .isEqualTo("a");
            afterFirst = stream.lastId();
            root.delete(topic + "/purge").expect(204);
            assertThat(stream.news().json().path("reason").asString()).isEqualTo("purge");
            sendTo(0, "b");
            EventStream.Event next = stream.news();
            assertThat((next.isMessage() ? next : stream.news())
                            .json()
                            .path("text")
                            .asString())
                    .isEqualTo("b");
        }
        assertThat(afterFirst).isNotEqualTo(start);
        try (EventStream stream = EventStream.open(
                        port, topic + "/events?from=now", RawSocket.ROOT, "Last-Event-ID: " + afterFirst)
                .expectOk()) {
            assertThat(stream.next().id()).isEqualTo(afterFirst);
            assertThat(stream.news().name()).isEqualTo("gap");
        }
    }

    @Test
    void onePayloadIsADownloadThatNeverRuns() {
        send("", "text/html", "<script>1</script>").expect(201);
        send("", "text/javascript", "1").expect(201);
        send("", "no type", "").expect(201);
        Reply page = root.get(topic + "/events/0/0").expect(200);
        assertThat(page.text()).isEqualTo("<script>1</script>");
        assertThat(page.header("Content-Type")).isEqualTo("text/html");
        assertThat(page.header("Content-Disposition")).startsWith("attachment");
        assertThat(page.header("X-Content-Type-Options")).isEqualTo("nosniff");
        assertThat(page.header("Content-Security-Policy")).contains("sandbox");
        assertThat(root.get(topic + "/events/0/1").header("Content-Type")).isEqualTo(Client.BYTES);
        assertThat(root.get(topic + "/events/0/2").expect(200).body()).isEmpty();
        root.get(topic + "/events/0/3").refused(404);
    }
}
