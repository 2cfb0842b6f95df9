// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import java.util.Objects;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.atomic.AtomicInteger;

/** Creates the threads of one producer or worker, and recognizes them. */
final class NamedThreads implements ThreadFactory {
    private final ThreadFactory factory;
    private final ThreadLocal<Boolean> own = new ThreadLocal<>();

    NamedThreads(String prefix, boolean daemon) {
        this(named(prefix, daemon));
    }

    /** @param factory names the threads itself */
    NamedThreads(ThreadFactory factory) {
        this.factory = factory;
    }

    /** Returns a factory of the threads that call a worker's handler. */
    static NamedThreads forHandlers(String prefix) {
        var count = new AtomicInteger();
        return new NamedThreads(task -> new HandlerThread(task, prefix + "-" + count.incrementAndGet()));
    }

    private static ThreadFactory named(String prefix, boolean daemon) {
        var count = new AtomicInteger();
        return task -> {
            var thread = new Thread(task, prefix + "-" + count.incrementAndGet());
            thread.setDaemon(daemon);
            return thread;
        };
    }

    @Override
    public Thread newThread(Runnable task) {
        Runnable marked = () -> {
            own.set(true);
            task.run();
        };
        return Objects.requireNonNull(factory.newThread(marked), "The thread factory has made no thread.");
    }

    /** Whether this factory created the current thread, which must then not wait for its own producer or worker. */
    boolean isCurrent() {
        return own.get() != null;
    }
}
