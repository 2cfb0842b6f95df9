// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.work;

import io.keptlog.cli.client.MissingGroup;
import io.keptlog.cli.client.ServerClient;
import io.keptlog.cli.client.ServerCommand;
import io.keptlog.cli.client.TopicName;
import io.keptlog.cli.terminal.Misuse;
import io.keptlog.cli.terminal.Output;
import io.keptlog.cli.terminal.OutputOption;
import io.keptlog.cli.terminal.StandardOutput;
import io.keptlog.cli.terminal.StopSignal;
import io.keptlog.cli.terminal.Time;
import io.keptlog.client.EventHandler;
import io.keptlog.client.KeptlogClient;
import io.keptlog.client.Worker;
import io.keptlog.client.internal.Answer;
import io.keptlog.client.internal.Retry;
import io.keptlog.client.internal.ServerRefused;
import io.keptlog.settings.ProcessVariables;
import java.io.IOException;
import java.net.HttpURLConnection;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import tools.jackson.databind.JsonNode;

@Command(
        name = "work",
        description = {
            "Runs a command for each message, or posts it to a URL. Workers of one group share the messages; those of one key stay in order."
                    + " Creates the group if it does not exist, unless the topic was made for a queue.",
            "The command gets the payload on standard input, and KEPTLOG_KEY, KEPTLOG_OFFSET, KEPTLOG_DELIVERY_COUNT, KEPTLOG_HEADER_NAME and"
                    + " more in its environment. Its exit code decides: 0 acknowledges the message, 65 makes it a dead letter, and any other"
                    + " retries it. 126 and 127 stop the worker if the command runs for no message."
        },
        footer = {
            "Example: keptlog work shop orders --group billing --parallel 4 -- ./handle.sh",
            ServerCommand.EXIT_CODES
        })
public final class WorkCommand extends ServerCommand {
    private static final int PARALLEL_MAX = 1_000;
    private static final Duration TIME_MAX = Duration.ofDays(365);
    private static final Duration COMMAND_TIMEOUT = Duration.ofHours(1);
    private static final Duration POST_TIMEOUT = Duration.ofSeconds(30);
    /** Handlers keep their own time. The library steps in only if one fails to. */
    private static final Duration HANDLER_SLACK = Duration.ofMinutes(2);
    /** For ending the commands that are still running, and giving their messages back. */
    private static final Duration CLEANUP_MAX = Duration.ofSeconds(10);

    @Mixin
    private final TopicName topic = new TopicName();

    @Parameters(
            index = "2..*",
            paramLabel = "COMMAND",
            description = "The program and its arguments, after --. No shell is involved.")
    private List<String> command = List.of();

    @Option(names = "--group", required = true, paramLabel = "GROUP", description = "Name or ID of the consumer group.")
    private String group = "";

    @Option(
            names = "--parallel",
            paramLabel = "N",
            description =
                    "How many messages to handle at once, up to 1000; those of one key stay in order. Default: 1.")
    private int parallel = 1;

    @Option(
            names = "--until-empty",
            description =
                    "Exit when the group has finished all messages, also their retries; with code 1 if it is paused"
                            + ", or if only dead letters and the jobs behind them are left. Default: wait for more."
                            + " It also waits for the messages of other workers, and needs the permission read_topic.")
    private boolean untilEmpty;

    @Option(
            names = "--no-prefetch",
            description = "Claim one message at a time, so that a crash repeats only those that were running."
                    + " Default: claim several while each takes less than 10 ms.")
    private boolean noPrefetch;

    @Option(
            names = "--no-detail",
            description = "Give the command this worker's own standard error, and send none of it to the server."
                    + " Default: the last 4 KiB go with a failure, and the job board shows them.")
    private boolean noDetail;

    @Option(
            names = "--result",
            description =
                    "Store the standard output of a successful command as the job's result: as JSON if it is JSON, and"
                            + " otherwise as text. If it is not UTF-8 or has more than 64 KiB, the job is done without a result.")
    private boolean result;

