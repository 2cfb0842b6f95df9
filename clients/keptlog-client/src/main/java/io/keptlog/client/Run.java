// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import io.keptlog.client.internal.LogText;
import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;

/**
 * Jobs of one claim that one thread handles in turn. That thread calls {@link #run}, which makes no requests. The
 * dispatcher calls the other methods to stop the handler and to take the outcomes. An interrupt reaches the thread only
 * during {@link #call}. This object's monitor guards all state, and its holder never takes the dispatcher's lock.
 */
abstract class Run {
    /** How often to look at a handler whose interrupt is held back. */
    private static final long LOOK_NANOS = TimeUnit.MILLISECONDS.toNanos(20);
    /** A longer time could overflow a deadline. */
    private static final long LIMIT_MAX_NANOS = Long.MAX_VALUE / 4;

    final WorkerContext worker;
    final Claim claim;
    final List<ClaimedJob> jobs;

    /** The slots that the dispatcher has counted for this run. Its lock guards this field. */
    int counted;

    private List<ClaimedJob> ended;
    private int withoutOutcome;
    private boolean hasThread;
    private State state = State.HELD;
    private @Nullable Call call;

    enum State {
        HELD,
        /** The worker shuts down and cannot wait for the handler. The lease is still extended. */
        STOPPING,
        /** A handler's time is up. The lease is extended until it has ended, so that the next job of its key does not run beside it. */
        TIMED_OUT,
        /** The server has ended the claim, or the worker has given up on a handler that does not stop. */
        LOST
    }

    /**
     * How a call of the handler has ended.
     *
     * @param state {@code STOPPING} also if it has not started, or if its job is cancelled
     * @param failure null if it has done its work, and in the state {@code STOPPING}
     */
    record Result(State state, @Nullable Throwable failure) {
        static final Result DONE = new Result(State.HELD, null);
        static final Result STOPPED = new Result(State.STOPPING, null);

        boolean isDone() {
            return state == State.HELD && failure == null;
        }
    }

    private static final class Call {
        final Thread thread = Thread.currentThread();
        final List<Event> events;
        final ClaimedJob first;
        /** The end of the time limit, and after a stop the time at which the job is given up. */
        long deadlineNanos;
        /** Set when the handler should stop. */
        @Nullable
        HandlerStop stop;
        /** Whether the handler was told to stop because its job is cancelled. Its time limit still applies. */
        boolean cancelled;

        boolean isGivenUp;

        Call(List<Event> events) {
            this.events = events;
            first = events.getFirst().claimedJob();
            deadlineNanos = System.nanoTime() + nanos(first.tries.rules().timeLimit());
        }

        TimeoutException timedOut() {
            long millis = first.tries.rules().timeLimit().toMillis();
            return new TimeoutException("The handler has passed its time limit of " + millis + " ms.");
        }
    }

    Run(WorkerContext worker, List<ClaimedJob> jobs) {
        this.worker = worker;
        this.claim = jobs.getFirst().claim;
        this.jobs = jobs;
        withoutOutcome = jobs.size();
        ended = new ArrayList<>(withoutOutcome);
    }

    static long nanos(Duration time) {
        return Math.min(TimeUnit.NANOSECONDS.convert(time), LIMIT_MAX_NANOS);
    }

    /** Handles the jobs, and gives each an outcome. Returns how many have reached the handler. */
    final int run() {
        synchronized (this) {
            if (withoutOutcome == 0) {
                return 0;
            }
            hasThread = true;
        }
        try {
            return handle();
        } finally {
            synchronized (this) {
                hasThread = false;
                giveBackRest();
            }
        }
    }

    /** Returns how many jobs have reached the handler. Those that are left without an outcome go back. */
    abstract int handle();

    /** Gives back the jobs that only wait for their turn, if the run allows that while its thread is busy. */
    abstract void takeBack();

