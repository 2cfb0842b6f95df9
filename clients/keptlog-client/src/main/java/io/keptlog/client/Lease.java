// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import io.keptlog.client.internal.Backoff;
import java.io.IOException;
import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.Set;
import java.util.concurrent.Executor;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Extends one claim while its events are handled, and interrupts the handlers when they should stop. The worker's threads, the timer and a
 * shutdown call it; an interrupt reaches a worker's thread only during {@link #call}.
 */
final class Lease implements AutoCloseable {
    private static final int EXTENSIONS_PER_LEASE = 3;
    /** An extension also carries the jobs' progress, and its reply says which of them are cancelled. */
    private static final long INTERVAL_MAX_MILLIS = 2_000;

    private static final long REQUEST_MIN_MILLIS = 1_000;

    private final Claim claim;
    private final ScheduledExecutorService timer;
    private final Executor extensions;
    private final OutageNotifier outage;
    private final Consumer<Thread> onInterrupt;

    private final boolean inBatches;
    private final Duration stopTimeout;

    private final long intervalMillis;
    private final Backoff backoff = new Backoff();
    /** Oldest first. */
    private final Deque<Call> calls = new ArrayDeque<>();
    /** One timer for all calls, due by the oldest call's deadline. A timer for each call would cost more than a short job. */
    private @Nullable Future<?> timeout;

    private @Nullable Future<?> givingUp;
    private @Nullable Future<?> extension;
    private Runnable onClose = () -> {};
    private State state = State.HELD;

    enum State {
        HELD,
        /** The worker shuts down and cannot wait for the handler. The lease is still extended. */
        STOPPING,
        /** A handler's time is up. The lease is extended until it has ended, so that the next job of its key does not run beside it. */
        TIMED_OUT,
        /** The server has ended the claim, or the worker has given up on a handler that does not stop. */
        LOST,
        CLOSED
    }

    /**
     * How a call of the handler has ended.
     *
     * @param state {@code STOPPING} also if it has not started, or if its job is cancelled. Its events must then be given back
     * @param failure null if it has done its work, and in the state {@code STOPPING}
     */
    record Result(State state, @Nullable Throwable failure) {
        boolean isDone() {
            return state == State.HELD && failure == null;
        }
    }

    private static final class Call {
        final Thread thread = Thread.currentThread();
        final Duration limit;
        final long deadlineNanos;
        final List<Event> events;
        State state = State.HELD;
        /** Whether the handler was interrupted because its job is cancelled. Its time limit still applies. */
        boolean cancelled;

        Call(List<Event> events, Duration limit) {
            this.events = events;
            this.limit = limit;
            deadlineNanos = System.nanoTime() + limit.toNanos();
        }

        TimeoutException timedOut() {
            return new TimeoutException("The handler has passed its time limit of " + limit.toMillis() + " ms.");
        }
    }

    /**
     * @param extensions runs each at once, on a thread of its own, so that a stalled partition delays no other lease and no timeout
     * @param inBatches whether the handler takes batches. It is then not interrupted for a cancelled job
     * @param stopTimeout how long a handler keeps the lease after its time limit
     * @param onInterrupt gets the thread whose handler should stop
     */
    Lease(
            Claim claim,
            ScheduledExecutorService timer,
            Executor extensions,
            OutageNotifier outage,
            boolean inBatches,
            Duration stopTimeout,
            Consumer<Thread> onInterrupt) {
        this.claim = claim;
        this.timer = timer;
        this.extensions = extensions;
        this.outage = outage;
        this.onInterrupt = onInterrupt;
        this.inBatches = inBatches;
        this.stopTimeout = stopTimeout;
        this.intervalMillis = Math.min(claim.leaseMillis / EXTENSIONS_PER_LEASE, INTERVAL_MAX_MILLIS);
    }

    /** @param open the set that holds this lease until it is closed */
    synchronized void start(Set<Lease> open) {
        open.add(this);
        onClose = () -> open.remove(this);
        extendAfter(intervalMillis);
    }

    private synchronized boolean isNeeded() {
        return state != State.LOST && state != State.CLOSED;
    }

    private synchronized void extendAfter(long millis) {
        if (isNeeded()) {
            extension = timer.schedule(() -> extensions.execute(this::extend), millis, TimeUnit.MILLISECONDS);
        }
    }

    private void extend() {
        try {
            Duration limit = Duration.ofMillis(Math.max(claim.leaseMillis / EXTENSIONS_PER_LEASE, REQUEST_MIN_MILLIS));
            if (!claim.extend(runningEvents(), limit)) {
                end(State.LOST);
                return;
            }
            interruptCancelled();
            backoff.reset();
            outage.succeeded();
            extendAfter(intervalMillis);
        } catch (IOException e) {
            if (outage.isFinal(e)) {
                end(State.LOST);
            } else if (isNeeded()) {
                outage.failed(e);
                // After a restart a stored claim runs its whole lease again, so an outage alone does not end it.
                extendAfter(Math.min(intervalMillis, backoff.nextMillis(e)));
            }
        } catch (InterruptedException shutDown) {
            Thread.currentThread().interrupt();
        }
    }

    private synchronized List<Event> runningEvents() {
        return calls.stream().flatMap(call -> call.events.stream()).toList();
    }

    private boolean mustStop(List<Event> events) {
        return !inBatches && events.get(0).claimedJob().isMarkedCancelled();
    }

