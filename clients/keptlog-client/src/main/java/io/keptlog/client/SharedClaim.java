// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Future;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * A claim with prefetched events that several threads of a worker handle together. These threads are its members. The thread that claimed it is
 * the first, and at least one stays until the claim ends. Normally the last member acknowledges all events along with its next claim request.
 *
 * <p>The claim is aborted when an event fails, the {@link WorkerGate} closes, or {@link #HOLD_MAX} has passed. Finished events are then
 * acknowledged, those that have not started are returned, and each running event is acknowledged or released when it ends. Thread-safe.
 */
final class SharedClaim {
    /** The longest time for which a slow job can keep prefetched events away from idle workers. */
    static final Duration HOLD_MAX = Duration.ofMillis(100);

    final Claim claim;
    final Lease lease;
    /** How many threads it can keep busy. */
    final int parallelism;

    private final PrefetchSizer prefetchSizer;
    private final WorkerListener listener;
    private final long startNanos = System.nanoTime();
    /** Held during the requests, because the server takes the acknowledgements of a key only in order. */
    private final Lock settling = new ReentrantLock();

    // Guarded by this object's monitor.
    private final OrderingGroups groups;
    /** The outcomes that the server has not been told, oldest first. */
    private final List<Outcome> unreported = new ArrayList<>();

    private int done;
    private State state = State.OPEN;
    private int members = 1;
    private @Nullable Future<?> limit;

    private enum State {
        OPEN,
        ABORTED,
        ALL_DONE
    }

    SharedClaim(Claim claim, Lease lease, PrefetchSizer prefetchSizer, WorkerListener listener) {
        this.claim = claim;
        this.lease = lease;
        this.prefetchSizer = prefetchSizer;
        this.listener = listener;
        groups = new OrderingGroups(claim.events, claim.order);
        parallelism = groups.parallelism();
    }

    /** @param timeUp calls {@link #timeUp} after {@link #HOLD_MAX} */
    synchronized void limitBy(Future<?> timeUp) {
        limit = timeUp;
    }

    /** Whether another thread would find an event. Once false, it stays false, because a member continues with the ordering group that it unblocks. */
    synchronized boolean needsHelp() {
        return groups.parallelism() > 0;
    }

    /** If it returns true, the calling thread is a member, and must {@link #work}. */
    synchronized boolean join() {
        boolean needed = needsHelp();
        members += needed ? 1 : 0;
        return needed;
    }

    /**
     * Handles events until none is left for this member, and leaves.
     *
     * @param handled runs when this member calls the handler no more, before any request
     * @return whether all events are done and this was the last member. Then it must acknowledge the claim and close the lease
     */
    boolean work(BatchHandler handler, Duration timeout, BooleanSupplier mayStart, Runnable handled)
            throws InterruptedException {
        boolean left = false;
        try {
            for (int index = next(OrderingGroups.NONE, mayStart);
                    index != OrderingGroups.NONE;
                    index = next(index, mayStart)) {
                Event event = claim.events.get(index);
                Lease.Result result = lease.call(handler, List.of(event), timeout);
                if (!result.isDone()) {
                    handled.run();
                    notDone(event, result.failure());
                    return false;
                }
            }
            State ended = leaveIfOpen();
            left = ended != State.ABORTED;
            if (!left) {
                handled.run();
                settle();
            }
            return ended == State.ALL_DONE;
        } finally {
            if (!left) {
                leaveAborted();
            }
        }
    }

    private synchronized int next(int finished, BooleanSupplier mayStart) {
        if (finished != OrderingGroups.NONE) {
            unreported.addAll(Outcome.done(List.of(claim.events.get(finished))));
            done++;
            groups.done(finished);
        }
        // The timer can be late, for example when the whole process was frozen.
        if (done < claim.events.size()
                && (!mayStart.getAsBoolean() || System.nanoTime() - startNanos > HOLD_MAX.toNanos())) {
            abort();
        }
        return groups.start();
    }

    private synchronized State leaveIfOpen() {
        if (state == State.OPEN && --members == 0) {
            end(State.ALL_DONE);
        }
        return state;
    }

    private synchronized void leaveAborted() {
        abort();
        if (--members == 0) {
            lease.close();
        }
    }

    private synchronized void abort() {
        if (state == State.OPEN) {
            unreported.addAll(Outcome.returned(groups.takeRest()));
            end(State.ABORTED);
        }
    }

    private synchronized void end(State how) {
        state = how;
        prefetchSizer.handled(done, how == State.ALL_DONE, System.nanoTime() - startNanos);
        if (limit != null) {
            limit.cancel(false);
        }
    }

    /** Aborts the claim. A thread that is not a member calls it, because all members may be in slow handlers. */
    void timeUp() throws InterruptedException {
        synchronized (this) {
            if (state != State.OPEN) {
                return;
            }
            abort();
        }
        settle();
    }

    /** @param failure null if the handler was never called, or was stopped for a shutdown or a cancelled job */
    private void notDone(Event event, @Nullable Throwable failure) throws InterruptedException {
        Throwable cause = failure instanceof BatchFailedException named ? named.reason() : failure;
        List<Outcome> outcome =
                cause == null ? Outcome.returned(List.of(event)) : Outcome.failed(List.of(event), cause);
        synchronized (this) {
            unreported.addAll(outcome);
            abort();
        }
        settle();
        if (cause != null && !(cause instanceof ReturnException)) {
            listener.onFailure(event, cause);
        }
    }

    private void settle() throws InterruptedException {
        // Each request has a deadline, which limits this wait.
        settling.lockInterruptibly();
        try {
            claim.report(takeUnreported());
        } finally {
            settling.unlock();
        }
    }

    private synchronized List<Outcome> takeUnreported() {
        List<Outcome> taken = List.copyOf(unreported);
        unreported.clear();
        return taken;
    }
}
