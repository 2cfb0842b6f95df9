// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.system.harness.Await;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.RawSocket;
import io.keptlog.system.harness.Reply;
import java.time.Duration;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.web.server.LocalServerPort;

/** A caller who loses access while a request's body arrives. */
@ServerTest
class SlowBodyTest {
    private static final String SCHEDULE = "{'every': '1h', 'payload': 'x'}";
    /** The server checks the caller again if a body has taken at least this long. */
    private static final long SLOW_NANOS = Duration.ofMillis(100).toNanos();

    @Autowired
    Client root;

    @LocalServerPort
    int port;

    private String stream;
    private String user;
    private String token;

    @BeforeEach
    void aQueueAndAToken() {
        stream = root.newStream();
        root.post(stream + "/queues", "{'name': 'a'}").expect(200);
        root.post(stream + "/sns-topics", "{'name': 'news'}").expect(200);
        root.put(stream + "/sns-topics/news/subscriptions/a", "{}").expect(200);
        user = root.newUser("{'global': {'manage_streams': true}}");
        token = root.post("/users/" + user + "/personal-access-tokens", "{'name': 'main', 'expiry': 0}")
                .expect(200)
                .text("/token");
    }

    @AfterEach
    void cleanUp() {
        root.delete(stream);
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            quoteCharacter = '`',
            value = {
                "POST | /sns-topics/news/publish | {'message': 'x'}",
                "POST | /sns-topics/news/publish | {'message': 'x', 'dry_run': true}",
                "PUT | /topics/a/schedules/hourly | " + SCHEDULE,
                "POST | /topics/a/consumer-groups/0/claims | {}",
                "POST | /queues | {'name': 'b'}"
            })
    void aRevokedTokenDoesNothing(String method, String path, String body) {
        Runnable revoke = () ->
                root.delete("/users/" + user + "/personal-access-tokens/main").expect(204);

        sendSlowly(method, path, body, revoke).expect(401);
        root.get(stream + "/topics/a").has("/messages_count", 0);
    }

    @Test
    void aWithdrawnPermissionDoesNothing() {
        Runnable withdraw = () -> root.put("/users/" + user + "/permissions", "{'permissions': null}")
                .expect(204);

        sendSlowly("PUT", "/topics/a/schedules/hourly", SCHEDULE, withdraw).expect(503);
        root.get(stream + "/topics/a/schedules/hourly").expect(404);
    }

    private Reply sendSlowly(String method, String path, String json, Runnable meanwhile) {
        String body = Client.json(json);
        try (var socket = new RawSocket(port)) {
            socket.send(RawSocket.head(
                    method,
                    stream + path,
                    "Expect: 100-continue",
                    "Content-Length: " + body.length(),
                    "Content-Type: application/json",
                    "Authorization: Bearer " + token + "\r\n"));
            // The server sends this when it begins to read the body.
            assertThat(socket.read().status()).isEqualTo(100);
            long askedNanos = System.nanoTime();
            meanwhile.run();
            Await.until("the body is slow", Duration.ofSeconds(30), () -> System.nanoTime() - askedNanos >= SLOW_NANOS);
            return socket.send(body).read();
        }
    }
}
