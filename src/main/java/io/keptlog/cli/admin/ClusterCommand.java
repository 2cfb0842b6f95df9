// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.admin;

import static io.keptlog.cli.admin.GroupText.safe;

import io.keptlog.cli.client.ServerClient;
import io.keptlog.cli.client.ServerCommand;
import io.keptlog.cli.client.ServerOptions;
import io.keptlog.cli.terminal.Output;
import io.keptlog.cli.terminal.OutputOption;
import io.keptlog.cli.terminal.Table;
import io.keptlog.cli.terminal.Time;
import io.keptlog.client.internal.ServerRefused;
import io.keptlog.domain.Deadline;
import java.io.IOException;
import java.net.HttpURLConnection;
import java.time.Duration;
import java.util.StringJoiner;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import tools.jackson.databind.JsonNode;

@Command(
        name = "cluster",
        description = "Shows the state of a cluster, and looks after its copies.",
        subcommands = {ClusterRepairCommand.class, ClusterRemoveCommand.class},
        synopsisSubcommandLabel = "(status | repair | remove)")
public final class ClusterCommand {
    private static final Table NODES = new Table("NODE", "ZOOKEEPER", "BOOKIE", "BROKER");
    private static final String PATH = "/cluster/status";
    private static final Duration PROGRESS_EVERY = Duration.ofSeconds(10);
    private static final Duration ASK_EVERY = Duration.ofSeconds(1);

    @Command(
            description = "Lists the nodes with their roles, and says whether any one of them could be lost now.",
            footer =
                    "Exit code: 0 any one node could be lost, 1 it could not or the server refused the request, 2 the server is not reachable or the arguments are invalid.")
    int status(
            @Mixin ServerOptions server,
            @Mixin OutputOption output,
            @Option(
                            names = "--wait",
                            paramLabel = "TIME",
                            arity = "0..1",
                            fallbackValue = "10m",
                            converter = Time.class,
                            description =
                                    "Wait until a node could be lost and no copies are being restored, also while the server starts, for at most this long or 10m.")
                    @Nullable
                    Duration wait)
            throws IOException, InterruptedException {
        try (ServerClient client = server.connect()) {
            JsonNode status = wait == null ? client.get(PATH) : await(client, Deadline.in(wait));
            output.print(status, text(status));
            return isRedundant(status) ? 0 : ServerCommand.REFUSED;
        }
    }

    /** Two of three copies make the status good long before a replaced disk is full again, so this also waits for that. */
    private static JsonNode await(ServerClient client, Deadline deadline) throws IOException, InterruptedException {
        String told = "";
        Deadline nextProgress = Deadline.inMillis(0);
        while (!deadline.passed()) {
            String reason;
            try {
                JsonNode status = client.get(PATH);
                if (isRedundant(status) && !status.has("healing")) {
                    return status;
                }
                reason =
                        isRedundant(status) ? told : safe(status.path("reasons").path(0));
                if (status.has("healing") && nextProgress.passed()) {
                    System.err.println(healing(status));
                    nextProgress = Deadline.in(PROGRESS_EVERY);
                }
            } catch (IOException e) {
                if (isRefusal(e)) {
                    throw e;
                }
                reason = Output.reason(e);
            }
            if (!reason.equals(told)) {
                Output.notice("Waiting: " + reason);
                told = reason;
            }
            TimeUnit.NANOSECONDS.sleep(Math.min(ASK_EVERY.toNanos(), deadline.remainingNanos()));
        }
        return client.get(PATH);
    }

    /** Any other failure may pass, as when a node restarts or ZooKeeper elects a leader. */
    static boolean isRefusal(IOException failure) {
        return failure instanceof ServerRefused refused && refused.status() < HttpURLConnection.HTTP_INTERNAL_ERROR;
    }

    private static String healing(JsonNode status) {
        return "Restoring copies: "
                + Output.size(status.at("/healing/bytes_left").asLong()) + " left, about "
                + duration(status.at("/healing/seconds_left").asLong()) + ".";
    }

    /** The server counts whole seconds, so milliseconds would claim too much. */
    private static String duration(long seconds) {
        return seconds < 2 ? seconds + " s" : Output.duration(TimeUnit.SECONDS.toMillis(seconds));
    }

    private static boolean isRedundant(JsonNode status) {
        return status.path("redundant").asBoolean(false);
    }

    private static String text(JsonNode status) {
        var lines = new StringJoiner("\n");
        if (!status.path("nodes").isEmpty()) {
            lines.add(NODES.text(
                    status.path("nodes"),
                    node -> Stream.of("name", "zookeeper", "bookie", "broker")
                            .map(member -> safe(node.path(member)))
                            .toList()));
        }
        if (status.has("healing")) {
            lines.add(healing(status));
        }
        JsonNode oldest = status.path("oldest_check_seconds");
        lines.add(
                oldest.isNumber()
                        ? "The oldest check of a copy is " + duration(oldest.asLong()) + " old."
                        : "Some copies may not have been checked for damage yet.");
        lines.add(
                isRedundant(status)
                        ? "Any one node can be lost without losing a message or the service."
                        : "The cluster cannot afford to lose a node:");
        status.path("reasons").forEach(reason -> lines.add("  " + safe(reason)));
        return lines.toString();
    }
}
