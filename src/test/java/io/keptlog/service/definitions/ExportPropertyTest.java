// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.definitions;

import static java.util.Map.entry;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.collect.Sets;
import io.keptlog.Seeds;
import io.keptlog.domain.Identifier;
import io.keptlog.domain.catalog.AppliedDefinitions;
import io.keptlog.domain.catalog.CatalogChange;
import io.keptlog.domain.catalog.StreamEntry;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.http.ServerTest;
import io.keptlog.service.catalog.TopicOption.OptionSpec;
import io.keptlog.service.groups.GroupOption;
import io.keptlog.storage.Catalog;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.Reply;
import io.keptlog.system.harness.SqsClient;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.IntStream;
import org.apache.commons.codec.digest.DigestUtils;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.web.server.LocalServerPort;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;
import tools.jackson.databind.node.ObjectNode;

/**
 * Builds a stream and its users with random calls of the API and of SQS, exports them, deletes them, and applies the
 * export. Clients must then see what they saw before. {@code -Dexport.seeds} sets the number of histories.
 */
@ServerTest
@Tag("long")
class ExportPropertyTest {
    private static final List<String> TEXTS = List.of(
            "no",
            "null",
            "~",
            "1e3",
            "true",
            "<<",
            "a: b",
            "#c",
            "- d",
            "$E",
            "größe",
            "it's",
            "\"",
            "\\/",
            " g ",
            "*h",
            "x-i",
            "none",
            "😀",
            "j\u00A0k",
            "l\u2028 m",
            "[n]",
            "password",
            "o".repeat(120));

    /** These may be in a tag, but a file cannot create a name with them. */
    private static final List<String> CONTROLS =
            List.of("", "0123", "${E}", "$${F}", "a\tb", "a:\tb\n", "\n\t\n", "\r\n", "\u0085", "\u007F");

    private static final Map<String, List<String>> OF_TOPICS = new TreeMap<>(Map.ofEntries(
            entry("compression_algorithm", List.of("gzip")),
            entry("message_expiry", List.of("30d", "1500ms", "1y", "never")),
            entry("max_topic_size", List.of("2GiB", "3000000001")),
            entry("segment_size", List.of("1MiB", "1049088")),
            entry("durability", List.of("persisted")),
            entry("consumer_offset_durability", List.of("persisted")),
            entry("messages_required_to_save", List.of("1")),
            entry("size_of_messages_required_to_save", List.of("513")),
            entry("preallocate_segments", List.of("false")),
            entry("partition_resize_policy", List.of("fixed")),
            entry("replication_factor", List.of("1")),
            entry("idempotency_window", List.of("90s", "1h")),
            entry("stored_compression", List.of("zstd"))));

    private static final Map<String, List<String>> OF_GROUPS = new TreeMap<>(Map.ofEntries(
            entry("order", List.of("key", "none", "partition")),
            entry("start", List.of("first", "now", "15m")),
            entry("lease", List.of("1500ms", "1h")),
            entry("backoff", List.of("0", "10m")),
            entry("backoff_max", List.of("1h")),
            entry("max_deliveries", List.of("3", "10")),
            entry("dead_letter_topic", List.of("", "0", "1", "2", "3")),
            entry("dead_letter_queue", List.of("", "a", "c.fifo")),
            entry("on_dead_letter", List.of("skip")),
            entry("delay", List.of("1d")),
            entry("pause_after", List.of("0", "7")),
            entry("queue", List.of("", "a", "b", "c.fifo")),
            entry("rate_limit", List.of("0.3/s", "500/1h", "none")),
            entry("max_in_flight", List.of("2")),
            entry("result_expiry", List.of("1h", "7d")),
            entry("max_in_flight_per_key", List.of("3")),
            entry("rate_limit_per_key", List.of("0.3/s", "none")),
            entry("fair", List.of("true", "false"))));

    private static final List<String> QUEUES = List.of("a", "b", "no", "c.fifo", "d.fifo");

    @Autowired
    private Client root;

    @Autowired
    private Catalog catalog;

    @LocalServerPort
    private int port;

    private final String name = Client.freshName("exported");
    private final String stream = "/streams/" + name;
    private final Map<String, String> secrets = new HashMap<>();
    private Random random;
    private SqsClient sqs;

    static IntStream seeds() {
        return Seeds.range("export.seeds", 6);
    }

    @Test
    void theHistoriesKnowEveryOption() {
        assertThat(OF_TOPICS)
                .containsOnlyKeys(OptionSpec.TOPIC.stream().map(OptionSpec::key).toList());
        // An export leaves out whether a group is paused.
        assertThat(Sets.union(OF_GROUPS.keySet(), Set.of("paused")))
                .containsExactlyInAnyOrderElementsOf(GroupOption.KEYS);
    }

    @AfterEach
    void deleteAll() {
        root.delete(stream);
        root.delete("/users/" + name);
    }

