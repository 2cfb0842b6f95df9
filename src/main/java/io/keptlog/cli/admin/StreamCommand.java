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
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import tools.jackson.databind.JsonNode;

@Command(
        name = "stream",
        description = "Creates, lists, shows, renames and deletes streams.",
        footer = ServerCommand.EXIT_CODES,
        synopsisSubcommandLabel = "(create | list | show | update | delete)")
public final class StreamCommand {
    private static final Table STREAMS = new Table("ID", "NAME", "TOPICS", "MESSAGES", "SIZE");

    @Command(description = "Creates a stream.")
    void create(
            @Mixin ServerOptions server,
            @Mixin OutputOption output,
            @Parameters(paramLabel = "NAME", description = "Name of the new stream.") String stream,
            @Option(
                            names = {"-c", "--option"},
                            paramLabel = "KEY=VALUE",
                            description = "An option of the stream, for example -c ensemble_size=3. GET /options/stream"
                                    + " lists all options.")
                    @Nullable
                    Map<String, String> options)
            throws IOException, InterruptedException {
        NumericNames.requireName(stream);
        try (ServerClient client = server.connect()) {
            Map<String, Object> body = new HashMap<>(Map.of("name", stream));
            if (options != null && !options.isEmpty()) {
                body.put("options", options);
            }
            JsonNode created = client.json("POST", "/streams", body);
            output.print(
                    created,
                    "Created stream " + created.path("name").asString() + " (ID "
                            + created.path("id").asString() + ").");
        }
    }

    @Command(aliases = "ls", description = "Lists all streams.")
    void list(@Mixin ServerOptions server, @Mixin OutputOption output) throws IOException {
        try (ServerClient client = server.connect()) {
            JsonNode all = client.get("/streams");
            output.print(all, STREAMS, StreamCommand::row);
        }
    }

    private static List<String> row(JsonNode stream) {
        return List.of(
                stream.path("id").asString(),
                stream.path("name").asString(),
                stream.path("topics_count").asString(),
                stream.path("messages_count").asString(),
                Output.size(stream.path("size")));
    }

    @Command(description = "Shows a stream and its topics. Without -o, prints JSON unless the output is a terminal.")
    void show(
            @Mixin ServerOptions server,
            @Mixin OutputOption output,
            @Parameters(paramLabel = "STREAM", description = "Name or ID of the stream.") String stream)
            throws IOException {
        try (ServerClient client = server.connect()) {
            JsonNode found = client.get(ServerClient.path("streams", stream));
            output.printForReader(
                    found,
                    TopicCommand.summary("Stream", found)
                            + TopicCommand.TOPICS.text(found.path("topics"), TopicCommand::row));
            TopicCommand.warnOfDamage(client, stream, found.path("topics"));
        }
    }

    @Command(description = "Renames a stream. Clients that use its old name will no longer find it.")
    void update(
            @Mixin ServerOptions server,
            @Mixin OutputOption output,
            @Parameters(paramLabel = "STREAM", description = "Name or ID of the stream.") String stream,
            @Option(names = "--name", required = true, paramLabel = "NAME", description = "New name of the stream.")
                    String name)
            throws IOException, InterruptedException {
        NumericNames.requireName(name);
        try (ServerClient client = server.connect()) {
            NumericNames.requireUnambiguous(client, "/streams", "name", stream);
            client.json("PUT", ServerClient.path("streams", stream), Map.of("name", name));
            output.printDone("updated", name, "Renamed stream " + stream + " to " + name + ".");
        }
    }

    @Command(description = "Deletes a stream with all its topics and messages.")
    void delete(
            @Mixin ServerOptions server,
            @Mixin OutputOption output,
            @Parameters(paramLabel = "STREAM", description = "Name or ID of the stream.") String stream,
            @Option(names = "--yes", description = "Confirm the deletion.") boolean sure)
            throws IOException, InterruptedException {
        try (ServerClient client = server.connect()) {
            if (!sure) {
                throw new Misuse(
                        "Nothing was deleted. Add --yes to delete stream " + stream + " and all its messages.");
            }
            NumericNames.requireUnambiguous(client, "/streams", "name", stream);
            client.delete(ServerClient.path("streams", stream));
            output.printDone("deleted", stream, "Deleted stream " + stream + ".");
        }
    }
}
