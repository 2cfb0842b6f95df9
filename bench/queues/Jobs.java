// SPDX-License-Identifier: Apache-2.0

import com.rabbitmq.client.Address;
import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.ConnectionFactory;
import com.rabbitmq.client.MessageProperties;
import io.keptlog.client.KeptlogClient;
import io.keptlog.client.KeptlogException;
import io.keptlog.client.Message;
import io.keptlog.client.WorkerListener;
import io.nats.client.JetStreamOptions;
import io.nats.client.Nats;
import io.nats.client.api.AckPolicy;
import io.nats.client.api.ConsumerConfiguration;
import io.nats.client.api.StorageType;
import io.nats.client.api.StreamConfiguration;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Base64;
import java.util.Collections;
import java.util.Locale;
import java.util.Map;
import java.util.Queue;
import java.util.Random;
import java.util.Scanner;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.Executors;
import java.util.concurrent.Semaphore;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.LongAdder;
import java.util.concurrent.locks.LockSupport;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

/**
 * The load of bench/queues.py: whole jobs of 1 KB. A sender waits until its job is synced, and a worker gets the job and
 * acknowledges it. The arguments are the side and its addresses.
 *
 * <p>Each line of the input asks for a round: {@code QUEUES THREADS SECONDS JOBS_A_SECOND}, where a rate of 0 means as
 * many as possible. The answer is the jobs, the seconds, the median, p99 and longest time to the handler in milliseconds,
 * and the outages that workers have reported. The line {@code quiet QUEUES} creates that many queues with one job and no
 * worker, and its answer is the seconds. With {@code -Dresult.bytes=N}, Keptlog's workers store a result of that size for each job.
 */
public class Jobs {
    /** So many jobs may wait for a worker. */
    private static final int AHEAD = 5000;

    private static final Semaphore ROOM = new Semaphore(AHEAD);
    private static final LongAdder DONE = new LongAdder();
    private static final Queue<Long> DELAYS = new ConcurrentLinkedQueue<>();
    private static final LongAdder OUTAGES = new LongAdder();
    private static final byte[] JOB = new byte[1024];
    private static final int RESULT_BYTES = Integer.getInteger("result.bytes", 0);

    private interface Creator {
        void create(String queue, boolean withWorker) throws Exception;
    }

    private interface Sender {
        void send(String queue, byte[] job) throws Exception;
    }

    private record Side(Creator creator, Sender sender) {}

    private static Side keptlog(String[] addresses) {
        var client = KeptlogClient.builder()
                .urls(Arrays.stream(addresses).map(each -> "http://" + each).toArray(String[]::new))
                .password("root", "root-pass-1")
                .build();
        client.admin().createStream("s");
        var producer = client.newProducer().build();
        var listener = new WorkerListener() {
            @Override
            public void onOutage(KeptlogException why) {
                OUTAGES.increment();
                System.err.println("A worker reports an outage: " + why.getMessage());
            }
        };
        var synced = Map.of("durability", "persisted", "consumer_offset_durability", "persisted");
        return new Side(
                (queue, withWorker) -> {
                    client.admin().createTopic("s", queue, 1, synced);
                    if (!withWorker) {
                        client.admin().createGroup("s", queue, "g", Map.of());
                        return;
                    }
                    if (RESULT_BYTES > 0) {
                        client.admin().createGroup("s", queue, "g", Map.of());
                        Thread.startVirtualThread(new ResultWorker(addresses, queue));
                        return;
                    }
                    client.newWorker("s", queue, "g").concurrency(4).listener(listener).start(event -> handle(event.payload()));
                },
                (queue, job) -> producer.send("s", queue, Message.of(job)).join());
    }

    /** Works on one queue over plain HTTP, because the Java client stores no results. */
    private static final class ResultWorker implements Runnable {
        private static final HttpClient HTTP =
                HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();
        private static final JsonMapper JSON = new JsonMapper();
        private static final String LOGIN =
                "Basic " + Base64.getEncoder().encodeToString("root:root-pass-1".getBytes(StandardCharsets.UTF_8));
        private static final String RESULT = "r".repeat(RESULT_BYTES);

        private final String[] addresses;
        private final String claims;
        private int node;

