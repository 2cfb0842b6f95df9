// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import io.keptlog.client.WorkCalls.Part;
import io.keptlog.client.WorkCalls.Verdict;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Merges the calls of one worker's threads. A thread sends at once unless enough requests are under way. Otherwise it
 * waits in a line, and the first thread of that line later sends one request for all who have joined it. Outcomes and
 * extensions have a line for each partition, so that a stalled partition delays no other. Thread-safe.
 */
final class CallMerger {
    /** While one request waits for its sync, a second one can already reach the server. */
    private static final int REQUESTS_AT_ONCE = 2;

    interface Sender {
        /** @param slots the number of threads that want a job */
        Verdict send(List<Part> parts, int slots) throws IOException, InterruptedException;
    }

    /** @param next the claim that this thread must handle; null if it should just try again */
    record Served(@Nullable Verdict verdict, @Nullable Claim next) {}

    private final Sender sender;
    private final Predicate<Thread> mayStart;
    private final Lock lock = new ReentrantLock();

    private final Map<LineKey, Line> lines = new HashMap<>();

    private record LineKey(Part.Kind kind, int partition) {}

    private final class Waiter {
        final Part part;
        final Thread thread = Thread.currentThread();
        final Condition changed = lock.newCondition();
        boolean wantsJob;

        @Nullable
        Served served;

        @Nullable
        IOException failure;

        Waiter(Part part) {
            this.part = part;
        }

        boolean isAnswered() {
            return served != null || failure != null;
        }

        void answer(Served answer) {
            served = answer;
            changed.signal();
        }
    }

    /** @param stalledNanos the time from which the request no longer holds up its line */
    private record Turn(List<Waiter> waiters, long stalledNanos) {}

    private static final class Line {
        final boolean onlyClaims;
        final Deque<Waiter> waiters = new ArrayDeque<>();
        /** The requests under way, oldest first. */
        final List<Turn> turns = new ArrayList<>();

        Line(LineKey key) {
            onlyClaims = key.kind == Part.Kind.CLAIM;
        }

        /** A second request that waits for jobs would get none that the first does not. */
        long nanosUntilNextTurn() {
            int holding = turns.size() - (onlyClaims ? 1 : REQUESTS_AT_ONCE);
            return holding < 0 ? 0 : turns.get(holding).stalledNanos - System.nanoTime();
        }

        long patienceNanos() {
            return SharedClaim.HOLD_MAX.toNanos() + (onlyClaims ? ClaimFetcher.WAIT.toNanos() : 0);
        }

        void wakeFirst() {
            if (!waiters.isEmpty()) {
                waiters.getFirst().changed.signal();
            }
        }
    }

    /** @param mayStart tells whether a thread may still begin a job */
    CallMerger(Sender sender, Predicate<Thread> mayStart) {
        this.sender = sender;
        this.mayStart = mayStart;
    }

    /** Makes one attempt. If it throws, another thread's part may be the cause. */
    Served call(Part part) throws IOException, InterruptedException {
        var waiter = new Waiter(part);
        Line line;
        lock.lock();
        try {
            line = lines.computeIfAbsent(new LineKey(part.kind(), part.partition()), Line::new);
            line.waiters.add(waiter);
        } finally {
            lock.unlock();
        }
        for (Turn turn = awaitTurn(line, waiter); turn != null; turn = awaitTurn(line, waiter)) {
            send(line, turn);
        }
        if (waiter.served == null) {
            throw Objects.requireNonNull(waiter.failure);
        }
        return waiter.served;
    }

    /** Returns the request that this thread must send, or null when it has its answer. */
    private @Nullable Turn awaitTurn(Line line, Waiter waiter) throws InterruptedException {
        lock.lock();
        try {
            while (!waiter.isAnswered()) {
                long leftNanos = line.nanosUntilNextTurn();
                if (!waiter.equals(line.waiters.peek())) {
                    // The timeouts of the requests ahead limit this wait.
                    waiter.changed.await();
                } else if (leftNanos > 0) {
                    var unused = waiter.changed.awaitNanos(leftNanos);
                } else {
                    Turn turn = nextTurn(line);
                    if (turn != null) {
                        return turn;
                    }
                }
            }
            return null;
        } catch (InterruptedException e) {
            line.waiters.remove(waiter);
            line.wakeFirst();
            throw e;
        } finally {
            lock.unlock();
        }
    }

    /** Takes as many waiters as fit into one request. Returns null if none of them needs a request any more. */
    private @Nullable Turn nextTurn(Line line) {
        List<Waiter> taken = new ArrayList<>();
        long bytes = 0;
        for (Waiter next = line.waiters.peek(); next != null; next = line.waiters.peek()) {
            bytes += next.part.bytes();
            if (bytes > Outcome.REQUEST_MAX_BYTES && !taken.isEmpty()) {
                break;
            }
            line.waiters.remove();
            next.wantsJob = next.part.wantsJob() && mayStart.test(next.thread);
            if (next.wantsJob || !line.onlyClaims) {
                taken.add(next);
            } else {
                next.answer(new Served(null, null));
            }
        }
        line.wakeFirst();
        if (taken.isEmpty()) {
            return null;
        }
        var turn = new Turn(taken, System.nanoTime() + line.patienceNanos());
        line.turns.add(turn);
        return turn;
    }

    private void send(Line line, Turn turn) throws InterruptedException {
        Verdict verdict = null;
        IOException failure = null;
        try {
            verdict =
                    sender.send(turn.waiters.stream().map(waiter -> waiter.part).toList(), (int) turn.waiters.stream()
                            .filter(waiter -> waiter.wantsJob)
                            .count());
        } catch (IOException e) {
            failure = e;
        } finally {
            lock.lock();
            try {
                line.turns.remove(turn);
                if (verdict != null) {
                    handOut(line, turn, verdict);
                } else {
                    fail(turn, failure != null ? failure : new IOException("The request's thread has ended."));
                }
                line.wakeFirst();
            } finally {
                lock.unlock();
            }
        }
    }

    private static void fail(Turn turn, IOException failure) {
        for (Waiter waiter : turn.waiters) {
            waiter.failure = failure;
            waiter.changed.signal();
        }
    }

    private static void handOut(Line line, Turn turn, Verdict verdict) {
        Deque<Claim> claims = new ArrayDeque<>(verdict.claims());
        // Threads that get no job stay in their line, so that each new job does not wake all idle threads. They must
        // leave if they can help with prefetched events.
        boolean othersStay = line.onlyClaims && !claims.isEmpty() && !claims.getFirst().isPrefetched;
        Deque<Waiter> staying = new ArrayDeque<>();
        for (Waiter waiter : turn.waiters) {
            Claim next = waiter.wantsJob ? claims.poll() : null;
            if (next == null && othersStay) {
                staying.push(waiter);
            } else {
                waiter.answer(new Served(verdict, next != null || !waiter.wantsJob ? next : verdict.ifNoJob()));
            }
        }
        staying.forEach(line.waiters::push);
    }
}
