// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.admin;

import io.keptlog.cli.client.ServerClient;
import io.keptlog.cli.client.ServerCommand;
import io.keptlog.cli.terminal.Misuse;
import io.keptlog.cli.terminal.OutputOption;
import io.keptlog.client.internal.ServerRefused;
import java.io.IOException;
import java.net.HttpURLConnection;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import tools.jackson.databind.JsonNode;

@Command(
        name = "job",
        description =
                "Says what has become of a job: whether it waits, runs or has failed, or how it has ended."
                        + " It shows one job for each group that was given the message, and follows dead letters and the copies of SNS.",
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

    @Mixin
    private final OutputOption output = new OutputOption();

    private boolean hasPrinted;

    @Override
    protected void run(ServerClient client) throws IOException {
        List<JsonNode> jobs = new StreamSearch(client, id, this::printAtOnce).find(streams(client));
        if (output.isJson()) {
            output.print(jobs, "");
        }
    }

    private void printAtOnce(JsonNode job) {
        if (!output.isJson()) {
            System.out.println((hasPrinted ? "\n" : "") + JobText.story(job));
            hasPrinted = true;
        }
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
