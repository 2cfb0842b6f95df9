// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.admin;

import io.keptlog.cli.client.ServerClient;
import io.keptlog.cli.client.ServerCommand;
import io.keptlog.cli.terminal.Impossible;
import io.keptlog.cli.terminal.Output;
import io.keptlog.cli.terminal.OutputOption;
import io.keptlog.cli.terminal.Time;
import io.keptlog.domain.Deadline;
import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import tools.jackson.databind.JsonNode;

@Command(
        name = "remove",
        description =
                "Moves the copies of a further node or of a bookie to the others, and removes it once you have stopped it.",
        footer = ServerCommand.EXIT_CODES)
final class ClusterRemoveCommand extends ServerCommand {
    private static final Duration ASK_EVERY = Duration.ofSeconds(1);

    /** Once a removal has begun, it outlasts an outage of this length. */
    private static final Duration OUTAGE_MAX = Duration.ofMinutes(2);

    @Mixin
    private final OutputOption output = new OutputOption();

    @Parameters(paramLabel = "NODE", description = "The node as 'cluster status' names it, or the ID of a bookie.")
    private String name = "";

    @Option(
            names = "--wait",
            paramLabel = "TIME",
            converter = Time.class,
            description = "Give up after this time. Default: 24h.")
    private Duration wait = Duration.ofHours(24);

    @Override
    protected void run(ServerClient client) throws IOException, InterruptedException {
        var deadline = Deadline.in(wait);
        String told = "";
        Deadline answerDue = Deadline.inMillis(0);
        while (true) {
            String progress;
            try {
                JsonNode removal = client.delete(ServerClient.path("bookies", name));
                String state = removal.path("state").asString();
                if (state.equals("removed")) {
                    output.print(removal, "Removed " + name + ". Its data is not needed any more.");
                    return;
                }
                answerDue = Deadline.in(OUTAGE_MAX);
                progress = state.equals("empty")
                        ? "No ledger needs " + name + " any more. Stop it now."
                        : "Moving its copies: "
                                + Output.count(removal.path("ledgers").asLong(), "ledger") + " left.";
            } catch (IOException e) {
                if (ClusterCommand.isRefusal(e) || answerDue.passed()) {
                    throw e;
                }
                progress = "Waiting: " + Output.reason(e);
            }
            if (deadline.passed()) {
                throw new Impossible(name + " is not removed yet; run this command again. " + progress);
            }
            if (!progress.equals(told)) {
                Output.notice(progress);
                told = progress;
            }
            TimeUnit.NANOSECONDS.sleep(ASK_EVERY.toNanos());
        }
    }
}
