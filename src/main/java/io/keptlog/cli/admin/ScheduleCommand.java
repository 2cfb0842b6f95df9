// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.admin;

import static io.keptlog.cli.admin.GroupText.safe;

import io.keptlog.cli.client.ServerClient;
import io.keptlog.cli.client.ServerCommand;
import io.keptlog.cli.client.TopicName;
import io.keptlog.cli.terminal.Output;
import io.keptlog.cli.terminal.OutputOption;
import io.keptlog.cli.terminal.Table;
import io.keptlog.client.internal.ServerRefused;
import java.io.IOException;
import java.net.HttpURLConnection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

@Command(
        name = "schedule",
        description =
                "Manages schedules, which make a job at set times. For a queue, name its topic, which usually has the queue's name.",
        footer = ServerCommand.EXIT_CODES,
        synopsisSubcommandLabel = "(set | list | get | run | pause | resume | delete)",
        subcommands = {
            ScheduleCommand.SetOne.class,
            ScheduleCommand.ListAll.class,
            ScheduleCommand.Get.class,
            ScheduleCommand.Run.class,
            ScheduleCommand.Pause.class,
            ScheduleCommand.Resume.class,
            ScheduleCommand.Delete.class
        })
public final class ScheduleCommand {
    private static final String SCHEDULES = "/schedules";

    private abstract static class Subcommand extends ServerCommand {
        @Mixin
        final TopicName topic = new TopicName();

        @Mixin
        final OutputOption output = new OutputOption();
    }

    private abstract static class OfOne extends Subcommand {
        @Parameters(index = "2", paramLabel = "SCHEDULE", description = "Name of the schedule.")
        String name = "";

        String path() {
            return topic.path() + SCHEDULES + ServerClient.path(name);
        }

        void put(ServerClient client, ObjectNode settings) throws IOException, InterruptedException {
            topic.requireUnambiguous(client);
            print(client.json("PUT", path(), settings));
        }

        void setPaused(ServerClient client, boolean paused) throws IOException, InterruptedException {
            topic.requireUnambiguous(client);
            print(client.json("POST", path() + (paused ? "/pause" : "/resume"), Output.JSON.createObjectNode()));
        }

        void print(JsonNode schedule) {
            String next = schedule.path("next")
                    .valueStream()
                    .map(JsonNode::asString)
                    .collect(Collectors.joining("\n          "));
            output.print(
                    schedule,
                    String.join(
                            "\n",
                            "Schedule: " + safe(schedule.path("name")) + ", " + when(schedule),
                            "Task:     " + safe(schedule.path("task")),
                            "Payload:  " + safe(schedule.path("payload")),
                            "Jobs:     " + jobOptions(schedule),
                            "State:    " + state(schedule),
                            "Last job: " + lastJob(schedule),
                            "Missed:   " + schedule.path("missed").asString("?"),
                            "Next:     " + (next.isEmpty() ? "-" : next)));
        }
    }

    private static String when(JsonNode schedule) {
        return schedule.path("cron").isString()
                ? safe(schedule.path("cron")) + " (" + schedule.path("zone").asString() + ")"
                : "every " + safe(schedule.path("every"));
    }

    private static String jobOptions(JsonNode schedule) {
        return (schedule.path("unique").asBoolean(false) ? "unique, " : "")
                + (schedule.path("expires").isString()
                        ? "expire after " + safe(schedule.path("expires"))
                        : "never expire");
    }

    private static String state(JsonNode schedule) {
        if (schedule.path("paused").asBoolean()) {
            return schedule.path("dropped").asBoolean(false)
                    ? "paused, because its " + safe(schedule.path("declared_by")) + " has dropped it"
                    : "paused";
        }
        return schedule.path("problem").isString() ? safe(schedule.path("problem")) : "active";
    }

    private static String lastJob(JsonNode schedule) {
        JsonNode job = schedule.path("last_job");
        if (!job.isObject()) {
            return "-";
        }
        String states = job.path("states")
                .propertyStream()
                .map(group -> group.getKey() + ": " + group.getValue().asString())
                .collect(Collectors.joining(", "));
        return job.path("scheduled_for").asString() + (states.isEmpty() ? "" : " (" + states + ")");
    }

    @Command(
            name = "set",
            description = "Creates a schedule, or changes the settings that you name. An empty text removes a setting.",
            footer =
                    "Example: keptlog schedule set office reports daily --cron '0 6 * * MON-FRI' --zone Europe/Berlin --payload '{}'")
    static final class SetOne extends OfOne {
        private static final List<String> SETTINGS = List.of(
                "cron", "every", "zone", "task", "payload", "key", "headers", "content_type", "expires", "unique");

        @Option(
                names = "--cron",
                paramLabel = "EXPRESSION",
                description = "The five fields of Unix, or a name such as @daily.")
        private @Nullable String cron;

        @Option(names = "--every", paramLabel = "DURATION", description = "An interval from 1s up, in place of --cron.")
        private @Nullable String every;

