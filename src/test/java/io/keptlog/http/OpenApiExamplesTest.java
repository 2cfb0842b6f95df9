// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.system.harness.Calls;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.Reply;
import java.math.BigDecimal;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;
import tools.jackson.databind.node.ObjectNode;

/**
 * Sends every operation of the API document as Swagger UI does when somebody clicks "Execute" and changes nothing. Resources are created before
 * they are used and deleted last.
 */
@ServerTest
class OpenApiExamplesTest {
    /** Operations whose examples cannot succeed, because they need a secret, a claim, a named job or a real recovery report, and what their errors must say. */
    private static final Map<String, String> PLACEHOLDERS = Map.ofEntries(
            Map.entry("login", "Wrong username or password"),
            Map.entry("loginWithPersonalAccessToken", "begins with kpt_"),
            Map.entry("refreshToken", "Log in to get a new one"),
            Map.entry("resolveRecoveryReport", "GET /recovery lists"),
            Map.entry("acknowledgeClaim", "A claim id has"),
            Map.entry("extendClaim", "A claim id has"),
            Map.entry("releaseClaim", "A claim id has"),
            Map.entry("retryBlockedMessage", "not a dead letter"),
            Map.entry("skipBlockedMessage", "not a dead letter"),
            Map.entry("getNamedJob", "no job of this task, name and key"),
            Map.entry("startMoveTask", "not a dead letter queue"),
            Map.entry("cancelMoveTask", "does not exist"),
            Map.entry("testInbox", "No inbox has this URL"),
            Map.entry("postToInbox", "No inbox has this URL"),
            Map.entry("putToInbox", "No inbox has this URL"),
            Map.entry("readByLink", "This read link is incomplete"));

    private static final int SENDS = 3;

    /** These create the resources that the others need. */
    private static final List<String> FIRST = List.of(
            "createStream",
            "createTopic",
            "sendMessages",
            "pollMessages",
            "createPartitions",
            "createConsumerGroup",
            "storeConsumerOffset",
            "createInbox",
            "setSchedule",
            "createUser",
            "createPersonalAccessToken");

    private static final List<String> LAST = List.of(
            "deleteConsumerOffset",
            "deleteConsumerGroup",
            "unsubscribeQueue",
            "deleteSnsTopic",
            "deleteQueue",
            "deleteInbox",
            "deleteSchedule",
            "deleteSegments",
            "deletePartitions",
            "purgeTopic",
            "deleteTopic",
            "purgeStream",
            "deleteStream",
            "changePassword",
            "changePermissions",
            "deletePersonalAccessToken",
            "updateUser",
            "deleteUser",
            "logout");

    @Autowired
    Client root;

    private record Operation(String method, String path, JsonNode described) {
        String name() {
            return described.path("operationId").asString();
        }

        int order() {
            int first = FIRST.indexOf(name());
            int last = LAST.indexOf(name());
            return first >= 0 ? first - 1000 : last >= 0 ? last + 1000 : 0;
        }
    }

    @Test
    void everyOperationWorksWithTheExamplesThatItShows() {
        JsonNode api = JsonMapper.shared()
                .readTree(asABrowserReadsIt(root.get("/v3/api-docs").expect(200).text()));
        List<Operation> operations = new ArrayList<>();
        api.path("paths").properties().forEach(path -> path.getValue()
                .properties()
                .forEach(o -> operations.add(new Operation(o.getKey(), path.getKey(), o.getValue()))));
        operations.sort(Comparator.comparingInt(Operation::order).thenComparing(Operation::path));
        List<String> wrong = new ArrayList<>();
        for (Operation operation : operations) {
            for (int times = operation.name().equals("sendMessages") ? SENDS : 1; times > 0; times--) {
                Reply reply = attempt(api, operation);
                if (!isExpected(operation, reply)) {
                    wrong.add(operation.name() + " answered " + reply);
                }
                if (operation.name().equals("pollMessages")) {
                    assertThat(reply.at("/messages"))
                            .as("the poll has all that was sent")
                            .hasSize(SENDS
                                    * api.at("/components/schemas/SendMessages/example/messages")
                                            .size());
                }
            }
        }
        assertThat(operations).hasSizeGreaterThan(50);
        assertThat(wrong).isEmpty();
    }

    @Test
    void everyFormOfEventsHasAnExampleThatWorks() {
        JsonNode forms = root.get("/v3/api-docs")
                .at("/paths/~1streams~1{stream_id}~1topics~1{topic_id}~1events/post/requestBody/content");
        String topic = root.newTopic(1);
        for (String type : forms.propertyNames()) {
            JsonNode example = forms.path(type).path("example");
            root.send(
                            "POST",
                            topic + "/events",
                            example.isString() ? example.asString() : example.toString(),
                            "Content-Type",
                            type)
                    .expect(201);
        }
        assertThat(root.get(topic + "/events").at("/events")).hasSize(9);
    }

