// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.ledgers;

import io.keptlog.cluster.support.SharedBytes;
import io.keptlog.domain.message.RecordLayout;
import io.keptlog.domain.message.Slice;
import io.keptlog.domain.message.Slice.Gap;
import io.keptlog.domain.message.Slice.RecordRun;
import io.keptlog.storage.frame.FrameHeader;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Collects the messages of one read. */
final class SliceBuilder {
    private final List<RecordRun> runs = new ArrayList<>();
    private final long startOffset;
    private final int maxMessages;
    private final long maxBytes;
    private final SharedBytes.Share memory;
    private int count;
    private long bytes;
    private long held;
    private boolean outOfMemory;

    SliceBuilder(long startOffset, int maxMessages, long maxBytes, SharedBytes.Share memory) {
        this.startOffset = startOffset;
        this.maxMessages = maxMessages;
        this.maxBytes = maxBytes;
        this.memory = memory;
    }

    long nextOffset() {
        return startOffset + count;
    }

    boolean full() {
        return count >= maxMessages || (count > 0 && (bytes >= maxBytes || outOfMemory));
    }

    long bytesLeft() {
        return Math.max(0, maxBytes - bytes);
    }

    /** Takes what fits from a frame that holds {@link #nextOffset}. */
    void add(StoredFrame frame) {
        if (!memory.tryTake(frame.lengthBytes())) {
            if (count == 0) {
                throw ReadMemory.noMemory();
            }
            outOfMemory = true;
            return;
        }
        held += frame.lengthBytes();
        long at = FrameHeader.HEADER_BYTES;
        long end = at + frame.header().bodyLength();
        for (long skip = nextOffset() - frame.baseOffset(); skip > 0; skip--) {
            at += frame.bytes().get(FrameHeader.U32, at + RecordLayout.LENGTH);
        }
        long from = at;
        long firstOffset = nextOffset();
        int taken = 0;
        while (at < end && !full()) {
            int length = frame.bytes().get(FrameHeader.U32, at + RecordLayout.LENGTH);
            at += length;
            bytes += length;
            count++;
            taken++;
        }
        if (taken > 0) {
            runs.add(new RecordRun(
                    frame.bytes().asSlice(from, at - from),
                    firstOffset,
                    taken,
                    frame.header().appendTimeMicros(),
                    frame.header().epoch()));
        }
    }

    Slice build(long visibleEnd, long epoch, @Nullable Gap gap) {
        return new Slice(List.copyOf(runs), startOffset, count, visibleEnd, epoch, gap, this::release);
    }

    void release() {
        memory.giveBack(held);
    }
}
