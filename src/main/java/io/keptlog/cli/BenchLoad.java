// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli;

import com.fasterxml.jackson.annotation.JsonProperty;
import io.keptlog.cli.BenchReport.Measurement;
import io.keptlog.cli.ServerClient.Answer;
import io.keptlog.cli.ServerClient.ServerRefused;
import java.io.IOException;
import java.net.http.HttpRequest.BodyPublishers;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Base64;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import org.HdrHistogram.ConcurrentHistogram;
import org.HdrHistogram.Histogram;
import tools.jackson.databind.JsonNode;

/** Runs one load against its own topic. Use it once; each connection has a thread. */
final class BenchLoad {
    private static final int PAUSE_AFTER_FAILURE_MILLIS = 10;
    private static final int FILLED_BATCHES = 20;
    /** How long readers wait for the last messages. */
    private static final long DRAIN_NANOS = TimeUnit.SECONDS.toNanos(10);

    private final ServerClient client;
    private final Plan plan;
    private final long count;
    private final Duration length;
    private final String topic;
    private final Tally tally = new Tally();
    private final AtomicLong sent = new AtomicLong();
    private final AtomicBoolean sending = new AtomicBoolean(true);

    /**
     * @param topic path of the topic, which must exist
     * @param count maximum number of requests; 0 = no limit
     * @param length zero = no limit
     */
    BenchLoad(ServerClient client, Plan plan, String topic, long count, Duration length) {
        this.client = client;
        this.plan = plan;
        this.count = count;
        this.length = length;
        this.topic = topic;
    }

    /** The results so far; can be read while the load runs. */
    Tally tally() {
        return tally;
    }

    /**
     * @throws IOException the topic cannot be filled; failures of single requests are only counted
     */
    Measurement run() throws IOException, InterruptedException {
        if (plan.workload() == Workload.POLL) {
            fill();
        }
        long begin = System.nanoTime();
        var pace = new Pace(begin, plan.rate(), count, length);
        ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor();
        try {
            List<Future<Void>> readers = new ArrayList<>();
            if (plan.workload() == Workload.END_TO_END) {
                for (int partition = 0; partition < plan.partitions(); partition++) {
                    int mine = partition;
                    readers.add(threads.submit(() -> {
                        read(mine);
                        return null;
                    }));
                }
            }
            List<Future<Void>> connections = new ArrayList<>();
            for (int i = 0; i < plan.connections(); i++) {
                int number = i;
                connections.add(threads.submit(() -> {
                    send(number, pace);
                    return null;
                }));
            }
            await(connections);
            sending.set(false);
            await(readers);
        } finally {
            threads.shutdownNow();
            threads.close();
        }
        return Measurement.of(plan, tally, System.nanoTime() - begin);
    }

    private static void await(List<Future<Void>> tasks) throws IOException, InterruptedException {
        for (Future<Void> task : tasks) {
            try {
                task.get();
            } catch (ExecutionException e) {
                throw e.getCause() instanceof IOException broken ? broken : new IOException(e.getCause());
            }
        }
    }

    private void fill() throws IOException, InterruptedException {
        for (int partition = 0; partition < plan.partitions(); partition++) {
            byte[] body = Message.body(partition, plan.batch(), plan.payloadBytes(), 0);
            for (int i = 0; i < FILLED_BATCHES; i++) {
                produce("replicated", body);
            }
        }
    }

    private void produce(String ack, byte[] body) throws IOException, InterruptedException {
        Answer unused = client.send(
                "POST",
                topic + "/messages?ack=" + ack,
                BodyPublishers.ofByteArray(body),
                Map.of("Content-Type", "application/json"));
    }

    private Answer poll(int partition, long offset, int count) throws IOException, InterruptedException {
        String query = "?partition_id=" + partition + "&kind=offset&value=" + offset + "&count=" + count;
        return client.send("GET", topic + "/messages" + query, BodyPublishers.noBody(), Map.of());
    }

