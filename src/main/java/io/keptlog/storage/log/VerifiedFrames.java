// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.log;

import io.keptlog.storage.frame.FrameHeader;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.concurrent.atomic.AtomicReferenceArray;
import java.util.zip.CRC32C;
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
     * A large frame, divided into blocks of records when all of it was found intact. Without them, reading a batch of 1,000 messages one by one would
     * verify it 1,000 times.
     *
     * @param starts where each block begins in the body, and where the last one ends
     * @param checksums of all bytes before each of these places, so that one pass verifies the frame and yields them
     */
    record Blocks(FrameHeader header, int recordsEach, int[] starts, int[] checksums) {
        static final int FRAME_MIN_BYTES = 16 << 10;
        static final int MIN_BYTES = 2 << 10;
        static final int COUNT_MAX = 128;

        /** From the first block up to, but without, the end block. */
        MemorySegment bytes(MemorySegment body, int first, int end) {
            return body.asSlice(starts[first], starts[end] - starts[first]);
        }

        /** The checksum of the frame's body up to the end of these bytes, which begin with that block. */
        int continueChecksum(int block, MemorySegment bytes) {
            ByteBuffer rest = bytes.asByteBuffer().order(ByteOrder.LITTLE_ENDIAN);
            // CRC32C takes no start value, but XORing one into the first four bytes has the same effect.
            int first = rest.getInt() ^ checksums[block];
            var crc = new CRC32C();
            for (int shift = 0; shift < Integer.SIZE; shift += Byte.SIZE) {
                crc.update(first >>> shift);
            }
            crc.update(rest);
            return (int) crc.getValue();
        }
    }
}
