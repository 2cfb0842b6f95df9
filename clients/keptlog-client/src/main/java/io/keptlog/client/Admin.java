// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import io.keptlog.client.internal.Request;
import io.keptlog.client.internal.ServerRefused;
import java.io.IOException;
import java.net.HttpURLConnection;
import java.util.Collections;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import tools.jackson.databind.JsonNode;

/**
 * Manages streams, topics and groups. Thread-safe. Creating what exists and deleting what is gone are no errors, so every call retries while the
 * server is busy or away. Each throws a {@link KeptlogException} if it fails.
 * <p>Options have the server's names and units, such as {@code Map.of("durability", "persisted", "message_expiry", "30 days")}.
 */
public final class Admin {
    private final Connection connection;

    Admin(Connection connection) {
        this.connection = connection;
    }

    /** Returns if a server answers and accepts the client's credentials. It does not retry, so it suits a health check. */
    public void ping() {
        var unused =
                Connection.call((failure, first) -> false, isRetry -> connection.send(request("GET", "/users/me")));
    }

    /** The names of all streams. */
    public List<String> streams() {
        return names("/streams");
    }

    /** Creates a stream unless it exists. */
    public void createStream(String stream) {
        createStream(stream, Map.of());
    }

    /** Creates a stream unless it exists. One that exists keeps its options. */
    public void createStream(String stream, Map<String, String> options) {
        var unused = create(Connection.streamPath(stream), "/streams", stream, Map.of("options", options));
    }

    /** Deletes a stream with all its topics. */
    public void deleteStream(String stream) {
        delete(Connection.streamPath(stream));
    }

    /** The names of a stream's topics. */
    public List<String> topics(String stream) {
        return names(Connection.streamPath(stream) + "/topics");
    }

    /** Empty if the topic or its stream does not exist. */
    public Optional<TopicInfo> topic(String stream, String topic) {
        return find(Connection.topicPath(stream, topic)).map(TopicInfo::new);
    }

    /** Creates a topic unless it exists. One that exists is not changed, so compare the result with what you need. */
    public TopicInfo createTopic(String stream, String topic, int partitions, Map<String, String> options) {
        Map<String, Object> members = Map.of(
                "partitions_count",
                Require.between(partitions, 1, Integer.MAX_VALUE, "partitions"),
                "options",
                options);
        return new TopicInfo(
                create(Connection.topicPath(stream, topic), Connection.streamPath(stream) + "/topics", topic, members));
    }

    /** Changes the given options. Some, such as {@code durability}, are fixed when a topic is created. */
    public void updateTopic(String stream, String topic, Map<String, String> options) {
        update(Connection.topicPath(stream, topic), options);
    }

    /** Adds partitions, which moves keys to other partitions. This call is not repeated after a lost reply. */
    public void addPartitions(String stream, String topic, int count) {
        var unused = connection.callOnce(request(
                "POST", Connection.topicPath(stream, topic) + "/partitions", Map.of("partitions_count", count)));
    }

    /** Deletes a topic with all its messages. */
    public void deleteTopic(String stream, String topic) {
        delete(Connection.topicPath(stream, topic));
    }

    /** What each kind of failure would do to a topic's messages now. */
    public Explanation explain(String stream, String topic) {
        return new Explanation(get(Connection.topicPath(stream, topic) + "/durability"));
    }

    /** The names of a topic's groups. */
    public List<String> groups(String stream, String topic) {
        return names(Connection.topicPath(stream, topic) + "/consumer-groups");
    }

    /** Empty if the group, its topic or its stream does not exist. */
    public Optional<GroupInfo> group(String stream, String topic, String group) {
        return find(Connection.groupPath(stream, topic, group)).map(GroupInfo::new);
    }

    /** Creates a group unless it exists. One that exists keeps its options. */
    public GroupInfo createGroup(String stream, String topic, String group, Map<String, String> options) {
        String groups = Connection.topicPath(stream, topic) + "/consumer-groups";
        return new GroupInfo(create(
                Connection.groupPath(stream, topic, group),
                groups,
                group,
                options.isEmpty() ? Map.of() : Map.of("options", options)));
    }

    /** Changes the given options. */
    public void updateGroup(String stream, String topic, String group, Map<String, String> options) {
        update(Connection.groupPath(stream, topic, group), options);
    }

    /** Deletes a group with its progress. */
    public void deleteGroup(String stream, String topic, String group) {
        delete(Connection.groupPath(stream, topic, group));
    }

    private Request request(String method, String path) {
        return Request.of(method, path, connection.requestTimeout());
    }

    private Request request(String method, String path, Object body) {
        return Request.json(method, path, body, connection.requestTimeout());
    }

    private JsonNode get(String path) {
        return connection.call(isRetry -> connection.send(request("GET", path)).json());
    }

    private List<String> names(String path) {
        return get(path).valueStream().map(one -> one.path("name").asString()).toList();
    }

    private Optional<JsonNode> find(String path) {
        return unlessMissing(request("GET", path));
    }

    private Optional<JsonNode> unlessMissing(Request request) {
        return connection.call(isRetry -> {
            try {
                return Optional.of(connection.send(request).json());
            } catch (ServerRefused e) {
                if (e.status() == HttpURLConnection.HTTP_NOT_FOUND && !e.code().isEmpty()) {
                    return Optional.empty();
                }
                throw e;
            }
        });
    }

    /** Looks first, so that a user who may not create something can still use it. */
    private JsonNode create(String path, String parentPath, String name, Map<String, Object> members) {
        Require.that(
                !name.chars().allMatch(c -> c >= '0' && c <= '9'),
                "A name must not consist only of digits, because it would be read as an id.");
        return find(path).orElseGet(() -> {
            Map<String, Object> body = new HashMap<>(members);
            body.put("name", name);
            return connection.call(isRetry -> {
                createIfAbsent(connection, request("POST", parentPath, body));
                return connection.send(request("GET", path)).json();
            });
        });
    }

    static void createIfAbsent(Connection connection, Request create) throws IOException, InterruptedException {
        try {
            var unused = connection.send(create);
        } catch (ServerRefused e) {
            if (!e.code().endsWith("_already_exists")) {
                throw e;
            }
        }
    }

    private void update(String path, Map<String, String> options) {
        var unused = connection.call(isRetry -> connection.send(request("PUT", path, Map.of("options", options))));
    }

    private void delete(String path) {
        var unused = unlessMissing(request("DELETE", path));
    }

    /** The options of a reply, each as a plain value or as an object with its value. */
    static Map<String, String> options(JsonNode reply) {
        Map<String, String> options = new LinkedHashMap<>();
        reply.path("options").forEachEntry((name, option) -> {
            JsonNode value = option.isObject() ? option.path("value") : option;
            if (value.isValueNode() && !value.isNull()) {
                options.put(name, value.asString());
            }
        });
        return Collections.unmodifiableMap(options);
    }
}