    /** Sends the requests of one connection. */
    private void send(int connection, Pace pace) throws InterruptedException {
        int partition = connection % plan.partitions();
        byte[] same = Message.body(partition, plan.batch(), plan.payloadBytes(), 0);
        int turn = 0;
        for (long due = pace.await(); due != Pace.OVER; due = pace.await()) {
            try {
                switch (plan.workload()) {
                    case PRODUCE -> produce(plan.ack(), same);
                    case POLL -> {
                        long offset = (long) (turn++ % FILLED_BATCHES) * plan.batch();
                        Answer unused = poll(partition, offset, plan.batch());
                    }
                    case END_TO_END -> produce(
                            plan.ack(), Message.body(partition, plan.batch(), plan.payloadBytes(), due));
                }
                sent.addAndGet(plan.batch());
                if (plan.workload() != Workload.END_TO_END) {
                    tally.success(System.nanoTime() - due);
                }
            } catch (IOException e) {
                tally.failure(kind(e));
                TimeUnit.MILLISECONDS.sleep(PAUSE_AFTER_FAILURE_MILLIS);
            }
        }
    }

    /** The status, or what the JDK's client has thrown. */
    private static String kind(IOException e) {
        if (e instanceof ServerRefused refused) {
            return Integer.toString(refused.status());
        }
        Throwable cause = e.getCause() == null ? e : e.getCause();
        return cause.getClass().getSimpleName();
    }

    /** Reads one partition until the readers together have read every acknowledged message, or no more messages arrive. */
    private void read(int partition) throws IOException, InterruptedException {
        long offset = 0;
        long idleSince = System.nanoTime();
        while (sending.get() || (tally.successes() < sent.get() && System.nanoTime() - idleSince < DRAIN_NANOS)) {
            JsonNode messages =
                    poll(partition, offset, Math.max(plan.batch(), 100)).json().path("messages");
            long now = System.nanoTime();
            for (JsonNode message : messages) {
                tally.success(now - Message.stampNanos(message.path("payload").asString()));
                offset = message.path("header").path("offset").asLong() + 1;
            }
            if (messages.isEmpty()) {
                TimeUnit.MILLISECONDS.sleep(1);
            } else {
                idleSince = now;
            }
        }
    }

    /**
     * Settings that must be equal before two results can be compared.
     *
     * @param ack {@code replicated} waits for the durability of the topic, {@code none} does not wait
     * @param batch messages per request
     * @param payloadBytes size of each message
     * @param rate requests per second over all connections; 0 = each connection sends its next request after the response
     */
    record Plan(
            Workload workload,
            String durability,
            String ack,
            int connections,
            int batch,
            int payloadBytes,
            int partitions,
            double rate) {
        private static final int CONNECTIONS_MAX = 10_000;
        private static final int BATCH_MAX = 100_000;
        private static final int PAYLOAD_MAX_BYTES = 64_000_000;
        private static final int PARTITIONS_MAX = 1_000;

        /**
         * @throws IllegalArgumentException with a message for the user
         */
        Plan {
            between("--connections", connections, CONNECTIONS_MAX);
            between("--batch", batch, BATCH_MAX);
            between("--size", payloadBytes, PAYLOAD_MAX_BYTES);
            between("--partitions", partitions, PARTITIONS_MAX);
            if (!ack.equals("replicated") && !ack.equals("none")) {
                throw new IllegalArgumentException("--ack must be replicated or none");
            }
            if (!durability.equals("replicated") && !durability.equals("persisted")) {
                throw new IllegalArgumentException(
                        "--durability must be replicated, persisted, or both separated by a comma");
            }
            if (!(rate >= 0) || rate > 1e9) {
                throw new IllegalArgumentException("--rate must be between 0 and 1000000000");
            }
            if (workload == Workload.END_TO_END && payloadBytes < Message.STAMP_BYTES) {
                throw new IllegalArgumentException("--size must be at least " + Message.STAMP_BYTES
                        + " for end-to-end, because each message contains its send time");
            }
        }

        private static void between(String option, int value, int max) {
            if (value < 1 || value > max) {
                throw new IllegalArgumentException(option + " must be between 1 and " + max);
            }
        }
    }

    /**
     * Bodies of produce requests. One body is used for all requests, except for end-to-end: there each payload begins with the send time as
     * 8 bytes, big-endian, in nanoseconds of System.nanoTime().
     */
    static final class Message {
        static final int STAMP_BYTES = Long.BYTES;

        private static final long SEED = 42;

        private Message() {}

