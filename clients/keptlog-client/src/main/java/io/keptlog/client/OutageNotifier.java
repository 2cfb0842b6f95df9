// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import io.keptlog.client.internal.NoReply;
import io.keptlog.client.internal.Outage;
import io.keptlog.client.internal.Retry;
import io.keptlog.client.internal.ServerRefused;
import java.io.IOException;
import java.time.Duration;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/** Tells a worker's listener when its requests begin to fail, why they still do, and when they work again. Thread-safe. */
final class OutageNotifier {
    /** A server that stops is replaced within this time if there is another one, so that is no outage yet. */
    private static final Duration CHANGE_OF_SERVER = Duration.ofSeconds(3);

    private final WorkerListener listener;
    private final Consumer<Throwable> listenerFailed;
    private final Outage outage;
    private final LongSupplier nanoClock;
    private final boolean hasOtherServers;
    private boolean inOutage;

    /** When the first request failed that no success has followed. */
    private @Nullable Long failingSinceNanos;

    OutageNotifier(WorkerListener listener, Consumer<Throwable> listenerFailed, LongSupplier nanoClock, int servers) {
        this.nanoClock = nanoClock;
        this.hasOtherServers = servers > 1;
        this.outage = new Outage(nanoClock);
        this.listener = listener;
        this.listenerFailed = listenerFailed;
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
            callListener(() -> report.accept(KeptlogException.of(why)));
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
            callListener(listener::onRecovery);
        }
    }

    /** Catches what the listener throws, because a timer's thread would swallow it. */
    private void callListener(Runnable call) {
        try {
            call.run();
        } catch (RuntimeException | Error e) {
            listenerFailed.accept(e);
        }
    }
}
