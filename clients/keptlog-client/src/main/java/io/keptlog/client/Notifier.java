// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import io.keptlog.client.internal.NoReply;
import io.keptlog.client.internal.Outage;
import io.keptlog.client.internal.Retry;
import io.keptlog.client.internal.ServerRefused;
import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/** Calls a worker's listener, and decides when it hears that requests begin to fail, still do, or work again. Thread-safe. */
final class Notifier {
    /** A server that stops is replaced within this time if there is another one, so that is no outage yet. */
    private static final Duration CHANGE_OF_SERVER = Duration.ofSeconds(3);

    private final WorkerListener listener;
    private final Runnable stopWorker;
    private final AtomicReference<@Nullable KeptlogException> fatal = new AtomicReference<>();
    private final Outage outage;
    private final LongSupplier nanoClock;
    private final boolean hasOtherServers;
    private boolean inOutage;

    /** When the first request failed that no success has followed. */
    private @Nullable Long failingSinceNanos;

    Notifier(WorkerListener listener, Runnable stopWorker, LongSupplier nanoClock, int servers) {
        this.nanoClock = nanoClock;
        this.hasOtherServers = servers > 1;
        this.outage = new Outage(nanoClock);
        this.listener = listener;
        this.stopWorker = stopWorker;
    }

    boolean isFinal(IOException why) {
        return outage.isFinal(why);
    }

    /** Whether to repeat an acknowledgement or a release. If the server is only busy or away, the lease's extensions report that. */
    boolean retriesResult(IOException why) {
        if (outage.toleratesDenial(why) || NoReply.isTlsMismatch(why)) {
            failed(why);
            return true;
        }
        return Retry.isTransient(why) || (why instanceof ServerRefused refused && refused.isProxyWithoutServer());
    }

    synchronized void failed(IOException why) {
        long nowNanos = nanoClock.getAsLong();
        if (failingSinceNanos == null) {
            failingSinceNanos = nowNanos;
        }
        if (!inOutage && isChangeOfServer(why) && nowNanos - failingSinceNanos < CHANGE_OF_SERVER.toNanos()) {
            return;
        }
        if (outage.shouldReport(why, !inOutage)) {
            Consumer<KeptlogException> report = inOutage ? listener::onOutageContinues : listener::onOutage;
            inOutage = true;
            guard(() -> report.accept(KeptlogException.of(why)));
        }
    }

    /** Whether the next request probably reaches a server that works. A load balancer may hide several behind one URL. */
    private boolean isChangeOfServer(IOException why) {
        return why instanceof ServerRefused refused
                ? refused.isShuttingDown()
                : hasOtherServers && Retry.isTransient(why);
    }

    synchronized void succeeded() {
        failingSinceNanos = null;
        outage.succeeded();
        if (inOutage) {
            inOutage = false;
            guard(listener::onRecovery);
        }
    }

    void tell(Consumer<WorkerListener> news) {
        guard(() -> news.accept(listener));
    }

    /** Stops the worker if the listener or the worker's own code throws, because a thread of a pool would swallow that. */
    void guard(Runnable action) {
        try {
            action.run();
        } catch (RuntimeException | Error bug) {
            fatal(new KeptlogException("client_error", 0, bug.toString(), bug));
        }
    }

    /** Stops the worker for good. Only the first cause counts. */
    void fatal(KeptlogException why) {
        boolean isFirst = fatal.compareAndSet(null, why);
        stopWorker.run();
        if (isFirst) {
            tell(told -> told.onFatal(why));
        } else {
            ClientContext.LOG.log(System.Logger.Level.DEBUG, "A worker that has already failed has failed again.", why);
        }
    }

    /** Why the worker has stopped by itself, or null. */
    @Nullable
    KeptlogException failure() {
        return fatal.get();
    }
}
