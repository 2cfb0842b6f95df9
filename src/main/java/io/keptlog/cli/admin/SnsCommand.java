// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.admin;

import io.keptlog.cli.client.NumericNames;
import io.keptlog.cli.client.ServerClient;
import io.keptlog.cli.client.ServerCommand;
import io.keptlog.cli.client.ServerOptions;
import io.keptlog.cli.terminal.Misuse;
import io.keptlog.cli.terminal.Output;
import io.keptlog.cli.terminal.OutputOption;
import io.keptlog.cli.terminal.Table;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.ObjectNode;

@Command(
        name = "sns",
        description = "Manages SNS topics, which copy each message to their queues, and publishes to them.",
        footer = ServerCommand.EXIT_CODES,
        synopsisSubcommandLabel = "(create | list | show | subscribe | unsubscribe | publish | delete)")
public final class SnsCommand {
    private static final String STREAM = "Name or ID of the stream.";
    private static final String TOPIC = "Name of the SNS topic.";
    private static final String QUEUE = "Name of the queue.";
    private static final Table TOPICS = new Table("NAME", "PUBLISHED", "UNROUTED", "FAILED", "QUEUES");
    private static final Table SUBSCRIPTIONS = new Table("QUEUE", "DELIVERED", "FILTERED", "DROPPED", "ATTRIBUTES");
    private static final Table MATCHES = new Table("QUEUE", "RESULT");
    /** No SNS topic takes a larger message. */
    private static final int MESSAGE_MAX_BYTES = 1 << 20;

    @Command(description = "Creates an SNS topic. End its name in .fifo for a FIFO topic.")
    void create(
            @Mixin ServerOptions server,
            @Mixin OutputOption output,
            @Parameters(paramLabel = "STREAM", description = STREAM) String stream,
            @Parameters(paramLabel = "TOPIC", description = TOPIC) String name,
            @Option(
                            names = {"-a", "--attribute"},
                            paramLabel = "KEY=VALUE",
                            description = "An attribute, such as ContentBasedDeduplication=true.")
                    @Nullable
                    Map<String, String> attributes)
            throws IOException, InterruptedException {
        try (ServerClient client = server.connect()) {
            output.print(
                    client.json("POST", path(stream), Map.of("name", name, "attributes", orNone(attributes))),
                    "SNS topic " + name + " is ready.");
        }
    }

    @Command(aliases = "ls", description = "Lists a stream's SNS topics with their counts.")
    void list(
            @Mixin ServerOptions server,
            @Mixin OutputOption output,
            @Parameters(paramLabel = "STREAM", description = STREAM) String stream,
            @Option(names = "--queue", paramLabel = "QUEUE", description = "Only the topics that feed this queue.")
                    @Nullable
                    String queue)
            throws IOException {
        try (ServerClient client = server.connect()) {
            ArrayNode all = Output.JSON.createArrayNode();
            String only = queue == null ? "" : "&queue=" + ServerClient.encoded(queue);
            String after = "";
            JsonNode page;
            do {
                page = client.get(path(stream) + "?after=" + ServerClient.encoded(after) + only);
                for (JsonNode topic : page.path("topics")) {
                    all.add(topic);
                    after = topic.path("name").asString();
                }
            } while (page.path("more").asBoolean(false));
            output.print(all, TOPICS, SnsCommand::topicRow);
        }
    }

    @Command(
            aliases = "describe",
            description = "Shows what each subscription got, or filtered out, since the server started.")
    void show(
            @Mixin ServerOptions server,
            @Mixin OutputOption output,
            @Parameters(paramLabel = "STREAM", description = STREAM) String stream,
            @Parameters(paramLabel = "TOPIC", description = TOPIC) String name)
            throws IOException {
        try (ServerClient client = server.connect()) {
            JsonNode topic = client.get(path(stream) + ServerClient.path(name));
            output.print(
                    topic,
                    TOPICS.text(List.of(topic), SnsCommand::topicRow) + lastRefusal(topic) + "\n\n"
                            + SUBSCRIPTIONS.text(
                                    topic.path("subscriptions").valueStream().toList(), SnsCommand::subscriptionRow));
        }
    }

