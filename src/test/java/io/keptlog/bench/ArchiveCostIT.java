// SPDX-License-Identifier: Apache-2.0
package io.keptlog.bench;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.archive.format.ArchiveMarker;
import io.keptlog.archive.format.Parallel;
import io.keptlog.archive.store.ArchiveUrl;
import io.keptlog.archive.store.ObjectStore;
import io.keptlog.system.harness.Await;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.Reply;
import io.keptlog.system.harness.ServerProcess;
import io.keptlog.system.harness.Shell;
import io.keptlog.system.harness.Tarball;
import java.io.BufferedInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Random;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.HdrHistogram.ConcurrentHistogram;
import org.HdrHistogram.Histogram;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.springframework.util.FileSystemUtils;

/**
 * What an archive in a directory costs: {@code bench/run.sh --archive}. It prints each figure beside its target. Payloads are random letters, and
 * none repeats within a compressed block. {@code -Dbench.seconds=10 -Dbench.turns=7 -Darchive.megabytes=10000}.
 */
@Tag("bench")
class ArchiveCostIT {
    private static final Duration MEASURED = Duration.ofSeconds(Integer.getInteger("bench.seconds", 10));
    private static final int TURNS = Integer.getInteger("bench.turns", 7);
    private static final long LOG_BYTES = Long.getLong("archive.megabytes", 10_000) * 1_000_000;
    private static final Duration PATIENCE = Duration.ofMinutes(30);
    private static final int CONNECTIONS = 16;
    private static final int BATCH = 100;
    private static final int PAYLOAD_BYTES = 100;
    private static final int BODIES = 256;

    @TempDir(factory = TargetDirectory.class)
    Path directory;

    private record Turn(double perSecond, double p99Micros, double processorMicros) {}

    private String newArchive(String name) throws IOException {
        try (ObjectStore store = new ArchiveUrl.Directory(directory.resolve(name)).open()) {
            assertThat(ArchiveMarker.init(store)).isTrue();
        }
        return "--keptlog.archive.url=file://" + directory.resolve(name);
    }

    private static List<byte[]> requests(ServerProcess server, String topic, int payloadBytes) {
        var random = new Random(1);
        String authorization = Loops.to(server.port()).authorization();
        return IntStream.range(0, BODIES)
                .mapToObj(i -> {
                    String body = Client.batch(
                            Client.to(0),
                            IntStream.range(0, BATCH)
                                    .mapToObj(n -> Loops.text(random, payloadBytes))
                                    .toList());
                    return ("POST " + topic + "/messages HTTP/1.1\r\nHost: 127.0.0.1\r\n" + authorization
                                    + "Content-Type: application/json\r\nContent-Length: " + body.length() + "\r\n\r\n"
                                    + body)
                            .getBytes(UTF_8);
                })
                .toList();
    }

    /** @param perSecond 0 for as fast as it goes; else a latency counts from when its request was due */
    private static Turn load(ServerProcess server, List<byte[]> requests, double perSecond, Duration span)
            throws IOException {
        Histogram nanos = new ConcurrentHistogram(3);
        Duration before = processorTime(server);
        long start = System.nanoTime();
        var next = new AtomicInteger();
        Parallel.forEach(IntStream.range(0, CONNECTIONS).boxed().toList(), CONNECTIONS, _ -> {
            try (var socket = new Socket(InetAddress.getLoopbackAddress(), server.port())) {
                socket.setTcpNoDelay(true);
                var in = new BufferedInputStream(socket.getInputStream());
                while (System.nanoTime() - start < span.toNanos()) {
                    int number = next.getAndIncrement();
                    long due = perSecond == 0 ? System.nanoTime() : start + (long) (number * 1e9 / perSecond);
                    LockSupport.parkNanos(due - System.nanoTime());
                    socket.getOutputStream().write(requests.get(number % BODIES));
                    readReceipt(in);
                    nanos.recordValue(Math.max(0, System.nanoTime() - due));
                }
            }
        });
        return new Turn(
                (double) nanos.getTotalCount() * 1e9 / (double) (System.nanoTime() - start),
                (double) nanos.getValueAtPercentile(99) / 1e3,
                (double) processorTime(server).minus(before).toNanos() / 1e3 / (double) nanos.getTotalCount());
    }

    private static void readReceipt(InputStream in) throws IOException {
        var answer = new StringBuilder();
        while (answer.indexOf("}]}", Math.max(0, answer.length() - 3)) < 0) {
            int next = in.read();
            if (next < 0 || (answer.length() == 12 && answer.indexOf("201") < 0)) {
                throw new IOException("not a receipt: " + answer);
            }
            answer.append((char) next);
        }
    }

