// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.admin;

import static io.keptlog.cli.admin.GroupText.safe;

import io.keptlog.cli.client.ServerClient;
import io.keptlog.cli.client.ServerCommand;
import io.keptlog.cli.terminal.Impossible;
import io.keptlog.cli.terminal.Misuse;
import io.keptlog.cli.terminal.OutputOption;
import io.keptlog.cli.terminal.Time;
import io.keptlog.client.internal.ServerRefused;
import java.io.IOException;
import java.net.HttpURLConnection;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import tools.jackson.databind.JsonNode;

@Command(
        name = "job",
        description =
                "Says what has become of a job: whether it waits, runs or has failed, or how it has ended, with its progress or its result."
                        + " It shows one job for each group that was given the message, and follows dead letters and the copies of SNS. It can also wait for a job, or cancel it.",
        footer = {
            "Example: keptlog job 01a3f2c4-9b10-4003-8d5e-2f6a7c1e90b4",
            "The exit code is 1 if no job has this ID, and 2 if the server could not finish the search."
        })
public final class FindJobCommand extends ServerCommand {
    @Parameters(
            paramLabel = "ID",
            description =
                    "The ID of a message, such as the MessageId of SQS or of Publish, or the ID of a task of Celery or Laravel.")
    private String id = "";

    @Option(
            names = "--stream",
            paramLabel = "STREAM",
            description = "Search only this stream. Default: all streams, which needs the permission read_streams.")
    private @Nullable String stream;

    @Option(
            names = "--group",
            paramLabel = "GROUP",
            description =
                    "Only the job of the group or queue with this name. --wait and --cancel need it if the ID has several jobs.")
    private @Nullable String group;

    @Option(
            names = "--topic",
            paramLabel = "TOPIC",
            description =
                    "Only the jobs in the topic with this name, in case groups of several topics have the same name.")
    private @Nullable String topic;

    @Option(
            names = "--wait",
            paramLabel = "TIME",
            converter = Time.class,
            description =
                    "Wait at most so long until the job has ended or has become a dead letter. If it gives way, wait for the job that stays. The exit code is then 1"
                            + " unless the job is done.")
    private @Nullable Duration wait;

    @Option(
            names = "--cancel",
            description =
                    "Never hand the job out again, and tell its worker to stop if it is running. For the last job of a batch,"
                            + " this also cancels the batch's open jobs. The exit code is 1 if the"
                            + " job is done or is a dead letter. With --wait, wait until it has stopped.")
    private boolean cancel;

    @Mixin
    private final OutputOption output = new OutputOption();

    private boolean hasPrinted;

    @Override
    protected void run(ServerClient client) throws IOException, InterruptedException {
        var calls = new FoundJobCalls(client);
        boolean needsOneJob = cancel || wait != null;
        List<JsonNode> found = new StreamSearch(client, id, job -> {
                    if (!needsOneJob && !output.isJson() && isChosen(job)) {
                        printStory(calls.withResult(job));
                    }
                })
                .find(streams(client));
        List<JsonNode> jobs = found.stream().filter(this::isChosen).toList();
        if (jobs.isEmpty()) {
            throw new Impossible(
                    "No job with this ID is in that group or topic. Its jobs are in " + places(found) + ".");
        }
        if (needsOneJob) {
            cancelOrAwait(calls, only(jobs));
        } else if (output.isJson()) {
            List<JsonNode> withResults = new ArrayList<>();
            for (JsonNode job : jobs) {
                withResults.add(calls.withResult(job));
            }
            output.print(withResults, "");
        }
    }

    private boolean isChosen(JsonNode job) {
        return (topic == null || topic.equals(job.path("topic").asString()))
                && (group == null
                        || group.equals(job.path("group").asString())
                        || group.equals(job.path("queue").stringValue(null)));
    }

    private static JsonNode only(List<JsonNode> jobs) throws Misuse {
        if (jobs.size() > 1) {
            throw new Misuse("This ID has " + jobs.size() + " jobs, in " + places(jobs)
                    + ". Choose one with --group, and if necessary with --topic and --stream.");
        }
        return jobs.getFirst();
    }

    private static String places(List<JsonNode> jobs) {
        return jobs.stream()
                .map(job -> "group " + safe(job.path("group")) + " of " + safe(job.path("stream")) + "/"
                        + safe(job.path("topic")))
                .distinct()
                .collect(Collectors.joining(", "));
    }

    private void cancelOrAwait(FoundJobCalls calls, JsonNode found) throws IOException, InterruptedException {
        JsonNode job = cancel ? calls.cancel(found) : found;
        if (wait != null) {
            job = cancel ? calls.await(job, wait) : calls.follow(job, wait);
        }
        output.print(List.of(job), JobText.story(job));
        String state = job.path("state").asString();
        boolean succeeded = cancel
                ? state.equals("skipped")
                        || (wait == null && job.path("cancelled").asBoolean(false))
                : state.equals("done");
        if (!succeeded) {
            throw new Impossible((cancel ? "The job was not stopped" : "The job is not done") + ". Its state is "
                    + safe(job.path("state")) + ".");
        }
    }

    private void printStory(JsonNode job) {
        System.out.println((hasPrinted ? "\n" : "") + JobText.story(job));
        hasPrinted = true;
    }

    /** Maps the name of each stream that must be searched to its identifier in a path. */
    private Map<String, String> streams(ServerClient client) throws IOException {
        if (stream != null) {
            return Map.of(stream, stream);
        }
        try {
            var all = new TreeMap<String, String>();
            client.get("/streams")
                    .forEach(one ->
                            all.put(one.path("name").asString(), one.path("id").asString()));
            return all;
        } catch (ServerRefused e) {
            if (e.status() != HttpURLConnection.HTTP_FORBIDDEN) {
                throw e;
            }
            throw new Misuse("You may not list the streams, so name the job's stream with --stream.");
        }
    }
}
