// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.support;

import java.util.concurrent.Executor;
import java.util.concurrent.SynchronousQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;

/**
 * Runs the work that a partition is unavailable for on platform threads. A move takes about twenty round trips. On a virtual thread, each answer
 * would queue behind all requests of a busy broker, while the system wakes a platform thread at once. Idle threads end by themselves.
 */
public final class PriorityExecutor implements Executor {
    private static final int THREADS_MAX = 32;

    private final Executor threads;

    /** @param overflow runs a task when all threads are in use */
    public PriorityExecutor(Executor overflow) {
        threads = new ThreadPoolExecutor(
                0,
                THREADS_MAX,
                1,
                TimeUnit.MINUTES,
                new SynchronousQueue<>(),
                Thread.ofPlatform().daemon().name("partition-move-", 0).factory(),
                (task, pool) -> overflow.execute(task));
    }

    @Override
    public void execute(Runnable task) {
        threads.execute(task);
    }
}
