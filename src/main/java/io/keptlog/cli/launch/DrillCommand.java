// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.launch;

import io.keptlog.cli.admin.TopicCommand;
import io.keptlog.cli.client.Credentials;
import io.keptlog.cli.client.ServerClient;
import io.keptlog.cli.terminal.Output;
import io.keptlog.cli.terminal.OutputOption;
import io.keptlog.cli.terminal.StopSignal;
import io.keptlog.cli.terminal.Time;
import io.keptlog.client.internal.Body;
import io.keptlog.client.internal.ServerRefused;
import io.keptlog.domain.Shutdown;
import io.keptlog.storage.file.FileLayer;
import io.keptlog.storage.tools.Verifier;
import io.keptlog.storage.tools.Verifier.ProgressListener;
import io.keptlog.storage.tools.Verifier.Report;
import java.io.IOException;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Base64;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.regex.Pattern;
import org.springframework.util.FileSystemUtils;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import tools.jackson.databind.JsonNode;

/**
 * Tests on the user's own disk that acknowledged messages survive a killed server: writes to a server at both durability levels, kills it,
 * starts it again and looks for every message that it had acknowledged, several times.
 */
@Command(
        name = "drill",
        description = {
            "Tests on your disk that acknowledged messages survive when the server is killed.",
            "Starts a server in a new directory, kills it while it accepts messages, restarts it and reads them back."
                    + " This does not simulate a power failure, so it does not test the cache of your disk."
        },
        footer = "Exit code: 0 no acknowledged message was lost, 1 something was lost, 2 the drill could not run.")
public final class DrillCommand implements Callable<Integer> {
    static final int KEPT = 0;
    static final int LOST = 1;
    public static final int NOT_RUN = 2;

    private static final String USERNAME = "drill";
    private static final String STREAM = "drill";
    private static final List<String> LEVELS = List.of("replicated", "persisted");
    private static final int PARTITIONS = 2;
    private static final int WRITERS = 4;
    private static final int PAYLOAD_MAX_BYTES = 2_000;
    private static final int POLL_COUNT = 1_000;
    private static final int LOSSES_SHOWN_MAX = 20;
    private static final Pattern PORT = Pattern.compile("Tomcat started on port (\\d+)");

    @Option(
            names = "--directory",
            paramLabel = "DIR",
            defaultValue = ".",
            description = "Where to create the drill's own directory; choose the disk to test. Default: here.")
    private Path parent = Path.of(".");

    @Option(
            names = "--kills",
            paramLabel = "N",
            defaultValue = "3",
            description = "How many times to kill the server. Default: ${DEFAULT-VALUE}.")
    private int kills;

    @Option(
            names = "--seconds",
            paramLabel = "TIME",
            converter = Time.class,
            defaultValue = "2s",
            description = "How long to write messages before each kill, such as 5s or 1m. Default: ${DEFAULT-VALUE}.")
    private Duration length = Duration.ZERO;

    @Option(names = "--keep", description = "Keep the directory with the data and the server's logs.")
    private boolean keep;

    @Mixin
    private final OutputOption output = new OutputOption();

    record Result(boolean kept, int kills, long acknowledged, long lost, boolean cleanStop, boolean damaged) {}

    /** A partition; each topic has the name of its durability level. */
    private record Place(String topic, int partition) {
        String messages() {
            return ServerClient.path("streams", STREAM, "topics", topic, "messages");
        }
    }

    private final String password = Long.toHexString(ThreadLocalRandom.current().nextLong()) + "-drill";
    /** Payloads by offset. */
    private final Map<Place, Map<Long, String>> acknowledged = new ConcurrentHashMap<>();

    private final AtomicLong acknowledgedCount = new AtomicLong();
    private final List<String> losses = new ArrayList<>();
    private long lossCount;

