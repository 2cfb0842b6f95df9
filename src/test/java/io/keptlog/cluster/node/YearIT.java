// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.node;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.access.Pbkdf2Passwords;
import io.keptlog.cluster.metadata.ZooKeeperServers;
import io.keptlog.cluster.support.NodeAddress;
import io.keptlog.domain.SlowTimers;
import io.keptlog.system.harness.LiveHeap;
import io.keptlog.system.harness.ServerProcess;
import io.keptlog.system.harness.Shell;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.assertj.core.api.SoftAssertions;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;

/**
 * Compresses a year of {@link YearLoad}, with a restart after each month. The last month stores as much as the first, so it
 * must cost about the same. {@code checks/long.sh year} runs it.
 */
@Tag("scale")
class YearIT {
    private static final int MONTHS = Integer.getInteger("year.months", 12);
    private static final int QUEUES = Integer.getInteger("year.queues", 300);
    private static final Duration DAY =
            Duration.ofSeconds(Long.getLong("year.seconds", 1_800)).dividedBy((long) MONTHS * YearLoad.DAYS);

    /** The quickest one counts, because other work on the machine can only add time. */
    private static final int TIMED_STARTS = Integer.getInteger("year.starts", 3);

    private static final double GROWTH_MAX = 1.2;
    /** Longer than the scaled pause between two major compactions. */
    private static final Duration SETTLED = Duration.ofSeconds(12);

    /** The heap and the collector are those of a container of 1 GiB. */
    private static final String[] OPTIONS = {
        "-Xmx512m",
        "-XX:+UseSerialGC",
        "-XX:TieredStopAtLevel=1",
        "-D" + SlowTimers.SPEED_PROPERTY + "=" + Duration.ofDays(1).dividedBy(DAY),
        "-D" + Pbkdf2Passwords.ITERATIONS_PROPERTY + "=10",
        "-Dkeptlog.retention-interval=1s",
        "-Dkeptlog.scrub.every=" + DAY.multipliedBy(7).toMillis() + "ms"
    };

    /** Each is the mean of all servers. */
    private enum Cost {
        HEAP_BYTES,
        ZNODES,
        OPEN_FILES,
        JOURNAL_BYTES,
        MESSAGE_BYTES,
        ZOOKEEPER_BYTES,
        MILLIS_TO_GREEN
    }

    private interface Installation {
        /** Returns when the status is green. */
        List<ServerProcess> start() throws IOException;

        /** The costs that depend on the kind of store. */
        Map<Cost, Long> stored();
    }

    @TempDir(cleanup = CleanupMode.ON_SUCCESS)
    Path temporary;

    /** The servers' data. */
    private Path directory;

    private List<ServerProcess> servers = List.of();

    @BeforeEach
    void createDirectory() throws IOException {
        directory = Files.createDirectory(temporary.resolve("running"));
    }

    @Test
    void onThreeNodes() throws IOException {
        // A start begins a new ledger, with a znode and an index file, and only retention removes the one before it.
        long keptLedgers = (MONTHS - 1) * YearLoad.queuesWithoutRetention(QUEUES);
        // ZooKeeper keeps up to four logs of 16 MiB, which one month does not fill.
        long zooKeeperBytes = 64L << 20;
        // After some starts, the brokers must even out their partitions, and the new owners check the copies again.
        long rebalanceMillis = 4_000;
        var expected = Map.ofEntries(
                Map.entry(Cost.ZNODES, keptLedgers),
                Map.entry(Cost.OPEN_FILES, keptLedgers),
                Map.entry(Cost.ZOOKEEPER_BYTES, zooKeeperBytes),
                Map.entry(Cost.MILLIS_TO_GREEN, rebalanceMillis));
        try (var nodes = new NodeProcesses(directory, OPTIONS)) {
            run(expected, new Installation() {
                @Override
                public List<ServerProcess> start() throws IOException {
                    nodes.startAll(ServerProcess.jar());
                    return IntStream.range(0, NodeProcesses.COUNT)
                            .mapToObj(nodes::get)
                            .toList();
                }

                @Override
                public Map<Cost, Long> stored() {
                    var zooKeeper =
                            new ZooKeeperServers(NodeAddress.metadataUri(List.of(NodeAddress.parse(nodes.name(0)))));
                    return Map.of(
                            Cost.ZNODES, zooKeeper.list().getFirst().znodes(),
                            Cost.JOURNAL_BYTES, mean("journal/bookie"),
                            Cost.MESSAGE_BYTES, mean("ledgers"),
                            Cost.ZOOKEEPER_BYTES, mean("zookeeper") + mean("journal/zookeeper"));
                }

                private long mean(String part) {
                    return IntStream.range(0, NodeProcesses.COUNT)
                                    .mapToLong(node -> bytes(nodes.disk(node).resolve(part)))
                                    .sum()
                            / NodeProcesses.COUNT;
                }
            });
        }
    }

