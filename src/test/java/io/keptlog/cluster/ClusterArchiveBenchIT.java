// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.collect.ObjectArrays;
import io.keptlog.archive.format.ArchiveMarker;
import io.keptlog.archive.store.ArchiveUrl;
import io.keptlog.archive.store.ObjectStore;
import io.keptlog.bench.Loops;
import io.keptlog.bench.TargetDirectory;
import io.keptlog.system.harness.Client;
import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * What an archive costs a cluster: two equal clusters take turns, and one of them archives to a directory on the same disk. Prints a table and writes it to
 * target/cluster-archive-bench.md. Run it with {@code bench/cluster.sh}.
 */
@Tag("bench")
class ClusterArchiveBenchIT {
    private static final Duration MEASURED = Duration.ofSeconds(Integer.getInteger("bench.seconds", 4));
    private static final Pattern ONLY = Pattern.compile(System.getProperty("bench.only", ""));
    private static final int TURNS = Integer.getInteger("bench.turns", 3);
    private static final Duration FIRST_WARM_UP = Duration.ofSeconds(Integer.getInteger("bench.warm.seconds", 25));
    private static final Duration WARM_UP = Duration.ofSeconds(1);
    private static final int AT_ONCE = 64;

    @TempDir(factory = TargetDirectory.class)
    Path directory;

    private final List<String> table = new ArrayList<>();
    private ClusterProcesses plain;
    private ClusterProcesses archived;
    private Path archive;

    @Test
    void measureWithAndWithoutAnArchive() throws Exception {
        archive = Files.createDirectory(directory.resolve("archive"));
        try (ObjectStore store = ArchiveUrl.parse(archive.toUri().toString()).open()) {
            assertThat(ArchiveMarker.init(store)).isTrue();
        }
        table.add(
                "| what | without /s | with /s | ratio | with the wait for the last commit | a backlog is archived at, MB/s |");
        table.add("|---|---|---|---|---|---|");
        try (var without = start("plain");
                var with = start(
                        "archived",
                        "--broker-arg=--keptlog.archive.url=" + archive.toUri(),
                        "--broker-arg=--keptlog.archive.write-timeout=5m")) {
            plain = without;
            archived = with;
            compare("1 × 1 KB, persisted, 64 at once", Loops.messages(1, 1024));
            compare("1,000 × 256 B, persisted, 64 at once", Loops.messages(1000, 256));
        }
        String report = String.join("\n", table) + "\n";
        Files.writeString(Path.of("target", "cluster-archive-bench.md"), report);
        System.out.println(report);
    }

    private ClusterProcesses start(String name, String... more) throws IOException {
        return new ClusterProcesses(
                Files.createDirectory(directory.resolve(name)), 2, 1, ObjectArrays.concat("--broker-heap=1024", more));
    }

    private void compare(String what, byte[] body) throws Exception {
        if (!ONLY.matcher(what).find()) {
            return;
        }
        double without = 0;
        double with = 0;
        double withWait = 0;
        for (int turn = 0; turn < TURNS; turn++) {
            Duration warmUp = table.size() == 2 && turn == 0 ? FIRST_WARM_UP : WARM_UP;
            String topic = newTopic(plain);
            without += produce(plain, topic, body, warmUp) / TURNS;
            delete(plain, topic);

            topic = newTopic(archived);
            double rate = produce(archived, topic, body, warmUp) / TURNS;
            // An archive that falls behind would look cheap.
            double writing = (double) warmUp.plus(MEASURED).toMillis() / 1e3;
            with += rate;
            withWait += rate * writing / (writing + secondsToArchive(topic));
            delete(archived, topic);
        }
        String line = String.format(
                Locale.ROOT,
                "| %s | %.0f | %.0f | %.2f | %.2f | %.0f |",
                what,
                without,
                with,
                with / without,
                withWait / without,
                backlogMegabytesPerSecond(body));
        System.out.println(line);
        table.add(line);
    }

    /** From the bookies, while nobody writes. It includes up to a second until the next attempt. */
    private double backlogMegabytesPerSecond(byte[] body) throws Exception {
        String topic = newTopic(archived);
        Path objects = archive.resolve("data");
        Path earlier = Files.move(objects, directory.resolve("objects-" + System.nanoTime()));
        double unused = produce(archived, topic, body, WARM_UP);
        Client broker = archived.brokers.getFirst();
        long bytes = broker.get(topic + "/durability").number("/failures/4/at_risk/bytes");
        Files.move(earlier, objects);
        double seconds = secondsToArchive(topic);
        delete(archived, topic);
        return (double) bytes / 1e6 / seconds;
    }

    private static String newTopic(ClusterProcesses cluster) {
        return cluster.createTopic("bench" + System.nanoTime(), Map.of("ensemble_size", "2"), 1, "persisted");
    }

    /** Otherwise the broker would audit these messages during the other cluster's turn. */
    private static void delete(ClusterProcesses cluster, String topic) {
        cluster.brokers.getFirst().delete(Client.streamOf(topic)).expect(204);
    }

    private static double produce(ClusterProcesses cluster, String topic, byte[] body, Duration warmUp)
            throws Exception {
        cluster.brokers
                .getFirst()
                .send("POST", topic + "/messages", body, "Content-Type", Client.JSON)
                .expect(201);
        return Loops.to(URI.create(cluster.addresses.getFirst()).getPort())
                .produce(topic, body)
                .run(AT_ONCE, warmUp, MEASURED)
                .perSecond();
    }

    private double secondsToArchive(String topic) {
        long began = System.nanoTime();
        archived.brokers
                .getFirst()
                .send("POST", topic + "/partitions/0/flush", "", "Keptlog-Durability", "archived")
                .expect(200);
        return (double) (System.nanoTime() - began) / 1e9;
    }
}
