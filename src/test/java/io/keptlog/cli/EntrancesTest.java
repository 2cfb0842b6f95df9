// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.base.CaseFormat;
import io.keptlog.domain.catalog.InboxEntry;
import io.keptlog.http.ServerTest;
import io.keptlog.service.catalog.CatalogService;
import io.keptlog.service.catalog.TopicOption.OptionSpec;
import io.keptlog.service.groups.GroupOption;
import io.keptlog.service.sqs.QueueAttribute;
import io.keptlog.service.sqs.QueueLifecycle;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.Reply;
import io.keptlog.system.harness.SqsClient;
import java.io.IOException;
import java.lang.reflect.RecordComponent;
import java.nio.file.Path;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.function.BiFunction;
import java.util.function.Function;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.web.server.LocalServerPort;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;
import tools.jackson.databind.node.ObjectNode;

/** Takes each option through the API, the commands, a definitions file and SQS, and requires the same state, warnings and refusals. */
@ServerTest
@Tag("long")
class EntrancesTest {
    /** Each has a value that is accepted and one that is refused, and those that get a warning or are spelled oddly. */
    private static final Map<String, List<String>> OF_TOPICS = table("""
            compression_algorithm gzip zip
            message_expiry 7d 0 6M 500ms soon
            max_topic_size 2GiB 1KiB
            segment_size 1MiB 1000
            durability Persisted safe
            consumer_offset_durability persisted safe
            messages_required_to_save 5 0
            size_of_messages_required_to_save 4KiB 2GiB
            preallocate_segments False maybe
            partition_resize_policy Fixed frozen
            replication_factor 1 2
            idempotency_window 5m 1209600 604800
            stored_compression lz4 rar
            """);

    private static final Map<String, List<String>> OF_GROUPS = table("""
            order none random
            start 2020-01-01T00:00:00Z tomorrow
            lease 45s 2h 45
            backoff 10m 31d
            backoff_max 1h 1
            max_deliveries 3 0 -1
            dead_letter_topic dead dead.fifo none
            dead_letter_queue dead dead.fifo gone
            on_dead_letter Skip drop
            delay 1m 31d
            paused on 2
            pause_after 5 1.5
            queue of-a-group a.b
            rate_limit 0.5/s 10/M
            max_in_flight 2 many
            max_in_flight_per_key 1 -1
            rate_limit_per_key 10/min 1/2h
            fair no maybe
            result_expiry 2h 0s 366d
            """);

    private static final Map<String, List<String>> OF_QUEUES = table("""
            VisibilityTimeout 45 43201
            MessageRetentionPeriod 604800
            DelaySeconds 5 -1
            MaximumMessageSize 2048 1
            ReceiveMessageWaitTimeSeconds 5 21
            RedrivePolicy dead gone
            RedriveAllowPolicy {"redrivePermission":"denyAll"} {}
            ContentBasedDeduplication yes maybe
            DeduplicationScope messageGroup all
            FifoThroughputLimit perMessageGroupId none
            Policy {}
            KmsMasterKeyId key
            KmsDataKeyReusePeriodSeconds 300
            SqsManagedSseEnabled false true
            """);

    private static final Map<String, List<String>> OF_INBOXES = table("""
            key_from /customer customer
            id_from X-Delivery a:b
            keep_headers X-Event Cookie
            split csv words
            """);

    private static final Pattern REASON = Pattern.compile("reason=\"(.*)\"");

    private enum Entrance {
        API,
        COMMAND,
        FILE
    }

    /** @param refusal empty if the change was made */
    private record Answer(String refusal, List<String> warnings) {}

    @Autowired
    private Client root;

    @LocalServerPort
    private int port;

    private final Map<Entrance, String> streams = new EnumMap<>(Entrance.class);
    private CommandUser commands;
    private int names;

    private static Map<String, List<String>> table(String text) {
        return text.lines()
                .map(line -> List.of(line.split(" ")))
                .collect(Collectors.toMap(List::getFirst, words -> words.subList(1, words.size())));
    }

    private static List<String> values(Map<String, List<String>> table, String key) {
        assertThat(table).as("the values of this test").containsKey(key);
        return table.get(key);
    }

    @BeforeEach
    void createAStreamForEachEntrance(@TempDir Path directory) throws IOException {
        commands = CommandUser.of(root, port, directory);
        for (Entrance entrance : Entrance.values()) {
            String stream = Client.freshName("entrance");
            streams.put(entrance, stream);
            assertThat(file(stream, "{topics: {t: }, queues: {dead: , dead.fifo: }}", Map.of()).refusal)
                    .isEmpty();
        }
    }

