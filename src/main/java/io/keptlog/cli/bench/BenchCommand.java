// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.bench;

import io.keptlog.cli.admin.TopicCommand;
import io.keptlog.cli.client.Acks;
import io.keptlog.cli.client.Levels;
import io.keptlog.cli.client.ServerClient;
import io.keptlog.cli.client.ServerOptions;
import io.keptlog.cli.terminal.Output;
import io.keptlog.cli.terminal.OutputOption;
import io.keptlog.cli.terminal.OutputOption.Format;
import io.keptlog.cli.terminal.Size;
import io.keptlog.cli.terminal.StandardOutput;
import io.keptlog.cli.terminal.StopSignal;
import io.keptlog.cli.terminal.Time;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.Callable;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

@Command(
        name = "bench",
        description =
                "Measures throughput and latency of a running server over HTTP: of produce, of poll, or end to end."
                        + " Creates its own stream and deletes it afterwards, also after Ctrl-C.",
        footer = "Exit code: 0 measured, 1 measured, but some requests failed, 2 not measured.")
public final class BenchCommand implements Callable<Integer> {
    static final int MEASURED = 0;
    static final int FAILURES = 1;
    static final int NOT_MEASURED = 2;

    @Spec
    private CommandSpec spec = CommandSpec.create();

    @Mixin
    private final ServerOptions server = new ServerOptions();

    @Option(
            names = "--workload",
            paramLabel = "KIND",
            completionCandidates = Workloads.class,
            defaultValue = "produce",
            description = "produce, poll or end-to-end. Default: ${DEFAULT-VALUE}.")
    private String workload = "produce";

    @Option(
            names = "--durability",
            paramLabel = "LEVEL",
            split = ",",
            completionCandidates = Levels.class,
            defaultValue = "replicated,persisted",
            description = "Durability levels to measure, one after the other. Default: ${DEFAULT-VALUE}.")
    private List<String> durabilities = List.of();

    @Option(
            names = "--ack",
            paramLabel = "MODE",
            completionCandidates = Acks.class,
            defaultValue = "replicated",
            description = "replicated: wait for the durability level. none: do not wait. Default: ${DEFAULT-VALUE}.")
    private String ack = "replicated";

    @Option(
            names = "--connections",
            paramLabel = "N",
            defaultValue = "16",
            description = "Connections. Default: ${DEFAULT-VALUE}.")
    private int connections;

    @Option(
            names = "--batch",
            paramLabel = "N",
            defaultValue = "1",
            description = "Messages per request. Default: ${DEFAULT-VALUE}.")
    private int batch;

    @Option(
            names = "--size",
            paramLabel = "BYTES",
            converter = Size.class,
            defaultValue = "1024",
            description = "Size of a message, such as 100 or 64Ki. Default: ${DEFAULT-VALUE}.")
    private int payloadBytes;

    @Option(
            names = "--partitions",
            paramLabel = "N",
            defaultValue = "1",
            description = "Partitions. Default: ${DEFAULT-VALUE}.")
    private int partitions;

    @Option(
            names = "--rate",
            paramLabel = "N",
            defaultValue = "0",
            description =
                    "Requests per second over all connections; latency then counts from the time when a request was"
                            + " due. 0: each connection sends its next request after the response.")
    private double rate;

    @Option(
            names = "--duration",
            paramLabel = "TIME",
            converter = Time.class,
            defaultValue = "10s",
            description = "Time per level, such as 30s or 2m. Default: ${DEFAULT-VALUE}.")
    private Duration length = Duration.ZERO;

    @Option(
            names = "--count",
            paramLabel = "N",
            defaultValue = "0",
            description = "Maximum number of requests per level. 0: no limit.")
    private long count;

    @Option(
            names = "--warm-up",
            paramLabel = "TIME",
            converter = Time.class,
            defaultValue = "5s",
            description = "Warm-up per level. Default: ${DEFAULT-VALUE}.")
    private Duration warmUp = Duration.ZERO;

    @Option(
            names = "--json",
            paramLabel = "FILE",
            description = "Also append each result to this file as one line of JSON.")
    private @Nullable Path json;

    @Option(
            names = {"-o", "--output"},
            paramLabel = "FORMAT",
            description = "text (default), or json for one line per level.")
    private Format format = Format.text;

    @Option(names = "--keep", description = "Do not delete the stream.")
    private boolean keep;

    private boolean hasResult;

    /** For completion. */
    static final class Workloads implements Iterable<String> {
        @Override
        public Iterator<String> iterator() {
            return Stream.of(Workload.values()).map(Workload::toString).iterator();
        }
    }

