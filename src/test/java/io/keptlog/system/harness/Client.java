// SPDX-License-Identifier: Apache-2.0
package io.keptlog.system.harness;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.URI;
import java.net.URLEncoder;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Base64;
import java.util.HexFormat;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;

/**
 * The API as one caller uses it. JSON can be written with single quotes, and with format specifiers for the values that follow it. Any number
 * of threads. A connection that breaks throws UncheckedIOException.
 */
public final class Client {
    /** The first user of every server that tests start. */
    public static final String USERNAME = "root";

    public static final String PASSWORD = "system-test-1";
    public static final String JSON = "application/json";
    public static final String NDJSON = "application/x-ndjson";
    public static final String BYTES = "application/octet-stream";
    private static final int RAW_POLL_COUNT = 10_000;
    private static final AtomicInteger NAMES = new AtomicInteger();

    private final Transport transport;
    private final @Nullable String authorization;

    /** Carries requests to the server; the headers are names and values in turns. */
    public interface Transport {
        Reply send(String method, String path, byte[] body, List<String> headers);
    }

    /** @param authorization the header's value, or null to send none */
    public Client(Transport transport, @Nullable String authorization) {
        this.transport = transport;
        this.authorization = authorization;
    }

    /** The first user, over HTTP. */
    public Client(String server) {
        this(overHttp(server, Duration.ofSeconds(10), Duration.ofSeconds(120)), basic(USERNAME, PASSWORD));
    }

    public static Transport overHttp(String server, Duration connectTimeout, Duration timeout) {
        HttpClient http = HttpClient.newBuilder()
                .version(HttpClient.Version.HTTP_1_1)
                .connectTimeout(connectTimeout)
                .build();
        return (method, path, body, headers) -> {
            HttpRequest.Builder request = HttpRequest.newBuilder(URI.create(server + path))
                    .timeout(timeout)
                    .method(method, body.length == 0 ? BodyPublishers.noBody() : BodyPublishers.ofByteArray(body));
            for (int i = 0; i < headers.size(); i += 2) {
                request.header(headers.get(i), headers.get(i + 1));
            }
            try {
                HttpResponse<byte[]> response = http.send(request.build(), HttpResponse.BodyHandlers.ofByteArray());
                return new Reply(response.statusCode(), response.headers(), response.body());
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                throw new AssertionError("interrupted", e);
            }
        };
    }

    // --- who is calling ---

    public Client as(@Nullable String authorization) {
        return new Client(transport, authorization);
    }

    public Client as(String username, String password) {
        return as(basic(username, password));
    }

    /** The same user with a session. */
    public Client login(String username, String password) {
        return as("Bearer " + session(username, password));
    }

    /** A new session's token. */
    public String session(String username, String password) {
        return as(null).post("/users/login", "{'username': '%s', 'password': '%s'}", username, password)
                .expect(200)
                .text("/access_token/token");
    }

    public static String basic(String username, String password) {
        return "Basic " + base64(username + ":" + password);
    }

    // --- requests ---

    public Reply send(String method, String path, byte[] body, String... headers) {
        var all = new ArrayList<>(List.of(headers));
        if (authorization != null && !all.contains("Authorization")) {
            all.addAll(List.of("Authorization", authorization));
        }
        return transport.send(method, path, body, all);
    }

    public Reply send(String method, String path, String body, String... headers) {
        return send(method, path, body.getBytes(StandardCharsets.UTF_8), headers);
    }

    public Reply get(String path, String... headers) {
        return send("GET", path, "", headers);
    }

    public Reply delete(String path) {
        return send("DELETE", path, "");
    }

    public Reply post(String path, String json, Object... values) {
        return send("POST", path, json(json, values), "Content-Type", JSON);
    }

    public Reply put(String path, String json, Object... values) {
        return send("PUT", path, json(json, values), "Content-Type", JSON);
    }

    public static String json(String text, Object... values) {
        String quoted = text.replace('\'', '"');
        return values.length == 0 ? quoted : quoted.formatted(values);
    }

    // --- streams, topics and users ---

    /** A name that no other test uses. */
    public static String freshName(String kind) {
        return kind + "-" + NAMES.incrementAndGet();
    }

    public static String encoded(String name) {
        return URLEncoder.encode(name, StandardCharsets.UTF_8).replace("+", "%20");
    }

    public void createStream(String name) {
        post("/streams", "{'name': '%s'}", name).expect(200);
    }

    /**
     * Creates a topic whose messages and consumer offsets have this durability, and returns its details.
     *
     * @param options names and values in turns
     */
    public JsonNode createTopic(String stream, String name, int partitions, String durability, String... options) {
        var all = new ArrayList<>(List.of("durability", durability, "consumer_offset_durability", durability));
        all.addAll(List.of(options));
        return post("/streams/" + stream + "/topics", topicJson(name, partitions, all.toArray(String[]::new)))
                .expect(200)
                .json();
    }

    public static String topic(String stream, String topic) {
        return "/streams/" + stream + "/topics/" + topic;
    }

    /** The body that creates a topic. */
    public static String topicJson(String name, int partitions, String... options) {
        var members = new ArrayList<String>();
        for (int i = 0; i < options.length; i += 2) {
            members.add("'" + options[i] + "': '" + options[i + 1] + "'");
        }
        return json("{'name': '" + name + "', 'partitions_count': " + partitions + ", 'compression_algorithm': 'none', "
                + "'message_expiry': 0, 'max_topic_size': 0, 'options': {" + String.join(", ", members) + "}}");
    }

