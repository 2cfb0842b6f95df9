// SPDX-License-Identifier: Apache-2.0
package io.keptlog.model;

import io.keptlog.model.server.Server;
import io.keptlog.system.harness.Calls;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.Reply;
import io.keptlog.system.harness.SqsClient;
import java.time.Clock;
import java.time.Instant;
import java.time.ZoneOffset;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Supplier;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import software.amazon.awssdk.http.ContentStreamProvider;
import software.amazon.awssdk.http.SdkHttpMethod;
import software.amazon.awssdk.http.SdkHttpRequest;
import software.amazon.awssdk.http.auth.aws.signer.AwsV4HttpSigner;
import software.amazon.awssdk.identity.spi.AwsCredentialsIdentity;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

/** The server's two APIs. Every request and its reply go into the printed history. */
final class Api {
    private static final AwsV4HttpSigner SIGNER = AwsV4HttpSigner.create();
    private static final int ATTEMPTS_MAX = 8;
    /** Without chains, whose bodies are no text. */
    private static final Pattern SHAREABLE =
            Pattern.compile("(?!.*split=batches).*/(events|work|claims(/.*)?)(\\?.*)?");

    private final Model model;
    private String login = Client.basic(Client.USERNAME, Client.PASSWORD);
    private JsonNode key;

    /** Whether the connection of each request breaks before its reply. */
    boolean hangsUp;

    Api(Model model) {
        this.model = model;
    }

    static boolean isDone(Reply reply) {
        return reply.status() / 100 == 2;
    }

    static boolean isInDoubt(Reply reply) {
        return reply.status() < 0 || reply.status() >= 500;
    }

    /** @param body a text, or what is written as JSON */
    Call http(String method, String path, Object body, String... headers) {
        var all = new TreeMap<>(Map.of("Authorization", login, "Content-Type", Client.JSON));
        for (int i = 0; i < headers.length; i += 2) {
            all.put(headers[i], headers[i + 1]);
        }
        String text = text(body);
        return new Call(
                method + " " + path.replace(model.stream + "/topics/", "") + " " + String.join(" ", headers),
                () -> new Server.Request(method, path, all, text, hangsUp));
    }

    JsonNode get(String path) {
        return http("GET", path, "").insist().json();
    }

    Call sqs(String action, Group queue, Map<String, ?> members) {
        var all = new TreeMap<String, Object>(members);
        all.put("QueueUrl", queue.queue());
        return sqs(action, all);
    }

    Call sqs(String action, Map<String, ?> members) {
        return new Call(
                action,
                () -> signed(
                        "sqs",
                        Map.of("Content-Type", "application/x-amz-json-1.0", "X-Amz-Target", "AmazonSQS." + action),
                        text(members)));
    }

    /** All attempts of the call have the same invocation id. */
    Call sns(String action, Map<String, String> parameters) {
        String form = new TreeMap<>(parameters)
                .entrySet().stream()
                        .map(one -> "&" + SqsClient.encode(one.getKey(), one.getValue()))
                        .collect(Collectors.joining("", "Action=" + action, ""));
        var headers = Map.of(
                "Content-Type", "application/x-www-form-urlencoded", "amz-sdk-invocation-id", "step-" + model.step);
        return new Call(action, () -> signed("sns", headers, form));
    }

    String snsArn(String topic) {
        return "arn:aws:sns:local:" + key.path("account_id").asString() + ":" + topic;
    }

    void createKey(String stream) {
        key = http("POST", "/access-keys", Map.of("stream", stream, "name", "model-" + stream))
                .insist()
                .json();
    }

    /** Makes the calls of the action as another user, who gets an access key for them. */
    void as(String user, Runnable action) {
        as(Client.basic(user, Client.PASSWORD), key, () -> {
            createKey(model.stream.replace("/streams/", ""));
            if (!key.has("secret_access_key")) {
                // A crash has taken the reply.
                throw new Dice.NoChoice();
            }
            action.run();
        });
    }

    void withLogin(String otherLogin, Runnable action) {
        as(otherLogin, key, action);
    }

    void as(String otherLogin, JsonNode otherKey, Runnable action) {
        String ownLogin = login;
        JsonNode ownKey = key;
        try {
            login = otherLogin;
            key = otherKey;
            action.run();
        } finally {
            login = ownLogin;
            key = ownKey;
        }
    }

    String role(String user) {
        return "arn:aws:iam::" + key.path("account_id").asString() + ":role/" + user;
    }

