// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.system.harness.Await;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.Reply;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.BiFunction;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class IdempotencyKeyTest extends EventsFixture {
    private Reply once(String query, String key, String body) {
        return send(query, Client.NDJSON, body, "Idempotency-Key", key);
    }

    private static String place(Reply reply) {
        return reply.number("/confirmations/0/partition_id") + "/" + reply.number("/confirmations/0/base_offset") + "-"
                + reply.number("/confirmations/0/end_offset");
    }

    @ParameterizedTest
    @CsvSource({
        "/messages, application/json, Idempotency-Key",
        "/messages, application/octet-stream, X-Idempotency-Key",
        "/messages, application/x-ndjson, Idempotency-Key",
        "/events, text/plain, X-Idempotency-Key"
    })
    void bothNamesOfTheHeaderCountOnBothRoutes(String route, String type, String header) {
        topic = root.newTopic(3);
        BiFunction<String, String, Reply> send = (key, payload) -> root.send(
                "POST",
                topic + route,
                type.equals(Client.JSON) ? Client.batch(1, payload) : payload,
                "Content-Type",
                type,
                header,
                key);
        Reply first = send.apply("k", "a").expect(201);
        assertThat(first.header("Keptlog-Warning")).isEmpty();
        assertThat(place(send.apply("k", "a").expect(200))).isEqualTo(place(first));
        send.apply("k", "b").refused(422);
        send.apply("other", "a").expect(201);
        assertThat(payloads()).containsExactly("a", "a");
    }

    @Test
    void aRetryOfManyLinesStoresOnlyThoseThatAreMissing() {
        topic = root.newTopic(3);
        String[] headers = {"Content-Type", Client.NDJSON, "Idempotency-Key", "k"};
        String lines = "x\n".repeat(1_500);
        root.send("POST", topic + "/messages", lines + "y".repeat(2_100_000), headers)
                .refused(413);
        root.send("POST", topic + "/messages", lines + lines, headers).refused(422);
        root.send("POST", topic + "/messages", lines, headers).expect(200).has("/stored_lines", 1_500);
        assertThat(payloads()).hasSize(1_500);
    }

    @Test
    void aRetryGetsTheFirstReceiptUntilAPurge() {
        topic = root.newTopic(3);
        String lines = "a\n".repeat(1_500);
        Reply first = once("", "k", lines).expect(201);
        assertThat(first.at("/confirmations")).hasSize(1);
        assertThat(place(once("", "\"k\"", lines).expect(200).has("/stored_lines", 1_500)))
                .isEqualTo(place(first));
        assertThat(place(send("?id_from=X-Delivery", Client.NDJSON, lines, "x-delivery", "k")
                        .expect(200)))
                .isEqualTo(place(first));
        once("", "k", "other").refused(422, 422, "idempotency_key_reused");
        once("?ack=none", "k", lines).expect(202);
        assertThat(payloads()).hasSize(1_500);

        root.delete(topic + "/purge").expect(204);
        once("", "k", "other").expect(201);
    }

    private Reply traced(String query, String key, String events, String... headers) {
        return send(
                query,
                ENVELOPE,
                Client.json("{'events': [" + events + "]}"),
                Stream.concat(Stream.of(headers), Stream.of("Idempotency-Key", key))
                        .toArray(String[]::new));
    }

    @Test
    void theTraceHeadersOfAnEventAreNoContent() {
        String events = "{'text': 'a', 'headers': {'region': 'eu', 'traceparent': 'one'}}, {'text': 'b', 'id': 7}";
        String retraced = events.replace("one", "two");
        String first = place(traced("", "k", events).expect(201));
        for (String same : List.of(
                events,
                retraced,
                retraced.replace("'id'", "'deliver_at': '2020-01-01T00:00:00Z', 'id'"),
                events.replace(", 'traceparent': 'one'", ""),
                events.replace("'region'", "'keptlog-members': '{}', 'region'"),
                events.replace("'traceparent'", "'tracestate': 's', 'X-B3-SpanId': '1', 'Traceparent'"))) {
            assertThat(place(traced("", "k", same).expect(200))).isEqualTo(first);
        }
        for (String other : List.of(
                retraced.replace("'b'", "'c'"),
                retraced.replace("eu", "us"),
                retraced.replace("'region'", "'keptlog-marks': '[]', 'region'"),
                retraced.replace("7", "8"),
                retraced.replace("'id'", "'content_type': 'text/html', 'id'"),
                retraced + ", {'text': 'c'}")) {
            traced("", "k", other).refused(422, 422, "idempotency_key_reused");
        }
        root.post(topic + "/partitions", "{'partitions_count': 15}").expect(200, 201, 204);
        assertThat(place(traced("", "k", retraced).expect(200))).isEqualTo(first);

        traced("?partition_id=0&deliver_after=1h", "late", events, "Keptlog-Header-Try", "1")
                .expect(201);
        traced("?partition_id=0&deliver_after=2h", "late", retraced, "Keptlog-Header-Try", "1")
                .expect(200);
        traced("", "own", events, "Keptlog-Header-Region", "any").expect(201);
        traced("", "own", retraced.replace("eu", "us"), "Keptlog-Header-Region", "any")
                .expect(422);
        assertThat(payloads()).hasSize(6);
    }

    @Test
    void retriesAreFoundWhereTheyWentBeforePartitionsWereAdded() {
        Map<String, String> places = new HashMap<>();
        for (int round = 0; round < 3; round++) {
            for (int i = 0; i < 6; i++) {
                String key = round + "-" + i;
                places.put(
                        key,
                        place(once(i % 2 == 0 ? "" : "?key=of" + key, key, "body")
                                .expect(201)));
            }
            root.post(topic + "/partitions", "{'partitions_count': 2}").expect(200, 201, 204);
        }
        places.forEach((key, place) -> assertThat(place(once(key.charAt(2) % 2 == 0 ? "" : "?key=of" + key, key, "body")
                        .expect(200)))
                .isEqualTo(place));
        assertThat(payloads()).hasSize(18);
    }

    @Test
    void aRequestThatIsNotOneBatchIsRefusedAndLeavesNoTrace() {
        once("", "k", "a\n".repeat(1_000_001)).refused(413);
        once("", "k", "a\n".repeat(900_000)).refused(413);
        send(
                        "?key=a",
                        "",
                        "a",
                        "Idempotency-Key",
                        "k",
                        "Keptlog-Producer-Id",
                        "1",
                        "Keptlog-Producer-Epoch",
                        "0",
                        "Keptlog-Producer-Sequence",
                        "0")
                .refused(400);
        once("", "", "a").refused(400);
        once("?key_from=/a", "k", "{\"a\":1}\n{\"a\":2}").expect(201).has("/confirmations/0/base_offset", 0);
    }

    @Test
    void theWindowIsAnOptionOfTheTopic() {
        root.get(topic)
                .has("/options/idempotency_window/value", "3600000000")
                .has("/idempotency_reach", 3_600_000_000L);
        root.put(topic, "{'idempotency_window': '3600'}").refused(400);
        root.put(topic, "{'idempotency_window': '1s'}").expect(204);
        root.put(topic, "{'message_expiry': '1d'}").expect(204);
        root.get(topic).has("/options/idempotency_window/explicit", true).has("/idempotency_reach", 1_000_000);
        once("", "k", "a").expect(201);
        Await.until(
                "the key is forgotten",
                Duration.ofSeconds(30),
                () -> once("", "k", "a").status() == 201);
        assertThat(root.get("/actuator/prometheus").text()).contains("keptlog_idempotency_reach_seconds 1.0");
        root.put(topic, "{'reset': ['idempotency_window']}").expect(204);
        root.get(topic).has("/idempotency_reach", 3_600_000_000L);
    }
}
