// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.producer;

import io.keptlog.domain.HeapBudget;
import java.time.InstantSource;
import java.util.Comparator;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;

/**
 * The memory for the idempotency keys of all partitions. When it is full, expired keys go first, and then the oldest of the partition that has the most.
 * So a busy topic shortens only its own window. Thread-safe.
 */
public final class KeyMemory {
    /** All stores of a process share it, as they share the heap. */
    public static final KeyMemory OF_HEAP =
            new KeyMemory(HeapBudget.ofNode().bytes(HeapBudget.Share.IDEMPOTENCY_KEYS), InstantSource.system());

    private final long maxBytes;
    private final InstantSource clock;
    private final Set<IdempotencyKeys> holders = ConcurrentHashMap.newKeySet();
    private final AtomicLong bytes = new AtomicLong();
    private final AtomicLong dropped = new AtomicLong();
    private final AtomicBoolean makingRoom = new AtomicBoolean();

    KeyMemory(long maxBytes, InstantSource clock) {
        this.clock = clock;
        this.maxBytes = maxBytes;
    }

    public long maxBytes() {
        return maxBytes;
    }

    public long bytes() {
        return bytes.get();
    }

    /** Includes expired keys whose memory was not needed yet. */
    public long keys() {
        return holders.stream().mapToLong(IdempotencyKeys::size).sum();
    }

    /** Keys that were dropped before their window had ended. */
    public long droppedKeys() {
        return dropped.get();
    }

    /** The shortest reach of any partition that has keys. */
    public OptionalLong shortestReachMillis(long nowMillis) {
        return holders.stream()
                .filter(IdempotencyKeys::hasWindow)
                .mapToLong(keys -> keys.reachMillis(nowMillis))
                .min();
    }

    /**
     * The time by which to forget when a frame with this append time is stored. After one append while the clock was ahead, all frames of that
     * partition are dated in the future, and must not make anything expire.
     */
    long notAfterNow(long appendMillis) {
        return Math.min(appendMillis, clock.millis());
    }

    void changed(IdempotencyKeys holder, long bytesBefore, long bytesNow) {
        bytes.addAndGet(bytesNow - bytesBefore);
        if (bytesNow == 0) {
            holders.remove(holder);
        } else if (bytesBefore == 0) {
            holders.add(holder);
        }
    }

    void dropped(int keys) {
        dropped.addAndGet(keys);
    }

    /** One thread does this for all, and no other waits for it. */
    void makeRoom(long nowMillis) {
        if (bytes.get() <= maxBytes || !makingRoom.compareAndSet(false, true)) {
            return;
        }
        try {
            holders.forEach(keys -> keys.expire(nowMillis));
            while (bytes.get() > maxBytes && !holders.isEmpty()) {
                holders.stream()
                        .max(Comparator.comparingLong(IdempotencyKeys::memoryBytes))
                        .ifPresent(IdempotencyKeys::dropOldest);
            }
        } finally {
            makingRoom.set(false);
        }
    }
}
