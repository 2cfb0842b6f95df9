// SPDX-License-Identifier: Apache-2.0
package io.keptlog.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.system.harness.Await;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.Reply;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

/**
 * Numbered jobs, and eight workers that claim them over HTTP and write down what they were told. Now and then a worker dies with its claim, or wakes up
 * after its lease and acknowledges all the same. Some jobs always fail.
 */
final class JobWorkers implements AutoCloseable {
    private static final int WORKERS = 8;
    private static final int PARTITIONS = 4;
    private static final int FAILING_EVERY = 499;
    private static final Duration LEASE = Duration.ofSeconds(1);

    /** One line of the history, as checks/judge reads it. */
    private record Operation(String kind, String claim, long call, long returned, String outcome, List<Integer> jobs) {}

    private record Job(int number, long offset) {}

    private record Claim(String id, List<Job> jobs, long answeredNanos) {}

    private final Supplier<Client> anyServer;
    private final String topic;
    private final String deadTopic;
    private final String order;
    private final int jobs;
    private final int keys;
    private final long startNanos = System.nanoTime();
    private final Queue<Operation> history = new ConcurrentLinkedQueue<>();
    private final Set<Integer> acknowledged = ConcurrentHashMap.newKeySet();
    private final ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor();
    private final List<Future<?>> workers = new ArrayList<>();
    private volatile boolean ending;

    /** Creates the topics and the group, and sends the jobs. */
    JobWorkers(Supplier<Client> anyServer, String stream, String order, String durability, int jobs, int keys) {
        this.anyServer = anyServer;
        this.order = order;
        this.jobs = jobs;
        this.keys = keys;
        String name = order + "-" + durability;
        topic = Client.topic(stream, name);
        deadTopic = Client.topic(stream, name + "-dead");
        Client client = anyServer.get();
        client.createTopic(stream, name, PARTITIONS, durability);
        client.createTopic(stream, name + "-dead", 1, durability);
        client.post(
                        topic + "/consumer-groups",
                        "{'name':'billing','options':{'order':'%s','lease':'1s','backoff':'10ms','max_deliveries':'4','pause_after':'0','dead_letter_topic':'%s'}}",
                        order,
                        name + "-dead")
                .expect(200);
        String lines = IntStream.range(0, jobs)
                .mapToObj(job -> "{\"job\":" + job + ",\"key\":" + job % keys + "}\n")
                .collect(Collectors.joining());
        client.send("POST", topic + "/events?key_from=/key", lines, "Content-Type", Client.NDJSON)
                .expect(201);
    }

    void start(long seed) {
        IntStream.range(0, WORKERS)
                .forEach(worker -> workers.add(threads.submit(() -> work(new Random(seed + worker)))));
    }

    int acknowledged() {
        workers.stream().filter(Future::isDone).forEach(JobWorkers::join);
        return acknowledged.size();
    }

    private long now() {
        return System.nanoTime() - startNanos;
    }

    private void work(Random random) {
        var overslept = new ArrayDeque<Claim>();
        // Every death stops a partition that keeps its order for a whole lease.
        int diesEvery = order.equals("partition") ? Math.max(100, jobs / 100) : 100;
        while (!ending) {
            if (!overslept.isEmpty() && now() - overslept.peek().answeredNanos > LEASE.toNanos() * 11 / 10) {
                answer(overslept.remove());
            }
            long call = now();
            Reply reply = tryOnce("/claims?max_messages=" + (1 + random.nextInt(20)), "");
            if (reply == null || reply.status() == 204) {
                Await.pause(20);
                continue;
            }
            JsonNode json = reply.expect(200).json();
            var claim = new Claim(
                    json.get("claim_id").asString(),
                    json.get("events")
                            .valueStream()
                            .map(e -> new Job(
                                    e.get("data").get("job").asInt(),
                                    e.get("offset").asLong()))
                            .toList(),
                    now());
            history.add(new Operation("claim", claim.id, call, claim.answeredNanos, "ok", numbers(claim.jobs)));
            switch (random.nextInt(diesEvery)) {
                case 0 -> {}
                case 1 -> overslept.add(claim);
                default -> answer(claim);
            }
        }
    }

    private static List<Integer> numbers(List<Job> some) {
        return some.stream().map(Job::number).toList();
    }

    private static boolean fails(int job) {
        return job % FAILING_EVERY == FAILING_EVERY - 1;
    }

