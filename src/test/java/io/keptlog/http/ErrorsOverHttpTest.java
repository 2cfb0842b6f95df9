// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.domain.ErrorCode;
import io.keptlog.http.edge.ErrorWriter;
import io.keptlog.service.FormatGateTest;
import io.keptlog.service.users.TokenService;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.MovingKeys;
import io.keptlog.system.harness.Reply;
import io.keptlog.system.harness.WorkGroup;
import java.util.EnumMap;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.springframework.beans.factory.annotation.Autowired;

/**
 * Each error that a client can cause, caused: its status, id, code and field. {@link FaultsOverHttpTest} has those that only a fault of the
 * machine causes.
 */
@ServerTest
class ErrorsOverHttpTest {
    /** Caused in tests of their own, because they need another set-up. */
    private static final Map<ErrorCode, Class<?>> ELSEWHERE = Map.of(
            ErrorCode.TOO_MANY_IN_FLIGHT_WRITES,
            AdmissionTest.class,
            ErrorCode.TOO_MANY_REQUESTS,
            AdmissionTest.class,
            ErrorCode.TOO_MANY_LIVE_READERS,
            LiveReadingTest.class,
            ErrorCode.DEFERRED_POLL_CAPACITY_EXCEEDED,
            LiveReadingTest.class,
            ErrorCode.SERVER_BUSY,
            AdmissionTest.class,
            ErrorCode.TOO_MANY_CONSUMER_OFFSETS,
            AdmissionTest.class,
            ErrorCode.TOO_MANY_LOGIN_ATTEMPTS,
            LoginControllerTest.class,
            ErrorCode.UPGRADE_IN_PROGRESS,
            FormatGateTest.class,
            ErrorCode.SEQUENCE_NOT_COMPARED,
            RetentionOverHttpTest.class,
            ErrorCode.INTERNAL_ERROR,
            RefusalsTest.class);

    /** In the contract's list, but nothing on one node causes them. {@link RefusalsTest} shows their format. */
    private static final Map<ErrorCode, String> NEVER_ON_ONE_NODE = Map.of(
            ErrorCode.INVALID_CONFIGURATION, "stops the start",
            ErrorCode.INVALID_MESSAGE_PAYLOAD_LENGTH, "a JSON payload has no length of its own",
            ErrorCode.SEGMENT_NOT_FOUND, "segments are deleted by number, as far as there are any",
            ErrorCode.TRANSIENT_NOT_COMMITTED, "needs other nodes",
            ErrorCode.NOT_PRIMARY, "needs other nodes",
            ErrorCode.QUORUM_UNAVAILABLE, "needs other nodes",
            ErrorCode.PRECONDITION_FAILED, "Pulsar's path, which is the cluster's",
            ErrorCode.ARCHIVE_TIMEOUT, "needs an archive that hangs, as in ArchiveIT",
            ErrorCode.URI_TOO_LONG, "Tomcat answers 400",
            ErrorCode.HEADERS_TOO_LARGE, "Tomcat answers 400");

    private static final String USER = "{'username': '%s', 'password': '%s'}";
    private static final String NAME = "{'name': '%s'}";
    private static final String TOKEN = "{'name': '%s', 'expiry': %s}";

    /** One way to an error, and the field that its body names. */
    private record Way(@Nullable String field, Supplier<Reply> request) {}

    private final Map<ErrorCode, Way> ways = new EnumMap<>(ErrorCode.class);

    @Autowired
    Client root;

    private String stream = "";
    private String topic = "";

    private void way(ErrorCode code, @Nullable String field, Supplier<Reply> request) {
        ways.put(code, new Way(field, request));
    }

