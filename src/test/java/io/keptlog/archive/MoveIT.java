// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.bench.Loops;
import io.keptlog.bench.TargetDirectory;
import io.keptlog.client.Durability;
import io.keptlog.client.Event;
import io.keptlog.client.Gap;
import io.keptlog.client.KeptlogClient;
import io.keptlog.client.Message;
import io.keptlog.client.Producer;
import io.keptlog.client.Reader;
import io.keptlog.system.harness.Await;
import io.keptlog.system.harness.Client;
import io.keptlog.system.harness.PastedCluster;
import io.keptlog.system.harness.PastedCommands;
import io.keptlog.system.harness.SqsClient;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicLong;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Follows docs/moving.md as pasted, with the tar.gz, while the Java client sends, reads and works, and {@code keptlog work} runs. The server moves into three nodes, of which two then
 * lose their disks. With {@code -Dmove.gigabytes=10 -Dshell.seconds=3600}, the node has that much more, and the pause must end within a minute.
 */
@Tag("release")
class MoveIT {
    private static final Path PAGE = Path.of("docs/moving.md");
    private static final int GIGABYTES = Integer.getInteger("move.gigabytes", 0);
    private static final Duration PATIENCE = Duration.ofMinutes(5 + GIGABYTES);
    private static final String BULK = Client.topic("shop", "bulk");
    private static final String FOLLOW = "bin/keptlog restore --from \"$ARCHIVE\" --nodes \"$NODES\" --follow";
    private static final String STOP = "kill $FOLLOWER $OLD";
    private static final String RESOLVE = "bin/keptlog recovery resolve";
    private static final String WORKER =
            "bin/keptlog work shop jobs --group workers -- sh -c 'echo \"$(cat)\" >> done' > worker.out 2>&1 &\n";

    @TempDir(factory = TargetDirectory.class)
    Path directory;

    private PastedCluster script;
    private String url;
    private Client client;

    /** Of payments, as {@link #describe} has them. */
    private final Queue<String> read = new ConcurrentLinkedQueue<>();

    private final Queue<Gap> gaps = new ConcurrentLinkedQueue<>();
    private final Queue<String> billed = new ConcurrentLinkedQueue<>();
    private final Set<String> archived = ConcurrentHashMap.newKeySet();
    private final AtomicLong lastReceiptNanos = new AtomicLong();
    private final AtomicLong longestPauseNanos = new AtomicLong();
    private volatile boolean paying = true;
    private volatile boolean reading = true;
    private volatile boolean running = true;

    /** By partition: the group had finished the payments up to this offset when a server was about to end. */
    private final Map<Integer, Long> finished = new ConcurrentHashMap<>();

    private final Queue<String> billedAgain = new ConcurrentLinkedQueue<>();

    @Test
    void aNodeUnderLoadMovesIntoAClusterAndTheArchiveOutlivesThatCluster() throws Exception {
        script = new PastedCluster(directory, PATIENCE);
        url = script.url();
        client = new Client(url);
        Map<String, String> patient = Map.of(
                "KEPTLOG_SQS_MASTER_SECRET",
                "a-made-up-master-secret-for-this-test",
                "KEPTLOG_WRITE_TIMEOUT",
                "30s",
                "KEPTLOG_ARCHIVE_WRITE_TIMEOUT",
                "2m",
                "KEPTLOG_CLUSTER_SESSION_TIMEOUT",
                "20s");
        try (ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor()) {
            try {
                String output = script.run(commands(), patient, () -> accompanyTheScript(threads));
                System.out.println(output);
                PastedCommands.requireShown(PAGE, output);
            } finally {
                paying = false;
                reading = false;
                running = false;
            }
        }
        assertThat(Files.readString(directory.resolve("follow.out"))).doesNotContain("OpenTelemetry");
    }

    private static String commands() throws IOException {
        String page = PastedCommands.of(PAGE);
        assertThat(page).contains(FOLLOW, STOP, RESOLVE);
        return page.replace(FOLLOW, "pause\n" + WORKER + FOLLOW)
                        .replace(STOP, "pause\n" + STOP)
                        .replace(RESOLVE, "pause\n" + RESOLVE)
                + "pause\n";
    }

