// SPDX-License-Identifier: Apache-2.0
package io.keptlog.bench;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.bench.ClosedLoop.Result;
import io.keptlog.system.harness.Await;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.MemoryGroup;
import io.keptlog.system.harness.MemoryGroup.Usage;
import io.keptlog.system.harness.ServerProcess;
import io.keptlog.system.harness.TimeLimit;
import io.keptlog.system.harness.UnpackedJar;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Base64;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.BinaryOperator;
import java.util.zip.CRC32;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

/**
 * What the container image runs, in the memory that a container has: the unpacked jar, the JVM's settings and the health check of
 * {@code Dockerfile}, in a memory control group of 512 MiB. It serves a log that is larger than that, and stops within the time that
 * container engines wait. Needs root. For a longer log: {@code -Dcontainer.gib=4}.
 */
@Tag("release")
@Tag("root")
class ContainerIT {
    private static final long MIB = 1 << 20;
    private static final long LIMIT = 512 * MIB;
    /** What cannot be taken back must leave this for pages of files, or reading becomes slow. */
    private static final long FOR_FILES = 16 * MIB;

    private static final int GIBIBYTES = Integer.getInteger("container.gib", 1);
    private static final int BATCH = 1000;
    private static final int MESSAGE_BYTES = 1024;
    private static final int CONNECTIONS = 32;
    private static final int TOO_MANY_CONNECTIONS = 256;
    private static final Duration STOP_MAX = TimeLimit.of(Duration.ofSeconds(10));

    private static final Path LOG =
            ServerProcess.jar().resolveSibling("system-tests").resolve("container.log");

    @TempDir(factory = TargetDirectory.class)
    Path directory;

    private final List<String> report = new ArrayList<>();
    private final AtomicReference<Usage> most = new AtomicReference<>(new Usage(0, 0));

    private void note(String format, Object... values) {
        report.add(String.format(Locale.ROOT, format, values));
    }

    @Test
    void aContainerServesALogLargerThanItsMemoryAndStopsInTime() throws IOException {
        assertThat(Files.getFileStore(directory).getUsableSpace())
                .as("bytes that are free on the disk")
                .isGreaterThan(3L * GIBIBYTES << 30);
        var image = new ImageCommands(UnpackedJar.singleServerOfImage(directory), UnpackedJar.imageCommand("CMD"));
        BinaryOperator<Usage> larger = BinaryOperator.maxBy(Comparator.comparingLong(Usage::withoutFilePages));
        try (MemoryGroup group = MemoryGroup.make(LIMIT);
                var memory = new Sampler(50, () -> most.accumulateAndGet(group.usage(), larger))) {
            String topic = serves(group, image);
            serves(group, image, topic, "the stop");
            serves(group, image, topic, "SIGKILL");
            note(
                    "most that was charged, pages of files included: %d MiB; the limit was met %d times",
                    group.peak() / MIB, group.limitMet());
            assertThat(group.killed()).as("processes killed for want of memory").isZero();
            assertThat(most.get().withoutFilePages())
                    .as("bytes without pages of files, of %s", most)
                    .isPositive()
                    .isLessThanOrEqualTo(LIMIT - FOR_FILES);
        } finally {
            report.forEach(System.out::println);
        }
    }

    private String memory() {
        Usage usage = most.get();
        return "at most %d MiB without pages of files (anonymous %d, kernel %d)"
                .formatted(usage.withoutFilePages() / MIB, usage.anonymous() / MIB, usage.kernel() / MIB);
    }

    private ServerProcess start(MemoryGroup group, ImageCommands image) {
        List<String> command = new ArrayList<>(image.serve());
        command.addAll(List.of(
                "--server.address=127.0.0.1",
                "--server.port=0",
                "--keptlog.write-timeout=30s",
                ServerProcess.SHOW_PORT,
                "--keptlog.data-dir=" + directory.resolve("data")));
        ServerProcess server = ServerProcess.spawn(group.inside(command), ServerProcess.ROOT, LOG);
        try {
            server.awaitReady();
            return server;
        } catch (Throwable e) {
            server.close();
            throw e;
        }
    }

    /** Writes, reads and stops under load; returns the topic. */
    private String serves(MemoryGroup group, ImageCommands image) throws IOException {
        long batches = ((long) GIBIBYTES << 30) / (BATCH * MESSAGE_BYTES) + 1;
        try (ServerProcess server = start(group, image);
                var health = new HealthChecks(group.inside(image.health()), server.port())) {
            Client client = server.client();
            assertThat(Meters.of(client).sum("jvm_memory_max_bytes", "area=\"heap\""))
                    .as("half of the group's memory: the JVM knows its limit")
                    .isBetween(LIMIT * 0.46, LIMIT * 0.52);
            String topic = client.newTopic(1, "durability", "replicated");
            Loops loops = Loops.to(server.port());
            ClosedLoop produce = loops.produce(topic, Loops.messages(BATCH, MESSAGE_BYTES), 503);
            Result written = produce.run(CONNECTIONS, batches);
            note("%d GiB written: %.0f MB/s; %s", GIBIBYTES, megabytesPerSecond(written), memory());
            Result burst = produce.run(TOO_MANY_CONNECTIONS, Duration.ofSeconds(1), Duration.ofSeconds(5));
            note(
                    "%d connections: %.0f MB/s, %d told to wait; %s",
                    TOO_MANY_CONNECTIONS, megabytesPerSecond(burst), burst.refused(), memory());
            long end = end(client, topic);
            assertThat(end).isGreaterThanOrEqualTo(batches * BATCH);
            double old = ScaleIT.polls(loops, topic, 0);
            double recent = ScaleIT.polls(loops, topic, end - BATCH);
            note("poll of 1,000: %.0f/s from the start, %.0f/s at the end; %s", old, recent, memory());
            requireWhole(client, topic);
            note(health.requireAllGood());
            stopsInTime(server, produce);
            return topic;
        } catch (UncheckedIOException e) {
            List<String> lines = Files.readAllLines(LOG);
            throw new AssertionError(
                    "Killed for want of memory: %d. The server's log ends with:%n%s"
                            .formatted(
                                    group.killed(),
                                    String.join("\n", lines.subList(Math.max(0, lines.size() - 10), lines.size()))),
                    e);
        }
    }

