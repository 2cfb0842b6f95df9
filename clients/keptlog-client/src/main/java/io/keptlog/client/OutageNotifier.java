// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import java.io.IOException;
import java.util.function.Consumer;

/** Tells a worker's listener when claims and extensions begin to fail, and when they work again: once each, and in that order. Thread-safe. */
final class OutageNotifier {
    private final WorkerListener listener;
    private final Consumer<Throwable> listenerFailed;
    private boolean inOutage;

    OutageNotifier(WorkerListener listener, Consumer<Throwable> listenerFailed) {
        this.listener = listener;
        this.listenerFailed = listenerFailed;
    }

    synchronized void failed(IOException why) {
        if (!inOutage) {
            inOutage = true;
            callListener(() -> listener.onOutage(KeptlogException.of(why)));
        }
    }

    synchronized void succeeded() {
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