    @Option(
            names = "--after-failures",
            description =
                    "Also run the last job of a batch whose other jobs have failed. Default: it becomes a dead letter.")
    private boolean afterFailures;

    @Option(
            names = "--timeout",
            paramLabel = "TIME",
            converter = Time.class,
            description = "End a delivery that takes longer, and retry it. Default: 1h, or 30s with --post-to."
                    + " The command's process group gets SIGTERM, and 3 s later SIGKILL; also if the command fails, its job is cancelled, or the server ends the"
                    + " claim.")
    private @Nullable Duration timeout;

    @Option(
            names = "--lease",
            paramLabel = "TIME",
            converter = Time.class,
            description = "How soon others get the messages of this worker if it dies. Default: the group's lease.")
    private @Nullable Duration lease;

    @Option(
            names = "--shutdown-timeout",
            paramLabel = "TIME",
            converter = Time.class,
            description =
                    "How long running deliveries may go on after SIGTERM or Ctrl-C. Then they are ended, and the worker exits with 0. Their messages are given back without counting, except in their last delivery. Default: 20s.")
    private Duration shutdownTimeout = Duration.ofSeconds(20);

    @Option(
            names = "--retry-for",
            paramLabel = "TIME",
            converter = Time.class,
            description = "Exit with 2 when the server, or the URL of --post-to, is away for so long. Default: never.")
    private @Nullable Duration retryFor;

    @Option(
            names = "--keep-env",
            paramLabel = "NAME",
            description =
                    "Pass this KEPTLOG_ variable on to the command; can be repeated. The others are removed, because"
                            + " they may hold secrets.")
    private List<String> keptVariables = List.of();

    @Option(
            names = "--post-to",
            paramLabel = "URL",
            description = "Post each message to this URL instead, signed as Standard Webhooks specifies.")
    private @Nullable String postTo;

    @Option(
            names = "--secret-file",
            paramLabel = "FILE",
            description = "File with the signing secret (whsec_...) in its first line. Default: "
                    + WebhookSigner.VARIABLE + ".")
    private @Nullable Path secretFile;

    @Option(
            names = "--post-ca-file",
            paramLabel = "FILE",
            description = "PEM file with the CA certificates to trust for --post-to.")
    private @Nullable Path postCaFile;

    @Mixin
    private final OutputOption output = new OutputOption();

    @Override
    protected void run(ServerClient client) throws IOException, InterruptedException {
        checkArguments();
        var state = new WorkState(retryFor);
        Duration limit = Objects.requireNonNullElse(timeout, postTo == null ? COMMAND_TIMEOUT : POST_TIMEOUT);
        if (postTo == null) {
            Map<String, String> names = Map.of("STREAM", topic.stream(), "TOPIC", topic.topic(), "GROUP", group);
            try (var handler = new CommandHandler(
                    command, new EventEnvironment(names, keptVariables), limit, !noDetail, result, state)) {
                work(client, state, limit, handler, () -> handler.giveUpIfNothingRuns(untilEmpty));
            }
            return;
        }
        WebhookSigner signer = WebhookSigner.load(secretFile, ProcessVariables.all());
        try (var webhook = new WebhookHandler(postTo, signer, postCaFile, limit, state)) {
            work(client, state, limit, webhook, () -> {});
        }
    }

    private void checkArguments() throws Misuse {
        require(postTo != null || !command.isEmpty(), "Give a command after --, or a URL with --post-to.");
        require(postTo == null || command.isEmpty(), "Use either a command or --post-to, not both.");
        require(
                postTo != null || (secretFile == null && postCaFile == null),
                "--secret-file and --post-ca-file need --post-to.");
        require(postTo == null || keptVariables.isEmpty(), "--keep-env needs a command.");
        require(postTo == null || !result, "--result needs a command.");
        require(parallel >= 1 && parallel <= PARALLEL_MAX, "--parallel must be between 1 and " + PARALLEL_MAX + ".");
        require(
                timeout == null || (timeout.isPositive() && timeout.compareTo(TIME_MAX) <= 0),
                "--timeout must be more than 0 and at most 365d.");
        require(shutdownTimeout.compareTo(TIME_MAX) <= 0, "--shutdown-timeout must be at most 365d.");
    }