    private static Duration processorTime(ServerProcess server) {
        return ProcessHandle.of(server.pid())
                .orElseThrow()
                .info()
                .totalCpuDuration()
                .orElseThrow();
    }

    private static void awaitArchived(Client client, String topic) {
        Await.until("the archive has caught up", PATIENCE, () -> {
            Reply explained = client.get(topic + "/durability");
            return explained
                    .at("/partitions")
                    .valueStream()
                    .allMatch(one -> one.path("archived_end_offset").equals(one.path("end_offset")));
        });
    }

    private static double median(List<Double> values) {
        return values.stream().sorted().toList().get(values.size() / 2);
    }

    @Test
    void atHalfOfTheTopRate() throws IOException {
        try (ServerProcess plain = ServerProcess.startForMeasuring(directory.resolve("plain"));
                ServerProcess archiving = ServerProcess.startForMeasuring(
                        directory.resolve("archiving"), newArchive("nas"), "--keptlog.archive.verify-rate=0")) {
            List<byte[]> without = requests(plain, plain.client().newTopic(1), PAYLOAD_BYTES);
            String topic = archiving.client().newTopic(1);
            List<byte[]> with = requests(archiving, topic, PAYLOAD_BYTES);
            load(archiving, with, 0, MEASURED.multipliedBy(2));
            awaitArchived(archiving.client(), topic);
            load(plain, without, 0, MEASURED);
            double half = load(plain, without, 0, MEASURED).perSecond / 2;
            List<Double> processor = new ArrayList<>();
            List<Double> latency = new ArrayList<>();
            for (int turn = 0; turn < TURNS; turn++) {
                Turn base = load(plain, without, half, MEASURED);
                Turn archived = load(archiving, with, half, MEASURED);
                awaitArchived(archiving.client(), topic);
                System.out.println("without " + base + ", with " + archived);
                processor.add(archived.processorMicros / base.processorMicros);
                latency.add(archived.p99Micros / base.p99Micros);
            }
            System.out.printf(
                    Locale.ROOT,
                    "ARCHIVE at %.0f batches a second: processor time x %.2f (target 1.25), p99 x %.2f (target 1.2)%n",
                    half,
                    median(processor),
                    median(latency));
            assertThat(archiving.client().get("/durability").text("/archive/state"))
                    .isEqualTo("running");
        }
    }

    private static long count(Path objects) throws IOException {
        try (Stream<Path> files = Files.list(objects)) {
            return files.count();
        }
    }

    @Test
    void requestsOfACommit() throws IOException {
        try (ServerProcess server = ServerProcess.startForMeasuring(
                directory.resolve("data"), newArchive("nas"), "--keptlog.archive.interval=1h")) {
            Client client = server.client().login(Client.USERNAME, Client.PASSWORD);
            for (int partitions : new int[] {10, 1000}) {
                String topic = client.newTopic(partitions);
                IntStream.range(0, partitions).forEach(partition -> client.produce(topic, partition, "one message"));
                long before = count(directory.resolve("nas/data")) + count(directory.resolve("nas/commits"));
                client.send("POST", topic + "/partitions/0/flush", "", "Keptlog-Durability", "archived")
                        .expect(200);
                awaitArchived(client, topic);
                long objects = count(directory.resolve("nas/data")) + count(directory.resolve("nas/commits")) - before;
                System.out.println(
                        "ARCHIVE a commit of " + partitions + " written partitions: " + objects + " objects");
                assertThat(objects).isEqualTo(2);
            }
        }
    }

    private static double seconds(String command) {
        Shell.run("sync");
        long start = System.nanoTime();
        Shell.run("sh", "-c", command);
        return (double) (System.nanoTime() - start) / 1e9;
    }

    private ServerProcess fromTarball(String log, String... arguments) {
        return ServerProcess.spawn(
                Stream.concat(Stream.of(Tarball.launcher().toString()), Stream.of(arguments))
                        .toList(),
                ServerProcess.ROOT,
                directory.resolve(log + ".log"));
    }

    private ServerProcess serverFromTarball(Path data, String archive) {
        return fromTarball(
                        data.getFileName().toString(),
                        ServerProcess.SHOW_PORT,
                        "--server.port=0",
                        "--keptlog.data-dir=" + data,
                        archive)
                .awaitPort();
    }