    @Command(
            description = "Subscribes a queue, or changes the given attributes of its subscription.",
            footer = "Example: keptlog sns subscribe shop orders billing -a 'FilterPolicy={\"kind\": [\"paid\"]}'")
    void subscribe(
            @Mixin ServerOptions server,
            @Mixin OutputOption output,
            @Parameters(paramLabel = "STREAM", description = STREAM) String stream,
            @Parameters(paramLabel = "TOPIC", description = TOPIC) String name,
            @Parameters(paramLabel = "QUEUE", description = QUEUE) String queue,
            @Option(
                            names = {"-a", "--attribute"},
                            paramLabel = "KEY=VALUE",
                            description = "RawMessageDelivery, FilterPolicy or FilterPolicyScope.")
                    @Nullable
                    Map<String, String> attributes)
            throws IOException, InterruptedException {
        try (ServerClient client = server.connect()) {
            output.print(
                    client.json("PUT", subscriptionPath(stream, name, queue), Map.of("attributes", orNone(attributes))),
                    "Queue " + queue + " is subscribed to " + name + ".");
        }
    }

    @Command(description = "Ends a subscription. The queue keeps its messages.")
    void unsubscribe(
            @Mixin ServerOptions server,
            @Mixin OutputOption output,
            @Parameters(paramLabel = "STREAM", description = STREAM) String stream,
            @Parameters(paramLabel = "TOPIC", description = TOPIC) String name,
            @Parameters(paramLabel = "QUEUE", description = QUEUE) String queue)
            throws IOException, InterruptedException {
        try (ServerClient client = server.connect()) {
            NumericNames.requireUnambiguous(client, "/streams", "name", stream);
            client.delete(subscriptionPath(stream, name, queue));
            output.printDone("unsubscribed", queue, "Unsubscribed queue " + queue + " from " + name + ".");
        }
    }

    @Command(
            description = "Publishes a message, and shows which subscriptions it matches.",
            footer = "Example: keptlog sns publish shop orders 'Order 7' -a kind=paid -a total:Number=12.5 --dry-run")
    void publish(
            @Mixin ServerOptions server,
            @Mixin OutputOption output,
            @Parameters(paramLabel = "STREAM", description = STREAM) String stream,
            @Parameters(paramLabel = "TOPIC", description = TOPIC) String name,
            @Parameters(paramLabel = "MESSAGE", description = "The message, or - for standard input.") String message,
            @Option(
                            names = {"-a", "--attribute"},
                            paramLabel = "NAME[:TYPE]=VALUE",
                            description =
                                    "A message attribute. Its type is String, unless you name another, such as Number.")
                    @Nullable
                    Map<String, String> attributes,
            @Option(names = "--subject", paramLabel = "TEXT", description = "The subject, which only envelopes have.")
                    @Nullable
                    String subject,
            @Option(
                            names = "--group-id",
                            paramLabel = "ID",
                            description = "The message group, which a FIFO topic needs.")
                    @Nullable
                    String groupId,
            @Option(
                            names = "--deduplication-id",
                            paramLabel = "ID",
                            description = "The deduplication id, for a FIFO topic.")
                    @Nullable
                    String deduplicationId,
            @Option(
                            names = "--idempotency-key",
                            paramLabel = "KEY",
                            description =
                                    "Makes a retry safe: the same key and message store no second copy. A FIFO topic uses --deduplication-id instead.")
                    @Nullable
                    String idempotencyKey,
            @Option(names = "--dry-run", description = "Publish nothing, and only show the subscriptions.")
                    boolean dryRun)
            throws IOException, InterruptedException {
        if (idempotencyKey != null && !idempotencyKey.matches("[!-~]+")) {
            throw new Misuse("--idempotency-key must be printable ASCII without spaces, and not empty.");
        }
        Map<String, String> headers = idempotencyKey == null ? Map.of() : Map.of("Idempotency-Key", idempotencyKey);
        ObjectNode body = Output.JSON
                .createObjectNode()
                .put("message", message.equals("-") ? standardInput() : message)
                .put("subject", subject)
                .put("group_id", groupId)
                .put("deduplication_id", deduplicationId)
                .put("dry_run", dryRun);
        orNone(attributes).forEach((key, value) -> {
            String[] nameAndType = key.split(":", 2);
            body.withObjectProperty("attributes")
                    .putObject(nameAndType[0])
                    .put("type", nameAndType.length == 2 ? nameAndType[1] : "String")
                    .put("value", value);
        });
        try (ServerClient client = server.connect()) {
            JsonNode reply = client.json("POST", path(stream) + ServerClient.path(name, "publish"), body, headers);
            List<JsonNode> subscriptions =
                    reply.path("subscriptions").valueStream().toList();
            output.print(
                    reply,
                    outcome(reply)
                            + (subscriptions.isEmpty()
                                    ? " The topic has no subscriptions."
                                    : "\n\n" + MATCHES.text(subscriptions, SnsCommand::matchRow)));
        }
    }

