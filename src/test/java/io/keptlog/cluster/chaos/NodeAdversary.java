// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.chaos;

import io.keptlog.cluster.chaos.ChaosCluster.Part;
import io.keptlog.domain.Deadline;
import io.keptlog.system.harness.Await;
import io.keptlog.system.harness.Reply;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.stream.IntStream;
import tools.jackson.databind.JsonNode;

/**
 * Disturbs whole nodes with one fault after the other, and goes through all kinds before it repeats one. After each, the
 * {@link ProgressJudge} must see the work go on. The next fault often comes while copies are still missing.
 * No node may end by itself, unless its disk fails. Each run ends with a
 * restart of all nodes.
 *
 * <p>A green status promises that any node could be lost. So whenever it is green during one of the {@link Limps}, and
 * after about half of all faults as soon as jobs run and it is green, another node is destroyed with its disk, and the remaining
 * two must go on.
 */
final class NodeAdversary {
    private static final int BETWEEN_MAX_MILLIS = 10_000;
    private static final int DISTURBED_MAX_MILLIS = 16_000;

    /** The status must name a limping node within this time. No check can have seen its fault before. */
    private static final Duration UNSEEN_MAX = Duration.ofSeconds(25);

    private static final int LOOK_EVERY_MILLIS = 500;
    private static final String DESTROYED = "destroyed when green";

    private final ChaosCluster cluster;
    private final Nodes nodes;
    private final History known;
    private final Pauses pauses;
    private final ChaosPlan plan;
    private final Random random;
    private final Limps limps;
    private final Jobs jobs;
    private final Stalls stalls;
    private final AlertJudge alerts;
    private final Map<String, Integer> events = new TreeMap<>();
    private final long began = System.nanoTime();

    enum Fault {
        KILL,
        FREEZE,
        RESTART,
        /** From both others. */
        CUT,
        /** From one of the others, while the third reaches both. */
        SPLIT,
        REPLACE_DISK,
        /** To the state at the node's last kill, or at the beginning. */
        ROLL_BACK_DISK,
        KILL_TWO,
        STOP_ALL,
        POWER_CUT,
        CLOCK_AHEAD,
        CLOCK_BEHIND,
        LOW_DISK,
        FULL_DISK,
        SLOW_DISK,
        STALLED_DISK,
        ONE_FROZEN_DISK,
        FAILING_SYNCS,
        FLIPPED_BITS,
        SLOW_LOOKUP,
        INBOUND_CUT,
        OUTBOUND_CUT;

        boolean limps() {
            return compareTo(POWER_CUT) > 0;
        }

        /** Whether this is a limp during which the node is down. */
        boolean endsItsNode() {
            return this == FULL_DISK || this == FAILING_SYNCS || this == FLIPPED_BITS || this == SLOW_LOOKUP;
        }
    }

    NodeAdversary(ChaosPlan plan, ChaosCluster cluster, Nodes nodes, History known, Pauses pauses, Jobs jobs)
            throws IOException {
        this.plan = plan;
        this.cluster = cluster;
        this.nodes = nodes;
        this.known = known;
        this.pauses = pauses;
        this.random = new Random(new SplittableRandom(plan.seed()).nextLong());
        this.limps = new Limps(cluster, nodes, known, random);
        this.jobs = jobs;
        this.alerts = new AlertJudge(plan, cluster, known);
        this.stalls = new Stalls(plan, cluster, nodes.parts(), nodes.disks(), jobs, random, alerts::requireAlert);
    }

