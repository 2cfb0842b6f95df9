// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.admin;

import io.keptlog.cli.client.ServerClient;
import io.keptlog.cli.terminal.Output;
import io.keptlog.cli.terminal.Table;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.StringJoiner;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import tools.jackson.databind.JsonNode;

@Command(
        name = "tasks",
        description = "Shows how many jobs of each task are done, have failed and have died, and how long they take.",
        footer = "Example: keptlog group tasks tasks docs docs --task ocr")
final class TasksCommand extends GroupCommand.Subcommand {
    private static final Table TASKS =
            new Table("TASK", "DONE", "FAILED", "DIED", "PER-MINUTE", "FAILURES", "WAIT", "WAIT-P95", "RUN", "RUN-P95");
    private static final Table REASONS = new Table("COUNT", "LATEST", "REASON");

    @Option(
            names = "--task",
            paramLabel = "TASK",
            description = "Shows only this task, with the commonest reasons of its failures.")
    private String task = "";

    @Override
    protected void run(ServerClient client) throws IOException {
        JsonNode figures = client.get(path() + "/tasks?task=" + ServerClient.encoded(task));
        output.print(figures, text(figures));
        if (!figures.path("complete").asBoolean()) {
            Output.warn("a broker did not answer, so the figures may be too low.");
        }
    }

    private static String text(JsonNode figures) {
        Instant since = Instant.ofEpochSecond(figures.path("counted_since").asLong());
        var tasks = new ArrayList<>(figures.path("tasks").values());
        if (tasks.isEmpty()) {
            return "No job of such a task has run since " + since + ".";
        }
        figures.optional("other_tasks").ifPresent(tasks::add);
        var text = new StringJoiner("\n\n").add(TASKS.text(tasks, TasksCommand::row));
        JsonNode reasons = tasks.getFirst().path("reasons");
        if (!reasons.isEmpty()) {
            text.add(REASONS.text(
                    reasons,
                    one -> List.of(
                            one.path("count").asString(),
                            GroupText.message(one),
                            one.path("reason").asString())));
        }
        return text.add("Counted since " + since + ". The rate, the share of failures and the times cover the last "
                        + Output.duration(figures.path("recent_seconds").asLong() * 1_000)
                        + ". WAIT and RUN are medians.")
                .toString();
    }

    private static List<String> row(JsonNode task) {
        return List.of(
                task.path("name").asString("(other tasks)"),
                task.path("done").asString(),
                task.path("failed").asString(),
                task.path("died").asString(),
                String.format(
                        Locale.ROOT, "%.2f", 60 * task.at("/recent/per_second").asDouble()),
                String.format(
                        Locale.ROOT,
                        "%.1f%%",
                        100 * task.at("/recent/failure_share").asDouble()),
                time(task.at("/wait/median_ms")),
                time(task.at("/wait/p95_ms")),
                time(task.at("/run/median_ms")),
                time(task.at("/run/p95_ms")));
    }

    private static String time(JsonNode millis) {
        return millis.isMissingNode() ? "-" : Output.duration(millis.asLong());
    }
}