    @AfterEach
    void deleteThem() {
        streams.values().forEach(stream -> root.delete("/streams/" + stream).expect(204));
    }

    @Test
    void theOptionsOfTopics() {
        for (OptionSpec option : OptionSpec.TOPIC) {
            for (String value : values(OF_TOPICS, option.key())) {
                String name = "t" + names++;
                Map<String, String> options = Map.of(option.key(), value);
                // Iggy's route has other defaults than our own entrances.
                var synced =
                        new HashMap<>(Map.of("durability", "persisted", "consumer_offset_durability", "persisted"));
                synced.putAll(options);
                compare(
                        "/topics/" + name,
                        options,
                        stream -> api("POST", stream, "/topics", Map.of("name", name, "options", synced)),
                        "topic create %s " + name,
                        "{topics: {" + name + ": {options: %s}}}");
                if (option.updatable()) {
                    compare(
                            "/topics/t",
                            options,
                            stream -> api("PUT", stream, "/topics/t", Map.of("options", options)),
                            "topic update %s t",
                            "{topics: {t: {options: %s}}}");
                }
            }
        }
    }

    @Test
    void theOptionsOfGroups() {
        String groups = "/topics/t/consumer-groups";
        for (String key : GroupOption.KEYS) {
            for (String value : values(OF_GROUPS, key)) {
                String name = "g" + names++;
                String file = "{topics: {t: {groups: {" + name + ": %s}}}}";
                Map<String, String> options = Map.of(key, value);
                compare(
                        groups + "/" + name,
                        options,
                        stream -> api("POST", stream, groups, Map.of("name", name, "options", options)),
                        "group create %s t " + name,
                        file);
                for (String stream : streams.values()) {
                    root.delete("/streams/" + stream + groups + "/" + name);
                    api("POST", stream, groups, Map.of("name", name));
                }
                // A file never moves a group.
                if (!key.equals(GroupOption.START.key())) {
                    compare(
                            groups + "/" + name,
                            options,
                            stream -> api("PUT", stream, groups + "/" + name, Map.of("options", options)),
                            "group update %s t " + name,
                            file);
                }
            }
        }
    }

    @Test
    void theOptionsOfQueues() {
        for (String key : QueueLifecycle.OPTION_KEYS) {
            for (String value : values(OF_GROUPS, key)) {
                String name = "q" + names++;
                Map<String, String> options = Map.of(key, value);
                compare(
                        "/queues/" + name,
                        options,
                        stream -> api("POST", stream, "/queues", Map.of("name", name, "options", options)),
                        "queue create %s " + name,
                        "{queues: {" + name + ": %s}}");
            }
        }
    }

    @Test
    void theSettingsOfInboxes() {
        for (RecordComponent setting : InboxEntry.Settings.class.getRecordComponents()) {
            String key = CaseFormat.LOWER_CAMEL.to(CaseFormat.LOWER_UNDERSCORE, setting.getName());
            for (String value : values(OF_INBOXES, key)) {
                String name = "i" + names++;
                requireSame(key + "=" + value, "/topics/t/inboxes", (entrance, stream) -> switch (entrance) {
                    case API -> api("POST", stream, "/topics/t/inboxes", Map.of("name", name, key, value));
                    case COMMAND ->
                        command("inbox create %s t %s --%s %s".formatted(stream, name, key.replace('_', '-'), value));
                    case FILE ->
                        file(
                                stream,
                                "{topics: {t: {inboxes: {" + name + ": %s}}}}",
                                Map.of(key, value, "secret", "kpin_${SECRET}"));
                });
            }
        }
    }

    /** One node refuses them all. */
    @Test
    void theOptionsOfStreams() {
        for (String key : CatalogService.STREAM_OPTION_KEYS) {
            Map<String, String> options = Map.of(key, "1");
            compare(
                    "",
                    options,
                    stream -> api("POST", "", "", Map.of("name", "new", "options", options)),
                    "stream create %s-new",
                    "{options: %s}");
        }
    }

