// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.regex.Pattern;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import tools.jackson.databind.JsonNode;

/** What commands send and print, against a server with prepared replies. */
class ServerCommandsTest {
    private static final String NOT_FOUND = "{\"id\":20,\"code\":\"not_found\",\"reason\":\"No such thing.\"}";
    private static final String DAMAGED = "{'code': 'partition_damaged', 'reason': 'offset 5 cannot be read'}";
    private static final String NEWEST =
            "{'current_offset': 4, 'messages': [{'header': {'offset': 4, 'timestamp': 0}, 'payload': 'cmFpbg=='}]}";
    private static final String EMPTY = "{'current_offset': 4, 'messages': []}";

    private record Reply(int status, String body) {}

    private record Run(int exitCode, String out, String err) {}

    private final Map<String, Reply> replies = new LinkedHashMap<>();
    private final List<JsonNode> sent = new CopyOnWriteArrayList<>();
    private HttpServer server;
    private Path directory;

    @BeforeEach
    void start(@TempDir Path temporary) throws IOException {
        directory = temporary;
        server = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
        server.createContext("/", this::answer);
        server.start();
        reply("/streams/shop/topics/orders$", 200, "{'partitions_count': 1}");
    }

    @AfterEach
    void stop() {
        server.stop(0);
    }

    @Test
    void tailSaysWhereAPartitionEndsWhenItStartsBeyond() throws IOException {
        reply("kind=last", 200, NEWEST);
        reply("wait=", 403, "{}");
        reply("kind=offset", 200, EMPTY);
        assertThat(run("tail shop orders --from 100 --no-follow"))
                .isEqualTo(new Run(0, "", "Partition 0 has nothing from 100 on: it ends at offset 4.\n"));
        assertThat(run("tail shop orders --from 100").err()).contains("it ends at offset 4. Waiting for");
        reply("kind=last", 200, "{'current_offset': 0, 'messages': []}");
        assertThat(run("tail shop orders --from 100 --no-follow").err()).contains("it is empty");
    }

    @Test
    void readingUpToDamageFailsAfterTheOtherPartitionsAreRead() throws IOException {
        reply("/streams/shop/topics/orders$", 200, "{'partitions_count': 2}");
        reply("kind=(last|first)", 200, NEWEST);
        reply("partition_id=0&kind=offset", 500, DAMAGED);
        reply("value=5", 200, NEWEST.replace('4', '5'));
        reply("value=6", 200, EMPTY);
        String why = "partition_damaged (500): offset 5 cannot be read\n";
        assertThat(run("tail shop orders --no-follow")).isEqualTo(new Run(1, "rain\nrain\n", why));
        assertThat(run("consume shop orders --consumer c --no-store")).isEqualTo(new Run(1, "rain\n".repeat(3), why));
    }

    @Test
    void consumeContinuesAfterAReplyWithOnlyAGap() throws IOException {
        reply("kind=first", 200, "{'messages': [], 'gap': {'from_offset': 3, 'to_offset': 4, 'reason': 'damage'}}");
        reply("value=4", 200, NEWEST);
        reply("value=5", 200, EMPTY);
        assertThat(run("consume shop orders --consumer c --no-store"))
                .isEqualTo(new Run(0, "rain\n", "Partition 0 is missing offset 3 (damage)\n"));
    }

    @Test
    void explainSaysThatNothingIsAtRiskOnlyWhenItKnows() throws IOException {
        String explained = "{'failures': [{'failure': 'power_loss', 'verdict': 'may_be_lost', 'at_risk':"
                + " {'messages': %d, 'bytes': 0}}], 'partitions': [{'state': '%s'}]}";
        reply("/durability", 200, explained.formatted(0, "open"));
        assertThat(run("explain shop orders").out()).containsPattern("power loss +nothing to lose right now");
        reply("/durability", 200, explained.formatted(3, "open"));
        assertThat(run("explain shop orders").out()).containsPattern("may be lost +3");
        reply("/durability", 200, explained.formatted(0, "unavailable"));
        assertThat(run("explain shop orders").out()).contains("may be lost");
    }

