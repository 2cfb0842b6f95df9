// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.RawSocket;
import io.keptlog.system.harness.Reply;
import java.math.BigInteger;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.web.server.LocalServerPort;

@ServerTest
class MessageControllerTest {
    private static final String A = "{'payload': 'YQ=='}";

    @Autowired
    Client root;

    @LocalServerPort
    int port;

    /** Sends a body that is no JSON, with more headers: names and values in turns. */
    private Reply send(String topic, String type, String body, String... headers) {
        var all = new ArrayList<>(List.of("Content-Type", type));
        all.addAll(List.of(headers));
        return root.send("POST", topic + "/messages", body, all.toArray(String[]::new));
    }

    private Reply rawPoll(String topic, String query) {
        return root.get(topic + "/messages?" + query, "Accept", Client.BYTES).expect(200);
    }

    // --- acknowledgements ---

    @Test
    void theReceiptSaysWhatTheTopicPromises() {
        Reply reply = root.produce(root.newTopic(1), 0, "a", "b");
        assertThat(reply.header("Iggy-Durability")).isEqualTo("replicated");
        reply.has("/confirmations/0/stored_in", "page_cache")
                .hasMembers(
                        "/confirmations/0",
                        "stream_id",
                        "topic_id",
                        "partition_id",
                        "base_offset",
                        "end_offset",
                        "durability",
                        "stored_in",
                        "copies",
                        "epoch",
                        "persisted_end_offset");
        String persisted = root.newTopic(1, "durability", "persisted") + "/messages";
        reply = root.post(persisted + "?ack=replicated", Client.batch(0, "a"))
                .expect(201)
                .has("/confirmations/0/stored_in", "stable_storage")
                .has("/confirmations/0/persisted_end_offset", 1);
        assertThat(reply.header("Iggy-Durability")).isEqualTo("persisted");
    }

    @Test
    void withoutAnAckTheReplyIsEmptyAndTheMessagesAreThereInOrder() {
        String topic = root.newTopic(1);
        for (String payload : List.of("a", "b", "c")) {
            Reply reply = root.post(topic + "/messages?ack=none", Client.batch(0, payload))
                    .expect(202);
            assertThat(reply.header("Iggy-Durability")).isEqualTo("none");
            assertThat(reply.text()).isEmpty();
        }
        assertThat(root.poll(topic, "").payloads()).containsExactly("a", "b", "c");
        root.post(topic + "/messages?ack=persisted", Client.batch(0, "d")).refused(400);
    }

    @Test
    void oneWriteCanAskForMoreThanItsTopicAndNotForLess() {
        String topic = root.newTopic(1);
        String asked = "Keptlog-Durability";
        Reply raised = send(topic, Client.JSON, Client.batch(0, "a"), asked, "persisted");
        assertThat(raised.expect(201).header("Iggy-Durability")).isEqualTo("persisted");
        send(topic, Client.JSON, Client.batch(0, "a"), asked, "forever").refused(400);
        root.send("POST", topic + "/messages?ack=none", "a", "Content-Type", Client.BYTES, asked, "persisted")
                .refused(400);
        String strict = root.newTopic(1, "durability", "persisted");
        send(strict, Client.JSON, Client.batch(0, "a"), asked, "replicated").refused(400);
    }

    @ParameterizedTest
    @CsvSource({"durability, Keptlog-Durability", "partition_id, Keptlog-Partition", "key, Keptlog-Key"})
    void aSettingInTheQueryOfAProduceIsRefusedWithItsHeader(String parameter, String header) {
        String topic = root.newTopic(1);
        Reply refused = root.send("POST", topic + "/messages?" + parameter + "=1", "a", "Content-Type", Client.BYTES)
                .refused(400);
        assertThat(refused.text("/reason")).contains(header);
        assertThat(root.readAll(topic, 0)).isEmpty();
    }

    @Test
    void olderClientsFlushByPath() {
        String topic = root.newTopic(1);
        root.produce(topic, 0, "a");
        for (String last : List.of("true", "false", "fsync=true", "fsync=false")) {
            assertThat(root.get(topic + "/messages/flush/0/" + last).expect(200).text())
                    .isEmpty();
        }
        root.get(topic + "/messages/flush/0/maybe").refused(400, 3, "invalid_command");
        root.get(topic + "/messages/flush/7/true").refused(404, 3007, "partition_not_found");
        root.poll(topic, "visibility=persisted").has("/count", 1);
    }