    @Override
    public Integer call() throws IOException, InterruptedException {
        if (kills < 1 || length.isZero()) {
            return Output.refuse("The drill did not run", "--kills must be at least 1 and --seconds above 0", NOT_RUN);
        }
        if (!Files.isDirectory(parent)) {
            String why = Files.exists(parent) ? " is not a directory" : " does not exist";
            return Output.refuse("The drill did not run", parent + why + " (--directory)", NOT_RUN);
        }
        Path directory;
        try {
            directory = Files.createTempDirectory(parent.toAbsolutePath().normalize(), "keptlog-drill-");
        } catch (IOException e) {
            return Output.refuse(
                    "The drill did not run",
                    "cannot create a directory in " + parent + " (" + Output.reason(e) + ")",
                    NOT_RUN);
        }
        try (var stop = StopSignal.awaitingCleanup(() -> {
            ProcessHandle.current().children().forEach(ProcessHandle::destroyForcibly);
            output.note("Data and logs are in " + directory);
        })) {
            return runAndCleanUp(directory, stop);
        }
    }

    private int runAndCleanUp(Path directory, StopSignal stop) throws IOException, InterruptedException {
        boolean kept = false;
        try {
            kept = stop.interruptible(() -> run(directory));
            return kept ? KEPT : LOST;
        } catch (IOException e) {
            return Output.refuse("The drill failed", String.valueOf(e.getMessage()), NOT_RUN);
        } finally {
            if (!keep && (kept || (Shutdown.hasBegun() && lossCount == 0))) {
                FileSystemUtils.deleteRecursively(directory);
            } else {
                output.note("Data and logs are in " + directory);
            }
        }
    }

    /** Whether nothing was lost. */
    private boolean run(Path directory) throws IOException, InterruptedException {
        for (int round = 1; round <= kills; round++) {
            try (ChildProcess server = server(directory, round);
                    ServerClient client = client(server)) {
                if (round == 1) {
                    createTopics(client);
                }
                check(client);
                long before = acknowledgedCount.get();
                writeUntilKilled(client, server, round);
                output.note("Kill " + round + ": " + (acknowledgedCount.get() - before)
                        + " messages acknowledged before SIGKILL");
            }
        }
        boolean cleanStop;
        try (ChildProcess server = server(directory, kills + 1);
                ServerClient client = client(server)) {
            check(client);
            output.note("Restarted: " + acknowledgedCount + " acknowledged messages checked, " + lossCount + " lost");
            cleanStop = server.stop();
        }
        Report verified = Verifier.run(FileLayer.system(), directory.resolve("data"), ProgressListener.NONE);
        if (Shutdown.hasBegun()) {
            // Ctrl-C also reaches the server and the reads of the check, which would look like a loss.
            throw new InterruptedException();
        }
        return report(cleanStop, verified);
    }

    private boolean report(boolean cleanStop, Report verified) {
        losses.forEach(output::note);
        verified.findings().forEach(finding -> output.note(finding.severity() + " " + finding.detail()));
        if (!cleanStop) {
            output.note("The last server did not stop cleanly.");
        }
        boolean kept = lossCount == 0 && cleanStop && !verified.damaged();
        output.print(
                new Result(kept, kills, acknowledgedCount.get(), lossCount, cleanStop, verified.damaged()),
                kept
                        ? "KEPT: all " + acknowledgedCount + " acknowledged messages survived "
                                + Output.count(kills, "kill") + "."
                        : "LOST: " + lossCount + " of " + acknowledgedCount
                                + " acknowledged messages are missing, or files are damaged.");
        return kept;
    }

    private static void createTopics(ServerClient client) throws IOException, InterruptedException {
        client.json("POST", "/streams", Map.of("name", STREAM));
        for (String level : LEVELS) {
            client.json(
                    "POST",
                    ServerClient.path("streams", STREAM, "topics"),
                    TopicCommand.newTopic(level, PARTITIONS, Map.of("durability", level, "segment_size", "1 MiB")));
        }
    }

    private void writeUntilKilled(ServerClient client, ChildProcess server, int round)
            throws IOException, InterruptedException {
        var stopped = new AtomicBoolean();
        try (ExecutorService writers = Executors.newFixedThreadPool(WRITERS)) {
            for (int w = 0; w < WRITERS; w++) {
                int writer = w;
                writers.execute(() -> write(client, round, writer, stopped));
            }
            writers.shutdown();
            try {
                // The writers run until the server is killed, unless it fails earlier.
                boolean _ = writers.awaitTermination(length.toNanos(), TimeUnit.NANOSECONDS);
            } finally {
                server.kill();
                stopped.set(true);
            }
        }
    }