    @Test
    void onlyIggysRoutesTakeANameOfDigitsOrAnExpiryWithoutAUnit() {
        String stream = streams.get(Entrance.API);
        for (String file : List.of("{topics: {2026: }}", "{topics: {t: {groups: {7: }}}}")) {
            assertThat(file(stream, file, Map.of()).refusal).contains("as an ID");
        }
        assertThat(file("2026", "{}", Map.of()).refusal).contains("as an ID");
        Map<String, String> week = Map.of("message_expiry", "604800");
        for (String topic : List.of("t", "new")) {
            assertThat(file(stream, "{topics: {" + topic + ": {options: %s}}}", week).refusal)
                    .contains("604800s for seconds");
        }
        assertThat(api("POST", stream, "/topics", Map.of("name", "2026", "options", week)).warnings)
                .hasSize(2);
        assertThat(file(stream, "{topics: {2026: }, queues: {5: }}", Map.of()).refusal)
                .as("an existing topic, and a queue, whose name no path reads as an ID")
                .isEmpty();
    }

    @Test
    void aNumberThatIsAlsoANameIsRefused() {
        String stream = streams.get(Entrance.API);
        String topics = "/streams/" + stream + "/topics/";
        root.post(topics + "t/consumer-groups", "{'name': '1'}").expect(200);
        root.post(topics + "t/consumer-groups", "{'name': 'other'}").expect(200);
        assertThat(command("group show " + stream + " t 1").refusal).contains("also the name of a group", "write 00");

        api("POST", stream, "/topics", Map.of("name", "1"));
        assertThat(root.send("POST", topics + "1/events", "x").refused(400).text("/reason"))
                .contains("also the name of a topic", "write 03");
        assertThat(command("tail " + stream + " 1 --no-follow").refusal).contains("also the name of a topic");
        assertThat(List.of(
                        root.get(topics + "1/events"),
                        root.post(topics + "1/read-links", "{}"),
                        root.post(topics + "1/inboxes", "{'name': 'hook'}"),
                        root.put(topics + "1/schedules/a", "{'cron': '@yearly', 'payload': 'x'}")))
                .allSatisfy(
                        reply -> assertThat(reply.refused(400).text("/reason")).contains("write 03"));
        root.send("POST", topics + "03/events", "x").expect(201).has("/confirmations/0/topic_id", 3);
        root.send("POST", topics + "01/events", "x").expect(201).has("/confirmations/0/topic_id", 1);
        root.get(topics + "1").expect(200).has("/id", 1).has("/messages_count", 1);
    }

    @Test
    void theAttributesOfSqs() {
        String server = "http://127.0.0.1:" + port;
        SqsClient direct = SqsClient.of(server, root, streams.get(Entrance.API)).at(server);
        SqsClient declared =
                SqsClient.of(server, root, streams.get(Entrance.FILE)).at(server);
        for (QueueAttribute attribute : QueueAttribute.values()) {
            String key = attribute.wireName();
            if (attribute == QueueAttribute.FIFO_QUEUE || !OF_QUEUES.containsKey(key)) {
                assertThat(direct.create("other", "'" + key + "': '1'")
                                .expect(400)
                                .text())
                        .containsAnyOf("can only be read", "only for FIFO");
                continue;
            }
            for (String value : OF_QUEUES.get(key)) {
                boolean fifo = key.matches("Content.*|Dedup.*|Fifo.*");
                String name = "q" + names++ + (fifo ? ".fifo" : "");
                var attributes = new HashMap<>(Map.of(
                        key,
                        attribute == QueueAttribute.REDRIVE_POLICY
                                ? Client.json("{'deadLetterTargetArn':'%s','maxReceiveCount':3}", direct.arn(value))
                                : value));
                if (fifo) {
                    attributes.put("FifoQueue", "true");
                }
                Reply reply =
                        direct.post("/", "CreateQueue", json(Map.of("QueueName", name, "Attributes", attributes)));
                Answer answer = declare(attribute, name, value);
                assertThat(answer.refusal.isEmpty())
                        .as("%s=%s: %s, %s", key, value, answer, reply)
                        .isEqualTo(reply.status() == 200);
                assertThat(answer.warnings).isEmpty();
                if (reply.status() == 200) {
                    assertThat(attributes(declared, name)).isEqualTo(attributes(direct, name));
                    assertThat(state(Entrance.FILE, "/queues/" + name))
                            .isEqualTo(state(Entrance.API, "/queues/" + name));
                } else if (attribute != QueueAttribute.VISIBILITY_TIMEOUT) {
                    assertThat(answer.refusal).endsWith(reply.text("/message"));
                }
            }
        }
    }