    @BeforeEach
    void allWays() {
        topic = root.newTopic(1);
        stream = Client.streamOf(topic);
        root.produce(topic, 0, "there");
        users();
        tokens();
        catalog();
        produce();
        groupsAndOffsets();
        way(ErrorCode.INBOX_NAME_ALREADY_EXISTS, "name", () -> {
            root.post(topic + "/inboxes", NAME, "twice").expect(200);
            return root.post(topic + "/inboxes", NAME, "twice");
        });
        way(ErrorCode.ACCESS_KEY_NAME_ALREADY_EXISTS, "name", () -> {
            String key = "{'stream': '%s', 'name': '%s'}"
                    .formatted(stream.replace("/streams/", ""), Client.freshName("key"));
            root.post("/access-keys", key).expect(200);
            return root.post("/access-keys", key);
        });
        way(ErrorCode.USER_STILL_SENDS, "user_id", () -> {
            String user = root.newUser("{'global': {'manage_topics': true}}");
            root.as(user, "a word").post(topic + "/inboxes", NAME, user).expect(200);
            return root.delete("/users/" + user);
        });
        way(ErrorCode.METHOD_NOT_ALLOWED, null, () -> root.send("PATCH", "/streams", ""));
        way(ErrorCode.NOT_ACCEPTABLE, null, () -> root.get("/streams", "Accept", "image/png"));
        way(
                ErrorCode.UNSUPPORTED_MEDIA_TYPE,
                null,
                () -> root.send("POST", "/streams", "x", "Content-Type", "text/plain"));
    }

    private void users() {
        Client stranger = root.as(null);
        way(ErrorCode.INVALID_CREDENTIALS, null, () -> stranger.post("/users/login", USER, "somebody", "wrong"));
        way(ErrorCode.INVALID_USERNAME, "username", () -> root.post("/users", USER, "ab", "a word"));
        way(ErrorCode.INVALID_PASSWORD, "password", () -> root.post("/users", USER, "errors", "ab"));
        way(ErrorCode.USER_ALREADY_EXISTS, "username", () -> root.post("/users", USER, Client.USERNAME, "a word"));
        way(ErrorCode.RESOURCE_NOT_FOUND, "user_id", () -> root.delete("/users/absent"));
        way(ErrorCode.CANNOT_DELETE_USER, null, () -> root.delete("/users/0"));
        way(ErrorCode.CANNOT_CHANGE_PERMISSIONS, null, () -> root.put("/users/0/permissions", "{'permissions': null}"));
        way(ErrorCode.UNAUTHENTICATED, null, () -> root.as("Bearer no.such.token")
                .get("/streams"));
        way(ErrorCode.ACCESS_TOKEN_MISSING, null, () -> stranger.get("/streams"));
        way(ErrorCode.UNAUTHORIZED, null, () -> root.as(root.newUser("null"), "a word")
                .get("/streams"));
        way(ErrorCode.USER_INACTIVE, null, () -> {
            String name = root.newUser("null");
            Reply token = root.as(name, "a word").post("/personal-access-tokens", TOKEN, "one", 0);
            root.put("/users/" + name, "{'status': 'inactive'}").expect(204);
            return stranger.post("/personal-access-tokens/login", "{'token': '%s'}", token.text("/token"));
        });
    }

    private void tokens() {
        String path = "/personal-access-tokens";
        way(ErrorCode.INVALID_PERSONAL_ACCESS_TOKEN_NAME, "name", () -> root.post(path, TOKEN, "ab", 0));
        way(
                ErrorCode.INVALID_PERSONAL_ACCESS_TOKEN_EXPIRY,
                "expiry",
                () -> root.post(path, TOKEN, "odd", "18446744073709551614"));
        way(ErrorCode.PERSONAL_ACCESS_TOKEN_ALREADY_EXISTS, "name", () -> {
            String name = Client.freshName("twice");
            root.post(path, TOKEN, name, 0).expect(200);
            return root.post(path, TOKEN, name, 0);
        });
        way(ErrorCode.PERSONAL_ACCESS_TOKENS_LIMIT_REACHED, null, () -> {
            Client collector = root.as(root.newUser("null"), "a word");
            for (int i = 0; i < TokenService.TOKENS_PER_USER_MAX; i++) {
                collector.post(path, TOKEN, "token-" + i, 0).expect(200);
            }
            return collector.post(path, TOKEN, "one-more", 0);
        });
        way(ErrorCode.INVALID_PERSONAL_ACCESS_TOKEN, null, () -> root.as("Bearer kpt_0_nonsense")
                .get("/streams"));
    }

    private String nameOf(String path) {
        return root.get(path).text("/name");
    }

    private Reply topicWith(String name, String... options) {
        return root.post(stream + "/topics", Client.topicJson(name, 1, options));
    }

