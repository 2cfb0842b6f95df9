// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.chaos;

import io.keptlog.cluster.chaos.History.Outcome;
import io.keptlog.cluster.chaos.History.Payloads;
import io.keptlog.system.harness.Await;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.Reply;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.awaitility.Awaitility;

/**
 * One run from the start of the cluster to the final checks. It is a process of its own, because it may need its own network namespace, and it ends
 * with its parent. The exit code is 0 if there were no violations; otherwise the output lists them.
 */
final class ChaosRun {
    /** After the last disturbance, every partition must accept writes and reads through every broker within this time. {@link Pauses} is stricter with the first write. */
    private static final int HEALED_SECONDS = 120;

    private final ChaosPlan plan;
    private final History known = new History();
    private final HistoryFile file;

    private ChaosRun(ChaosPlan plan, HistoryFile file) {
        this.plan = plan;
        this.file = file;
    }

    public static void main(String[] arguments) throws Exception {
        ChaosPlan plan = ChaosProcess.plan(arguments);
        boolean good;
        try (var file = new HistoryFile(plan.history())) {
            good = new ChaosRun(plan, file).run(ChaosProcess.cluster(plan));
        }
        System.exit(good ? 0 : 1);
    }

    private boolean run(ChaosCluster cluster) throws IOException {
        System.out.println("chaos " + plan);
        var archive = new ChaosArchive(plan, known, file);
        cluster.addSettings(archive.settings());
        if (plan.runsInTheBuild()) {
            cluster.addSettings(List.of("--keptlog.cluster.session-timeout=12s", "--keptlog.write-timeout=15s"));
        }
        if (plan.limps()) {
            cluster.addSettings(List.of("--keptlog.retention-interval=2s"));
        }
        cluster.addSettings(Stream.of(System.getProperty("chaos.settings", "").split(" ", -1))
                .filter(setting -> !setting.isEmpty())
                .toList());
        Nodes nodes = plan.hasNodes() ? new Nodes(plan, cluster, true) : null;
        if (nodes == null) {
            cluster.start();
        }
        List<Client> brokers = cluster.clients();
        createTopics(brokers.getFirst(), plan);
        var scheduled = new ScheduledJobs(brokers.getFirst(), known, plan);
        Jobs jobs = nodes == null ? null : new Jobs(plan, cluster);
        var pauses = new Pauses(Math.max(0, plan.bookies() - plan.ensembleSize()), System::nanoTime);
        var clients = new Clients(brokers, known, file, pauses, plan.runsInTheBuild());
        var queues = new SqsWorkers(cluster, known);
        Map<String, Integer> events;
        double healed;
        try (queues;
                clients;
                archive;
                jobs) {
            clients.start(plan.seed());
            archive.start(brokers, plan.seed());
            queues.start(plan.seed());
            events = nodes == null
                    ? disturbSeparateParts(cluster, pauses)
                    : new NodeAdversary(plan, cluster, nodes, known, pauses, jobs).run();
            healed = awaitWritable(brokers);
            if (!plan.runsInTheBuild()) {
                pauses.violations().forEach(known::violation);
            }
        }
        System.out.println(scheduled.check(brokers.getFirst()));
        archive.awaitEverything(brokers);
        long began = System.nanoTime();
        for (Client broker : brokers) {
            for (int slot = 0; slot < ChaosPlan.SLOTS; slot++) {
                known.verify(slot, readAll(broker, slot));
            }
        }
        System.out.println(pauses);
        System.out.println(queues);
        double readSeconds = (System.nanoTime() - began) / 1e9;
        checkRestore(cluster.replaceByRestoredNode());
        System.out.println(archive.check());
        report(clients, events, healed, readSeconds);
        return known.violations().isEmpty();
    }

    private Map<String, Integer> disturbSeparateParts(ChaosCluster cluster, Pauses pauses) {
        var adversary = new Adversary(cluster, known, pauses, plan.ackQuorum() - 1);
        adversary.start(plan.seed());
        Await.pause(TimeUnit.SECONDS.toMillis(plan.seconds()));
        adversary.stop();
        return adversary.events();
    }

    /** Repeats a request while a busy machine makes it fail. A repeat may find that the first attempt has worked. */
    static Reply created(Supplier<Reply> request) {
        return Awaitility.await()
                .pollInSameThread()
                .atMost(Nodes.PATIENCE)
                .until(
                        request::get,
                        reply -> reply.status() == 200 || reply.text().contains("already_exists"));
    }

    /** For the judge, the restored node is one more broker, which must have every message and the last offsets. */
    private void checkRestore(Client node) {
        for (int slot = 0; slot < ChaosPlan.SLOTS; slot++) {
            int s = slot;
            known.verify(slot, readAll(node, slot));
            file.stored("restored", slot, () -> node.offset(ChaosPlan.topic(s), ChaosPlan.partition(s), "chaos"))
                    .expect(200, 404);
        }
    }

