// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.admin;

import io.keptlog.cli.client.NumericNames;
import io.keptlog.cli.client.ServerClient;
import io.keptlog.cli.client.ServerCommand;
import io.keptlog.cli.client.TopicName;
import io.keptlog.cli.terminal.Misuse;
import io.keptlog.cli.terminal.Output;
import io.keptlog.cli.terminal.OutputOption;
import io.keptlog.domain.claims.GroupOptions;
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
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.ObjectNode;

@Command(
        name = "group",
        description = "Manages consumer groups, and shows their lag and what holds them up.",
        footer = ServerCommand.EXIT_CODES,
        synopsisSubcommandLabel =
                "(list | show | create | update | pause | resume | reset | tasks | jobs | named | retry | skip | cancel | clear-lost | delete)",
        subcommands = {
            GroupCommand.ListAll.class,
            GroupCommand.Show.class,
            GroupCommand.Create.class,
            GroupCommand.Update.class,
            GroupCommand.Pause.class,
            GroupCommand.Resume.class,
            GroupCommand.Reset.class,
            TasksCommand.class,
            JobCommands.Jobs.class,
            GroupCommand.Named.class,
            JobCommands.RetryJobs.class,
            JobCommands.SkipJobs.class,
            GroupCommand.Cancel.class,
            GroupCommand.ClearLost.class,
            GroupCommand.Delete.class
        })
public final class GroupCommand {
    private static final String GROUPS = "/consumer-groups";

    @Command(
            name = "list",
            aliases = "ls",
            description =
                    "Lists groups with their lag: all, or those of a stream or topic. For a topic, also lists its plain consumers.")
    static final class ListAll extends ServerCommand {
        @Parameters(index = "0", arity = "0..1", paramLabel = "STREAM", description = "Name or ID of the stream.")
        private @Nullable String stream;

        @Parameters(index = "1", arity = "0..1", paramLabel = "TOPIC", description = "Name or ID of the topic.")
        private @Nullable String topic;

        @Mixin
        private final OutputOption output = new OutputOption();

        @Override
        protected void run(ServerClient client) throws IOException {
            ArrayNode rows = Output.JSON.createArrayNode();
            JsonNode found = stream == null ? null : client.get(ServerClient.path("streams", stream));
            boolean more = (found != null && topic != null)
                    ? addOfTopic(client, found, topic, rows)
                    : addAll(client, found, rows);
            output.print(rows, GroupText.LIST, GroupText::listed);
            if (more) {
                Output.warn("there are more than the server lists at once.");
            }
            GroupText.warnIfIncomplete(rows);
        }

        private static boolean addAll(ServerClient client, @Nullable JsonNode stream, ArrayNode rows)
                throws IOException {
            JsonNode all = client.get(GROUPS);
            for (JsonNode group : all.path("groups")) {
                if (stream == null || group.path("stream_id").equals(stream.path("id"))) {
                    rows.addObject().put("kind", "group").setAll((ObjectNode) group);
                }
            }
            return all.path("more").asBoolean(false);
        }

        private static boolean addOfTopic(ServerClient client, JsonNode stream, String topic, ArrayNode rows)
                throws IOException {
            // The zero tells the ID from a name of the same digits.
            String path = ServerClient.path("streams", "0" + stream.path("id").asString(), "topics", topic);
            JsonNode found = client.get(path);
            ObjectNode place = rows.objectNode()
                    .set("stream_id", stream.path("id"))
                    .set("stream_name", stream.path("name"))
                    .set("topic_id", found.path("id"))
                    .set("topic_name", found.path("name"));
            for (JsonNode group : client.get(path + GROUPS)) {
                rows.addObject().put("kind", "group").setAll(place).setAll((ObjectNode) group);
            }
            JsonNode consumers = client.get(path + "/consumers");
            for (JsonNode one : consumers.path("totals")) {
                if (one.path("consumer_kind").asString().equals("consumer")) {
                    String name = one.path(one.has("consumer_name") ? "consumer_name" : "consumer_id")
                            .asString();
                    rows.addObject()
                            .put("kind", "consumer")
                            .setAll(place)
                            .put("name", name)
                            .setAll((ObjectNode) one);
                }
            }
            return consumers.path("more").asBoolean(false);
        }
    }

    abstract static class Subcommand extends ServerCommand {
        @Mixin
        final TopicName topic = new TopicName();