        /** JSON as Iggy defines it. All messages have the same random payload. */
        static byte[] body(int partition, int batch, int payloadBytes, long stampNanos) {
            byte[] payload = new byte[payloadBytes];
            new Random(SEED).nextBytes(payload);
            if (payloadBytes >= STAMP_BYTES) {
                ByteBuffer.wrap(payload).putLong(stampNanos);
            }
            String message = "{\"id\":0,\"payload\":\"" + Base64.getEncoder().encodeToString(payload) + "\"}";
            byte[] number = ByteBuffer.allocate(Integer.BYTES)
                    .order(ByteOrder.LITTLE_ENDIAN)
                    .putInt(partition)
                    .array();
            String body = "{\"partitioning\":{\"kind\":\"partition_id\",\"value\":\""
                    + Base64.getEncoder().encodeToString(number) + "\"},\"messages\":["
                    + String.join(",", Collections.nCopies(batch, message)) + "]}";
            return body.getBytes(StandardCharsets.US_ASCII);
        }

        /** The send time in a base64 payload. */
        static long stampNanos(String base64) {
            return ByteBuffer.wrap(Base64.getDecoder().decode(base64)).getLong();
        }
    }

    /** The part of a message's way that the latency includes. */
    enum Workload {
        /** From a request with a batch to its acknowledgement. */
        @JsonProperty("produce")
        PRODUCE,
        /** From a request to the batch that it returns. */
        @JsonProperty("poll")
        POLL,
        /** From sending a message on one connection to reading it on another. */
        @JsonProperty("end-to-end")
        END_TO_END;

        /** The name in options and reports. */
        @Override
        public String toString() {
            return name().toLowerCase(Locale.ROOT).replace('_', '-');
        }
    }

    /**
     * Schedules the requests. Without a rate each request is due at once. With a rate requests are due at even intervals, even when the server
     * stalls, so that latency includes the delay (no coordinated omission). Thread-safe. Times are those of {@link System#nanoTime}.
     */
    static final class Pace {
        /** No more requests. */
        static final long OVER = Long.MIN_VALUE;

        private static final double NANOS = 1e9;

        private final long beginNanos;
        private final long lengthNanos;
        private final double intervalNanos;
        private final long count;
        private final AtomicLong next = new AtomicLong();

        /**
         * @param perSecond 0 = no rate
         * @param count maximum number of requests; 0 = no limit
         * @param length zero = no limit
         */
        Pace(long beginNanos, double perSecond, long count, Duration length) {
            this.beginNanos = beginNanos;
            this.intervalNanos = perSecond > 0 ? NANOS / perSecond : 0;
            this.count = count;
            this.lengthNanos = length.isZero() ? Long.MAX_VALUE : length.toNanos();
        }

        /** Waits until a request is due. */
        long await() throws InterruptedException {
            long number = next.getAndIncrement();
            if (count > 0 && number >= count) {
                return OVER;
            }
            long elapsed = System.nanoTime() - beginNanos;
            if (intervalNanos == 0) {
                return elapsed >= lengthNanos ? OVER : beginNanos + elapsed;
            }
            long due = (long) (number * intervalNanos);
            if (due >= lengthNanos) {
                return OVER;
            }
            if (due > elapsed) {
                TimeUnit.NANOSECONDS.sleep(due - elapsed);
            }
            return beginNanos + due;
        }
    }

    /** Counts the results of requests. Thread-safe. */
    static final class Tally {
        private static final long LONGEST_NANOS = 600_000_000_000L;
        private static final int DIGITS = 3;

        private final Histogram latencies = new ConcurrentHistogram(LONGEST_NANOS, DIGITS);
        private final Map<String, Long> failures = new ConcurrentSkipListMap<>();

        void success(long nanos) {
            latencies.recordValue(Math.clamp(nanos, 1, LONGEST_NANOS));
        }

        /**
         * @param kind an HTTP status or the class of an exception, so that there are few different ones
         */
        void failure(String kind) {
            failures.merge(kind, 1L, Long::sum);
        }

        long successes() {
            return latencies.getTotalCount();
        }

        /** Counts by kind. */
        Map<String, Long> failures() {
            return new TreeMap<>(failures);
        }

        long micros(double percentile) {
            return latencies.getValueAtPercentile(percentile) / 1_000;
        }

        long maxMicros() {
            return latencies.getMaxValue() / 1_000;
        }
    }
}
