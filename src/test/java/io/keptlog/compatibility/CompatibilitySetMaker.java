// SPDX-License-Identifier: Apache-2.0
package io.keptlog.compatibility;

import io.keptlog.cluster.LocalCluster;
import io.keptlog.system.harness.Await;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.PartitionFiles;
import io.keptlog.system.harness.ServerProcess;
import io.keptlog.system.harness.Shell;
import java.io.IOException;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.stream.Stream;
import tools.jackson.databind.JsonNode;

/**
 * Makes a compatibility set with the jar of any build: {@code checks/compatibility-set.sh JAR NAME [PART…]}.
 * See src/test/resources/compatibility/README.md.
 */
public final class CompatibilitySetMaker {
    /** Replicated messages stay unsynced, so that a damaged end counts as what a crash leaves. */
    private static final String NO_SYNC_BY_AGE = "--keptlog.flush-age=1h";

    /** For a crowded machine. */
    static final String PATIENT = "--keptlog.write-timeout=50s";

    /** The older sets have real password hashes, which take about a second each to check. */
    private static final String QUICK_HASHES = "-Dio.keptlog.test.password-iterations=10";

    private static final String BUSY_RETENTION = "--keptlog.retention-interval=1s";
    private static final String NO_COPY_LEFT = "no copy of this is left";
    private static final Duration STOP_MAX = Duration.ofMinutes(1);

    private final Path jar;
    private final Path set;
    private final Path work;

    private CompatibilitySetMaker(Path jar, Path set, Path work) {
        this.jar = jar;
        this.set = set;
        this.work = work;
    }

    public static void main(String[] arguments) throws Exception {
        if (arguments.length < 2) {
            System.err.println("Usage: checks/compatibility-set.sh JAR NAME [directories] [cluster] [nodes]");
            System.exit(2);
        }
        Path set = Files.createDirectories(CompatibilityTest.SETS.resolve(arguments[1]));
        Path work = Files.createTempDirectory("keptlog-compatibility-");
        // The test harness keeps its logs and an unpacked copy beside the jar.
        Path jar = Files.copy(Path.of(arguments[0]), work.resolve("keptlog.jar"));
        System.setProperty("server.jar", jar.toString());
        var maker = new CompatibilitySetMaker(jar, set, work);
        List<String> parts = List.of(arguments).subList(2, arguments.length);
        for (String part : parts.isEmpty() ? List.of("directories", "cluster", "nodes") : parts) {
            switch (part) {
                case "directories" -> maker.dataDirectories();
                case "cluster" -> maker.cluster();
                case "nodes" -> maker.nodes();
                default -> throw new IllegalArgumentException("A set has no part " + part + ".");
            }
        }
        Shell.run("rm", "-r", work.toString());
        System.out.println("made " + set);
        System.exit(0);
    }

    private static ServerProcess start(Path data, String... arguments) {
        return ServerProcess.startForMeasuring(
                data,
                Stream.of(
                                List.of(arguments),
                                SampleIdentities.SETTINGS,
                                List.of(QUICK_HASHES, "-XX:TieredStopAtLevel=1"))
                        .flatMap(List::stream)
                        .toArray(String[]::new));
    }

    private void dataDirectories() throws IOException {
        Path data = work.resolve("data");
        var sample = new SampleData(false);
        long torn;
        long damaged;
        try (ServerProcess server = start(data, NO_SYNC_BY_AGE, BUSY_RETENTION, PATIENT)) {
            Client client = server.client();
            sample.write(server, "first");
            torn = topicToDamage(client, "torn", "replicated");
            damaged = topicToDamage(client, "damaged", "persisted");
            new PartitionFiles(data, 0, damaged, 0).awaitCheckpoint();
            server.kill();
        }
        Path segment = new PartitionFiles(data, 0, torn, 0).newestSegment();
        PartitionFiles.Frame last = PartitionFiles.frames(segment).getLast();
        PartitionFiles.zeroFrom(segment, (last.position() / 512 + 1) * 512);
        segment = new PartitionFiles(data, 0, damaged, 0).newestSegment();
        PartitionFiles.flipBit(segment, PartitionFiles.frames(segment).get(1).position() + 200);

        try (ServerProcess server = start(data, BUSY_RETENTION, PATIENT)) {
            sample.writeAgain(server.client(), "first");
            for (String text : List.of("after the cut", "and another")) {
                server.client().produce(Client.topic("first", "torn"), 0, text);
            }
            sample.askAfterCut(Client.topic("first", "torn"), 4, 1);
            server.terminate(STOP_MAX);
        }
        Shell.run(
                ServerProcess.java(),
                "-jar",
                jar.toString(),
                "repair",
                "--data-dir",
                data.toString(),
                "--partition",
                "0/" + damaged + "/0",
                "--keep-beyond");
        try (ServerProcess server = start(data, BUSY_RETENTION, PATIENT)) {
            Client client = server.client();
            sample.writeAgain(client, "first");
            sample.write(server, "second");
            JsonNode reports = client.get("/recovery").expect(200).json();
            if (reports.size() < 3) {
                throw new AssertionError("too few reports: " + reports);
            }
            client.post("/recovery/" + reports.get(0).get("id") + "/resolve", "")
                    .expect(200);
            server.kill();
        }
        Archive.pack(data, set.resolve("killed.zip"));
        try (ServerProcess server = start(data, BUSY_RETENTION, PATIENT)) {
            sample.writeAgain(server.client(), "second");
            server.terminate(STOP_MAX);
        }
        Archive.pack(data, set.resolve("stopped.zip"));
        for (String how : List.of("killed", "stopped")) {
            Path copy = work.resolve(how);
            Archive.unpack(set.resolve(how + ".zip"), copy);
            answer(sample, copy, how);
        }
        archive(sample, data);
    }

