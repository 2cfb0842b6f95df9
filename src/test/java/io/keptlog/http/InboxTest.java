// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.access.LoginThrottle;
import io.keptlog.service.inboxes.InboxService;
import io.keptlog.system.harness.Await;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.RawSocket;
import io.keptlog.system.harness.Reply;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.test.web.servlet.MockMvc;

class InboxTest extends EventsFixture {
    private static final String JSON = "Content-Type: application/json";

    @Autowired
    MockMvc mvc;

    /** The path of a new inbox. */
    private String inbox(String json) {
        return root.post(topic + "/inboxes", json).expect(200).text("/path");
    }

    private Reply post(String path, String body, String... headers) {
        return RawSocket.send(port, "POST", path, Client.json(body), headers);
    }

    private Reply listed() {
        return root.get(topic + "/inboxes").expect(200);
    }

    @Test
    void aBrokenLineOfJsonIsStoredAsTextBesideTheOthers() {
        String ndjson = "Content-Type: " + Client.NDJSON;
        String lines = "{'id': NaN}\n{'id': 1}\n{'id':\n{'id': 2}\n";
        for (String options : List.of("'name': 'a'", "'name': 'b', 'id_from': '/id', 'key_from': '/id'")) {
            String path = inbox("{" + options + "}");

            assertThat(post(path, lines, ndjson).expect(201).header("Keptlog-Warning"))
                    .contains("not_json", "2 of 4");
            post(path, "{\n  'id': 1\n}\n", ndjson).refused(400);
        }
        read("").has("/events/0/content_type", "text/plain").has("/events/1/content_type", "application/json");
        assertThat(payloads()).hasSize(8);
    }

    @Test
    void aSecretThatMovesToAnotherTopicWhileTheBodyArrivesStoresNothing() {
        String name = Client.freshName("hooks");
        String file =
                "{'text': 'streams: {%s: {topics: {%s: {inboxes: {hook: {secret: \\\"${S}\\\"}}}}}}', 'variables': {'S': '%s'}}";
        String secret = "kpin_" + "moved".repeat(8);
        root.post("/definitions", file, name, "first", secret).expect(200);

        try (var socket = new RawSocket(port)) {
            // The server sends this status when it has found the inbox, and begins to read the body.
            socket.send(
                    RawSocket.head("POST", "/inboxes/" + secret, "Expect: 100-continue", "Content-Length: 4") + "\r\n");
            assertThat(socket.read().status()).isEqualTo(100);
            root.post("/definitions", file, name, "first", "kpin_" + "fresh".repeat(8))
                    .expect(200);
            root.post("/definitions", file, name, "second", secret).expect(200);

            socket.send("late").read().refused(401);
        }
        root.get(Client.topic(name, "first")).has("/messages_count", 0);
        post("/inboxes/" + secret, "{}").expect(200, 201);
    }

    @Test
    void theUrlIsShownOnceAndSendsUntilTheInboxIsDeleted() {
        Reply created = root.post(
                        topic + "/inboxes", "{'name': 'a/b', 'key_from': '/repo', 'keep_headers': 'X-Event, X-Sign'}")
                .expect(200);
        String path = created.text("/path");
        created.has("/url", "http://127.0.0.1:" + port + path);
        Reply list = listed().has("/0/name", "a/b")
                .has("/0/keep_headers", List.of("x-event", "x-sign"))
                .has("/0/created_by", Client.USERNAME)
                .has("/0/last_called_at", null);
        assertThat(list.text()).doesNotContain("kpin_", "sha256");

        post(path, "{'repo': 'log'}", JSON, "X-Event: push", "X-Other: no").expect(201);
        read("").has("/events/0/key", "log")
                .has("/events/0/data/repo", "log")
                .hasMembers("/events/0/headers", "x-event");
        assertThat(listed().has("/0/last_refusal", null).number("/0/last_called_at"))
                .isPositive();

        root.delete(topic + "/inboxes/a%2Fb").expect(204);
        post(path, "late").refused(401);
        root.delete(topic + "/inboxes/a%2Fb").refused(404);
        assertThat(payloads()).hasSize(1);
    }