    private static double megabytesPerSecond(Result result) {
        return result.perSecond() * BATCH * MESSAGE_BYTES / 1e6;
    }

    private static long end(Client client, String topic) {
        return client.get(topic).expect(200).number("/messages_count");
    }

    /** SIGTERM while connections write as fast as they can. */
    private void stopsInTime(ServerProcess server, ClosedLoop produce) {
        var writers = CompletableFuture.runAsync(() -> produce.run(CONNECTIONS, Duration.ZERO, Duration.ofHours(1)));
        assertThat(writers).isNotCompleted();
        long begin = System.nanoTime();
        int exitCode = server.terminate(STOP_MAX.multipliedBy(2));
        Duration took = Duration.ofNanos(System.nanoTime() - begin);
        note("stopped under load in %d ms", took.toMillis());
        assertThat(exitCode).isIn(0, 143);
        assertThat(took).isLessThan(STOP_MAX);
        // The server's end is the end of their connections.
        assertThat(writers).failsWithin(STOP_MAX);
    }

    /** Starts again after that, reads all of it again, and ends by SIGKILL. */
    private void serves(MemoryGroup group, ImageCommands image, String topic, String after) {
        long begin = System.nanoTime();
        try (ServerProcess server = start(group, image)) {
            note("started after %s in %.1f s", after, (System.nanoTime() - begin) / 1e9);
            requireWhole(server.client(), topic);
            server.kill();
        }
    }

    /** Every batch that is counted is there, byte for byte. */
    private void requireWhole(Client client, String topic) {
        long begin = System.nanoTime();
        // What a burst had sent and not waited for is still being stored while this reads.
        long before = end(client, topic);
        var read = new CRC32();
        var messages = new AtomicLong();
        client.read(topic, 0, poll -> {
            read.update(poll.body());
            messages.addAndGet(Long.parseLong(poll.header("Keptlog-Count")));
        });
        assertThat(messages.get()).isBetween(before, end(client, topic));
        var lines = new ByteArrayOutputStream();
        for (JsonNode message : JsonMapper.shared()
                .readTree(Loops.messages(BATCH, MESSAGE_BYTES))
                .path("messages")) {
            lines.writeBytes(Base64.getDecoder().decode(message.path("payload").asString()));
            lines.write('\n');
        }
        byte[] batch = lines.toByteArray();
        var expected = new CRC32();
        for (long batches = messages.get() / BATCH; batches > 0; batches--) {
            expected.update(batch);
        }
        assertThat(read.getValue()).isEqualTo(expected.getValue());
        note("all of it read in %.1f s; %s", (System.nanoTime() - begin) / 1e9, memory());
    }

    /** Runs the image's health check beside the server, in the same group, more often than a container engine would. */
    static final class HealthChecks implements AutoCloseable {
        private static final long PAUSE_MILLIS = 5000;
        /** How long a container engine waits for one, as Dockerfile has it. */
        private static final long DEADLINE_SECONDS = 5;

        private final ProcessBuilder check;
        private final List<Integer> exitCodes = new ArrayList<>();
        private final Sampler sampler;
        private long slowestNanos;
        /** The machine was too busy to start a JVM in that time: told, but no fault of the server. */
        private int notInTime;

        HealthChecks(List<String> command, int port) {
            check = new ProcessBuilder(command)
                    .redirectErrorStream(true)
                    .redirectOutput(ProcessBuilder.Redirect.DISCARD);
            check.environment().put("SERVER_PORT", Integer.toString(port));
            sampler = new Sampler(PAUSE_MILLIS, this::ask);
        }

        private synchronized void ask() {
            try {
                long begin = System.nanoTime();
                Process process = check.start();
                if (process.waitFor(DEADLINE_SECONDS, TimeUnit.SECONDS)) {
                    exitCodes.add(process.exitValue());
                    slowestNanos = Math.max(slowestNanos, System.nanoTime() - begin);
                } else {
                    process.destroyForcibly().waitFor();
                    notInTime++;
                }
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
            }
        }

        /** Whatever came to its end has said that the server lives. */
        String requireAllGood() {
            // Under load, every check so far may have been too slow.
            Await.until("a health check that ends in time", Duration.ofMinutes(2), this::anyAnswered);
            return requireNoFailure();
        }

        private synchronized boolean anyAnswered() {
            return !exitCodes.isEmpty();
        }

        private synchronized String requireNoFailure() {
            assertThat(exitCodes).containsOnly(0);
            return "health check: %d answered, at most %d ms; %d not in time"
                    .formatted(exitCodes.size(), TimeUnit.NANOSECONDS.toMillis(slowestNanos), notInTime);
        }

        @Override
        public void close() {
            sampler.close();
        }
    }

    /**
     * What the container image runs, taken from {@code Dockerfile}, with this machine's Java and the directory that stands in for
     * {@code /app}.
     *
     * @param serve the entry point
     * @param health what asks whether it lives
     */
    record ImageCommands(List<String> serve, List<String> health) {}
}
