// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.Reply;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.springframework.boot.test.web.server.LocalServerPort;

/** Sends and reads events over real HTTP, because the container's handling of forms, headers and chunks is part of what is tested. */
@ServerTest
abstract class EventsFixture {
    static final String ENVELOPE = "application/vnd.keptlog.events+json";

    @LocalServerPort
    int port;

    Client root;
    String topic;

    @BeforeEach
    void connect() {
        root = new Client("http://127.0.0.1:" + port);
        topic = root.newTopic(1);
    }

    Reply send(String query, String type, byte[] body, String... headers) {
        var all = new ArrayList<>(List.of(headers));
        if (!type.isEmpty()) {
            all.addAll(List.of("Content-Type", type));
        }
        return root.send("POST", topic + "/events" + query, body, all.toArray(String[]::new));
    }

    Reply send(String query, String type, String body, String... headers) {
        return send(query, type, body.getBytes(UTF_8), headers);
    }

    Reply read(String query) {
        return root.get(topic + "/events" + query).expect(200);
    }

    /** One member of each event, as JSON with single quotes; empty where it is absent. */
    static List<String> each(Reply page, String member) {
        return page.at("/events")
                .valueStream()
                .map(event -> event.path(member).toString().replace('"', '\''))
                .toList();
    }

    /** The exact payloads of the whole topic. */
    List<String> payloads() {
        return read("?payload=base64&limit=100000")
                .at("/events")
                .valueStream()
                .map(event -> new String(
                        Base64.getDecoder().decode(event.path("base64").asString()), UTF_8))
                .toList();
    }
}
