// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.admin;

import static io.keptlog.cli.admin.GroupText.safe;

import io.keptlog.cli.client.ServerClient;
import io.keptlog.cli.client.ServerCommand;
import io.keptlog.cli.terminal.OutputOption;
import io.keptlog.cli.terminal.Table;
import java.io.IOException;
import java.util.List;
import java.util.stream.Collectors;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.StringNode;

@Command(
        name = "status",
        description =
                "Lists what needs attention in the storage, the archive, the cluster and the groups, and says what to do. Findings do not change the exit code.",
        footer = ServerCommand.EXIT_CODES)
public final class StatusCommand extends ServerCommand {
    private static final Table FINDINGS = new Table("SEVERITY", "REASON", "WHERE", "WHAT");

    @Mixin
    private final OutputOption output = new OutputOption();

    @Override
    protected void run(ServerClient client) throws IOException {
        JsonNode findings = client.get("/attention").path("findings");
        output.print(
                findings,
                findings.isEmpty()
                        ? "Nothing needs attention."
                        : FINDINGS.text(findings, StatusCommand::row) + advice(findings) + stacks(findings));
    }

    /** In the finding of a stall, a stack follows the first line. */
    private static List<String> lines(JsonNode finding) {
        JsonNode text = finding.path("text");
        return finding.path("reason").asString().endsWith("_stalled")
                ? text.asString()
                        .lines()
                        .map(line -> safe(StringNode.valueOf(line)))
                        .toList()
                : List.of(safe(text));
    }

    /** Many findings have the same advice, which is printed once. */
    private static String advice(JsonNode findings) {
        String lines = findings.valueStream()
                .filter(finding -> finding.has("advice"))
                .map(finding -> "\n" + safe(finding.path("reason")) + ": " + safe(finding.path("advice")))
                .distinct()
                .collect(Collectors.joining());
        return lines.isEmpty() ? "" : "\n\nWhat to do:" + lines;
    }

    private static String stacks(JsonNode findings) {
        return findings.valueStream()
                .map(StatusCommand::lines)
                .filter(lines -> lines.size() > 1)
                .map(lines -> "\n\n" + String.join("\n", lines.subList(1, lines.size())))
                .collect(Collectors.joining());
    }

    private static List<String> row(JsonNode finding) {
        return List.of(
                safe(finding.path("severity")),
                safe(finding.path("reason")),
                where(finding),
                lines(finding).getFirst());
    }

    private static String where(JsonNode finding) {
        JsonNode group = finding.path("group");
        if (group.isObject()) {
            return "group " + safe(group.path("name")) + " of " + safe(group.path("stream_name")) + "/"
                    + safe(group.path("topic_name"));
        }
        return finding.has("bookie") ? "bookie " + safe(finding.path("bookie")) : "server";
    }
}