    /** Needs three times the size on the disk. The standby is stopped as it is when the last write has been confirmed. */
    @Test
    void aTakeOverFromAStandby() throws IOException {
        String archive = newArchive("nas");
        String url = "file://" + directory.resolve("nas");
        Path data = directory.resolve("standby");
        String topic;
        long end;
        long decided;
        try (ServerProcess server = serverFromTarball(directory.resolve("data"), archive);
                ServerProcess standby = fromTarball(
                        "follow",
                        "restore",
                        "--from",
                        url,
                        "--data-dir",
                        data.toString(),
                        "--follow",
                        "--metrics",
                        "127.0.0.1:0")) {
            Client client = server.client().login(Client.USERNAME, Client.PASSWORD);
            topic = client.newTopic(1);
            List<byte[]> requests = requests(server, topic, 1_000);
            while (client.get(topic + "/durability").number("/partitions/0/end_offset") * 1_000 < LOG_BYTES) {
                load(server, requests, 0, Duration.ofMillis(500));
            }
            awaitArchived(client, topic);
            long commits = count(directory.resolve("nas/commits"));
            Await.until("the standby has caught up", PATIENCE, () -> {
                var metrics = new Client(standby.log().replaceFirst("(?s).*Metrics: (\\S+)/metrics.*", "$1"));
                return metrics.get("/metrics")
                        .text()
                        .lines()
                        .filter(line -> line.startsWith("keptlog_standby_commit "))
                        .anyMatch(line -> Long.parseLong(line.substring(line.indexOf(' ') + 1)) >= commits);
            });
            load(server, requests, 100, Duration.ofSeconds(2));
            end = client.send("POST", topic + "/partitions/0/flush", "", "Keptlog-Durability", "archived")
                    .expect(200)
                    .number("/archived_end_offset");
            server.kill();
            decided = System.nanoTime();
            standby.terminate(PATIENCE);
        }
        Shell.run(
                Tarball.launcher().toString(), "restore", "--from", url, "--data-dir", data.toString(), "--take-over");
        long restored = System.nanoTime();
        try (ServerProcess heir = serverFromTarball(data, archive)) {
            Reply receipt = heir.client().produce(topic, 0, "first");
            long written = System.nanoTime();
            assertThat(receipt.number("/confirmations/0/base_offset")).isEqualTo(end);
            System.out.printf(
                    Locale.ROOT,
                    "ARCHIVE a standby with %d MB: %.1f s to the first acknowledged write (target 15), of which the take-over %.1f s%n",
                    end / 1_000,
                    (double) (written - decided) / 1e9,
                    (double) (restored - decided) / 1e9);
        }
    }

    @Test
    void aLargeLogWithASmallHeapAndItsRestore() throws IOException {
        Path data = directory.resolve("data");
        String topic;
        try (ServerProcess server = ServerProcess.startForMeasuring(data)) {
            topic = server.client().newTopic(1);
            List<byte[]> requests = requests(server, topic, 1_000);
            while (server.client().get(topic + "/durability").number("/failures/2/at_risk/bytes") < LOG_BYTES) {
                load(server, requests, 0, Duration.ofMillis(500));
            }
            server.stop(PATIENCE);
        }
        long start = System.nanoTime();
        try (ServerProcess server = ServerProcess.startForMeasuring(
                data, "-Xmx256m", newArchive("nas"), "--keptlog.archive.verify-rate=0")) {
            awaitArchived(server.client(), topic);
            System.out.printf(
                    Locale.ROOT,
                    "ARCHIVE first upload of %d MB with -Xmx256m: %.1f s%n",
                    server.client().get(topic + "/durability").number("/failures/2/at_risk/bytes") / 1_000_000,
                    (double) (System.nanoTime() - start) / 1e9);
            server.stop(PATIENCE);
            assertThat(server.log()).doesNotContain("OutOfMemoryError");
        }
        Path copy = directory.resolve("copy");
        double copying = seconds("cp -r --reflink=never " + data + " " + copy + " && sync");
        FileSystemUtils.deleteRecursively(copy);
        FileSystemUtils.deleteRecursively(data);
        double restoring = seconds(ServerProcess.java() + " -jar " + ServerProcess.jar() + " restore --from file://"
                + directory.resolve("nas") + " --data-dir " + copy);
        System.out.printf(
                Locale.ROOT,
                "ARCHIVE restore %.1f s, cp and sync %.1f s: %.2f of its speed (target 0.5)%n",
                restoring,
                copying,
                copying / restoring);
    }
}
