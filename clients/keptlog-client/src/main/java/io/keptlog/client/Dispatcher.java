// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import io.keptlog.client.internal.ServerRefused;
import java.io.IOException;
import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;

/**
 * Follows each job of a worker from its claim to its confirmed outcome. It owns the slots, the leases and the calls.
 *
 * <ol>
 *   <li>{@link #step} begins a call when outcomes are ready or slots are free, and {@link #call} makes it.
 *   <li>{@link #receive} leases the jobs of the reply, and divides them into {@link Run}s.
 *   <li>{@link #admit} hands a run to a handler's thread, unless it must run alone or go back.
 *   <li>{@link #tick} takes back the jobs that have not started in time, stops handlers, and extends leases.
 *   <li>{@link #collect} queues a run's outcomes for the next call, after which {@link #forget} drops the jobs.
 * </ol>
 *
 * <p>This object's monitor guards all state. The thread that brings news takes the next step itself, which saves a job
 * two changes of thread. No request, handler or listener runs under the monitor.
 */
final class Dispatcher {
    /** For the calls that give jobs back after the shutdown timeout. */
    private static final Duration GRACE = Duration.ofSeconds(5);

    private final WorkerContext worker;
    private final ClaimFetcher fetcher;
    private final WorkRequests requests;
    private final Executor handlerThreads;
    private final Executor requestThreads;
    private final Source source;
    private final Leases leases;
    private final Isolation isolation = new Isolation(System.nanoTime());

    /** The runs that have been handed to a thread, or wait for one, oldest first. */
    private final Set<Run> runs = new LinkedHashSet<>();
    /** The sum of their loads. */
    private int busy;
    /** How many jobs have reached the handler in runs that have ended. */
    private long handled;

    private @Nullable Alone alone;
    /** Whether a call has failed that may have claimed jobs, which only the next call gives back. */
    private boolean hasLostReply;

    private boolean isWatching;
    /** When the handlers of a closed worker are interrupted. */
    private @Nullable Long interruptNanos;

    private boolean hasEnded;

    /** A run that is the worker's only one, or waits until it can be. The worker claims nothing meanwhile. */
    private static final class Alone {
        final Run run;
        /** When it goes back if other handlers still run. */
        final long deadlineNanos;

        boolean hasStarted;

        Alone(Run run, long deadlineNanos) {
            this.run = run;
            this.deadlineNanos = deadlineNanos;
        }
    }

    /**
     * @param handlerThreads runs as many tasks at once as the worker has slots
     * @param requestThreads runs each task at once
     */
    Dispatcher(WorkerContext worker, ClaimFetcher fetcher, Executor handlerThreads, Executor requestThreads) {
        this.worker = worker;
        this.fetcher = fetcher;
        this.requests = new WorkRequests(worker, fetcher);
        this.handlerThreads =
                task -> handlerThreads.execute(() -> worker.notifier().guard(task));
        this.requestThreads =
                task -> requestThreads.execute(() -> worker.notifier().guard(task));
        source = new Source(worker);
        leases = new Leases(worker, requests, this.requestThreads);
    }

    /** Watches the clock on this thread until the worker has ended. */
    void run() throws InterruptedException {
        try {
            do {
                worker.alarm().await();
            } while (tick(System.nanoTime()));
        } finally {
            synchronized (this) {
                hasEnded = true;
            }
        }
    }

    /** Interrupts the handlers that still run after this time, and then soon ends the worker. Call it after a stop. */
    synchronized void closeWithin(Duration timeout) {
        long nanos = System.nanoTime() + Run.nanos(timeout);
        interruptNanos = interruptNanos == null || nanos - interruptNanos < 0 ? nanos : interruptNanos;
        worker.alarm().ringBy(nanos);
    }

    /** Returns false when the worker has ended. */
    private synchronized boolean tick(long nowNanos) {
        boolean isOverdue = interruptNanos != null && worker.alarm().hasCome(interruptNanos, nowNanos);
        for (Run run : List.copyOf(runs)) {
            boolean mayWait = run.claim.isPrefetched || busy > worker.concurrency();
            if (!worker.mayStart()
                    || (mayWait && worker.alarm().hasCome(run.claim.arrivedNanos + Prefetch.HOLD_NANOS, nowNanos))) {
                run.takeBack();
            }
            if (isOverdue) {
                run.stop(Run.State.STOPPING);
            }
            run.supervise(nowNanos);
            // A whole claim is reported in one piece, because then its acknowledgement can go with the next claim.
            if (!worker.takesWholeClaims() || run.isOver()) {
                collect(run, nowNanos);
            }
        }
        leases.tick(nowNanos);
        step(nowNanos);
        if (interruptNanos != null && worker.alarm().hasCome(interruptNanos + GRACE.toNanos(), nowNanos)) {
            ClientContext.LOG.log(
                    Level.WARNING,
                    "A worker did not end in time. Its events come again when their leases end: path="
                            + worker.requests().groupPath);
            return false;
        }
        return !isFinished();
    }

