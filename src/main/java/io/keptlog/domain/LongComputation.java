// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain;

import io.keptlog.domain.catalog.CallerCheck;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * A part of a request that can compute for long, such as a search. Wrap that part in {@link #run}, and call {@link
 * #awaitTimeSlice} before each step of its loop. It then runs in time slices in one of the server's {@link ComputePlaces}.
 *
 * <p>A thread that serves no request, such as one of the background work, needs no place. There these methods only run
 * the work.
 */
public final class LongComputation {
    private static final long SLICE_NANOS = TimeUnit.MILLISECONDS.toNanos(10);

    /** The user id under which the calls that other brokers have forwarded wait. No real user has this id. */
    private static final int OTHER_BROKERS = Integer.MIN_VALUE;

    private static final ScopedValue<Requester> REQUESTER = ScopedValue.newInstance();
    private static final ScopedValue<LongComputation> CURRENT = ScopedValue.newInstance();
    private static final ScopedValue<Boolean> KEEPS_PLACE = ScopedValue.newInstance();

    private final Requester requester;
    private final boolean staysFirst;
    private ComputePlaces.@Nullable TimeSlice slice;
    private boolean hasHadSlice;
    private long waitedNanos;

    private record Requester(ComputePlaces places, int user) {}

    private LongComputation(Requester requester, boolean staysFirst) {
        this.requester = requester;
        this.staysFirst = staysFirst;
    }

    /** Returns the scope in which to serve a request, so that its computations wait in this user's line. */
    public static ScopedValue.Carrier forUser(ComputePlaces places, int user) {
        return ScopedValue.where(REQUESTER, new Requester(places, user));
    }

    /**
     * Returns the scope for a call that another broker may have forwarded. Such calls name no user, so they share one
     * line. A call from this server's own request stays in the line of its user.
     */
    public static ScopedValue.Carrier forForwardedCall(ComputePlaces places) {
        return ScopedValue.where(REQUESTER, REQUESTER.orElse(new Requester(places, OTHER_BROKERS)));
    }

    /** Runs the work, and then frees its place. Inside another computation, the work becomes a part of that one. */
    public static <T> T run(Supplier<T> work) {
        return run(work, false);
    }

    /**
     * Works like {@link #run}, for work that holds much memory. Once it has begun, it pauses only for other users, so
     * one user cannot have many of these half finished.
     */
    public static <T> T runToEnd(Supplier<T> work) {
        return run(work, true);
    }

    private static <T> T run(Supplier<T> work, boolean staysFirst) {
        if (!REQUESTER.isBound() || CURRENT.isBound()) {
            return work.get();
        }
        var computation = new LongComputation(REQUESTER.get(), staysFirst);
        try {
            T result = ScopedValue.where(CURRENT, computation).call(work::get);
            if (computation.hasHadSlice) {
                // Check the caller once more. It may have lost access during the last step, and the work may have
                // caught and ignored the exception of an earlier check.
                CallerCheck.current().ifOld();
            }
            return result;
        } finally {
            computation.leave();
        }
    }

    private void leave() {
        if (slice != null) {
            requester.places.leave(slice);
            slice = null;
        }
    }

    /**
     * Frees the place of the current computation until its next {@link #awaitTimeSlice}. Call this before a wait for
     * another machine. Work of {@link #runToEnd} keeps its place, because its user could otherwise begin many more.
     */
    public static void leavePlace() {
        if (CURRENT.isBound() && !CURRENT.get().staysFirst && !KEEPS_PLACE.isBound()) {
            CURRENT.get().leave();
        }
    }

    /** Runs a call in which {@link #leavePlace} does nothing. Use it for a read whose result is much work. */
    public static <T> T keepingPlace(Supplier<T> call) {
        return ScopedValue.where(KEEPS_PLACE, true).call(call::get);
    }

    /**
     * Waits for a place if the current computation has none yet, or if its time slice is over. Otherwise it only reads
     * the clock. Do not call it while you hold a lock that sends or claims need.
     *
     * @throws KeptlogException SERVER_BUSY if no place became free in time, or the error of the request's {@link CallerCheck}
     */
    public static void awaitTimeSlice() {
        if (CURRENT.isBound()) {
            CURRENT.get().awaitSlice();
        }
    }

    // A virtual thread that yields really gives up its carrier, so the call is more than a hint to the system.
    @SuppressWarnings("ThreadPriorityCheck")
    private void awaitSlice() {
        if (slice != null && slice.elapsedNanos() < SLICE_NANOS) {
            return;
        }
        long beganNanos = System.nanoTime();
        if (slice != null) {
            // If nobody waits for the place, the next call does not park, and other threads may wait for this carrier.
            Thread.yield();
        }
        slice = requester.places.await(requester.user, slice, staysFirst && slice != null);
        hasHadSlice = true;
        waitedNanos += System.nanoTime() - beganNanos;
        CallerCheck.current().ifOld();
    }

    /** Returns the time that the current computation has spent waiting for its time slices. */
    public static long waitedNanos() {
        return CURRENT.isBound() ? CURRENT.get().waitedNanos : 0;
    }
}
