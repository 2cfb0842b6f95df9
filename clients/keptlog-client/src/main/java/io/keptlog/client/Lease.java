// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import io.keptlog.client.internal.Backoff;
import io.keptlog.client.internal.Request;
import io.keptlog.client.internal.ServerRefused;
import java.io.IOException;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.Executor;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Extends one claim while its events are handled, and interrupts the handler when it should stop. The worker's thread, the timer and a
 * shutdown call it; an interrupt reaches the worker's thread only between {@link #enter} and {@link #leave}.
 */
final class Lease implements AutoCloseable {
    private static final int EXTENSIONS_PER_LEASE = 3;
    private static final long REQUEST_MIN_MILLIS = 1_000;

    private final Connection connection;
    private final ScheduledExecutorService timer;
    private final Executor extensions;
    private final Outage outage;
    private final Consumer<Thread> onInterrupt;
    private final String claimPath;
    private final long intervalMillis;
    private final Backoff backoff = new Backoff();
    private @Nullable Future<?> extension;
    private @Nullable Future<?> handlerLimit;
    private @Nullable Thread handler;
    private State state = State.HELD;

    enum State {
        HELD,
        /** The worker shuts down and cannot wait for the handler. The lease is still extended. */
        CANCELLED,
        /** The handler's time is up, or the server has ended the claim. */
        LOST,
        CLOSED
    }

    /**
     * @param extensions runs each at once, on a thread of its own, so that a stalled partition delays no other lease and no timeout
     * @param onInterrupt gets the thread whose handler should stop
     */
    Lease(
            Connection connection,
            ScheduledExecutorService timer,
            Executor extensions,
            Outage outage,
            Consumer<Thread> onInterrupt,
            String claimPath,
            long leaseMillis) {
        this.connection = connection;
        this.timer = timer;
        this.extensions = extensions;
        this.outage = outage;
        this.onInterrupt = onInterrupt;
        this.claimPath = claimPath;
        this.intervalMillis = leaseMillis / EXTENSIONS_PER_LEASE;
    }

    void start() {
        extendAfter(intervalMillis);
    }

    private synchronized boolean isNeeded() {
        return state == State.HELD || state == State.CANCELLED;
    }

    private synchronized void extendAfter(long millis) {
        if (isNeeded()) {
            extension = timer.schedule(() -> extensions.execute(this::extend), millis, TimeUnit.MILLISECONDS);
        }
    }

    private void extend() {
        long timeoutMillis =
                Math.min(connection.requestTimeout().toMillis(), Math.max(intervalMillis, REQUEST_MIN_MILLIS));
        try {
            var unused = connection.send(
                    Request.json("POST", claimPath + "/extend", Map.of(), Duration.ofMillis(timeoutMillis)));
            backoff.reset();
            outage.succeeded();
            extendAfter(intervalMillis);
        } catch (IOException e) {
            if (Worker.isFinal(e)) {
                end(State.LOST);
            } else if (isNeeded()) {
                outage.failed(e);
                // After a restart a stored claim runs its whole lease again, so an outage alone does not end it.
                long askedMillis = e instanceof ServerRefused refused ? refused.retryAfterMillis() : 0;
                extendAfter(Math.max(askedMillis, Math.min(intervalMillis, backoff.nextMillis(null))));
            }
        } catch (InterruptedException shutDown) {
            Thread.currentThread().interrupt();
        }
    }

    /** Returns false if the handler must not start. */
    synchronized boolean enter(Duration limit) {
        if (state != State.HELD) {
            return false;
        }
        handler = Thread.currentThread();
        handlerLimit = timer.schedule(() -> end(State.LOST), limit.toNanos(), TimeUnit.NANOSECONDS);
        return true;
    }

    /** Also clears an interrupt that was meant for the handler. */
    synchronized State leave() {
        handler = null;
        cancel(handlerLimit);
        var unused = Thread.interrupted();
        return state;
    }

    synchronized boolean isLost() {
        return state == State.LOST;
    }

    synchronized void end(State why) {
        if (state == State.HELD) {
            state = why;
            if (handler != null) {
                handler.interrupt();
                onInterrupt.accept(handler);
            }
        }
    }

    @Override
    public synchronized void close() {
        state = State.CLOSED;
        cancel(extension);
    }

    private static void cancel(@Nullable Future<?> task) {
        if (task != null) {
            task.cancel(false);
        }
    }
}
