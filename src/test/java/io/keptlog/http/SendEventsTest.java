// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http;

import static java.nio.charset.StandardCharsets.UTF_16;
import static java.nio.charset.StandardCharsets.UTF_16LE;
import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.Reply;
import java.util.Collections;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

class SendEventsTest extends EventsFixture {
    private static final String FORM = "application/x-www-form-urlencoded";

    @Test
    void anyBodyIsOneEventWithItsType() {
        send("", Client.JSON, "{\n \"n\": 12345678901234567890.10\n}")
                .expect(201)
                .has("/confirmations/0/base_offset", 0);
        send("?key=a+b", FORM, "split=lines&key=%zz").expect(201);
        send("", "", "").expect(201);
        send("", "not a type", new byte[] {-1, 0}).expect(201);
        send("", Client.JSON, "{cut").expect(201);
        send("?split=none", Client.NDJSON, "1\n\"2\"\t\u0001\\\n").expect(201);

        Reply page = read("");
        assertThat(page.text()).contains("\"data\":{ \"n\": 12345678901234567890.10}");
        assertThat(each(page, "content_type"))
                .containsExactly(
                        "'application/json'",
                        "'" + FORM + "'",
                        "",
                        "'not a type'",
                        "'application/json'",
                        "'application/x-ndjson'");
        page.has("/events/1/text", "split=lines&key=%zz")
                .has("/events/1/key", "a b")
                .has("/events/2/text", "")
                .has("/events/3/base64", "/wA=")
                .has("/events/4/text", "{cut")
                .has("/events/5/text", "1\n\"2\"\t\u0001\\\n");
        assertThat(page.text("/events/0/time")).matches("\\d{4}-\\d\\d-\\d\\dT\\d\\d:\\d\\d:\\d\\d\\.\\d{3}Z");
        assertThat(root.poll(topic, "kind=first").payloads())
                .hasSize(6)
                .startsWith("{\n \"n\": 12345678901234567890.10\n}");
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "application/x-ndjson",
                "application/ndjson",
                "Application/JSONL; charset=utf-8",
                "application/jsonlines"
            })
    void linesOfJsonAreDataIfTheyAreValid(String type) {
        send("", type, "\uFEFF{\"a\":1}\r\n\r\n\n42\nplain").expect(201).has("/stored_lines", 3);
        Reply page = read("");
        assertThat(each(page, "data")).containsExactly("{'a':1}", "42", "");
        page.has("/events/2/text", "plain");
    }

    @Test
    void linesOfTextStayText() {
        send("?split=lines", "text/plain", "42\n{}\n").expect(201);
        send("?split=lines", FORM, "42\n{}\n").expect(201);
        assertThat(each(read(""), "text")).containsExactly("'42'", "'{}'", "'42'", "");
    }

    @Test
    void otherEncodingsBecomeUtf8() {
        send("?split=lines", "text/plain", "\uFEFFä\r\n\u010A😀\r\n".getBytes(UTF_16LE))
                .expect(201);
        send("?split=lines", "text/plain; charset=UTF-16LE", "bä\n".getBytes(UTF_16LE))
                .expect(201);
        send("?split=array", Client.JSON, "[\"ö\"]".getBytes(UTF_16)).expect(201);
        assertThat(payloads()).containsExactly("ä", "\u010A😀", "bä", "\"ö\"");
        read("").has("/events/2/content_type", "text/plain; charset=utf-8");
        assertThat(send("?split=lines", "text/plain", new byte[] {-1, -2, 'a'})
                        .refused(400)
                        .text())
                .contains("UTF-16");
        send("?split=lines", "text/plain; charset=klingon", "a").refused(415);
    }

    @Test
    void elementsOfAnArrayKeepTheirBytes() {
        send("?split=array", "", "[ {\"a\" : 1.0e1},\n\"\\u00e4\\ud800\",null ]")
                .expect(201);
        send("", "application/cloudevents-batch+json", "[{}]").expect(201);
        assertThat(send("?split=array", "", "[]").expect(201).at("/confirmations"))
                .isEmpty();
        assertThat(payloads()).containsExactly("{\"a\" : 1.0e1}", "\"\\u00e4\\ud800\"", "null", "{}");
        read("").has("/events/3/content_type", "application/cloudevents+json");
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "'text':'a\\ud83d'",
                "'data':1,'key':'\\udc00'",
                "'data':1,'content_type':'\\ud83dx'",
                "'data':1,'headers':{'\\ud83d':'b'}",
                "'data':1,'headers':{'a':'\\ud83d'}",
                "'data':1,'other_headers':[{'name':'a','value':'\\ud83d'}]"
            })
    void halfOfASurrogatePairIsRefusedWhereItWouldBeReplaced(String members) {
        String type = "application/vnd.keptlog.events+json";
        String body = "{'events':[{'data':'\\ud83d','key':'\\ufffd'},{%s}]}".replace('\'', '"');
        assertThat(send("", type, body.replace("%s", members.replace('\'', '"')))
                        .refused(400)
                        .text())
                .contains("events[1]", "surrogate");
        send("", type, body.replace("%s", "\"text\":\"\\ud83d\\ude00\"")).expect(201);
        assertThat(payloads()).containsExactly("\"\\ud83d\"", "😀");
    }

    @Test
    void aKeyWithHalfOfASurrogatePairIsRefused() {
        for (String type : List.of(Client.JSON, Client.NDJSON)) {
            assertThat(send("?key_from=/k", type, "{\"k\":\"a\\ud83d\"}")
                            .refused(400)
                            .text())
                    .contains("key_from", "surrogate");
        }
        send("?key_from=/k", Client.JSON, "{\"other\":\"\\ud83d\",\"k\":\"a\"}").expect(201);
        assertThat(each(read(""), "key")).containsExactly("'a'");
    }

    @ParameterizedTest
    @CsvSource({
        "1f8b0800, gzip",
        "28b52ffd04, zstd",
        "fffe6100, UTF-16",
        "0000feff, UTF-32",
        "61006200, byte order mark",
        "e4, ",
        "efbbbf61, "
    })
    void linesAtIggysDoorThatAreNotTextAreRefusedUnlessTheRequestAsksForThem(String hex, String found) {
        byte[] body = HexFormat.of().parseHex(hex);
        Reply reply = root.send("POST", topic + "/messages", body, "Content-Type", Client.NDJSON);
        if (found == null) {
            reply.expect(201);
        } else {
            assertThat(reply.refused(400).has("/stored_lines", 0).text("/reason"))
                    .contains(found, "split=lines");
        }
        Reply raw = root.send("POST", topic + "/messages?split=lines", body, "Content-Type", Client.NDJSON);
        assertThat(raw.expect(201).has("/stored_lines", 1).header("Keptlog-Warning"))
                .isEmpty();
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "{\n  'a': 1\n}\n",
                "\uFEFF[\r\n  {'a': 1},\r\n  {'a': 2}\r\n]",
                "[{'a': 1},\n {'a': 2}]",
                "{'a': [\n1]}",
                "{'a': 1}\r{'a': 2}\r",
                "one\rtwo"
            })
    void aBodyThatIsNotMadeOfLinesIsRefusedOnBothRoutes(String body) {
        for (String route : List.of("/events", "/messages")) {
            Reply reply = root.send("POST", topic + route, Client.json(body), "Content-Type", Client.NDJSON);
            assertThat(reply.refused(400).text("/reason")).contains(body.contains("\n") ? "JSON" : "CR alone");
        }
        assertThat(payloads()).isEmpty();
    }

    @Test
    void blankLinesAreDroppedBetweenJsonButNotInText() {
        assertThat(send("", Client.NDJSON, "{}\n \t\r\n[]\n  ")
                        .expect(201)
                        .headers()
                        .allValues("Keptlog-Warning"))
                .isEmpty();
        send("?split=lines", "text/plain", "a\n \n").expect(201);
        assertThat(payloads()).containsExactly("{}", "[]", "a", " ");
    }

    @Test
    void linesOfTextAreStoredWhole() {
        String log = "{}\n\n[INFO] {\n1%\r9%\ndone\r";
        assertThat(send("", Client.NDJSON, log).expect(201).header("Keptlog-Warning"))
                .contains("not_json", "3 of 4", "line 3");
        assertThat(payloads()).containsExactly("{}", "[INFO] {", "1%\r9%", "done\r");
        for (String body : List.of(log, "[INFO] {\n", "1%\r9%\n", "done\r")) {
            root.send("POST", topic + "/messages", body, "Content-Type", Client.NDJSON)
                    .expect(201);
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"{'k': 1}\n{'other': 1}", "{'k': 1}\n{'k': null}", "{'k': 1}\ntext"})
    void anEventWithoutTheKeyThatKeyFromNamesIsRefused(String lines) {
        Reply reply = send("?key_from=/k", Client.NDJSON, Client.json(lines));
        assertThat(reply.refused(400).has("/field", "key_from").text("/reason")).contains("lines[1]");
        assertThat(payloads()).isEmpty();
    }

    @Test
    void eachEventGoesWhereItsKeyGoesAsAMessage() {
        topic = root.newTopic(4);
        String lines = IntStream.range(0, 2_500)
                .mapToObj(i -> "{\"n\":" + i + ",\"c\":[{\"a/b\":" + i % 9 + "}]}\n")
                .collect(Collectors.joining());
        Reply stored = send("?key_from=/c/0/a~1b", Client.NDJSON, lines).expect(201);
        assertThat(stored.at("/confirmations")
                        .valueStream()
                        .mapToLong(c -> c.path("end_offset").asLong()
                                - c.path("base_offset").asLong())
                        .sum())
                .isEqualTo(2_500);

        Map<String, List<JsonNode>> byKey = read("?limit=5000")
                .at("/events")
                .valueStream()
                .collect(Collectors.groupingBy(event -> event.path("key").asString("")));
        assertThat(byKey).hasSize(9).allSatisfy((key, events) -> {
            long partition = root.send(
                            "POST", topic + "/messages", "m", "Content-Type", Client.BYTES, "Keptlog-Key", key)
                    .number("/confirmations/0/partition_id");
            assertThat(events).allMatch(event -> event.path("partition_id").asLong() == partition);
            assertThat(events.stream().map(event -> event.at("/data/n").asInt()).toList())
                    .isSorted();
        });
    }

    @Test
    void headersAreKeptAsAskedAndShownThroughBothDoors() {
        String longValue = "v".repeat(8_192);
        send(
                        "?keep_headers=X-Sig,%20x-absent",
                        "text/plain",
                        "a",
                        "X-Sig",
                        longValue,
                        "traceparent",
                        "00-1",
                        "Ce-Id",
                        "1",
                        "Ce-Id",
                        "2",
                        "Keptlog-Header-Region",
                        "",
                        "X-Other",
                        "no",
                        "Cookie",
                        "no",
                        "Keptlog-Message-Id",
                        "42")
                .expect(201);
        root.messages(
                        topic,
                        "{'payload': 'Yg==', 'user_headers': [{'key': {'kind': 'string', 'value': 'bg=='}, 'value': {'kind': 'uint8', 'value': 'Bw=='}}]}")
                .expect(201);

        Reply page = read("").has("/events/0/id", "42").has("/events/1/headers/n", "7");
        assertThat(page.at("/events/0/headers"))
                .isEqualTo(JsonMapper.shared()
                        .valueToTree(Map.of("x-sig", longValue, "traceparent", "00-1", "ce-id", "1, 2", "region", "")));
        assertThat(root.poll(topic, "kind=first")
                        .at("/messages/0/user_headers")
                        .valueStream()
                        .map(header -> header.at("/key/value").asString()))
                .containsExactlyInAnyOrder(Client.base64("traceparent"), Client.base64("ce-id"));
    }

    @Test
    void whatWasReadCanBeSentAgain() {
        String events = """
                {'events': [{'id': '7', 'key': {'base64': '/w=='}, 'headers': {'a': {'base64': '/g=='}, 'b': 'ä'}, 'data': {'n': 1.10},
                             'other_headers': [{'name': 'b', 'value': '2'}, {'name': {'base64': '/Q=='}, 'value': ''}]},
                            {'key': '', 'content_type': 'text/csv', 'text': 'a,b'}, {'base64': '/w=='}, {'data': null}]}""";
        send("", ENVELOPE, Client.json(events)).expect(201);
        Reply first = read("").has("/events/0/key/base64", "/w==")
                .has("/events/0/other_headers/0/value", "2")
                .has("/events/1/key", "");
        List<String> payloads = payloads();

        topic = root.newTopic(1);
        send("", ENVELOPE, first.body()).expect(201);
        assertThat(payloads()).isEqualTo(payloads).startsWith("{\"n\": 1.10}");
        for (String member : List.of("id", "key", "content_type", "headers", "other_headers")) {
            assertThat(each(read(""), member)).isEqualTo(each(first, member));
        }
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
            ?splitt=lines            |                      | a                                        | splitt
            ?token=x                 |                      | a                                        | token
            ?split=words             |                      | a                                        | split
            ?split=array             |                      | {}                                       | JSON array
            ?split=array             |                      | [1,2                                     | ends unexpectedly
            ?split=array             |                      | [1] x                                    | byte 4
            ?key_from=id             |                      | {}                                       | JSON pointer
            ?key_from=/a             |                      | {'a':{}}                                 | not to an object
            ?key_from=/a&key=b       |                      | {}                                       | combined
            ?keep_headers=Cookie     |                      | a                                        | never stored
            ?id_from=X-Absent        |                      | a                                        | missing
            ``                       | Keptlog-Nonsense     | a                                        | keptlog-nonsense
            ``                       | Keptlog-Expected-Offset | a                                     | partition
            envelope                 |                      | {'events':[{'text':'a'},{'txt':'b'}]}    | events[1].txt
            envelope                 |                      | {'events':[{'text':'a','data':1}]}       | only one
            envelope                 |                      | {'events':[{'key':'a'}]}                 | one of data
            envelope                 |                      | {'event':[]}                             | missing
            """)
    void badInputNamesItsCauseAndStoresNothing(String query, String header, String body, String cause) {
        boolean envelope = query.equals("envelope");
        Reply refusal = send(
                envelope ? "" : query,
                envelope ? ENVELOPE : "",
                Client.json(body),
                header == null ? new String[0] : new String[] {header, "0"});
        assertThat(refusal.refused(400).text("/reason")).containsIgnoringCase(cause);
        assertThat(payloads()).isEmpty();
    }

    @Test
    void anArrayMayBeLongerThanABodyButItsElementsMayNot() {
        String element = "{\"message\":\"" + "x],\\\"".repeat(200) + "\"}";
        String array = "[" + String.join(",", Collections.nCopies(10_000, element)) + "]";
        assertThat(array.length()).isGreaterThan(10_000_000);
        send("?split=array", Client.JSON, array).expect(201).has("/confirmations/0/end_offset", 10_000);
        assertThat(root.get(topic + "/events/0/9999").text()).isEqualTo(element);
        send("?split=array", Client.JSON, "[1,\"" + "x".repeat(2_000_000) + "\"]")
                .refused(413)
                .has("/field", "events[1]");
        root.delete(topic).expect(204);
    }

    @Test
    void aMistakeAtTheEndOfAnArrayThatFitsIntoABodyStoresNothing() {
        assertThat(send("?split=array", "", "[" + "1,".repeat(5_000) + "x]")
                        .refused(400)
                        .text("/reason"))
                .contains("events[5000]", "byte 10001");
        assertThat(payloads()).isEmpty();
    }

    @Test
    void aPointerGivesEachEventItsOwnId() {
        String query = "?id_from=/id";
        send(query, Client.JSON, "{\"id\":\"a\"}").expect(201);
        send(query, Client.JSON, "{\"id\":\"a\"}").expect(200);
        send(query, Client.JSON, "{\"id\":\"a\",\"other\":1}").refused(422);
        send(query, Client.NDJSON, "{\"id\":2}\n{\"id\":\"a\"}\n{\"id\":2}")
                .expect(201)
                .has("/confirmations/0/end_offset", 2);
        send(query + "&split=array", "", "[{\"id\":3}, {\"id\":2}, {}]")
                .refused(400)
                .has("/field", "id_from")
                .has("/confirmations/0/end_offset", 3);
        send(query, "", "id=4").refused(400).has("/field", "id_from");
        assertThat(payloads()).containsExactly("{\"id\":\"a\"}", "{\"id\":2}", "{\"id\":3}");
    }

    @Test
    void jsonThatIsTooDeepIsRefusedWhereItMustBeParsedAndOtherwiseIsText() {
        String deepest = "[".repeat(100) + "]".repeat(100);
        String tooDeep = "[" + deepest + "]";
        assertThat(send("?split=array", "", "[" + tooDeep + "]").refused(400).text())
                .contains("deeper than 100");
        assertThat(send("?key_from=/a", "", tooDeep).refused(400).text()).contains("deeper than 100");
        send("?split=array", "", tooDeep).expect(201);
        send("", Client.JSON, tooDeep).expect(201);
        assertThat(each(read("").has("/events/1/text", tooDeep), "data")).containsExactly(deepest, "");
    }

    @Test
    void anErrorListsWhatWasStoredBeforeIt() {
        send("", Client.NDJSON, "a\n".repeat(1_001) + "b".repeat(2_000_001))
                .refused(413)
                .has("/field", "lines[1001]")
                .has("/stored_lines", 1_000)
                .has("/confirmations/0/end_offset", 1_000);
        assertThat(payloads()).hasSize(1_000);
    }

    @Test
    void theOptionsOfAProduceWork() {
        String[] producer = {"Keptlog-Producer-Id", "7", "Keptlog-Producer-Epoch", "0", "Keptlog-Producer-Sequence", "0"
        };
        send("?key=k&ack=replicated", Client.NDJSON, "a\nb", producer).expect(201);
        send("?key=k", Client.NDJSON, "a\nb", producer).expect(200);
        send("?partition_id=0", "", "c", "Keptlog-Expected-Offset", "1").refused(412);
        send(
                        "?key=k",
                        "",
                        "c",
                        "Keptlog-Expected-Offset",
                        "2",
                        "Keptlog-Partition",
                        "0",
                        "Keptlog-Durability",
                        "persisted")
                .expect(201)
                .has("/confirmations/0/durability", "persisted");
        send("?ack=none", "", "d").expect(202);
        send("?partition_id=1", "", "e").refused(404);
        assertThat(payloads()).containsExactly("a", "b", "c", "d");
    }

    @Test
    void aTokenIsAPasswordForAnyNameAndRightsAreThoseOfMessages() {
        String user = root.newUser("{'global': {'send_messages': true}}");
        String token = root.as(user, "a word")
                .post("/personal-access-tokens", "{'name': 'hook', 'expiry': 0}")
                .expect(200)
                .text("/token");
        Client hook = root.as("anybody", token);
        hook.send("POST", topic + "/events", "a").expect(201);
        hook.get(topic + "/events").refused(403);
        hook.get(topic + "/events/0/0").refused(403);
        root.as("anybody", token + "x").send("POST", topic + "/events", "a").refused(401);
        assertThat(root.as(null)
                        .send("POST", topic + "/events", "a")
                        .refused(401)
                        .headers()
                        .allValues("WWW-Authenticate"))
                .anyMatch(challenge -> challenge.startsWith("Basic realm="));
    }
}
