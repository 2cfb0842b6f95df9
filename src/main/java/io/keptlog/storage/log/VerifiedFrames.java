// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.log;

import io.keptlog.storage.frame.FrameHeader;
import java.lang.foreign.MemorySegment;
import java.util.concurrent.atomic.AtomicReferenceArray;
import org.jspecify.annotations.Nullable;

/** The blocks of recently read frames of all logs, about 1 MiB at most. A frame replaces the one in its slot. Thread-safe. */
final class VerifiedFrames {
    private final AtomicReferenceArray<Blocks> slots = new AtomicReferenceArray<>(1024);

    @Nullable
    Blocks find(FrameHeader header) {
        Blocks found = slots.get(slot(header));
        return found != null && found.header.equals(header) ? found : null;
    }

    void add(Blocks blocks) {
        slots.set(slot(blocks.header), blocks);
    }

    private int slot(FrameHeader header) {
        return Math.floorMod(header.bodyCrc(), slots.length());
    }

    /**
     * A large frame, divided into blocks of records, with checksums that were computed when the whole frame was found intact. Without them,
     * reading a batch of 1,000 messages one by one would verify it 1,000 times.
     *
     * @param starts where each block begins in the body, and where the last one ends
     */
    record Blocks(FrameHeader header, int recordsEach, int[] starts, int[] checksums) {
        static final int FRAME_MIN_BYTES = 16 << 10;
        static final int MIN_BYTES = 2 << 10;
        static final int COUNT_MAX = 128;

        MemorySegment bytes(MemorySegment body, int block) {
            return body.asSlice(starts[block], starts[block + 1] - starts[block]);
        }
    }
}