        @Parameters(index = "2", paramLabel = "GROUP", description = "Name or ID of the group.")
        String group = "";

        @Mixin
        final OutputOption output = new OutputOption();

        String path() {
            return topic.path() + GROUPS + ServerClient.path(group);
        }

        String title() {
            return "group " + group + " of " + topic;
        }

        JsonNode change(ServerClient client, String method, String below, Object body)
                throws IOException, InterruptedException {
            requireUnambiguous(client);
            return client.json(method, path() + below, body);
        }

        void requireUnambiguous(ServerClient client) throws IOException {
            topic.requireUnambiguous(client);
            NumericNames.requireUnambiguous(client, topic.path() + GROUPS, "name", group);
        }
    }

    @Command(
            name = "show",
            aliases = "describe",
            description = "Shows a group's options, its lag in each partition, and the messages and keys that block.")
    static final class Show extends Subcommand {
        @Override
        protected void run(ServerClient client) throws IOException {
            JsonNode found = client.get(path());
            output.print(found, GroupText.details(topic.toString(), found));
            GroupText.warnIfIncomplete(List.of(found));
        }
    }

    @Command(
            name = "create",
            description = "Creates a group. Retention keeps its jobs until it has finished them.",
            footer =
                    "Example: keptlog group create shop orders billing -c max_deliveries=5 -c dead_letter_topic=failed")
    static final class Create extends Subcommand {
        @Option(
                names = {"-c", "--option"},
                paramLabel = "KEY=VALUE",
                description = "An option: " + GroupOptions.SUMMARY)
        private Map<String, String> options = new HashMap<>();

        @Override
        protected void run(ServerClient client) throws IOException, InterruptedException {
            NumericNames.requireName(group);
            JsonNode created = client.json(
                    "POST", topic.path() + GROUPS, Map.of("name", group, "options", options, "protects_jobs", true));
            output.print(
                    created, "Created " + title() + " (ID " + created.path("id").asString() + ").");
        }
    }

    @Command(name = "update", description = "Changes a group. Options that you don't name keep their values.")
    static final class Update extends Subcommand {
        @Option(
                names = {"-c", "--option"},
                paramLabel = "KEY=VALUE",
                description = "An option to change: " + GroupOptions.SUMMARY)
        private Map<String, String> options = new HashMap<>();

        @Option(names = "--reset", paramLabel = "KEY", description = "An option that returns to its default.")
        private List<String> reset = List.of();

        @Override
        protected void run(ServerClient client) throws IOException, InterruptedException {
            if (options.isEmpty() && reset.isEmpty()) {
                throw new Misuse("Nothing to change. Use -c KEY=VALUE or --reset KEY.");
            }
            change(client, "PUT", "", Map.of("options", options, "reset", reset));
            output.printDone("updated", group, "Updated " + title() + ".");
        }
    }

    @Command(
            name = "pause",
            description = "Stops handing out messages to workers. They can finish those that they have.")
    static final class Pause extends Subcommand {
        @Option(
                names = "--for",
                paramLabel = "DURATION",
                description = "Go on after this time, such as 30s or 2h. At most 1d.")
        private @Nullable String duration;

        @Override
        protected void run(ServerClient client) throws IOException, InterruptedException {
            if (duration != null) {
                String end = change(client, "POST", "/pause", Map.of("duration", duration))
                        .path("paused_until")
                        .asString();
                output.printDone("paused", group, "Paused " + title() + " until " + end + ".");
                return;
            }
            change(client, "PUT", "", Map.of("options", Map.of("paused", true)));
            output.printDone("paused", group, "Paused " + title() + ".");
        }
    }

    @Command(name = "resume", description = "Lets a paused group go on.")
    static final class Resume extends Subcommand {
        @Override
        protected void run(ServerClient client) throws IOException, InterruptedException {
            change(client, "PUT", "", Map.of("options", Map.of("paused", false)));
            output.printDone("resumed", group, "Resumed " + title() + ".");
        }
    }

    @Command(
            name = "reset",
            description =
                    "Runs a group's jobs from some time on again, and ends its open claims. Older jobs stay as they are.")
    static final class Reset extends Subcommand {
        @Option(
                names = "--to",
                required = true,
                paramLabel = "WHERE",
                description = "first, a time such as 2026-11-30T16:00:00Z, or an age such as 15m.")
        private String to = "";

