// SPDX-License-Identifier: Apache-2.0
package io.keptlog.spring;

import io.keptlog.client.Event;
import io.keptlog.client.KeptlogException;
import io.keptlog.client.RejectException;
import io.keptlog.client.Worker;
import io.keptlog.client.WorkerListener;
import io.keptlog.client.internal.LogText;
import io.keptlog.client.internal.ServerRefused;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import org.apache.commons.logging.Log;
import org.apache.commons.logging.LogFactory;
import org.jspecify.annotations.Nullable;

/**
 * Runs a worker. If its topic is missing, it tries again, because another application may create it. It also does if access is denied that it
 * had before. Any other refusal is final.
 */
final class GroupContainer extends ListenerContainer implements WorkerListener {
    private static final Log LOG = LogFactory.getLog(ListenerContainer.class);

    private static final long BACKOFF_MAX_SECONDS = 30;

    private final Worker.Builder settings;
    private final Function<Runnable, Worker> starter;
    /** Whether a new group begins at a time that depends on when it is created. */
    private final boolean hasRelativeStart;

    private final CompletableFuture<Void> ready = new CompletableFuture<>();
    private @Nullable Worker worker;
    private volatile boolean hadAccess;
    /** Whether the current worker has reached its group. */
    private volatile boolean isWorking;

    private volatile @Nullable KeptlogException fatal;

    /** @param starter starts a worker with these settings, whose handler runs the given action first */
    GroupContainer(
            List<ListenerEndpoint> listeners,
            Function<Event, Optional<ListenerEndpoint>> failedWith,
            Worker.Builder settings,
            boolean hasRelativeStart,
            Function<Runnable, Worker> starter) {
        super(listeners, failedWith);
        this.settings = settings;
        this.hasRelativeStart = hasRelativeStart;
        this.starter = starter;
    }

    @Override
    CompletableFuture<Void> ready() {
        return hasRelativeStart && !isPaused() ? ready : super.ready();
    }

    @Override
    void run(CompletableFuture<Boolean> stop) {
        settings.listener(this).createGroup(true);
        long pauseSeconds = 1;
        while (awaitResumed(stop)) {
            try (Worker running = startWorker()) {
                // A failure has gone to onFatal.
                CompletableFuture.anyOf(stop, running.termination().exceptionally(reported -> null))
                        .join();
            }
            KeptlogException why = fatal;
            if (why == null || !(isMissingTopic(why) || hasLostAccess(why))) {
                return;
            }
            if (isMissingTopic(why)) {
                expectNewTopic();
                pauseSeconds = RETRY_SECONDS;
            } else if (isWorking) {
                settings.createGroup(false);
                pauseSeconds = 1;
            } else {
                pauseSeconds = Math.min(BACKOFF_MAX_SECONDS, 2 * pauseSeconds);
            }
            if (!awaitRetry(stop, pauseSeconds)) {
                return;
            }
        }
    }

    private void expectNewTopic() {
        hadAccess = true;
        settings.createGroup(true);
        if (hasRelativeStart) {
            // The topic is created after this moment, so all its events are new.
            settings.groupOptions(Map.of("start", "first"));
        }
    }

    private boolean hasLostAccess(KeptlogException why) {
        return hadAccess && ServerRefused.isAccessDenied(why.status(), why.code());
    }

    private void reachedGroup() {
        if (!isWorking) {
            isWorking = true;
            hadAccess = true;
            onAccepted();
            ready.complete(null);
        }
    }

    /** Another thread's request may still succeed after the worker has stopped. */
    private synchronized void onAccepted() {
        setRefusal(fatal);
    }

    private synchronized Worker startWorker() {
        fatal = null;
        isWorking = false;
        Worker started = starter.apply(this::reachedGroup);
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
    public void onIdle() {
        reachedGroup();
    }

    @Override
    public void onOutage(KeptlogException why) {
        if (hasLostAccess(why)) {
            setRefusal(why);
        }
        ready.complete(null);
        LOG.warn("A listener cannot work, and tries again: listener=" + name() + ": " + why.getMessage());
    }

    @Override
    public void onOutageContinues(KeptlogException why) {
        onOutage(why);
    }

    @Override
    public void onRecovery() {
        onAccepted();
        LOG.info("A listener works again: listener=" + name());
    }

    @Override
    public synchronized void onFatal(KeptlogException why) {
        fatal = why;
        setRefusal(why);
        ready.complete(null);
        if (isMissingTopic(why)) {
            LOG.warn("A listener waits for its topic: listener=" + name() + ": " + why.getMessage());
        } else if (hasLostAccess(why)) {
            LOG.error("A listener has stopped, and will start again: listener=" + name() + ": " + why.getMessage());
        } else {
            LOG.error("A listener has stopped: listener=" + name(), why);
        }
    }

    @Override
    public void onFailure(Event event, Throwable failure) {
        LOG.warn(
                (failure instanceof RejectException ? "An event was rejected" : "A listener failed") + ": "
                        + describeFailed(event) + " delivery=" + event.deliveryCount(),
                LogText.escaped(failure));
    }
}
