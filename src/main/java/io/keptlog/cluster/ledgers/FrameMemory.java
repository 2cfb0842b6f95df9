// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.ledgers;

import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Divides a broker's memory between its {@link FrameCache}s. The partitions whose backlog is being read share up to half of it, so they cannot take the tail
 * from other readers, and idle partitions take nothing from them. All open partitions share the rest for their newest frames. Thread-safe.
 */
final class FrameMemory {
    /** For each of the two uses in one partition. */
    private static final long SHARE_MAX_BYTES = 4L << 20;

    private final long totalBytes;
    private final Set<FrameCache> open = ConcurrentHashMap.newKeySet();
    private final Set<FrameCache> reading = ConcurrentHashMap.newKeySet();

    FrameMemory(long totalBytes) {
        this.totalBytes = totalBytes;
    }

    void join(FrameCache cache) {
        open.add(cache);
    }

    void leave(FrameCache cache) {
        open.remove(cache);
        reading.remove(cache);
    }

    /** The others make room at once. */
    void startReading(FrameCache cache) {
        int before = backlogShares();
        if (reading.add(cache) && backlogShares() != before) {
            open.forEach(FrameCache::trim);
        }
    }

    /** The number of readers, rounded up by at most an eighth, so that thousands can start without each trimming all caches. */
    private int backlogShares() {
        int readers = reading.size();
        int step = Math.max(1, Integer.highestOneBit(readers) / 8);
        return Math.ceilDiv(readers, step) * step;
    }

    void stopReading(FrameCache cache) {
        reading.remove(cache);
    }

    long bytesForBacklog(FrameCache cache) {
        return reading.contains(cache) ? bytesForBacklogs() / Math.max(1, backlogShares()) : 0;
    }

    private long bytesForBacklogs() {
        return Math.min(totalBytes / 2, backlogShares() * SHARE_MAX_BYTES);
    }

    long bytesForNewest() {
        return shareOf(totalBytes - bytesForBacklogs());
    }

    /** An equal share of all the memory. */
    long bytesForEach() {
        return shareOf(totalBytes);
    }

    private long shareOf(long bytes) {
        return Math.min(SHARE_MAX_BYTES, bytes / Math.max(1, open.size()));
    }
}
