// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import io.keptlog.client.InFlightBatch.Attempt;
import io.keptlog.client.internal.Transport;
import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.Iterator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Decides when requests for one owner are sent, and which partitions' batches share a request. Each request has a thread and a connection.
 * All topics of a producer use the same dispatcher, except for those that cannot {@link ProduceRequests#canShare share}.
 *
 * <p>Under load, one request is in flight, and the next one carries all partitions that became ready meanwhile. A request starts without waiting if
 * only a few messages are in flight, if it is full, or if those in flight are slow. So the number of requests depends on the load and the latency,
 * not on the number of partitions.
 *
 * <p>Thread-safe. It never calls a {@link PartitionSender} while it holds its own lock.
 */
final class RequestDispatcher {
    /** How many requests may be in flight when they are full. Slow ones do not count. */
    private static final int FULL_REQUESTS_MAX = 8;

    private static final long USUAL_MAX_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

    private final Thresholds thresholds;
    /** Among how many dispatchers the messages are spread. */
    private final int owners;

    private final SenderThreads threads;
    private final SharedRequests shared;
    private final int owner;
    private final Set<PartitionSender> ready = new LinkedHashSet<>();
    /** The requests that have had no partial response. */
    private final List<InFlightRequest> inFlight = new ArrayList<>();
    /** An attempt that did not fit into the last request, and begins the next. */
    private @Nullable Attempt overflow;
    /** Whether a full batch is among the ready ones. */
    private boolean hasFullBatch;
    /** Whether a thread is gathering the next request, or is about to. */
    private boolean gathering;

    /** A moving average of the time that a request takes. */
    private long usualNanos;

    private boolean timerIsSet;

    private boolean threadFailureWasLogged;

    /**
     * When a request does not wait for those in flight.
     *
     * @param fewMessages with fewer in flight, waiting would save little work and double the latency
     * @param slow a request is slow after this time, or the usual one if that is longer, multiplied by the number of requests that wait for their first result. The factor keeps a
     *     server that hangs from getting a request for each partition
     */
    record Thresholds(int fewMessages, Duration slow) {
        static final Thresholds DEFAULT = new Thresholds(8, Duration.ofMillis(10));
    }

    private static final class InFlightRequest {
        final Thread thread = Thread.currentThread();
        final long sentNanos = System.nanoTime();
        final int messages;
        final ProduceRequests firstTopic;

        InFlightRequest(GatheredRequest request) {
            messages = request.messages();
            firstTopic = request.firstTopic();
        }
    }

    RequestDispatcher(ProducerContext producer, int owner) {
        this.owner = owner;
        this.owners = owner == Transport.ANY_SERVER ? 1 : producer.client().servers();
        this.thresholds = producer.thresholds();
        this.threads = producer.threads();
        this.shared = producer.client().sharedRequests();
    }

    /** Makes one dispatcher for each of the client's servers, and one for ANY_SERVER. */
    static Map<Integer, RequestDispatcher> byOwner(ProducerContext producer) {
        return IntStream.range(Transport.ANY_SERVER, producer.client().servers())
                .boxed()
                .collect(Collectors.toMap(owner -> owner, owner -> new RequestDispatcher(producer, owner)));
    }

    /** Has the partition polled for one of the next requests. */
    void ready(PartitionSender partition, boolean isFull) {
        synchronized (this) {
            ready.add(partition);
            hasFullBatch |= isFull;
            if (isCompletingARequest() || !beginGathering()) {
                return;
            }
        }
        start();
    }

    /** Such a thread is about to gather the next request itself, which saves waking another. */
    private boolean isCompletingARequest() {
        for (InFlightRequest request : inFlight) {
            if (request.thread.equals(Thread.currentThread())) {
                return true;
            }
        }
        return false;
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
        try {
            threads.execute(this::run);
        } catch (RuntimeException | Error noThread) {
            startLater(noThread);
        }
    }

    /** The caller may hold attempts that only it can complete, so the failure must not reach it. */
    private synchronized void startLater(Throwable why) {
        gathering = false;
        setTimer();
        if (!threadFailureWasLogged) {
            threadFailureWasLogged = true;
            ClientContext.LOG.log(Level.WARNING, "The producer cannot start a thread, and keeps trying.", why);
        }
    }

    /** Returns true if the caller must see to it that {@link #gather} runs. Call with the lock held. */
    private boolean beginGathering() {
        if (gathering || (ready.isEmpty() && overflow == null)) {
            return false;
        }
        gathering = hasRoom();
        if (!gathering) {
            setTimer();
        }
        return gathering;
    }

    /** On a busy server, all requests take long, and more of them would only add to its work. */
    private long slowNanos() {
        return Math.max(thresholds.slow.toNanos(), usualNanos);
    }

    private boolean hasRoom() {
        long slowBeforeNanos = System.nanoTime() - slowNanos() * requestsPerTopic();
        int recent = 0;
        int messages = 0;
        for (InFlightRequest request : inFlight) {
            recent += request.sentNanos - slowBeforeNanos > 0 ? 1 : 0;
            messages += request.messages;
        }
        return messages * owners < thresholds.fewMessages
                || recent < (hasFullBatch || overflow != null ? FULL_REQUESTS_MAX : 1);
    }

    /** On average, so that many stalled topics do not make the others wait longer than one does. */
    private int requestsPerTopic() {
        if (inFlight.size() <= 1) {
            return inFlight.size();
        }
        Set<ProduceRequests> topics = new HashSet<>();
        inFlight.forEach(request -> topics.add(request.firstTopic));
        return inFlight.size() / topics.size();
    }

    /** Nothing else would notice that a request has become slow. */
    private void setTimer() {
        if (!timerIsSet) {
            timerIsSet = true;
            CompletableFuture.delayedExecutor(slowNanos(), TimeUnit.NANOSECONDS, Runnable::run)
                    .execute(() -> startIf(() -> timerIsSet = false));
        }
    }

    private void run() {
        while (true) {
            GatheredRequest gathered = gather();
            if (gathered.isEmpty()) {
                startIf(() -> gathering = false);
                return;
            }
            var request = new InFlightRequest(gathered);
            startIf(() -> {
                gathering = false;
                inFlight.add(request);
            });
            send(gathered, request);

            synchronized (this) {
                usualNanos += (Math.min(System.nanoTime() - request.sentNanos, USUAL_MAX_NANOS) - usualNanos) / 8;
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

    private void send(GatheredRequest gathered, InFlightRequest request) {
        threads.requestBegins(request.sentNanos);
        try {
            // After a partial response, the request only waits for slow partitions.
            gathered.send(() -> startIf(() -> inFlight.remove(request)));
        } finally {
            threads.requestEnded();
        }
    }

    /** Empty if no ready partition has anything to send. */
    private GatheredRequest gather() {
        var request = new GatheredRequest(shared, owner);
        for (Attempt next = firstAttempt(); next != null; next = nextAttempt()) {
            if (!request.offer(next)) {
                synchronized (this) {
                    overflow = next;
                }
                break;
            }
        }
        return request;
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