    private synchronized void interruptCancelled() {
        for (Call call : calls) {
            if (call.state == State.HELD && !call.cancelled && mustStop(call.events)) {
                call.cancelled = true;
                interrupt(call, State.HELD);
            }
        }
    }

    /**
     * Calls the handler on this thread, unless the lease has ended or the job is cancelled.
     *
     * @param limit the same for all calls
     */
    Result call(BatchHandler handler, List<Event> events, Duration limit) {
        Call call = enter(events, limit);
        if (call == null) {
            return new Result(State.STOPPING, null);
        }
        Throwable thrown = null;
        try {
            handler.handle(events);
        } catch (Throwable failure) {
            thrown = failure;
        }
        ClaimedJob first = events.get(0).claimedJob();
        // A batch handler that knows of a cancelled job still finishes the others.
        boolean sawCancellation = !inBatches && first.hasShownCancellation();
        boolean hasMissedStop = leave(call);
        if (hasMissedStop && thrown == null && !sawCancellation) {
            // Nothing could stop the handler, so it has done all its work.
            return new Result(State.HELD, null);
        }
        if (call.cancelled || sawCancellation) {
            // The server ends a cancelled job as skipped when it is given back.
            claim.reportCancelled(events.get(0));
            return new Result(State.STOPPING, null);
        }
        State ended = call.state;
        // An application's own shutdown can interrupt a handler before the worker does.
        if (ended == State.STOPPING
                || (ended == State.HELD && thrown instanceof InterruptedException && first.isStopping())) {
            events.forEach(claim::reportInterrupted);
            return new Result(State.STOPPING, null);
        }
        if (ended == State.TIMED_OUT) {
            TimeoutException timedOut = call.timedOut();
            if (thrown != null) {
                // Its stack shows where the handler was waiting.
                timedOut.addSuppressed(thrown);
            }
            return new Result(ended, timedOut);
        }
        if (ended == State.LOST && thrown == null) {
            // A handler that catches its interrupt and returns has not done the work.
            thrown = new InterruptedException("The handler's claim was lost.");
        }
        return new Result(ended, thrown);
    }

    private synchronized @Nullable Call enter(List<Event> events, Duration limit) {
        if (state != State.HELD || mustStop(events)) {
            return null;
        }
        var call = new Call(events, limit);
        HandlerThread.beginHandler(call.thread);
        calls.add(call);
        if (timeout == null) {
            timeout = timer.schedule(this::timeOut, limit.toNanos(), TimeUnit.NANOSECONDS);
        }
        return call;
    }

    /** Clears an interrupt that was meant for the handler. Returns whether the handler has missed it, and still has its lease. */
    private synchronized boolean leave(Call call) {
        calls.remove(call);
        boolean hasMissedStop = HandlerThread.hasMissedStop(call.thread);
        var unused = Thread.interrupted();
        return hasMissedStop && state != State.LOST && call.state != State.LOST;
    }

    /** Interrupts only the calls that are overdue. The others began a moment later, and get the rest of their time. */
    private synchronized void timeOut() {
        timeout = null;
        for (Call call : calls) {
            long leftNanos = call.deadlineNanos - System.nanoTime();
            if (leftNanos > 0) {
                timeout = timer.schedule(this::timeOut, leftNanos, TimeUnit.NANOSECONDS);
                return;
            }
            if (call.state == State.HELD) {
                state = state == State.HELD ? State.TIMED_OUT : state;
                interrupt(call, State.TIMED_OUT);
                cancel(givingUp);
                givingUp = timer.schedule(this::giveUp, stopTimeout.toNanos(), TimeUnit.NANOSECONDS);
            }
        }
    }

    private synchronized void giveUp() {
        if (!calls.isEmpty()) {
            state = State.LOST;
            ClientContext.LOG.log(
                    Level.ERROR,
                    "A handler has not stopped after its time limit, so its job is given up: "
                            + calls.getFirst().events.get(0));
            // The jobs of other threads may keep the claim's lease running, so a single job cannot wait for its end.
            List<Outcome> failures = calls.stream()
                    .filter(call -> call.state == State.TIMED_OUT && call.events.size() == 1)
                    .flatMap(call -> Outcome.failed(call.events, call.timedOut()).stream())
                    .toList();
            extensions.execute(() -> report(failures));
        }
    }

    private void report(List<Outcome> outcomes) {
        try {
            claim.report(outcomes);
        } catch (InterruptedException shutDown) {
            Thread.currentThread().interrupt();
        }
    }

    /** Whether the handlers were interrupted for a time limit or a lost claim. */
    synchronized boolean hasFailed() {
        return state == State.TIMED_OUT || state == State.LOST;
    }

    synchronized void end(State why) {
        if (state == State.HELD) {
            state = why;
        }
        calls.stream().filter(call -> call.state == State.HELD).forEach(call -> interrupt(call, why));
    }

    private void interrupt(Call call, State why) {
        call.state = why;
        HandlerThread.tellToStop(call.thread);
        onInterrupt.accept(call.thread);
    }

    @Override
    public synchronized void close() {
        state = State.CLOSED;
        cancel(extension);
        cancel(timeout);
        cancel(givingUp);
        onClose.run();
    }

    private static void cancel(@Nullable Future<?> task) {
        if (task != null) {
            task.cancel(false);
        }
    }
}