    /** An example cannot know an ID, so it would grant access to whichever stream has it. */
    @Test
    void theExampleUserGetsNoPermissionsForAStreamId() {
        JsonNode permissions =
                root.get("/v3/api-docs").json().at("/components/schemas/CreateUserRequest/example/permissions");
        assertThat(permissions.propertyNames()).containsExactly("global");
    }

    /** Swagger UI shows the operations of a path in the order of the document. */
    @Test
    void readingComesFirstAndDeletingLast() {
        JsonNode paths = JsonMapper.shared()
                .readTree(root.get("/v3/api-docs").expect(200).text())
                .path("paths");
        assertThat(paths.path("/streams/{stream_id}").propertyNames()).containsExactly("get", "put", "delete");
        assertThat(paths.path("/streams/{stream_id}/topics/{topic_id}/partitions")
                        .propertyNames())
                .endsWith("post", "delete");
    }

    /** JavaScript has only 53 bits for a whole number: it rounds longer ones, and sends what is left. */
    private static String asABrowserReadsIt(String json) {
        return Pattern.compile("(?<=[:,\\[])\\d{16,}").matcher(json).replaceAll(number -> BigDecimal.valueOf(
                        Double.parseDouble(number.group()))
                .toPlainString());
    }

    private static boolean isExpected(Operation operation, Reply reply) {
        String advice = PLACEHOLDERS.get(operation.name());
        if (advice != null) {
            assertThat(operation.described().path("description").asString())
                    .as(operation.name())
                    .contains("In the example, replace");
            return reply.status() / 100 == 4 && reply.text().contains(advice);
        }
        boolean ofACluster = operation.described().path("tags").toString().contains("Cluster");
        return ofACluster ? reply.status() == 412 : reply.status() / 100 == 2;
    }

    private Reply attempt(JsonNode api, Operation operation) {
        String path = operation.path();
        var query = new StringBuilder();
        var headers = new ArrayList<String>();
        for (JsonNode parameter : operation.described().path("parameters")) {
            String name = parameter.path("name").asString();
            JsonNode shown = parameter.has("example") ? parameter.path("example") : parameter.at("/schema/default");
            String value = shown.isMissingNode() ? null : shown.asString();
            switch (parameter.path("in").asString()) {
                case "path" -> {
                    assertThat(value)
                            .as("%s: example of %s", operation.name(), name)
                            .isNotNull();
                    path = path.replace("{" + name + "}", URLEncoder.encode(value, StandardCharsets.UTF_8));
                }
                case "query" -> {
                    boolean needed = parameter.path("required").asBoolean(false);
                    assertThat(!needed || value != null)
                            .as("%s: example of %s", operation.name(), name)
                            .isTrue();
                    if (value != null) {
                        query.append(query.isEmpty() ? '?' : '&')
                                .append(name)
                                .append('=')
                                .append(URLEncoder.encode(value, StandardCharsets.UTF_8));
                    }
                }
                default -> {
                    if (value != null) {
                        headers.addAll(List.of(name, value));
                    }
                }
            }
        }
        JsonNode schema = operation.described().at("/requestBody/content/application~1json/schema");
        String method = operation.method().toUpperCase(Locale.ROOT);
        String body = "";
        if (!schema.isMissingNode()) {
            body = example(api, schema).toString();
            headers.addAll(List.of("Content-Type", Client.JSON));
        } else if (operation.name().equals("makeCalls")) {
            body = operation
                    .described()
                    .at("/requestBody/content")
                    .findValue("example")
                    .asString();
            return Calls.answers(root.send(method, path, body)).getFirst();
        }
        return root.send(method, path + query, body, headers.toArray(String[]::new));
    }

    /** As Swagger UI fills in a body. */
    private static JsonNode example(JsonNode api, JsonNode schema) {
        if (schema.has("example")) {
            return schema.path("example");
        }
        if (schema.has("examples")) {
            return schema.path("examples").get(0);
        }
        if (schema.has("oneOf")) {
            return example(api, schema.path("oneOf").get(0));
        }
        if (schema.has("$ref")) {
            return example(api, api.at(schema.path("$ref").asString().substring(1)));
        }
        if (schema.has("enum")) {
            return schema.path("enum").get(0);
        }
        JsonMapper json = JsonMapper.shared();
        String type = schema.path("type").isArray()
                ? schema.path("type").get(0).asString()
                : schema.path("type").asString("");
        return switch (type) {
            case "object" -> {
                ObjectNode object = json.createObjectNode();
                schema.path("properties").properties().forEach(p -> object.set(p.getKey(), example(api, p.getValue())));
                if (schema.path("additionalProperties").isObject()) {
                    for (int i = 1; i <= 3; i++) {
                        object.set("additionalProp" + i, example(api, schema.path("additionalProperties")));
                    }
                }
                yield object;
            }
            case "array" -> json.createArrayNode().add(example(api, schema.path("items")));
            case "boolean" -> json.getNodeFactory().booleanNode(true);
            case "integer", "number" -> json.getNodeFactory().numberNode(0);
            default -> json.getNodeFactory().stringNode("string");
        };
    }
}