    /** Returns how often each fault has happened, when the time is up and all copies are back. */
    Map<String, Integer> run() {
        Await.until(
                "something to lose",
                Nodes.PATIENCE,
                () -> IntStream.range(0, ChaosPlan.SLOTS).allMatch(slot -> known.end(slot) > 0));
        alerts.requireSilence();
        for (Part part : nodes.parts()) {
            part.freeze();
            nodes.takeSnapshot(part.name());
            part.thaw();
        }
        var faults = new LinkedHashMap<String, Runnable>();
        shuffled(Fault.values())
                .forEach(kind -> faults.put(kind.name(), () -> afterPause(() -> disturb(kind, random.nextBoolean()))));
        shuffledStalls()
                .forEach(kind ->
                        faults.put(kind.name(), () -> afterPause(() -> stall(kind, stalls.beyondTheWatchdog()))));
        FaultOrder.run(
                plan,
                random,
                faults,
                this::disturbBriefly,
                () -> known.violations().isEmpty());
        disturb(Fault.STOP_ALL, false);
        nodes.awaitRedundant();
        alerts.requireSilence();
        System.out.println(jobs.judge());
        return events;
    }

    /**
     * Causes a silent node, a stall, and a limp that leaves its node running, after which another node is destroyed as
     * soon as the status is green. Every seed draws one fault from each of these groups, so that all runs take about
     * the same time. The faults that need a further start of a node are left to the long runs.
     */
    private void disturbBriefly() {
        disturb(shuffled(Fault.FREEZE, Fault.CUT).getFirst(), false);
        shuffledStalls().stream()
                .filter(kind -> !kind.restartsServers())
                .limit(1)
                .forEach(kind -> stall(kind, Stalls.BRIEF));
        shuffled(Fault.values()).stream()
                .filter(kind -> kind.limps() && !kind.endsItsNode())
                .limit(1)
                .forEach(kind -> disturb(kind, () -> !events.containsKey(DESTROYED)));
    }

    private void afterPause(Runnable fault) {
        Await.pause(random.nextInt(BETWEEN_MAX_MILLIS));
        fault.run();
    }

    private List<Stalls.Kind> shuffledStalls() {
        var possible = new ArrayList<>(List.of(Stalls.Kind.values()));
        if (!plan.limps()) {
            possible.removeAll(List.of(Stalls.Kind.FROZEN_DISK, Stalls.Kind.BLOCKED_LOG));
        }
        Collections.shuffle(possible, random);
        return possible;
    }

    /** The judge's limit holds for these, instead of the shorter one of {@link Pauses}. */
    private void stall(Stalls.Kind kind, Duration length) {
        alerts.requireNoAlert(kind);
        events.merge(kind.name().toLowerCase(Locale.ROOT), 1, Integer::sum);
        note(kind.name());
        nodes.names().forEach(name -> pauses.disturbed(name, kind.name()));
        stalls.run(kind, length);
        restart();
        alerts.cured(kind);
    }

    private List<Fault> shuffled(Fault... kinds) {
        var possible = new ArrayList<>(List.of(kinds));
        if (!cluster.network().canCut()) {
            possible.removeAll(List.of(Fault.CUT, Fault.SPLIT));
        }
        if (!plan.limps()) {
            possible.removeIf(Fault::limps);
        }
        Collections.shuffle(possible, random);
        return possible;
    }

    private void disturb(Fault kind, boolean thenDestroy) {
        disturb(kind, () -> thenDestroy);
    }

