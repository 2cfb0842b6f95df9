// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.replication;

import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.LongConsumer;
import java.util.function.LongSupplier;

/**
 * Slows the audit down. Checks keep to the rate. While copies are being restored, the audit goes as fast as it can if this
 * broker has no clients, and otherwise rests twice as long as it has worked, but never longer than the rate would make it. For
 * one thread at a time, but any may ask for {@link #copiedPerSecond}.
 */
final class AuditPace {
    private static final long SECOND_NANOS = TimeUnit.SECONDS.toNanos(1);
    /** Longer than a repair searches between two writes. */
    private static final long HEALING_NANOS = 6 * SECOND_NANOS;
    /** A repair begins with small copies and much searching, which say little about its speed. */
    private static final long WARM_UP_NANOS = 30 * SECOND_NANOS;

    private static final int REST_PER_WORK = 2;

    private final long bytesPerSecond;
    private final BooleanSupplier hasClients;
    private final LongSupplier nanoClock;
    private final LongConsumer rest;
    private long paidNanos;
    private long workingSinceNanos;
    private volatile long healingUntilNanos;
    private volatile long copiedPerSecond;
    private long healingSinceNanos;
    private long copiedBytes;
    private boolean copied;

    /** @param rest waits for so many nanoseconds */
    AuditPace(long bytesPerSecond, BooleanSupplier hasClients, LongSupplier nanoClock, LongConsumer rest) {
        this.bytesPerSecond = bytesPerSecond;
        this.hasClients = hasClients;
        this.nanoClock = nanoClock;
        this.rest = rest;
        paidNanos = nanoClock.getAsLong();
        workingSinceNanos = paidNanos;
        healingUntilNanos = paidNanos;
    }

    boolean isHealing() {
        return healingUntilNanos - nanoClock.getAsLong() > 0;
    }

    /** The mean speed of the running repairs, or 0 without any. An early estimate is at least the audit's rate. */
    long copiedPerSecond() {
        return isHealing() ? copiedPerSecond : 0;
    }

    /** Whether anything was copied since the last call. */
    boolean takeCopied() {
        boolean before = copied;
        copied = false;
        return before;
    }

    void copied(long bytes) {
        if (!isHealing()) {
            healingSinceNanos = nanoClock.getAsLong();
            copiedBytes = 0;
        }
        long now = nanoClock.getAsLong();
        copied = true;
        copiedBytes += bytes;
        long tookNanos = Math.max(SECOND_NANOS, now - healingSinceNanos);
        long mean = (long) (copiedBytes * (double) SECOND_NANOS / tookNanos);
        copiedPerSecond = tookNanos < WARM_UP_NANOS ? Math.max(bytesPerSecond, mean) : mean;
        healingUntilNanos = now + HEALING_NANOS;
        read(bytes);
    }

    /** At most the bytes of one second are free. */
    void read(long bytes) {
        long now = nanoClock.getAsLong();
        paidNanos = Math.max(paidNanos, now - SECOND_NANOS) + (long) (bytes * (double) SECOND_NANOS / bytesPerSecond);
        if (isHealing()) {
            paidNanos = Math.min(
                    paidNanos, hasClients.getAsBoolean() ? now + REST_PER_WORK * (now - workingSinceNanos) : now);
        }
        if (paidNanos - now > 0) {
            rest.accept(paidNanos - now);
        }
        workingSinceNanos = nanoClock.getAsLong();
    }
}
