// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.send;

import io.keptlog.domain.Deadline;
import io.keptlog.domain.catalog.CallerCheck;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import java.util.function.IntFunction;

/**
 * Runs the tasks of one request so that none waits for another, and hands their results to the thread that created it.
 *
 * <p>Most appends never block, and a thread for each would cost more than the append. So a virtual thread runs one task after the other, but first
 * schedules a spare thread, which takes over the remaining tasks as soon as it gets a processor. Only tasks that block keep a thread to themselves.
 */
public final class ParallelTasks<T> implements AutoCloseable {
    /** How often the owner's wait begins anew. The tasks' own deadlines end it. */
    private static final Duration WAIT_SLICE = Duration.ofMinutes(1);

    private final int count;
    private final IntFunction<T> task;
    private final Thread owner = Thread.currentThread();
    private final AtomicInteger next = new AtomicInteger();
    private final AtomicInteger unfinished;
    private final AtomicBoolean hasSpare = new AtomicBoolean();
    private final Queue<T> results = new ConcurrentLinkedQueue<>();
    private volatile boolean ownerWantsAnyResult;

    private ParallelTasks(int count, IntFunction<T> task) {
        this.count = count;
        this.task = task;
        this.unfinished = new AtomicInteger(count);
    }

    /**
     * A single task runs on the calling thread.
     *
     * @param task gets its index. It must have a deadline, and report a failure as its result
     */
    public static <T> ParallelTasks<T> start(int count, IntFunction<T> task) {
        var tasks = new ParallelTasks<>(count, task);
        if (count > 1) {
            tasks.startSpare();
        } else {
            tasks.work();
        }
        return tasks;
    }

    private void startSpare() {
        if (!hasSpare.get() && hasSpare.compareAndSet(false, true)) {
            Thread.startVirtualThread(CallerCheck.inherited(this::work));
        }
    }

    private void work() {
        hasSpare.set(false);
        for (int index = next.getAndIncrement(); index < count; index = next.getAndIncrement()) {
            try {
                if (index + 1 < count) {
                    startSpare();
                }
                results.add(task.apply(index));
            } finally {
                if ((unfinished.decrementAndGet() == 0 && count > 1) || ownerWantsAnyResult) {
                    LockSupport.unpark(owner);
                }
            }
        }
    }

    /** Whether {@link #take} has returned all results. */
    public boolean isDrained() {
        return isFinished() && results.isEmpty();
    }

    private boolean isFinished() {
        return unfinished.get() == 0;
    }

    /** Returns the new results when all tasks have finished, or when some have waited about this long for the others. If the first
     * result takes longer, the machine is busy, and it waits as long again, up to ten times the linger. */
    public List<T> take(Duration linger) {
        long begunNanos = System.nanoTime();
        Deadline.in(linger).parkUntil(this::isFinished);
        if (results.isEmpty()) {
            ownerWantsAnyResult = true;
            await(() -> isFinished() || !results.isEmpty());
            ownerWantsAnyResult = false;
            Deadline.inNanos(Math.min(System.nanoTime() - begunNanos, 10 * linger.toNanos()))
                    .parkUntil(this::isFinished);
        }
        List<T> taken = new ArrayList<>();
        for (T result = results.poll(); result != null; result = results.poll()) {
            taken.add(result);
        }
        return taken;
    }

    private static void await(BooleanSupplier condition) {
        while (!condition.getAsBoolean()) {
            Deadline.in(WAIT_SLICE).parkUntil(condition);
        }
    }

    /** Waits for all tasks, because they use the request's memory. */
    @Override
    public void close() {
        await(this::isFinished);
    }
}