    // --- bodies ---

    @Test
    void linesAndBytesComeBackAsTheyWere() {
        String topic = root.newTopic(1);
        String lines = "one\n\n{\"n\":2}\r\nlast";
        send(topic, Client.NDJSON, lines)
                .expect(201)
                .has("/confirmations/0/base_offset", 0)
                .has("/confirmations/0/end_offset", 4)
                .has("/stored_lines", 4);
        send(topic, Client.BYTES, "raw", "Keptlog-Message-Id", "7").expect(201);
        Reply raw = rawPoll(topic, "count=9");
        assertThat(raw.text()).isEqualTo(lines + "\nraw\n");
        assertThat(raw.header("Keptlog-First-Offset")).isEqualTo("0");
        assertThat(raw.header("Keptlog-Next-Offset")).isEqualTo("5");
        assertThat(raw.header("Keptlog-Count")).isEqualTo("5");
        root.poll(topic, "kind=last&count=1").has("/messages/0/header/id", 7);
        Reply beyond = rawPoll(topic, "value=5");
        assertThat(beyond.text()).isEmpty();
        assertThat(beyond.header("Keptlog-Count")).isEqualTo("0");
        assertThat(beyond.header("Keptlog-Next-Offset")).isEqualTo("5");
    }

    @Test
    void linesOfManyBatchesAreStoredInOnePartition() {
        String topic = root.newTopic(3);
        String lines = "x\n".repeat(2500);
        for (String[] key : new String[][] {{"Keptlog-Key", "one"}, {}}) {
            Reply stored = send(topic, Client.NDJSON, lines, key).expect(201).has("/stored_lines", 2500);
            String partition = "partition_id=" + stored.number("/confirmations/0/partition_id");
            long first = stored.number("/confirmations/0/base_offset");
            assertThat(rawPoll(topic, partition + "&count=10000&value=" + first).text())
                    .isEqualTo(lines);
        }
        send(topic, Client.NDJSON, "").expect(200, 201, 400);
    }

    @Test
    void aLineThatIsRefusedLeavesThoseBeforeItStored() {
        String topic = root.newTopic(1);
        send(topic, Client.NDJSON, "x\n".repeat(1000) + "y".repeat(2_100_000))
                .refused(413)
                .has("/stored_lines", 1000);
        root.poll(topic, "count=1").has("/current_offset", 999);
    }

    @Test
    void aRawPollIsLimitedAndSaysWhatIsMissing() {
        String topic = root.newTopic(1, "segment_size", "1 MiB");
        send(topic, Client.NDJSON, "x\n".repeat(12_000)).expect(201);
        Reply limited = rawPoll(topic, "kind=first&count=100000");
        assertThat(limited.header("Keptlog-Count")).isEqualTo("10000");
        assertThat(limited.header("Keptlog-Next-Offset")).isEqualTo("10000");
        assertThat(limited.header("Keptlog-Gap")).isEmpty();
        RetentionOverHttpTest.seal(root, topic, 2);
        root.delete(topic + "/partitions/0?segments_count=1").expect(204);
        Reply after = rawPoll(topic, "value=0&count=1");
        String first = after.header("Keptlog-First-Offset");
        assertThat(Long.parseLong(first)).isPositive();
        assertThat(after.header("Keptlog-Gap")).isEqualTo("from=0, to=" + first + ", reason=deletion");
    }

    @Test
    void otherContentTypesAreRefusedWithThoseThatAreTaken() {
        String topic = root.newTopic(1);
        for (String type : List.of("text/plain", "application/xml", "*/*", "nonsense")) {
            Reply refused = send(topic, type, "x").refused(415, 415, "unsupported_media_type");
            assertThat(refused.header("Accept")).contains(Client.JSON, Client.NDJSON);
        }
        root.send("POST", topic + "/messages", "x").refused(415);
        send(topic, "application/json; charset=utf-8", Client.batch(0, "a")).expect(201);
    }

