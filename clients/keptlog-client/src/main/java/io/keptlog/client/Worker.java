// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import io.keptlog.client.internal.Answer;
import io.keptlog.client.internal.Backoff;
import io.keptlog.client.internal.Request;
import io.keptlog.client.internal.ServerRefused;
import java.io.IOException;
import java.lang.System.Logger.Level;
import java.net.HttpURLConnection;
import java.time.Duration;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.SynchronousQueue;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/**
 * Handles the events of a topic together with the other workers of its group, in any number of processes. Each of its threads claims events,
 * calls the handler, and acknowledges or releases them; leases are extended meanwhile. The group's {@code order} decides what may run in
 * parallel: by default, everything but the events of one key. A group that does not exist at the start is created.
 * <p>An event whose lease has run out may have killed its last worker, so it runs alone: the other threads wait until it is done.
 * <p>A worker outlasts restarts and failovers. Its threads keep the JVM alive until it is closed. Thread-safe.
 */
public final class Worker implements AutoCloseable {
    /** A shutdown lets a waiting claim end, because cancelling it could lose a reply and delay its events by a lease. */
    private static final Duration CLAIM_WAIT = Duration.ofSeconds(1);
    /** For the calls that give events back after the shutdown timeout. */
    private static final Duration GRACE = Duration.ofSeconds(5);

    private static final int BATCH_EVENTS = 100;

    private final Connection connection;
    private final String groupPath;
    private final Request claimRequest;
    private final Request createGroup;
    private final BatchHandler handler;
    private final boolean inBatches;
    private final WorkerListener listener;
    private final Duration handlerTimeout;
    private final Duration shutdownTimeout;
    private final NamedThreads threads;
    private final ExecutorService pool;
    private final ScheduledThreadPoolExecutor timer;
    private final ThreadPoolExecutor extensions;
    private final Turns turns = new Turns();
    private final AtomicInteger running;
    private final Connection.Part part = new Connection.Part(true, this::stop, this::close);
    private final Set<Lease> leases = ConcurrentHashMap.newKeySet();
    private final CountDownLatch stopping = new CountDownLatch(1);
    private final CompletableFuture<Void> termination = new CompletableFuture<>();
    private final Outage outage;
    private final AtomicReference<@Nullable Throwable> fatal = new AtomicReference<>();
    private volatile boolean groupExisted;

    private Worker(Builder settings, BatchHandler handler, boolean inBatches) {
        this.handler = handler;
        this.inBatches = inBatches;
        connection = settings.connection;
        groupPath = settings.groupPath;
        listener = settings.listener;
        outage = new Outage(listener, this::stopForDefect);
        handlerTimeout = settings.handlerTimeout;
        shutdownTimeout = settings.shutdownTimeout;
        int maxMessages = Objects.requireNonNullElse(settings.maxMessages, inBatches ? BATCH_EVENTS : 1);
        String query = "?payload=base64&max_messages=" + maxMessages + "&wait=" + CLAIM_WAIT.toMillis() + "ms"
                + settings.lease + settings.partition;
        claimRequest = Request.of(
                "POST",
                groupPath + "/claims" + query,
                connection.requestTimeout().plus(CLAIM_WAIT));
        createGroup = Request.json(
                "POST",
                settings.topicPath + "/consumer-groups",
                settings.groupOptions.isEmpty()
                        ? Map.of("name", settings.group)
                        : Map.of("name", settings.group, "options", settings.groupOptions),
                connection.requestTimeout());
        threads = settings.threadFactory == null
                ? new NamedThreads("keptlog-worker-" + settings.group, false)
                : new NamedThreads(settings.threadFactory);
        pool = Executors.newFixedThreadPool(settings.concurrency, threads);
        running = new AtomicInteger(settings.concurrency);
        // No daemon: it keeps the JVM alive, which virtual threads do not.
        timer = new ScheduledThreadPoolExecutor(
                1, new NamedThreads("keptlog-timer-" + settings.group, false), new ThreadPoolExecutor.DiscardPolicy());
        // A lease has one extension under way at most. Busy handlers could keep virtual threads from running.
        extensions = new ThreadPoolExecutor(
                0,
                Integer.MAX_VALUE,
                1,
                TimeUnit.MINUTES,
                new SynchronousQueue<>(),
                new NamedThreads("keptlog-lease-" + settings.group, true),
                new ThreadPoolExecutor.DiscardPolicy());
        timer.setRemoveOnCancelPolicy(true);
    }

    /** Whether the server will refuse the same request again, however long the worker waits. */
    static boolean isFinal(IOException failure) {
        return failure instanceof ServerRefused refused
                && refused.status() < HttpURLConnection.HTTP_INTERNAL_ERROR
                && !refused.isTransient()
                // A proxy may answer 404 while it has no server.
                && !refused.code().isEmpty();
    }