        ResultWorker(String[] addresses, String queue) {
            this.addresses = addresses;
            this.claims = "/streams/s/topics/" + queue + "/consumer-groups/g/claims";
            this.node = Math.floorMod(queue.hashCode(), addresses.length);
        }

        @Override
        public void run() {
            try {
                while (true) {
                    workOnOneClaim();
                }
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
            }
        }

        private void workOnOneClaim() throws InterruptedException {
            // If the reply to a claim is lost with a node, its jobs wait for the lease. A long one would hide the take-over.
            JsonNode claim = JSON.readTree(post("?wait=20s&lease=3s&max_messages=25&payload=base64", ""));
            var results = new ArrayList<Map<String, Object>>();
            for (JsonNode job : claim.path("events")) {
                handle(Base64.getDecoder().decode(job.path("base64").asString()));
                results.add(Map.of("offset", job.path("offset").asLong(), "result", RESULT));
            }
            if (!results.isEmpty()) {
                post("/" + claim.path("claim_id").asString() + "/ack", JSON.writeValueAsString(Map.of("results", results)));
            }
        }

        /** Repeats the request at the next node for as long as it fails for a passing reason. */
        private String post(String rest, String body) throws InterruptedException {
            while (true) {
                var request = HttpRequest.newBuilder(URI.create("http://" + addresses[node] + claims + rest))
                        .headers("Authorization", LOGIN, "Content-Type", "application/json")
                        .timeout(Duration.ofSeconds(30))
                        .POST(HttpRequest.BodyPublishers.ofString(body));
                try {
                    var reply = HTTP.send(request.build(), HttpResponse.BodyHandlers.ofString());
                    if (reply.statusCode() < 300) {
                        return reply.body();
                    }
                    if (reply.statusCode() < 500 && reply.statusCode() != 429) {
                        throw new IllegalStateException("A worker's request was refused: " + reply.body());
                    }
                } catch (IOException e) {
                    System.err.println("A worker goes to the next node: " + e);
                }
                node = (node + 1) % addresses.length;
                Thread.sleep(100);
            }
        }
    }

    /** All senders share a channel with asynchronous confirms, so that RabbitMQ can batch as Keptlog's producer does. */
    private static Side rabbitmq(String address) throws Exception {
        var factory = new ConnectionFactory();
        Connection working = factory.newConnection(Address.parseAddresses(address));
        Channel sending = factory.newConnection(Address.parseAddresses(address)).createChannel();
        var waiting = new ConcurrentSkipListMap<Long, CompletableFuture<Void>>();
        sending.confirmSelect();
        sending.addConfirmListener(
                (tag, all) -> {
                    var confirmed = waiting.subMap(all ? 0 : tag, true, tag, true);
                    confirmed.values().forEach(each -> each.complete(null));
                    confirmed.clear();
                },
                (tag, all) -> waiting.get(tag).completeExceptionally(new IllegalStateException("A job was refused.")));
        return new Side(
                (queue, withWorker) -> {
 Channel channel = working.createChannel();
                    channel.queueDeclare(queue, true, false, false, Map.of("x-queue-type", "quorum"));
                    if (!withWorker) {
 channel.close();
 return;
 }
 channel.basicQos(300);
                    channel.basicConsume(
                            queue,
                            false,
                            (tag, job) -> {
                                handle(job.getBody());
                                channel.basicAck(job.getEnvelope().getDeliveryTag(), false);
                            },
                            tag -> System.err.println("RabbitMQ has cancelled the worker of " + queue));
                },
                (queue, job) -> {
                    var confirmed = new CompletableFuture<Void>();
                    synchronized (waiting) {
                        waiting.put(sending.getNextPublishSeqNo(), confirmed);
                        sending.basicPublish("", queue, MessageProperties.MINIMAL_PERSISTENT_BASIC, job);
                    }
                    confirmed.get(60, TimeUnit.SECONDS);
                });
    }