    @Test
    void onOneServer() throws IOException {
        // A journal is compacted only from 4 MiB on.
        run(Map.of(Cost.JOURNAL_BYTES, 4L << 20), new Installation() {
            @Override
            public List<ServerProcess> start() {
                return List.of(ServerProcess.start(directory, OPTIONS));
            }

            @Override
            public Map<Cost, Long> stored() {
                long journals = Stream.of("catalog", "offsets", "reports")
                        .mapToLong(part -> bytes(directory.resolve(part)))
                        .sum();
                return Map.of(Cost.JOURNAL_BYTES, journals, Cost.MESSAGE_BYTES, bytes(directory) - journals);
            }
        });
    }

    /** @param expectedGrowth is allowed in addition to {@link #GROWTH_MAX} */
    private void run(Map<Cost, Long> expectedGrowth, Installation installation) throws IOException {
        assertThat(MONTHS).as("year.months").isGreaterThan(1);
        try {
            servers = installation.start();
            var load = new YearLoad(QUEUES, DAY);
            load.create(servers);
            Map<Cost, Long> first = measuredMonth(1, installation, load);
            long keptAtFirst = load.keptBytes(servers);
            for (int month = 2; month < MONTHS; month++) {
                load.runMonth(servers);
                stop();
                System.out.println("month " + month + ": green after " + start(installation) + " ms");
            }
            Map<Cost, Long> last = measuredMonth(MONTHS, installation, load);
            // Retention deletes whole segments, so the last month can keep a few more jobs than the first.
            first.merge(Cost.MESSAGE_BYTES, Math.max(0, load.keptBytes(servers) - keptAtFirst), Long::sum);
            load.assertKept(servers);
            stop();
            Files.move(directory, temporary.resolve("ended"));
            // They take turns, because the machine's speed changes within half an hour.
            for (int round = 0; round < TIMED_STARTS; round++) {
                first.merge(Cost.MILLIS_TO_GREEN, startCopy(1, installation), Math::min);
                last.merge(Cost.MILLIS_TO_GREEN, startCopy(MONTHS, installation), Math::min);
            }
            SoftAssertions.assertSoftly(softly -> first.forEach((cost, before) -> softly.assertThat(last.get(cost))
                    .as("%s, which should be about %d", cost, before)
                    .isBetween(1L, (long) (before * GROWTH_MAX) + expectedGrowth.getOrDefault(cost, 0L))));
        } finally {
            servers.forEach(ServerProcess::close);
        }
    }

    /** Returns the milliseconds from the start to a green status. */
    private long start(Installation installation) throws IOException {
        long began = System.nanoTime();
        servers = installation.start();
        return Duration.ofNanos(System.nanoTime() - began).toMillis();
    }

    private long startCopy(int month, Installation installation) throws IOException {
        Files.move(copyAfter(month), directory);
        long millis = start(installation);
        System.out.println("the data of month " + month + ": green after " + millis + " ms");
        stop();
        Files.move(directory, copyAfter(month));
        return millis;
    }

    private Path copyAfter(int month) {
        return temporary.resolve("month-" + month);
    }

    private void stop() throws IOException {
        for (ServerProcess server : servers) {
            String status = Files.readString(Path.of("/proc/" + server.pid() + "/status"));
            assertThat(Long.parseLong(status.replaceAll("(?s).*VmHWM:\\s*(\\d+).*", "$1")))
                    .as("the peak memory in KiB")
                    .isLessThan(1L << 20);
        }
        servers.forEach(server -> server.signal("TERM"));
        servers.forEach(server -> server.awaitExit(NodeProcesses.PATIENCE));
    }

    /** Measures after the restart, because a bookie does not compact the file that it is writing to. */
    private Map<Cost, Long> measuredMonth(int month, Installation installation, YearLoad load) throws IOException {
        load.runMonth(servers);
        load.awaitRetention(servers);
        var costs = new EnumMap<Cost, Long>(Cost.class);
        stop();
        Shell.run("cp", "-a", directory.toString(), copyAfter(month).toString());
        servers = installation.start();
        load.openGroups(servers);
        awaitCompaction(installation);
        costs.putAll(Awaitility.await("an answer from ZooKeeper")
                .atMost(NodeProcesses.PATIENCE)
                .until(installation::stored, found -> found.getOrDefault(Cost.ZNODES, 1L) > 0));
        costs.put(
                Cost.OPEN_FILES,
                servers.stream()
                                .mapToLong(server -> new File("/proc/" + server.pid() + "/fd").list().length)
                                .sum()
                        / servers.size());
        costs.put(
                Cost.HEAP_BYTES,
                servers.stream()
                                .mapToLong(server -> LiveHeap.of(server).bytes())
                                .sum()
                        / servers.size());
        System.out.println("month " + month + ": " + costs);
        return costs;
    }

    private static void awaitCompaction(Installation installation) {
        var before = new AtomicLong();
        Awaitility.await("the end of compaction")
                .pollInterval(Duration.ofSeconds(1))
                .during(SETTLED)
                .atMost(NodeProcesses.PATIENCE)
                .until(() -> {
                    long now = installation.stored().get(Cost.MESSAGE_BYTES);
                    return Math.abs(before.getAndSet(now) - now) < now / 100;
                });
    }

    /** A file that is deleted meanwhile counts as empty. */
    private static long bytes(Path path) {
        String[] children = path.toFile().list();
        return children == null
                ? path.toFile().length()
                : Stream.of(children)
                        .mapToLong(child -> bytes(path.resolve(child)))
                        .sum();
    }
}
