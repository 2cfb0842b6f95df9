// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.tasks;

import io.keptlog.client.KeptlogException;
import io.keptlog.client.Worker;
import io.keptlog.client.internal.Outage;
import io.keptlog.client.internal.Retry;
import io.keptlog.client.internal.ServerRefused;
import java.io.IOException;
import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * Works on one queue. Its own thread declares the queue, starts a {@link Worker}, and then repeats the declaration, because
 * the server drops what no live worker declares. Thread-safe.
 */
final class QueueWorker {
    /** The worker's claims report refused credentials and a deleted queue. */
    private static final Set<Integer> REPORTED_BY_CLAIMS = Set.of(401, 403, 404);

    final WorkedQueue worked;
    final CompletableFuture<Void> started = new CompletableFuture<>();
    final CompletableFuture<Void> ended = new CompletableFuture<>();

    private final UnaryOperator<Worker.Builder> settings;
    private final Thread thread;
    private @Nullable Worker worker;
    private volatile boolean isStopped;
    private boolean isPaused;

    QueueWorker(WorkedQueue worked, UnaryOperator<Worker.Builder> settings) {
        this.worked = worked;
        this.settings = settings;
        // No daemon, because it keeps the JVM alive while the server is away at the start.
        thread = Thread.ofPlatform()
                .name("keptlog-queue-" + worked.queue.name())
                .daemon(false)
                .unstarted(this::run);
    }

    void start() {
        thread.start();
    }

    private void run() {
        try {
            Duration repeatAfter = declareFirst();
            Worker.Builder builder = settings.apply(worked.newWorker());
            if (startWorker(builder)) {
                keepDeclaring(repeatAfter);
            }
        } catch (InterruptedException stopped) {
            Thread.currentThread().interrupt();
        } catch (IOException e) {
            fail(KeptlogException.of(e));
        } catch (RuntimeException | Error e) {
            fail(e);
        } finally {
            if (worker() == null) {
                started.cancel(false);
                ended.complete(null);
            }
        }
    }

    private boolean isClientClosed() {
        try {
            worked.queue.remote().client.requireOpen();
            return false;
        } catch (IllegalStateException closed) {
            return true;
        }
    }

    /** A stop interrupts this thread, and closing the client ends its requests. Neither is a failure. */
    private void fail(Throwable why) {
        if (isStopped || isClientClosed()) {
            QueueListener.LOG.log(Level.DEBUG, "A declaration has ended with its worker.", why);
            return;
        }
        KeptlogException failure =
                why instanceof KeptlogException known ? known : new CannotStartException(why.toString(), why);
        try {
            worked.listener.onFatal(failure);
        } finally {
            started.completeExceptionally(failure);
            ended.completeExceptionally(failure);
        }
    }

    /** Waits for a server that is away, however long that takes. */
    private Duration declareFirst() throws IOException, InterruptedException {
        var outage = new Outage(System::nanoTime);
        Duration repeatAfter = Retry.runWhile(
                (failure, isFirst) -> {
                    boolean mayPass = RemoteQueue.isOutage(failure) && !isStopped;
                    if (mayPass && outage.shouldReport(failure, isFirst)) {
                        Consumer<KeptlogException> tell =
                                isFirst ? worked.listener::onOutage : worked.listener::onOutageContinues;
                        tell.accept(KeptlogException.of(failure));
                    }
                    return mayPass;
                },
                isRetry -> worked.declare("start"));
        if (worked.listener.problem() != null) {
            worked.listener.onRecovery();
        }
        return repeatAfter;
    }

    private boolean startWorker(Worker.Builder builder) {
        Worker running;
        synchronized (this) {
            if (isStopped) {
                return false;
            }
            running = builder.paused(isPaused).start(worked::handle);
            worker = running;
        }
        started.complete(null);
        var _ = running.termination().whenComplete((nothing, failure) -> {
            stop();
            if (failure == null) {
                ended.complete(null);
            } else {
                ended.completeExceptionally(failure);
            }
        });
        return true;
    }

    private void keepDeclaring(Duration first) throws InterruptedException {
        var warnings = new Outage(System::nanoTime);
        for (Duration pause = first; !isStopped; ) {
            TimeUnit.MILLISECONDS.sleep(pause.toMillis());
            try {
                pause = worked.declare("repeat");
            } catch (IOException e) {
                boolean isReported = RemoteQueue.isOutage(e)
                        || (e instanceof ServerRefused refused && REPORTED_BY_CLAIMS.contains(refused.status()));
                if (!isReported && warnings.shouldReport(e, false)) {
                    String queue = worked.queue.name();
                    QueueListener.LOG.log(
                            Level.WARNING,
                            "A queue could not be declared again: queue=" + queue + ": " + e.getMessage());
                }
            }
        }
    }

    /** Null until the queue is declared. */
    synchronized @Nullable Worker worker() {
        return worker;
    }

    synchronized void setPaused(boolean paused) {
        isPaused = paused;
        if (worker != null && paused) {
            worker.pause();
        } else if (worker != null) {
            worker.resume();
        }
    }

    void stop() {
        Worker running;
        synchronized (this) {
            isStopped = true;
            running = worker;
        }
        thread.interrupt();
        if (running != null) {
            running.stop();
        } else {
            // The thread may still wait for a reply, but it starts no worker any more.
            started.cancel(false);
            ended.complete(null);
        }
    }
}
