// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * The messages for one partition that have no result yet, oldest first. Any thread adds. The {@link PartitionSender} drains and finishes the
 * oldest, so results come in the order of the messages. Futures complete outside the lock.
 */
final class SendQueue {
    /** A queue grows only while it holds at most this many times the free part of the buffer, so stalled partitions leave room for the others. */
    private static final int SHARE = 7;
    /** Other queues free bytes without waking this one. */
    private static final long CHECK_INTERVAL_NANOS = TimeUnit.MILLISECONDS.toNanos(20);

    private final Semaphore buffer;
    /** The oldest messages, which may have reached the server. */
    private final Deque<PendingMessage> inFlight = new ArrayDeque<>();

    private final Deque<PendingMessage> unsent = new ArrayDeque<>();
    private final AtomicLong heldBytes = new AtomicLong();
    private long unsentBytes;
    private Wakeup wanted = Wakeup.ANY_MESSAGE;
    private int fullBatchBytes;

    private long added;
    private long finished;
    private boolean aborted;
    private volatile boolean retired;

    /** When the partition's sender wants to be polled. */
    enum Wakeup {
        NONE,
        ANY_MESSAGE,
        /** There are enough unsent bytes for a follower. */
        FULL_BATCH
    }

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
                    TimeUnit.NANOSECONDS.timedWait(this, Math.min(leftNanos, CHECK_INTERVAL_NANOS));
                }
            }
        }
        return true;
    }

    private boolean exceedsShare() {
        return heldBytes.get() > (long) SHARE * buffer.availablePermits();
    }

    /** Returns the wakeup that this message has triggered, which the caller must pass on, or null if the queue is retired. */
    @Nullable
    Wakeup add(PendingMessage message) {
        synchronized (this) {
            if (retired) {
                return null;
            }
            if (!aborted) {
                unsent.add(message);
                unsentBytes += message.bodyBytes();
                heldBytes.addAndGet(message.bufferBytes());
                added++;
                return takeWakeup();
            }
        }
        buffer.release(message.bufferBytes());
        message.future.completeExceptionally(SendException.notStored("closed", "The producer is closed."));
        return Wakeup.NONE;
    }

    /** Asks for one wakeup. Returns it if its condition holds now; otherwise {@link #add} returns it later. */
    synchronized Wakeup wakeOn(Wakeup condition, int fullBytes) {
        wanted = condition;
        fullBatchBytes = fullBytes;
        return takeWakeup();
    }

    private Wakeup takeWakeup() {
        Wakeup condition = wanted;
        boolean holds = switch (condition) {
            case NONE -> false;
            case ANY_MESSAGE -> !inFlight.isEmpty() || !unsent.isEmpty();
            case FULL_BATCH -> hasFollower(fullBatchBytes);
        };
        if (!holds) {
            return Wakeup.NONE;
        }
        wanted = Wakeup.NONE;
        return condition;
    }

    /** Whether at least this many bytes are unsent, and the next batch has sequence numbers. */
    synchronized boolean hasFollower(long bytes) {
        return unsentBytes >= bytes && !unsent.isEmpty() && unsent.getFirst().idempotencyKey == null;
    }

    /** Whether the next message has an idempotency key, and takes at most this many bytes of a body with several batches. */
    synchronized boolean hasIdempotencyKeyNext(long bytesMax) {
        PendingMessage next = unsent.peek();
        return next != null
                && next.idempotencyKey != null
                && next.isRecord
                && MultiBatchBody.length(next.idempotencyKey, next.bodyBytes()) <= bytesMax;
    }

    /** Marks the oldest unsent messages as in flight and returns them: at least one, if there is any. One with an idempotency key goes alone. */
    synchronized List<PendingMessage> drain(int messagesMax, int bytesMax) {
        List<PendingMessage> batch = new ArrayList<>(Math.min(messagesMax, unsent.size()));
        long bytes = 0;
        boolean alone = false;
        while (!alone && batch.size() < messagesMax && !unsent.isEmpty()) {
            PendingMessage message = unsent.getFirst();
            alone = message.idempotencyKey != null;
            if (!batch.isEmpty() && (alone || bytes + message.bodyBytes() > bytesMax)) {
                break;
            }
            bytes += message.bodyBytes();
            batch.add(message);
            inFlight.add(unsent.remove());
        }
        unsentBytes -= bytes;
        return batch;
    }

    /** Marks the newest messages in flight as unsent again, because the server has not stored them. */
    synchronized void requeue(int count) {
        for (int i = 0; i < count && !inFlight.isEmpty(); i++) {
            unsent.addFirst(inFlight.removeLast());
            unsentBytes += unsent.getFirst().bodyBytes();
        }
    }

    /**
     * Removes all messages, none of which may be in flight. They keep their part of the buffer, and the caller must report them as
     * {@link #finished} once other queues have them. If there are none, the queue is retired, and takes no more.
     */
    synchronized List<PendingMessage> takeAllOrRetire() {
        List<PendingMessage> all = new ArrayList<>(unsent);
        unsent.clear();
        unsentBytes = 0;
        heldBytes.set(0);
        retired = all.isEmpty();
        return all;
    }

    boolean isRetired() {
        return retired;
    }

    synchronized int inFlight() {
        return inFlight.size();
    }

    /** How many of the oldest messages are past their deadline. */
    synchronized int expired(long nowNanos) {
        int count = expired(inFlight, nowNanos);
        return count < inFlight.size() ? count : count + expired(unsent, nowNanos);
    }

    private static int expired(Deque<PendingMessage> messages, long nowNanos) {
        int count = 0;
        for (PendingMessage message : messages) {
            if (nowNanos - message.deadlineNanos < 0) {
                break;
            }
            count++;
        }
        return count;
    }

    /** Confirms the messages in flight, except for the {@code later} newest. {@code endOffset} is exclusive, or -1 if their offsets are unknown. */
    void confirm(int later, Receipt.Batch receipt, long endOffset) {
        List<PendingMessage> done;
        synchronized (this) {
            done = remove(Math.max(0, inFlight.size() - later));
        }
        for (int i = 0; i < done.size(); i++) {
            PendingMessage message = done.get(i);
            message.future.complete(new Receipt(
                    receipt, endOffset < 0 ? -1 : endOffset - done.size() + i, message.idHigh, message.idLow));
        }
        finished(done.size());
    }

    /** Fails the oldest messages: those in flight as UNKNOWN, the others as NOT_STORED. */
    void fail(int count, KeptlogException why) {
        int unknown;
        List<PendingMessage> done;
        synchronized (this) {
            unknown = inFlight.size();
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

    private List<PendingMessage> remove(int count) {
        int removable = Math.min(count, inFlight.size() + unsent.size());
        List<PendingMessage> removed = new ArrayList<>(removable);
        int bytes = 0;
        while (removed.size() < removable) {
            PendingMessage message = inFlight.poll();
            if (message == null) {
                message = unsent.remove();
                unsentBytes -= message.bodyBytes();
            }
            bytes += message.bufferBytes();
            removed.add(message);
        }
        heldBytes.addAndGet(-bytes);
        buffer.release(bytes);
        return removed;
    }

    synchronized void finished(int count) {
        finished += count;
        notifyAll();
    }

    /** How many messages were ever added. */
    synchronized long added() {
        return added;
    }

    /** Waits until this many messages have their results or have moved to other queues, and returns false at the deadline. */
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
