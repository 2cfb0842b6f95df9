// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.ledgers;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.HeapBudget;
import io.keptlog.domain.HeapBudget.Share;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.SharedBytes;
import io.keptlog.storage.frame.InflatedBlocks;

/**
 * The part of a broker's heap that is there for reading: the cached frames of its partitions, entries that arrive from bookies, and messages whose readers have
 * not taken them yet.
 *
 * @param recent see {@link LedgerReader}
 */
public record ReadMemory(FrameMemory recent, SharedBytes arriving, SharedBytes unread, InflatedBlocks inflated) {
    static ReadMemory of(long bytesForEach) {
        return new ReadMemory(
                new FrameMemory(bytesForEach),
                new SharedBytes(bytesForEach),
                new SharedBytes(bytesForEach),
                new InflatedBlocks());
    }

    public static ReadMemory ofHeap() {
        HeapBudget heap = HeapBudget.ofProcess(true);
        return new ReadMemory(
                new FrameMemory(heap.bytes(Share.RECENT_FRAMES)),
                new SharedBytes(heap.bytes(Share.ARRIVING_ENTRIES)),
                new SharedBytes(heap.bytes(Share.UNREAD_MESSAGES)),
                new InflatedBlocks());
    }

    public static KeptlogException noMemory() {
        return KeptlogException.retryable(
                ErrorCode.SERVER_BUSY, "This broker has no memory left for reading; retry in 1 s.", 1);
    }
}