    @ParameterizedTest
    @MethodSource("seeds")
    void anExportGivesTheSameServerAgain(int seed) {
        random = new Random(seed);
        root.createStream(name);
        Map<String, Object> onStream = Map.of(Integer.toString(stored().id()), Map.of("manage_stream", true));
        call(
                        "POST",
                        "/users",
                        Map.of(
                                "username",
                                name,
                                "password",
                                "a long password",
                                "permissions",
                                Map.of("global", Map.of("manage_users", true), "streams", onStream)))
                .expect(200);
        Client owner = root.as(name, "a long password");
        String server = "http://127.0.0.1:" + port;
        sqs = SqsClient.of(server, owner, stream).at(server);
        for (int step = 0; step < 60; step++) {
            step();
        }
        Map<String, Object> before = whatClientsSee();
        var exports = new ArrayList<String>();
        for (String format : List.of("yaml", "json")) {
            Reply export = owner.get("/definitions?format=" + format).expect(200);
            assertThat(export.at("/warnings").toString()).doesNotContain("refuse");
            exports.add(export.text("/text"));
            // A group without options protects its jobs once a file declares it.
            assertThat(apply(exports.getLast()).at("/changes"))
                    .as(exports.getLast())
                    .allSatisfy(change -> assertThat(change.path("details")).hasToString("[\"protects_jobs=true\"]"));
        }
        String withSecrets = "\n---\n" + secretsOfTheStream();
        AppliedDefinitions remembered = catalog.state().definitions();
        for (String export : exports) {
            deleteAll();
            // A new server does not know that these secrets were revoked.
            catalog.change(state -> new CatalogChange.DefinitionsApplied(List.of(), List.of(), List.of(), remembered));
            apply(export + withSecrets);
            assertThat(whatClientsSee()).as(export).isEqualTo(before);
        }
    }

    private StreamEntry stored() {
        return catalog.state().findStream(new Identifier.Name(name));
    }

    /** The server may refuse a step, which then changes nothing. */
    private void step() {
        List<TopicEntry> topics = List.copyOf(stored().topics().values());
        TopicEntry topic = topics.isEmpty() ? null : pick(topics);
        String path = topic == null ? "" : stream + "/topics/" + topic.id();
        String queue = pick(QUEUES);
        int kind = random.nextInt(topic == null ? 3 : 14);
        String group = topic == null || topic.groups().isEmpty()
                ? path + "/consumer-groups/0"
                : path + "/consumer-groups/" + pick(List.copyOf(topic.groups().keySet()));
        Reply reply = switch (kind) {
            case 0 ->
                call(
                        "POST",
                        stream + "/topics",
                        Map.of(
                                "name",
                                pick(TEXTS),
                                "partitions_count",
                                random.nextInt(3),
                                "options",
                                some(OF_TOPICS, 4)));
            case 1 -> call("POST", stream + "/queues", Map.of("name", queue, "options", some(OF_GROUPS, 8)));
            case 2 -> sqs.create(queue, queue.endsWith(".fifo") ? "'FifoQueue': 'true'" : "");
            case 3, 4 ->
                call("POST", path + "/consumer-groups", Map.of("name", pick(TEXTS), "options", some(OF_GROUPS, 5)));
            case 5 -> call("PUT", group, Map.of("options", some(OF_GROUPS, 5)));
            case 6 -> call("PUT", group, Map.of("reset", List.of(pick(GroupOption.KEYS))));
            case 7, 8, 9 ->
                sqs.post(
                        "/", "SetQueueAttributes", json(Map.of("QueueUrl", sqs.url(queue), "Attributes", attribute())));
            case 10 ->
                sqs.post(
                        "/",
                        "TagQueue",
                        json(Map.of(
                                "QueueUrl",
                                sqs.url(queue),
                                "Tags",
                                Map.of(pick(TEXTS) + pick(CONTROLS), pick(CONTROLS) + pick(TEXTS) + pick(CONTROLS)))));
            case 11 -> createInbox(path);
            case 12 ->
                call(
                        "PUT",
                        path,
                        random.nextBoolean() ? Map.of("name", pick(TEXTS)) : Map.of("message_expiry", "never"));
            default -> root.delete(random.nextBoolean() ? group : path);
        };
        assertThat(reply.status()).as(reply.toString()).isLessThan(500);
    }

    private Map<String, String> attribute() {
        String other = sqs.arn(pick(QUEUES));
        return pick(List.of(
                Map.of("RedrivePolicy", json(Map.of("deadLetterTargetArn", other, "maxReceiveCount", 4))),
                Map.of("RedrivePolicy", json(Map.of("deadLetterTargetArn", other))),
                Map.of(
                        "RedriveAllowPolicy",
                        json(Map.of("redrivePermission", "byQueue", "sourceQueueArns", List.of(other)))),
                Map.of("RedriveAllowPolicy", json(Map.of("redrivePermission", "denyAll"))),
                Map.of("VisibilityTimeout", "120", "MessageRetentionPeriod", "3600"),
                Map.of("DelaySeconds", "5", "MaximumMessageSize", "2048", "ReceiveMessageWaitTimeSeconds", "3"),
                Map.of(
                        "ContentBasedDeduplication",
                        "true",
                        "DeduplicationScope",
                        "messageGroup",
                        "FifoThroughputLimit",
                        "perMessageGroupId")));
    }

