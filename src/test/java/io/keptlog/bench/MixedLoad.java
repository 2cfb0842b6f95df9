// SPDX-License-Identifier: Apache-2.0
package io.keptlog.bench;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.client.Event;
import io.keptlog.client.Job;
import io.keptlog.client.JobFilter;
import io.keptlog.client.KeptlogClient;
import io.keptlog.client.Message;
import io.keptlog.client.Producer;
import io.keptlog.client.Reader;
import io.keptlog.client.RejectException;
import io.keptlog.client.Worker;
import io.keptlog.system.harness.Await;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.EventStream;
import io.keptlog.system.harness.RawSocket;
import io.keptlog.system.harness.ServerProcess;
import io.keptlog.system.harness.Tarball;
import java.net.URI;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Queue;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongConsumer;
import java.util.stream.LongStream;
import org.apache.iggy.Iggy;
import org.apache.iggy.client.blocking.http.IggyHttpClient;
import org.apache.iggy.message.Partitioning;
import org.apache.iggy.message.PollingStrategy;

/** A steady load on every feature, from the Java client, {@code keptlog work}, Iggy's client and plain HTTP. Each activity counts its successes. */
final class MixedLoad implements AutoCloseable {
    private static final String STREAM = "mixed";
    private static final String PAYLOAD = "x".repeat(256);
    private static final int IDLE_WORKERS = Integer.getInteger("mixed.waiting", 1_000);

    private final ServerProcess server;
    private final String url;
    private final Client http;
    private final KeptlogClient java;
    private final Producer producer;
    private final Map<String, AtomicLong> counts = new ConcurrentHashMap<>();
    private final Queue<String> failures = new ConcurrentLinkedQueue<>();
    private final List<Thread> threads = new ArrayList<>();
    private final List<AutoCloseable> clients = new ArrayList<>();
    private volatile boolean stopping;

    MixedLoad(ServerProcess server) {
        this.server = server;
        url = "http://127.0.0.1:" + server.port();
        http = server.client();
        java = KeptlogClient.builder()
                .urls(url)
                .password(Client.USERNAME, Client.PASSWORD)
                .build();
        producer = java.newProducer().build();
    }

    void start(Path directory) {
        java.admin().createStream(STREAM);
        iggy();
        jobs();
        scheduledJobsAndDeadLetters(directory);
        inboxAndReadLink();
        uploadsAndAdministration();
        waitingWorkers();
    }

    Map<String, Long> counts() {
        var now = new TreeMap<String, Long>();
        counts.forEach((name, count) -> now.put(name, count.get()));
        return now;
    }

    List<String> failures() {
        return List.copyOf(failures);
    }

    /** It names its topic by the first ids. */
    private void iggy() {
        topic("iggy", 1, "replicated", "none");
        IggyHttpClient iggy = Iggy.httpClientBuilder()
                .blocking()
                .url(url)
                .credentials(Client.USERNAME, Client.PASSWORD)
                .buildAndLogin();
        clients.add(iggy);
        var messages = List.of(org.apache.iggy.message.Message.of(PAYLOAD));
        repeat("iggy", 100, round -> {
            // It does not renew its session.
            if (round % 1_000 == 999) {
                iggy.users().login(Client.USERNAME, Client.PASSWORD);
            }
            iggy.messages().sendMessages(0L, 0L, Partitioning.partitionId(0L), messages);
            iggy.messages().pollMessages(0L, 0L, Optional.of(0L), 42L, PollingStrategy.next(), 100L, true);
        });
    }

    /** Claims of one job and of a hundred, which is the load that crashed a compiler, and those of the default settings. */
    private void jobs() {
        topic("jobs", 4, "persisted", "none");
        repeat(
                "send",
                200,
                round -> CompletableFuture.allOf(LongStream.range(0, 50)
                                .mapToObj(i -> producer.send(
                                        STREAM, "jobs", Message.text(PAYLOAD).withKey("k" + (round * 50 + i) % 1_000)))
                                .toArray(CompletableFuture<?>[]::new))
                        .join());
        Reader reader = java.newReader(STREAM, "jobs").build();
        repeat(
                "read",
                10,
                round -> assertThat(reader.poll(Duration.ofSeconds(5)).gaps()).isEmpty());
        AtomicLong singles = count("single jobs");
        watch(java.newWorker(STREAM, "jobs", "singles")
                .concurrency(16)
                .maxMessages(1)
                .start(event -> singles.incrementAndGet()));
        AtomicLong prefetched = count("prefetched jobs");
        watch(java.newWorker(STREAM, "jobs", "prefetching")
                .concurrency(4)
                .start(event -> prefetched.incrementAndGet()));
        AtomicLong batches = count("batches of jobs");
        watch(java.newWorker(STREAM, "jobs", "batches")
                .concurrency(4)
                .maxMessages(100)
                .startBatch(events -> batches.incrementAndGet()));
    }