    /** Calls the handler for these events, unless one is a last job whose batch has failed. */
    final Result start(List<Event> events) {
        for (Event event : events) {
            JobBatch batch = event.claimedJob().batch();
            if (batch != null && batch.failed() > 0 && !worker.afterFailures().test(event)) {
                String reason = batch.failed() + " of the " + batch.total() + " jobs of its batch "
                        + (batch.failed() == 1 ? "has" : "have") + " failed.";
                return new Result(State.HELD, new BatchFailedException(event, new RejectException(reason)));
            }
        }
        return call(events);
    }

    /** Calls the handler on this thread, unless the run has ended or the job is cancelled. */
    final Result call(List<Event> events) {
        Call own = enter(events);
        if (own == null) {
            return Result.STOPPED;
        }
        Throwable thrown = null;
        try {
            worker.handler().handle(events);
        } catch (Throwable failure) {
            thrown = failure;
        }
        return resultOf(own, leave(own), thrown);
    }

    private synchronized @Nullable Call enter(List<Event> events) {
        if (state != State.HELD || isCancelled(events.getFirst().claimedJob())) {
            return null;
        }
        for (Event event : events) {
            event.claimedJob().markStarted();
        }
        call = new Call(events);
        HandlerThread.beginHandler(call.thread);
        worker.alarm().ringBy(call.deadlineNanos);
        return call;
    }

    /** A batch handler is not stopped for a cancelled job, because it must still finish the others. */
    private boolean isCancelled(ClaimedJob job) {
        return !worker.inBatches() && job.isMarkedCancelled();
    }

    /** @param hasMissedStop whether the handler was told to stop, but cannot have noticed */
    private record Left(State state, boolean hasMissedStop) {}

    /** Clears an interrupt that was meant for the handler. */
    private synchronized Left leave(Call own) {
        call = null;
        if (own.isGivenUp) {
            worker.givenUp().decrementAndGet();
        }
        var left = new Left(state, own.stop != null && own.stop.isMissed() && !own.first.hasShownStop());
        var _ = Thread.interrupted();
        return left;
    }

    private Result resultOf(Call own, Left left, @Nullable Throwable thrown) {
        boolean sawCancellation = !worker.inBatches() && own.first.hasShownCancellation();
        if (thrown == null && left.hasMissedStop && left.state != State.LOST && !sawCancellation) {
            // Nothing could stop the handler, so it has done all its work.
            return Result.DONE;
        }
        if (own.cancelled || sawCancellation) {
            // The server ends a cancelled job as skipped when it is given back.
            worker.notifier().tell(listener -> listener.onCancelled(own.first.event));
            return Result.STOPPED;
        }
        // An application's own shutdown can interrupt a handler before the worker does.
        boolean isShutDown =
                left.state == State.HELD && thrown instanceof InterruptedException && own.first.isStopping();
        return switch (isShutDown ? State.STOPPING : left.state) {
            case HELD -> thrown == null ? Result.DONE : new Result(State.HELD, thrown);
            case STOPPING -> {
                own.events.forEach(this::markInterrupted);
                yield Result.STOPPED;
            }
            case TIMED_OUT -> {
                TimeoutException timedOut = own.timedOut();
                if (thrown != null) {
                    // Its stack shows where the handler was waiting.
                    timedOut.addSuppressed(thrown);
                }
                yield new Result(State.TIMED_OUT, timedOut);
            }
            // A handler that catches its interrupt and returns has not done the work.
            case LOST ->
                new Result(
                        State.LOST,
                        thrown != null ? thrown : new InterruptedException("The handler's claim was lost."));
        };
    }

    private void markInterrupted(Event event) {
        ClaimedJob job = event.claimedJob();
        job.markInterrupted();
        if (job.tries.isLast() && job.reason() == null) {
            tellOfFailure(job, new TimeoutException(Outcome.STOPPED_IN_LAST_TRY));
        }
    }

    /** Returns the outcome that a handler's exception asks for, and tells the listener if that is a failure. */
    final Outcome failed(ClaimedJob job, Throwable failure) {
        Outcome outcome = Outcome.failed(job.event, failure);
        if (!outcome.goesBack()) {
            tellOfFailure(job, failure);
        } else if (failure instanceof UnknownEventException && worker.requests().mayWarnOf("unknown event")) {
            ClientContext.LOG.log(
                    Level.WARNING,
                    "A job goes back to its queue, in case newer code can run it: path=" + worker.requests().groupPath
                            + ". " + LogText.escaped(String.valueOf(failure.getMessage())));
        }
        return outcome;
    }