    private static Side nats(String address) throws Exception {
        var working = Nats.connect("nats://" + address);
        var patient = JetStreamOptions.builder().requestTimeout(Duration.ofSeconds(30));
        var sending = Nats.connect("nats://" + address).jetStream(patient.build());
        return new Side(
                (queue, withWorker) -> {
 var stream = StreamConfiguration.builder().name(queue).subjects(queue);
                    working.jetStreamManagement()
                            .addStream(stream.replicas(3).storageType(StorageType.File).build());
                    var consumer = ConsumerConfiguration.builder().durable("g").ackPolicy(AckPolicy.Explicit);
                    var created = working.getStreamContext(queue).createOrUpdateConsumer(consumer.build());
 if (withWorker) { created.consume(job -> { handle(job.getData()); job.ack(); }); }
                },
                sending::publish);
    }

    private static void handle(byte[] job) {
        long due = ByteBuffer.wrap(job).getLong();
        if (due != 0) {
            DELAYS.add(System.nanoTime() - due);
        }
        DONE.increment();
        ROOM.release();
    }

    /** Ends when all jobs are done. At a given rate, a job's delay counts from when it should have been sent. */
    private static void round(Sender sender, int queues, int threads, int seconds, int rate) throws Exception {
        long pause = rate == 0 ? 0 : threads * 1_000_000_000L / rate;
        long start = System.nanoTime();
        DELAYS.clear();
        Callable<Void> loop = () -> {
            var random = ThreadLocalRandom.current();
            long due = start + random.nextLong(pause + 1);
            for (; System.nanoTime() - start < seconds * 1e9; due += pause) {
                while (System.nanoTime() < due) {
                    LockSupport.parkNanos(due - System.nanoTime());
                }
                awaitRoom(1);
                var job = ByteBuffer.wrap(JOB.clone()).putLong(rate == 0 ? 0 : due);
                sender.send("q" + random.nextInt(queues), job.array());
            }
            return null;
        };
        try (var pool = Executors.newCachedThreadPool()) {
            for (var each : pool.invokeAll(Collections.nCopies(threads, loop))) {
                each.get();
            }
        }
        awaitRoom(AHEAD);
        ROOM.release(AHEAD);
        double took = (System.nanoTime() - start) / 1e9;
        System.out.printf(Locale.ROOT, "%d %f %f %f %f %d%n", DONE.sumThenReset(), took, delay(50), delay(99), delay(100), OUTAGES.sumThenReset());
    }

    private static void createQuiet(Side side, int queues) throws Exception {
        long start = System.nanoTime();
        for (int number = 0; number < queues; number++) {
            side.creator().create("quiet" + number, false);
            side.sender().send("quiet" + number, JOB);
        }
        System.out.printf(Locale.ROOT, "%f%n", (System.nanoTime() - start) / 1e9);
    }

    private static void awaitRoom(int jobs) throws InterruptedException {
        if (!ROOM.tryAcquire(jobs, 60, TimeUnit.SECONDS)) {
            throw new IllegalStateException("The jobs have not reached their workers.");
        }
    }

    private static double delay(int percentile) {
        long[] sorted = DELAYS.stream().mapToLong(each -> each).sorted().toArray();
        return sorted.length == 0 ? 0 : sorted[Math.min(sorted.length - 1, sorted.length * percentile / 100)] / 1e6;
    }

    public static void main(String[] arguments) throws Exception {
        // The clients' threads would keep the process alive.
        Thread.currentThread().setUncaughtExceptionHandler((thread, failure) -> {
            failure.printStackTrace();
            Runtime.getRuntime().halt(1);
        });
        new Random(42).nextBytes(JOB);
        String[] addresses = arguments[1].split(",");
        Side side =
                switch (arguments[0]) {
                    case "rabbitmq" -> rabbitmq(addresses[0]);
                    case "nats" -> nats(addresses[0]);
                    default -> keptlog(addresses);
                };
        var input = new Scanner(System.in, StandardCharsets.UTF_8);
        int created = 0;
        while (input.hasNext()) {
            if (input.hasNext("quiet")) {
 input.next();
 createQuiet(side, input.nextInt());
 continue;
 }
 int queues = input.nextInt();
            while (created < queues) {
                side.creator().create("q" + created++, true);
            }
            round(side.sender(), queues, input.nextInt(), input.nextInt(), input.nextInt());
        }
        Runtime.getRuntime().halt(0);
    }
}
