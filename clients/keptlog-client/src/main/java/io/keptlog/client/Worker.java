// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import io.keptlog.client.internal.Backoff;
import io.keptlog.client.internal.Request;
import io.keptlog.client.internal.ServerRefused;
import java.io.IOException;
import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.List;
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
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Handles the events of a topic together with the other workers of its group, in any number of processes. Each of its threads claims events,
 * calls the handler, and reports how they have ended; leases are extended meanwhile. The threads share their requests. The group's {@code order} decides what may run in
 * parallel: by default, everything but the events of one key. A group that does not exist at the start is created.
 * <p>While events take only a few milliseconds, the worker claims several at once and its threads share them. It gives back those that it has not
 * started after 100 ms, and a crash does not count as their delivery. {@link Builder#maxMessages} turns this off.
 * <p>An event whose lease has run out may have killed its last worker, so it runs alone before it would become a dead letter, or if it keeps
 * coming back. A busy worker leaves it to an idle one first.
 * <p>A worker outlasts restarts and failovers, and once it has run, an issuer's expired token, and a minute of refused credentials or missing permissions.
 * Its threads keep the JVM alive until it is closed. Thread-safe.
 */
public final class Worker implements AutoCloseable {
    /** For the calls that give events back after the shutdown timeout. */
    private static final Duration GRACE = Duration.ofSeconds(5);

    private static final int BATCH_EVENTS = 100;
    /** Instead of the length of a pause: until there is work. */
    private static final long IDLE = -1;

    private final ClientContext context;
    private final String groupPath;
    private final ClaimFetcher claims;
    private final WorkCalls calls;
    /** Null unless each thread claims several events at once. */
    private final @Nullable BatchClaims batches;

    private final IdleThreads idle;
    private final BatchHandler handler;
    private final boolean inBatches;
    private final boolean prefetches;
    private final WorkerListener listener;
    private final Duration handlerTimeout;
    private final Duration shutdownTimeout;
    private final NamedThreads threads;
    private final ExecutorService pool;
    private final ScheduledThreadPoolExecutor timer;
    private final ThreadPoolExecutor extensions;
    private final WorkerGate gate = new WorkerGate();
    private final PrefetchSizer prefetchSizer = new PrefetchSizer();
    private final WorkSharing sharing;
    private final AtomicInteger running;
    private final ClientContext.Resource resource = new ClientContext.Resource(true, this::stop, this::close);
    private final Set<Lease> leases = ConcurrentHashMap.newKeySet();
    private final CountDownLatch stopping = new CountDownLatch(1);
    private final CompletableFuture<Void> termination = new CompletableFuture<>();
    private final OutageNotifier outage;
    private final AtomicReference<@Nullable Throwable> fatal = new AtomicReference<>();

    private Worker(Builder settings, BatchHandler handler, boolean inBatches) {
        this.handler = starting(handler, settings.afterFailures);
        this.inBatches = inBatches;
        context = settings.context;
        groupPath = settings.groupPath;
        listener = settings.listener;
        outage = new OutageNotifier(listener, this::stopForBug, settings.nanoClock, context.servers());
        handlerTimeout = settings.handlerTimeout;
        shutdownTimeout = settings.shutdownTimeout;
        int maxMessages = Objects.requireNonNullElse(settings.maxMessages, inBatches ? BATCH_EVENTS : 1);
        prefetches = settings.maxMessages == null && !inBatches;
        Request createGroup = Request.json(
                "POST",
                settings.topicPath + "/consumer-groups",
                Map.of(
                        "name",
                        settings.group,
                        "options",
                        settings.groupOptions,
                        "protects_jobs",
                        true,
                        "implicit",
                        true),
                context.requestTimeout());
        var owners = new PartitionOwners(context, settings.topicPath);
        owners.askEarly();
        var requests = new GroupRequests(context, groupPath, settings.topic, settings.group, owners, outage);
        claims = new ClaimFetcher(
                requests, settings.lease, settings.partition, owners, settings.createsGroup ? createGroup : null);
        calls = new WorkCalls(requests, claims, listener, gate::admits, () -> stopping.getCount() == 0);
        batches = maxMessages == 1 ? null : new BatchClaims(claims, calls, maxMessages);
        sharing = new WorkSharing(claims::isSharing);
        idle = new IdleThreads(context, claims, gate::mayStart, listener::onIdle);
        threads = settings.threadFactory == null
                ? NamedThreads.forHandlers("keptlog-worker-" + settings.group)
                : new NamedThreads(settings.threadFactory);
        pool = Executors.newFixedThreadPool(settings.concurrency, threads);
        running = new AtomicInteger(settings.concurrency);
        // No daemon: it keeps the JVM alive, which virtual threads do not.
        timer = new ScheduledThreadPoolExecutor(
                1, new NamedThreads("keptlog-timer-" + settings.group, false), new ThreadPoolExecutor.DiscardPolicy());
        // A lease has at most one extension in flight. Busy handlers could keep virtual threads from running.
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

    /** Returns a handler that rejects a last job whose batch has failed, and otherwise starts the jobs. */
    private static BatchHandler starting(BatchHandler handler, Predicate<Event> afterFailures) {
        return events -> {
            for (Event event : events) {
                JobBatch batch = event.job().batch();
                if (batch != null && batch.failed() > 0 && !afterFailures.test(event)) {
                    String reason = batch.failed() + " of the " + batch.total() + " jobs of its batch "
                            + (batch.failed() == 1 ? "has" : "have") + " failed.";
                    throw new BatchFailedException(event, new RejectException(reason));
                }
            }
            events.forEach(event -> event.claimedJob().markStarted());
            handler.handle(events);
        };
    }

    private void run() {
        try {
            var backoff = new Backoff();
            while (awaitGate()) {
                long pauseMillis;
                try {
                    pauseMillis = claimAndHandle(backoff);
                } finally {
                    gate.end();
                }
                if (pauseMillis == IDLE) {
                    idle.rest();
                } else {
                    var unused = stopping.await(pauseMillis, TimeUnit.MILLISECONDS);
                }
            }
        } catch (InterruptedException shutDown) {
            Thread.currentThread().interrupt();
        } catch (RuntimeException | Error e) {
            stopForBug(e);
        } finally {
            gate.endExclusive();
            if (running.decrementAndGet() == 0) {
                terminate();
            }
        }
    }

    /** Works like {@link WorkerGate#begin}. If the gate is closed, no next claim gives back the events of lost replies. */
    private boolean awaitGate() throws InterruptedException {
        if (!gate.mayStart()) {
            calls.giveBackUnanswered();
        }
        return gate.begin();
    }

    /** A claim whose events have been handled, and whose lease runs until their outcomes are reported. */
    private record Done(Claim claim, Lease lease, List<Outcome> outcomes) implements AutoCloseable {
        @Override
        public void close() {
            lease.close();
        }
    }

    /** Claims and handles events for as long as each request can report the previous claim. Returns the milliseconds to pause afterwards. */
    private long claimAndHandle(Backoff backoff) throws InterruptedException {
        try {
            SharedClaim joined = sharing.join();
            Done done = joined == null ? null : work(joined);
            for (boolean mustClaim = joined == null; mustClaim || done != null; mustClaim = false) {
                long startNanos = System.nanoTime();
                Claim claim = claimAfter(done);
                if (claim == null) {
                    return 0;
                }
                outage.succeeded();
                backoff.reset();
                claim.gaps.forEach(listener::onGap);
                if (claim.events.isEmpty()) {
                    prefetchSizer.reset();
                    gate.endExclusive();
                    listener.onIdle();
                    // A server that shuts down answers at once.
                    return System.nanoTime() - startNanos < ClaimFetcher.WAIT.toNanos() / 2
                            ? backoff.nextMillis(null)
                            : IDLE;
                }
                idle.claimed(claim.events.size());
                done = handle(claim);
            }
            return 0;
        } catch (IOException e) {
            prefetchSizer.reset();
            gate.endExclusive();
            if (outage.isFinal(e)) {
                stopFor(KeptlogException.of(e));
            } else {
                outage.failed(e);
            }
            // The next claim goes to another server, for which this one's Retry-After does not count.
            boolean movesOn = context.servers() > 1 && e instanceof ServerRefused refused && refused.isShuttingDown();
            return backoff.nextMillis(movesOn ? null : e);
        } finally {
            sharing.claimed(false, null);
        }
    }

    /**
     * Reports the outcomes and claims again, unless the gate is closed or enough events are prefetched. Returns null if
     * nothing was claimed, but the thread should try again at once.
     */
    private @Nullable Claim claimAfter(@Nullable Done done) throws IOException, InterruptedException {
        try (done) {
            int jobs = prefetches ? prefetchSizer.events() : 1;
            if (done == null) {
                return !gate.mayStart() ? null : batches != null ? batches.next() : calls.next(jobs);
            }
            if (gate.mayStart() && sharing.claimAgain()) {
                return batches != null
                        ? batches.next(done.claim, done.outcomes)
                        : calls.report(done.claim, done.outcomes, jobs);
            }
            done.claim.report(done.outcomes);
            return null;
        }
    }

    /** Returns null if this thread has nothing left to report. */
    private @Nullable Done handle(Claim claim) throws InterruptedException {
        var lease = new Lease(claim, timer, extensions, outage, inBatches, shutdownTimeout, gate::abandon);
        lease.start(leases);
        if (prefetches && claim.events.size() > 1) {
            var shared = new SharedClaim(claim, lease, prefetchSizer, listener);
            shared.limitBy(timer.schedule(
                    () -> extensions.execute(() -> timeUp(shared)),
                    SharedClaim.HOLD_MAX.toNanos(),
                    TimeUnit.NANOSECONDS));
            sharing.claimed(true, shared);
            return work(shared);
        }
        sharing.claimed(true, null);
        Done done = null;
        try {
            done = new Done(claim, lease, deliver(claim, lease));
            return done;
        } finally {
            if (done == null) {
                lease.close();
            }
        }
    }

    /** Returns the outcomes, which the caller must report. */
    private List<Outcome> deliver(Claim claim, Lease lease) throws InterruptedException {
        var delivery = new Delivery(claim, lease, inBatches);
        long startNanos = System.nanoTime();
        WorkerGate.Admission admission = gate.beginHandling(claim.risk, claim.events.get(0));
        if (admission.busyFor() != null) {
            return Outcome.leftToIdleWorker(claim.events, admission.busyFor());
        }
        if (admission.isAllowed()) {
            try {
                delivery.handle(handler, handlerTimeout, gate::mayStart);
            } finally {
                gate.endHandling();
            }
        }
        prefetchSizer.handled(delivery.done(), delivery.done() == claim.events.size(), System.nanoTime() - startNanos);
        try {
            delivery.tellOfFailure(listener);
        } catch (RuntimeException | Error e) {
            // The worker stops, but this thread must still report its outcomes.
            stopForBug(e);
        }
        return delivery.outcomes();
    }

    private @Nullable Done work(SharedClaim shared) throws InterruptedException {
        boolean allowed =
                gate.beginHandling(CrashRisk.NONE, shared.claim.events.get(0)).isAllowed();
        try {
            boolean last = shared.work(handler, handlerTimeout, () -> allowed && gate.mayStart(), gate::endHandling);
            return last ? new Done(shared.claim, shared.lease, Outcome.done(shared.claim.events)) : null;
        } finally {
            gate.endHandling();
        }
    }

    private void timeUp(SharedClaim shared) {
        try {
            shared.timeUp();
        } catch (InterruptedException shutDown) {
            Thread.currentThread().interrupt();
        } catch (RuntimeException | Error e) {
            stopForBug(e);
        }
    }

    private void stopForBug(Throwable bug) {
        stopFor(new KeptlogException("client_error", 0, bug.toString(), bug));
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
        context.closed(resource);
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
        gate.stop();
        idle.wakeAll();
    }

    /**
     * Starts no more handlers until {@link #resume}, and returns at once. Running handlers finish; events that were claimed but not started are
     * given back. The other workers of the group go on.
     */
    public void pause() {
        gate.setPaused(true);
        idle.wakeAll();
    }

    /** Ends a {@link #pause}. It does not resume a group that is paused on the server; see {@link GroupInfo#isPaused}. */
    public void resume() {
        gate.setPaused(false);
    }

    /** True between {@link #pause} and {@link #resume}. */
    public boolean isPaused() {
        return gate.isPaused();
    }

    /**
     * Stops, and waits for the running handlers. After {@link Builder#shutdownTimeout} it interrupts them and gives their events back, which
     * may take 5 s more. An event in its last delivery then becomes a dead letter, as after a crash. Called by a handler, it only stops.
     */
    @Override
    public void close() {
        stop();
        if (threads.isCurrent()) {
            return;
        }
        try {
            if (!pool.awaitTermination(shutdownTimeout.toNanos(), TimeUnit.NANOSECONDS)) {
                interruptHandlers();
                if (!pool.awaitTermination(GRACE.toNanos(), TimeUnit.NANOSECONDS)) {
                    ClientContext.LOG.log(
                            Level.WARNING,
                            "A worker did not end in time. Its events come again when their leases end: path="
                                    + groupPath);
                }
            }
        } catch (InterruptedException e) {
            interruptHandlers();
            Thread.currentThread().interrupt();
        } finally {
            pool.shutdownNow();
            terminate();
        }
    }

    private void interruptHandlers() {
        leases.forEach(lease -> lease.end(Lease.State.STOPPING));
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
        private LongSupplier nanoClock = System::nanoTime;
        private @Nullable Integer maxMessages;
        private @Nullable ThreadFactory threadFactory;
        private String lease = "";
        private int partition = PartitionOwners.ANY_PARTITION;
        private Map<String, String> groupOptions = Map.of();
        private Duration handlerTimeout = Duration.ofHours(1);
        private Duration shutdownTimeout = Duration.ofSeconds(30);
        private Predicate<Event> afterFailures = last -> false;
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
         * such a thread, a handler that was interrupted always counts as stopped.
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
            context.opened(worker.resource);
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
