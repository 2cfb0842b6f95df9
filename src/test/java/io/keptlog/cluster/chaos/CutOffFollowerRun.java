// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.chaos;

import io.keptlog.system.harness.Await;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.Reply;
import java.io.IOException;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;

/**
 * Cuts a ZooKeeper server, a follower, off from the other two, but not from its broker. The others let the broker's session end, and the other broker takes its
 * partitions over. Until the follower gives up, after ten seconds, it still answers reads as before. Each message that the new owner has acknowledged must be in what
 * the former owner returns afterwards, if it returns anything.
 */
final class CutOffFollowerRun {
    private static final String TOPIC = "/streams/cut/topics/topic";
    private static final int PARTITIONS = 8;
    private static final int QUIET_SECONDS = 15;
    private static final int SESSION_SECONDS = 6;

    private final ChaosPlan plan;
    private final ChaosCluster cluster;
    private final AtomicInteger fresh = new AtomicInteger();
    private final AtomicInteger refused = new AtomicInteger();
    private final AtomicInteger stale = new AtomicInteger();
    private long began;

    private CutOffFollowerRun(ChaosPlan plan, ChaosCluster cluster) {
        this.plan = plan;
        this.cluster = cluster;
    }

    public static void main(String[] arguments) throws Exception {
        ChaosPlan plan = ChaosProcess.plan(arguments);
        System.exit(new CutOffFollowerRun(plan, ChaosProcess.cluster(plan)).run() ? 0 : 1);
    }

    private boolean run() throws IOException {
        cluster.startStorage();
        var others = new ArrayList<>(cluster.zooKeepers());
        int follower = leads(others.getFirst()) ? 2 : 1;
        String address = others.remove(follower - 1);
        cluster.startBroker("broker-1", List.of(address));
        cluster.startBroker("broker-2", others);
        Client former = cluster.clients().get(0);
        Client next = cluster.clients().get(1);
        // On a busy machine, a new broker may not have reached its bookies yet.
        create(former, "/streams", "{'name': 'cut'}");
        create(
                former,
                "/streams/cut/topics",
                Client.topicJson(
                        "topic", PARTITIONS, "durability", "persisted", "consumer_offset_durability", "persisted"));
        // Each broker owns some of them.
        for (int partition = 0; partition < PARTITIONS; partition++) {
            int p = partition;
            Await.until(
                    "writes to partition " + p,
                    Duration.ofSeconds(60),
                    () -> write(next, p).status() == 201 && write(former, p).status() == 201);
        }
        // A change or a sync would wait for the other servers, and all later requests of its broker behind it. So the
        // brokers have as little to do as possible, until the session has ended.
        pause(QUIET_SECONDS);
        for (int other = 1; other <= 3; other++) {
            if (other != follower) {
                cluster.network().block("zookeeper-" + follower, "zookeeper-" + other);
                cluster.network().block("zookeeper-" + other, "zookeeper-" + follower);
            }
        }
        began = System.nanoTime();
        System.out.println("zookeeper-" + follower + " and broker-1 are cut off from the other servers");
        pause(SESSION_SECONDS);
        try (var threads = Executors.newVirtualThreadPerTaskExecutor()) {
            for (int partition = 0; partition < PARTITIONS; partition++) {
                int p = partition;
                threads.execute(() -> writeAndRead(p, next, former));
            }
        }
        System.out.println("reads after an acknowledged write: " + fresh + " returned it, " + refused
                + " got no answer, " + stale + " missed it");
        int readiness = former.get("/actuator/health/readiness").status();
        System.out.println("readiness of the broker that is cut off: " + readiness);
        return readiness == 503 && stale.get() == 0 && fresh.get() + refused.get() > 0;
    }

    private static void create(Client broker, String path, String json) {
        Await.until("POST " + path, Duration.ofSeconds(60), () -> {
            Reply reply = broker.post(path, json);
            return reply.status() == 200
                    || (reply.status() == 400 && reply.code().endsWith("_already_exists"));
        });
    }

    private static Reply write(Client broker, int partition) {
        return broker.send(
                "POST",
                TOPIC + "/messages",
                Client.batch(Client.to(partition), List.of("x")),
                "Content-Type",
                Client.JSON);
    }

    private static boolean leads(String server) throws IOException {
        String[] address = server.split(":");
        try (var socket = new Socket(address[0], Integer.parseInt(address[1]))) {
            socket.getOutputStream().write("srvr".getBytes(StandardCharsets.US_ASCII));
            return new String(socket.getInputStream().readAllBytes(), StandardCharsets.US_ASCII)
                    .contains("Mode: leader");
        }
    }

    private void writeAndRead(int partition, Client next, Client former) {
        while (seconds() < plan.seconds()) {
            double before = seconds();
            Reply written = write(next, partition);
            double then = seconds();
            String read = written.status() == 201
                    ? read(partition, written.number("/confirmations/0/base_offset"), former)
                    : "-";
            if (seconds() - before > 1 || read.equals("missing")) {
                System.out.printf(
                        "%5.1f s: partition %d: write %d after %.1f s, read %s after %.1f s%n",
                        before, partition, written.status(), then - before, read, seconds() - then);
            }
            pause(0.05);
        }
    }

    private String read(int partition, long offset, Client former) {
        Reply read = former.tryPoll(TOPIC, partition, offset, 1);
        if (read.status() != 200) {
            refused.incrementAndGet();
            return Integer.toString(read.status());
        }
        boolean there = !read.offsets().isEmpty();
        (there ? fresh : stale).incrementAndGet();
        return there ? "there" : "missing";
    }

    private static void pause(double seconds) {
        LockSupport.parkNanos((long) (seconds * 1e9));
    }

    private double seconds() {
        return (System.nanoTime() - began) / 1e9;
    }
}
