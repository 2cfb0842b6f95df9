// SPDX-License-Identifier: Apache-2.0
package io.keptlog.compatibility;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.domain.Secrets;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.EventStream;
import io.keptlog.system.harness.Reply;
import io.keptlog.system.harness.SqsClient;
import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Instant;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.Base64;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.ObjectNode;

/**
 * The answers of the build that made a set: a file with the time on its first line and an exchange on each of the others.
 *
 * @param time when they were given; sessions and producers of the set have not expired then
 */
record Answers(Instant time, List<Exchange> exchanges) {
    private static final JsonMapper JSON = JsonMapper.shared();

    /** Since 0.9.0, an inbox syncs each event, whatever the durability of its topic is. */
    private static final Pattern SYNCED_NOW = Pattern.compile("POST /inboxes/\\S+ /confirmations/\\d+/"
            + "(durability is \"persisted\"|stored_in is \"stable_storage\") instead of .*");

    /** Since 0.10.0, a queue remembers an idempotency key for at least an hour. */
    private static final Pattern LONGER_REACH =
            Pattern.compile("GET /streams/\\d+/topics/\\d+ /idempotency_reach is 3600000000 instead of 300000000");

    /**
     * Since 0.10.0, a replaced job gets no further try. {@link SampleTasks} has three that 0.9.0 would have retried, so
     * they and the counts of their groups differ.
     */
    private static final Pattern NO_FURTHER_TRY =
            Pattern.compile("GET /streams/\\w+-tasks/topics/replace/consumer-groups/worker/jobs"
                    + "(/0/(0|5|10) /(state is \"skipped\"|(delivery_count|due|reason) is missing)|\\?state=retrying) .*"
                    + "|GET /streams/(5|12)/topics/1/consumer-groups\\S* \\S*/(lag_messages is 5 instead of 8"
                    + "|retrying is 3 instead of 6|skipped is 7 instead of 4|open is 13 instead of 16"
                    + "|stored_offset is 0 instead of null)");

    void write(Path file) throws IOException {
        Files.writeString(
                file,
                exchanges.stream().map(JSON::writeValueAsString).collect(Collectors.joining("\n", time + "\n", "\n")));
    }

    /** Asks a server all again, in order. */
    List<String> differences(URI server, Client client) {
        assertThat(exchanges).isNotEmpty();
        var found = new ArrayList<String>();
        exchanges.forEach(exchange -> found.addAll(exchange.differences(server, client)));
        for (Pattern wanted : List.of(SYNCED_NOW, LONGER_REACH, NO_FURTHER_TRY)) {
            found.removeIf(wanted.asMatchPredicate());
        }
        return found;
    }

    static Answers read(Path file) throws IOException {
        List<String> lines = Files.readAllLines(file);
        return new Answers(
                Instant.parse(lines.getFirst()),
                lines.stream()
                        .skip(1)
                        .map(line -> JSON.readValue(line, Exchange.class))
                        .toList());
    }

