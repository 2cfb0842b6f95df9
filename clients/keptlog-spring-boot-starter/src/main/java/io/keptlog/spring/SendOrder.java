// SPDX-License-Identifier: Apache-2.0
package io.keptlog.spring;

import java.time.Duration;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import org.apache.commons.logging.Log;
import org.apache.commons.logging.LogFactory;
import org.jspecify.annotations.Nullable;

/**
 * Runs sends on one thread of its own, in the order in which they reserved their slots. Thread-safe; no caller waits for a send, and callers limit
 * how many there are.
 *
 * <p>A transaction reserves its slots just before it commits, while it still holds its locks, and fills them afterwards. So a transaction that waits
 * for those locks gets later slots, even if its thread is the first to return from the commit.
 */
final class SendOrder {
    private static final Log LOG = LogFactory.getLog(SendOrder.class);
    /** A commit that takes longer no longer holds up the others, and its sends go to the end. */
    private static final Duration COMMIT_WAIT = Duration.ofSeconds(10);

    private final Set<Slot> slots = new LinkedHashSet<>();
    private final Thread thread;
    private final Duration commitWait;
    private boolean isSending;
    private boolean isClosed;

    SendOrder(String threadName) {
        this(threadName, COMMIT_WAIT);
    }

    SendOrder(String threadName, Duration commitWait) {
        this.commitWait = commitWait;
        thread = new Thread(this::sendAll, threadName);
        thread.setDaemon(true);
    }

    final class Slot {
        private final long deadlineNanos = System.nanoTime() + commitWait.toNanos();
        private @Nullable Runnable send;

        /** After {@link #close}, the send runs at once on this thread, where it finds its producer closed. */
        void fill(Runnable task) {
            if (!enqueue(this, task)) {
                task.run();
            }
        }

        /** Does nothing if the slot was filled. */
        void cancel() {
            removeIfEmpty(this);
        }
    }

    synchronized Slot reserve() {
        var slot = new Slot();
        slots.add(slot);
        return slot;
    }

    /** For a send outside a transaction. */
    <T> T withSlot(Function<Slot, T> action) {
        Slot slot = reserve();
        try {
            return action.apply(slot);
        } finally {
            slot.cancel();
        }
    }

    private synchronized boolean enqueue(Slot slot, Runnable send) {
        if (isClosed) {
            return false;
        }
        slot.send = send;
        slots.add(slot);
        if (thread.getState() == Thread.State.NEW) {
            thread.start();
        }
        notifyAll();
        return true;
    }

    private synchronized void removeIfEmpty(Slot slot) {
        if (slot.send == null && slots.remove(slot)) {
            notifyAll();
        }
    }

    boolean isOwnThread() {
        return Thread.currentThread().equals(thread);
    }

    private void sendAll() {
        for (Runnable send = next(); send != null; send = next()) {
            try {
                send.run();
            } catch (RuntimeException | Error e) {
                LOG.error("A send has failed unexpectedly.", e);
            }
        }
    }

    /** Returns null after {@link #close}. */
    private synchronized @Nullable Runnable next() {
        isSending = false;
        notifyAll();
        while (!isClosed) {
            long waitNanos = Long.MAX_VALUE;
            if (!slots.isEmpty()) {
                Slot first = slots.iterator().next();
                waitNanos = first.deadlineNanos - System.nanoTime();
                if (first.send != null) {
                    slots.remove(first);
                    isSending = true;
                    return first.send;
                } else if (waitNanos <= 0) {
                    slots.remove(first);
                    notifyAll();
                    LOG.warn("A commit is slow, so the messages of later ones may pass its own: waited=" + commitWait);
                }
            }
            try {
                TimeUnit.NANOSECONDS.timedWait(this, waitNanos);
            } catch (InterruptedException e) {
                LOG.trace("Only closing ends this thread.", e);
            }
        }
        return null;
    }

    /** Waits until every send has run, or for at most the timeout. */
    synchronized void flush(Duration timeout) throws InterruptedException {
        long deadlineNanos = System.nanoTime() + timeout.toNanos();
        while ((isSending || !slots.isEmpty()) && deadlineNanos - System.nanoTime() > 0) {
            TimeUnit.NANOSECONDS.timedWait(this, deadlineNanos - System.nanoTime());
        }
    }

    /** Interrupts the running send, and returns those that have not begun. */
    synchronized List<Runnable> close() {
        isClosed = true;
        thread.interrupt();
        List<Runnable> rest = slots.stream()
                .<Runnable>mapMulti((slot, sends) -> {
                    if (slot.send != null) {
                        sends.accept(slot.send);
                    }
                })
                .toList();
        slots.clear();
        return rest;
    }
}