    static void createStream(Client broker, String name, ChaosPlan plan) {
        created(() -> broker.post(
                "/streams",
                "{'name': '%s', 'options': {'ensemble_size': '%d', 'write_quorum': '%d', 'ack_quorum': '%d'}}",
                name,
                plan.ensembleSize(),
                plan.writeQuorum(),
                plan.ackQuorum()));
    }

    static void createTopics(Client broker, ChaosPlan plan) {
        createStream(broker, "chaos", plan);
        for (int topic = 0; topic < ChaosPlan.TOPICS; topic++) {
            String level = topic == 0 ? "persisted" : "replicated";
            // The smallest segment size, so that ledgers roll all the time.
            String body = Client.topicJson(
                    "topic" + topic,
                    ChaosPlan.PARTITIONS,
                    "durability",
                    level,
                    "consumer_offset_durability",
                    level,
                    "segment_size",
                    "1 MiB",
                    "stored_compression",
                    topic == 0 ? "zstd" : "none");
            // Only a wrong clock can make a message expire.
            long expiryMicros = plan.limps() ? TimeUnit.DAYS.toMicros(1) : 0;
            created(() -> broker.post(
                    "/streams/chaos/topics",
                    body.replace("\"message_expiry\": 0", "\"message_expiry\": " + expiryMicros)));
        }
    }

    /** Returns the seconds until every partition had accepted a write through every broker. */
    private double awaitWritable(List<Client> brokers) {
        long began = System.nanoTime();
        long until = began + TimeUnit.SECONDS.toNanos(HEALED_SECONDS);
        for (int broker = 0; broker < brokers.size(); broker++) {
            for (int slot = 0; slot < ChaosPlan.SLOTS; slot++) {
                Reply reply;
                long number = 0;
                do {
                    String name = Payloads.name('h', slot, broker, number++);
                    known.sent(name);
                    Client client = brokers.get(broker);
                    int s = slot;
                    reply = file.append("last", s, List.of(name), () -> Clients.produce(client, s, List.of(name)));
                } while (reply.status() != 201 && System.nanoTime() < until && paused());
                if (reply.status() != 201) {
                    known.violation("no write to slot " + slot + " through broker " + (broker + 1) + " within "
                            + HEALED_SECONDS + " s after the last disturbance: " + reply);
                }
            }
        }
        return (System.nanoTime() - began) / 1e9;
    }

    private static boolean paused() {
        LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(100));
        return true;
    }

    private List<String> readAll(Client broker, int slot) {
        var payloads = new ArrayList<String>();
        long until = System.nanoTime() + TimeUnit.SECONDS.toNanos(HEALED_SECONDS);
        while (true) {
            Reply reply = file.poll(
                    "last",
                    slot,
                    payloads.size(),
                    () -> broker.tryPoll(ChaosPlan.topic(slot), ChaosPlan.partition(slot), payloads.size(), 500));
            if (reply.status() != 200) {
                if (System.nanoTime() > until) {
                    known.violation("slot " + slot + " cannot be read from " + payloads.size() + " on: " + reply);
                    return payloads;
                }
                paused();
                continue;
            }
            List<Long> offsets = reply.offsets();
            if (offsets.isEmpty()) {
                return payloads;
            }
            if (offsets.getFirst() != payloads.size() || offsets.getLast() != payloads.size() + offsets.size() - 1) {
                known.violation("a hole: slot " + slot + " from offset " + payloads.size() + " on: " + offsets);
                return payloads;
            }
            payloads.addAll(reply.payloads());
        }
    }

    private void report(Clients clients, Map<String, Integer> events, double healed, double readSeconds) {
        System.out.printf(
                Locale.ROOT,
                "chaos %s: acknowledged %d plain + %d idempotent, unknown %d, refused %d; read %d,"
                        + " offsets stored %d, checks %d%n",
                plan,
                clients.plain.get(),
                clients.idempotent.get(),
                known.count(Outcome.UNKNOWN),
                known.count(Outcome.REFUSED),
                clients.read.get(),
                clients.offsetsStored.get(),
                known.checks.get());
        System.out.println("events " + events);
        clients.answers().forEach((answer, count) -> System.out.println("  " + count + " × " + answer));
        System.out.printf(
                Locale.ROOT,
                "writable %.1f s after the last heal; all read %d times in %.1f s; violations %d%n",
                healed,
                plan.brokers(),
                readSeconds,
                known.violations().size());
        known.violations().forEach(v -> System.out.println("VIOLATION " + v));
    }
}
