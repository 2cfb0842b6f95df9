// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.chaos;

import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.keptlog.cluster.chaos.ChaosCluster.Part;
import io.keptlog.system.harness.Await;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.Reply;
import io.keptlog.system.harness.SqsClient;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.IntPredicate;
import java.util.stream.Stream;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;

/**
 * Measures for how long sends and jobs wait when one of three nodes fails or restarts. Each of 128 partitions gets a send a second, and eight of them are SQS queues with a worker.
 * A client that gets an error, or no reply in 2 s, repeats its request at the next node. {@code -Dfaults=KILL:leader,CUT:follower} chooses some faults. Needs root.
 */
@Tag("bench")
class NodePausesBenchIT {
    private static final String FAULTS =
            "FREEZE:follower,FREEZE:leader,CUT:follower,CUT:leader,KILL:follower,KILL:leader";

    /** It stays if the test fails. */
    @TempDir(cleanup = CleanupMode.ON_SUCCESS)
    Path directory;

    @Test
    @Timeout(value = 30, unit = TimeUnit.MINUTES)
    void pauses() {
        assumeTrue(Network.hasNamespaces(), "needs network namespaces");
        var plan =
                ChaosPlan.ofNodes(0, 1, ChaosIT.policy(System.getProperty("policy", "3/3/2")), true, false, directory);
        ChaosProcess.run(Run.class, plan, Duration.ofMinutes(25), System.getProperty("faults", FAULTS));
    }

    private enum Kind {
        KILL,
        FREEZE,
        CUT
    }

    /** Does one thing once a second, and notes the longest time that it took with its retries. */
    private static final class Probe {
        private final AtomicLong longestNanos = new AtomicLong();

        /** When the newest successful round began. */
        private volatile long succeededNanos = System.nanoTime();

        /** @param attempt takes the index of a node */
        Probe(int firstNode, IntPredicate attempt) {
            Thread.startVirtualThread(() -> {
                for (int node = firstNode; ; ) {
                    Await.pause(ThreadLocalRandom.current().nextInt(500, 1_500));
                    long began = System.nanoTime();
                    while (!attempt.test(node % 3)) {
                        node++;
                        Await.pause(200);
                    }
                    longestNanos.accumulateAndGet(System.nanoTime() - began, Math::max);
                    succeededNanos = began;
                    // So that a node that is back gets clients again.
                    node += ThreadLocalRandom.current().nextInt(10) == 0 ? 1 : 0;
                }
            });
        }
    }

    /** Runs in a network namespace of its own. */
    static final class Run {
        private static final int PARTITIONS = 120;
        private static final int QUEUES = 8;

        private final ChaosCluster cluster;
        private final Nodes nodes;
        private final List<Probe> sends = new ArrayList<>();
        private final List<Probe> jobs = new ArrayList<>();

        private Run(ChaosPlan plan) throws IOException {
            cluster = ChaosProcess.cluster(plan);
            nodes = new Nodes(plan, cluster, false);
        }

        public static void main(String[] arguments) throws IOException {
            var run = new Run(ChaosProcess.plan(arguments));
            run.startProbes();
            System.out.println("| event | longest send | longest job |\n|---|---|---|");
            run.measure("nothing", () -> {});
            for (String fault : arguments[1].split(",", -1)) {
                String[] words = fault.split(":", -1);
                run.lose(Kind.valueOf(words[0]), words[1]);
            }
            run.measure("all restart in turn", () -> run.nodes.parts().forEach(run::restart));
            System.out.println("| all stop at once: the last exits after "
                    + seconds(run.nodes.stopAll().toNanos()) + " | | |");
            System.exit(0);
        }

        private void startProbes() {
            List<Client> clients = cluster.urls().stream()
                    .map(url -> ChaosCluster.client(url, Duration.ofSeconds(2)))
                    .toList();
            List<SqsClient> sqs = SqsWorkers.clients(cluster.urls(), clients);
            ChaosRun.created(() -> cluster.clients()
                    .getFirst()
                    .post("/streams/queues/topics", Client.topicJson("wide", PARTITIONS, "durability", "persisted")));
            for (int i = 0; i < QUEUES; i++) {
                String queue = "queue-" + i;
                ChaosRun.created(() -> sqs.getFirst().create(queue, ""));
                jobs.add(new Probe(i, node -> sendAndWork(sqs.get(node), queue)));
            }
            nodes.awaitRedundant();
            for (int i = 0; i < PARTITIONS; i++) {
                String body = Client.batch(Client.to(i), List.of("message"));
                sends.add(new Probe(
                        i,
                        node -> clients.get(node)
                                        .send(
                                                "POST",
                                                Client.topic("queues", "wide") + "/messages",
                                                body,
                                                "Content-Type",
                                                Client.JSON)
                                        .status()
                                == 201));
            }
            awaitSuccessAfter(Duration.ofSeconds(10));
        }

        private static boolean sendAndWork(SqsClient sqs, String queue) {
            if (sqs.on(queue, "SendMessage", "'MessageBody': 'job'").status() != 200) {
                return false;
            }
            Reply job = sqs.on(queue, "ReceiveMessage", "");
            return job.status() == 200
                    && !job.at("/Messages").isEmpty()
                    && sqs.on(
                                            queue,
                                            "DeleteMessage",
                                            "'ReceiptHandle': '" + job.text("/Messages/0/ReceiptHandle") + "'")
                                    .status()
                            == 200;
        }

        private void lose(Kind kind, String role) {
            nodes.awaitRedundant();
            String name = Collections.max(nodes.withRole(role), Comparator.comparingInt(nodes::partitionsOf));
            Awaitility.await("its share")
                    .ignoreExceptions()
                    .pollInterval(Duration.ofSeconds(1))
                    .atMost(Nodes.PATIENCE)
                    .until(() -> nodes.partitionsOf(name) >= PARTITIONS / 4);
            Part part = cluster.part(name);
            measure(
                    kind + " of a " + role + " with " + nodes.partitionsOf(name) + " partitions",
                    switch (kind) {
                        case KILL -> part::kill;
                        case FREEZE -> part::freeze;
                        case CUT -> () -> cluster.network().cut(name);
                    });
            switch (kind) {
                case KILL -> part.start();
                case FREEZE -> part.thaw();
                case CUT -> cluster.network().heal(name);
            }
            cluster.awaitReady(name);
        }

        private void restart(Part part) {
            part.terminate();
            part.start();
            cluster.awaitReady(part.name());
            nodes.awaitRedundant();
        }

        private void measure(String event, Runnable cause) {
            nodes.awaitRedundant();
            awaitSuccessAfter(Duration.ZERO);
            probes().forEach(probe -> probe.longestNanos.set(0));
            cause.run();
            // Some partitions notice only when a session ends.
            awaitSuccessAfter(Duration.ofSeconds(8));
            System.out.println("| " + event + " | " + longest(sends) + " | " + longest(jobs) + " |");
        }

        private void awaitSuccessAfter(Duration time) {
            long from = System.nanoTime() + time.toNanos();
            Await.until(
                    "all partitions serve",
                    Nodes.PATIENCE,
                    () -> probes().allMatch(probe -> probe.succeededNanos - from > 0));
        }

        private Stream<Probe> probes() {
            return Stream.concat(sends.stream(), jobs.stream());
        }

        private static String longest(List<Probe> probes) {
            return seconds(probes.stream()
                    .mapToLong(probe -> probe.longestNanos.get())
                    .max()
                    .orElseThrow());
        }

        private static String seconds(long nanos) {
            return String.format(Locale.ROOT, "%.1f s", nanos / 1e9);
        }
    }
}