    private void run() {
        try {
            var backoff = new Backoff();
            while (turns.begin()) {
                long pauseMillis;
                try {
                    pauseMillis = claimAndHandle(backoff);
                } finally {
                    turns.end();
                }
                var unused = stopping.await(pauseMillis, TimeUnit.MILLISECONDS);
            }
        } catch (InterruptedException shutDown) {
            Thread.currentThread().interrupt();
        } catch (RuntimeException | Error e) {
            stopForDefect(e);
        } finally {
            turns.share();
            if (running.decrementAndGet() == 0) {
                terminate();
            }
        }
    }

    /** Returns the pause before the next claim. */
    private long claimAndHandle(Backoff backoff) throws InterruptedException {
        long startNanos = System.nanoTime();
        Claim claim;
        try {
            claim = claim();
        } catch (IOException e) {
            turns.share();
            if (isFinal(e)) {
                stopFor(KeptlogException.of(e));
            } else {
                outage.failed(e);
            }
            return backoff.nextMillis(e);
        }
        outage.succeeded();
        backoff.reset();
        claim.gaps.forEach(listener::onGap);
        if (claim.events.isEmpty()) {
            turns.share();
            listener.onIdle();
            // A server that shuts down answers at once.
            return System.nanoTime() - startNanos < CLAIM_WAIT.toNanos() / 2 ? backoff.nextMillis(null) : 0;
        }
        try (var lease =
                new Lease(connection, timer, extensions, outage, turns::abandon, claim.path, claim.leaseMillis)) {
            leases.add(lease);
            try {
                lease.start();
                handle(claim, lease);
            } finally {
                leases.remove(lease);
            }
        }
        return 0;
    }

    private Claim claim() throws IOException, InterruptedException {
        // A group that is deleted later stays deleted: a new one would handle the whole topic again.
        boolean mayCreate = !groupExisted;
        Answer answer;
        try {
            answer = connection.send(claimRequest);
        } catch (ServerRefused e) {
            if (!mayCreate
                    || !e.code().startsWith("consumer_group_")
                    || e.status() != HttpURLConnection.HTTP_NOT_FOUND) {
                throw e;
            }
            Admin.createIfAbsent(connection, createGroup);
            answer = connection.send(claimRequest);
        }
        groupExisted = true;
        return new Claim(connection, groupPath, answer.json(), listener);
    }

    private void handle(Claim claim, Lease lease) throws InterruptedException {
        var delivery = new Delivery(claim, lease, inBatches);
        if (turns.beginHandling(claim.followsExpiredLease)) {
            try {
                delivery.handle(handler, handlerTimeout, turns::mayStart);
            } finally {
                turns.endHandling();
            }
        }
        delivery.settle(listener);
    }

    private void stopForDefect(Throwable defect) {
        stopFor(new KeptlogException("client_error", 0, defect.toString(), defect));
    }

    private void stopFor(KeptlogException why) {
        stop();
        if (fatal.compareAndSet(null, why)) {
            listener.onFatal(why);
        }
    }

    private void terminate() {
        timer.shutdownNow();
        extensions.shutdownNow();
        connection.closed(part);
        Throwable failure = fatal.get();
        if (failure == null) {
            termination.complete(null);
        } else {
            termination.completeExceptionally(failure);
        }
    }

    /** False once the worker was stopped, or has stopped because the server refuses it. */
    public boolean isRunning() {
        return stopping.getCount() > 0;
    }

    /** Completes when the worker has ended; with a {@link KeptlogException} if the server has refused it for good. */
    public CompletableFuture<Void> termination() {
        return termination.copy();
    }

    /** Starts no more handlers, and returns at once. Running handlers finish; events that were claimed but not started are given back. */
    public void stop() {
        stopping.countDown();
        turns.stop();
    }

    /**
     * Starts no more handlers until {@link #resume}, and returns at once. Running handlers finish; events that were claimed but not started are
     * given back. The other workers of the group go on.
     */
    public void pause() {
        turns.setPaused(true);
    }

    /** Ends a {@link #pause}. It does not resume a group that is paused on the server; see {@link GroupInfo#isPaused}. */
    public void resume() {
        turns.setPaused(false);
    }

    /** True between {@link #pause} and {@link #resume}. */
    public boolean isPaused() {
        return turns.isPaused();
    }

