// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain;

import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.SequencedMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;

/**
 * The few places in which {@link LongComputation}s run. A virtual thread keeps its carrier until it waits for something,
 * so without this limit a few searches would leave no carrier for sends (docs/adr/0070).
 *
 * <p>Free places go to the waiting users in round-robin order, so a user gains nothing by starting more computations.
 * The lines need no limit of their own, because the number of requests in progress has one. Thread-safe.
 */
public final class ComputePlaces {
    /** After this time, a computation loses its place if it is blocked, for example in a read from a slow disk. */
    private static final int BLOCKED_MAX_MILLIS = 250;

    private final int count;
    private final Duration waitMax;
    private final ReentrantLock lock = new ReentrantLock();
    private final List<TimeSlice> running = new ArrayList<>();

    /** Each user's waiting computations. The first user gets the next free place. No line is empty. */
    private final SequencedMap<Integer, Deque<TimeSlice>> lines = new LinkedHashMap<>();

    /**
     * @param count how many computations may run at once. It must be less than the number of carriers
     * @param waitMax how long a computation waits for one time slice before its request is refused
     */
    public ComputePlaces(int count, Duration waitMax) {
        this.count = count;
        this.waitMax = waitMax;
    }

    /** One turn of a computation: its thread waits for a place, computes, and frees the place again. */
    final class TimeSlice {
        private final Thread thread = Thread.currentThread();
        private final Condition admitted = lock.newCondition();
        private boolean hasStarted;
        private long startNanos;

        long elapsedNanos() {
            return System.nanoTime() - startNanos;
        }

        private boolean isBlocked() {
            return hasStarted
                    && elapsedNanos() >= TimeUnit.MILLISECONDS.toNanos(BLOCKED_MAX_MILLIS)
                    && thread.getState() != Thread.State.RUNNABLE;
        }
    }

    /** Returns how many computations wait for a place. */
    public int waiting() {
        lock.lock();
        try {
            return lines.values().stream().mapToInt(Deque::size).sum();
        } finally {
            lock.unlock();
        }
    }

    /**
     * Ends the caller's previous time slice, and waits for its next one.
     *
     * @param previous null before a computation's first time slice
     * @param firstInLine whether the caller goes before the same user's other computations
     * @throws KeptlogException SERVER_BUSY if the wait takes too long. The caller then has no place
     */
    TimeSlice await(int user, @Nullable TimeSlice previous, boolean firstInLine) {
        var slice = new TimeSlice();
        var deadline = Deadline.in(waitMax);
        lock.lock();
        try {
            // The user goes behind all who began to wait during the previous time slice.
            Deque<TimeSlice> line = previous == null ? lines.get(user) : lines.remove(user);
            line = line == null ? new ArrayDeque<>() : line;
            lines.put(user, line);
            if (firstInLine) {
                line.addFirst(slice);
            } else {
                line.addLast(slice);
            }
            running.remove(previous);
            fillPlaces();
            while (!Deadline.inMillis(BLOCKED_MAX_MILLIS).await(slice.admitted, () -> running.contains(slice))) {
                if (deadline.passed()) {
                    line.remove(slice);
                    lines.values().removeIf(Deque::isEmpty);
                    throw KeptlogException.retryable(
                            ErrorCode.SERVER_BUSY,
                            "Too many searches and other long computations are in progress; retry in 1 s.",
                            1);
                }
                running.removeIf(TimeSlice::isBlocked);
                fillPlaces();
            }
            slice.hasStarted = true;
            slice.startNanos = System.nanoTime();
            return slice;
        } finally {
            lock.unlock();
        }
    }

    /** Frees the slice's place. It does nothing if the slice has already lost its place. */
    void leave(TimeSlice slice) {
        lock.lock();
        try {
            running.remove(slice);
            fillPlaces();
        } finally {
            lock.unlock();
        }
    }

    private void fillPlaces() {
        while (running.size() < count && !lines.isEmpty()) {
            Map.Entry<Integer, Deque<TimeSlice>> line = lines.pollFirstEntry();
            TimeSlice next = line.getValue().removeFirst();
            running.add(next);
            next.admitted.signal();
            if (!line.getValue().isEmpty()) {
                lines.put(line.getKey(), line.getValue());
            }
        }
    }
}
