// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.admin;

import io.keptlog.cli.client.ServerClient;
import io.keptlog.cli.client.ServerCommand;
import io.keptlog.cli.client.TopicName;
import io.keptlog.cli.terminal.Output;
import io.keptlog.cli.terminal.OutputOption;
import io.keptlog.cli.terminal.Table;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import tools.jackson.databind.JsonNode;

@Command(
        name = "explain",
        description = "Shows which failures a topic's acknowledged messages survive, and how much is at risk now.",
        footer = ServerCommand.EXIT_CODES)
public final class ExplainCommand extends ServerCommand {
    private static final Table FAILURES = new Table("FAILURE", "VERDICT", "MESSAGES", "SIZE", "OLDEST");
    private static final Table PARTITIONS = new Table("PARTITION", "STATE", "END", "PERSISTED END", "AT RISK");

    private static final Table ARCHIVED_PARTITIONS =
            new Table("PARTITION", "STATE", "END", "PERSISTED END", "ARCHIVED END", "AT RISK");

    @Mixin
    private final TopicName topic = new TopicName();

    @Mixin
    private final OutputOption output = new OutputOption();

    @Override
    protected void run(ServerClient client) throws IOException, InterruptedException {
        JsonNode reply = client.get(topic.path() + "/durability");
        if (output.isJson()) {
            System.out.println(Output.json(reply));
            return;
        }
        System.out.println(topic + ": durability " + reply.path("durability").asString()
                + ", consumer_offset_durability "
                + reply.path("consumer_offset_durability").asString() + "\n");
        for (JsonNode problem : reply.path("problems")) {
            System.out.println("PROBLEM: " + GroupText.safe(problem) + "\n");
        }
        // Other partitions may hold messages that the server could not count.
        boolean counted = reply.path("partitions")
                .valueStream()
                .allMatch(one -> one.path("state").asString().equals("open"));
        System.out.println(FAILURES.text(reply.path("failures"), one -> failure(one, counted)) + "\n");
        JsonNode archive = reply.path("archive");
        if (archive.isObject()) {
            System.out.println(ARCHIVED_PARTITIONS.text(reply.path("partitions"), ExplainCommand::archivedPartition));
            printArchive(archive);
        } else {
            System.out.println(PARTITIONS.text(reply.path("partitions"), ExplainCommand::partition));
        }
        JsonNode device = reply.path("device");
        if (device.isObject()) {
            String verdict = device.path("verdict").asString();
            System.out.println("\nDisk check: "
                    + (verdict.equals("plausible") ? "fsync looks plausible" : verdict + " " + device.path("doubts"))
                    + ". (Software can't prove that a disk honours fsync.)");
        }
    }

    private static void printArchive(JsonNode archive) {
        System.out.println("\nArchive: " + archive.path("state").asString() + ". Last commit: "
                + time(archive.path("last_commit")) + ". Last verified: " + time(archive.path("last_verified")) + ".");
        if (archive.path("single_writer").asBoolean(false)) {
            System.out.println(
                    "The store has no conditional writes, so it cannot fence a second server (keptlog.archive.single-writer).");
        }
        archive.path("problems").forEach(problem -> System.out.println("PROBLEM: " + GroupText.safe(problem)));
    }

    private static String time(JsonNode instant) {
        return instant.isString() ? instant.asString() : "none yet";
    }

    private static List<String> archivedPartition(JsonNode partition) {
        List<String> cells = new ArrayList<>(partition(partition));
        cells.add(cells.size() - 1, partition.path("archived_end_offset").asString("-"));
        return cells;
    }

    private static List<String> failure(JsonNode failure, boolean counted) {
        JsonNode risk = failure.path("at_risk");
        String verdict = words(failure.path("verdict"));
        boolean nothing =
                counted && verdict.endsWith("lost") && risk.path("messages").asLong() == 0;
        return List.of(
                words(failure.path("failure")),
                nothing ? "nothing to lose right now" : verdict,
                risk.path("messages").asString(),
                Output.size(risk.path("bytes").asLong()),
                risk.path("age_millis").asLong(0) == 0
                        ? "-"
                        : Output.duration(risk.path("age_millis").asLong()));
    }

    private static String words(JsonNode name) {
        return name.asString().replace('_', ' ');
    }

    private static List<String> partition(JsonNode partition) {
        return List.of(
                partition.path("partition_id").asString(),
                partition.path("state").asString(),
                partition.path("end_offset").asString(),
                partition.path("persisted_end_offset").asString(),
                Output.count(partition.at("/at_risk/messages").asLong(0), "message"));
    }
}