    @Test
    void produceAddsHeadersToEveryLine() throws IOException {
        reply("/messages", 201, "{'confirmations': [{'base_offset': 0, 'end_offset': 2}]}");
        String produce = "produce shop orders -H a=b=c --header d=e ";
        assertThat(run(produce + "--partition 1 " + file("rain\nsun\n")).out()).contains("offsets 0 to 1");
        String headers = "'user_headers': [{'key': %s, 'value': %s}, {'key': %s, 'value': %s}]"
                .formatted(text("YQ=="), text("Yj1j"), text("ZA=="), text("ZQ=="));
        assertThat(sent)
                .containsExactly(json("{'partitioning': {'kind': 'partition_id', 'value': 'AQAAAA=='}, 'messages': ["
                        + "{'payload': 'cmFpbg==', " + headers + "}, {'payload': 'c3Vu', " + headers + "}]}"));

        assertThat(run(produce + file("rain\n\nsun\n")).err()).contains("Stored: 1.", "Line 2 of", "is empty");
        sent.clear();
        assertThat(run(produce + "--key k "
                                + file("y".repeat(1_100_000) + "\n" + "x\n".repeat(20_000) + "z".repeat(800_000)
                                        + "\n"))
                        .out())
                .startsWith("20002 messages");
        assertThat(sent).allSatisfy(body -> {
            assertThat(body.path("partitioning")).isEqualTo(json("{'kind': 'messages_key', 'value': 'aw=='}"));
            assertThat(body.toString().length()).isLessThan(2_000_000);
        });
    }

    @Test
    void theFullFormatShowsHeaders() throws IOException {
        String headers = "'user_headers': [{'key': %s, 'value': %s}, {'key': %s, 'value': %s}], 'payload'"
                .formatted(text("YQ=="), text("Yg=="), text("bg=="), "{'kind': 'int16', 'value': '/v8='}");
        reply("/messages", 200, NEWEST.replace("'payload'", headers));
        assertThat(run("tail shop orders --count 1 --format full").out())
                .isEqualTo("0/4  1970-01-01T00:00:00Z  [a=b, n=-2]  rain\n");
    }

    @Test
    void theDownloadOfTheConsoleHasTheMembersOfTail() throws IOException {
        reply("/messages", 200, NEWEST);
        String script = Files.readString(Path.of("src/main/resources/console/assets/message.js"));
        assertThat(Pattern.compile("(?m)^    (\\w+)[:,]")
                        .matcher(script.substring(script.indexOf("function messageJson")))
                        .results()
                        .map(member -> member.group(1)))
                .containsExactlyElementsOf(
                        json(run("tail shop orders --count 1 -o json").out()).propertyNames());
    }

    @Test
    void reportsAndPermissionsShowTheNamesThatStillExist() throws IOException {
        String report = "{'id': 1, 'time': '2026-01-01T00:00:00Z', 'stream_id': 4, 'topic_id': %d, 'partition_id': 0}";
        reply("/recovery", 200, "[" + report.formatted(2) + "," + report.formatted(3) + "]");
        reply("/streams/4$", 200, "{'name': 'shop'}");
        reply("/streams/4/topics/2$", 200, "{'name': 'orders'}");
        assertThat(run("recovery list").out())
                .containsPattern("shop/orders +4/2/0")
                .containsPattern("- +4/3/0");
        reply("/users/ada", 200, "{'permissions': {'streams': {'4': {'topics': {'2': {}, '3': {}}}}}}");
        assertThat(run("user show ada").out()).contains("Stream 4 (shop):", "Topic 2 (orders):", "Topic 3:");
    }

    @Test
    void permissionsMayNameStreamsAndTopics() throws IOException {
        reply("/streams/shop$", 200, "{'id': 4}");
        reply("/streams/4/topics/orders$", 200, "{'id': 2}");
        reply("/users", 200, "{}");
        String permissions = "{'streams': {'%s': {'topics': {'%s': {'read_topic': true}, '7': {}}}, '9': {}}}";
        Path named = file(json(permissions.formatted("shop", "orders")).toString());
        run("user permissions ada " + named);
        run("user create ada --new-password-file " + named + " --permissions " + named);
        assertThat(sent).hasSize(2).allSatisfy(body -> assertThat(body.path("permissions"))
                .isEqualTo(json(permissions.formatted("4", "2"))));
        assertThat(run("user permissions ada " + file("{\"streams\": {\"shpo\": {}}}"))
                        .err())
                .contains("'shpo'");
        assertThat(run("user permissions ada " + file("{\"streams\": {\"shop\": {}, \"4\": {}}}"))
                        .err())
                .contains("more than once");
    }

