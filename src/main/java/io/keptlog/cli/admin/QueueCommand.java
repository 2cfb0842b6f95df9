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
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ArrayNode;

@Command(
        name = "queue",
        description = "Creates, lists, shows and deletes SQS queues, and sends dead letters back.",
        footer = ServerCommand.EXIT_CODES,
        synopsisSubcommandLabel = "(create | list | show | send-back | delete)",
        subcommands = SendBackCommand.class)
public final class QueueCommand {
    private static final String STREAM = "Name or ID of the stream.";
    private static final String QUEUE = "Name of the queue.";
    private static final Table QUEUES = new Table(
            "NAME", "DURABILITY", "READY", "RUNNING", "RETRYING", "SCHEDULED", "DEAD", "DEAD LETTER QUEUE", "STATE");

    @Command(
            description = "Creates a queue with a persisted topic, and prints its URL.",
            footer = "Example: keptlog queue create shop mails -c lease=2m -c dead_letter_queue=mails-dead")
    void create(
            @Mixin ServerOptions server,
            @Mixin OutputOption output,
            @Parameters(paramLabel = "STREAM", description = STREAM) String stream,
            @Parameters(paramLabel = "NAME", description = "Name of the new queue. End it in .fifo for a FIFO queue.")
                    String name,
            @Option(names = "--topic", paramLabel = "TOPIC", description = "Put the queue on this existing topic.")
                    @Nullable
                    String topic,
            @Option(
                            names = {"-c", "--option"},
                            paramLabel = "KEY=VALUE",
                            description = "An option of a group, such as dead_letter_queue.")
                    @Nullable
                    Map<String, String> options)
            throws IOException, InterruptedException {
        Map<String, @Nullable Object> body = new HashMap<>();
        body.put("name", name);
        body.put("topic", topic);
        body.put("options", options);
        try (ServerClient client = server.connect()) {
            JsonNode created = client.json("POST", path(stream), body);
            output.print(created, created.path("url").asString());
        }
    }

    @Command(aliases = "ls", description = "Lists a stream's queues with their counts.")
    void list(
            @Mixin ServerOptions server,
            @Mixin OutputOption output,
            @Parameters(paramLabel = "STREAM", description = STREAM) String stream)
            throws IOException {
        try (ServerClient client = server.connect()) {
            ArrayNode all = Output.JSON.createArrayNode();
            String after = "";
            JsonNode page;
            do {
                page = client.get(path(stream) + "?after=" + ServerClient.encoded(after));
                for (JsonNode queue : page.path("queues")) {
                    all.add(queue);
                    after = queue.path("name").asString();
                }
            } while (page.path("more").asBoolean(false));
            output.print(all, QUEUES, QueueCommand::row);
            GroupText.warnIfIncomplete(all.findValues("group"));
        }
    }

    private static List<String> row(JsonNode queue) {
        Stream<String> cells = Stream.of(
                        "/name",
                        "/durability",
                        "/group/ready",
                        "/group/claimed",
                        "/group/retrying",
                        "/group/scheduled",
                        "/group/dead",
                        "/dead_letter_queue")
                .map(member -> GroupText.safe(queue.at(member)));
        return Stream.concat(cells, Stream.of(GroupText.state(queue.path("group"))))
                .toList();
    }

    @Command(aliases = "describe", description = "Shows a queue's URL, topic, options and counts.")
    void show(
            @Mixin ServerOptions server,
            @Mixin OutputOption output,
            @Parameters(paramLabel = "STREAM", description = STREAM) String stream,
            @Parameters(paramLabel = "QUEUE", description = QUEUE) String name)
            throws IOException {
        try (ServerClient client = server.connect()) {
            JsonNode queue = client.get(path(stream) + ServerClient.path(name));
            JsonNode group = queue.path("group");
            output.print(
                    queue,
                    String.join(
                            "\n",
                            "URL: " + GroupText.safe(queue.path("url")),
                            "Topic: " + GroupText.safe(queue.path("topic_name")),
                            "Group: " + GroupText.safe(group.path("name")),
                            GroupText.options(group) + deadLetters(client, stream, queue),
                            "",
                            QUEUES.text(List.of(queue), QueueCommand::row)));
            GroupText.warnIfIncomplete(List.of(group));
        }
    }

    /** Nothing, or lines that each begin with a line break. */
    private static String deadLetters(ServerClient client, String stream, JsonNode queue) throws IOException {
        if (!queue.path("gets_dead_letters").asBoolean(false)) {
            return "";
        }
        List<String> sources = queue.path("dead_letter_sources")
                .valueStream()
                .map(source -> GroupText.safe(source.path("name")))
                .toList();
        JsonNode task = client.get(
                        SendBackCommand.path(stream, queue.path("name").asString()))
                .path("tasks")
                .path(0);
        return "\nDead letter queue of: "
                + (sources.isEmpty() ? "queues that you may not read" : String.join(", ", sources))
                + ". 'keptlog queue send-back' runs its messages again; skipping one also ends its source's dead job."
                + (task.isMissingNode()
                        ? ""
                        : "\nMove task of " + GroupText.safe(task.path("started")) + ": " + SendBackCommand.text(task));
    }

    @Command(description = "Deletes a queue, and its topic if that was made for it and has no other group.")
    void delete(
            @Mixin ServerOptions server,
            @Mixin OutputOption output,
            @Parameters(paramLabel = "STREAM", description = STREAM) String stream,
            @Parameters(paramLabel = "QUEUE", description = QUEUE) String name,
            @Option(names = "--yes", description = "Confirm the deletion.") boolean sure)
            throws IOException, InterruptedException {
        if (!sure) {
            throw new Misuse(
                    "Nothing was deleted. Add --yes to delete queue " + name + " with its unfinished messages.");
        }
        try (ServerClient client = server.connect()) {
            NumericNames.requireUnambiguous(client, "/streams", "name", stream);
            client.delete(path(stream) + ServerClient.path(name));
            output.printDone("deleted", name, "Deleted queue " + name + ".");
        }
    }

    private static String path(String stream) {
        return ServerClient.path("streams", stream, "queues");
    }
}
