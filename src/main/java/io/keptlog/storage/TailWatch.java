// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage;

import io.keptlog.domain.Deadline;
import io.keptlog.domain.KeptlogException;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.LockSupport;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Wakes up readers when new messages become visible, or when the log is closed.
 * <p>Thread-safe. {@link #tell} costs one volatile read while nobody waits. Otherwise it starts one virtual thread that wakes all readers, so
 * an append never waits for them.
 * <p>No wake-up is lost: a reader arms the watch, then looks at the log again, then sleeps; an append moves the end first and then tells.
 */
public final class TailWatch {
    private final Runnable whenWatched;
    private final AtomicBoolean armed = new AtomicBoolean();
    private final Set<Runnable> watchers = ConcurrentHashMap.newKeySet(1);
    private volatile @Nullable Supplier<KeptlogException> ended;

    /** For a log that calls {@link #tell} itself. */
    public TailWatch() {
        this(() -> {});
    }

    /**
     * @param whenWatched runs whenever a reader is added, for a log that must ask another broker where it ends
     */
    public TailWatch(Runnable whenWatched) {
        this.whenWatched = whenWatched;
    }

    /**
     * Runs {@code wake} after each change for which the watch was armed.
     *
     * @param wake must return at once and must not throw; sometimes runs although nothing has changed
     */
    public void add(Runnable wake) {
        watchers.add(wake);
        whenWatched.run();
    }

    public void remove(Runnable wake) {
        watchers.remove(wake);
    }

    public boolean isWatched() {
        return !watchers.isEmpty();
    }

    /** Makes the next change wake the readers. Call it before the last look at the log that precedes a sleep. */
    public void arm() {
        armed.set(true);
    }

    /** Call after the visible end has moved, and after the log was closed. */
    public void tell() {
        if (armed.get() && armed.compareAndSet(true, false)) {
            var _ = Thread.ofVirtual().name("tail-watch").start(this::wakeAll);
        }
    }

    /** Call when this end will never move again, although the partition's may. {@link #awaitBeyond} then throws instead of sleeping. */
    public void end(Supplier<KeptlogException> why) {
        ended = why;
        tell();
    }

    /**
     * Waits until the end lies beyond {@code known}. An interrupt does not end the wait; the flag is restored.
     *
     * @return the end now, which is not beyond {@code known} when the deadline has passed
     */
    public long awaitBeyond(long known, LongSupplier end, Deadline deadline) {
        Thread waiting = Thread.currentThread();
        // The permit to run is not enough: if asking for the end parks this thread, it uses the permit up.
        var woken = new AtomicBoolean();
        Runnable wake = () -> {
            woken.set(true);
            LockSupport.unpark(waiting);
        };
        boolean interrupted = false;
        add(wake);
        try {
            arm();
            long now = end.getAsLong();
            while (now <= known && !deadline.passed()) {
                Supplier<KeptlogException> why = ended;
                if (why != null) {
                    throw why.get();
                }
                if (!woken.get()) {
                    LockSupport.parkNanos(this, deadline.remainingNanos());
                }
                woken.set(false);
                interrupted |= Thread.interrupted();
                arm();
                now = end.getAsLong();
            }
            return now;
        } finally {
            remove(wake);
            if (interrupted) {
                waiting.interrupt();
            }
        }
    }

    private void wakeAll() {
        watchers.forEach(Runnable::run);
    }
}