    /** 30 requests of one user that send a line and then nothing. */
    @Test
    void quietStreamsOfLinesHoldLittleAndLeaveRoomForTheWritesOfAnotherUser() {
        Client other = root.as(root.newUser("{'global': {'send_messages': true}}"), "a word");
        String topic = root.newTopic(1);
        List<RawSocket> sockets = new ArrayList<>();
        int taken = 0;
        try {
            for (int i = 0; i < 30; i++) {
                var socket = new RawSocket(port);
                sockets.add(socket);
                socket.send(RawSocket.head(
                        "POST",
                        topic + "/messages",
                        "Expect: 100-continue",
                        RawSocket.ROOT,
                        "Content-Type: application/x-ndjson",
                        "Transfer-Encoding: chunked\r\n"));
                if (socket.read().status() == 100) {
                    socket.send("5\r\nline\n\r\n");
                    taken++;
                }
            }
            assertThat(taken).isGreaterThanOrEqualTo(8);
            other.produce(topic, 0, "x".repeat(1_400_000));
        } finally {
            sockets.forEach(RawSocket::close);
        }
    }

    // --- partitions ---

    private long partitionOf(String topic, String kind, String value) {
        String partitioning = Client.json("{'kind': '%s', 'value': '%s'}", kind, Client.base64(value));
        return root.post(topic + "/messages", Client.batch(partitioning, List.of("x")))
                .expect(201)
                .number("/confirmations/0/partition_id");
    }

    @Test
    void aKeyAlwaysLeadsToTheSamePartitionAndBalancedGoesRound() {
        String topic = root.newTopic(3);
        for (String key : List.of("a", "order-17", "\u00e9", "k".repeat(255))) {
            assertThat(partitionOf(topic, "messages_key", key)).isEqualTo(partitionOf(topic, "messages_key", key));
        }
        // XXH32 with seed 0 of "a" is 0x550d7456.
        assertThat(partitionOf(topic, "messages_key", "a")).isEqualTo(0x550d7456L % 3);
        send(topic, Client.BYTES, "x", "Keptlog-Key", "a").has("/confirmations/0/partition_id", 0x550d7456L % 3);
        send(topic, Client.NDJSON, "x", "Keptlog-Partition", "2").has("/confirmations/0/partition_id", 2);
        send(topic, Client.BYTES, "x", "Keptlog-Partition", "3").refused(404, 3007, "partition_not_found");
        List<Long> seen = IntStream.range(0, 6)
                .mapToObj(i -> partitionOf(topic, "balanced", ""))
                .toList();
        assertThat(seen.subList(0, 3)).containsExactlyInAnyOrder(0L, 1L, 2L);
        assertThat(seen.subList(3, 6)).isEqualTo(seen.subList(0, 3));
    }

    @Test
    void whatIsAbsentHasItsCodeWithEveryAck() {
        String topic = root.newTopic(1);
        String absent = Client.streamOf(topic) + "/topics/absent/messages";
        for (String ack : List.of("", "?ack=none")) {
            root.post("/streams/absent/topics/t/messages" + ack, Client.batch(0, "x"))
                    .refused(404, 1009, "stream_id_not_found");
            root.post(absent + ack, Client.batch(0, "x")).refused(404, 2010, "topic_id_not_found");
            root.post(topic + "/messages" + ack, Client.batch(9, "x")).refused(404, 3007, "partition_not_found");
        }
        root.get("/streams/absent/topics/t/messages").refused(404, 404, "not_found");
        root.get(absent).refused(404, 404, "not_found");
        root.get(topic + "/messages?partition_id=9").refused(404, 3007, "partition_not_found");
        root.tryProduce(root.newTopic(0), 0, List.of("x")).refused(404, 3007, "partition_not_found");
    }

    // --- messages ---

