// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_16;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.cli.terminal.Output;
import io.keptlog.http.ServerTest;
import io.keptlog.system.harness.Client;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.web.server.LocalServerPort;

/** {@code produce}, {@code tail} and {@code consume} with events. The API is the reference for splitting, keys and the printed form. */
@ServerTest
class EventCommandsTest {
    @Autowired
    private Client root;

    @LocalServerPort
    private int port;

    @TempDir
    private Path directory;

    private CommandUser user;

    @BeforeEach
    void aUser() throws IOException {
        user = CommandUser.of(root, port, directory);
    }

    private CommandRun produce(String topic, String options, byte[] input) {
        return user.run("produce " + CommandUser.names(topic) + " " + options, input);
    }

    private List<String> stored(String topic) {
        return root.get(topic + "/events?limit=1000&payload=base64")
                .at("/events")
                .valueStream()
                .map(event -> event.path("partition_id") + "/" + event.path("offset") + " " + event.path("key") + " "
                        + event.path("content_type") + " " + event.path("base64"))
                .sorted()
                .toList();
    }

    private CommandRun assertLikeTheApi(String options, String query, String type, byte[] input) {
        String byCommand = root.newTopic(3);
        String byApi = root.newTopic(3);
        CommandRun run = produce(byCommand, options, input);
        root.send("POST", byApi + "/events?" + query, input, "Content-Type", type)
                .expect(201);
        assertThat(run.exitCode()).as(run.err()).isZero();
        assertThat(stored(byCommand)).isNotEmpty().isEqualTo(stored(byApi));
        return run;
    }

    @Test
    void linesGetTheKeysAndPartitionsThatTheApiGivesThem() {
        String lines =
                "{\"c\":{\"id\":\"m\\u00fc\"}}\r\n\r\n{\"c\":{\"id\":1.50}}\n{\"x\":[{}],\"c\":{\"id\":1,\"id\":true}}\n{\"c\": {\"id\": \"b\"}}";
        for (byte[] saved : List.of(("\uFEFF" + lines).getBytes(UTF_8), lines.getBytes(UTF_16))) {
            CommandRun run = assertLikeTheApi("--key-from /c/id -o json", "key_from=/c/id", Client.NDJSON, saved);
            assertThat(run.out()).startsWith("{\"messages\":4,\"partitions\":[{");
        }
        byte[] some = "{\"id\":7}\n".getBytes(UTF_8);
        assertLikeTheApi("--key-from /id --partition 1", "key_from=/id&partition_id=1", Client.NDJSON, some);
        CommandRun keyless = produce(root.newTopic(1), "--key-from /id", "{\"id\":null}".getBytes(UTF_8));
        assertThat(keyless.exitCode()).isOne();
        assertThat(keyless.err()).contains("Line 1 of the input has no key at /id");
    }

    @Test
    void elementsKeepTheirBytesWhereverTheBuffersEnd() {
        var random = new Random(33);
        List<String> elements = new ArrayList<>();
        for (int i = 0; i < 400; i++) {
            String text = "\"" + "ü\\\"],".repeat(random.nextInt(i % 50 == 0 ? 20_000 : 100)) + "\"";
            List<String> kinds =
                    List.of(text, "-" + i + ".50e1", "null", "true", "[ " + text + ", []]", "{\"a\" :\n" + text + "}");
            elements.add(" \n".repeat(random.nextInt(2))
                    + kinds.get(random.nextInt(kinds.size()))
                    + " ".repeat(random.nextInt(2)));
        }
        byte[] array = ("[" + String.join(",", elements) + "]\n").getBytes(UTF_8);

        assertThat(assertLikeTheApi("--split array --key k", "split=array&key=k", Client.JSON, array)
                        .out())
                .startsWith("400 messages stored in");
    }