    private static String outcome(JsonNode reply) {
        if (!reply.has("message_id")) {
            return "Nothing was published.";
        }
        String what = reply.path("duplicate").asBoolean(false) ? "Dropped as a duplicate of" : "Published";
        return what + " message " + GroupText.safe(reply.path("message_id")) + ".";
    }

    private static String standardInput() throws IOException {
        byte[] bytes = System.in.readNBytes(MESSAGE_MAX_BYTES + 1);
        if (bytes.length > MESSAGE_MAX_BYTES) {
            throw new Misuse("A message can have at most " + MESSAGE_MAX_BYTES + " bytes.");
        }
        try {
            return StandardCharsets.UTF_8
                    .newDecoder()
                    .decode(ByteBuffer.wrap(bytes))
                    .toString();
        } catch (CharacterCodingException e) {
            throw new IOException("The message must be text in UTF-8.", e);
        }
    }

    private static List<String> matchRow(JsonNode subscription) {
        String ifMatching =
                subscription.path("queue_exists").asBoolean() ? "matches" : "matches, but the queue is missing";
        return List.of(
                GroupText.safe(subscription.path("queue")),
                subscription.path("matches").asBoolean() ? ifMatching : "filtered out");
    }

    @Command(description = "Deletes an SNS topic with its subscriptions. The queues keep their messages.")
    void delete(
            @Mixin ServerOptions server,
            @Mixin OutputOption output,
            @Parameters(paramLabel = "STREAM", description = STREAM) String stream,
            @Parameters(paramLabel = "TOPIC", description = TOPIC) String name,
            @Option(names = "--yes", description = "Confirm the deletion.") boolean sure)
            throws IOException, InterruptedException {
        if (!sure) {
            throw new Misuse("Nothing was deleted. Add --yes to delete SNS topic " + name + " with its subscriptions.");
        }
        try (ServerClient client = server.connect()) {
            NumericNames.requireUnambiguous(client, "/streams", "name", stream);
            client.delete(path(stream) + ServerClient.path(name));
            output.printDone("deleted", name, "Deleted SNS topic " + name + ".");
        }
    }

    private static List<String> topicRow(JsonNode topic) {
        return List.of(
                GroupText.safe(topic.path("name")),
                (topic.path("complete").asBoolean(true) ? "" : "at least ") + GroupText.safe(topic.path("published")),
                GroupText.safe(topic.path("unrouted")),
                GroupText.safe(topic.path("failed")),
                topic.path("subscriptions")
                        .valueStream()
                        .map(SnsCommand::queueOf)
                        .collect(Collectors.joining(", ")));
    }

    private static String lastRefusal(JsonNode topic) {
        JsonNode last = topic.path("last_refusal");
        return last.isObject()
                ? "\n\nRefused: " + GroupText.safe(topic.path("refused")) + "\nLast refusal: "
                        + Output.time(last.path("at")) + " " + GroupText.safe(last.path("reason"))
                : "";
    }

    private static List<String> subscriptionRow(JsonNode subscription) {
        return List.of(
                queueOf(subscription) + (subscription.path("dropped").asBoolean(false) ? " (switched off)" : ""),
                GroupText.safe(subscription.path("delivered")),
                GroupText.safe(subscription.path("filtered")),
                GroupText.safe(subscription.path("missing")),
                subscription
                        .path("attributes")
                        .propertyStream()
                        .map(attribute -> attribute.getKey() + "=" + GroupText.safe(attribute.getValue()))
                        .collect(Collectors.joining(" ")));
    }

    private static String queueOf(JsonNode subscription) {
        return GroupText.safe(subscription.path("queue")) + (subscription.hasNonNull("topic_id") ? "" : " (missing)");
    }

    private static Map<String, String> orNone(@Nullable Map<String, String> attributes) {
        return attributes == null ? Map.of() : attributes;
    }

    private static String subscriptionPath(String stream, String topic, String queue) {
        return path(stream) + ServerClient.path(topic, "subscriptions", queue);
    }

    private static String path(String stream) {
        return ServerClient.path("streams", stream, "sns-topics");
    }
}