        @Option(names = "--zone", paramLabel = "ZONE", description = "The time zone of --cron. Default: UTC.")
        private @Nullable String zone;

        @Option(names = "--task", paramLabel = "NAME", description = "The task that each job calls.")
        private @Nullable String task;

        @Option(
                names = "--payload",
                paramLabel = "TEXT",
                description = "The text of each job. A new schedule needs it.")
        private @Nullable String payload;

        @Option(names = "--key", paramLabel = "KEY", description = "The key of each job.")
        private @Nullable String key;

        @Option(
                names = "--header",
                paramLabel = "NAME=VALUE",
                description = "A header of each job. An empty value removes it. Can be repeated.")
        private Map<String, String> headers = new LinkedHashMap<>();

        @Option(
                names = "--content-type",
                paramLabel = "TYPE",
                description = "Default: application/json for valid JSON, and otherwise text/plain.")
        private @Nullable String contentType;

        @Option(
                names = "--expires",
                paramLabel = "DURATION",
                description = "Skips a job that has not begun this long after it was made.")
        private @Nullable String expires;

        @Option(
                names = "--unique",
                negatable = true,
                description = "Runs one job of this schedule at a time, and lets only one more wait.")
        private @Nullable Boolean unique;

        @Option(names = "--paused", description = "Makes no jobs until the schedule is resumed.")
        private boolean paused;

        @Override
        protected void run(ServerClient client) throws IOException, InterruptedException {
            ObjectNode body = presentSettings(client);
            if (cron != null) {
                body.remove("every");
            }
            if (every != null) {
                body.remove(List.of("cron", "zone"));
            }
            change(body, "cron", cron);
            change(body, "every", every);
            change(body, "zone", zone);
            change(body, "payload", payload);
            change(body, "task", task);
            change(body, "key", key);
            change(body, "content_type", contentType);
            change(body, "expires", expires);
            headers.forEach((header, value) -> change(body.withObjectProperty("headers"), header, value));
            if (unique != null) {
                body.put("unique", unique);
            }
            if (paused) {
                body.put("paused", true);
            }
            put(client, body);
        }

        /** Leaves out the pause, which the server keeps by itself. A new schedule has no settings. */
        private ObjectNode presentSettings(ServerClient client) throws IOException {
            try {
                return ((ObjectNode) client.get(path())).retain(SETTINGS);
            } catch (ServerRefused e) {
                if (e.status() != HttpURLConnection.HTTP_NOT_FOUND) {
                    throw e;
                }
                return Output.JSON.createObjectNode();
            }
        }

        private static void change(ObjectNode settings, String member, @Nullable String text) {
            if ("".equals(text)) {
                settings.remove(member);
            } else if (text != null) {
                settings.put(member, text);
            }
        }
    }

    @Command(name = "list", aliases = "ls", description = "Lists the schedules of a topic.")
    static final class ListAll extends Subcommand {
        private static final Table TABLE = new Table("NAME", "WHEN", "NEXT", "LAST JOB", "MISSED", "STATE");

        @Override
        protected void run(ServerClient client) throws IOException {
            output.print(
                    client.get(topic.path() + SCHEDULES),
                    TABLE,
                    one -> List.of(
                            safe(one.path("name")),
                            when(one),
                            one.path("next").path(0).asString("-"),
                            lastJob(one),
                            one.path("missed").asString("?"),
                            state(one)));
        }
    }

    @Command(
            name = "get",
            description = "Shows a schedule with its next five times, its last job and its missed times.")
    static final class Get extends OfOne {
        @Override
        protected void run(ServerClient client) throws IOException {
            print(client.get(path()));
        }
    }

    @Command(name = "run", description = "Makes one extra job now, even if the schedule is paused.")
    static final class Run extends OfOne {
        @Override
        protected void run(ServerClient client) throws IOException, InterruptedException {
            topic.requireUnambiguous(client);
            JsonNode job = client.json("POST", path() + "/run", Output.JSON.createObjectNode());
            output.print(
                    job,
                    "Stored a job at offset " + job.path("offset") + " of partition " + job.path("partition_id") + ".");
        }
    }

    @Command(name = "pause", description = "Stops making jobs. The times of a pause don't count as missed.")
    static final class Pause extends OfOne {
        @Override
        protected void run(ServerClient client) throws IOException, InterruptedException {
            setPaused(client, true);
        }
    }

    @Command(name = "resume", description = "Goes on with the schedule's next time.")
    static final class Resume extends OfOne {
        @Override
        protected void run(ServerClient client) throws IOException, InterruptedException {
            setPaused(client, false);
        }
    }

    @Command(name = "delete", description = "Deletes a schedule. The jobs that it has made stay.")
    static final class Delete extends OfOne {
        @Override
        protected void run(ServerClient client) throws IOException, InterruptedException {
            topic.requireUnambiguous(client);
            client.delete(path());
            output.printDone("deleted", name, "Deleted schedule " + name + " of " + topic + ".");
        }
    }
}
