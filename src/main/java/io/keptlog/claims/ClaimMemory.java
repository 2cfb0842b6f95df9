// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims;

import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;

/**
 * The heap that all groups of a server share, by estimate. A topic gets half of it. Windows stop growing when half of either is used, which leaves space
 * for other groups and partitions to work with a small window. Thread-safe.
 */
final class ClaimMemory {
    /** A window can always have this many messages. */
    static final int WINDOW_MIN = 128;

    private final long maxBytes;
    private final AtomicLong usedBytes = new AtomicLong();
    private final Map<Long, Long> byTopic = new ConcurrentHashMap<>();

    ClaimMemory(long maxBytes) {
        this.maxBytes = maxBytes;
    }

    /** @param bytes negative to give them back */
    void charge(long topic, long bytes) {
        if (bytes != 0) {
            usedBytes.addAndGet(bytes);
            byTopic.merge(topic, bytes, (before, more) -> before + more == 0 ? null : before + more);
        }
    }

    boolean hasRoomForAGroup(long topic) {
        return isBelow(topic, maxBytes);
    }

    /** A window takes no new messages while it has this many. */
    int windowMax(long topic) {
        return isBelow(topic, maxBytes / 2) ? ClaimMachine.WINDOW_MAX : WINDOW_MIN;
    }

    private boolean isBelow(long topic, long bytes) {
        return usedBytes.get() < bytes && byTopic.getOrDefault(topic, 0L) < bytes / 2;
    }
}
