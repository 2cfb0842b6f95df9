// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import io.keptlog.client.InFlightBatch.Attempt;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Decides when one topic's requests are sent, and which partitions' batches share a request. Each request has a thread and a connection.
 *
 * <p>Normally one request is in flight, and the next one carries all partitions that became ready meanwhile. Another request starts without waiting
 * if it is full, or if those in flight are slow. So the number of requests depends on the load and the latency, not on the number of partitions.
 *
 * <p>Thread-safe. It never calls a {@link PartitionSender} while it holds its own lock.
 */
final class RequestDispatcher {
    /** How many requests may be in flight when they are full. Slow ones do not count. */
    private static final int FULL_REQUESTS_MAX = 8;

    /**
     * A request is slow after this time, multiplied by the number of requests that wait for their first result. The factor keeps a server that hangs
     * from getting a request for each partition.
     */
    private final long slowNanos;

    private final SenderThreads threads;
    private final ProduceRequests requests;
    private final Set<PartitionSender> ready = new LinkedHashSet<>();
    /** The requests that have had no partial response. */
    private final List<InFlightRequest> inFlight = new ArrayList<>();
    /** An attempt that did not fit into the last request, and begins the next. */
    private @Nullable Attempt overflow;
    /** Whether a full batch is among the ready ones. */
    private boolean hasFullBatch;
    /** Whether a thread is gathering the next request, or is about to. */
    private boolean gathering;

    private boolean timerIsSet;

    private static final class InFlightRequest {
        final long sentNanos = System.nanoTime();
    }

    RequestDispatcher(ProducerContext producer, ProduceRequests requests) {
        this.slowNanos = producer.slowRequest().toNanos();
        this.threads = producer.threads();
        this.requests = requests;
    }

    String eventsPath() {
        return requests.eventsPath();
    }

    /** Has the partition polled for one of the next requests. */
    void ready(PartitionSender partition, boolean isFull) {
        startIf(() -> {
            ready.add(partition);
            hasFullBatch |= isFull;
        });
    }

    /** Makes a change under the lock, and starts a thread if a request may begin afterwards. */
    private void startIf(Runnable change) {
        synchronized (this) {
            change.run();
            if (!beginGathering()) {
                return;
            }
        }
        start();
    }

    private void start() {
        boolean started = false;
        try {
            threads.execute(this::run);
            started = true;
        } finally {
            if (!started) {
                synchronized (this) {
                    gathering = false;
                    setTimer();
                }
            }
        }
    }

    /** Returns true if the caller must see to it that {@link #gather} runs. Call with the lock held. */
    private boolean beginGathering() {
        if (gathering || (ready.isEmpty() && overflow == null)) {
            return false;
        }
        int limit = hasFullBatch || overflow != null ? FULL_REQUESTS_MAX : 1;
        gathering = inFlight.size() < limit || !requests.canCombine() || recentRequests() < limit;
        if (!gathering) {
            setTimer();
        }
        return gathering;
    }

    private int recentRequests() {
        long slowBeforeNanos = System.nanoTime() - slowNanos * inFlight.size();
        int recent = 0;
        for (InFlightRequest request : inFlight) {
            recent += request.sentNanos - slowBeforeNanos > 0 ? 1 : 0;
        }
        return recent;
    }

    /** Nothing else would notice that a request has become slow. */
    private void setTimer() {
        if (!timerIsSet) {
            timerIsSet = true;
            CompletableFuture.delayedExecutor(slowNanos, TimeUnit.NANOSECONDS, Runnable::run)
                    .execute(() -> startIf(() -> timerIsSet = false));
        }
    }

    private void run() {
        while (true) {
            List<Attempt> attempts = gather();
            var request = new InFlightRequest();
            startIf(() -> {
                gathering = false;
                if (!attempts.isEmpty()) {
                    inFlight.add(request);
                }
            });
            if (attempts.isEmpty()) {
                return;
            }
            send(attempts, request);
            synchronized (this) {
                inFlight.remove(request);
                if (!beginGathering()) {
                    return;
                }
            }
            if (threads.othersWait() || threads.isShutdown()) {
                // Other topics get this thread first.
                start();
                return;
            }
        }
    }

    private void send(List<Attempt> attempts, InFlightRequest request) {
        threads.requestBegins(request.sentNanos);
        try {
            // After a partial response, the request only waits for slow partitions.
            requests.send(attempts, () -> startIf(() -> inFlight.remove(request)));
        } finally {
            threads.requestEnded();
        }
    }

    /** The attempts for one request; none if no ready partition has anything to send. */
    private List<Attempt> gather() {
        List<Attempt> attempts = new ArrayList<>();
        long bytes = 0;
        for (Attempt next = firstAttempt(); next != null; next = nextAttempt()) {
            bytes += MultiBatchBody.length(next);
            if (!attempts.isEmpty() && !requests.canCombine(attempts, next, bytes)) {
                synchronized (this) {
                    overflow = next;
                }
                break;
            }
            attempts.add(next);
        }
        return attempts;
    }

    private @Nullable Attempt firstAttempt() {
        Attempt first;
        synchronized (this) {
            first = overflow;
            overflow = null;
        }
        return first != null ? first : nextAttempt();
    }

    private @Nullable Attempt nextAttempt() {
        for (PartitionSender partition = nextReady(); partition != null; partition = nextReady()) {
            Attempt attempt = partition.poll();
            if (attempt != null) {
                return attempt;
            }
        }
        return null;
    }

    private synchronized @Nullable PartitionSender nextReady() {
        Iterator<PartitionSender> oldestFirst = ready.iterator();
        if (!oldestFirst.hasNext()) {
            hasFullBatch = false;
            return null;
        }
        PartitionSender partition = oldestFirst.next();
        oldestFirst.remove();
        return partition;
    }
}
