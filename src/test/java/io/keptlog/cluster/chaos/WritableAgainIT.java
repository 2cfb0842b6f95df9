// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.chaos;

import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.keptlog.cluster.chaos.ChaosCluster.Part;
import io.keptlog.cluster.chaos.History.Payloads;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.QuorumPolicy;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.Reply;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BiConsumer;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;

/**
 * Stops all writes with one kind of fault after the other, and measures how soon each partition takes writes through each broker when the fault is over. Each fault
 * hits two of three bookies, both brokers, or two of three ZooKeeper servers. {@code -Dfaults=bookie:DROP,broker:CUT} chooses some. Needs root.
 */
@Tag("scale")
class WritableAgainIT {
    private static final String FAULTS = "faults";

    /** It stays if the test fails. */
    @TempDir(cleanup = CleanupMode.ON_SUCCESS)
    Path directory;

    @Test
    @Timeout(value = 30, unit = TimeUnit.MINUTES)
    void everyPartitionIsWritableSoonAfterEachKindOfFault() {
        assumeTrue(Network.hasNamespaces(), "needs network namespaces");
        var plan = ChaosPlan.ofParts(0, 1, new QuorumPolicy(2, 2, 2), 3, 2, true, directory);
        ChaosProcess.run(Run.class, plan, Duration.ofMinutes(25), System.getProperty(FAULTS, Kind.all()));
    }

    private enum Kind {
        RESTART(0),
        /** This and the next two outlast every session. */
        KILL(14),
        FREEZE(14),
        /** The network says that the machine is unreachable. */
        CUT(14),
        /** Packets vanish. TCP then repeats one after 26 s, and the next time after 52 s. */
        DROP(30),
        /** Bookies look at their disks every 10 s. */
        FILL(14);

        private final int seconds;

        Kind(int seconds) {
            this.seconds = seconds;
        }

        static String all() {
            return String.join(
                    ",",
                    Stream.of("bookie", "broker", "zookeeper")
                            .flatMap(part -> Stream.of(values())
                                    .filter(kind -> kind != FILL || part.equals("bookie"))
                                    .map(kind -> part + ":" + kind))
                            .toList());
        }
    }

    /** Writes to one partition through one broker, a few times a second. */
    private static final class Probe {
        /** When the newest acknowledged write was sent. */
        private volatile long writtenNanos = System.nanoTime();

        private volatile String lastFailure = "";

        Probe(Client broker, int slot) {
            Thread.startVirtualThread(() -> {
                for (long number = 0; ; number++) {
                    long sent = System.nanoTime();
                    Reply reply = Clients.produce(broker, slot, List.of(Payloads.name('n', slot, 0, number)));
                    if (reply.status() == 201) {
                        writtenNanos = sent;
                    } else {
                        lastFailure = reply.status() + " " + reply.text();
                    }
                    LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(300));
                }
            });
        }
    }

    /** Runs in a network namespace of its own. */
    static final class Run {
        private static final Duration PATIENCE = Duration.ofMinutes(2);

        private final ChaosCluster cluster;
        private final List<Probe> probes = new ArrayList<>();

        private Run(ChaosCluster cluster) {
            this.cluster = cluster;
        }

        public static void main(String[] arguments) throws Exception {
            ChaosPlan plan = ChaosProcess.plan(arguments);
            var run = new Run(ChaosProcess.cluster(plan));
            run.cluster.start();
            ChaosRun.createTopics(run.cluster.clients().getFirst(), plan);
            for (int slot = 0; slot < ChaosPlan.SLOTS; slot++) {
                for (Client broker : run.cluster.clients()) {
                    run.probes.add(new Probe(broker, slot));
                }
            }
            run.awaitWrites("the start");
            boolean good = true;
            for (String fault : arguments[1].split(",")) {
                run.probes.forEach(probe -> probe.lastFailure = "");
                String[] words = fault.split(":");
                run.disturb(run.cluster.names(words[0]).subList(0, 2), Kind.valueOf(words[1]));
                good &= run.awaitWrites(fault).compareTo(Pauses.RECOVERY_MAX) <= 0;
            }
            System.exit(good ? 0 : 1);
        }

        /** Returns when all processes are back. */
        private void disturb(List<String> names, Kind kind) {
            Network network = cluster.network();
            for (String name : names) {
                switch (kind) {
                    case RESTART -> cluster.part(name).terminate();
                    case KILL -> cluster.part(name).kill();
                    case FREEZE -> cluster.part(name).freeze();
                    case CUT -> network.cut(name);
                    case DROP -> withAllOthers(name, network::block);
                    case FILL -> cluster.fillDisk(name);
                }
            }
            LockSupport.parkNanos(TimeUnit.SECONDS.toNanos(kind.seconds));
            for (String name : names) {
                switch (kind) {
                    case RESTART, KILL -> cluster.part(name).start();
                    case FREEZE -> cluster.part(name).thaw();
                    case CUT -> network.heal(name);
                    case DROP -> withAllOthers(name, network::unblock);
                    case FILL -> cluster.freeDisk(name);
                }
            }
            cluster.names("").stream().map(cluster::part).forEach(Run::supervise);
        }

        private void withAllOthers(String name, BiConsumer<String, String> action) {
            for (String other : cluster.names("")) {
                if (!other.equals(name)) {
                    action.accept(name, other);
                    action.accept(other, name);
                }
            }
        }

        /** A bookie may give up while its former session exists, and AutoRecovery ends with its session. */
        private static void supervise(Part part) {
            var end = Deadline.in(PATIENCE);
            do {
                part.start();
            } while (!part.awaitReady((int) PATIENCE.toSeconds()) && !end.passed());
        }

        private Duration awaitWrites(String after) {
            long back = System.nanoTime();
            var end = Deadline.in(PATIENCE);
            String lastFailure = "";
            for (Probe probe : probes) {
                while (probe.writtenNanos - back < 0 && !end.passed()) {
                    LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(50));
                    lastFailure = probe.lastFailure;
                    for (String name : cluster.names("bookie")) {
                        // It waits for a session timeout before it gives up, so it was not back yet.
                        if (!cluster.part(name).alive()) {
                            System.out.println(name + " has given up, and is started again");
                            supervise(cluster.part(name));
                            back = System.nanoTime();
                        }
                    }
                }
            }
            Duration took = Duration.ofNanos(System.nanoTime() - back);
            System.out.printf(
                    Locale.ROOT, "writable %.1f s after %s; before: %s%n", took.toMillis() / 1e3, after, lastFailure);
            return took;
        }
    }
}