    @Test
    void theSendersQueryCredentialsAndKeptlogHeadersChangeNothing() {
        String path = inbox("{'name': 'hook', 'keep_headers': ['X-Original-URI']}");
        String query = "split=lines&key=k&ack=none&a[b]={c|d}&e=<\"\\>&bad=%zz";
        post(
                        path + "/v1/logs?" + query + "&access_token=hush",
                        "one\ntwo",
                        "Authorization: " + Client.basic("nobody", "wrong"),
                        "Cookie: hush",
                        "Origin: https://elsewhere.example",
                        "Keptlog-Partition: 7",
                        "Keptlog-Key: k",
                        "Keptlog-Durability: archived",
                        "Keptlog-Expected-Offset: 9",
                        "Keptlog-Header-Role: admin",
                        "Keptlog-Nonsense: 1",
                        "X-Original-URI: " + path)
                .expect(201);
        String envelope = "{'events': [{'key': 'k', 'text': 'a'}, {'text': 'b'}]}";
        RawSocket.send(port, "PUT", path, Client.json(envelope), "Content-Type: " + ENVELOPE)
                .expect(201);

        assertThat(payloads()).containsExactly("one\ntwo", Client.json(envelope));
        Reply page = read("").hasMembers("/events/0/headers", "keptlog-query", "keptlog-path", "x-original-uri")
                .has("/events/0/headers/keptlog-query", query + "&access_token=***")
                .has("/events/0/headers/keptlog-path", "/v1/logs")
                .has("/events/0/headers/x-original-uri", "/inboxes/kpin_***");
        assertThat(each(page, "key")).containsExactly("", "");
    }

    @Test
    void aQueryOrAPathThatCannotBeStoredWholeIsRefused() {
        String path = inbox("{'name': 'hook'}");
        post(path + "?a=" + "x".repeat(9_000), "body").refused(400);
        post(path + "/" + "x".repeat(9_000), "body").refused(400);
        assertThat(listed().text("/0/last_refusal/reason")).contains("8192 bytes");
        assertThat(payloads()).isEmpty();
    }

    @ParameterizedTest
    @CsvSource({"none", "lines", "array"})
    void aGetWithAQueryIsAnEvent(String split) {
        String path = inbox("{'name': 'hook', 'split': '" + split + "'}");
        RawSocket.send(port, "GET", path + "?sms=7&status=delivered", "").expect(201);
        read("").has("/events/0/headers/keptlog-query", "sms=7&status=delivered");
        assertThat(payloads()).containsExactly("");
    }

    @Test
    void aGetWithAPathBelowTheUrlIsAnEvent() {
        String path = inbox("{'name': 'hook'}");
        RawSocket.send(port, "GET", path + "/", "").expect(200);
        RawSocket.send(port, "GET", path + "/sms/7/delivered", "").expect(201);
        read("").has("/events/0/headers/keptlog-path", "/sms/7/delivered");
        assertThat(payloads()).containsExactly("");
    }

    @Test
    void anEventWithoutItsKeyIsStoredAndCounted() {
        String path = inbox("{'name': 'hook', 'split': 'lines', 'key_from': '/k'}");
        listed().has("/0/events_without_key", 0);
        post(path, "{'k': 1}\n{}\ntext").expect(201);
        listed().has("/0/events_without_key", 2);
        assertThat(payloads()).hasSize(3);
    }

    @Test
    void probesGet200AndNothingElse() {
        String path = inbox("{'name': 'hook'}");
        post(path, "private").expect(201);
        for (String method : List.of("HEAD", "GET")) {
            assertThat(RawSocket.send(port, method, path, "", "Accept: text/event-stream")
                            .expect(200)
                            .body())
                    .isEmpty();
        }
        Reply handshake = RawSocket.send(port, "OPTIONS", path, "", "WebHook-Request-Origin: eventgrid.example")
                .expect(200);
        assertThat(handshake.header("WebHook-Allowed-Origin")).isEqualTo("*");
        assertThat(handshake.header("Allow")).contains("POST");
        RawSocket.send(port, "DELETE", path, "").refused(405);
        root.as("Bearer " + path.substring("/inboxes/".length()))
                .get(topic + "/events")
                .refused(401);
        assertThat(payloads()).containsExactly("private");
    }