    @Test
    void anEmptyPermissionFileAndContradictingLevelsAreRefusedBeforeAnythingIsSent() throws IOException {
        assertThat(run("user permissions alice " + file("")).err()).contains("must contain a JSON object");
        assertThat(run("topic create s t -c durability=persisted --durability replicated")
                        .err())
                .contains("two values");
        assertThat(sent).isEmpty();
    }

    @Test
    void aSlashBetweenStreamAndTopicIsExplained() throws IOException {
        for (String command : List.of(
                "tail shop/orders",
                "topic show shop/orders",
                "offset set shop/orders 5 --consumer c",
                "produce shop/orders lines.txt")) {
            assertThat(run(command).err()).as(command).contains("two arguments: shop orders");
        }
        assertThat(run("topic show shop absent").err()).doesNotContain("two arguments");
    }

    @Test
    void withJsonAnErrorIsOneObject() throws IOException {
        assertThat(run("topic show shop absent -o json")).isEqualTo(new Run(1, "", NOT_FOUND + "\n"));
        assertThat(run("produce shop orders --output=json " + file("x\n")))
                .isEqualTo(new Run(1, "{\"messages\":0}\n", NOT_FOUND + "\n"));
        for (String command : List.of("tail shop --format json", "topic delete shop orders -ojson")) {
            assertThat(json(run(command).err().replace("'", "")).path("code").asString())
                    .isEqualTo("invalid_arguments");
        }
        assertThat(runAlone("verify -o json --data-dir " + directory).err())
                .startsWith("{\"code\":\"command_failed\",\"reason\":\"Can't verify")
                .hasLineCount(1);
    }

    @Test
    void aTopicWithoutPartitionsPointsToTheCommandThatAddsThem() throws IOException {
        reply("/topics$", 200, "{'partitions_count': 0}");
        reply("/partitions$", 200, "{}");
        assertThat(run("topic create shop orders -p 0").err()).contains("keptlog topic add-partitions");
        assertThat(run("topic add-partitions shop orders 2").out()).startsWith("Added 2 partitions to topic");
        assertThat(sent).endsWith(json("{'partitions_count': 2}"));
    }

    /** The first pattern that is found in a request decides its reply. */
    private void reply(String pattern, int status, String body) {
        replies.put(pattern, new Reply(status, json(body).toString()));
    }

    private void answer(HttpExchange exchange) throws IOException {
        String body = new String(exchange.getRequestBody().readAllBytes(), UTF_8);
        if (body.startsWith("{")) {
            sent.add(Output.JSON.readTree(body));
        }
        Reply reply = replies.entrySet().stream()
                .filter(one -> Pattern.compile(one.getKey())
                        .matcher(exchange.getRequestURI().toString())
                        .find())
                .map(Map.Entry::getValue)
                .findFirst()
                .orElse(new Reply(404, NOT_FOUND));
        exchange.sendResponseHeaders(reply.status(), 0);
        exchange.getResponseBody().write(reply.body().getBytes(UTF_8));
        exchange.close();
    }

    private static JsonNode json(String text) {
        return Output.JSON.readTree(text.replace('\'', '"'));
    }

    private static String text(String base64) {
        return "{'kind': 'string', 'value': '" + base64 + "'}";
    }

    private Path file(String content) throws IOException {
        return Files.writeString(Files.createTempFile(directory, "file", null), content);
    }

    private Run run(String command) throws IOException {
        return runAlone(command + " --token-file " + file("token") + " --url http://127.0.0.1:"
                + server.getAddress().getPort());
    }

    private static Run runAlone(String command) {
        PrintStream outBefore = System.out;
        PrintStream errBefore = System.err;
        var out = new ByteArrayOutputStream();
        var err = new ByteArrayOutputStream();
        System.setOut(new PrintStream(out, true, UTF_8));
        System.setErr(new PrintStream(err, true, UTF_8));
        try {
            return new Run(Commands.run(command.split(" ")).orElseThrow(), out.toString(UTF_8), err.toString(UTF_8));
        } finally {
            System.setOut(outBefore);
            System.setErr(errBefore);
        }
    }
}