    private static void require(boolean condition, String otherwise) throws Misuse {
        if (!condition) {
            throw new Misuse(otherwise);
        }
    }

    /** @param watch runs several times a second */
    private void work(ServerClient client, WorkState state, Duration limit, EventHandler handler, Runnable watch)
            throws IOException, InterruptedException {
        String groupPath = topic.path() + ServerClient.path("consumer-groups", group);
        lookAtGroup(client, groupPath);
        var backlog = new Backlog(client, groupPath);
        var ended = new CountDownLatch(1);
        StopSignal signal = StopSignal.running(() -> endAfterSignal(state, ended));
        try (signal;
                KeptlogClient library = client.library()) {
            StandardOutput.interruptWhenClosed();
            Worker worker = settings(library, limit).listener(state).start(state.counting(handler));
            state.onStop(worker::stop);
            try {
                while (!state.awaitStop(WorkState.LOOK_INTERVAL)) {
                    state.giveUpIfAwayTooLong();
                    watch.run();
                    if (untilEmpty && backlog.isFinished(state.emptyClaims())) {
                        break;
                    }
                }
            } finally {
                state.stop();
                worker.close();
                printSummary(state.summary());
            }
            state.throwIfFailed();
        } finally {
            ended.countDown();
        }
    }

    /** Standard output belongs to the commands, unless JSON is asked for. */
    private void printSummary(WorkState.Summary summary) {
        if (output.isJson()) {
            System.out.println(Output.json(summary));
        } else {
            System.err.println("Deliveries: " + summary.done() + " done, " + summary.failed() + " failed, "
                    + summary.rejected() + " rejected"
                    + (summary.cancelled() == 0 ? "." : ", " + summary.cancelled() + " cancelled."));
        }
    }

    private Worker.Builder settings(KeptlogClient library, Duration limit) throws Misuse {
        try {
            Worker.Builder settings = library.newWorker(topic.stream(), topic.topic(), group)
                    .concurrency(parallel)
                    .afterFailures(afterFailures)
                    .handlerTimeout(limit.plus(HANDLER_SLACK))
                    .shutdownTimeout(shutdownTimeout);
            if (noPrefetch) {
                settings.maxMessages(1);
            }
            return lease == null ? settings : settings.lease(lease);
        } catch (IllegalArgumentException e) {
            throw new Misuse(Output.reason(e));
        }
    }

    /** Says what might surprise. If the server is away, the worker itself waits for it and creates the group. */
    private void lookAtGroup(ServerClient client, String groupPath) throws IOException, InterruptedException {
        try {
            if (findGroup(client, groupPath).path("paused").asBoolean(false)) {
                System.err.println("Group " + group + " is paused. 'keptlog group resume' lets it go on.");
            }
        } catch (IOException e) {
            boolean mayOnlyClaim =
                    e instanceof ServerRefused refused && refused.status() == HttpURLConnection.HTTP_FORBIDDEN;
            if (mayOnlyClaim ? untilEmpty : !Retry.isTransient(e)) {
                throw e;
            }
        }
    }

    private JsonNode findGroup(ServerClient client, String groupPath) throws IOException, InterruptedException {
        try {
            return client.get(groupPath);
        } catch (ServerRefused e) {
            // A number is an ID, which cannot be created.
            if (e.status() != HttpURLConnection.HTTP_NOT_FOUND || group.matches("[0-9]+")) {
                throw e;
            }
            MissingGroup.create(client, topic, group);
            return Answer.NOTHING;
        }
    }

    /** A worker is meant to be ended by a signal, so it reports success instead of the JVM's 143 or 130. */
    private void endAfterSignal(WorkState state, CountDownLatch ended) {
        state.stop();
        try {
            if (ended.await(shutdownTimeout.plus(CLEANUP_MAX).toMillis(), TimeUnit.MILLISECONDS)
                    && !state.hasFailed()) {
                Runtime.getRuntime().halt(0);
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
