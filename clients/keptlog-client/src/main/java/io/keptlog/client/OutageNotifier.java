// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import io.keptlog.client.internal.NoReply;
import io.keptlog.client.internal.Outage;
import io.keptlog.client.internal.Retry;
import java.io.IOException;
import java.util.function.Consumer;
import java.util.function.LongSupplier;

/** Tells a worker's listener when its requests begin to fail, why they still do, and when they work again. Thread-safe. */
final class OutageNotifier {
    private final WorkerListener listener;
    private final Consumer<Throwable> listenerFailed;
    private final Outage outage;
    private boolean inOutage;

    OutageNotifier(WorkerListener listener, Consumer<Throwable> listenerFailed, LongSupplier nanoClock) {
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
        return Retry.isTransient(why);
    }

    synchronized void failed(IOException why) {
        if (outage.shouldReport(why, !inOutage)) {
            Consumer<KeptlogException> report = inOutage ? listener::onOutageContinues : listener::onOutage;
            inOutage = true;
            callListener(() -> report.accept(KeptlogException.of(why)));
        }
    }

    synchronized void succeeded() {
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