    @Test
    void aRepeatWithAnotherBodyIsStoredOnceAndEachInboxHasItsOwnIds() {
        String byHeader = inbox("{'name': 'one', 'id_from': 'X-Delivery'}");
        String byBody = inbox("{'name': 'two', 'id_from': '/id'}");
        send("", "", "direct", "Idempotency-Key", "1").expect(201);
        post(byHeader, "try 1", "X-Delivery: 1").expect(201);
        post(byHeader, "try 2", "X-Delivery: 1").expect(200).has("/confirmations/0/base_offset", 1);
        post(byBody, "{'id': 1, 'try': 1}").expect(201);
        post(byBody, "{'try': 2, 'id': '1'}").expect(200);

        root.delete(topic + "/inboxes/one").expect(204);
        post(inbox("{'name': 'one', 'id_from': 'X-Delivery'}"), "try 3", "X-Delivery: 1")
                .expect(200);
        assertThat(payloads()).containsExactly("direct", "try 1", Client.json("{'id': 1, 'try': 1}"));
    }

    @Test
    void batchesThatOverlapStoreEachEventOnce() {
        topic = root.newTopic(4);
        String path = inbox("{'name': 'mail', 'split': 'array', 'id_from': '/id', 'key_from': '/to'}");
        post(path, "[{'id': 1, 'to': 'a'}, {'id': 2, 'to': 'b'}]").expect(201);
        post(path, "[{'id': 3, 'to': 'a'}, {'id': 1, 'to': 'a'}]")
                .expect(201)
                .has(
                        "/confirmations/0/end_offset",
                        read("").at("/events")
                                .valueStream()
                                .filter(event -> event.at("/data/id").asInt() == 3)
                                .mapToLong(event -> event.path("offset").asLong() + 1)
                                .sum());
        post(path, "[{'id': 2, 'to': 'b'}, {'id': 3, 'to': 'a'}]").expect(200);
        assertThat(read("").at("/events")
                        .valueStream()
                        .map(event -> event.at("/data/id").asInt()))
                .containsExactlyInAnyOrder(1, 2, 3);
    }

    @Test
    void theListSaysWhyTheLastRequestWasRefused() {
        String path = inbox("{'name': 'hook', 'id_from': 'X-Delivery'}");
        post(path, "no id").refused(400);
        assertThat(listed().has("/0/last_refusal/code", "bad_request").text("/0/last_refusal/reason"))
                .contains("id_from");
        post(path, "x", "X-Delivery: 1", "Content-Encoding: br").refused(415);
        post(path, "x", "X-Delivery: 1").expect(201);
        Reply list = listed().has("/0/last_refusal/code", "unsupported_media_type");
        assertThat(list.number("/0/last_called_at")).isGreaterThan(list.number("/0/last_refusal/at"));
    }

    @Test
    void itSendsOnlyWhileItsCreatorMay() {
        String name = root.newUser("{'global': {'manage_topics': true}}");
        String path = root.login(name, "a word")
                .post(topic + "/inboxes", "{'name': 'hook'}")
                .text("/path");
        post(path, "1").expect(201);
        root.put("/users/" + name + "/permissions", "{'permissions': null}").expect(204);
        post(path, "2").refused(403);
        assertThat(listed().text("/0/last_refusal/reason")).contains("send_messages");
        root.put("/users/" + name + "/permissions", "{'permissions': {'global': {'send_messages': true}}}")
                .expect(204);
        post(path, "3").expect(201);
        assertThat(root.delete("/users/" + name).refused(409).text("/reason")).contains("inbox ", "/hook");
        root.put("/users/" + name, "{'status': 'inactive'}").expect(204);
        root.delete("/users/" + name).expect(204);
        post(path, "4").refused(403);
        listed().has("/0/created_by", null);
        assertThat(payloads()).containsExactly("1", "3");
    }

    @Test
    void itEndsWithItsTopicButNotWithAPurgeOrANewName() {
        String path = inbox("{'name': 'hook'}");
        root.delete(topic + "/purge").expect(204);
        root.put(topic, "{'name': 'renamed'}").expect(200, 204);
        post(path, "1").expect(201);
        root.delete(topic).expect(204);
        post(path, "2").refused(401);
    }

    @Test
    void wrongSecretsCountAsFailedLoginsButNeverLockOutARightOne() {
        String path = inbox("{'name': 'hook'}");
        String link = root.post(topic + "/read-links", "{}").text("/path");
        var guesser = new Client(ServerTestConfiguration.transport(mvc, "127.0.45.1"), null);
        String wrong = path.substring(0, path.length() - 5) + "wrong";
        for (int i = 0; i < LoginThrottle.LOGIN_FAILURES_PER_ADDRESS_MAX; i++) {
            assertThat(guesser.get(i % 2 == 0 ? wrong : "/read-links/wrong")
                            .refused(401)
                            .text())
                    .doesNotContain("kpin_");
        }
        guesser.get(wrong).refused(429, 429, "too_many_login_attempts");
        guesser.as("somebody", "a word").get("/streams").refused(429);
        guesser.send("POST", path, "kept").expect(201);
        guesser.get(link).expect(200).has("/events/0/text", "kept");
        assertThat(root.get("/actuator/prometheus").text())
                .contains("uri=\"/inboxes/{secret}\"", "uri=\"/read-links/{secret}\"")
                .doesNotContain("kpin_", "kprl_", "wrong");
    }