    /** Works until a job fails, and returns those after it. */
    private void answer(Claim claim) {
        List<Job> done =
                claim.jobs.stream().takeWhile(job -> !fails(job.number)).toList();
        if (!done.isEmpty() && settle("ack", claim, done, "")) {
            acknowledged.addAll(numbers(done));
        }
        if (done.size() < claim.jobs.size()) {
            List<Job> rest = claim.jobs.subList(done.size() + 1, claim.jobs.size());
            if (!rest.isEmpty()) {
                settle("release", claim, rest, ",\"outcome\":\"return\"");
            }
            settle("release", claim, List.of(claim.jobs.get(done.size())), "");
        }
    }

    /** Repeats the request until a server has answered it. */
    private boolean settle(String kind, Claim claim, List<Job> some, String more) {
        String body = "{\"offsets\":" + some.stream().map(Job::offset).toList() + more + "}";
        long call = now();
        Reply reply = tryOnce("/claims/" + claim.id + "/" + kind, body);
        while (reply == null) {
            assertThat(now() - call).as("no server answers").isLessThan(TimeUnit.MINUTES.toNanos(5));
            Await.pause(50);
            reply = tryOnce("/claims/" + claim.id + "/" + kind, body);
        }
        assertThat(reply.status()).as(reply.toString()).isIn(200, 409);
        history.add(
                new Operation(kind, claim.id, call, now(), reply.status() == 200 ? "ok" : "refused", numbers(some)));
        return reply.status() == 200;
    }

    /** Null if the server is away or asks for patience. */
    private Reply tryOnce(String path, String body) {
        try {
            Reply reply = anyServer.get().send("POST", topic + "/consumer-groups/billing" + path, body);
            return reply.status() == 503 || reply.status() == 504 ? null : reply;
        } catch (UncheckedIOException serverIsAway) {
            return null;
        }
    }

    /** Waits until the group has no lag, and checks what the workers have seen. */
    void finishAndCheck(Path historyFile) throws IOException {
        Await.until("no lag in " + topic, Duration.ofMinutes(20), () -> {
            acknowledged();
            Reply group = anyServer.get().get(topic + "/consumer-groups/billing");
            return group.status() == 200
                    && group.json().path("complete").asBoolean()
                    && group.json().path("lag_messages").asLong(-1) == 0;
        });
        close();
        Set<Integer> dead = anyServer.get().readAll(deadTopic, 0).stream()
                .map(line -> JsonMapper.shared().readTree(line).get("job").asInt())
                .collect(Collectors.toSet());
        assertThat(IntStream.range(0, jobs)
                        .filter(job -> !dead.contains(job) && (fails(job) || !acknowledged.contains(job))))
                .as("neither acknowledged nor dead letters")
                .isEmpty();
        if (!order.equals("none")) {
            checkOrder(dead);
        }
        dead.forEach(job -> history.add(new Operation("dead", "", 0, now(), "ok", List.of(job))));
        Files.write(historyFile, history.stream().map(JobWorkers::line).toList());
        System.out.println(topic + ": " + acknowledged.size() + " acknowledged, " + dead.size() + " dead letters, "
                + history.size() + " operations");
    }

    /** When a job is claimed, the one before it in its key is in the same claim, or has been claimed for the last time and acknowledged or given up. */
    private void checkOrder(Set<Integer> dead) {
        Map<Integer, Long> finishedAfter = new HashMap<>();
        List<Operation> answered = history.stream()
                .filter(op -> op.outcome.equals("ok"))
                .sorted(Comparator.comparingLong(Operation::call))
                .toList();
        var ended = new HashSet<Integer>();
        for (Operation op : answered) {
            for (int job : op.jobs) {
                if (op.kind.equals("claim") || (op.kind.equals("ack") && !dead.contains(job) && ended.add(job))) {
                    finishedAfter.put(job, op.call);
                }
            }
        }
        for (Operation op : answered) {
            for (int at = 0; op.kind.equals("claim") && at < op.jobs.size(); at++) {
                int before = op.jobs.get(at) - keys;
                if (before >= 0 && !op.jobs.subList(0, at).contains(before)) {
                    assertThat(finishedAfter.getOrDefault(before, 0L))
                            .as("job %d overtakes %d", op.jobs.get(at), before)
                            .isLessThan(op.returned);
                }
            }
        }
    }

    private static String line(Operation op) {
        return JsonMapper.shared()
                .writeValueAsString(Map.of(
                        "kind",
                        op.kind,
                        "claim",
                        op.claim,
                        "call",
                        op.call,
                        "return",
                        op.returned,
                        "outcome",
                        op.outcome,
                        "lease",
                        LEASE.toNanos(),
                        "messages",
                        op.jobs.stream().map(job -> "job " + job).toList()));
    }

    private static void join(Future<?> worker) {
        assertThat(worker).succeedsWithin(Duration.ofMinutes(5));
    }

    @Override
    public void close() {
        ending = true;
        workers.forEach(JobWorkers::join);
        threads.shutdown();
    }
}