    @Test
    void inputThatDoesNotFitTheOptionsIsNamed() {
        String topic = root.newTopic(1);
        Map.of(
                        "--key-from /id|{\"id\":1}\nplain",
                        "Line 2 of the input is not JSON",
                        "--key-from /id|[{\"id\":1}]",
                        "use --split array",
                        "--key-from /id|{\"id\":{}}",
                        "a string or a number",
                        "--key-from id|{}",
                        "JSON pointer",
                        "--key-from /id|{\"id\":\"\\ud83d\"}",
                        "surrogate",
                        "--split array|[1,\n{\n}\n,]",
                        "line 4: It has a comma too many",
                        "--split array|{}",
                        "does not begin with one",
                        "--split array|[1,\n2",
                        "not valid JSON in line 2",
                        "--split array|[1][2]",
                        "more JSON after the array",
                        "--split lines --whole|a",
                        "not both")
                .forEach((given, expected) -> {
                    String[] parts = given.split("\\|", 2);
                    CommandRun run = produce(topic, parts[0], parts[1].getBytes(UTF_8));
                    assertThat(run.exitCode()).as(given).isPositive();
                    assertThat(run.err()).contains(expected);
                });
    }

    @Test
    void theAdviceOfKeyFromFitsWhatIsWrong() {
        String topic = root.newTopic(1);
        Map.of(
                        "[\n{\"id\":1}]", "--split array",
                        "{\n\"id\":1}", "--split none",
                        "{\"id\":1}\n{\"id\":", "cut off",
                        "{\"id\":\"M\u00fcller\"}", "not in UTF-8",
                        "id,name\n1,a", "does not begin with {",
                        "[INFO] started", "does not begin with {",
                        "{\"id\":1}\r{\"id\":2}\r", "CR alone. Use --split csv",
                        "{'id':1}", "double-quote")
                .forEach((input, cause) -> {
                    String error = produce(topic, "--key-from /id", input.getBytes(ISO_8859_1))
                            .err();
                    assertThat(error).contains(cause);
                    assertThat(error.replace(cause, "")).doesNotContain("--split");
                });
    }

    @Test
    void aTaskOfALibrarysQueueTakesOnlyJsonObjects() {
        String stream = root.newTopic(1).replaceFirst("/topics/.*", "");
        root.post(stream + "/queues", "{'name': 'tasks', 'tags': {'keptlog-task-payload': 'json-object'}}")
                .expect(200);
        root.post(stream + "/queues", "{'name': 'plain'}").expect(200);
        String tasks = stream + "/topics/tasks";
        String plain = stream + "/topics/plain";
        for (String payload : List.of("id,name", "{\"id\": 1", "{} {}", "[1]")) {
            byte[] input = payload.getBytes(UTF_8);
            CommandRun run = produce(tasks, "--task send", input);
            assertThat(run.exitCode()).isOne();
            assertThat(run.err()).contains("Line 1", "must be a JSON object");
            root.send("POST", tasks + "/events?task=send", payload).refused(400);
            assertThat(produce(plain, "--task send", input).exitCode()).isZero();
        }
        String schedule = "{'every': '1h', 'task': 'send', 'payload': 'id,name'}";
        root.put(tasks + "/schedules/hourly", schedule).refused(400).has("/field", "payload");
        assertThat(stored(tasks)).isEmpty();

        root.put(plain + "/schedules/hourly", schedule).expect(200, 201);
        root.put(tasks + "/schedules/hourly", schedule.replace("id,name", "{}")).expect(200, 201);
        assertThat(produce(tasks, "--task send", "\uFEFF{\"id\": 1}\r\n".getBytes(UTF_8))
                        .exitCode())
                .isZero();
        root.send("POST", tasks + "/events", "no task").expect(201);
    }

