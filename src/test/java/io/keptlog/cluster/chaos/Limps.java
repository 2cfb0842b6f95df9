// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.chaos;

import io.keptlog.cluster.chaos.ChaosCluster.Part;
import io.keptlog.domain.Deadline;
import io.keptlog.system.harness.Await;
import java.time.Duration;
import java.util.List;
import java.util.Random;

/**
 * The faults that leave a node half working. They need namespaces, and a disk for each node. Each one proves that it
 * has had an effect, or names what the status must say about it. For one thread.
 */
final class Limps {
    private static final long TWO_DAYS = Duration.ofDays(2).toSeconds();
    private static final int SLOW_MILLIS = 100;

    /** Longer than ZooKeeper waits for a server. */
    private static final int STALLED_MILLIS = 8_000;

    /** A node counts as silent after 15 s, and the rounds before and after that take up to 3 s each. */
    private static final Duration CUT_UNSEEN = Duration.ofSeconds(24);

    private final ChaosCluster cluster;
    private final Nodes nodes;
    private final History known;
    private final Random random;

    /** What ends a fault. */
    interface Cure extends Runnable {}

    /**
     * @param symptom words that the status must have in one reason; empty if it may stay green
     * @param handsOver whether the node must give up its partitions
     * @param unseen for so long, a timeout of the nodes' checks may still be running
     */
    record Limp(List<String> symptom, boolean handsOver, Duration unseen, Cure cure) {}

    Limps(ChaosCluster cluster, Nodes nodes, History known, Random random) {
        this.cluster = cluster;
        this.nodes = nodes;
        this.known = known;
        this.random = random;
    }

    Limp clock(String name, int sign) {
        cluster.clocks().set(name, sign * TWO_DAYS);
        return new Limp(
                List.of(nodes.entry(name), "clock", sign > 0 ? "ahead" : "behind"),
                true,
                Duration.ZERO,
                () -> cluster.clocks().set(name, 0));
    }

    /** Below the reserve, but with room for all that the node writes meanwhile. */
    Limp lowDisk(String name) {
        nodes.fillDisk(name, 300L << 20);
        return new Limp(List.of(nodes.entry(name), "reserve"), false, Duration.ZERO, () -> nodes.freeDisk(name));
    }

    Cure fullDisk(String name) {
        Part part = cluster.part(name);
        Await.until(name + " exits on a full disk", Nodes.PATIENCE, () -> {
            nodes.fillDisk(name, 0);
            return !part.alive();
        });
        requireExitCode(part);
        return () -> nodes.freeDisk(name);
    }

    /** The cluster must bear this. */
    Limp slowDisk(String name) {
        return new Limp(List.of(), false, Duration.ZERO, delaySyncs(name, SLOW_MILLIS));
    }

    Limp stalledDisk(String name) {
        return new Limp(
                List.of(nodes.entry(name)), false, Duration.ofMillis(STALLED_MILLIS), delaySyncs(name, STALLED_MILLIS));
    }

    Limp frozenDisk(String name) {
        HeldFault frozen = HeldFault.frozen(nodes.disks().get(nodes.names().indexOf(name)));
        return new Limp(
                List.of("The disk of node " + nodes.entry(name)),
                false,
                Duration.ofMillis(STALLED_MILLIS),
                frozen::close);
    }

    private Cure delaySyncs(String name, int millis) {
        Syncs syncs = cluster.syncs();
        long before = syncs.delayed(name);
        syncs.set(name, millis);
        return () -> {
            Await.until("a sync of " + name + " is delayed", Nodes.PATIENCE, () -> syncs.delayed(name) > before);
            syncs.set(name, 0);
        };
    }

    Cure failingSyncs(String name) {
        Part part = cluster.part(name);
        cluster.syncs().set(name, Syncs.FAIL);
        Await.until(name + " exits after a failed sync", Nodes.PATIENCE, () -> !part.alive());
        requireExitCode(part);
        return () -> cluster.syncs().set(name, 0);
    }

    private void requireExitCode(Part part) {
        // Its last lines may still be in the pipe.
        var copied = Deadline.in(Duration.ofSeconds(10));
        Await.until("the end of the log", Nodes.PATIENCE, () -> part.says("This node exits") || copied.passed());
        if (part.exitCode() != 1 || !part.says("This node exits")) {
            known.violation(part.name() + " has exited with code " + part.exitCode() + "; its log ends with\n"
                    + part.lastLines());
        }
    }

    /** The node is dead, as a container whose name is gone. It dies when the others have already met the slow name. */
    Cure slowLookup(String name) {
        NameServer names = nodes.nameServer();
        int before = names.slowLookups();
        names.failSlowly(name);
        Await.until("a lookup of " + name + " fails slowly", Nodes.PATIENCE, () -> names.slowLookups() > before);
        cluster.part(name).kill();
        return () -> names.heal(name);
    }

    /** @param inbound whether the others cannot call it; otherwise it cannot call them */
    Limp oneWayCut(String name, boolean inbound) {
        cluster.network().closePorts(name, inbound, Nodes.PORT);
        return new Limp(
                List.of(nodes.entry(name)),
                true,
                CUT_UNSEEN,
                () -> cluster.network().openPorts(name));
    }

    /** While the node is down, so that no cache hides it. It needs messages, which an emptied node may still lack. */
    Cure flippedBits(String name) {
        // Reading all copies again and again would slow down the repair, which uses the same connections.
        nodes.awaitHealed();
        Await.until("all copies are there", Nodes.PATIENCE, () -> {
            Await.pause(1_000);
            return nodes.checkAllCopies();
        });
        cluster.part(name).terminate();
        boolean inLog = nodes.flipBitInZooKeeperLog(name, random);
        if (!nodes.flipBitInMessage(name, random) && !inLog) {
            known.violation(name + " has no file in which a bit could be flipped");
        }
        return () -> {};
    }
}
