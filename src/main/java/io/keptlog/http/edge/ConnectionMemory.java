// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.edge;

import io.keptlog.domain.Deadline;
import io.keptlog.domain.FreeList;
import io.keptlog.domain.HeapBudget;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.tomcat.util.net.SocketBufferHandler;

/**
 * The heap for what connections do, and the socket buffers that they borrow while they are busy. An idle connection has no buffers, and a waiting
 * request gives its own back, so most of a server's connections cost little. {@code HeapPricesIT} checks the prices against a real heap. Thread-safe.
 */
public final class ConnectionMemory {
    /** An open connection, whatever it does. */
    public static final int CONNECTION_BYTES = 3 << 10;
    /** In addition for TLS: its engine and two buffers for records. */
    public static final int TLS_BYTES = 48 << 10;
    /** In addition for a waiting poll or claim, or an event stream. More if {@link RequestBuffers} cannot shrink Tomcat's buffers. */
    public static final int WAITING_BYTES = (TomcatFields.FOUND != null ? 35 : 108) << 10;
    /** In addition from the first byte of a request to the last of its reply, except while it waits. Bodies have their own share. */
    public static final int BUSY_BYTES = (TomcatFields.FOUND != null ? 116 : 132) << 10;

    /** Read from a socket at once. With Tomcat's 8 KiB, a body of 1,000 × 256 B takes 46 system calls. A whole TLS record must fit. */
    static final int SOCKET_READ_BYTES = 17 << 10;
    /** Written to a socket at once. A poll of 1,000 × 256 B needs less than half of the system time that it needs with 8 KiB. */
    private static final int SOCKET_WRITE_BYTES = 32 << 10;
    /** The same for a few requests at a time, which makes long replies faster. */
    private static final int SOCKET_WRITE_LARGE_BYTES = 128 << 10;
    /** They are outside the heap, where a small container has little room. */
    private static final int LARGE_MAX = Math.clamp(HeapBudget.ofNode().heapBytes() / (16 << 20), 1, 128);
    /** The other buffers that are kept for later requests. */
    private static final int KEPT_MAX = 64;

    private final Kibibytes free;
    private final FreeList<SocketBufferHandler> ordinary = new FreeList<>(KEPT_MAX);
    private final FreeList<SocketBufferHandler> large = new FreeList<>(LARGE_MAX);
    private final AtomicInteger largeInUse = new AtomicInteger();

    /** @param bytes for busy and waiting connections together */
    ConnectionMemory(long bytes) {
        free = new Kibibytes(Math.clamp(bytes >> 10, 0, Integer.MAX_VALUE / 2));
    }

    private static final class Kibibytes extends Semaphore {
        Kibibytes(int permits) {
            super(permits, true);
        }

        void overdraw(int permits) {
            reducePermits(permits);
        }
    }

    /** Outside the heap, they save the JDK a copy of every reply. */
    private static final class LargeBuffers extends SocketBufferHandler {
        LargeBuffers() {
            super(SOCKET_READ_BYTES, SOCKET_WRITE_LARGE_BYTES, true);
        }
    }

    /** Does not wait, and overtakes nobody who does. */
    boolean tryTake(int bytes) {
        return !free.hasQueuedThreads() && free.tryAcquire(bytes >> 10);
    }

    boolean take(int bytes, Deadline deadline) {
        try {
            return free.tryAcquire(bytes >> 10, deadline.remainingNanos(), TimeUnit.NANOSECONDS);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return false;
        }
    }

    /** Never waits or refuses: a request that has waited must be able to answer. New requests then wait for longer. */
    void change(int fromBytes, int toBytes) {
        if (toBytes > fromBytes) {
            free.overdraw((toBytes - fromBytes) >> 10);
        } else if (toBytes < fromBytes) {
            free.release((fromBytes - toBytes) >> 10);
        }
    }

    /** @param tls it copies each record anyway, and gains nothing from large buffers */
    SocketBufferHandler lend(boolean tls) {
        if (!tls) {
            if (largeInUse.incrementAndGet() <= LARGE_MAX) {
                SocketBufferHandler kept = large.poll();
                return kept != null ? kept : new LargeBuffers();
            }
            largeInUse.decrementAndGet();
        }
        SocketBufferHandler kept = ordinary.poll();
        return kept != null ? kept : new SocketBufferHandler(SOCKET_READ_BYTES, SOCKET_WRITE_BYTES, false);
    }

    /** @param reuse false if a thread may still use them */
    void giveBack(SocketBufferHandler lent, boolean reuse) {
        if (reuse) {
            lent.reset();
            (lent instanceof LargeBuffers ? large : ordinary).offer(lent);
        }
        if (lent instanceof LargeBuffers) {
            largeInUse.decrementAndGet();
        }
    }
}
