// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.chaos;

import io.keptlog.cluster.chaos.ChaosCluster.Part;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;

/**
 * Disturbs up to two bookies, one broker and one ZooKeeper server at a time, each for some seconds. At most Qa − 1 bookies lose their disk; everything
 * else comes back.
 * A process must serve again within a deadline after its disturbance has ended.
 */
final class Adversary {
    private static final int PAUSE_MAX_MILLIS = 5_000;
    private static final int DISTURBED_MAX_MILLIS = 16_000;
    /** Bookies look at their disks every 10 s. */
    private static final int FULL_MILLIS = 15_000;

    private static final int CLOCK_SECONDS = 3_600;
    /** After a kill, a bookie has to wait until its former session ends. */
    private static final int BACK_SECONDS = 90;

    private final ChaosCluster cluster;
    private final History known;
    private final Pauses pauses;
    private final Set<String> disturbed = new HashSet<>();
    private final Map<String, Integer> events = new TreeMap<>();
    private final List<Thread> lanes = new ArrayList<>();
    private final long began = System.nanoTime();
    private int losses;
    private volatile boolean stopped;

    private enum Kind {
        KILL,
        FREEZE,
        RESTART,
        /** From all others. */
        CUT,
        /** From some of the others, perhaps in one direction only. A ZooKeeper server is cut off from the other two, but from no client. */
        SPLIT,
        /** The wall clock jumps, and later back. */
        CLOCK,
        /** The disk of a bookie's ledgers. */
        FILL,
        LOSE
    }

    /**
     * @param losses the number of bookies that lose their disk
     */
    Adversary(ChaosCluster cluster, History known, Pauses pauses, int losses) {
        this.pauses = pauses;
        this.cluster = cluster;
        this.known = known;
        this.losses = losses;
    }

    void start(long seed) {
        lane("bookie", new Random(seed * 101 + 1), 1);
        lane("bookie", new Random(seed * 101 + 2), 3);
        lane("broker", new Random(seed * 101 + 3), 2);
        lane("zookeeper", new Random(seed * 101 + 4), 4);
        lanes.add(Thread.ofPlatform().daemon().name("adversary-watch").start(this::watch));
    }

    /**
     * @param slower a factor for its pauses
     */
    private void lane(String kind, Random random, int slower) {
        lanes.add(Thread.ofPlatform().daemon().name("adversary-" + kind).start(() -> {
            try {
                while (!stopped) {
                    pause(500L + (long) random.nextInt(PAUSE_MAX_MILLIS) * slower);
                    if (!stopped) {
                        disturb(kind, random);
                    }
                }
            } catch (RuntimeException | AssertionError e) {
                known.violation("no more faults of a " + kind + ": " + e);
            }
        }));
    }