    /** @param thenDestroy decides after the cure whether another node is destroyed as soon as the status is green */
    private void disturb(Fault kind, BooleanSupplier thenDestroy) {
        if (kind == Fault.REPLACE_DISK || kind == Fault.ROLL_BACK_DISK || kind.limps()) {
            nodes.awaitRedundant();
        }
        alerts.requireNoAlert(kind);
        var names = new ArrayList<>(nodes.names());
        Collections.shuffle(names, random);
        List<String> leaders = nodes.withRole("leader");
        if (kind == Fault.OUTBOUND_CUT || kind == Fault.INBOUND_CUT) {
            // Followers call their leader. The other way round, the node would simply drop out of the quorum.
            names.sort(Comparator.comparing(node -> leaders.contains(node) == (kind == Fault.INBOUND_CUT)));
        } else if (kind == Fault.ONE_FROZEN_DISK && !plan.runsInTheBuild() && !events.containsKey("one_frozen_disk")) {
            // The leader's disk is the harder case, so every long run has it.
            names.sort(Comparator.comparing(node -> !leaders.contains(node)));
        }
        String name = names.getFirst();
        long millis = events.isEmpty() ? DISTURBED_MAX_MILLIS : 200 + random.nextInt(DISTURBED_MAX_MILLIS);
        events.merge(kind.name().toLowerCase(Locale.ROOT), 1, Integer::sum);
        note(kind + " " + name + ", " + millis + " ms; ZooKeeper's leader is " + leaders);
        pauses.disturbed(name, kind.name());
        jobs.nextRound();
        Limps.Cure cure = cause(kind, name, names.getLast(), millis);
        alerts.requireAlert(kind);
        cure.run();
        restart();
        long backNanos = System.nanoTime();
        jobs.judge()
                .requireProgress(
                        "after " + kind,
                        kind == Fault.FULL_DISK || kind == Fault.FAILING_SYNCS ? List.of(name) : List.of());
        alerts.cured(kind);
        if (kind == Fault.FLIPPED_BITS && plan.writeQuorum() < 3) {
            // With two copies, damage that nobody has read yet is the one excuse for a loss.
            note("all copies were read; they are good: " + nodes.checkAllCopies());
        }
        if (thenDestroy.getAsBoolean() || kind == Fault.FLIPPED_BITS) {
            nodes.awaitRedundant();
            destroy(names.getLast());
            restart();
            jobs.judge().requireProgress("after a node was destroyed", List.of());
        }
        if (kind == Fault.FLIPPED_BITS) {
            nodes.awaitScrubbedSince(backNanos, Duration.ofNanos(backNanos - began));
            note("all copies were read again, and none is bad");
        }
    }

    private void restart() {
        cluster.restClients(plan.runsInTheBuild() && !nodes.parts().stream().allMatch(Part::alive));
        startAll();
        cluster.restClients(false);
        nodes.names().forEach(pauses::back);
        note("all serve");
    }

    private Limps.Cure limp(Limps.Limp limp, String name, String other, long millis) {
        var seen = Deadline.in(limp.unseen());
        if (!limp.symptom().isEmpty()) {
            awaitSymptom(limp.symptom());
        }
        if (limp.handsOver()) {
            Await.until("the others own all partitions", Nodes.PATIENCE, () -> {
                Await.pause(LOOK_EVERY_MILLIS);
                return nodes.ownsNothing(name, other);
            });
            note(name + " has given up its partitions");
        }
        Await.pause(Math.max(0, TimeUnit.NANOSECONDS.toMillis(seen.remainingNanos())));
        var end = Deadline.inMillis(plan.runsInTheBuild() ? (long) nodes.names().size() * LOOK_EVERY_MILLIS : millis);
        boolean green;
        do {
            Await.pause(LOOK_EVERY_MILLIS);
            green = Nodes.isGreen(nodes.nextStatus());
        } while (!green && !end.passed());
        if (green) {
            destroy(other);
        } else {
            requireProgress();
        }
        return limp.cure();
    }

    private void awaitSymptom(List<String> words) {
        var unseen = Deadline.in(plan.runsInTheBuild() ? Nodes.PATIENCE : UNSEEN_MAX);
        Reply status;
        do {
            Await.pause(LOOK_EVERY_MILLIS);
            status = nodes.nextStatus();
            Optional<String> reason = status.status() != 200
                    ? Optional.empty()
                    : status.at("/reasons")
                            .valueStream()
                            .map(JsonNode::asString)
                            .filter(text -> words.stream().allMatch(text::contains))
                            .findFirst();
            if (reason.isPresent()) {
                note("the status says: " + reason.get());
                return;
            }
        } while (!unseen.passed());
        known.violation("the status does not name " + words + ": " + status);
    }

    private Limps.Cure whileDown(Limps.Cure cure) {
        requireProgress();
        return cure;
    }

