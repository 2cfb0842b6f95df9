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
    private final List<Event> done = new ArrayList<>();
    private final List<Event> notStarted = new ArrayList<>();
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
            done.add(claim.events.get(finished));
            groups.done(finished);
        }
        // The timer can be late, for example when the whole process was frozen.
        if (done.size() < claim.events.size()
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
            notStarted.addAll(groups.takeRest());
            end(State.ABORTED);
        }
    }

    private synchronized void end(State how) {
        state = how;
        prefetchSizer.handled(done.size(), how == State.ALL_DONE, System.nanoTime() - startNanos);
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
        synchronized (this) {
            abort();
            if (failure == null) {
                notStarted.add(event);
            }
        }
        // Acknowledge first, so that the server does not count dead letters as consecutive when there were successes
        // between them.
        settle();
        if (failure != null) {
            Throwable cause = failure instanceof BatchFailedException named ? named.reason() : failure;
            claim.fail(List.of(event), cause);
            if (!(cause instanceof ReturnException)) {
                listener.onFailure(event, cause);
            }
        }
    }

    private void settle() throws InterruptedException {
        // Each request has a deadline, which limits this wait.
        settling.lockInterruptibly();
        try {
            claim.acknowledge(take(done));
            claim.returnEvents(take(notStarted));
        } finally {
            settling.unlock();
        }
    }

    private synchronized List<Event> take(List<Event> events) {
        List<Event> taken = List.copyOf(events);
        events.clear();
        return taken;
    }
}