    @Test
    void aMessageComesBackAsItWasSent() {
        String topic = root.newTopic(1);
        byte[] bytes = new byte[256];
        IntStream.range(0, bytes.length).forEach(i -> bytes[i] = (byte) i);
        String payload = Base64.getEncoder().encodeToString(bytes);
        String headers = "[{'key':{'kind':'string','value':'dHlwZQ=='},'value':{'kind':'uint16','value':'AQI='}}]";
        root.messages(
                        topic,
                        "{'id': '340282366920938463463374607431768211455', 'size': 3, 'payload': '" + payload
                                + "', 'user_headers': " + headers + "}",
                        "{'header': {'id': 18446744073709551615}, 'payload': 'MQ==', 'user_headers': null}")
                .expect(201);
        Reply polled = root.poll(topic, "kind=first")
                .has("/messages/0/payload", payload)
                .has("/messages/0/header/id", new BigInteger("340282366920938463463374607431768211455"))
                .has("/messages/0/header/payload_length", 256)
                .has("/messages/0/header/reserved", 0)
                .has("/messages/1/header/id", new BigInteger("18446744073709551615"))
                .has("/messages/1/user_headers", List.of());
        assertThat(polled.at("/messages/0/user_headers")).hasToString(Client.json(headers));
        assertThat(polled.number("/messages/0/header/origin_timestamp")).isPositive();
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "raw:3", "string:3", "bool:1", "int8:1", "int16:2",
                "int32:4", "int64:8", "int128:16", "uint8:1", "uint16:2",
                "uint32:4", "uint64:8", "uint128:16", "float32:4", "float64:8"
            })
    void everyKindOfAHeaderComesBackAndNumbersHaveTheirExactLength(String kindAndLength) {
        String topic = root.newTopic(1);
        String kind = kindAndLength.split(":")[0];
        int length = Integer.parseInt(kindAndLength.split(":")[1]);
        root.messages(topic, withHeader(kind, length)).expect(201);
        root.poll(topic, "").has("/messages/0/user_headers/0/value/kind", kind);
        root.messages(topic, withHeader(kind, length == 3 ? 256 : length + 1))
                .refused(400, 4019, "invalid_header_value");
        root.messages(topic, withHeader("int256", 32)).refused(400);
    }

    private static String withHeader(String kind, int length) {
        String value = Client.base64((kind.equals("bool") ? "\u0001" : "a").repeat(length));
        return "{'payload': 'MQ==', 'user_headers': [{'key': {'kind': 'string', 'value': 'aw=='}, 'value': {'kind': '"
                + kind + "', 'value': '" + value + "'}}]}";
    }

    @Test
    void withoutAnIdOrWithZeroTheServerAssignsRandomOnes() {
        String topic = root.newTopic(1);
        root.messages(topic, A, "{'id': 0, 'payload': 'MQ=='}", "{'id': '0', 'payload': 'MQ=='}")
                .expect(201);
        assertThat(root.poll(topic, "kind=first").at("/messages").valueStream())
                .extracting(m -> m.at("/header/id").bigIntegerValue())
                .doesNotHaveDuplicates()
                .allMatch(id -> id.bitLength() > 64);
    }

    @Test
    void unknownMembersAreIgnoredInsideAMessageAndRefusedBesideIt() {
        String topic = root.newTopic(1);
        String message =
                "{'size': 1, 'header': {'id': 9, 'checksum': 0, 'more': {}}, 'payload': 'MQ==', 'extra': {'a': [1]}}";
        String to = "'partitioning': {'length': 4, 'kind': 'partition_id', 'value': 'AAAAAA==', 'x': [{}]}";
        root.post(topic + "/messages", "{" + to + ", 'messages': [" + message + "]}")
                .expect(201);
        for (String member : List.of("'extra': 1", "'stream_id': 0", "'Messages': []")) {
            root.post(topic + "/messages", "{" + member + ", " + to + ", 'messages': [" + message + "]}")
                    .refused(400);
        }
        root.poll(topic, "kind=first").has("/count", 1).has("/messages/0/header/id", 9);
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            quoteCharacter = '`',
            value = {
                "'balanced', 'value': ''|``|4009",
                "'balanced', 'value': ''|{'payload': ''}|4024",
                "'messages_key', 'value': ''|{'payload': 'MQ=='}|4028",
                "'partition_id', 'value': 'AAAA'|{'payload': 'MQ=='}|4028",
                "'balanced', 'value': ''|{'payload': '!'}|4"
            })
    void aWrongBatchHasItsCodeAndStoresNothing(String kind, String messages, int id) {
        String topic = root.newTopic(1);
        root.post(topic + "/messages", "{'partitioning': {'kind': " + kind + "}, 'messages': [" + messages + "]}")
                .refused(400)
                .has("/id", id);
        root.poll(topic, "kind=first").has("/count", 0);
    }

    // --- polls ---

    @Test
    void everyStartOfAPollFindsItsMessages() {
        String topic = root.newTopic(1);
        root.poll(topic, "kind=last").has("/count", 0);
        for (int i = 0; i < 12; i++) {
            root.produce(topic, 0, "m" + i);
        }
        Reply all = root.poll(topic, "kind=first&count=100")
                .has("/current_offset", 11)
                .has("/partition_id", 0)
                .has("/count", 12);
        assertThat(root.poll(topic, "").offsets()).hasSize(10).startsWith(0L);
        for (String start : List.of("kind=offset&value=9", "kind=o&value=9", "kind=last", "kind=l", "value=009")) {
            assertThat(root.poll(topic, start + "&count=3").offsets()).as(start).containsExactly(9L, 10L, 11L);
        }
        for (String start : List.of("first", "f", "next", "n", "timestamp&value=0", "t")) {
            assertThat(root.poll(topic, "count=1&kind=" + start).offsets())
                    .as(start)
                    .containsExactly(0L);
        }
        long time = all.number("/messages/7/header/timestamp");
        List<Long> since =
                root.poll(topic, "kind=timestamp&count=100&value=" + time).offsets();
        assertThat(since).endsWith(11L).contains(7L);
        all.has("/messages/" + since.getFirst() + "/header/timestamp", time);
        for (String beyond : List.of("12", "9223372036854775807", "9223372036854775808", "18446744073709551615")) {
            root.poll(topic, "value=" + beyond).has("/count", 0);
            root.poll(topic, "kind=t&value=" + (beyond.equals("12") ? Long.MAX_VALUE : beyond))
                    .has("/count", 0);
        }
    }

    @Test
    void nextGoesOnAfterTheStoredOffsetAndAutoCommitStoresIt() {
        String topic = root.newTopic(1);
        root.produce(topic, 0, "a", "b", "c", "d");
        assertThat(root.poll(topic, "kind=next&consumer_id=7&count=2&auto_commit=true")
                        .offsets())
                .containsExactly(0L, 1L);
        await().atMost(Duration.ofSeconds(60))
                .until(() -> root.offset(topic, 0, "7").status() == 200);
        assertThat(root.poll(topic, "kind=n&consumer_id=7&count=2").offsets()).containsExactly(2L, 3L);
        assertThat(root.poll(topic, "kind=next&consumer_id=other&count=2").offsets())
                .containsExactly(0L, 1L);
    }

    @Test
    void aPollForNoMessagesTellsTheCurrentOffset() {
        String topic = root.newTopic(1);
        root.produce(topic, 0, "a", "b");
        root.poll(topic, "count=0").has("/current_offset", 1).has("/messages", List.of());
        root.poll(topic, "count=0&wait=50s").has("/count", 0);
        root.get(topic + "/messages?count=0&partition_id=9").refused(404, 3007, "partition_not_found");
    }

    @ParameterizedTest
    @CsvSource({
        "kind=sideways, 3",
        "auto_commit=perhaps, 3",
        "visibility=none, 3",
        "consumer_kind=consumer_group, 3",
        "offset=3, 3",
        "consumer=ann, 3",
        "partition=2, 3",
        "value=-1, 4",
        "count=1e3, 4",
        "partition_id=4294967296, 4",
        "consumer_id=, 6",
        "consistency=eventual, 400"
    })
    void aWrongParameterOfAPollHasItsCode(String query, int id) {
        root.get(root.newTopic(1) + "/messages?" + query)
                .refused(400)
                .has("/id", id)
                .has("/field", query.replaceAll("=.*", ""));
    }

    @Test
    void aPollIsJsonForWhoeverAcceptsAnything() {
        String messages = root.newTopic(1) + "/messages";
        root.get(messages, "Accept", "text/html").refused(406);
        root.get(messages, "Accept", "text/html, */*;q=0.1").expect(200).has("/count", 0);
    }
}
