// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;

/**
 * Runs the requests of one producer. Few threads make large batches, but stalled partitions must not hold them all: while requests wait for a
 * thread, each slow request adds one. Thread-safe.
 */
final class SenderThreads implements Executor {
    private static final int THREADS = 16;
    private static final int THREADS_MAX = 1_024;
    private static final long IDLE_SECONDS = 30;
    private static final long SLOW_NANOS = TimeUnit.MILLISECONDS.toNanos(200);

    private final ThreadPoolExecutor pool;
    /** When each request that is in flight began. */
    private final Map<Thread, Long> requests = new ConcurrentHashMap<>();

    private final AtomicBoolean watching = new AtomicBoolean();

    /** @param whenRefused runs if a task comes after the shutdown */
    @SuppressWarnings("ErroneousThreadPoolConstructorChecker") // resize raises the core size.
    SenderThreads(ThreadFactory threads, Runnable whenRefused) {
        pool = new ThreadPoolExecutor(
                THREADS,
                THREADS_MAX,
                IDLE_SECONDS,
                TimeUnit.SECONDS,
                new LinkedBlockingQueue<>(),
                threads,
                (sender, stopped) -> whenRefused.run());
        pool.allowCoreThreadTimeOut(true);
    }

    @Override
    public void execute(Runnable sender) {
        pool.execute(sender);
        watch();
    }

    private void watch() {
        if (!watching.get() && othersWait() && watching.compareAndSet(false, true)) {
            CompletableFuture.delayedExecutor(SLOW_NANOS, TimeUnit.NANOSECONDS, Runnable::run)
                    .execute(this::resize);
        }
    }

    private void resize() {
        long nowNanos = System.nanoTime();
        long slow = requests.values().stream()
                .filter(began -> nowNanos - began >= SLOW_NANOS)
                .count();
        try {
            pool.setCorePoolSize((int) Math.min(THREADS_MAX, THREADS + slow));
        } finally {
            watching.set(false);
        }
        watch();
    }

    void requestBegins(long nowNanos) {
        requests.put(Thread.currentThread(), nowNanos);
    }

    void requestEnded() {
        requests.remove(Thread.currentThread());
    }

    boolean othersWait() {
        return !pool.getQueue().isEmpty();
    }

    boolean isShutdown() {
        return pool.isShutdown();
    }

    void shutdownNow() {
        pool.shutdownNow();
    }
}