    @Test
    void aFileThatIsNotMadeOfLinesIsRefusedBeforeAnyOfItIsSent() throws IOException {
        String topic = root.newTopic(1);
        Path file = directory.resolve("orders");
        for (var input : Map.of(
                        "id,note\n".repeat(200_000) + "1,\"two\nlines\"\n",
                        "line 200001",
                        "[\n  {\"id\": 1}\n]\n",
                        "--split array",
                        "one\rtwo\r",
                        "CR alone")
                .entrySet()) {
            CommandRun run =
                    produce(topic, Files.writeString(file, input.getKey()).toString(), new byte[0]);
            assertThat(run.exitCode()).isEqualTo(2);
            assertThat(run.err()).contains("Nothing was sent", input.getValue());
        }
        assertThat(stored(topic)).isEmpty();
        assertThat(produce(topic, "--raw", "[\n1\n]".getBytes(UTF_8)).out()).startsWith("3 messages stored");
    }

    @Test
    void aLateLineBreakInACellStopsPipedCsvButNotALog() {
        String text = "x".repeat(1_000) + "\n";
        String broken = "1,\"two\nlines\"\n";
        String topic = root.newTopic(1);
        for (String options : List.of("--partition 0", "--content-type text/csv")) {
            CommandRun csv = produce(topic, options, (("id," + text).repeat(3_000) + broken).getBytes(UTF_8));
            assertThat(csv.exitCode()).isOne();
            assertThat(csv.err()).contains("Stopped", "line 3001", "--split csv");
        }

        CommandRun log = produce(topic, "--partition 0", (text.repeat(3_000) + broken).getBytes(UTF_8));
        assertThat(log.out()).startsWith("3002 messages stored");
    }

    @Test
    void csvIsSplitByItsRecordsOnRequestAndIsOtherwiseRefused() {
        byte[] csv = "\uFEFF\"id\";note\r\n1;\"two\r\n\r\nlines\"\r\n\r\n2;5\" disk\r".getBytes(UTF_8);
        CommandRun run = assertLikeTheApi("--split csv --key k", "split=csv&key=k", "text/csv; charset=utf-8", csv);
        assertThat(run.out()).startsWith("3 messages stored in");
        assertThat(run.err()).doesNotContain("line break");

        String topic = root.newTopic(1);
        for (String options : List.of("--partition 0", "--content-type text/csv")) {
            CommandRun byDefault = produce(topic, options, csv);
            assertThat(byDefault.exitCode()).isOne();
            assertThat(byDefault.err()).contains("Nothing was sent", "line 2 of the input", "--split csv");
        }
        assertThat(stored(topic)).isEmpty();
        CommandRun byLines = produce(topic, "--split lines", csv);
        assertThat(byLines.exitCode()).isZero();
        assertThat(byLines.err()).contains("line 2 of the input", "--split csv");
        CommandRun unclosed = produce(topic, "--split csv", "a\n\"b\nc\n".getBytes(UTF_8));
        assertThat(unclosed.exitCode()).isOne();
        assertThat(unclosed.err()).contains("line 2", "never closed");
    }

    @Test
    void joinedFilesAndTsvAreSplitAsByTheApi() {
        byte[] tsv = "\uFEFF1\ta,\"b\n\uFEFF2\t5\"\n".getBytes(UTF_8);
        assertThat(assertLikeTheApi("--split csv --key k", "split=csv&key=k", "text/csv; charset=utf-8", tsv)
                        .out())
                .startsWith("2 messages");
        assertLikeTheApi("--split lines --key k", "split=lines&key=k", "text/plain; charset=utf-8", tsv);
    }

    @Test
    void aKeyIsStoredOnlyIfOneIsGiven() throws IOException {
        String topic = root.newTopic(1);
        String name = root.newUser("{'global': {'send_messages': true}}");
        Path password = Files.writeString(directory.resolve("other"), "a word");
        var sender = new CommandUser(
                root, "--url http://127.0.0.1:" + port + " --username " + name + " --password-file " + password);

        produce(topic, "--key anna", "one".getBytes(UTF_8));
        sender.run("produce " + CommandUser.names(topic) + " " + Files.writeString(directory.resolve("lines"), "two"));

        assertThat(root.get(topic + "/events")
                        .at("/events")
                        .valueStream()
                        .map(event -> event.path("key").asString("none")))
                .containsExactly("anna", "none");
    }