    private boolean isFinished() {
        boolean isOver = worker.isStopping().get() || (worker.drains() && source.isEmpty());
        return isOver && runs.isEmpty() && source.isQuiet();
    }

    private void step(long nowNanos) {
        if (hasEnded) {
            return;
        }
        if (alone != null && !alone.hasStarted) {
            startAlone(alone, nowNanos);
        }
        boolean mayClaim = worker.mayStart() && alone == null;
        for (Source.Call call; (call = source.next(busy, mayClaim, nowNanos)) != null; ) {
            begin(call);
        }
        if (hasLostReply && !mayClaim) {
            hasLostReply = false;
            begin(source.farewell(nowNanos));
        }
        if (isFinished()) {
            worker.alarm().ringBy(nowNanos);
        }
    }

    private void begin(Source.Call call) {
        requestThreads.execute(() -> call(call));
    }

    private void call(Source.Call call) {
        WorkRequests.Work work = WorkRequests.Work.NOT_ASKED;
        boolean isIdle;
        try {
            work = send(call);
        } catch (InterruptedException ended) {
            Thread.currentThread().interrupt();
        } finally {
            isIdle = answered(call, work);
        }
        if (isIdle) {
            worker.notifier().tell(WorkerListener::onIdle);
            watch();
        }
    }

    private WorkRequests.Work send(Source.Call call) throws InterruptedException {
        try {
            WorkRequests.Work work = requests.send(call);
            if (work.hasAsked() || !call.jobs.isEmpty()) {
                worker.notifier().succeeded();
            }
            work.claims()
                    .forEach(claim ->
                            claim.gaps.forEach(gap -> worker.notifier().tell(listener -> listener.onGap(gap))));
            return work;
        } catch (IOException e) {
            // If the call had outcomes, they may be at fault. The next call without any tells.
            if (!call.jobs.isEmpty()) {
                ClientContext.LOG.log(Level.DEBUG, "Outcomes are repeated in a request of their own.", e);
            } else if (worker.drains() || worker.notifier().isFinal(e)) {
                worker.notifier().fatal(KeptlogException.of(e));
            } else {
                worker.notifier().failed(e);
            }
            failed(call, e);
            requests.repeat(call.jobs);
            return WorkRequests.Work.NOT_ASKED;
        }
    }

    private synchronized void failed(Source.Call call, IOException failure) {
        hasLostReply |= call.slots > 0;
        if (call.jobs.isEmpty()) {
            // The next claim goes to another server, for which this one's Retry-After does not count.
            boolean movesOn = worker.requests().client.servers() > 1
                    && failure instanceof ServerRefused refused
                    && refused.isShuttingDown();
            source.pause(movesOn ? null : failure, System.nanoTime());
        }
        source.stall(call);
        step(System.nanoTime());
    }

    /** Returns whether the call has found nothing to claim. */
    private synchronized boolean answered(Source.Call call, WorkRequests.Work work) {
        long nowNanos = System.nanoTime();
        call.jobs.forEach(this::forget);
        boolean isIdle = work.hasAsked() && source.answered(call, work, busy > 0, nowNanos);
        source.remove(call);
        for (Claim claim : work.claims()) {
            if (!claim.jobs.isEmpty() && !hasEnded) {
                receive(claim, nowNanos);
            }
        }
        step(nowNanos);
        return isIdle && !worker.drains();
    }

    /** Has one request wait until a claim is worth trying. It claims nothing, so the end of the worker can abandon it. */
    private void watch() {
        synchronized (this) {
            if (isWatching || !source.isEmpty()) {
                return;
            }
            isWatching = true;
        }
        try {
            fetcher.awaitWork(() -> {
                if (isIdle()) {
                    worker.notifier().tell(WorkerListener::onIdle);
                }
            });
        } catch (InterruptedException ended) {
            Thread.currentThread().interrupt();
        }
        synchronized (this) {
            isWatching = false;
            source.mayHaveJobs();
            step(System.nanoTime());
        }
    }

    private synchronized boolean isIdle() {
        return source.isEmpty() && worker.mayStart();
    }

