// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain;

import java.time.Duration;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.Semaphore;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * A moment on the monotonic clock after which a wait gives up. An interrupt does not end any of the waits below; the thread's interrupt
 * flag is set again when the wait is over.
 */
public record Deadline(long atNanos) {
    public static Deadline in(Duration wait) {
        return inNanos(wait.toNanos());
    }

    public static Deadline inMillis(long millis) {
        return inNanos(TimeUnit.MILLISECONDS.toNanos(millis));
    }

    public static Deadline inNanos(long nanos) {
        return new Deadline(System.nanoTime() + nanos);
    }

    /** Nanoseconds left; 0 when the deadline has passed. */
    public long remainingNanos() {
        return Math.max(0, atNanos - System.nanoTime());
    }

    public boolean passed() {
        return remainingNanos() == 0;
    }

    /** Parks until the test or the deadline passes. Whoever makes the test pass must unpark this thread. The cheapest wait for a virtual thread. */
    public void parkUntil(BooleanSupplier test) {
        boolean interrupted = false;
        while (!test.getAsBoolean() && !passed()) {
            if (remainingNanos() > Sleepers.ROUND_NANOS / 2) {
                Sleepers.park(this);
            } else {
                LockSupport.parkNanos(this, remainingNanos());
            }
            interrupted |= Thread.interrupted();
        }
        if (interrupted) {
            Thread.currentThread().interrupt();
        }
    }

    /** @return whether the latch reached zero in time */
    public boolean await(CountDownLatch latch) {
        return uninterrupted(() -> latch.await(remainingNanos(), TimeUnit.NANOSECONDS));
    }

    /**
     * Waits until the test passes. The caller holds the condition's lock, and every change that can make the test pass signals the condition.
     *
     * @return whether the test passed in time
     */
    public boolean await(Condition changed, BooleanSupplier test) {
        return awaitResult(changed, () -> test.getAsBoolean() ? true : null) != null;
    }

    /**
     * Tries until an attempt returns a result. The caller holds the condition's lock, and every change that can make an attempt succeed signals the
     * condition.
     *
     * @return the result, or null when the deadline passed
     */
    public <T> @Nullable T awaitResult(Condition changed, Supplier<@Nullable T> attempt) {
        return uninterrupted(() -> {
            T result = attempt.get();
            while (result == null && !passed()) {
                long _ = changed.awaitNanos(remainingNanos());
                result = attempt.get();
            }
            return result;
        });
    }

    /**
     * @throws TimeoutException the deadline passed; the operation goes on
     * @throws ExecutionException with the operation's failure as its cause, without the wrappers that chained futures add
     */
    public <T> T get(Future<T> future) throws ExecutionException, TimeoutException {

        try {
            return Deadline.<T, ExecutionException, TimeoutException>uninterrupted(
                    () -> future.get(remainingNanos(), TimeUnit.NANOSECONDS));
        } catch (ExecutionException e) {
            Throwable failure = e;
            while ((failure instanceof ExecutionException || failure instanceof CompletionException)
                    && failure.getCause() != null) {
                failure = failure.getCause();
            }
            throw new ExecutionException(failure);
        }
    }

    /** As {@link #parkUntil}. Each call adds a listener to the future, so don't poll with it. */
    public void parkUntilDone(CompletableFuture<?> future) {
        if (!future.isDone()) {
            Thread waiter = Thread.currentThread();
            var _ = future.whenComplete((result, failure) -> LockSupport.unpark(waiter));
            parkUntil(future::isDone);
        }
    }

    /** @return whether the thread ended in time */
    public boolean join(Thread thread) {
        return uninterrupted(() -> thread.join(Duration.ofNanos(remainingNanos())));
    }

    /** @return whether all tasks ended in time; the executor must have been shut down */
    public boolean awaitTermination(ThreadPoolExecutor executor) {
        return uninterrupted(() -> executor.awaitTermination(remainingNanos(), TimeUnit.NANOSECONDS));
    }

    /** @return whether a permit was acquired in time */
    public boolean tryAcquire(Semaphore permits) {
        return uninterrupted(() -> permits.tryAcquire(remainingNanos(), TimeUnit.NANOSECONDS));
    }

    /** @return whether the lock was acquired in time */
    public boolean tryLock(Lock lock) {
        return uninterrupted(() -> lock.tryLock(remainingNanos(), TimeUnit.NANOSECONDS));
    }

    private interface Wait<T, X extends Exception, Y extends Exception> {
        T await() throws InterruptedException, X, Y;
    }

    /** Starts the wait again after each interrupt, and sets the flag once at the end. */
    private static <T, X extends Exception, Y extends Exception> T uninterrupted(Wait<T, X, Y> wait) throws X, Y {
        boolean interrupted = false;
        try {
            while (true) {
                try {
                    return wait.await();
                } catch (InterruptedException e) {
                    interrupted = true;
                }
            }
        } finally {
            if (interrupted) {
                Thread.currentThread().interrupt();
            }
        }
    }

    /**
     * Threads that are parked without a timer, until the last round before their deadline wakes them. To set and cancel a timer for a virtual
     * thread, the JDK wakes another thread twice, and nearly all waits end long before their deadline.
     */
    private static final class Sleepers {
        static final long ROUND_NANOS = 500_000_000;
        private static final Map<Thread, Deadline> PARKED = new ConcurrentHashMap<>(1_024);

        /** A round sets this before it looks at the threads, and a thread reads it after it has added itself. So no round misses one. */
        private static volatile long nextRoundNanos = System.nanoTime();

        static {
            new PeriodicTask("deadlines", Duration.ofNanos(ROUND_NANOS), Sleepers::wakeNear).start(Duration.ZERO);
        }

        static void park(Deadline deadline) {
            PARKED.put(Thread.currentThread(), deadline);
            try {
                if (isBeforeNextRound(deadline)) {
                    LockSupport.parkNanos(deadline, deadline.remainingNanos());
                } else {
                    LockSupport.park(deadline);
                }
            } finally {
                PARKED.remove(Thread.currentThread());
            }
        }

        private static boolean isBeforeNextRound(Deadline deadline) {
            return deadline.atNanos - nextRoundNanos < 0;
        }

        private static void wakeNear() {
            nextRoundNanos = System.nanoTime() + ROUND_NANOS;
            PARKED.forEach((thread, deadline) -> {
                if (isBeforeNextRound(deadline)) {
                    LockSupport.unpark(thread);
                }
            });
        }
    }
}