    private void archive(SampleData sample, Path data) throws IOException {
        Path archive = work.resolve("archive");
        Shell.run(ServerProcess.java(), "-jar", jar.toString(), "archive", "init", "file://" + archive);
        try (ServerProcess server = start(
                data,
                "--keptlog.archive.url=file://" + archive,
                "--keptlog.archive.write-timeout=50s",
                "--keptlog.sqs.master-secret=none")) {
            server.client()
                    .send("POST", Client.topic("first", "epochs") + "/events", "last", "Keptlog-Durability", "archived")
                    .expect(201);
            server.terminate(STOP_MAX);
        }
        Archive.pack(archive, set.resolve("archive.zip"));
        answer(
                sample,
                work.resolve("from-archive"),
                "archive",
                "--keptlog.archive.url=file://" + archive,
                "--keptlog.archive.on-empty=restore");
    }

    /** Five messages of some kilobytes, and a consumer at the last. */
    private static long topicToDamage(Client client, String name, String durability) {
        long id = client.createTopic("first", name, 1, durability).get("id").asLong();
        String topic = Client.topic("first", name);
        for (int i = 0; i < 5; i++) {
            client.produce(topic, 0, (i + " ").repeat(2_000));
        }
        client.storeOffset(topic, 0, "billing", 4).expect(204);
        return id;
    }

    private void cluster() throws Exception {
        var sample = new SampleData(true);
        try (var cluster = new LocalCluster(work.resolve("cluster"), 2)) {
            String[] uri = {"--keptlog.cluster.metadata-uri=" + cluster.metadataUri(), PATIENT, BUSY_RETENTION};
            try (ServerProcess broker = start(work.resolve("broker"), uri)) {
                sample.write(broker, "first");
                broker.client().createTopic("first", "lost", 1, "persisted");
                for (String text : List.of("before", NO_COPY_LEFT, "after")) {
                    broker.client().produce(Client.topic("first", "lost"), 0, text);
                }
                broker.terminate(STOP_MAX);
            }
            for (int bookie = 0; bookie < 2; bookie++) {
                cluster.bookies().get(bookie).close();
                damageEntry(cluster.directory(bookie).resolve("ledgers"));
                cluster.restart(bookie);
            }
            try (ServerProcess broker = start(work.resolve("broker"), uri)) {
                Client client = broker.client();
                Await.until(
                        "a report of the lost message",
                        Duration.ofMinutes(2),
                        () -> !client.get("/recovery").expect(200).json().isEmpty());
                client.delete(Client.topic("first", "lost")).expect(204);
                sample.writeAgain(broker.client(), "first");
                sample.write(broker, "second");
                broker.terminate(STOP_MAX);
            }
            try (var stored = new StoredCluster(cluster)) {
                stored.save(set.resolve("cluster.zip"));
            }
        }
        try (var cluster = new LocalCluster(work.resolve("restored"), 2)) {
            try (var stored = new StoredCluster(cluster)) {
                stored.restore(set.resolve("cluster.zip"));
            }
            answer(
                    sample,
                    work.resolve("broker"),
                    "cluster",
                    "--keptlog.cluster.metadata-uri=" + cluster.metadataUri(),
                    PATIENT);
        }
    }

    private void nodes() throws IOException {
        var sample = new SampleData(true);
        Path written = work.resolve("nodes");
        try (StoredNodes nodes = startNodes(written)) {
            sample.write(nodes.awaitReady(), "first");
            nodes.stop(STOP_MAX);
        }
        Archive.pack(written, set.resolve("nodes.zip"));
        Path copy = work.resolve("restored-nodes");
        Archive.unpack(set.resolve("nodes.zip"), copy);
        try (StoredNodes nodes = startNodes(copy)) {
            answers(sample, nodes.awaitReady()).write(set.resolve("nodes.answers"));
        }
    }

    private static StoredNodes startNodes(Path directory) {
        return new StoredNodes(directory, ServerProcess.ROOT, PATIENT, BUSY_RETENTION, QUICK_HASHES);
    }

    /** Damages the message in the bookie's entry log, so that the broker finds it lost and reports it. */
    private static void damageEntry(Path ledgers) throws IOException {
        try (Stream<Path> files = Files.walk(ledgers)) {
            for (Path file : files.filter(f -> f.toString().endsWith(".log")).toList()) {
                int at = Files.readString(file, StandardCharsets.ISO_8859_1).indexOf(NO_COPY_LEFT);
                if (at >= 0) {
                    PartitionFiles.flipBit(file, at);
                    return;
                }
            }
        }
        throw new AssertionError("no entry log has the message");
    }

    private void answer(SampleData sample, Path data, String how, String... arguments) throws IOException {
        try (ServerProcess server = start(data, arguments)) {
            Answers answers = answers(sample, server);
            // The report of a restore has its time and the archive's place.
            answers.exchanges()
                    .removeIf(answer -> how.equals("archive") && answer.path().equals("/recovery"));
            answers.write(set.resolve(how + ".answers"));
        }
    }

    private static Answers answers(SampleData sample, ServerProcess server) {
        Instant time = Instant.now();
        return new Answers(time, sample.answers(URI.create("http://127.0.0.1:" + server.port()), server.client()));
    }
}