    private void write(ServerClient client, int round, int writer, AtomicBoolean stopped) {
        var place = new Place(LEVELS.get(writer % LEVELS.size()), writer / LEVELS.size() % PARTITIONS);
        var headers = Map.of(
                "Content-Type", "application/octet-stream", "Keptlog-Partition", Integer.toString(place.partition()));
        for (long n = 0; !stopped.get(); n++) {
            int fill = ThreadLocalRandom.current().nextInt(PAYLOAD_MAX_BYTES);
            String payload = round + "-" + writer + "-" + n + "." + "x".repeat(fill);
            try {
                long offset = client.send(
                                "POST", place.messages(), Body.of(payload.getBytes(StandardCharsets.UTF_8)), headers)
                        .json()
                        .at("/confirmations/0/base_offset")
                        .asLong(-1);
                acknowledge(place, offset, payload);
            } catch (ServerRefused e) {
                // Not acknowledged, so it does not count.
            } catch (IOException killed) {
                return;
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                return;
            }
        }
    }

    private void acknowledge(Place place, long offset, String payload) {
        acknowledgedCount.incrementAndGet();
        String other = acknowledged
                .computeIfAbsent(place, p -> new ConcurrentHashMap<>())
                .putIfAbsent(offset, payload);
        if (other != null) {
            lost(place, offset, "was acknowledged for two messages");
        }
    }

    /** Reads every partition and compares it with what was acknowledged. */
    private void check(ServerClient client) throws IOException, InterruptedException {
        for (Place place : acknowledged.keySet()) {
            Map<Long, String> missing = new HashMap<>(acknowledged.get(place));
            long from = 0;
            while (!missing.isEmpty()) {
                JsonNode messages = client.get(place.messages() + "?partition_id=" + place.partition()
                                + "&kind=offset&value=" + from + "&count=" + POLL_COUNT)
                        .path("messages");
                if (messages.isEmpty()) {
                    break;
                }
                for (JsonNode message : messages) {
                    long offset = message.at("/header/offset").asLong();
                    String expected = missing.remove(offset);
                    String found = new String(
                            Base64.getDecoder().decode(message.path("payload").asString()), StandardCharsets.US_ASCII);
                    if (expected != null && !expected.equals(found)) {
                        lost(place, offset, "holds another message");
                    }
                    from = offset + 1;
                }
            }
            missing.keySet().stream().sorted().forEach(offset -> lost(place, offset, "is missing"));
        }
    }

    private synchronized void lost(Place place, long offset, String what) {
        lossCount++;
        if (losses.size() < LOSSES_SHOWN_MAX) {
            losses.add("topic=" + place.topic() + " partition=" + place.partition() + " offset=" + offset + " " + what);
        }
    }

    /** Starts a server on a free port. The first start creates the user {@link #USERNAME}. */
    private ChildProcess server(Path directory, int round) throws IOException {
        return new ChildProcess(
                "the server",
                directory.resolve("server-" + round + ".log"),
                List.of("-Xmx256m", "-XX:TieredStopAtLevel=1"),
                List.of(
                        "--server.port=0",
                        "--server.address=127.0.0.1",
                        "--logging.level.org.springframework.boot.tomcat.TomcatWebServer=info",
                        "--keptlog.allow-volatile-disk=true",
                        "--keptlog.data-dir=" + directory.resolve("data")),
                environment -> {
                    environment
                            .keySet()
                            .removeIf(variable -> variable.startsWith("KEPTLOG_")
                                    || variable.startsWith("IGGY_")
                                    || variable.startsWith("SPRING_")
                                    || variable.startsWith("SERVER_"));
                    environment.put("KEPTLOG_ROOT_USERNAME", USERNAME);
                    environment.put("KEPTLOG_ROOT_PASSWORD", password);
                });
    }

    private ServerClient client(ChildProcess server) throws IOException, InterruptedException {
        String address = "http://127.0.0.1:" + server.awaitOutput(PORT);
        server.awaitOk(address + "/actuator/health/readiness");
        return new ServerClient(
                List.of(URI.create(address)), Credentials.password(USERNAME, password, "the drill"), null);
    }
}