    @Test
    void produceSetsATimeOfDelivery() {
        String topic = root.newTopic(1);
        Instant before = Instant.now().truncatedTo(ChronoUnit.SECONDS);
        Instant tomorrow = before.plus(Duration.ofDays(1));

        produce(topic, "--deliver-at " + tomorrow.atOffset(ZoneOffset.ofHours(2)), "a\n".getBytes(UTF_8));
        produce(topic, "--deliver-after 2h", "b\n".getBytes(UTF_8));

        assertThat(root.get(topic + "/events").at("/events").findValuesAsString("deliver_at"))
                .map(Instant::parse)
                .satisfiesExactly(
                        at -> assertThat(at).isEqualTo(tomorrow),
                        after -> assertThat(after.minus(Duration.ofHours(2))).isBetween(before, Instant.now()));
        assertThat(produce(topic, "--deliver-at 2027-01-08T09:00", new byte[0]).err())
                .contains("with a zone");
        assertThat(produce(topic, "--deliver-after 400d", "c\n".getBytes(UTF_8)).err())
                .contains("Line 1", "366 days");
    }

    @Test
    void produceSetsTheOptionsOfJobs() {
        String topic = root.newTopic(1);
        byte[] two = "a\nb\n".getBytes(UTF_8);

        produce(topic, "--unique x --expires 90s", "a\n".getBytes(UTF_8));
        produce(topic, "--replace x", "a\n".getBytes(UTF_8));
        assertThat(produce(topic, "--task part --last-task sum --expires 1h", two)
                        .out())
                .contains("2 messages stored");
        assertThat(produce(topic, "--last --unique x", two).err()).contains("Nothing was sent");
        assertThat(produce(topic, "--unique x --replace x", two).err()).contains("Nothing was sent");
        assertThat(produce(topic, "--expires 0", two).err()).contains("more than 0");
        assertThat(produce(topic, "--last", new byte[0]).err()).contains("at least its last job");
        assertThat(produce(topic, "--last", "a\n".repeat(10_002).getBytes(UTF_8))
                        .err())
                .contains("Line 10002", "Stored: 0");

        assertThat(root.get(topic + "/events")
                        .at("/events")
                        .valueStream()
                        .map(event -> (event.path("job_options")
                                        + event.at("/headers/keptlog-task").asString(""))
                                .replace('"', '\'')))
                .containsExactly(
                        "{'expires':'90s','unique':'x'}",
                        "{'replace':'x'}",
                        "{'expires':'1h'}part",
                        "{'batch_jobs':1}sum");
    }

    @Test
    void tailAndConsumePrintEventsAsTheApiDoes() {
        String topic = root.newTopic(1);
        for (String json : List.of(
                "{\"n\":\r\n 0.10000000000000000000001}",
                "\uFEFF7",
                "{broken",
                "",
                "\"\\ud800\"",
                "[".repeat(101) + "]".repeat(101))) {
            root.send("POST", topic + "/events?key=k", json, "Content-Type", Client.JSON, "Keptlog-Header-A", "b")
                    .expect(201);
        }
        root.send("POST", topic + "/events", new byte[] {-1, 0}).expect(201);
        produce(topic, "--split lines -H a=1", "42\n{}\n".getBytes(UTF_8));

        for (String command : List.of("tail %s --no-follow -o events", "consume %s --consumer c -o events")) {
            String printed =
                    user.run(command.replace("%s", CommandUser.names(topic))).out();
            assertThat(printed).contains("0.10000000000000000000001", "\"text\":\"42\"", "\"data\":{}");
            assertThat(printed.lines().map(Output.JSON::readTree))
                    .containsExactlyElementsOf(root.get(topic + "/events").at("/events"));
        }
    }
}
