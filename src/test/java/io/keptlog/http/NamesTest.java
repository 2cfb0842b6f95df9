// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.settings.KeptlogProperties;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.RawSocket;
import io.keptlog.system.harness.Reply;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.web.server.LocalServerPort;
import tools.jackson.databind.json.JsonMapper;

/**
 * Names over a real port: reachable percent-encoded wherever a name can be (body, path, query), or refused with a clear error; never a path on
 * disk.
 */
@ServerTest
class NamesTest {
    @Autowired
    Client root;

    @Autowired
    KeptlogProperties properties;

    @LocalServerPort
    int port;

    private static String quoted(String name) {
        return JsonMapper.shared().writeValueAsString(name);
    }

    private static String topicNamed(String name) {
        return Client.topicJson("NAME", 1).replace("\"NAME\"", quoted(name));
    }

    private Reply get(String path) {
        return RawSocket.get(port, path);
    }

    private void delete(String path) {
        RawSocket.send(port, "DELETE", path, "", RawSocket.ROOT).expect(204);
        RawSocket.send(port, "DELETE", path, "", RawSocket.ROOT).refused(404);
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "a/b", "%2F", "%252F", ";x=", "a;b=c", "a\\b",
                "..%2f..", "../up", "...", "caf\u00e9", "cafe\u0301", "  x  ",
                "trailing ", "trailing.", "\uD83D\uDE00\uD83D\uDE00", "a?b#c&d", "a+b c", "a:b@c",
                "4294967296", "CON.txt", "\u202Ertl", "1e3", "<tag>", "{braces}",
                "\"quoted\"", "100%", "\u65e5\u672c\u8a9e", "\u2028line", "\u0663\u0663", ".hidden"
            })
    void aNameIsReachedAtEveryPlace(String name) {
        String json = "{\"name\":" + quoted(name) + "}";
        String encoded = Client.encoded(name);
        long id = root.post("/streams", json).expect(200).has("/name", name).number("/id");
        root.post("/streams/" + id + "/topics", topicNamed(name)).expect(200);
        get("/streams/" + encoded).expect(200).has("/id", id);
        String topic = "/streams/" + encoded + "/topics/" + encoded;
        get(topic).expect(200).has("/name", name);
        String byId = "/streams/" + id + "/topics/0";
        root.post(byId + "/consumer-groups", json).expect(200);
        get(topic + "/consumer-groups/" + encoded).expect(200).has("/name", name);
        aConsumer(byId, name);
        delete("/streams/" + encoded);

        root.post("/personal-access-tokens", "{\"name\":" + quoted(name) + ",\"expiry\":0}")
                .expect(200);
        delete("/personal-access-tokens/" + encoded);

        root.post("/users", "{\"username\":" + quoted(name) + ",\"password\":\"a:b \u20ac\"}")
                .expect(200);
        get("/users/" + encoded).expect(200).has("/username", name);
        root.as(null)
                .post("/users/login", "{\"username\":" + quoted(name) + ",\"password\":\"a:b \u20ac\"}")
                .expect(200);
        if (!name.contains(":")) {
            root.as(name, "a:b \u20ac").get("/users/me").expect(200);
        }
        delete("/users/" + encoded);
    }

    /** The same one in a body, a query and a path. */
    private void aConsumer(String topic, String name) {
        String offsets = topic + "/consumer-offsets";
        String encoded = Client.encoded(name);
        root.produce(topic, 0, "a", "b", "c");
        root.put(offsets, "{\"consumer_id\":" + quoted(name) + ",\"offset\":1}").expect(204);
        get(offsets + "?consumer_id=" + encoded).has("/stored_offset", 1);
        get(topic + "/messages?kind=next&consumer_id=" + encoded).has("/messages/0/header/offset", 2);
        if (!name.matches("\\.\\.?")) {
            delete(offsets + "/" + encoded);
        }
    }

    @Test
    void aConsumersNameHasOneTo255Bytes() {
        String topic = root.newTopic(1);
        for (String name : List.of(".", "..", " ", "/", "%", ";", "x".repeat(255), "\u20ac".repeat(85))) {
            aConsumer(topic, name);
        }
        RawSocket.send(port, "DELETE", topic + "/consumer-offsets/%2e", "", RawSocket.ROOT)
                .refused(400);
    }

    @ParameterizedTest
    @ValueSource(strings = {".", ".."})
    void dotsAreNamesThatAreReachedByIdOnly(String name) {
        long id = root.post("/streams", "{'name': '%s'}", name).expect(200).number("/id");
        get("/streams/" + name).refused(400, 404);
        get("/streams/" + "%2e".repeat(name.length())).refused(400, 404);
        root.get("/streams/" + id).expect(200);
        root.delete("/streams/" + id).expect(204);
    }

    @ParameterizedTest
    @ValueSource(strings = {"", "a\u0000bc", "bell\u0007", "line\nbreak", "\u0085abc", "abc\u007f", "LONG", "EURO"})
    void controlCharactersNothingAndMoreThan255BytesAreRefusedAtEveryPlace(String given) {
        String name = given.replace("LONG", "x".repeat(256)).replace("EURO", "\u20ac".repeat(86));
        String encoded = Client.encoded(name);
        String topic = root.newTopic(1);
        root.post("/streams", "{\"name\":" + quoted(name) + "}").refused(400, 1013, "invalid_stream_name");
        root.post(Client.streamOf(topic) + "/topics", topicNamed(name)).refused(400, 2014, "invalid_topic_name");
        root.post("/users", "{\"username\":" + quoted(name) + ",\"password\":\"a word\"}")
                .refused(400, 43, "invalid_username");
        root.post("/personal-access-tokens", "{\"name\":" + quoted(name) + ",\"expiry\":0}")
                .refused(400, 50, "invalid_personal_access_token_name");
        if (name.isEmpty() || name.length() > 80) {
            root.put(topic + "/consumer-offsets", "{\"consumer_id\":" + quoted(name) + ",\"offset\":0}")
                    .refused(400, 6, "invalid_identifier");
            get(topic + "/messages?consumer_id=" + encoded).refused(400, 6, "invalid_identifier");
            get(topic + "/consumer-offsets?consumer_id=" + encoded).refused(400, 6, "invalid_identifier");
        }
        if (!name.isEmpty()) {
            for (String path : List.of("/users/", "/streams/", topic + "/consumer-groups/", "/options/")) {
                get(path + encoded).refused(400);
            }
        }
    }

    @Test
    void whatIsNotUtf8IsRefusedInAQueryAsInAPath() {
        String topic = root.newTopic(1);
        for (String bytes : List.of("%ff", "%c3", "%ed%a0%80", "%c0%ae", "%zz", "%4", "%")) {
            get(topic + "/messages?consumer_id=a" + bytes).refused(400);
            get("/users/a" + bytes).refused(400);
        }
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "/.", "/..", "/%2e", "/%2E%2E", "/.%2e",
                "/./topics", "/../topics", "/%2e%2e/topics", "/a;x", "/;x",
                "/a%00b", "/%00", "/a%0d%0aSet-Cookie:x", "/%01", "/%7f",
                "/%c2%85", "/%ff", "/%c3", "/%ed%a0%80", "/%c0%ae%c0%ae",
                "/%", "/%4", "/%zz", "//a", "/a<b",
                "/a\\b", "/{a}", "/a|b", ";jsessionid=1/a", "/a//topics"
            })
    void whatIsNoNameIsRefusedInTheOneFormat(String path) {
        Reply reply = get("/streams" + path).refused(400, 404);
        assertThat(reply.header("Set-Cookie")).isEmpty();
    }

    @Test
    void aMissingNameInAPathIsRefused() {
        get("/streams//topics").refused(400);
    }

    @Test
    void publicPathsAreNoWayAroundTheLogin() {
        for (String path : List.of("/swagger-ui/..;/streams", "/swagger-ui/%2e%2e/streams", "//streams")) {
            RawSocket.send(port, "GET", path, "").refused(400, 401, 404);
        }
    }

    @Test
    void formsOfTheSameLettersAreDifferentNamesAndAnEncodedOneIsDecodedOnce() {
        for (String name : List.of("nf\u00e9", "nfe\u0301", "a%2Fb", "a/b")) {
            long id = root.post("/streams", "{'name': '" + name + "'}")
                    .expect(200)
                    .number("/id");
            get("/streams/" + Client.encoded(name)).has("/id", id).has("/name", name);
        }
    }

    // Reported elsewhere: mongodb-mcp PR 1332.
    @Test
    void aNameIsNeverAPathOnDisk() throws IOException {
        long id = root.post("/streams", "{'name': '../../escaped'}").expect(200).number("/id");
        root.post("/streams/" + id + "/topics", Client.topicJson("../../escaped/too", 1))
                .expect(200);
        Path data = properties.dataDir();
        try (Stream<Path> files = Files.walk(data)) {
            assertThat(files.map(Path::toString)).noneMatch(file -> file.contains("escaped"));
        }
        assertThat(data.resolve("../escaped")).doesNotExist();
    }
}