    private void catalog() {
        way(ErrorCode.STREAM_NAME_ALREADY_EXISTS, "name", () -> root.post("/streams", NAME, nameOf(stream)));
        way(ErrorCode.INVALID_STREAM_NAME, "name", () -> root.post("/streams", NAME, ""));
        way(ErrorCode.STREAM_ID_NOT_FOUND, "stream_id", () -> root.delete("/streams/absent"));
        way(ErrorCode.TOPIC_NAME_ALREADY_EXISTS, "name", () -> topicWith(nameOf(topic)));
        way(ErrorCode.INVALID_TOPIC_NAME, "name", () -> topicWith(""));
        way(ErrorCode.TOPIC_ID_NOT_FOUND, "topic_id", () -> root.delete(stream + "/topics/absent"));
        way(
                ErrorCode.TOO_MANY_PARTITIONS,
                "partitions_count",
                () -> root.post(topic + "/partitions", "{'partitions_count': 1001}"));
        way(
                ErrorCode.INVALID_PARTITIONS_COUNT,
                "partitions_count",
                () -> root.delete(topic + "/partitions?partitions_count=2"));
        way(ErrorCode.PARTITION_NOT_FOUND, "partition_id", () -> root.delete(topic + "/partitions/9?segments_count=1"));
        way(ErrorCode.CLIENT_NOT_FOUND, "client_id", () -> root.get("/clients/4000000000"));
        way(ErrorCode.INVALID_IDENTIFIER, "stream_id", () -> root.get("/streams/" + "x".repeat(256)));
        way(ErrorCode.UNSUPPORTED_OPTION_KEY, "color", () -> topicWith("t", "color", "red"));
        way(ErrorCode.INVALID_OPTION_VALUE, "durability", () -> topicWith("t", "durability", "paper"));
        way(ErrorCode.INVALID_TOPIC_SIZE, "max_topic_size", () -> topicWith("t", "max_topic_size", "1048576"));
        way(
                ErrorCode.INVALID_REPLICATION_FACTOR,
                "replication_factor",
                () -> topicWith("t", "replication_factor", "2"));
        way(ErrorCode.UNFINISHED_JOBS, "partitions_count", () -> {
            WorkGroup group =
                    WorkGroup.create(root, root.newTopic(1), "'order': 'key'").fill(MovingKeys.MOVES);
            return root.post(group.topic() + "/partitions", "{'partitions_count': 1}");
        });
        way(ErrorCode.SEVERAL_GROUPS, "events[0].headers", () -> {
            String shared = root.newTopic(1);
            WorkGroup.create(root, shared, "");
            WorkGroup.create(root, shared, "");
            String letter = "{'events': [{'text': 'a', 'headers': {'keptlog-origin-topic': '%s'}}]}"
                    .formatted(root.get(shared).text("/name"));
            return root.send(
                    "POST",
                    shared + "/events",
                    Client.json(letter),
                    "Content-Type",
                    "application/vnd.keptlog.events+json");
        });
        way(ErrorCode.PARTITION_RESIZE_DISABLED, "partitions_count", () -> {
            topicWith("fixed", "partition_resize_policy", "fixed").expect(200);
            return root.delete(stream + "/topics/fixed/partitions?partitions_count=1");
        });
        way(ErrorCode.OPTION_NOT_UPDATABLE, "durability", () -> root.put(topic, "{'durability': 'persisted'}"));
        way(ErrorCode.OPTION_NOT_RESETTABLE, "name", () -> root.put(stream, "{'reset': ['name']}"));
        way(
                ErrorCode.READ_ONLY_OPTION,
                "encryption_key_source",
                () -> root.put(stream, "{'encryption_key_source': 'x'}"));
        way(ErrorCode.OPTIONS_BLOCK_TOO_LARGE, "options", () -> topicWith("t", "k", "v".repeat(100_001)));
    }

    private static String header(String key, String value) {
        return "{'payload': 'MQ==', 'user_headers': [{'key': {'kind': 'string', 'value': '" + key
                + "'}, 'value': {'kind': 'raw', 'value': '" + value + "'}}]}";
    }

    private Reply idempotent(int producer, int epoch, int sequence) {
        return root.send(
                "POST",
                topic + "/messages",
                Client.batch(0, "x"),
                "Content-Type",
                Client.JSON,
                "Keptlog-Producer-Id",
                "" + producer,
                "Keptlog-Producer-Epoch",
                "" + epoch,
                "Keptlog-Producer-Sequence",
                "" + sequence);
    }

