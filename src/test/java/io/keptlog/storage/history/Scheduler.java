// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.history;

import java.lang.invoke.MethodHandle;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.util.ArrayList;
import java.util.List;
import java.util.PriorityQueue;
import java.util.Random;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;

/**
 * The threads and the clock of one simulated process. Its threads are virtual threads that the calling thread runs one at a time, in an
 * order that a seed decides; its clock moves a little with each look and, when nobody can run, to the next timer. So the same seed gives
 * the same history. A process is killed by no longer running it: what its threads held is garbage then.
 */
public final class Scheduler {
    private static final MethodHandle NEW_THREAD =
            internal("ThreadBuilders", "newVirtualThread", Executor.class, String.class, int.class, Runnable.class);
    private static final MethodHandle UNBLOCK = internal("VirtualThread", "unblock");
    private static final VarHandle BLOCK_PERMIT = flagOfVirtualThreads("blockPermit");

    /** The process that runs now; one at a time in each class loader. */
    private static @Nullable Scheduler current;

    private final Random random;
    private final List<Carrier> ready = new ArrayList<>();
    private final List<Carrier> blocked = new ArrayList<>();
    private final PriorityQueue<Timer> timers = new PriorityQueue<>();
    private long nanos;
    private long timersMade;
    private boolean killed;
    private int threads;
    private @Nullable Throwable failure;

    /** Something that is due at a time of the simulated clock. */
    public static final class Timer implements Comparable<Timer> {
        private final long atNanos;
        private final long number;
        private final Runnable action;
        private boolean ended;
        private boolean fired;

        private Timer(long atNanos, long number, Runnable action) {
            this.atNanos = atNanos;
            this.number = number;
            this.action = action;
        }

        public void cancel() {
            ended = true;
        }

        public boolean fired() {
            return fired;
        }

        @Override
        public int compareTo(Timer other) {
            return atNanos != other.atNanos ? Long.compare(atNanos, other.atNanos) : Long.compare(number, other.number);
        }
    }

    public Scheduler(Random random, long nanos) {
        this.random = random;
        this.nanos = nanos;
    }

    public static Scheduler current() {
        Scheduler now = current;
        if (now == null) {
            throw new IllegalStateException("no simulated process runs");
        }
        return now;
    }

    private static MethodHandle internal(String type, String name, Class<?>... parameters) {
        try {
            var method = Class.forName("java.lang." + type).getDeclaredMethod(name, parameters);
            method.setAccessible(true);
            return MethodHandles.lookup().unreflect(method);
        } catch (ReflectiveOperationException e) {
            throw new ExceptionInInitializerError(e);
        }
    }

    private static VarHandle flagOfVirtualThreads(String name) {
        try {
            Class<?> type = Class.forName("java.lang.VirtualThread");
            return MethodHandles.privateLookupIn(type, MethodHandles.lookup()).findVarHandle(type, name, boolean.class);
        } catch (ReflectiveOperationException e) {
            throw new ExceptionInInitializerError(e);
        }
    }

    /** A thread of this process, not started. */
    public Thread thread(Runnable task) {
        try {
            var carrier = new Carrier();
            carrier.thread =
                    (Thread) NEW_THREAD.invokeExact((Executor) carrier, "simulated-" + threads++, 0, (Runnable) () -> {
                        try {
                            task.run();
                        } catch (Throwable e) {
                            failure = failure == null ? e : failure;
                        }
                    });
            return carrier.thread;
        } catch (Throwable e) {
            throw new IllegalStateException(e);
        }
    }

    /** Runs one thread. The JDK wakes one that waits for a monitor from a thread of its own, at a moment that no seed decides. */
    private final class Carrier implements Executor {
        private Thread thread;
        private volatile @Nullable Runnable continuation;
        private volatile boolean waitsForMonitor;

        @Override
        public void execute(Runnable next) {
            if (!waitsForMonitor) {
                ready.add(place(), this);
            }
            continuation = next;
        }

        /** A pool interrupts its threads in the order of their identity hashes, which no seed decides, so they are sorted. */
        private int place() {
            int place = ready.size();
            while (place > 0 && thread.isInterrupted() && ready.get(place - 1).isInterruptedAndNewerThan(thread)) {
                place--;
            }
            return place;
        }

        private boolean isInterruptedAndNewerThan(Thread other) {
            return thread.isInterrupted() && thread.threadId() > other.threadId();
        }

        void run() {
            Runnable next = continuation;
            continuation = null;
            waitsForMonitor = false;
            // The JDK's own thread may have left a permit from the last wait, which would end the next wait at once.
            BLOCK_PERMIT.setVolatile(thread, false);
            next.run();
            if (thread.getState() == Thread.State.BLOCKED) {
                waitsForMonitor = true;
                blocked.add(this);
            }
        }

        /** Lets the thread try its monitor again. */
        void retry() {
            try {
                UNBLOCK.invoke(thread);
            } catch (Throwable e) {
                throw new IllegalStateException(e);
            }
            while (continuation == null) {
                Thread.yield();
            }
            run();
        }
    }

    /** @return whether a thread has got its monitor */
    private boolean retryBlocked() {
        List<Carrier> waiting = List.copyOf(blocked);
        blocked.clear();
        waiting.forEach(Carrier::retry);
        return blocked.size() < waiting.size() || !ready.isEmpty();
    }

    public long nanos() {
        return nanos++;
    }

    /** Time passes. */
    public void pass(long duration) {
        nanos += duration;
    }

    public Timer timer(long delayNanos, Runnable action) {
        var timer = new Timer(nanos + Math.max(0, delayNanos), timersMade++, action);
        timers.add(timer);
        return timer;
    }

    /** Chooses with the process's own seed. */
    int choose(int bound) {
        return random.nextInt(bound);
    }

    long chooseLong() {
        return random.nextLong();
    }

    /** The calling thread, and every other one, runs no more. */
    void kill() {
        killed = true;
        while (true) {
            java.util.concurrent.locks.LockSupport.park();
        }
    }

    /**
     * Runs the task and every thread that it starts until the task has ended or the process was killed.
     *
     * @return whether the task has ended
     * @throws AssertionError nobody can run and nothing is due, or a thread ended with an exception
     */
    public boolean run(Runnable task) {
        Scheduler before = current;
        current = this;
        try {
            Thread main = thread(task);
            main.start();
            while (main.isAlive() && !killed && failure == null) {
                step();
            }
            Throwable failed = failure;
            if (failed instanceof Error error) {
                throw error;
            } else if (failed != null) {
                throw new AssertionError("a thread of the store ended", failed);
            }
            return !killed;
        } finally {
            current = before;
        }
    }

    private void step() {
        if (ready.isEmpty()) {
            if (retryBlocked()) {
                return;
            }
            Timer due = timers.poll();
            if (due == null) {
                throw new AssertionError("every thread waits and nothing is due");
            }
            if (!due.ended) {
                nanos = Math.max(nanos, due.atNanos);
                due.fired = true;
                due.action.run();
            }
            return;
        }
        int chosen = ready.size() == 1 ? 0 : random.nextInt(ready.size());
        Carrier next = ready.get(chosen);
        Carrier last = ready.removeLast();
        if (chosen < ready.size()) {
            ready.set(chosen, last);
        }
        next.run();
        fireDue();
    }

    private void fireDue() {
        Timer next = timers.peek();
        while (next != null && (next.ended || next.atNanos <= nanos)) {
            timers.poll();
            if (!next.ended) {
                next.fired = true;
                next.action.run();
            }
            next = timers.peek();
        }
    }
}
