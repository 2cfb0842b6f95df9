// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.EventStream;
import io.keptlog.system.harness.RawSocket;
import io.keptlog.system.harness.Reply;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class ReadLinkTest extends EventsFixture {
    private static final String ORIGIN = "Origin: https://elsewhere.example";
    private static final String MAY_POLL = "{'global': {'poll_messages': true}}";

    private String link(Client user, String expiry) {
        return user.post(topic + "/read-links", "{'expiry': '%s'}", expiry)
                .expect(200)
                .text("/path");
    }

    private Reply get(String path) {
        return RawSocket.send(port, "GET", path, "", ORIGIN, "Sec-Fetch-Site: cross-site");
    }

    private static EventStream.Event next(EventStream stream, String name) {
        EventStream.Event event = stream.next();
        while (event.name().equals("cursor") || event.name().equals("heartbeat")) {
            event = stream.next();
        }
        assertThat(event.name()).as(event.data()).isEqualTo(name);
        return event;
    }

    @Test
    void itReadsItsTopicFromAnyOriginAndNothingElse() {
        send("", "text/plain", "one").expect(201);
        send("", "text/plain", "two").expect(201);
        String link = link(root, "1d");
        Reply first = get(link + "?limit=1").expect(200).has("/events/0/text", "one");
        assertThat(first.header("Access-Control-Allow-Origin")).isEqualTo("*");
        assertThat(first.header("Cache-Control")).isEqualTo("no-store");
        get(link + "?wait=1s&cursor=" + first.text("/cursor")).has("/events/0/text", "two");
        RawSocket.send(port, "GET", link, "", "Authorization: Bearer stale").expect(200);
        assertThat(RawSocket.send(port, "OPTIONS", link, "", ORIGIN, "Access-Control-Request-Method: GET")
                        .expect(200)
                        .header("Access-Control-Allow-Headers"))
                .contains("*");

        RawSocket.send(port, "POST", link, "three").refused(405);
        get(link + "/0/0").refused(404);
        get(link + "?topic_id=0").refused(400);
        root.as("Bearer " + link.substring("/read-links/".length()))
                .get(topic + "/events")
                .refused(401);
    }

    @Test
    void aLinkThatWasChangedOrCutIsRefused() {
        String link = link(root, "1h");
        int topicId = "/read-links/kprl_".length() + 15;
        char other = link.charAt(topicId) == 'B' ? 'C' : 'B';
        get(link.substring(0, topicId) + other + link.substring(topicId + 1)).refused(401);
        assertThat(get(link.substring(0, link.length() - 1)).refused(401).header("Access-Control-Allow-Origin"))
                .isEqualTo("*");
    }

    @Test
    void aStreamResumesAfterItsLastEvent() {
        String link = link(root, "1h") + "?from=now";
        String id;
        try (EventStream stream = EventStream.open(port, link, ORIGIN).expectOk()) {
            assertThat(stream.head().header("Access-Control-Allow-Origin")).isEqualTo("*");
            assertThat(stream.next().name()).isEqualTo("cursor");
            send("", "text/plain", "one").expect(201);
            id = next(stream, "message").id();
        }
        send("", "text/plain", "two").expect(201);
        try (EventStream stream = EventStream.open(port, link, "Last-Event-ID: " + id)) {
            assertThat(next(stream, "message").data()).contains("\"two\"");
        }
    }

    /** The queries are those of event-source-polyfill (old and new), eventsource-polyfill, reconnecting-eventsource and jQuery. */
    @ParameterizedTest
    @ValueSource(
            strings = {
                "lastEventId=%s",
                "lastEventId=%s&r=4711",
                "evs_buffer_size_limit=262144&evs_preamble=2056&evs_last_event_id=%s",
                "lastEventId=%s&_=1796032800000&t=1&nocache=1"
            })
    void aPolyfillResumesByItsQuery(String query) {
        send("", "text/plain", "one").expect(201);
        send("", "text/plain", "two").expect(201);
        String link = link(root, "1h");
        for (String path : List.of(link, topic + "/events", topic + "/messages")) {
            String id;
            try (EventStream stream = EventStream.open(port, path + "?" + query.formatted(""), RawSocket.ROOT)
                    .expectOk()) {
                id = path.endsWith("/messages")
                        ? next(stream, "message").id()
                        : get(link + "?limit=1").text("/cursor");
            }
            try (EventStream stream = EventStream.open(port, path + "?" + query.formatted(id), RawSocket.ROOT)
                    .expectOk()) {
                assertThat(next(stream, "message").data()).as(path).containsAnyOf("\"two\"", "\"dHdv\"");
            }
        }
    }

    /** A polyfill that wraps the browser's EventSource leaves an old id in the URL, which the browser opens again by itself. */
    @Test
    void theHeaderWinsOverTheQueryAndOnlyMistakesAreRefused() {
        List.of("one", "two", "three")
                .forEach(text -> send("", "text/plain", text).expect(201));
        String link = link(root, "1h");
        String first = get(link + "?limit=1").text("/cursor");
        String second = get(link + "?limit=2").text("/cursor");

        RawSocket.send(port, "GET", link + "?lastEventId=" + first, "", "Last-Event-ID: " + second)
                .has("/events/0/text", "three");
        get(link + "?cursor=" + first + "&lastEventId=" + second).has("/events/0/text", "three");
        assertThat(get(link + "?_=1").expect(200).header("Keptlog-Warning")).startsWith("ignored");
        assertThat(get(link + "?Last-Event-ID=" + first).refused(400).text()).contains("'lastEventId'");
        assertThat(get(link + "?form=now").refused(400).text()).contains("'from'");
        root.get(topic + "/events?_=1").refused(400);
    }

    @Test
    void aRotationOfTheSigningKeyEndsLinksTheirStreamsAndSessionsButNoToken() {
        String link = link(root, "1h");
        Client session = root.login(Client.USERNAME, Client.PASSWORD);
        Client token = root.as("Bearer "
                + root.post("/personal-access-tokens", "{'name': '%s', 'expiry': 600000000}", Client.freshName("token"))
                        .expect(200)
                        .text("/token"));
        root.as(root.newUser("{'global': {'read_servers': true, 'manage_users': true}}"), "a word")
                .post("/signing-key/rotate", "")
                .refused(403);
        session.post("/signing-key/rotate?dry_run=true", "").refused(400);
        session.post("/signing-key/rotate", "{'dry_run': true}").refused(400);
        try (EventStream stream = EventStream.open(port, link, ORIGIN).expectOk()) {
            session.post("/signing-key/rotate", "").expect(204);

            assertThat(next(stream, "end").data()).contains("rotated");
        }
        get(link).refused(401);
        session.get("/users/me").refused(401);
        get(link(token, "1h")).expect(200);
    }

    @Test
    @Tag("long")
    void aStreamEndsWhenItsLinkExpires() {
        String link = link(root, "3s");
        try (EventStream stream = EventStream.open(port, link, ORIGIN)) {
            // On a busy machine the link may have expired before the stream begins.
            String end = stream.head().status() == 200
                    ? next(stream, "end").data()
                    : get(link).text();
            assertThat(end).contains("has expired");
        }
        get(link).refused(401);
    }

    @Test
    void aStreamEndsWhenItsCreatorLosesThePermission() {
        String name = root.newUser(MAY_POLL);
        String link = link(root.login(name, "a word"), "1h");
        try (EventStream stream = EventStream.open(port, link, ORIGIN).expectOk()) {
            root.put("/users/" + name + "/permissions", "{'permissions': null}").expect(204);
            assertThat(next(stream, "end").data()).contains("poll_messages");
        }
        get(link).refused(403);
    }

    @Test
    void itEndsWithTheTokenOrPasswordThatMadeIt() {
        String name = root.newUser(MAY_POLL);
        Client user = root.as(name, "a word");
        Client backEnd = root.as("Bearer "
                + user.post("/personal-access-tokens", "{'name': 'site', 'expiry': 3600000000}")
                        .text("/token"));
        String byPassword = link(user, "1h");
        Reply byToken = backEnd.post(topic + "/read-links", "{'expiry': '1d'}")
                .has("/expiry_at", user.get("/personal-access-tokens").number("/0/expiry_at"));

        user.put("/users/" + name + "/password", "{'current_password': 'a word', 'new_password': 'another'}")
                .expect(204);
        get(byPassword).refused(401);
        get(byToken.text("/path")).expect(200);
        backEnd.delete("/personal-access-tokens/site").expect(204);
        get(byToken.text("/path")).refused(401);
    }

    @ParameterizedTest
    @ValueSource(strings = {"'25h'", "3600", "3600000", "0", "-1", "'soon'", "18446744073709551615", "true"})
    void anExpiryWithoutAUnitOrOutsideOfTheLimitsIsRefused(String expiry) {
        root.post(topic + "/read-links", "{'expiry': " + expiry + "}")
                .refused(400)
                .has("/field", "expiry");
    }

    @Test
    void withoutAnExpiryItLastsAnHour() {
        long expiryAt = root.send("POST", topic + "/read-links", "").expect(200).number("/expiry_at");
        assertThat(Duration.between(Instant.now(), Instant.ofEpochMilli(expiryAt / 1_000)))
                .isBetween(Duration.ofMinutes(55), Duration.ofHours(1));
    }
}