    private void produce() {
        String messages = topic + "/messages";
        String first = "messages[0].";
        way(ErrorCode.INVALID_MESSAGES_COUNT, "messages", () -> root.messages(topic));
        way(
                ErrorCode.TOO_BIG_USER_HEADERS,
                first + "user_headers",
                () -> root.messages(topic, "{'payload': 'MQ==', 'user_headers': '" + "A".repeat(133_336) + "'}"));
        way(
                ErrorCode.INVALID_HEADER_KEY,
                first + "user_headers[0].key.value",
                () -> root.messages(topic, header("", "MQ==")));
        way(
                ErrorCode.INVALID_HEADER_VALUE,
                first + "user_headers[0].value.value",
                () -> root.messages(topic, header("MQ==", "")));
        way(ErrorCode.EMPTY_MESSAGE_PAYLOAD, first + "payload", () -> root.messages(topic, "{'payload': ''}"));
        way(ErrorCode.INVALID_FORMAT, first + "payload", () -> root.messages(topic, "{'payload': '!'}"));
        way(ErrorCode.INVALID_KEY_VALUE_LENGTH, "partitioning.value", () -> {
            return root.post(messages, Client.batch("{'kind': 'messages_key', 'value': ''}", List.of("x")));
        });
        way(ErrorCode.SEQUENCE_GAP, "Keptlog-Producer-Sequence", () -> {
            idempotent(71, 1, 0).expect(201);
            return idempotent(71, 1, 5);
        });
        way(ErrorCode.SEQUENCE_REUSED, "Keptlog-Producer-Sequence", () -> {
            String[] keyed = {
                "Content-Type",
                Client.BYTES,
                "Keptlog-Key",
                "k",
                "Keptlog-Producer-Id",
                "73",
                "Keptlog-Producer-Epoch",
                "0",
                "Keptlog-Producer-Sequence",
                "0"
            };
            root.send("POST", messages, "a", keyed).expect(201);
            return root.send("POST", messages, "b", keyed);
        });
        way(ErrorCode.PRODUCER_FENCED, "Keptlog-Producer-Epoch", () -> {
            idempotent(72, 2, 0).expect(201);
            return idempotent(72, 1, 1);
        });
        way(ErrorCode.INVALID_CURSOR, "cursor", () -> root.get(topic + "/events?cursor=x"));
        way(
                ErrorCode.CHECKSUM_MISMATCH,
                null,
                () -> root.send("POST", topic + "/events?split=records", "KLS\1 and noise"));
        way(ErrorCode.IDEMPOTENCY_KEY_REUSED, "Idempotency-Key", () -> {
            root.send("POST", topic + "/events", "a", "Idempotency-Key", "k").expect(201);
            return root.send("POST", topic + "/events", "b", "Idempotency-Key", "k");
        });
        way(
                ErrorCode.OFFSET_MISMATCH,
                "Keptlog-Expected-Offset",
                () -> root.send(
                        "POST",
                        messages,
                        Client.batch(0, "x"),
                        "Content-Type",
                        Client.JSON,
                        "Keptlog-Expected-Offset",
                        "1000000"));
        way(
                ErrorCode.PARTITIONS_CHANGED,
                "Keptlog-Expected-Partitions",
                () -> root.send("POST", topic + "/events", "a", "Keptlog-Expected-Partitions", "99"));
        way(ErrorCode.PAYLOAD_TOO_LARGE, null, () -> root.tryProduce(topic, 0, List.of("x".repeat(2_000_000))));
        way(ErrorCode.BAD_REQUEST, "ack", () -> root.post(messages + "?ack=persisted", "{}"));
        way(ErrorCode.INVALID_COMMAND, "kind", () -> root.get(messages + "?kind=sideways"));
        way(ErrorCode.FEATURE_UNAVAILABLE, "consumer_kind", () -> root.get(messages + "?consumer_kind=external_group"));
        way(ErrorCode.INVALID_SIZE_BYTES, "max_bytes", () -> root.get(messages + "/deferred?max_bytes=343"));
        way(ErrorCode.HISTORY_UNAVAILABLE, "context", () -> {
            String context = "{\"incarnation\":0,\"owner_generation\":0,\"metadata_op\":0}";
            return root.get(messages + "?context=" + Client.encoded(context));
        });
    }

