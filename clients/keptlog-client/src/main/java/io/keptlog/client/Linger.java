// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.IntSupplier;
import java.util.function.LongConsumer;
import java.util.function.LongSupplier;

/**
 * Lets the next request grow while a sender streams to many partitions. A quick server would otherwise get a few messages
 * for each partition in each request, and spend most of its time on requests and appends instead of on messages.
 * Thread-safe.
 */
final class Linger {
    /** After a smaller request, the next one never waits. */
    static final int FROM_MESSAGES = 128;

    /** This time counts from the start of the last request, so it adds nothing to a slow round trip. */
    static final long MAX_NANOS = TimeUnit.MILLISECONDS.toNanos(5);

    /** Senders that wait for their receipts lose only this time, because no message arrives during it. */
    static final long STEP_NANOS = TimeUnit.MICROSECONDS.toNanos(500);

    private final IntSupplier freeBytes;
    private final int requestBytes;
    private final LongSupplier nanoTime;
    private final LongConsumer pause;

    Linger(ProducerContext producer) {
        this(producer.buffer()::availablePermits, producer.batchBytes(), System::nanoTime, LockSupport::parkNanos);
    }

    /** @param freeBytes how much of the producer's buffer is free */
    Linger(IntSupplier freeBytes, int requestBytes, LongSupplier nanoTime, LongConsumer pause) {
        this.freeBytes = freeBytes;
        this.requestBytes = requestBytes;
        this.nanoTime = nanoTime;
        this.pause = pause;
    }

    /** Returns when the next request should be gathered. The parameters describe the request that has just ended. */
    void after(int batches, int messages, long sentNanos) {
        if (batches < 2 || messages < FROM_MESSAGES) {
            return;
        }
        int freeAtFirst = freeBytes.getAsInt();
        int free = freeAtFirst;
        while (nanoTime.getAsLong() + STEP_NANOS - sentNanos <= MAX_NANOS && freeAtFirst - free < requestBytes / 2) {
            pause.accept(STEP_NANOS);
            int before = free;
            free = freeBytes.getAsInt();
            if (free >= before) {
                return;
            }
        }
    }
}
