// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import io.keptlog.client.internal.Request;
import io.keptlog.client.internal.TaskRules;
import java.time.Duration;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Function;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Handles the events of a topic together with the other workers of its group, in any number of processes. It claims an event for each free
 * thread, extends the leases while the handler runs, and reports how the events have ended. The group's {@code order} decides what may run in
 * parallel: by default, everything but the events of one key. A group that does not exist at the start is created.
 * <p>While events take only a few milliseconds, the worker claims several at once and its threads share them. It gives back those that it has not
 * started after 100 ms, and a crash does not count as their delivery. {@link Builder#maxMessages} turns this off.
 * <p>An event whose lease has run out may have killed its last worker, so it runs alone before it would become a dead letter, or if it keeps
 * coming back. A busy worker leaves it to an idle one first.
 * <p>A worker outlasts restarts and failovers, and once it has run, an issuer's expired token, and a minute of refused credentials or missing permissions.
 * Its threads keep the JVM alive until it is closed. Thread-safe.
 */
public final class Worker implements AutoCloseable {
    private static final int BATCH_EVENTS = 100;
    private static final Duration STUCK_AFTER = Duration.ofMinutes(1);

    private final ClientContext context;
    private final WorkerContext shared;
    private final Dispatcher dispatcher;
    private final NamedThreads handlerThreads;
    /** No daemons, because the dispatcher's thread keeps the JVM alive, which virtual threads do not. */
    private final NamedThreads ownThreads;
    /** The runs that wait for a thread. The dispatcher claims only a limited number. */
    private final BlockingQueue<Runnable> ready = new LinkedBlockingQueue<>();

    private final ThreadPoolExecutor handlers;
    private final ExecutorService requests;
    private final ClientContext.Resource resource = new ClientContext.Resource(true, this::beginClose, this::close);
    private final CountDownLatch ended = new CountDownLatch(1);
    private final CompletableFuture<Void> termination = new CompletableFuture<>();

    private Worker(Builder settings, BatchHandler handler, boolean inBatches, boolean drains) {
        context = settings.context;
        context.requireServer();
        var owners = new PartitionOwners(context, settings.topicPath);
        owners.askEarly();
        var group = new GroupRequests(context, settings.groupPath, settings.topic, settings.group, owners);
        TaskRules ofQueue = TaskRules.ofQueue(settings.handlerTimeout);
        shared = new WorkerContext(
                handler,
                inBatches,
                drains ? 1 : settings.concurrency,
                Objects.requireNonNullElse(settings.maxMessages, inBatches ? BATCH_EVENTS : 1),
                settings.maxMessages == null && !inBatches && !drains,
                settings.taskRules != null,
                drains,
                Objects.requireNonNullElse(settings.taskRules, event -> ofQueue),
                settings.afterFailures,
                settings.shutdownTimeout,
                settings.loggedQueue,
                group,
                new Notifier(settings.listener, this::stop, settings.nanoClock, context.servers()),
                new Alarm(),
                new AtomicInteger(),
                new AtomicBoolean(),
                new AtomicBoolean(settings.paused));
        handlerThreads = settings.threadFactory == null
                ? NamedThreads.forHandlers("keptlog-worker-" + settings.group)
                : new NamedThreads(settings.threadFactory);
        handlers = new ThreadPoolExecutor(
                settings.concurrency, settings.concurrency, 0, TimeUnit.SECONDS, ready, handlerThreads);
        // Busy handlers could keep virtual threads from running, so requests have platform threads.
        ownThreads = new NamedThreads("keptlog-dispatcher-" + settings.group, false);
        requests = Executors.newCachedThreadPool(task -> {
            Thread thread = ownThreads.newThread(task);
            thread.setDaemon(true);
            return thread;
        });
        var fetcher = new ClaimFetcher(group, settings.lease, settings.partition, owners, settings.groupCreation());
        dispatcher = new Dispatcher(shared, fetcher, ready::add, requests);
    }

    private Worker start() {
        context.opened(resource);
        try {
            if (!shared.drains()) {
                handlers.prestartAllCoreThreads();
            }
            ownThreads.newThread(this::dispatch).start();
        } catch (RuntimeException | Error noThread) {
            terminate();
            throw noThread;
        }
        return this;
    }

    private void dispatch() {
        shared.notifier().guard(() -> {
            try {
                dispatcher.run();
            } catch (InterruptedException e) {
                throw KeptlogException.interrupted(e);
            }
        });
        terminate();
    }

    private void terminate() {
        shared.isStopping().set(true);
        handlers.shutdownNow();
        requests.shutdownNow();
        context.closed(resource);
        KeptlogException failure = shared.notifier().failure();
        try {
            var _ = failure == null ? termination.complete(null) : termination.completeExceptionally(failure);
        } finally {
            ended.countDown();
            // This wakes the thread of a drain.
            ready.add(() -> {});
        }
    }

    /** Runs the handler on this thread until the worker has ended. */
    private void drain() {
        try {
            while (!termination.isDone()) {
                // The worker's requests have deadlines, and the first failure ends a drain.
                ready.take().run();
            }
        } catch (InterruptedException e) {
            stop();
            dispatcher.closeWithin(Duration.ZERO);
            throw KeptlogException.interrupted(e);
        }
        KeptlogException failure = shared.notifier().failure();
        if (failure != null) {
            throw failure;
        }
    }

    /** False once the worker was stopped, or has stopped because the server refuses it. */
    public boolean isRunning() {
        return !shared.isStopping().get();
    }

    /**
     * Whether the worker can run no job and cannot heal itself. Either all its threads are held by handlers that have not stopped
     * after their time limit or a lost lease, or its own loop has not turned for a minute. It makes no request and never blocks.
     */
    public boolean isStuck() {
        return isRunning()
                && (shared.givenUp().get() >= shared.concurrency()
                        || shared.alarm().isIgnoredFor(STUCK_AFTER, System.nanoTime()));
    }

    /** Completes when the worker has ended; with a {@link KeptlogException} if the server has refused it for good. */
    public CompletableFuture<Void> termination() {
        return termination.copy();
    }

    /** Starts no more handlers, and returns at once. Running handlers finish; events that were claimed but not started are given back. */
    public void stop() {
        change(shared.isStopping(), true);
    }

    /**
     * Starts no more handlers until {@link #resume}, and returns at once. Running handlers finish; events that were claimed but not started are
     * given back. The other workers of the group go on.
     */
    public void pause() {
        change(shared.isPaused(), true);
    }

    /** Ends a {@link #pause}. It does not resume a group that is paused on the server; see {@link GroupInfo#isPaused}. */
    public void resume() {
        change(shared.isPaused(), false);
    }

    private void change(AtomicBoolean flag, boolean value) {
        flag.set(value);
        shared.alarm().ringBy(System.nanoTime());
    }

    /** True between {@link #pause} and {@link #resume}. */
    public boolean isPaused() {
        return shared.isPaused().get();
    }

    /**
     * Stops, and waits for the running handlers. After {@link Builder#shutdownTimeout} it interrupts them and gives their events back, which
     * may take 5 s more. An event in its last delivery then becomes a dead letter, as after a crash. Called by a handler, it only stops.
     */
    @Override
    public void close() {
        beginClose();
        try {
            if (!isOwnThread()) {
                // The dispatcher ends at its own deadline.
                ended.await();
            }
        } catch (InterruptedException e) {
            dispatcher.closeWithin(Duration.ZERO);
            Thread.currentThread().interrupt();
        }
    }

    /**
     * Works like {@link #close}, but returns at once. Call it for each of several workers before you close them, so that their
     * shutdown timeouts do not add up.
     */
    public void beginClose() {
        stop();
        if (!isOwnThread()) {
            dispatcher.closeWithin(shared.shutdownTimeout());
        }
    }

    private boolean isOwnThread() {
        return handlerThreads.isCurrent() || ownThreads.isCurrent();
    }

    /** The settings of a worker. */
    public static final class Builder {
        private final ClientContext context;
        private final String topic;
        private final String topicPath;
        private final String groupPath;
        private final String group;
        private int concurrency = 1;
        private boolean createsGroup = true;
        private boolean paused;
        private LongSupplier nanoClock = System::nanoTime;
        private @Nullable Integer maxMessages;
        private @Nullable ThreadFactory threadFactory;
        private String lease = "";
        private int partition = PartitionOwners.ANY_PARTITION;
        private Map<String, String> groupOptions = Map.of();
        private Duration handlerTimeout = Duration.ofHours(1);
        private Duration shutdownTimeout = Duration.ofSeconds(30);
        private Predicate<Event> afterFailures = last -> false;
        private @Nullable Function<Event, TaskRules> taskRules;
        private @Nullable String loggedQueue;
        private WorkerListener listener = new WorkerListener() {};

        Builder(ClientContext context, String stream, String topic, String group) {
            this.context = context;
            this.topic = topic;
            this.topicPath = ClientContext.topicPath(stream, topic);
            this.groupPath = ClientContext.groupPath(stream, topic, group);
            this.group = group;
        }

        /** How many handlers run at once, up to 1,000. It may be more than the topic has partitions. The default is 1. */
        public Builder concurrency(int threads) {
            concurrency = Require.between(threads, 1, 1_000, "concurrency");
            return this;
        }

        /**
         * How many events a thread claims at once, up to 1,000. It handles them in turn and acknowledges them together: more are faster, and
         * more come again after a crash. By default the worker takes one, or as many as it handles in 20 ms; {@link #startBatch} takes 100.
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

        /**
         * Whether to create the group if it is missing at the start. Turn it off for a worker that replaces another: if somebody has deleted the
         * group, a new one would handle the whole topic again. The default is true, but no group is created on a topic that was made for a queue.
         */
        public Builder createGroup(boolean enabled) {
            createsGroup = enabled;
            return this;
        }

        /** Whether the worker begins paused, and so claims nothing until {@link Worker#resume}. */
        public Builder paused(boolean enabled) {
            paused = enabled;
            return this;
        }

        /** Decides how long an outage has lasted. */
        Builder nanoClock(LongSupplier clock) {
            nanoClock = clock;
            return this;
        }

        /** Claims only from this partition. */
        public Builder partition(int partition) {
            this.partition = Require.between(partition, 0, Integer.MAX_VALUE, "partition");
            return this;
        }

        /**
         * How long the handler may take for one call. Then it is interrupted, and the delivery has failed. Its lease is extended until it
         * ends, but for at most the {@link #shutdownTimeout}. If it returns in that time, and cannot have noticed the interrupt, its event is
         * done. The default is 1 h.
         */
        public Builder handlerTimeout(Duration timeout) {
            handlerTimeout = Require.positive(timeout, "handlerTimeout");
            return this;
        }

        /** How long {@link Worker#close} waits for running handlers, and how long one keeps its lease after its time limit. The default is 30 s. */
        public Builder shutdownTimeout(Duration timeout) {
            shutdownTimeout = Require.notNegative(timeout, "shutdownTimeout");
            return this;
        }

        /**
         * Whether the handler also gets a {@linkplain Producer#sendWithLast last job} whose batch has failed. By default, such a job becomes a
         * dead letter without running, and waits for its batch again when the dead letters are retried.
         */
        public Builder afterFailures(boolean enabled) {
            return afterFailures(last -> enabled);
        }

        /** Works like {@link #afterFailures(boolean)}, but decides for each such job, for example by its {@link Event#task}. */
        public Builder afterFailures(Predicate<Event> runs) {
            afterFailures = Objects.requireNonNull(runs);
            return this;
        }

        /**
         * Makes the threads that call the handler, such as {@code Thread.ofVirtual().factory()}. The worker keeps the JVM alive with any. On
         * such a thread, a handler that was interrupted counts as stopped, so a wait that no interrupt can end is not interrupted.
         */
        public Builder threadFactory(ThreadFactory factory) {
            threadFactory = Objects.requireNonNull(factory);
            return this;
        }

        /** A listener that throws stops the worker. */
        public Builder listener(WorkerListener listener) {
            this.listener = Objects.requireNonNull(listener);
            return this;
        }

        /** For {@code TaskWorker}. Like all of {@code io.keptlog.client.internal}, this method can change with any release. */
        public Builder taskRules(Function<Event, TaskRules> rules) {
            taskRules = Objects.requireNonNull(rules);
            return this;
        }

        /** For {@code TaskWorker}, like {@link #taskRules}. Logs a line for each try under this name, unless it is null. */
        public Builder logJobs(@Nullable String queue) {
            loggedQueue = queue;
            return this;
        }

        /** Starts the threads and returns at once, also if the server is away. */
        public Worker start(EventHandler handler) {
            Objects.requireNonNull(handler);
            return new Worker(this, events -> handler.handle(events.get(0)), false, false).start();
        }

        /** The same as {@link #start}, for a handler that gets all events of a claim at once. It does not wait for a batch to fill. */
        public Worker startBatch(BatchHandler handler) {
            return new Worker(this, Objects.requireNonNull(handler), true, false).start();
        }

        /**
         * For tests. Handles events one by one on this thread until none is due, which leaves those that wait for a delay or a
         * retry. A handler's failure does not make it throw.
         *
         * @throws KeptlogException if the server refuses a claim or does not answer it
         */
        public void drain(EventHandler handler) {
            Objects.requireNonNull(handler);
            new Worker(this, events -> handler.handle(events.get(0)), false, true)
                    .start()
                    .drain();
        }

        private @Nullable Request groupCreation() {
            Map<String, Object> body =
                    Map.of("name", group, "options", groupOptions, "protects_jobs", true, "implicit", true);
            return createsGroup
                    ? Request.json("POST", topicPath + "/consumer-groups", body, context.requestTimeout())
                    : null;
        }
    }
}