    JsonNode temporaryKey(String id, String secret, String session) {
        return JsonMapper.shared()
                .valueToTree(Map.of(
                        "account_id",
                        key.path("account_id"),
                        "access_key_id",
                        id,
                        "secret_access_key",
                        secret,
                        "session_token",
                        session));
    }

    String arn(Group queue) {
        return "arn:aws:sqs:local:" + key.path("account_id").asString() + ":" + queue.queue();
    }

    static String text(Object body) {
        return body instanceof String text
                ? text
                : JsonMapper.shared().writeValueAsString(body instanceof Map<?, ?> map ? new TreeMap<>(map) : body);
    }

    private Server.Request signed(String service, Map<String, String> given, String body) {
        var request = SdkHttpRequest.builder()
                .method(SdkHttpMethod.POST)
                .uri(model.server.url() + "/")
                .applyMutation(builder -> given.forEach(builder::putHeader))
                .build();
        var headers = new TreeMap<String, String>();
        if (key.has("session_token")) {
            headers.put("X-Amz-Security-Token", key.path("session_token").asString());
        }
        SIGNER.sign(signing -> signing.identity(AwsCredentialsIdentity.create(
                                key.path("access_key_id").asString(),
                                key.path("secret_access_key").asString()))
                        .request(request)
                        .payload(ContentStreamProvider.fromUtf8String(body))
                        .putProperty(
                                AwsV4HttpSigner.SIGNING_CLOCK,
                                Clock.fixed(Instant.ofEpochMilli(model.now()), ZoneOffset.UTC))
                        .putProperty(AwsV4HttpSigner.SERVICE_SIGNING_NAME, service)
                        .putProperty(AwsV4HttpSigner.REGION_NAME, "local"))
                .request()
                .forEachHeader((name, values) -> headers.put(name, values.getFirst()));
        return new Server.Request("POST", "/", headers, body, hangsUp);
    }

    private boolean isShared(Server.Request sent) {
        return sent.method().equals("POST")
                && SHAREABLE.matcher(sent.path()).matches()
                && !sent.headers().containsKey("User-Agent")
                && model.swarm.has("shared calls", 3);
    }

    /** Sends it as the first call of a shared request, beside one that is refused. */
    private Reply sendShared(Server.Request sent) {
        String[] headers = sent.headers().entrySet().stream()
                .filter(header -> !header.getKey().equals("Authorization"))
                .map(header -> header.getKey() + ": " + header.getValue())
                .toArray(String[]::new);
        String calls = Calls.call(sent.path(), sent.body(), headers) + Calls.call("/streams", "{}");
        Reply reply = model.server.send(
                new Server.Request("POST", "/calls", Map.of("Authorization", login), calls, sent.hangsUp()));
        return isDone(reply) && !sent.hangsUp() ? Calls.answers(reply).getFirst() : reply;
    }

    final class Call {
        private final String name;
        private final Supplier<Server.Request> request;

        private Call(String name, Supplier<Server.Request> request) {
            this.name = name.strip();
            this.request = request;
        }

        void repeatBeside(int times) {
            model.trace.note(name + ", " + times + " times beside the next requests");
            model.node().repeatBeside(request.get(), times);
        }

        /** The reply is a success, in doubt, or one of these refusals. */
        Reply once(int... refusals) {
            Server.Request sent = request.get();
            model.expiries.requestBegins();
            Reply reply = isShared(sent) ? sendShared(sent) : model.server.send(sent);
            model.expiries.review();
            model.trace.exchange(name, sent.body(), reply);
            boolean expected = IntStream.of(refusals).anyMatch(status -> status == reply.status());
            Rule.SERVER_WORKS.require(
                    reply.status() < 500 || expected || model.isTroubled(), "%s has failed: %s", name, reply);
            Rule.SERVER_WORKS.require(isDone(reply) || isInDoubt(reply) || expected, "%s was refused: %s", name, reply);
            return reply;
        }

        /** Repeats the request until its outcome is known. A repeat may be refused because an earlier attempt has had its effect. */
        Reply insist(int... refusals) {
            Reply reply = once(refusals);
            for (int attempt = 1; isInDoubt(reply) && attempt < ATTEMPTS_MAX; attempt++) {
                if (reply.status() > 0) {
                    model.calm();
                }
                reply = once(400, 404, 409);
            }
            Rule.SERVER_WORKS.require(!isInDoubt(reply), "%s keeps failing: %s", name, reply);
            return reply;
        }
    }
}
