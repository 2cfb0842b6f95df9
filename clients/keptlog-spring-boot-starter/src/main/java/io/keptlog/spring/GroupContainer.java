// SPDX-License-Identifier: Apache-2.0
package io.keptlog.spring;

import io.keptlog.client.Event;
import io.keptlog.client.KeptlogException;
import io.keptlog.client.RejectException;
import io.keptlog.client.Worker;
import io.keptlog.client.WorkerListener;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import org.apache.commons.logging.Log;
import org.apache.commons.logging.LogFactory;
import org.jspecify.annotations.Nullable;

/**
 * Runs a worker. If its topic is missing, it tries again, because another application may create it. Any other refusal is final: a new worker would
 * create a deleted group again, and handle the whole topic once more.
 */
final class GroupContainer extends ListenerContainer implements WorkerListener {
    private static final Log LOG = LogFactory.getLog(ListenerContainer.class);

    private final Function<WorkerListener, Worker> starter;
    private @Nullable Worker worker;

    GroupContainer(List<ListenerEndpoint> listeners, Function<WorkerListener, Worker> starter) {
        super(listeners);
        this.starter = starter;
    }

    @Override
    void run(CompletableFuture<Boolean> stop) {
        while (awaitResumed(stop)) {
            setRefusal(null);
            try (Worker running = startWorker()) {
                // A failure has gone to onFatal.
                CompletableFuture.anyOf(stop, running.termination().exceptionally(reported -> null))
                        .join();
            }
            if (refusal().filter(ListenerContainer::isMissingTopic).isEmpty() || !awaitRetry(stop)) {
                return;
            }
        }
    }

    private synchronized Worker startWorker() {
        Worker started = starter.apply(this);
        worker = started;
        setPaused(isPaused());
        return started;
    }

    @Override
    synchronized void setPaused(boolean paused) {
        super.setPaused(paused);
        if (worker == null) {
            return;
        }
        if (paused) {
            worker.pause();
        } else {
            worker.resume();
        }
    }

    @Override
    public void onFatal(KeptlogException why) {
        setRefusal(why);
        if (isMissingTopic(why)) {
            LOG.warn("A listener waits for its topic: listener=" + name() + ": " + why.getMessage());
        } else {
            LOG.error("A listener has stopped: listener=" + name(), why);
        }
    }

    @Override
    public void onFailure(Event event, Throwable failure) {
        LOG.warn(
                (failure instanceof RejectException ? "An event was rejected" : "A listener failed") + ": listener="
                        + name() + " partition=" + event.partition() + " offset=" + event.offset() + " delivery="
                        + event.deliveryCount(),
                failure);
    }
}