    @Override
    public Integer call() throws InterruptedException {
        if (count < 0 || (count == 0 && length.isZero())) {
            return refuse("--count must not be negative, and --duration or --count must be above 0");
        }
        if (json != null && !canAppend(json)) {
            return refuse("can't write to " + json + " (--json). Choose a writable file in a directory that exists");
        }
        List<Plan> plans;
        try {
            Workload kind = workload();
            plans = durabilities.stream()
                    .map(level -> new Plan(kind, level, ack, connections, batch, payloadBytes, partitions, rate))
                    .toList();
        } catch (IllegalArgumentException e) {
            return refuse(Output.reason(e));
        }
        String stream = "keptlog-bench-" + UUID.randomUUID();
        try (ServerClient client = server.connect();
                var stop = StopSignal.awaitingCleanup(
                        () -> System.err.println("The stream " + stream + " may still be on the server."))) {
            client.json("POST", "/streams", Map.of("name", stream));
            try {
                return stop.interruptible(() -> measure(client, ServerClient.path("streams", stream), plans));
            } finally {
                if (keep) {
                    System.err.println("Kept the stream " + stream + ".");
                } else {
                    client.delete(ServerClient.path("streams", stream));
                }
            }
        } catch (IOException e) {
            return refuse(Output.reason(e));
        }
    }

    private static boolean canAppend(Path file) {
        Path directory = file.toAbsolutePath().resolveSibling(".");
        return Files.exists(file) ? !Files.isDirectory(file) && Files.isWritable(file) : Files.isWritable(directory);
    }

    @Command(description = "Compares two files of results: prints the measurements that are in both, and their ratios.")
    int compare(
            @Parameters(paramLabel = "BEFORE", description = "File written by --json.") Path before,
            @Parameters(paramLabel = "AFTER", description = "File written by --json.") Path after,
            @Mixin OutputOption output) {
        for (OptionSpec option : spec.commandLine().getParseResult().matchedOptions()) {
            if (!option.longestName().equals("--output")) {
                return Output.refuse("Can't compare", option.longestName() + " is only for measuring", NOT_MEASURED);
            }
        }
        try {
            List<Measurement> first = BenchReport.read(before);
            List<Measurement> second = BenchReport.read(after);
            List<String> lines = BenchReport.compare(first, second);
            if (lines.isEmpty()) {
                return Output.refuse("Can't compare", "the files have no measurement in common", NOT_MEASURED);
            }
            System.out.println(
                    format == Format.json || output.isJson()
                            ? Output.json(BenchReport.pairs(first, second))
                            : BenchReport.HEAD + "\n" + String.join("\n", lines));
            return MEASURED;
        } catch (IOException e) {
            return Output.refuse("Can't compare", Output.reason(e), NOT_MEASURED);
        }
    }

    private int refuse(@Nullable String why) {
        return Output.refuse(
                hasResult ? "The run did not finish" : "Nothing was measured", String.valueOf(why), NOT_MEASURED);
    }

    private Workload workload() {
        for (Workload known : Workload.values()) {
            if (known.toString().equals(workload)) {
                return known;
            }
        }
        throw new IllegalArgumentException("--workload must be produce, poll or end-to-end");
    }

    private int measure(ServerClient client, String stream, List<Plan> plans) throws IOException, InterruptedException {
        StandardOutput.interruptWhenClosed();
        if (warmUp.isPositive()) {
            for (Plan plan : plans) {
                run(client, stream, plan, "warm-up " + plan.durability(), 0, warmUp);
            }
        }
        if (format == Format.text) {
            System.out.println(BenchReport.HEAD);
        }
        boolean failed = false;
        for (Plan plan : plans) {
            String label = plan.workload() + " " + plan.durability();
            Measurement measured = run(client, stream, plan, label, count, length);
            hasResult = true;
            if (format == Format.json) {
                System.out.println(Output.json(measured));
            } else {
                System.out.println(BenchReport.row(measured));
                measured.failures()
                        .forEach((kind, times) -> System.out.println("  failed: " + kind + ", " + times + " times"));
            }
            failed |= !measured.failures().isEmpty();
            if (json != null) {
                Files.writeString(
                        json, Output.json(measured) + "\n", StandardOpenOption.CREATE, StandardOpenOption.APPEND);
            }
        }
        return failed ? FAILURES : MEASURED;
    }

    private static Measurement run(
            ServerClient client, String stream, Plan plan, String label, long count, Duration length)
            throws IOException, InterruptedException {
        String name = "t-" + UUID.randomUUID();
        String topic = stream + "/topics/" + name;
        client.json(
                "POST",
                stream + "/topics",
                TopicCommand.newTopic(name, plan.partitions(), Map.of("durability", plan.durability())));
        var load = new BenchLoad(client, plan, topic, count, length);
        var live = new Live(label, load.tally());
        try {
            return load.run();
        } finally {
            live.close();
            client.delete(topic);
        }
    }
}