    private void destroy(String name) {
        note("the status is green, so " + name + " is destroyed");
        events.merge(DESTROYED, 1, Integer::sum);
        pauses.disturbed(name, "DESTROY");
        cluster.part(name).kill();
        nodes.replaceDisk(name);
        requireProgress();
    }

    private void requireProgress() {
        // Receipts of earlier writes may still be on their way.
        Await.pause(1_000);
        long[] ends = IntStream.range(0, ChaosPlan.SLOTS).mapToLong(known::end).toArray();
        Await.until(
                "two nodes take writes for all partitions",
                Nodes.PATIENCE,
                () -> IntStream.range(0, ends.length).allMatch(slot -> known.end(slot) > ends[slot]));
        note("two nodes serve");
    }

    /** Returns what ends the fault, apart from starting the nodes. */
    private Limps.Cure cause(Fault kind, String name, String other, long millis) {
        Part part = cluster.part(name);
        Network network = cluster.network();
        return switch (kind) {
            case KILL -> {
                part.kill();
                nodes.takeSnapshot(name);
                Await.pause(millis);
                yield () -> {};
            }
            case FREEZE -> {
                part.freeze();
                Await.pause(millis);
                yield part::thaw;
            }
            case RESTART -> {
                part.terminate();
                yield () -> {};
            }
            case CUT -> {
                network.cut(name);
                Await.pause(millis);
                yield () -> network.heal(name);
            }
            case SPLIT -> {
                network.block(name, other);
                Await.pause(millis);
                yield () -> network.unblock(name, other);
            }
            case REPLACE_DISK -> {
                part.kill();
                yield () -> nodes.replaceDisk(name);
            }
            case ROLL_BACK_DISK -> {
                part.kill();
                yield () -> nodes.rollBack(name);
            }
            case KILL_TWO -> {
                part.kill();
                cluster.part(other).kill();
                Await.pause(millis);
                yield () -> {};
            }
            case STOP_ALL -> {
                note("all have stopped after " + nodes.stopAll().toMillis() + " ms");
                yield () -> {};
            }
            case POWER_CUT -> {
                nodes.cutPower();
                yield () -> {};
            }
            case CLOCK_AHEAD -> limp(limps.clock(name, 1), name, other, millis);
            case CLOCK_BEHIND -> limp(limps.clock(name, -1), name, other, millis);
            case LOW_DISK -> limp(limps.lowDisk(name), name, other, millis);
            case SLOW_DISK -> limp(limps.slowDisk(name), name, other, millis);
            case STALLED_DISK -> limp(limps.stalledDisk(name), name, other, millis);
            case ONE_FROZEN_DISK -> limp(limps.frozenDisk(name), name, other, millis);
            case INBOUND_CUT -> limp(limps.oneWayCut(name, true), name, other, millis);
            case OUTBOUND_CUT -> limp(limps.oneWayCut(name, false), name, other, millis);
            case FULL_DISK -> whileDown(limps.fullDisk(name));
            case FAILING_SYNCS -> whileDown(limps.failingSyncs(name));
            case SLOW_LOOKUP -> whileDown(limps.slowLookup(name));
            case FLIPPED_BITS -> whileDown(limps.flippedBits(name));
        };
    }

    /** A failed start is repeated once, as a supervisor would do. It is a violation, unless other tests may have made it time out. */
    private void startAll() {
        nodes.parts().forEach(Part::start);
        for (Part part : nodes.parts()) {
            if (!part.awaitReady((int) Nodes.PATIENCE.toSeconds())) {
                String failure = part.name() + " does not start; its log ends with\n" + part.lastLines();
                if (plan.runsInTheBuild()) {
                    note(failure);
                } else {
                    known.violation(failure);
                }
                nodes.parts().forEach(Part::start);
                cluster.awaitReady(part.name());
            }
        }
    }

    private void note(String what) {
        System.out.printf(
                Locale.ROOT,
                "%6.1f s %s %s%n",
                (System.nanoTime() - began) / 1e9,
                Instant.now().truncatedTo(ChronoUnit.SECONDS),
                what);
    }
}