    private void pause(long millis) {
        long until = System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(millis);
        while (!stopped && System.nanoTime() < until) {
            LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(50));
        }
    }

    private void disturb(String partKind, Random random) {
        var kinds = new ArrayList<>(List.of(Kind.KILL, Kind.FREEZE, Kind.RESTART));
        if (cluster.network().canCut()) {
            kinds.addAll(List.of(Kind.CUT, Kind.SPLIT));
            if (partKind.equals("bookie")) {
                kinds.add(Kind.FILL);
            }
        }
        if (cluster.clocks().canJump()) {
            kinds.add(Kind.CLOCK);
        }
        Kind kind = kinds.get(random.nextInt(kinds.size()));
        long millis = 200 + random.nextInt(DISTURBED_MAX_MILLIS);
        String name = take(partKind, random);
        if (name.isEmpty()) {
            return;
        }
        if (partKind.equals("bookie") && mayLose()) {
            kind = Kind.LOSE;
        }
        note(kind, name, millis);
        try {
            act(kind, name, millis, random);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        } finally {
            give(name);
        }
    }

    private void act(Kind kind, String name, long millis, Random random) throws IOException {
        Part part = cluster.part(name);
        switch (kind) {
            case KILL -> {
                part.kill();
                pause(millis);
                back(part);
            }
            case RESTART -> {
                part.terminate();
                back(part);
            }
            case FREEZE -> {
                part.freeze();
                pause(millis);
                part.thaw();
                back(part);
            }
            case CUT -> {
                cluster.network().cut(name);
                pause(millis);
                cluster.network().heal(name);
                back(part);
            }
            case SPLIT -> {
                List<Runnable> heal = split(name, random);
                pause(millis);
                heal.forEach(Runnable::run);
                back(part);
            }
            case CLOCK -> {
                cluster.clocks().set(name, random.nextInt(2 * CLOCK_SECONDS) - CLOCK_SECONDS);
                pause(millis);
                cluster.clocks().set(name, 0);
                back(part);
            }
            case FILL -> {
                cluster.fillDisk(name);
                pause(FULL_MILLIS + millis);
                if (part.says("All ledger directories are non writable")) {
                    count("bookie became read-only");
                }
                cluster.freeDisk(name);
                back(part);
            }
            case LOSE -> {
                cluster.lose(name);
                String successor = addUndisturbedBookie();
                try {
                    back(cluster.part(successor));
                } finally {
                    give(successor);
                }
            }
        }
    }

    /** Other lanes must leave it alone until it serves: a bookie whose first start fails leaves a broken cookie, and never starts again. */
    private synchronized String addUndisturbedBookie() throws IOException {
        String name = cluster.addBookie();
        disturbed.add(name);
        return name;
    }

    /** Returns what ends it. */
    private List<Runnable> split(String name, Random random) {
        boolean zooKeeper = name.startsWith("zookeeper");
        boolean hears = !zooKeeper && random.nextInt(3) == 0;
        boolean isHeard = !zooKeeper && !hears && random.nextInt(3) == 0;
        var heal = new ArrayList<Runnable>();
        for (String other : cluster.names(zooKeeper ? "zookeeper" : "")) {
            if (other.equals(name) || !zooKeeper && random.nextBoolean()) {
                continue;
            }
            if (!hears) {
                cluster.network().block(other, name);
                heal.add(() -> cluster.network().unblock(other, name));
            }
            if (!isHeard) {
                cluster.network().block(name, other);
                heal.add(() -> cluster.network().unblock(name, other));
            }
        }
        return heal;
    }

    private void back(Part part) {
        part.start();
        long until = System.nanoTime() + TimeUnit.SECONDS.toNanos(BACK_SECONDS);
        // A bookie may give up while its former session still exists. It is started again, as a supervisor would do.
        while (!part.awaitReady(BACK_SECONDS) && System.nanoTime() < until) {
            LockSupport.parkNanos(TimeUnit.SECONDS.toNanos(1));
            part.start();
        }
        if (!part.awaitReady(0)) {
            known.violation("not back within " + BACK_SECONDS + " s: " + part.name() + ", whose log ends with\n"
                    + part.lastLines());
        }
    }

    /** Not in the first seconds, so that there is something to lose. */
    private synchronized boolean mayLose() {
        if (losses > 0 && System.nanoTime() - began > TimeUnit.SECONDS.toNanos(15)) {
            losses--;
            return true;
        }
        return false;
    }

    private synchronized String take(String kind, Random random) {
        List<String> well =
                cluster.names(kind).stream().filter(n -> !disturbed.contains(n)).toList();
        if (well.isEmpty()) {
            return "";
        }
        String name = well.get(random.nextInt(well.size()));
        disturbed.add(name);
        return name;
    }

    private synchronized void give(String name) {
        disturbed.remove(name);
        pauses.back(name);
    }

    private synchronized void note(Kind kind, String name, long millis) {
        String type = name.substring(0, name.indexOf('-')) + " " + kind.name().toLowerCase(java.util.Locale.ROOT);
        count(type);
        pauses.disturbed(name, kind.name());
        System.out.printf("%6.1f s %s %s, %d ms%n", (System.nanoTime() - began) / 1e9, kind, name, millis);
    }

    private synchronized void count(String event) {
        events.merge(event, 1, Integer::sum);
    }

    /** Counts processes that end by themselves, and starts them again as a supervisor would do. */
    private void watch() {
        while (!stopped) {
            pause(1_000);
            for (String name : cluster.names("")) {
                if (claimDead(name)) {
                    try {
                        System.out.println(name + " has ended by itself; its log ends with\n"
                                + cluster.part(name).lastLines());
                        cluster.part(name).start();
                        cluster.part(name).awaitReady(BACK_SECONDS);
                    } finally {
                        give(name);
                    }
                }
            }
        }
    }

    private synchronized boolean claimDead(String name) {
        if (stopped
                || disturbed.contains(name)
                || !cluster.names("").contains(name)
                || cluster.part(name).alive()) {
            return false;
        }
        disturbed.add(name);
        count(name.replaceAll("-.*", "") + " ended by itself");
        pauses.disturbed(name, "END");
        return true;
    }

    synchronized Map<String, Integer> events() {
        return new TreeMap<>(events);
    }

    /** Returns when all processes serve again. */
    void stop() {
        stopped = true;
        for (Thread lane : lanes) {
            try {
                lane.join(TimeUnit.SECONDS.toMillis(2L * BACK_SECONDS));
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
            }
            if (lane.isAlive()) {
                known.violation(lane.getName() + " does not end");
            }
        }
        for (String name : cluster.names("")) {
            if (!cluster.part(name).alive()) {
                pauses.disturbed(name, "END");
            }
            back(cluster.part(name));
            pauses.back(name);
        }
    }
}