    private void accompanyTheScript(ExecutorService threads) throws Exception {
        script.awaitPause();
        Kept kept = prepare();
        try (KeptlogClient withPassword = KeptlogClient.builder()
                        .urls(url)
                        .password(Client.USERNAME, Client.PASSWORD)
                        .build();
                KeptlogClient withToken = KeptlogClient.builder()
                        .urls(url)
                        .token(kept.token)
                        .retryTimeout(PATIENCE)
                        .build()) {
            withToken.newWorker("shop", "payments", "billing").concurrency(2).start(this::bill);
            Future<List<String>> payer = threads.submit(() -> pay(withPassword));
            Future<?> reader = threads.submit(() -> read(withToken));
            Future<?> jobs = threads.submit(() -> sendJobs(withPassword));
            script.goOn();

            script.awaitPause();
            awaitWork();
            noteFinished();
            longestPauseNanos.set(0);
            script.goOn();

            script.awaitPause();
            awaitWork();
            paying = false;
            List<String> paid = payer.get();
            script.await(
                    "all payments are read and billed",
                    () -> read.size() >= paid.size() && billed.size() >= paid.size());
            reading = false;
            reader.get();
            assertThat(client.get("/cluster/partitions").status()).isEqualTo(200);
            requireEachOnce(withToken, paid);
            require(kept);
            requireAShortPause();
            noteFinished();
            script.goOn();

            script.awaitPause();
            awaitWork();
            running = false;
            jobs.get();
            List<String> stored = client.readAll(Client.topic("shop", "jobs"), 0);
            assertThat(stored).containsAll(archived).doesNotHaveDuplicates();
            script.await("every job is done", () -> done().containsAll(stored));
            requireEachOnce(withToken, paid);
            require(kept);
            client.get("/recovery").expect(200).has("/0/found", "earlier_moment");
            script.goOn();
        }
    }

    private void bill(Event payment) {
        if (payment.offset() <= finished.getOrDefault(payment.partition(), -1L)) {
            billedAgain.add(describe(payment));
        }
        billed.add(payment.text());
    }

    private void noteFinished() {
        script.await("the group has finished payments in each partition", () -> {
            client.get(Client.topic("shop", "payments") + "/consumer-groups/billing")
                    .at("/partitions")
                    .valueStream()
                    .filter(partition -> partition.hasNonNull("stored_offset"))
                    .forEach(partition -> finished.put(
                            partition.path("partition_id").asInt(),
                            partition.path("stored_offset").asLong()));
            return finished.size() == 3;
        });
    }

    /** What was made on the node, and must work in each cluster. */
    private record Kept(String token, String inbox, long keyedOffset, SqsClient sqs) {}

    private Kept prepare() {
        client.createTopic("shop", "payments", 3, "replicated", "segment_size", "1 MiB");
        client.createTopic("shop", "jobs", 1, "replicated");
        client.createTopic("shop", "notes", 1, "persisted", "idempotency_window", "3 days");
        client.post(
                        Client.topic("shop", "jobs") + "/consumer-groups",
                        "{'name': 'workers', 'options': {'lease': '3s'}}")
                .expect(200, 201);
        client.post(Client.topic("shop", "notes") + "/consumer-groups", "{'name': 'later'}")
                .expect(200, 201);
        String notes = Client.topic("shop", "notes");
        client.send("POST", notes + "/events?deliver_after=24h", "parked", "Content-Type", "text/plain")
                .expect(201);
        long keyedOffset = sendOnce();
        client.put(notes + "/schedules/leap", "{'cron': '0 0 29 2 *', 'payload': 'leap'}")
                .expect(200);
        var claim = client.send("POST", notes + "/consumer-groups/later/claims?wait=30s", "")
                .expect(200);
        assertThat(claim.text()).contains("once").doesNotContain("parked");
        if (GIGABYTES > 0) {
            fill();
        }
        SqsClient sqs = SqsClient.of(url, client, "shop");
        sqs.create("mail", "'VisibilityTimeout': '0'").expect(200);
        sqs.send("mail", "letter");
        return new Kept(
                client.post("/personal-access-tokens", "{'name': 'mover', 'expiry': 0}")
                        .expect(200, 201)
                        .at("/token")
                        .asString(),
                client.post(notes + "/inboxes", "{'name': 'hook'}")
                        .expect(200, 201)
                        .at("/path")
                        .asString(),
                keyedOffset,
                sqs);
    }

    private long sendOnce() {
        return client.send(
                        "POST",
                        Client.topic("shop", "notes") + "/events",
                        "once",
                        "Content-Type",
                        "text/plain",
                        "Idempotency-Key",
                        "k1")
                .expect(200, 201)
                .number("/confirmations/0/base_offset");
    }

    /** Partitions still move between the new nodes, and these calls do not retry by themselves. */
    private void require(Kept kept) {
        Awaitility.await().atMost(PATIENCE).pollInterval(Duration.ofSeconds(1)).untilAsserted(() -> requireNow(kept));
    }

    private void requireNow(Kept kept) {
        assertThat(SqsClient.bodies(kept.sqs.receive("mail", ""))).containsExactly("letter");
        assertThat(sendOnce()).isEqualTo(kept.keyedOffset);
        client.get(Client.topic("shop", "notes") + "/schedules/leap")
                .has("/payload", "leap")
                .has("/missed", 0);
        client.as(null)
                .send("POST", kept.inbox, "called", "Content-Type", "text/plain")
                .expect(200, 201, 202);
        assertThat(client.get(Client.topic("shop", "notes") + "/consumer-groups/later/jobs?state=scheduled")
                        .expect(200)
                        .text())
                .contains("parked");
    }