    private void receive(Claim claim, long nowNanos) {
        leases.add(claim);
        // A crash does not count for a prefetched job, so one that may run only once must come in an ordinary claim.
        boolean hasSingleTry = worker.runsHooks() && claim.jobs.stream().anyMatch(job -> job.tries.limit() == 1);
        if (hasSingleTry) {
            source.prefetch.suspend(nowNanos);
        }
        List<Run> arrived = worker.takesWholeClaims()
                ? List.of(new Delivery(worker, claim))
                : Chunk.allOf(worker, claim, claim.isPrefetched ? source.prefetch.chunkSize() : 1);
        for (Run run : arrived) {
            if (!worker.mayStart() || alone != null || (hasSingleTry && claim.isPrefetched)) {
                giveBack(run, null, nowNanos);
            } else if (CrashRisk.of(run) != CrashRisk.ISOLATED && isolation.allows(CrashRisk.of(run))) {
                admit(run);
            } else {
                isolate(run, nowNanos);
            }
        }
        if (claim.isPrefetched || busy > worker.concurrency()) {
            worker.alarm().ringBy(claim.arrivedNanos + Prefetch.HOLD_NANOS);
        }
    }

    private void admit(Run run) {
        isolation.admit(run.jobs, CrashRisk.of(run));
        runs.add(run);
        run.counted = run.load();
        busy += run.counted;
        handlerThreads.execute(() -> handle(run));
    }

    private void handle(Run run) {
        long startNanos = System.nanoTime();
        int jobs = 0;
        begins(run.claim, startNanos);
        try {
            jobs = run.run();
        } finally {
            long nowNanos = System.nanoTime();
            synchronized (this) {
                if (jobs > 0) {
                    handled += jobs;
                    source.prefetch.handled(jobs, nowNanos - startNanos);
                }
                collect(run, nowNanos);
                step(nowNanos);
            }
        }
    }

    /** The worker's speed is measured from here, because on a busy machine, waking a thread can take longer than all the jobs. */
    private synchronized void begins(Claim claim, long nowNanos) {
        if (claim.start == null) {
            claim.start = new Claim.Start(nowNanos, handled);
        }
    }

    /** Lets a run wait until it is the worker's only one, or leaves it to an idle worker. */
    private void isolate(Run run, long nowNanos) {
        long busyNanos = runs.stream()
                .filter(other -> !other.isOver())
                .mapToLong(other -> nowNanos - other.claim.arrivedNanos)
                .max()
                .orElse(0);
        long waitNanos = isolation.waitNanos(Isolation.Key.of(run), busyNanos, nowNanos);
        if (waitNanos > 0 || busyNanos == 0) {
            alone = new Alone(run, nowNanos + waitNanos);
        } else {
            giveBack(run, isolation.delay(Isolation.Key.of(run), nowNanos), nowNanos);
        }
    }

    /** A crash would also hit the jobs whose outcomes are under way, and those that the open calls may bring. */
    private void startAlone(Alone waiting, long nowNanos) {
        Run run = waiting.run;
        if (!worker.mayStart()) {
            alone = null;
            giveBack(run, null, nowNanos);
        } else if (runs.stream().allMatch(Run::isOver)) {
            if (!source.isCalling()) {
                waiting.hasStarted = true;
                isolation.started(Isolation.Key.of(run));
                admit(run);
            }
        } else if (worker.alarm().hasCome(waiting.deadlineNanos, nowNanos)) {
            alone = null;
            isolation.waitFailed(nowNanos);
            giveBack(run, isolation.delay(Isolation.Key.of(run), nowNanos), nowNanos);
        }
    }

    /** @param delay for how long to leave a run that must be alone to an idle worker, or null to give it back at once */
    private void giveBack(Run run, @Nullable Duration delay, long nowNanos) {
        String cause = run.claim.leaseExpired
                ? "waits for an idle worker after an expired lease"
                : "waits for another worker, because a job in this one may crash it";
        for (ClaimedJob job : run.jobs) {
            // The task's hook still needs the reason of the last try.
            String reason = job.tries.isSpent() ? "" : cause;
            run.end(job, delay == null ? job.givenBack() : Outcome.putOff(reason, delay));
        }
        collect(run, nowNanos);
    }

    private void collect(Run run, long nowNanos) {
        Run.News news = run.takeNews();
        busy += news.load() - run.counted;
        run.counted = news.load();
        if (news.load() == 0) {
            runs.remove(run);
        }
        List<ClaimedJob> ended = news.ended();
        if (ended.isEmpty()) {
            return;
        }
        source.add(ended);
        Claim claim = run.claim;
        claim.withoutOutcome -= ended.size();
        if (claim.withoutOutcome > 0) {
            return;
        }
        if (claim.start != null) {
            source.prefetch.claimEnded(handled - claim.start.handledBefore(), nowNanos - claim.start.nanos());
        }
        if (claim.isPrefetched && nowNanos - claim.arrivedNanos >= Prefetch.HOLD_NANOS) {
            source.prefetch.claimWasLate();
        }
    }

    private void forget(ClaimedJob job) {
        isolation.forget(job);
        if (--job.claim.unconfirmed == 0) {
            leases.remove(job.claim);
        }
        if (alone != null && alone.hasStarted && alone.run.jobs.contains(job) && alone.run.isOver()) {
            alone = null;
        }
    }
}