    /**
     * A request and the answer of the build that made a compatibility set. Later builds must give the same answer; they may add members to it.
     *
     * @param events how many events of a live stream are part of the answer; 0 = the request is not a live stream
     * @param answer of an error its code, of raw bytes their digest, else the JSON without what differs between two runs of one build
     */
    record Exchange(
            String method,
            String path,
            Map<String, String> headers,
            String body,
            int events,
            int status,
            JsonNode answer) {
        /** In place of a method. The path is then an action, and the headers have the key, its secret and the time of the signature. */
        static final String SQS = "SQS";

        /** As {@link #SQS}, with a form as the body. The answer is the reply's sequence number. */
        static final String SNS = "SNS";

        private static final JsonMapper JSON = JsonMapper.shared();
        private static final List<String> OF_ONE_RUN = List.of(
                "access_token",
                "persisted_end_offset",
                "archived_end_offset",
                "ledger_id",
                "entry_id",
                "cursor",
                "lag_seconds",
                "ready_age_seconds",
                "attention",
                "hindrance",
                "ReceiptHandle",
                "ApproximateFirstReceiveTimestamp");
        private static final List<String> OF_ERRORS = List.of("id", "code", "field", "__type");

        /** Sends the request and takes whatever comes as its answer. */
        static Exchange ask(
                URI server,
                Client client,
                String method,
                String path,
                Map<String, String> headers,
                String body,
                int events) {
            if (method.equals(SQS) || method.equals(SNS)) {
                return signed(server, client, method, path, headers, body);
            }
            if (events > 0) {
                return live(server.getPort(), path, headers, events);
            }
            if (path.contains("/jobs?id=")) {
                return search(client, path);
            }
            var lines = new ArrayList<String>();
            headers.forEach((name, value) -> lines.addAll(List.of(name, value)));
            Reply reply = client.send(method, path, body, lines.toArray(String[]::new));
            return new Exchange(method, path, headers, body, 0, reply.status(), answer(reply));
        }

        /** Joins the jobs of all pages, because the speed of the machine decides where a page of a search ends. */
        private static Exchange search(Client client, String path) {
            ArrayNode jobs = JSON.createArrayNode();
            String cursor = "";
            do {
                Reply page = client.get(path + (cursor.isEmpty() ? "" : "&cursor=" + Client.encoded(cursor)));
                if (page.status() != 200) {
                    return new Exchange("GET", path, Map.of(), "", 0, page.status(), answer(page));
                }
                page.json().path("jobs").forEach(jobs::add);
                cursor = page.json().path("cursor").asString("");
            } while (!cursor.isEmpty());
            return new Exchange("GET", path, Map.of(), "", 0, 200, withoutMembersOfOneRun(jobs));
        }

        private static Exchange signed(
                URI server, Client client, String service, String action, Map<String, String> key, String body) {
            var signer = new TreeMap<>(key);
            signer.putIfAbsent("time", Instant.now().toString());
            var sqs = new SqsClient(server.toString(), client, "", key.get("key"), key.get("secret"), "");
            Clock clock = Clock.fixed(Instant.parse(signer.get("time")), ZoneOffset.UTC);
            if (service.equals(SNS)) {
                Reply reply = sqs.form(clock, "sns", "/", "Action=" + action + "&" + body);
                JsonNode numbers = JSON.valueToTree(SqsClient.xml(reply, "//SequenceNumber"));
                return new Exchange(SNS, action, signer, body, 0, reply.status(), numbers);
            }
            Reply reply = key.containsKey("session")
                    ? sqs.post(clock, "/", action, body, "X-Amz-Security-Token", key.get("session"))
                    : sqs.post(clock, "/", action, body);
            return new Exchange(SQS, action, signer, body, 0, reply.status(), answer(reply));
        }

        private static Exchange live(int port, String path, Map<String, String> headers, int events) {
            String[] lines = headers.entrySet().stream()
                    .map(header -> header.getKey() + ": " + header.getValue())
                    .toArray(String[]::new);
            try (EventStream stream = EventStream.open(port, path, lines)) {
                var answer = JSON.createArrayNode();
                while (stream.head().status() == 200 && answer.size() < events) {
                    EventStream.Event event = stream.news();
                    if (event == null) {
                        break;
                    }
                    ObjectNode one =
                            answer.addObject().put("event", event.name()).put("id", event.id());
                    if (!event.isMessage()) {
                        one.set("data", event.json());
                    }
                }
                return new Exchange(
                        "GET", path, headers, "", events, stream.head().status(), answer);
            }
        }

        private static JsonNode answer(Reply reply) {
            String type = reply.headers().firstValue("Content-Type").orElse("");
            if (type.startsWith("application/json") || type.startsWith("application/x-amz-json")) {
                JsonNode json = reply.json();
                if (reply.status() >= 400) {
                    return ((ObjectNode) json).retain(OF_ERRORS);
                }
                return withoutMembersOfOneRun(json);
            }
            ObjectNode answer = JSON.createObjectNode()
                    .put("sha256", HexFormat.of().formatHex(Client.sha256().digest(reply.body())));
            reply.headers().map().forEach((name, values) -> {
                if (name.startsWith("keptlog-")) {
                    answer.put(name, String.join(", ", values));
                }
            });
            return answer;
        }

        private static JsonNode withoutMembersOfOneRun(JsonNode json) {
            for (String name : OF_ONE_RUN) {
                json.findParents(name).forEach(parent -> ((ObjectNode) parent).remove(name));
            }
            if (json.path("QueueUrls") instanceof ArrayNode urls) {
                // They begin with the address at which the server was called.
                for (int i = 0; i < urls.size(); i++) {
                    urls.set(i, URI.create(urls.get(i).asString()).getPath());
                }
            }
            return json;
        }

        /** Asks again; what the answer lacks or says differently, one line each. */
        List<String> differences(URI server, Client client) {
            Exchange now = ask(server, client, method, path, headers, body, events);
            var found = new ArrayList<String>();
            if (hasEndedLogin()) {
                if (now.status / 100 != 4) {
                    found.add("status " + now.status + " for a login that has ended");
                }
            } else if (now.status != status) {
                found.add("status " + now.status + " instead of " + status + ": " + now.answer);
            } else {
                compare("", withoutMembersOfOneRun(answer.deepCopy()), now.answer, found);
            }
            return found.stream().map(line -> method + " " + path + " " + line).toList();
        }

        /** Sessions whose id lacks their user, and temporary keys without their issuer's URL, end with an upgrade. */
        private boolean hasEndedLogin() {
            String key = headers.get("session");
            if (key != null) {
                byte[] content = Base64.getUrlDecoder().decode(key.substring(Secrets.SESSION_TOKEN_PREFIX.length()));
                return content[content.length - 1 - Long.BYTES] != (byte) 0xFF;
            }
            String login = headers.getOrDefault("Authorization", "");
            if (!login.startsWith("Bearer eyJ")) {
                return false;
            }
            JsonNode claims = JSON.readTree(Base64.getUrlDecoder().decode(login.split("\\.", -1)[1]));
            return claims.has("gen") && !claims.path("jti").asString().contains(".");
        }

        static void compare(String at, JsonNode expected, JsonNode actual, List<String> found) {
            if (expected.isObject() && actual.isObject()) {
                expected.properties()
                        .forEach(member -> compare(
                                at + "/" + member.getKey(), member.getValue(), actual.path(member.getKey()), found));
            } else if (expected.isArray() && actual.isArray() && expected.size() == actual.size()) {
                for (int i = 0; i < expected.size(); i++) {
                    compare(at + "/" + i, expected.get(i), actual.get(i), found);
                }
            } else if (!expected.equals(actual)) {
                found.add(at + " is " + (actual.isMissingNode() ? "missing" : actual) + " instead of " + expected);
            }
        }
    }
}
