// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.admin;

import io.keptlog.cli.client.Names;
import io.keptlog.cli.client.ServerClient;
import io.keptlog.cli.client.ServerCommand;
import io.keptlog.cli.client.ServerOptions;
import io.keptlog.cli.terminal.OutputOption;
import io.keptlog.cli.terminal.Table;
import java.io.IOException;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Map;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import tools.jackson.databind.JsonNode;

@Command(
        name = "recovery",
        description = "Lists and resolves reports of damage.",
        footer = ServerCommand.EXIT_CODES,
        synopsisSubcommandLabel = "(list | resolve)")
public final class RecoveryCommand {
    private static final Table REPORTS =
            new Table("ID", "TIME", "TOPIC", "PARTITION", "FOUND", "ACTION", "OPEN", "DETAIL");

    @Command(aliases = "ls", description = "Lists all reports, oldest first.")
    void list(@Mixin ServerOptions server, @Mixin OutputOption output) throws IOException {
        try (ServerClient client = server.connect()) {
            var names = new Names(client);
            output.print(client.get("/recovery"), REPORTS, report -> row(report, names));
        }
    }

    /** The partition keeps its IDs, because 'keptlog repair' needs them. */
    private static List<String> row(JsonNode report, Names names) {
        String stream = report.path("stream_id").asString("");
        String topic = report.path("topic_id").asString("");
        String name = stream.isEmpty() ? "" : names.topic(stream, topic);
        return List.of(
                report.path("id").asString(),
                Instant.parse(report.path("time").asString())
                        .truncatedTo(ChronoUnit.SECONDS)
                        .toString(),
                name.isEmpty() ? "-" : names.stream(stream) + "/" + name,
                stream.isEmpty()
                        ? "-"
                        : stream + "/" + topic + "/"
                                + report.path("partition_id").asString(),
                report.path("found").asString(),
                report.path("action").asString(),
                report.path("open").asBoolean() ? "yes" : "no",
                report.path("detail").asString());
    }

    @Command(description = "Marks a report as resolved. This repairs nothing.")
    void resolve(
            @Mixin ServerOptions server,
            @Mixin OutputOption output,
            @Parameters(paramLabel = "ID", description = "ID of the report.") long id,
            @Option(names = "--delete-quarantined", description = "Also delete the damaged bytes that were set aside.")
                    boolean deleteQuarantined)
            throws IOException, InterruptedException {
        try (ServerClient client = server.connect()) {
            JsonNode resolved = client.json(
                    "POST", "/recovery/" + id + "/resolve?delete_quarantined=" + deleteQuarantined, Map.of());
            output.print(
                    resolved,
                    "Resolved report " + id
                            + ". That only closes the report; 'keptlog verify' shows whether damage is left.");
        }
    }
}
