// SPDX-License-Identifier: Apache-2.0
package io.keptlog.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.RawSocket;
import io.keptlog.system.harness.Reply;
import io.keptlog.system.harness.ServerProcess;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Requests that are broken, endless, enormous or slow, against a server with little memory: a clear error, nothing stored, others unharmed. */
class BadInputIT {
    private static final String JSON = "Content-Type: application/json";
    private static final String GOOD = "{\"payload\":\"aGVsbG8=\"}";

    @TempDir
    static Path directory;

    private static ServerProcess server;
    private static Client client;
    private String topic = "";

    @BeforeAll
    static void start() {
        server = ServerProcess.start(directory.resolve("data"), "-Xmx192m");
        client = server.client();
    }

    @AfterAll
    static void stop() {
        server.close();
    }

    @BeforeEach
    void newTopic() {
        topic = client.newTopic(1);
    }

    @AfterEach
    void theServerStillServes() {
        client.get("/actuator/health").expect(200);
        client.produce(topic, 0, "still works");
    }

    private static String head(String topic, String length) {
        return RawSocket.head("POST", topic + "/messages", RawSocket.ROOT, JSON, length) + "\r\n";
    }

    @Test
    void aBodyThatEndsEarlyStoresNothing() {
        String body = Client.batch(0, "a", "b", "c");
        for (int sent : new int[] {0, 1, body.length() / 2, body.length() - 1}) {
            RawSocket.exchange(server.port(), head(topic, "Content-Length: " + body.length()) + body.substring(0, sent))
                    .expect(-1, 400);
        }
        assertThat(client.readAll(topic, 0)).isEmpty();
    }

    @Test
    void slowClientsHoldNobodyUpAndAreAnsweredWhenTheyAreDone() {
        String body = Client.batch(0, "slow");
        List<RawSocket> slow = new ArrayList<>();
        try {
            for (int i = 0; i < 100; i++) {
                slow.add(new RawSocket(server.port())
                        .send(head(topic, "Content-Length: " + body.length()) + body.substring(0, 10)));
            }
            for (int i = 0; i < 20; i++) {
                client.produce(topic, 0, "quick");
            }
            assertThat(client.readAll(topic, 0)).hasSize(20).containsOnly("quick");
            for (RawSocket socket : slow) {
                socket.send(body.substring(10, 40))
                        .send(body.substring(40))
                        .read()
                        .expect(201);
            }
        } finally {
            slow.forEach(RawSocket::close);
        }
        assertThat(client.readAll(topic, 0)).hasSize(120);
    }

    // Reported elsewhere: kafka-rest #87.
    @Test
    void jsonThatIsNestedAHundredThousandDeepIsRefusedOnEveryPath() {
        String deep = "[".repeat(100_000) + "]".repeat(100_000);
        String objects = "{\"a\":".repeat(100_000) + "1" + "}".repeat(100_000);
        client.messages(topic, "{'payload': 'aGVsbG8=', 'extra': " + objects + "}")
                .refused(400);
        client.post(topic + "/messages", deep).refused(400);
        client.post("/streams", deep).refused(413);
        client.post("/streams", deep.substring(80_000, 120_000)).refused(400);
        assertThat(client.readAll(topic, 0)).isEmpty();
    }

    @Test
    void aNumberOfTenThousandDigitsIsRefused() {
        String number = "9".repeat(10_000);
        client.messages(topic, "{'id': " + number + ", 'payload': 'aGVsbG8='}").refused(400);
        client.messages(topic, "{'id': '" + number + "', 'payload': 'aGVsbG8='}")
                .refused(400);
        client.put(topic + "/consumer-offsets", "{'offset': " + number + "}").refused(400);
        client.get(topic + "/messages?value=" + number.substring(9_000)).refused(400);
    }

    @Test
    void aBodyOfAHundredMegabytesIsRefusedWithoutBeingHeld() {
        int length = 100_000_000;
        try (RawSocket socket = new RawSocket(server.port())) {
            socket.send(head(topic, "Content-Length: " + length) + GOOD).read().refused(413);
        }
        // Without a length the server finds out on the way; it answers and closes, and a reset can overtake the answer.
        try (RawSocket socket = new RawSocket(server.port())) {
            socket.send(head(topic, "Transfer-Encoding: chunked"));
            String chunk = "10000\r\n" + " ".repeat(0x10000) + "\r\n";
            for (int sent = 0; sent < length; sent += 0x10000) {
                socket.send(chunk);
            }
            socket.send("0\r\n\r\n").read().refused(413);
        } catch (UncheckedIOException e) {
            assertThat(e).hasMessageMatching(".*(reset|Broken pipe|abort).*");
        }
        assertThat(client.readAll(topic, 0)).isEmpty();
    }

    // Reported elsewhere: kafka-rest #112.
    @Test
    void aBadMessageAmongAThousandIsNamedAndNothingOfTheBatchIsStored() {
        String good = (GOOD + ",").repeat(998);
        for (String bad : List.of("not base64!", "")) {
            Reply refused = client.messages(topic, good + "{'payload': '" + bad + "'}, " + GOOD)
                    .refused(400);
            assertThat(refused.text()).as("the message is named").contains("998");
        }
        assertThat(client.readAll(topic, 0)).isEmpty();
    }

    @Test
    void pagesOfOtherHostsReadNothingUnlessTheirOriginIsConfigured() {
        assertThat(client.get("/streams", "Origin", "https://console.example.org")
                        .expect(200)
                        .headers()
                        .map()
                        .keySet())
                .noneMatch(name -> name.toLowerCase(Locale.ROOT).startsWith("access-control"));
    }
}
