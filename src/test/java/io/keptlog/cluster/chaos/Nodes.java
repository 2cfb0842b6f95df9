// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.chaos;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.collect.Iterators;
import com.google.common.collect.Streams;
import io.keptlog.cluster.chaos.ChaosCluster.Part;
import io.keptlog.cluster.dev.NodePorts;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.LoopDisk;
import io.keptlog.system.harness.Reply;
import io.keptlog.system.harness.Shell;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.TreeMap;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import org.awaitility.Awaitility;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;

/** Whole nodes in a {@link ChaosCluster}, and their disks. For one thread. */
final class Nodes {
    static final Duration PATIENCE = Duration.ofMinutes(4);

    static final int PORT = 3100;
    private static final String GREEN = "\"redundant\":true";
    private static final int DISK_MEGABYTES = 8_192;

    private final ChaosPlan plan;
    private final ChaosCluster cluster;

    /** By the name of the process: its entry in {@code keptlog.cluster.nodes}. */
    private final Map<String, String> entries = new TreeMap<>();

    private final Iterator<Client> inTurn;
    private final List<LoopDisk> disks = new ArrayList<>();
    private final @Nullable NameServer nameServer;

    /**
     * Returns when any one node could be lost.
     *
     * @param tls for clients, and also between the nodes if they have names
     */
    Nodes(ChaosPlan plan, ChaosCluster cluster, boolean tls) throws IOException {
        this.plan = plan;
        this.cluster = cluster;
        nameServer = plan.limps() ? new NameServer(cluster.network(), plan.directory()) : null;
        for (int i = 1; i <= plan.brokers(); i++) {
            String name = "node-" + i;
            cluster.network().add(name);
            entries.put(name, cluster.network().host(name) + ":" + (plan.namespaces() ? PORT : NodePorts.next()));
            if (nameServer != null) {
                nameServer.add(name, cluster.network().host(name));
                entries.put(name, name + ":" + PORT);
                // The kernel unmounts it with this process's namespace.
                disks.add(LoopDisk.make(plan.directory().resolve(name), DISK_MEGABYTES));
            }
        }
        if (tls) {
            cluster.useTls(names());
        }
        for (String name : names()) {
            var arguments = new ArrayList<>(List.of(
                    "--keptlog.data-dir=" + data(name),
                    "--keptlog.cluster.nodes=" + String.join(",", entries.values()),
                    "--keptlog.cluster.node=" + entries.get(name),
                    "--keptlog.cluster.ensemble-size=" + plan.ensembleSize(),
                    "--keptlog.cluster.write-quorum=" + plan.writeQuorum(),
                    "--keptlog.cluster.ack-quorum=" + plan.ackQuorum(),
                    "--keptlog.cluster.secret=the-secret-of-a-cluster-under-test"));
            if (tls && nameServer != null) {
                arguments.add("--keptlog.cluster.ssl-bundle=nodes");
                arguments.addAll(cluster.certificates().bundle("nodes"));
            }
            cluster.addNode(name, arguments);
        }
        inTurn = Iterators.cycle(cluster.clients());
        names().forEach(cluster::awaitReady);
        awaitRedundant();
    }

    List<String> names() {
        return List.copyOf(entries.keySet());
    }

    List<Part> parts() {
        return names().stream().map(cluster::part).toList();
    }

    /** In the order of {@link #parts}. Only a plan with limps has them. */
    List<LoopDisk> disks() {
        return disks;
    }

    /** As in {@code keptlog.cluster.nodes}. */
    String entry(String name) {
        return entries.get(name);
    }

    /** Trusts the first node that says so, as {@code keptlog cluster status --wait} does behind a load balancer. */
    void awaitRedundant() {
        var told = new HashSet<JsonNode>();
        Awaitility.await("any one node could be lost")
                .pollInSameThread()
                .pollDelay(Duration.ZERO)
                .pollInterval(Duration.ofMillis(plan.runsInTheBuild() ? 1_000 : 250))
                .atMost(PATIENCE)
                .untilAsserted(() -> {
                    Reply status = nextStatus();
                    if (status.status() == 200 && !isGreen(status) && told.add(status.at("/reasons"))) {
                        System.out.println("  " + Instant.now() + " not green: " + status.at("/reasons"));
                    }
                    assertThat(status.text()).contains(GREEN);
                });
    }

    /** Until the status is green, and shows no repair. */
    void awaitHealed() {
        Awaitility.await("the repair has ended")
                .pollInSameThread()
                .pollInterval(Duration.ofSeconds(1))
                .atMost(PATIENCE)
                .untilAsserted(
                        () -> assertThat(nextStatus().text()).contains(GREEN).doesNotContain("bytes_left"));
    }

    /**
     * Until the status is green, and says that every copy was read after this time. Only then is no damage unseen.
     *
     * @param written how long the clients have written so far; refilling and reading it all may take a quarter of that
     */
    void awaitScrubbedSince(long nanos, Duration written) {
        Awaitility.await("all copies were read again")
                .pollInSameThread()
                .pollInterval(Duration.ofSeconds(1))
                .atMost(PATIENCE.plus(written.dividedBy(4)))
                .untilAsserted(() -> {
                    long seconds = TimeUnit.NANOSECONDS.toSeconds(System.nanoTime() - nanos);
                    Reply status = nextStatus();
                    assertThat(status.text()).contains(GREEN, "oldest_check_seconds");
                    assertThat(status.number("/oldest_check_seconds")).isLessThan(seconds);
                });
    }

    /** Each call asks another node. */
    Reply nextStatus() {
        return inTurn.next().get("/cluster/status");
    }

    static boolean isGreen(Reply status) {
        return status.text().contains(GREEN);
    }

    NameServer nameServer() {
        return Objects.requireNonNull(nameServer);
    }

