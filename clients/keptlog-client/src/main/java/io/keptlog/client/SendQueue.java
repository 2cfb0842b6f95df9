// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;

/**
 * The messages for one partition that have no result yet, oldest first. Any thread adds; one sender at a time looks at the oldest and finishes
 * them, so results come in the order of the messages. Futures complete outside the lock.
 */
final class SendQueue {
    /** A queue grows only while it holds at most so many times the free part of the buffer, so stalled partitions leave room for the others. */
    private static final int SHARE = 7;
    /** Other queues free bytes without waking this one. */
    private static final long LOOK_NANOS = TimeUnit.MILLISECONDS.toNanos(20);

    private final Semaphore buffer;
    private final Deque<Pending> messages = new ArrayDeque<>();
    private final AtomicLong heldBytes = new AtomicLong();
    /** How many of the oldest messages may have reached the server. */
    private int exposed;

    private long added;
    private long finished;
    private boolean hasSender;
    private boolean aborted;

    /** @param buffer gets the bytes of finished messages back */
    SendQueue(Semaphore buffer) {
        this.buffer = buffer;
    }

    /** Waits until this queue may take more of the buffer, and returns false at the deadline. */
    boolean awaitShare(long deadlineNanos) throws InterruptedException {
        while (exceedsShare()) {
            long leftNanos = deadlineNanos - System.nanoTime();
            if (leftNanos <= 0) {
                return false;
            }
            synchronized (this) {
                if (exceedsShare()) {
                    TimeUnit.NANOSECONDS.timedWait(this, Math.min(leftNanos, LOOK_NANOS));
                }
            }
        }
        return true;
    }

    private boolean exceedsShare() {
        return heldBytes.get() > (long) SHARE * buffer.availablePermits();
    }

    /** Returns whether the caller must start a sender. */
    boolean add(Pending message) {
        synchronized (this) {
            if (!aborted) {
                messages.add(message);
                heldBytes.addAndGet(message.bufferBytes());
                added++;
                boolean start = !hasSender;
                hasSender = true;
                return start;
            }
        }
        buffer.release(message.bufferBytes());
        message.future.completeExceptionally(SendException.notStored("closed", "The producer is closed."));
        return false;
    }

    /** If this returns true, the sender must end. */
    synchronized boolean releaseIfEmpty() {
        hasSender = !messages.isEmpty();
        return !hasSender;
    }

    /** The oldest messages, for a request: at least one if there is any. One with an idempotency key goes alone. They stay in the queue. */
    synchronized List<Pending> expose(int messagesMax, int bytesMax) {
        List<Pending> batch = new ArrayList<>(Math.min(messagesMax, messages.size()));
        long bytes = 0;
        for (Pending message : messages) {
            bytes += message.bodyBytes();
            boolean goesAlone = message.idempotencyKey != null;
            if (batch.size() == messagesMax || ((bytes > bytesMax || goesAlone) && !batch.isEmpty())) {
                break;
            }
            batch.add(message);
            if (goesAlone) {
                break;
            }
        }
        exposed = batch.size();
        return batch;
    }

    /** The server has stored none of the exposed messages. */
    synchronized void unexpose() {
        exposed = 0;
    }

    synchronized int exposed() {
        return exposed;
    }

    /** How many of the oldest messages are past their deadline. */
    synchronized int expired(long nowNanos) {
        int count = 0;
        for (Pending message : messages) {
            if (nowNanos - message.deadlineNanos < 0) {
                break;
            }
            count++;
        }
        return count;
    }

    /** Confirms the exposed messages. The last of them is the one before {@code endOffset}, or that is -1. */
    void confirm(Receipt.Batch receipt, long endOffset) {
        List<Pending> done;
        synchronized (this) {
            done = remove(exposed);
        }
        for (int i = 0; i < done.size(); i++) {
            done.get(i).future.complete(new Receipt(receipt, endOffset < 0 ? -1 : endOffset - done.size() + i));
        }
        finished(done.size());
    }

    /** Fails the oldest messages: those that are exposed as unknown, the others as not stored. */
    void fail(int count, KeptlogException why) {
        int unknown;
        List<Pending> done;
        synchronized (this) {
            unknown = exposed;
            done = remove(count);
        }
        var maybe = new SendException(SendException.Outcome.UNKNOWN, why);
        var never = new SendException(SendException.Outcome.NOT_STORED, why);
        for (int i = 0; i < done.size(); i++) {
            done.get(i).future.completeExceptionally(i < unknown ? maybe : never);
        }
        finished(done.size());
    }

    /** Fails all messages, also those that are added later. From any thread. */
    void abort() {
        synchronized (this) {
            aborted = true;
        }
        fail(
                Integer.MAX_VALUE,
                new KeptlogException("closed", 0, "The producer was closed before it had a receipt.", null));
    }

    private List<Pending> remove(int count) {
        List<Pending> removed = new ArrayList<>(Math.min(count, messages.size()));
        int bytes = 0;
        while (removed.size() < count && !messages.isEmpty()) {
            Pending message = messages.remove();
            bytes += message.bufferBytes();
            removed.add(message);
        }
        exposed = Math.max(0, exposed - removed.size());
        heldBytes.addAndGet(-bytes);
        buffer.release(bytes);
        return removed;
    }

    private synchronized void finished(int count) {
        finished += count;
        notifyAll();
    }

    /** How many messages were ever added. */
    synchronized long added() {
        return added;
    }

    /** Waits until so many messages have their results, and returns false at the deadline. */
    synchronized boolean awaitFinished(long count, long deadlineNanos) throws InterruptedException {
        while (finished < count) {
            long leftNanos = deadlineNanos - System.nanoTime();
            if (leftNanos <= 0) {
                return false;
            }
            TimeUnit.NANOSECONDS.timedWait(this, leftNanos);
        }
        return true;
    }
}