    private void groupsAndOffsets() {
        String groups = topic + "/consumer-groups";
        String offsets = topic + "/consumer-offsets";
        way(ErrorCode.CONSUMER_GROUP_ID_NOT_FOUND, "group_id", () -> root.delete(groups + "/7"));
        way(ErrorCode.CONSUMER_GROUP_NAME_NOT_FOUND, "group_id", () -> root.delete(groups + "/absent"));
        way(ErrorCode.CONSUMER_GROUP_NAME_ALREADY_EXISTS, "name", () -> {
            root.post(groups, NAME, "g").expect(200);
            return root.post(groups, NAME, "g");
        });
        way(ErrorCode.INVALID_CONSUMER_GROUP_NAME, "name", () -> root.post(groups, NAME, ""));
        way(ErrorCode.CLAIM_NOT_FOUND, "claim_id", () -> WorkGroup.create(root, topic, "")
                .post("/claims/" + "A".repeat(32) + "/ack", ""));
        way(ErrorCode.ACK_OUT_OF_ORDER, "offsets", () -> {
            WorkGroup group = WorkGroup.create(root, root.newTopic(1), "").fill("a", "a");
            return group.say(group.claim("max_messages=2"), "ack", "{'offsets': [1]}");
        });
        way(ErrorCode.GROUP_TAKES_NO_OFFSET, "consumer_id", () -> {
            WorkGroup group = WorkGroup.create(root, root.newTopic(1), "");
            group.claim("").expect(204);
            return root.delete(group.topic() + "/consumer-offsets/" + group.name() + "?consumer_kind=consumer_group");
        });
        way(ErrorCode.NOTHING_TO_REPEAT, "to", () -> WorkGroup.create(root, root.newTopic(1), "")
                .post("/reset", "{'to': 'now'}"));
        way(ErrorCode.JOB_ENDS_FORGOTTEN, "to", () -> {
            WorkGroup group = WorkGroup.create(root, root.newTopic(1), "").fill("a");
            String offset = "{'consumer_kind': 'consumer_group', 'consumer_id': '%s', 'offset': 0}";
            root.put(group.topic() + "/consumer-offsets", offset, group.name()).expect(204);
            group.claim("").expect(204);
            return group.post("/reset", "{'to': 'first'}");
        });
        way(ErrorCode.SCHEDULE_NAME_TAKEN, "name", () -> {
            String schedule = "{'cron': '@yearly', 'payload': '{}', 'task': 'report', 'declared_by': '%s'}";
            root.put(topic + "/schedules/yearly", schedule, "code").expect(200);
            return root.put(topic + "/schedules/yearly", schedule, "runtime");
        });
        way(ErrorCode.CLAIM_EXPIRED, "claim_id", () -> {
            WorkGroup group = WorkGroup.create(root, root.newTopic(1), "").fill("a");
            Reply claim = group.claim("");
            group.say(claim, "release", "").expect(200);
            return group.say(claim, "extend", "");
        });
        way(ErrorCode.CONSUMER_OFFSET_NOT_FOUND, "consumer_id", () -> root.delete(offsets + "/99"));
        way(ErrorCode.INVALID_OFFSET, "offset", () -> root.put(offsets, "{'offset': 1}"));
        way(ErrorCode.NOT_FOUND, "consumer_id", () -> root.get(offsets + "?consumer_id=99"));
    }

    static Set<ErrorCode> clientErrors() {
        Set<ErrorCode> all = EnumSet.allOf(ErrorCode.class);
        all.removeAll(ELSEWHERE.keySet());
        all.removeAll(NEVER_ON_ONE_NODE.keySet());
        all.removeAll(FaultsOverHttpTest.CAUSED);
        return all;
    }

    @ParameterizedTest
    @MethodSource("clientErrors")
    @Tag("long")
    void anErrorHasItsStatusIdCodeAndField(ErrorCode code) {
        Way way = ways.get(code);
        assertThat(way).as("no way to " + code).isNotNull();
        way.request()
                .get()
                .refused(ErrorWriter.status(code), code.id(), code.code())
                .has("/field", way.field());
    }

    @Test
    void everyCodeIsCausedOnceOrHasAReasonNotToBe() {
        assertThat(ways.keySet()).isEqualTo(clientErrors());
    }
}