    private Reply status() {
        return cluster.clients().getFirst().get("/cluster/status");
    }

    /** @param role in ZooKeeper: leader or follower */
    List<String> withRole(String role) {
        Reply status = status();
        return names().stream()
                .filter(name -> status.status() == 200
                        && status.at("/nodes")
                                .valueStream()
                                .anyMatch(node -> node.path("name").asString().equals(entries.get(name))
                                        && node.path("zookeeper").asString().equals(role)))
                .toList();
    }

    int partitionsOf(String name) {
        return cluster.clients()
                .getFirst()
                .get("/cluster/partitions")
                .at("/owned")
                .path(entries.get(name))
                .asInt(0);
    }

    /** @param asked another node */
    boolean ownsNothing(String name, String asked) {
        Reply partitions = cluster.clients().get(names().indexOf(asked)).get("/cluster/partitions");
        return partitions.status() == 200
                && partitions.at("/owned").path(entries.get(name)).asInt(0) == 0;
    }

    private String data(String name) {
        return plan.directory().resolve(name).resolve("disk/data").toString();
    }

    private String snapshot(String name) {
        return plan.directory().resolve(name).resolve("snapshot").toString();
    }

    /** The node must be dead or frozen. */
    void takeSnapshot(String name) {
        copy(data(name), snapshot(name));
    }

    void rollBack(String name) {
        copy(snapshot(name), data(name));
    }

    private static void copy(String from, String to) {
        Shell.run("rm", "-rf", to);
        Shell.run("cp", "-a", "--sparse=always", from, to);
        Shell.run("find", to, "-exec", "sync", "{}", "+");
    }

    void replaceDisk(String name) {
        Shell.run("rm", "-rf", data(name));
    }

    /** The blocks are only reserved, so they take no room in the disk's image. */
    void fillDisk(String name, long leftBytes) {
        Path disk = Path.of(data(name)).getParent();
        Path filler = disk.resolve("filler");
        long size = filler.toFile().length() + disk.toFile().getUsableSpace() - leftBytes;
        // It takes what is there and may fail.
        Shell.tryRun("fallocate", "--length", Long.toString(size), filler.toString());
    }

    void freeDisk(String name) {
        Shell.run("rm", "-f", Path.of(data(name)).resolveSibling("filler").toString());
    }

    /** In the path of a heartbeat. */
    boolean flipBitInZooKeeperLog(String name, Random random) {
        return flipBit(Path.of(data(name), "journal/zookeeper/version-2"), "log.*", Pattern.compile("/node-"), random);
    }

    /** In the payloads of messages of the topic without compression. */
    boolean flipBitInMessage(String name, Random random) {
        Pattern payload = Pattern.compile("[a-z]-[23]-\\d+-\\d+\\|");
        boolean flushed = flipBit(Path.of(data(name), "ledgers/current"), "*.log", payload, random);
        // The newest messages are only here.
        return flipBit(Path.of(data(name), "journal/bookie/current"), "*.txn", payload, random) || flushed;
    }

    /** Changes the newest file that has a match, in the middle one of its matches. Returns false if none has. */
    private static boolean flipBit(Path directory, String glob, Pattern target, Random random) {
        try (DirectoryStream<Path> listed = Files.newDirectoryStream(directory, glob)) {
            List<Path> files = Streams.stream(listed)
                    .sorted(Comparator.comparingLong(file -> -file.toFile().lastModified()))
                    .toList();
            for (Path file : files) {
                List<MatchResult> found = target.matcher(Files.readString(file, StandardCharsets.ISO_8859_1))
                        .results()
                        .toList();
                if (!found.isEmpty()) {
                    MatchResult match = found.get(found.size() / 2);
                    try (var bytes = new RandomAccessFile(file.toFile(), "rwd")) {
                        bytes.seek(match.start());
                        bytes.write(match.group().charAt(0) ^ (1 << random.nextInt(Byte.SIZE)));
                    }
                    System.out.println("flipped a bit at byte " + match.start() + " of " + file);
                    return true;
                }
            }
            return false;
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Lets the cluster read every copy of every message. Returns whether all are there and good. */
    boolean checkAllCopies() {
        boolean full = true;
        // One such request may take 20 s.
        Client patient = ChaosCluster.client(cluster.urls().getFirst(), Duration.ofMinutes(1));
        for (int slot = 0; slot < ChaosPlan.SLOTS; slot++) {
            String path = ChaosPlan.topic(slot) + "/partitions/" + ChaosPlan.partition(slot)
                    + "/replication?depth=true&depth_entries=10000";
            for (String from = ""; from != null; ) {
                String page = path + from;
                JsonNode depth = Awaitility.await(page)
                        .pollInSameThread()
                        .atMost(PATIENCE)
                        .until(() -> patient.get(page), reply -> reply.status() == 200)
                        .at("/depth");
                full &= depth.path("ranges")
                        .valueStream()
                        .allMatch(range -> range.path("depth").asString().equals("full"));
                JsonNode next = depth.path("next");
                from = next.isString() ? "&depth_from=" + next.asString() : null;
            }
        }
        return full;
    }

    /** Kills all nodes in the same moment. Disks of their own also forget what was not synced. */
    void cutPower() {
        parts().forEach(Part::freeze);
        disks.forEach(LoopDisk::cutPower);
        parts().forEach(Part::kill);
        disks.forEach(LoopDisk::restorePower);
    }

    /** SIGTERM for all at once. Returns how long the last one took to exit. */
    Duration stopAll() {
        long began = System.nanoTime();
        try (var threads = Executors.newVirtualThreadPerTaskExecutor()) {
            parts().forEach(part -> threads.execute(part::terminate));
        }
        return Duration.ofNanos(System.nanoTime() - began);
    }
}