    private void scheduledJobsAndDeadLetters(Path directory) {
        topic("later", 2, "persisted", "none");
        repeat(
                "schedule",
                100,
                round -> producer.send(
                                STREAM,
                                "later",
                                Message.text(Long.toString(round))
                                        .withDeliverAt(Instant.now().plusSeconds(round % 20)))
                        .join());
        AtomicLong due = count("scheduled jobs");
        var rejected = ConcurrentHashMap.<String>newKeySet();
        AtomicLong retried = count("retried dead letters");
        watch(java.newWorker(STREAM, "later", "mail").concurrency(2).start((Event event) -> {
            if (rejected.remove(event.text())) {
                retried.incrementAndGet();
            } else if (event.text().endsWith("00")
                    || event.text().endsWith("20")
                    || event.text().endsWith("60")) {
                rejected.add(event.text());
                throw new RejectException("not yet");
            }
            due.incrementAndGet();
        }));
        repeat("retry", 2_000, round -> {
            if (due.get() > 0) {
                java.admin().retryJobs(STREAM, "later", "mail", JobFilter.in(Job.State.DEAD));
            }
        });

        topic("commands", 1, "persisted", "none");
        Path done = directory.resolve("done");
        var environment = new TreeMap<>(ServerProcess.ROOT);
        environment.put("KEPTLOG_CLIENT_URL", url);
        var command = List.of(
                Tarball.launcher().toString(),
                "work",
                STREAM,
                "commands",
                "--group",
                "shell",
                "--",
                "sh",
                "-c",
                "cat >> \"$0\"",
                done.toString());
        ServerProcess work = ServerProcess.spawn(command, environment, directory.resolve("work.log"));
        clients.add(work);
        repeat("keptlog work", 500, round -> {
            producer.send(STREAM, "commands", Message.text("x")).join();
            Await.until(
                    "the command's output",
                    Duration.ofMinutes(2),
                    () -> done.toFile().length() > round);
        });
    }

    private void inboxAndReadLink() {
        String topic = topic("hooks", 2, "persisted", "lz4");
        Client stranger = http.as(null);
        String inbox = path(http.post(topic + "/inboxes", "{\"name\": \"shop\", \"id_from\": \"/id\"}")
                .text("/url"));
        // Each event comes twice.
        repeat(
                "inbox",
                50,
                round -> stranger.send("POST", inbox, "{\"id\": \"e" + round / 2 + "\"}", "Content-Type", Client.JSON)
                        .expect(200, 201));
        repeat("read link", 500, round -> {
            String link = path(
                    http.post(topic + "/read-links", "{\"expiry\": \"15m\"}").text("/url"));
            stranger.get(link + "?from=now&wait=1s").expect(200);
        });
        repeat("event stream", 500, round -> {
            try (var stream = EventStream.open(server.port(), topic + "/events?from=now", RawSocket.ROOT)
                    .expectOk()) {
                for (int i = 0; i < 5; i++) {
                    assertThat(stream.next()).isNotNull();
                }
            }
        });
    }

    private void uploadsAndAdministration() {
        String logs = topic("logs", 1, "replicated", "zstd");
        byte[] lines = (PAYLOAD + "\n").repeat(4_000).getBytes(UTF_8);
        repeat("upload", 2_000, round -> {
            http.ndjson(logs, 0, lines).expect(201);
            http.poll(logs, "kind=last&count=1000&partition_id=0");
        });
        repeat(
                "archived write",
                3_000,
                round -> http.send(
                                "POST",
                                logs + "/events",
                                "line",
                                "Content-Type",
                                "text/plain",
                                "Keptlog-Durability",
                                "archived")
                        .expect(201));
        repeat("administration", 3_000, round -> {
            http.produce(topic("brief", 2, "persisted", "none"), 0, "one");
            java.admin().deleteTopic(STREAM, "brief");
            java.admin().explain(STREAM, "jobs");
            http.login(Client.USERNAME, Client.PASSWORD).get("/stats").expect(200);
            http.get("/actuator/prometheus").expect(200);
        });
    }

    private void waitingWorkers() {
        String topic = topic("rare", 1, "replicated", "none");
        http.post(topic + "/consumer-groups", "{\"name\": \"idle\"}");
        String claim = RawSocket.request("POST", topic + "/consumer-groups/idle/claims?wait=15s", "", RawSocket.ROOT);
        for (int i = 0; i < IDLE_WORKERS; i++) {
            // Workers that are told to come back do so.
            repeat(
                    "waiting workers",
                    1_000,
                    round -> RawSocket.exchange(server.port(), claim).expect(204, 429, 503));
            Await.pause(10);
        }
    }

    /** Retention and the window of keys are short, so that the server's state stops growing early in the run. */
    private String topic(String name, int partitions, String durability, String compression) {
        java.admin()
                .createTopic(
                        STREAM,
                        name,
                        partitions,
                        Map.of(
                                "durability",
                                durability,
                                "consumer_offset_durability",
                                "replicated",
                                "stored_compression",
                                compression,
                                "segment_size",
                                "4 MiB",
                                "message_expiry",
                                "10m",
                                "idempotency_window",
                                "1m"));
        return Client.topic(STREAM, name);
    }

    private static String path(String link) {
        return URI.create(link).getRawPath();
    }

    private AtomicLong count(String name) {
        return counts.computeIfAbsent(name, _ -> new AtomicLong());
    }

    private void watch(Worker worker) {
        var _ = worker.termination().exceptionally(failure -> {
            failures.add("worker: " + failure);
            return null;
        });
    }

    private void repeat(String name, long pauseMillis, LongConsumer step) {
        AtomicLong count = count(name);
        threads.add(Thread.ofVirtual().name(name).start(() -> {
            try {
                for (long round = 0; !stopping; round++) {
                    step.accept(round);
                    count.incrementAndGet();
                    Await.pause(pauseMillis);
                }
            } catch (RuntimeException | AssertionError e) {
                failures.add(name + ": " + e);
            }
        }));
    }

    @Override
    public void close() throws Exception {
        stopping = true;
        Await.until(
                "the end of the load",
                Duration.ofMinutes(3),
                () -> threads.stream().noneMatch(Thread::isAlive));
        for (AutoCloseable client : clients) {
            client.close();
        }
        java.close();
    }
}