    /** A file has an option for some attributes. */
    private Answer declare(QueueAttribute attribute, String name, String value) {
        String stream = streams.get(Entrance.FILE);
        String queue = "{queues: {" + name + ": %s}}";
        return switch (attribute) {
            case VISIBILITY_TIMEOUT -> file(stream, queue, Map.of("lease", value + "s"));
            case REDRIVE_POLICY -> file(stream, queue, Map.of("dead_letter_queue", value, "max_deliveries", "3"));
            case MESSAGE_RETENTION_PERIOD ->
                file(
                        stream,
                        "{queues: {" + name + ": }, topics: {" + name + ": {options: %s}}}",
                        Map.of("message_expiry", value + "s"));
            default -> file(stream, queue, Map.of("attributes", Map.of(attribute.wireName(), value)));
        };
    }

    private static String attributes(SqsClient sqs, String queue) {
        var all = (ObjectNode) sqs.on(queue, "GetQueueAttributes", "'AttributeNames': ['All']")
                .expect(200)
                .at("/Attributes");
        return all.remove(List.of("CreatedTimestamp", "LastModifiedTimestamp"))
                .toString()
                .replace(sqs.account(), "");
    }

    private void compare(
            String path, Map<String, String> options, Function<String, Answer> api, String command, String file) {
        String flags =
                options.entrySet().stream().map(option -> " -c " + option).collect(Collectors.joining());
        requireSame(command + flags, path, (entrance, stream) -> switch (entrance) {
            case API -> api.apply(stream);
            case COMMAND -> command(command.formatted(stream) + flags);
            case FILE -> file(stream, file, options);
        });
    }

    /** The commands and a file add the place to each of the API's sentences. */
    private void requireSame(String what, String path, BiFunction<Entrance, String, Answer> change) {
        Answer expected = change.apply(Entrance.API, streams.get(Entrance.API));
        Object state = state(Entrance.API, path);
        for (Entrance entrance : List.of(Entrance.COMMAND, Entrance.FILE)) {
            Answer answer = change.apply(entrance, streams.get(entrance));
            String description = entrance + ", " + what + ": " + answer + " and not " + expected;
            assertThat(answer.refusal.isEmpty()).as(description).isEqualTo(expected.refusal.isEmpty());
            assertThat(answer.refusal).as(description).contains(expected.refusal);
            assertThat(answer.warnings)
                    .as(description)
                    .zipSatisfy(
                            expected.warnings, (told, text) -> assertThat(told).contains(text));
            assertThat(state(entrance, path)).as(description).isEqualTo(state);
        }
    }

    /** The values of all options and settings below the path. */
    private Object state(Entrance entrance, String path) {
        Reply reply = root.get("/streams/" + streams.get(entrance) + path);
        return Stream.of("value", "dead_letter_queue", "key_from", "id_from", "keep_headers", "split", "code")
                .map(member -> reply.json().findValues(member))
                .toList();
    }

    private Answer api(String method, String stream, String path, Object body) {
        Reply reply = root.send(
                method,
                "/streams" + (stream.isEmpty() ? "" : "/" + stream) + path,
                json(body),
                "Content-Type",
                Client.JSON);
        return new Answer(
                reply.status() < 300 ? "" : reply.expect(400).text("/reason"),
                reply.headers().allValues("Keptlog-Warning").stream()
                        .map(header -> REASON.matcher(header)
                                .results()
                                .findFirst()
                                .orElseThrow()
                                .group(1))
                        .toList());
    }

    private Answer command(String command) {
        CommandRun run = commands.run(command);
        return run.exitCode() == 0
                ? new Answer(
                        "",
                        run.err()
                                .lines()
                                .filter(line -> line.startsWith("Warning"))
                                .toList())
                : new Answer(run.err(), List.of());
    }

    private Answer file(String stream, String entry, Map<String, ?> options) {
        // Each case is a file of its own, so that it drops nothing from the case before it.
        String text = "name: " + Client.freshName("case") + "\nstreams: {" + stream + ": "
                + entry.replace("%s", json(options)) + "}";
        Map<String, String> variables = Map.of("SECRET", UUID.randomUUID().toString());
        Reply reply = root.send(
                "POST",
                "/definitions",
                json(Map.of("text", text, "variables", variables)),
                "Content-Type",
                Client.JSON);
        return new Answer(
                reply.status() == 200 ? "" : reply.expect(400).text("/reason"),
                reply.json()
                        .path("warnings")
                        .valueStream()
                        .map(JsonNode::asString)
                        .toList());
    }

    private static String json(Object value) {
        return JsonMapper.shared().writeValueAsString(value);
    }
}