    /**
     * Stops, and waits for the running handlers. After {@link Builder#shutdownTimeout} it interrupts them and gives their events back, which
     * may take 5 s more. Called by a handler, it only stops.
     */
    @Override
    public void close() {
        stop();
        if (threads.isCurrent()) {
            return;
        }
        try {
            if (!pool.awaitTermination(shutdownTimeout.toNanos(), TimeUnit.NANOSECONDS)) {
                cancelHandlers();
                if (!pool.awaitTermination(GRACE.toNanos(), TimeUnit.NANOSECONDS)) {
                    Connection.LOG.log(
                            Level.WARNING,
                            "A worker did not end in time. Its events come again when their leases end: path="
                                    + groupPath);
                }
            }
        } catch (InterruptedException e) {
            cancelHandlers();
            Thread.currentThread().interrupt();
        } finally {
            pool.shutdownNow();
            terminate();
        }
    }

    private void cancelHandlers() {
        leases.forEach(lease -> lease.end(Lease.State.CANCELLED));
    }

    /** The settings of a worker. */
    public static final class Builder {
        private final Connection connection;
        private final String topicPath;
        private final String groupPath;
        private final String group;
        private int concurrency = 1;
        private @Nullable Integer maxMessages;
        private @Nullable ThreadFactory threadFactory;
        private String lease = "";
        private String partition = "";
        private Map<String, String> groupOptions = Map.of();
        private Duration handlerTimeout = Duration.ofHours(1);
        private Duration shutdownTimeout = Duration.ofSeconds(30);
        private WorkerListener listener = new WorkerListener() {};

        Builder(Connection connection, String stream, String topic, String group) {
            this.connection = connection;
            this.topicPath = Connection.topicPath(stream, topic);
            this.groupPath = Connection.groupPath(stream, topic, group);
            this.group = group;
        }

        /** How many handlers run at once, up to 1,000. It may be more than the topic has partitions. The default is 1. */
        public Builder concurrency(int threads) {
            concurrency = Require.between(threads, 1, 1_000, "concurrency");
            return this;
        }

        /**
         * How many events a thread claims at once, up to 1,000. It handles them in turn and acknowledges them together: more are faster, and
         * more come again after a crash. The default is 1, and 100 for {@link #startBatch}.
         */
        public Builder maxMessages(int events) {
            maxMessages = Require.between(events, 1, 1_000, "maxMessages");
            return this;
        }

        /** How soon others get the events of this worker if it dies, from 1 s to 1 h. The default is the group's {@code lease}. */
        public Builder lease(Duration lease) {
            Require.that(
                    lease.compareTo(Duration.ofSeconds(1)) >= 0 && lease.compareTo(Duration.ofHours(1)) <= 0,
                    "lease must be from 1 s to 1 h, not " + lease + ".");
            this.lease = "&lease=" + lease.toMillis() + "ms";
            return this;
        }

        /** Options such as {@code start}, in case the worker has to create its group. That then needs {@code manage_topic}. */
        public Builder groupOptions(Map<String, String> options) {
            groupOptions = Map.copyOf(options);
            return this;
        }

        /** Claims only from this partition. */
        public Builder partition(int partition) {
            this.partition = "&partition_id=" + Require.between(partition, 0, Integer.MAX_VALUE, "partition");
            return this;
        }

        /** How long the handler may take for one call. Then it is interrupted, and its lease is no longer extended. The default is 1 h. */
        public Builder handlerTimeout(Duration timeout) {
            handlerTimeout = Require.positive(timeout, "handlerTimeout");
            return this;
        }

        /** How long {@link Worker#close} waits for running handlers. The default is 30 s. */
        public Builder shutdownTimeout(Duration timeout) {
            shutdownTimeout = Require.notNegative(timeout, "shutdownTimeout");
            return this;
        }

        /** Makes the threads that call the handler, such as {@code Thread.ofVirtual().factory()}. The worker keeps the JVM alive with any. */
        public Builder threadFactory(ThreadFactory factory) {
            threadFactory = Objects.requireNonNull(factory);
            return this;
        }

        /** A listener that throws stops the worker. */
        public Builder listener(WorkerListener listener) {
            this.listener = Objects.requireNonNull(listener);
            return this;
        }

        /** Starts the threads and returns at once, also if the server is away. */
        public Worker start(EventHandler handler) {
            Objects.requireNonNull(handler);
            return run(new Worker(this, events -> handler.handle(events.get(0)), false));
        }

        /** The same as {@link #start}, for a handler that gets all events of a claim at once. It does not wait for a batch to fill. */
        public Worker startBatch(BatchHandler handler) {
            return run(new Worker(this, Objects.requireNonNull(handler), true));
        }

        private Worker run(Worker worker) {
            connection.opened(worker.part);
            try {
                worker.timer.prestartCoreThread();
                for (int i = 0; i < concurrency; i++) {
                    worker.pool.execute(worker::run);
                }
                worker.pool.shutdown();
            } catch (RuntimeException | Error noThread) {
                worker.pool.shutdown();
                worker.close();
                throw noThread;
            }
            return worker;
        }
    }
}
