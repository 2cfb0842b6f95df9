// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.domain.Limits;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.Reply;
import java.nio.charset.StandardCharsets;
import java.util.HexFormat;
import java.util.List;
import java.util.function.Consumer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.beans.factory.annotation.Autowired;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.ObjectNode;
import tools.jackson.databind.util.RawValue;

/** Every member of every JSON body, replaced by what it is not: never a 5xx, and errors in the usual format. */
@ServerTest
class OddBodiesTest {
    private static final String[] ODD = {
        "null", "1", "-1", "1.5", "1e400", "18446744073709551616", "true",
        "\"\"", "\"x\"", "\"\\u0000\"", "\"\\ud800\"", "[]", "[null]", "[[]]",
        "{}", "{\"\":null}", "{\"a\":null}", "{\"a\":{}}", "{\"1\":null}"
    };
    private static final String PERMISSIONS = "'permissions': {'global': {'read_servers': true}, 'streams': {'0': "
            + "{'read_stream': true, 'topics': {'0': {'read_topic': true}}}}}";
    private static final String TOPIC = "'compression_algorithm': 'none', 'message_expiry': 0, 'max_topic_size': 0, ";

    @Autowired
    Client root;

    @ParameterizedTest
    @ValueSource(
            strings = {
                "POST /users/login {'username': 'odd', 'password': 'secret', 'version': '1', 'context': ''}",
                "POST /users/refresh-token {'token': 'x'}",
                "POST /personal-access-tokens/login {'token': 'x'}",
                "POST /personal-access-tokens {'name': 'x', 'expiry': 1}",
                "POST /users {'username': 'x', 'password': 'a word', 'status': 'active', 'options': {}, " + PERMISSIONS
                        + "}",
                "PUT /users/USER {'username': 'USER', 'status': 'active', 'options': {'a': 'b'}}",
                "PUT /users/USER/permissions {" + PERMISSIONS + "}",
                "PUT /users/USER/password {'current_password': 'x', 'new_password': 'y'}",
                "POST /users/USER/password/reset {'new_password': 'y'}",
                "POST /streams {'name': '', 'options': {'a': 'b'}}",
                "PUT /streams/absent {'name': 'x', 'options': {'a': 'b'}}",
                "POST STREAM/topics {'name': '', 'partitions_count': 1, " + TOPIC
                        + "'options': {'durability': 'persisted'}}",
                "PUT TOPIC {'name': 'odd', " + TOPIC + "'options': {'message_expiry': '7 days'}}",
                "POST TOPIC/partitions {'partitions_count': 0}",
                "POST TOPIC/consumer-groups {'name': ''}",
                "PUT TOPIC/consumer-offsets {'consumer_id': 1, 'consumer_kind': 'consumer', 'partition_id': 0,"
                        + " 'offset': 0}",
                "POST /snapshot {'compression': 'Stored', 'snapshot_types': ['Test']}",
                "POST TOPIC/messages {'partitioning': {'kind': 'partition_id', 'value': 'AAAAAA=='}, 'messages':"
                        + " [{'id': 1, 'payload': 'MQ==', 'user_headers': [{'key': {'kind': 'string', 'value': 'aw=='},"
                        + " 'value': {'kind': 'raw', 'value': 'dg=='}}], 'header': {'id': 2}}]}"
            })
    @Tag("long")
    void whatAMemberIsNotIsNeverAServersFault(String request) {
        String topic = root.newTopic(1);
        root.produce(topic, 0, "there");
        String[] parts = request.replace("TOPIC", topic)
                .replace("STREAM", Client.streamOf(topic))
                .replace("USER", root.newUser("null"))
                .split(" ", 3);
        String body = Client.json(parts[2]);
        JsonNode whole = JsonMapper.shared().readTree(body);
        Consumer<String> send = odd -> send(parts[0], parts[1], odd);
        for (String odd : ODD) {
            send.accept(odd);
            replaced(whole, odd, () -> send.accept(whole.toString()));
        }
        for (String broken : List.of("", " ", "{", "{\"a\":", "nul", "[1,", "\u0000", body + "x", body + body)) {
            send(parts[0], parts[1], broken).refused(400);
        }
    }

    private Reply send(String method, String path, String body) {
        Reply reply = root.send(method, path, body, "Content-Type", Client.JSON);
        assertThat(reply.status()).as("%s %s %s: %s", method, path, body, reply).isLessThan(500);
        return reply.status() < 400 ? reply : reply.refused(reply.status());
    }

    /** Replaces each member at every depth, one after the other. */
    private static void replaced(JsonNode at, String odd, Runnable send) {
        if (at instanceof ObjectNode object) {
            for (String name : List.copyOf(object.propertyNames())) {
                JsonNode former = object.get(name);
                object.putRawValue(name, new RawValue(odd));
                send.run();
                object.set(name, former);
                replaced(former, odd, send);
            }
        } else if (at instanceof ArrayNode array) {
            for (int i = 0; i < array.size(); i++) {
                JsonNode former = array.get(i);
                array.setRawValue(i, new RawValue(odd));
                send.run();
                array.set(i, former);
                replaced(former, odd, send);
            }
        }
    }

    /** Overlong forms, surrogates, half a letter, other encodings: they would be a second spelling of a name, or a guess. */
    @ParameterizedTest
    @ValueSource(strings = {"c0af", "c080", "eda080", "ff", "c3", "f0808080", "f5808080", "e282", "fffe7b00", "00227b"})
    void whatIsNotUtf8IsRefusedInABody(String hex) {
        String odd = new String(HexFormat.of().parseHex(hex), StandardCharsets.ISO_8859_1);
        for (byte[] body : new byte[][] {
            ("{\"name\":\"a" + odd + "\"}").getBytes(StandardCharsets.ISO_8859_1),
            "{\"name\":\"u16\"}".getBytes(StandardCharsets.UTF_16)
        }) {
            for (String path : List.of("/streams", root.newTopic(1) + "/messages")) {
                root.send("POST", path, body, "Content-Type", Client.JSON).refused(400);
            }
        }
    }

    @Test
    void aBodyWithoutMessagesMayHave128KibibytesAndNoMore() {
        String user = Client.json("{'username': '" + Client.USERNAME + "', 'password': 'a word'}");
        root.post("/users", user + " ".repeat((128 << 10) - user.length())).refused(400, 46, "user_already_exists");
        root.post("/users", user + " ".repeat((128 << 10) - user.length() + 1)).refused(413, 413, "payload_too_large");
    }

    @ParameterizedTest
    @ValueSource(strings = {"{}", "null"})
    void aNameOfAClientIsCutInAnError(String value) {
        String name = "x".repeat(Limits.NAME_SHOWN_CHARS);
        Reply refused = root.post(
                "/users",
                "{'username': 'odd-name', 'password': 'a word', 'options': {'" + name + "yyy': " + value + "}}");
        assertThat(refused.refused(400).text()).contains(name).doesNotContain("yyy");
    }
}
