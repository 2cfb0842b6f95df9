// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.log;

import io.keptlog.domain.Deadline;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Two threads that preallocate space and write index files and the checkpoints of idle logs. All logs share them, so tasks must be short.
 * Nothing interrupts them.
 */
final class BackgroundTasks implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(BackgroundTasks.class);
    private static final int THREADS = 2;
    private static final long CLOSE_MILLIS = 60_000;

    private final ScheduledThreadPoolExecutor executor;
    private final AtomicInteger unfinished = new AtomicInteger();

    BackgroundTasks(ThreadFactory threads) {
        executor = new ScheduledThreadPoolExecutor(THREADS, threads);
        executor.setExecuteExistingDelayedTasksAfterShutdownPolicy(false);
    }

    void execute(Runnable task) {
        schedule(task, 0);
    }

    /** Tasks handle their own failures; an exception that escapes one is a bug and is logged. */
    void schedule(Runnable task, long delayNanos) {
        Runnable logged = () -> {
            try {
                task.run();
            } catch (RuntimeException | Error e) {
                LOG.error("Background task failed", e);
            } finally {
                unfinished.decrementAndGet();
            }
        };
        unfinished.incrementAndGet();
        try {
            var _ = executor.schedule(logged, delayNanos, TimeUnit.NANOSECONDS);
        } catch (RejectedExecutionException e) {
            LOG.debug("Skipped a background task because the store is closed", e);
        }
    }

    /** Whether no task is running or scheduled. The answer means nothing after {@link #close}. */
    boolean isIdle() {
        return unfinished.get() == 0;
    }

    /** Waits for running tasks and skips the others. */
    @Override
    public void close() {
        executor.shutdown();
        if (!Deadline.inMillis(CLOSE_MILLIS).awaitTermination(executor)) {
            LOG.warn("A background task is still running after {} ms", CLOSE_MILLIS);
        }
    }
}
