// SPDX-License-Identifier: Apache-2.0
package io.keptlog.spring;

import io.keptlog.client.Event;
import io.keptlog.client.EventHandler;
import io.keptlog.client.KeptlogException;
import io.keptlog.client.Reader;
import io.keptlog.client.internal.LogText;
import java.net.HttpURLConnection;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.function.Supplier;
import org.apache.commons.logging.Log;
import org.apache.commons.logging.LogFactory;
import org.jspecify.annotations.Nullable;
import org.springframework.boot.convert.DurationStyle;

/** Runs a reader, so that this instance gets every event. It keeps its position through a pause, a stop and an outage, but only in memory. */
final class BroadcastContainer extends ListenerContainer {
    private static final Log LOG = LogFactory.getLog(ListenerContainer.class);
    private static final Duration POLL_WAIT = Duration.ofSeconds(20);
    /** For a handler that was interrupted. */
    private static final Duration GRACE = Duration.ofSeconds(5);

    private final Supplier<Reader.Builder> readers;
    private final EventHandler handler;
    private final ThreadFactory threads;
    private final Duration shutdownTimeout;
    private final CompletableFuture<Void> ready = new CompletableFuture<>();
    /** At most one page. */
    private final Queue<Event> unhandled = new ConcurrentLinkedQueue<>();

    private volatile String start;
    private volatile @Nullable Reader reader;
    private volatile boolean isHandling;

    BroadcastContainer(
            List<ListenerEndpoint> listeners,
            Function<Event, Optional<ListenerEndpoint>> failedWith,
            Supplier<Reader.Builder> readers,
            String start,
            EventHandler handler,
            ThreadFactory threads,
            Duration shutdownTimeout) {
        super(listeners, failedWith);
        this.readers = readers;
        this.start = start;
        this.handler = handler;
        this.threads = threads;
        this.shutdownTimeout = shutdownTimeout;
    }

    @Override
    CompletableFuture<Void> ready() {
        return ready;
    }

    @Override
    void run(CompletableFuture<Boolean> stop) {
        Thread reading = threads.newThread(() -> read(stop));
        reading.start();
        stop.join();
        try {
            if (isHandling) {
                TimeUnit.NANOSECONDS.timedJoin(reading, shutdownTimeout.toNanos());
            }
            reading.interrupt();
            reading.join(GRACE.toMillis());
        } catch (InterruptedException e) {
            reading.interrupt();
            Thread.currentThread().interrupt();
        }
    }

    private void read(CompletableFuture<Boolean> stop) {
        while (!stop.isDone()) {
            try {
                Reader positioned = positioned();
                if (unhandled.isEmpty()) {
                    // After a refusal, health should not wait for a long poll.
                    unhandled.addAll(positioned
                            .poll(refusal().isEmpty() ? POLL_WAIT : Duration.ZERO)
                            .events());
                    setRefusal(null);
                } else if (awaitResumed(stop)) {
                    handleNext(stop);
                }
            } catch (KeptlogException e) {
                if (!stop.isDone()) {
                    onFailure(e);
                    var _ = awaitRetry(stop, RETRY_SECONDS);
                }
            }
        }
    }

    private Reader positioned() {
        Reader known = reader;
        if (known == null) {
            Reader.Builder builder = readers.get();
            if (start.equals("now")) {
                builder.fromNow();
            } else if (start.endsWith("ms")) {
                builder.from(Instant.now().minus(DurationStyle.SIMPLE.parse(start)));
            } else if (!start.equals("first")) {
                builder.from(Instant.parse(start));
            }
            known = builder.build();
            reader = known;
            ready.complete(null);
        }
        return known;
    }

    /** Either this thread sees the stop, or the stopping thread sees that a handler runs. */
    private void handleNext(CompletableFuture<Boolean> stop) {
        isHandling = true;
        Event event = stop.isDone() ? null : unhandled.poll();
        if (event != null) {
            try {
                handler.handle(event);
            } catch (Throwable failure) {
                LOG.error(
                        "A broadcast listener failed, and its event is skipped: " + describeFailed(event),
                        LogText.escaped(failure));
            }
            // A handler that leaves its thread interrupted would fail every later poll.
            var _ = Thread.interrupted();
        }
        isHandling = false;
    }

    private void onFailure(KeptlogException why) {
        if ((reader == null && isMissingTopic(why)) || why.code().equals("invalid_cursor")) {
            // The topic is created, or created again, after this moment, so all its events are new.
            reader = null;
            start = "first";
        }
        if (why.status() >= HttpURLConnection.HTTP_BAD_REQUEST
                && why.status() < HttpURLConnection.HTTP_INTERNAL_ERROR) {
            setRefusal(why);
        }
        ready.complete(null);
        LOG.warn("A broadcast listener cannot read, and tries again: listener=" + name() + ": " + why.getMessage());
    }
}