    private void fill() {
        client.createTopic("shop", "bulk", 1, "replicated");
        byte[] megabyte = Loops.messages(1000, 1000);
        for (int i = 0; i < GIGABYTES * 1000; i++) {
            client.send("POST", BULK + "/messages", megabyte, "Content-Type", Client.JSON)
                    .expect(201);
        }
        script.await(
                "the archive has everything",
                () -> client.send("POST", BULK + "/partitions/0/flush", "", "Keptlog-Durability", "archived")
                                .status()
                        == 200);
    }

    private void requireAShortPause() {
        Duration pause = Duration.ofNanos(longestPauseNanos.get());
        System.out.println("With " + GIGABYTES + " GB, writes paused for " + pause.toMillis() + " ms.");
        if (GIGABYTES > 0) {
            assertThat(pause).isLessThan(Duration.ofMinutes(1));
            assertThat(client.get(BULK).number("/messages_count")).isEqualTo(GIGABYTES * 1_000_000L);
            assertThat(client.tryPoll(BULK, 0, GIGABYTES * 500_000L, 10)
                            .expect(200)
                            .number("/count"))
                    .isEqualTo(10);
            client.delete(BULK).expect(204);
        }
    }

    /** Returns the payments. Each must get its receipt. */
    private List<String> pay(KeptlogClient with) {
        List<String> paid = new ArrayList<>();
        List<CompletableFuture<?>> receipts = new ArrayList<>();
        try (Producer producer = with.newProducer().deliveryTimeout(PATIENCE).build()) {
            while (paying) {
                String payment = "payment " + paid.size();
                receipts.add(producer.send(
                                "shop", "payments", Message.text(payment).withKey("c" + paid.size() % 16))
                        .thenRun(this::noteReceipt));
                paid.add(payment);
                Await.pause(20);
            }
        }
        receipts.forEach(CompletableFuture::join);
        return paid;
    }

    private void noteReceipt() {
        long now = System.nanoTime();
        long before = lastReceiptNanos.getAndSet(now);
        longestPauseNanos.accumulateAndGet(before == 0 ? 0 : now - before, Math::max);
    }

    private static String describe(Event event) {
        return event.text() + "|" + event.partition() + " " + event.offset() + " " + event.id() + " " + event.time();
    }

    private void read(KeptlogClient with) {
        Reader reader = with.newReader("shop", "payments").build();
        while (reading) {
            Reader.Page page = reader.poll(Duration.ofSeconds(1));
            page.events().forEach(event -> read.add(describe(event)));
            gaps.addAll(page.gaps());
        }
    }

    private void requireEachOnce(KeptlogClient with, List<String> paid) {
        assertThat(gaps).isEmpty();
        assertThat(read.stream()
                        .map(event -> event.split("\\|", -1)[0])
                        .sorted()
                        .toList())
                .isEqualTo(paid.stream().sorted().toList());
        List<String> stored = new ArrayList<>();
        Reader reader = with.newReader("shop", "payments").build();
        List<Event> page;
        do {
            page = reader.poll(stored.size() < read.size() ? Duration.ofSeconds(30) : Duration.ZERO)
                    .events();
            page.forEach(event -> stored.add(describe(event)));
        } while (!page.isEmpty());
        assertThat(stored.stream().sorted().toList())
                .isEqualTo(read.stream().sorted().toList());
        script.await("every payment is billed", () -> Set.copyOf(billed).equals(Set.copyOf(paid)));
        // Claims that were under way may come again, and a busy machine has many of them.
        assertThat(billedAgain).isEmpty();
    }

    /** One after the other. A job without a receipt is not repeated. */
    private void sendJobs(KeptlogClient with) {
        try (Producer producer = with.newProducer()
                .durability(Durability.ARCHIVED)
                .deliveryTimeout(PATIENCE)
                .build()) {
            for (int i = 0; running; i++) {
                String job = "job-" + i;
                producer.send("shop", "jobs", Message.text(job))
                        .handle((receipt, failure) -> failure == null && archived.add(job))
                        .join();
            }
        }
    }

    private List<String> done() throws IOException {
        Path done = directory.resolve("done");
        return Files.exists(done) ? Files.readAllLines(done) : List.of();
    }

    /** Until the present server has archived jobs, and {@code keptlog work} has done them. */
    private void awaitWork() {
        int before = archived.size();
        script.await("jobs are archived", () -> archived.size() >= before + 2);
        List<String> sent = List.copyOf(archived);
        script.await("the worker does them", () -> done().containsAll(sent));
    }
}
