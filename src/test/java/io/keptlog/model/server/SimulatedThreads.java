// SPDX-License-Identifier: Apache-2.0
package io.keptlog.model.server;

import com.github.benmanes.caffeine.cache.Caffeine;
import com.github.benmanes.caffeine.cache.Ticker;
import com.google.common.base.Suppliers;
import io.keptlog.storage.history.Replaces;
import io.keptlog.storage.history.Scheduler;
import io.keptlog.storage.history.SimulatedTime;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.Semaphore;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.LockSupport;

/** Puts the threads, the timed waits and the caches of a whole server under the {@link Scheduler}. */
public final class SimulatedThreads {
    private SimulatedThreads() {}

    @Replaces({Thread.Builder.OfPlatform.class, Thread.Builder.OfVirtual.class})
    public static Thread unstarted(Thread.Builder builder, Runnable task) {
        return Scheduler.current().thread(task);
    }

    @Replaces({Thread.Builder.OfPlatform.class, Thread.Builder.OfVirtual.class})
    public static Thread start(Thread.Builder builder, Runnable task) {
        return startVirtualThread(task);
    }

    @Replaces({Thread.Builder.OfPlatform.class, Thread.Builder.OfVirtual.class})
    public static ThreadFactory factory(Thread.Builder builder) {
        return task -> Scheduler.current().thread(task);
    }

    @Replaces(Thread.class)
    public static Thread startVirtualThread(Runnable task) {
        Thread thread = Scheduler.current().thread(task);
        thread.start();
        return thread;
    }

    @Replaces(LockSupport.class)
    public static void parkNanos(long nanos) {
        SimulatedTime.parkNanos(SimulatedThreads.class, nanos);
    }

    @Replaces(CountDownLatch.class)
    public static boolean await(CountDownLatch latch, long time, TimeUnit unit) throws InterruptedException {
        return within(unit.toNanos(time), latch::await) || latch.getCount() == 0;
    }

    @Replaces(Semaphore.class)
    public static boolean tryAcquire(Semaphore permits, long time, TimeUnit unit) throws InterruptedException {
        return within(unit.toNanos(time), permits::acquire) || permits.tryAcquire();
    }

    @Replaces(Lock.class)
    public static boolean tryLock(Lock lock, long time, TimeUnit unit) throws InterruptedException {
        return within(unit.toNanos(time), lock::lockInterruptibly) || lock.tryLock();
    }

    @Replaces({Future.class, CompletableFuture.class, FutureTask.class})
    public static <T> T get(Future<T> future, long time, TimeUnit unit)
            throws InterruptedException, ExecutionException, TimeoutException {
        if (!within(unit.toNanos(time), () -> future.get()) && !future.isDone()) {
            throw new TimeoutException();
        }
        return future.get();
    }

    private interface Wait<X extends Exception> {
        void run() throws InterruptedException, X;
    }

    /** Returns false if a timer had to interrupt the wait. */
    private static <X extends Exception> boolean within(long nanos, Wait<X> wait) throws InterruptedException, X {
        Scheduler.Timer timer = Scheduler.current().timer(nanos, Thread.currentThread()::interrupt);
        try {
            wait.run();
            return true;
        } catch (InterruptedException e) {
            if (!timer.fired()) {
                throw e;
            }
            return false;
        } finally {
            timer.cancel();
            if (timer.fired()) {
                boolean _ = Thread.interrupted();
            }
        }
    }

    @Replaces(Ticker.class)
    public static Ticker systemTicker() {
        return SimulatedTime::nanoTime;
    }

    @Replaces(Caffeine.class)
    public static Caffeine<Object, Object> newBuilder() {
        return Caffeine.newBuilder().executor(Runnable::run).ticker(systemTicker());
    }

    /** A builder refuses a second ticker. */
    @Replaces(Caffeine.class)
    public static <K, V> Caffeine<K, V> ticker(Caffeine<K, V> builder, Ticker ticker) {
        return builder;
    }

    @Replaces(Caffeine.class)
    public static <K, V> Caffeine<K, V> executor(Caffeine<K, V> builder, Executor executor) {
        return builder;
    }

    @Replaces(Suppliers.class)
    public static <T> com.google.common.base.Supplier<T> memoizeWithExpiration(
            com.google.common.base.Supplier<T> supplier, Duration kept) {
        var cache = newBuilder().expireAfterWrite(kept).build(key -> supplier.get());
        return () -> cache.get(supplier);
    }
}
