// SPDX-License-Identifier: Apache-2.0
package io.keptlog.spring;

import io.keptlog.client.Event;
import io.keptlog.client.KeptlogException;
import io.keptlog.client.internal.ServerRefused;
import java.net.HttpURLConnection;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** Gets events for one listener, or for the methods that share them by type. It can be stopped and started again. */
abstract class ListenerContainer {
    static final long RETRY_SECONDS = 5;

    private final List<ListenerEndpoint> listeners;
    private final Function<Event, Optional<ListenerEndpoint>> failedWith;
    private volatile CompletableFuture<Void> resumed = CompletableFuture.allOf();
    private volatile @Nullable KeptlogException refusal;

    /** @param failedWith finds the listener that has failed with an event */
    ListenerContainer(List<ListenerEndpoint> listeners, Function<Event, Optional<ListenerEndpoint>> failedWith) {
        this.listeners = listeners;
        this.failedWith = failedWith;
    }

    /** Runs until {@code stop} completes, on a thread that keeps the JVM alive. The shutdown timeout limits the wait for the result. */
    final CompletableFuture<Void> start(CompletableFuture<Boolean> stop) {
        return CompletableFuture.runAsync(() -> run(stop), task -> {
            var thread = new Thread(task, "keptlog-listener-" + name());
            thread.setDaemon(false);
            thread.start();
        });
    }

    abstract void run(CompletableFuture<Boolean> stop);

    /** Completes when the application may go on without missing an event. */
    CompletableFuture<Void> ready() {
        return CompletableFuture.allOf();
    }

    synchronized void setPaused(boolean paused) {
        if (!paused) {
            resumed.complete(null);
        } else if (!isPaused()) {
            resumed = new CompletableFuture<>();
        }
    }

    final boolean isPaused() {
        return !resumed.isDone();
    }

    /** False if the container is to stop. */
    final boolean awaitResumed(CompletableFuture<Boolean> stop) {
        CompletableFuture.anyOf(resumed, stop).join();
        return !stop.isDone();
    }

    /** False if the container is to stop. */
    static boolean awaitRetry(CompletableFuture<Boolean> stop, long seconds) {
        return !stop.copy().completeOnTimeout(false, seconds, TimeUnit.SECONDS).join();
    }

    /** A proxy without a server may answer 404 too. */
    static boolean isMissingTopic(KeptlogException why) {
        return why.status() == HttpURLConnection.HTTP_NOT_FOUND
                && !why.code().equals(ServerRefused.PROXY_ERROR)
                && !why.code().startsWith("consumer_group_");
    }

    final List<ListenerEndpoint> listeners() {
        return listeners;
    }

    final String name() {
        return String.join(
                ",", listeners.stream().map(ListenerEndpoint::id).distinct().toList());
    }

    /** Describes a failed event for the log. It names all listeners only if none of them takes the event. */
    final String describeFailed(Event event) {
        return "listener=" + failedWith.apply(event).map(ListenerEndpoint::id).orElseGet(this::name) + " partition="
                + event.partition() + " offset=" + event.offset();
    }

    /** Why the listener does not run. */
    final Optional<KeptlogException> refusal() {
        return Optional.ofNullable(refusal);
    }

    final void setRefusal(@Nullable KeptlogException why) {
        refusal = why;
    }
}
