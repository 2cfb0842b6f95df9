// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import org.junit.jupiter.api.Test;

class HandlerThreadTest {
    @Test
    void anotherThreadThatReadsTheStatusCanTellTheHandlerUnlessItIsThePool() {
        var told = new CompletableFuture<Thread>();
        var checked = new CompletableFuture<Void>();
        try (ExecutorService pool = Executors.newFixedThreadPool(1, NamedThreads.forHandlers("test"))) {
            pool.execute(() -> {
                HandlerThread.beginHandler(Thread.currentThread());
                HandlerThread.tellToStop(Thread.currentThread());
                told.complete(Thread.currentThread());
                // A wait for the future would take the interrupt.
                while (!checked.isDone()) {
                    Thread.onSpinWait();
                }
            });
            try {
                Thread handler = told.join();
                pool.shutdown();
                assertThat(HandlerThread.hasMissedStop(handler)).isTrue();

                assertThat(handler.isInterrupted()).isTrue();
                assertThat(HandlerThread.hasMissedStop(handler)).isFalse();
            } finally {
                checked.complete(null);
            }
        }
    }
}
