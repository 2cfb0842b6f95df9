// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import java.util.concurrent.ThreadFactory;
import java.util.concurrent.atomic.AtomicInteger;

/** Creates the threads of one producer or worker, and recognizes them. */
final class NamedThreads implements ThreadFactory {
    private final String prefix;
    private final boolean daemon;
    private final AtomicInteger count = new AtomicInteger();
    private final ThreadLocal<Boolean> own = new ThreadLocal<>();

    NamedThreads(String prefix, boolean daemon) {
        this.prefix = prefix;
        this.daemon = daemon;
    }

    @Override
    public Thread newThread(Runnable task) {
        Runnable marked = () -> {
            own.set(true);
            task.run();
        };
        var thread = new Thread(marked, prefix + "-" + count.incrementAndGet());
        thread.setDaemon(daemon);
        return thread;
    }

    /** Such a thread must not wait for its owner's work. */
    boolean isCurrent() {
        return own.get() != null;
    }
}
