// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.bench;

import io.keptlog.cli.client.ServerClient;
import io.keptlog.client.internal.Answer;
import io.keptlog.client.internal.Body;
import io.keptlog.client.internal.ServerRefused;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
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
        Answer _ = client.send(
                "POST", topic + "/messages?ack=" + ack, Body.of(body), Map.of("Content-Type", "application/json"));
    }

    private Answer poll(int partition, long offset, int count) throws IOException, InterruptedException {
        String query = "?partition_id=" + partition + "&kind=offset&value=" + offset + "&count=" + count;
        return client.send("GET", topic + "/messages" + query, Body.NONE, Map.of());
    }

    /** Sends the requests of one connection. */
    private void send(int connection, Pace pace) throws InterruptedException {
        int partition = connection % plan.partitions();
        byte[] same = Message.body(partition, plan.batch(), plan.payloadBytes(), 0);
        int round = 0;
        for (long due = pace.await(); due != Pace.OVER; due = pace.await()) {
            try {
                switch (plan.workload()) {
                    case PRODUCE -> produce(plan.ack(), same);
                    case POLL -> {
                        long offset = (long) (round++ % FILLED_BATCHES) * plan.batch();
                        Answer _ = poll(partition, offset, plan.batch());
                    }
                    case END_TO_END ->
                        produce(plan.ack(), Message.body(partition, plan.batch(), plan.payloadBytes(), due));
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
}