    private Reply createInbox(String topic) {
        Map<String, Object> body = new HashMap<>(some(
                new TreeMap<>(Map.of(
                        "key_from",
                        List.of("/a", "/${b}"),
                        "id_from",
                        List.of("/id", "X-Id"),
                        "keep_headers",
                        List.of("X-A,X-B"),
                        "split",
                        List.of("csv"))),
                2));
        body.put("name", pick(TEXTS));
        Reply reply = call("POST", topic + "/inboxes", body);
        if (reply.status() == 200) {
            String secret = reply.text("/path").replace("/inboxes/", "");
            secrets.put("S" + DigestUtils.sha256Hex(secret), secret);
        }
        return reply;
    }

    /** A document that adds them to an export. */
    private String secretsOfTheStream() {
        secrets.put("KEY", sqs.secret());
        var topics = new Tree();
        for (TopicEntry topic : stored().topics().values()) {
            var inboxes = new Tree();
            topic.inboxes()
                    .forEach((key, inbox) ->
                            inboxes.members().put(key, Map.of("secret", "${S" + inbox.sha256Hex() + "}")));
            topics.section(topic.name(), new Tree().section("inboxes", inboxes));
        }
        return json(Map.of(
                "streams", Map.of(name, Map.of("topics", topics.members())),
                "users", Map.of(name, Map.of("access_keys", Map.of(sqs.keyName(), Map.of("secret", "${KEY}"))))));
    }

    /** Asks the API and SQS, with the key and the queue URLs that the workers have. */
    private Map<String, Object> whatClientsSee() {
        var seen = new TreeMap<String, Object>();
        for (JsonNode topic : root.get(stream + "/topics").json()) {
            String path = stream + "/topics/" + topic.path("id");
            String key = topic.path("name").asString();
            seen.put(key, List.of(topic.path("partitions_count"), values(topic)));
            for (JsonNode group : root.get(path + "/consumer-groups").json()) {
                seen.put(
                        key + "/" + group.path("name"),
                        values(root.get(path + "/consumer-groups/" + group.path("id"))
                                .json()));
            }
            for (JsonNode inbox : root.get(path + "/inboxes").json()) {
                seen.put(
                        key + "/inbox/" + inbox.path("name"),
                        ((ObjectNode) inbox).remove(List.of("created_at", "created_by")));
            }
        }
        for (String queue : stored().queues().keySet()) {
            var attributes = (ObjectNode) sqs.on(queue, "GetQueueAttributes", "'AttributeNames': ['All']")
                    .expect(200)
                    .at("/Attributes");
            attributes.remove(List.of("CreatedTimestamp", "LastModifiedTimestamp"));
            JsonNode policy = attributes.remove("RedrivePolicy");
            String target = root.get(stream + "/queues/" + queue)
                    .at("/dead_letter_queue")
                    .toString();
            boolean redrives = policy != null && !target.equals("null");
            seen.put(
                    "queue " + queue,
                    List.of(
                            attributes,
                            target,
                            redrives,
                            sqs.on(queue, "ListQueueTags", "").expect(200).json()));
        }
        seen.put(
                "user",
                root.get("/users/" + name).at("/permissions").toString().replace("\"" + stored().id() + "\"", "ID"));
        return seen;
    }

    /** No file can name a dead letter topic that was deleted. */
    private static Map<String, String> values(JsonNode resource) {
        var values = new TreeMap<String, String>();
        resource.path("options")
                .forEachEntry((key, option) ->
                        values.put(key, option.path("value").asString().replace("(deleted)", "")));
        return values;
    }

    private Reply apply(String text) {
        Reply reply = call("POST", "/definitions", Map.of("text", text, "variables", secrets));
        assertThat(reply.status()).as("%s%n%s", reply, text).isEqualTo(200);
        return reply;
    }

    private Map<String, String> some(Map<String, List<String>> options, int oneIn) {
        var chosen = new TreeMap<String, String>();
        options.forEach((key, values) -> {
            if (random.nextInt(oneIn) == 0) {
                chosen.put(key, pick(values));
            }
        });
        return chosen;
    }

    private <T> T pick(List<T> all) {
        return all.get(random.nextInt(all.size()));
    }

    private Reply call(String method, String path, Object body) {
        return root.send(method, path, json(body), "Content-Type", Client.JSON);
    }

    private static String json(Object value) {
        return JsonMapper.shared().writeValueAsString(value);
    }
}