        @Option(names = "--yes", description = "Confirm that jobs run again.")
        private boolean sure;

        @Option(
                names = "--include-skipped",
                description = "Also run skipped and cancelled jobs, and those whose end the group has forgotten.")
        private boolean includeSkipped;

        @Option(names = "--dry-run", description = "Only check that the reset is possible.")
        private boolean dryRun;

        @Override
        protected void run(ServerClient client) throws IOException, InterruptedException {
            if (!sure && !dryRun) {
                throw new Misuse("Nothing was changed. Add --yes to reset " + title() + ", which runs jobs again.");
            }
            Map<String, Object> body =
                    Map.of("to", to.replaceFirst(" ago$", ""), "include_skipped", includeSkipped, "dry_run", dryRun);
            change(client, "POST", "/reset", body);
            if (dryRun) {
                output.printDone("checked", group, "Would reset " + title() + " to " + to + ".");
            } else {
                output.printDone("reset", group, "Reset " + title() + " to " + to + ".");
            }
        }
    }

    @Command(
            name = "named",
            description =
                    "Shows the job of a name from --unique or --replace: the running one, else the waiting one, else the last.",
            footer = "Example: keptlog group named wiki changes indexer --task reindex --name doc-7")
    static final class Named extends Subcommand {
        @Option(names = "--name", required = true, paramLabel = "NAME", description = "The name of the jobs.")
        private String name = "";

        @Option(
                names = "--task",
                paramLabel = "TASK",
                description = "The whole name of their task. Without it, only jobs that have no task count.")
        private String task = "";

        @Option(
                names = "--key",
                paramLabel = "KEY",
                description = "Their key. Without it, only jobs that have no key count.")
        private String key = "";

        @Override
        protected void run(ServerClient client) throws IOException {
            JsonNode job = client.get(path() + "/jobs/named?name=" + ServerClient.encoded(name) + "&task="
                    + ServerClient.encoded(task) + "&key=" + ServerClient.encoded(key));
            output.print(job, JobText.story("Group " + group + " of " + topic, job));
        }
    }

    @Command(
            name = "cancel",
            description =
                    "Cancels the waiting jobs that were sent with a name, by --unique or --replace, whatever their keys are. Running jobs and dead letters stay.",
            footer = "Example: keptlog group cancel wiki changes indexer --task reindex --name doc-7")
    static final class Cancel extends Subcommand {
        @Option(names = "--name", required = true, paramLabel = "NAME", description = "The name of the jobs.")
        private String name = "";

        @Option(
                names = "--task",
                paramLabel = "TASK",
                description = "The whole name of their task. Without it, only jobs that have no task are cancelled.")
        private @Nullable String task;

        @Override
        protected void run(ServerClient client) throws IOException, InterruptedException {
            JsonNode cancelled = change(
                    client,
                    "POST",
                    "/jobs/cancel-waiting",
                    task == null ? Map.of("name", name) : Map.of("name", name, "task", task));
            long count = cancelled.path("count").asLong();
            output.print(
                    cancelled,
                    "Cancelled " + Output.count(count, "waiting job") + "."
                            + (count == 0 && task == null ? " If the jobs have a task, add --task." : ""));
        }
    }

    @Command(
            name = "clear-lost",
            description = "Sets the count of lost messages to 0 when you have dealt with them, which ends their alert.")
    static final class ClearLost extends Subcommand {
        @Override
        protected void run(ServerClient client) throws IOException, InterruptedException {
            JsonNode cleared = change(client, "POST", "/jobs/clear-lost", Map.of());
            output.print(
                    cleared, "Cleared " + Output.count(cleared.path("count").asLong(), "lost message") + ".");
        }
    }

    @Command(name = "delete", description = "Deletes a group with its progress. The messages stay.")
    static final class Delete extends Subcommand {
        @Option(names = "--yes", description = "Confirm the deletion.")
        private boolean sure;

        @Override
        protected void run(ServerClient client) throws IOException, InterruptedException {
            if (!sure) {
                throw new Misuse("Nothing was deleted. Add --yes to delete " + title() + " and its progress.");
            }
            requireUnambiguous(client);
            client.delete(path());
            output.printDone("deleted", group, "Deleted " + title() + ".");
        }
    }
}
