// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service;

import io.keptlog.domain.Deadline;
import io.keptlog.domain.Durability.Visibility;
import io.keptlog.storage.PartitionLog;
import io.keptlog.storage.TailWatch;
import java.util.concurrent.Semaphore;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * One reader. It watches one log at a time and sleeps until that log changes, the server stops, or another thread wakes it. Only the
 * reading thread may use it, except for {@link #wake}.
 */
public final class LiveReader implements AutoCloseable {
    private final Consumer<LiveReader> closed;
    private final BooleanSupplier stopping;
    private final Runnable alsoWake;
    private final Runnable wake = this::wake;
    private final Semaphore wakes = new Semaphore(0);
    private @Nullable TailWatch watch;

    /** @param closed is told of each {@link #close}, which may be repeated */
    LiveReader(BooleanSupplier stopping, Runnable alsoWake, Consumer<LiveReader> closed) {
        this.stopping = stopping;
        this.alsoWake = alsoWake;
        this.closed = closed;
    }

    public boolean isStopping() {
        return stopping.getAsBoolean();
    }

    public void watch(PartitionLog log, Visibility visibility) {
        TailWatch wanted = log.watch(visibility);
        if (wanted != watch) {
            unwatch();
            watch = wanted;
            wanted.add(wake);
        }
    }

    /** Call this before the last read that precedes a sleep: every later change of the log ends that sleep. */
    public void arm() {
        if (watch != null) {
            watch.arm();
        }
    }

    /** Returns at once if the reader was woken since the last sleep. */
    public void sleep(long nanos) {
        Deadline.inNanos(nanos).tryAcquire(wakes);
        wakes.drainPermits();
    }

    public void wake() {
        wakes.release();
        alsoWake.run();
    }

    private void unwatch() {
        if (watch != null) {
            watch.remove(wake);
            watch = null;
        }
    }

    @Override
    public void close() {
        unwatch();
        closed.accept(this);
    }
}
