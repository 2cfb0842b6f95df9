// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import io.keptlog.client.internal.Answer;
import io.keptlog.client.internal.Request;
import io.keptlog.client.internal.ServerRefused;
import java.io.IOException;
import java.net.http.HttpTimeoutException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;

/**
 * Lets the workers of one client share their requests while it is busy with several groups. Their calls for one server
 * then leave together, at most every 10 ms.
 * Another thread sends them, because the response goes on after each caller has its answer. Thread-safe.
 */
final class WorkerCalls {
    /** The client is busy if its workers have made {@link #RECENT_CALLS} within this time. */
    static final Duration BUSY_TIME = Duration.ofMillis(250);

    private static final int RECENT_CALLS = 32;

    private static final long GATHER_NANOS = TimeUnit.MILLISECONDS.toNanos(10);

    /** A release with the details of a failure can be long. */
    private static final int CALL_MAX_BYTES = SharedRequests.BODY_MAX_BYTES / SharedRequests.CALLS_MAX;

    private final ClientContext client;
    private final long busyNanos;
    private final Lock lock = new ReentrantLock();

    private final long[] recentNanos = new long[RECENT_CALLS];
    private final @Nullable String[] recentGroups = new String[RECENT_CALLS];
    private int oldest;
    private final Map<Integer, Line> byServer = new HashMap<>();

    /** The calls that wait for one server. While there are any, a thread is about to send the first of them. */
    private final class Line {
        final List<Pending> calls = new ArrayList<>();
        final Condition full = lock.newCondition();
        long dueNanos = System.nanoTime();
    }

    private record Pending(Request request, CompletableFuture<Optional<Answer>> result) implements Call {

        @Override
        public void answered(Answer success) {
            result.complete(Optional.of(success));
        }

        @Override
        public void failed(Throwable failure) {
            result.completeExceptionally(failure);
        }

        @Override
        public void sendAlone(ServerRefused refused) {
            result.complete(Optional.empty());
        }
    }

    WorkerCalls(ClientContext client, Duration busyTime) {
        this.busyNanos = busyTime.toNanos();
        this.client = client;
    }

    /** Counts a call of this group, and says whether it should share a request. One with a quarter of all calls does not. */
    boolean shouldShare(String groupPath) {
        long nowNanos = System.nanoTime();
        lock.lock();
        try {
            boolean busy = recentGroups[oldest] != null && nowNanos - recentNanos[oldest] < busyNanos;
            recentNanos[oldest] = nowNanos;
            recentGroups[oldest] = groupPath;
            oldest = (oldest + 1) % RECENT_CALLS;
            int own = 0;
            for (int i = 0; busy && i < RECENT_CALLS; i++) {
                own += groupPath.equals(recentGroups[i]) ? 1 : 0;
            }
            return busy && own < RECENT_CALLS / 4 && client.sharedRequests().isUsable();
        } finally {
            lock.unlock();
        }
    }

    /** One attempt in a shared request. Returns null if the caller must send a request of its own instead. */
    @Nullable
    Answer share(Request request, int owner) throws IOException, InterruptedException {
        client.requireOpen();
        var call = new Pending(request, new CompletableFuture<>());
        if (request.body().length() > CALL_MAX_BYTES || !enqueue(call, client.serverFor(owner))) {
            return null;
        }
        try {
            return call.result
                    .get(TimeUnit.NANOSECONDS.convert(request.timeout()), TimeUnit.NANOSECONDS)
                    .orElse(null);
        } catch (TimeoutException e) {
            throw new HttpTimeoutException(
                    "No reply within " + request.timeout().toMillis() + " ms.");
        } catch (ExecutionException e) {
            if (e.getCause() instanceof IOException failure) {
                throw failure;
            }
            throw new IllegalStateException("A shared request has failed in the client.", e.getCause());
        }
    }

    private boolean enqueue(Pending call, int server) {
        lock.lock();
        try {
            Line line = byServer.computeIfAbsent(server, first -> new Line());
            if (line.calls.size() % SharedRequests.CALLS_MAX == 0
                    && !client.tryInBackground(() -> sendNext(line, server))) {
                return false;
            }
            line.calls.add(call);
            if (line.calls.size() >= SharedRequests.CALLS_MAX) {
                line.full.signal();
            }
            return true;
        } finally {
            lock.unlock();
        }
    }

    private void sendNext(Line line, int server) {
        List<Pending> calls;
        lock.lock();
        try {
            awaitDueOrFull(line);
            List<Pending> first = line.calls.subList(0, Math.min(line.calls.size(), SharedRequests.CALLS_MAX));
            calls = List.copyOf(first);
            first.clear();
            line.dueNanos = System.nanoTime() + GATHER_NANOS;
        } finally {
            lock.unlock();
        }
        client.sharedRequests().send(calls, server, () -> {});
    }

    private static void awaitDueOrFull(Line line) {
        try {
            long leftNanos = line.dueNanos - System.nanoTime();
            while (leftNanos > 0 && line.calls.size() < SharedRequests.CALLS_MAX) {
                var _ = line.full.awaitNanos(leftNanos);
                leftNanos = line.dueNanos - System.nanoTime();
            }
        } catch (InterruptedException closing) {
            // The request then fails at once, and with it the calls.
            Thread.currentThread().interrupt();
        }
    }
}