    final void tellOfFailure(ClaimedJob job, Throwable failure) {
        worker.notifier().tell(listener -> listener.onFailure(job.event, failure));
    }

    /** Only the first outcome of a job counts. */
    final synchronized void end(ClaimedJob job, Outcome outcome) {
        if (!job.hasEnded()) {
            job.end(outcome);
            ended.add(job);
            withoutOutcome--;
        }
    }

    final synchronized void giveBackRest() {
        for (int index = 0; withoutOutcome > 0; index++) {
            ClaimedJob job = jobs.get(index);
            if (!job.hasEnded()) {
                end(job, job.givenBack());
            }
        }
    }

    /**
     * @param ended the jobs that have got an outcome since the last news, in the order in which they did
     * @param load how many slots the run takes, counting each job that waits in a chunk
     */
    record News(List<ClaimedJob> ended, int load) {}

    final synchronized News takeNews() {
        var news = new News(ended, load());
        ended = new ArrayList<>();
        return news;
    }

    /** A handler that was given up still holds its thread. */
    final synchronized int load() {
        return Math.max(hasThread ? 1 : 0, worker.takesWholeClaims() ? Math.min(1, withoutOutcome) : withoutOutcome);
    }

    /** Whether each job has an outcome. */
    final synchronized boolean isOver() {
        return withoutOutcome == 0;
    }

    /** Tells the handler to stop, and starts no further one. Only the first cause counts, unless the claim is lost. {@link #supervise} must follow. */
    final synchronized void stop(State why) {
        boolean isNew = state == State.HELD;
        state = isNew || why == State.LOST ? why : state;
        if (isNew && call != null) {
            call.deadlineNanos = System.nanoTime() + nanos(worker.shutdownTimeout());
            // Only a task's handler hears of every stop in this way. That of an event may take it for a cancellation.
            if (worker.runsHooks()) {
                call.first.markMustStop();
            }
            tellToStop(call);
        }
    }

    private void tellToStop(Call running) {
        if (running.stop == null) {
            running.stop = new HandlerStop(running.thread);
        }
        running.stop.request();
    }

    /** Acts on a lost lease, a cancellation or the end of a time limit, and sets the alarm for the next look. */
    final synchronized void supervise(long nowNanos) {
        Call running = call;
        if (claim.isLost) {
            stop(State.LOST);
        }
        if (running == null) {
            return;
        }
        if (state == State.HELD && !running.cancelled && isCancelled(running.first)) {
            running.cancelled = true;
            tellToStop(running);
        }
        if (state == State.HELD && worker.alarm().hasCome(running.deadlineNanos, nowNanos)) {
            stop(State.TIMED_OUT);
        }
        boolean hasFailed = state == State.TIMED_OUT || state == State.LOST;
        if (hasFailed && withoutOutcome > 0 && worker.alarm().hasCome(running.deadlineNanos, nowNanos)) {
            giveUp(running);
        }
        if (running.stop != null && !running.stop.deliver(state == State.LOST)) {
            worker.alarm().ringBy(nowNanos + LOOK_NANOS);
        }
    }

    private void giveUp(Call running) {
        state = State.LOST;
        running.isGivenUp = true;
        worker.givenUp().incrementAndGet();
        ClaimedJob job = running.first;
        ClientContext.LOG.log(
                Level.ERROR,
                "A handler has not stopped after its " + (claim.isLost ? "lease was lost" : "time limit")
                        + ", so its job is given up: " + job.event);
        if (running.events.size() > 1 || claim.isLost) {
            running.events.forEach(event -> end(event.claimedJob(), Outcome.UNREPORTED));
        } else {
            Outcome rejection = job.rejection();
            end(
                    job,
                    rejection != null
                            ? rejection
                            : job.tries.afterFailure(Outcome.failed(job.event, running.timedOut())));
        }
        giveBackRest();
    }
}