    @Test
    void aGreedyInboxLeavesRoomForItsCreatorAndForOtherInboxes() {
        String greedy = inbox("{'name': 'greedy', 'split': 'lines'}");
        String other = inbox("{'name': 'other'}");
        List<RawSocket> slow = new ArrayList<>();
        try {
            for (int i = 0; i < ServerTest.REQUESTS_PER_USER + 1; i++) {
                slow.add(new RawSocket(port).send(RawSocket.head("POST", greedy, "Content-Length: 100") + "\r\nslow "));
            }
            Await.until(
                    "a refusal",
                    Duration.ofSeconds(15),
                    () -> listed().at("/0/last_refusal/code").asString("").equals("too_many_requests"));
            post(other, "other").expect(201);
            send("", "", "creator").expect(201);

            root.delete(topic + "/inboxes/greedy").expect(204);
            slow.forEach(sender -> sender.send("x".repeat(95)).read().refused(401, 429));
        } finally {
            slow.forEach(RawSocket::close);
        }
        assertThat(payloads()).containsExactly("other", "creator");
    }

    @Test
    void manyInboxesOfAUserGetNoMoreThanOneShare() {
        List<String> inboxes = IntStream.rangeClosed(0, ServerTest.REQUESTS_PER_USER)
                .mapToObj(i -> inbox("{'name': 'i" + i + "', 'split': 'lines'}"))
                .toList();
        List<RawSocket> slow = new ArrayList<>();
        try {
            for (String inbox : inboxes) {
                slow.add(new RawSocket(port).send(RawSocket.head("POST", inbox, "Content-Length: 100") + "\r\nslow "));
            }
            Await.until(
                    "a refusal", Duration.ofSeconds(15), () -> listed().text().contains("too_many_requests"));
            send("", "", "creator").expect(201);
            slow.forEach(sender -> sender.send("x".repeat(95)).read());
        } finally {
            slow.forEach(RawSocket::close);
        }
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
            {}                                                                  | name
            {'name': ''}                                                        | name
            {'name': '..'}                                                      | name
            {'name': 'a', 'key_from': 'id'}                                     | key_from
            {'name': 'a', 'id_from': 'Authorization'}                           | id_from
            {'name': 'a', 'id_from': '$.data[0].id'}                            | id_from
            {'name': 'a', 'idFrom': '/id'}                                      | idFrom
            {'name': 'a', 'keep_headers': ['Cookie']}                           | keep_headers
            {'name': 'a', 'split': 'words'}                                     | split
            {'name': 'a', 'split': 'lines', 'key_from': '/a', 'id_from': 'X-A'} | id_from
            """)
    void settingsThatCannotWorkAreRefusedAtOnce(String json, String field) {
        root.post(topic + "/inboxes", json).refused(400).has("/field", field);
        assertThat(listed().json()).isEmpty();
    }

    @Test
    void aTopicHasALimitedNumberOfThem() {
        for (int i = 0; i < InboxService.INBOXES_PER_TOPIC_MAX; i++) {
            inbox("{'name': 'hook-" + i + "'}");
        }
        root.post(topic + "/inboxes", "{'name': 'more'}").refused(400);
        root.delete(topic + "/inboxes/hook-0").expect(204);
        post(inbox("{'name': 'more'}"), "a").expect(201);
        root.delete(topic).expect(204);
    }

    @Test
    void aHostNameMayHaveUnderscores() {
        String host = "Host: shop_keptlog_1:3000";
        Reply created = post(topic + "/inboxes", "{'name': 'hook'}", host, JSON, RawSocket.ROOT);
        assertThat(created.expect(200).text("/url")).startsWith("http://shop_keptlog_1:3000/inboxes/kpin_");
        post(created.text("/path"), "a", host).expect(201);
        post(topic + "/events", "b", host, "Origin: http://shop_keptlog_1:3000", RawSocket.ROOT)
                .expect(201);
        RawSocket.get(port, "/ping", "Host: a_b/c").refused(400);
    }
}