    /** The path of a new topic in a new stream. */
    public String newTopic(int partitions, String... options) {
        String stream = newStream();
        Reply made = post(stream + "/topics", topicJson(freshName("topic"), partitions, options));
        return stream + "/topics/" + made.expect(200).number("/id");
    }

    /** The path of a new stream. */
    public String newStream() {
        return "/streams/"
                + post("/streams", "{'name': '%s'}", freshName("stream"))
                        .expect(200)
                        .number("/id");
    }

    public static String streamOf(String topic) {
        return topic.replaceAll("/topics.*", "");
    }

    /** The name of a new user with the password "a word". */
    public String newUser(String permissions) {
        String name = freshName("user");
        String user = "{'username': '" + name + "', 'password': 'a word', 'permissions': " + permissions + "}";
        post("/users", user).expect(200);
        return name;
    }

    // --- messages ---

    public static String base64(String text) {
        return Base64.getEncoder().encodeToString(text.getBytes(StandardCharsets.UTF_8));
    }

    /** The member {@code partitioning} of a batch for this partition. */
    public static String to(int partition) {
        byte[] number = {(byte) partition, (byte) (partition >> 8), (byte) (partition >> 16), (byte) (partition >> 24)};
        return json("{'kind': 'partition_id', 'value': '" + Base64.getEncoder().encodeToString(number) + "'}");
    }

    /** The body that sends these texts. */
    public static String batch(String partitioning, List<String> payloads) {
        return payloads.stream()
                .map(payload -> "{\"payload\":\"" + base64(payload) + "\"}")
                .collect(Collectors.joining(",", "{\"partitioning\":" + partitioning + ",\"messages\":[", "]}"));
    }

    public static String batch(int partition, String... payloads) {
        return batch(to(partition), List.of(payloads));
    }

    /** Sends messages that are written as JSON to the first partition. */
    public Reply messages(String topic, String... messages) {
        return post(
                topic + "/messages",
                "{'partitioning': " + to(0) + ", 'messages': [" + String.join(",", messages) + "]}");
    }

    public Reply produce(String topic, int partition, String... payloads) {
        return tryProduce(topic, partition, List.of(payloads)).expect(201);
    }

    public Reply tryProduce(String topic, int partition, List<String> payloads) {
        return send("POST", topic + "/messages", batch(to(partition), payloads), "Content-Type", JSON);
    }

    public Reply ndjson(String topic, int partition, byte[] lines) {
        return send("POST", topic + "/messages", lines, "Content-Type", NDJSON, "Keptlog-Partition", "" + partition);
    }

    public Reply poll(String topic, String query) {
        return get(topic + "/messages?" + query).expect(200);
    }

    public Reply tryPoll(String topic, int partition, long offset, int count) {
        return get(at(topic, partition, offset, count));
    }

    private static String at(String topic, int partition, long offset, int count) {
        return topic + "/messages?partition_id=" + partition + "&kind=offset&value=" + offset + "&count=" + count;
    }

    public Reply rawPoll(String topic, int partition, long offset, int count) {
        return get(at(topic, partition, offset, count), "Accept", BYTES).expect(200);
    }

    /** All messages of a partition whose payloads contain no LF. */
    public List<String> readAll(String topic, int partition) {
        var lines = new ArrayList<String>();
        read(topic, partition, poll -> {
            List<String> here = List.of(poll.text().split("\n", -1));
            assertThat(here).hasSize((int) number(poll, "Keptlog-Count") + 1).endsWith("");
            lines.addAll(here.subList(0, here.size() - 1));
        });
        return lines;
    }

    /** SHA-256 of all payloads of a partition, each followed by LF. */
    public String digest(String topic, int partition) {
        MessageDigest digest = sha256();
        read(topic, partition, poll -> digest.update(poll.body()));
        return HexFormat.of().formatHex(digest.digest());
    }

    public void read(String topic, int partition, Consumer<Reply> polls) {
        long next = 0;
        for (Reply poll = rawPoll(topic, partition, next, RAW_POLL_COUNT);
                number(poll, "Keptlog-Count") > 0;
                poll = rawPoll(topic, partition, next, RAW_POLL_COUNT)) {
            assertThat(number(poll, "Keptlog-First-Offset")).isEqualTo(next);
            next += number(poll, "Keptlog-Count");
            assertThat(number(poll, "Keptlog-Next-Offset")).isEqualTo(next);
            polls.accept(poll);
        }
    }

    private static long number(Reply reply, String header) {
        return Long.parseLong(reply.header(header));
    }

    public static MessageDigest sha256() {
        try {
            return MessageDigest.getInstance("SHA-256");
        } catch (NoSuchAlgorithmException e) {
            throw new AssertionError(e);
        }
    }

    // --- offsets and reports ---

    public Reply storeOffset(String topic, int partition, String consumer, long offset) {
        String json = "{'consumer_id': '%s', 'partition_id': %d, 'offset': %d}";
        return put(topic + "/consumer-offsets", json, consumer, partition, offset);
    }

    public Reply offset(String topic, int partition, String consumer) {
        return get(topic + "/consumer-offsets?consumer_id=" + consumer + "&partition_id=" + partition);
    }

    /** What recoveries reported about the partitions of a topic. */
    public List<JsonNode> recoveryReports(long topicId) {
        return get("/recovery")
                .expect(200)
                .json()
                .valueStream()
                .filter(report -> report.path("topic_id").asLong(-1) == topicId)
                .toList();
    }
}
