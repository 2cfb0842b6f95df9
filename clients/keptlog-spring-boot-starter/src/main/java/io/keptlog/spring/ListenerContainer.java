// SPDX-License-Identifier: Apache-2.0
package io.keptlog.spring;

import io.keptlog.client.Event;
import io.keptlog.client.EventHandler;
import io.keptlog.client.KeptlogException;
import io.keptlog.client.RejectException;
import io.keptlog.client.Worker;
import io.keptlog.client.WorkerListener;
import java.net.HttpURLConnection;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.apache.commons.logging.Log;
import org.apache.commons.logging.LogFactory;
import org.jspecify.annotations.Nullable;

/**
 * Runs the worker of one listener. If its topic is missing, it tries again, because another application may create it. Any other refusal is
 * final: a new worker would create a deleted group again, and handle the whole topic once more.
 */
final class ListenerContainer implements WorkerListener {
    private static final Log LOG = LogFactory.getLog(ListenerContainer.class);
    private static final long TOPIC_WAIT_SECONDS = 5;

    private final String name;
    private final Worker.Builder settings;
    private final EventHandler handler;
    private volatile @Nullable KeptlogException refusal;

    ListenerContainer(String name, Worker.Builder settings, EventHandler handler) {
        this.name = name;
        this.settings = settings;
        this.handler = handler;
    }

    /** Runs until {@code stop} completes. The result completes when the worker has ended, which its shutdown timeout limits. */
    CompletableFuture<Void> start(CompletableFuture<Boolean> stop) {
        return CompletableFuture.runAsync(() -> run(stop), task -> {
            var thread = new Thread(task, "keptlog-listener-" + name);
            thread.setDaemon(false);
            thread.start();
        });
    }

    private void run(CompletableFuture<Boolean> stop) {
        do {
            refusal = null;
            try (Worker worker = settings.listener(this).start(handler)) {
                // A failure has gone to onFatal.
                CompletableFuture.anyOf(stop, worker.termination().exceptionally(reported -> null))
                        .join();
            }
        } while (isMissingTopic(refusal)
                && !stop.copy()
                        .completeOnTimeout(false, TOPIC_WAIT_SECONDS, TimeUnit.SECONDS)
                        .join());
    }

    private static boolean isMissingTopic(@Nullable KeptlogException why) {
        return why != null
                && why.status() == HttpURLConnection.HTTP_NOT_FOUND
                && !why.code().startsWith("consumer_group_");
    }

    String name() {
        return name;
    }

    /** Why the listener does not run. */
    Optional<KeptlogException> refusal() {
        return Optional.ofNullable(refusal);
    }

    @Override
    public void onFatal(KeptlogException why) {
        refusal = why;
        if (isMissingTopic(why)) {
            LOG.warn("A listener waits for its topic: listener=" + name + ": " + why.getMessage());
        } else {
            LOG.error("A listener has stopped: listener=" + name, why);
        }
    }

    @Override
    public void onFailure(Event event, Throwable failure) {
        LOG.warn(
                (failure instanceof RejectException ? "An event was rejected" : "A listener failed") + ": listener="
                        + name + " partition=" + event.partition() + " offset=" + event.offset() + " delivery="
                        + event.deliveryCount(),
                failure);
    }
}
