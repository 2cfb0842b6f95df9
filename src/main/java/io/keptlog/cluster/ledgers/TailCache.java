// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.ledgers;

import java.util.Map;
import java.util.concurrent.ConcurrentSkipListMap;
import org.jspecify.annotations.Nullable;

/** The newest confirmed frames, so that readers of the tail rarely wait for a bookie. Thread-safe. */
final class TailCache {
    /** The objects around a frame, which are larger than a small frame itself. */
    private static final int OVERHEAD_BYTES = 256;

    private final ConcurrentSkipListMap<Long, StoredFrame> byBaseOffset = new ConcurrentSkipListMap<>();
    private final ReadMemory.FrameMemory memory;
    private long bytes;
    private boolean hasShare;

    TailCache(ReadMemory.FrameMemory memory) {
        this.memory = memory;
    }

    /** Takes this partition's share of the memory, until {@link #close}. */
    synchronized void open() {
        hasShare = true;
        memory.join();
    }

    synchronized void add(StoredFrame frame) {
        byBaseOffset.put(frame.baseOffset(), frame);
        bytes += frame.lengthBytes() + OVERHEAD_BYTES;
        trim();
    }

    synchronized void trim() {
        long maxBytes = memory.bytesForEach();
        while (bytes > maxBytes && !byBaseOffset.isEmpty()) {
            bytes -= byBaseOffset.pollFirstEntry().getValue().lengthBytes() + OVERHEAD_BYTES;
        }
    }

    synchronized void close() {
        if (hasShare) {
            hasShare = false;
            memory.leave();
        }
    }

    @Nullable
    StoredFrame find(long offset) {
        Map.Entry<Long, StoredFrame> found = byBaseOffset.floorEntry(offset);
        return found == null || offset >= found.getValue().endOffset() ? null : found.getValue();
    }
}
