// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.frame;

import java.nio.ByteBuffer;
import java.util.zip.CRC32C;

/**
 * A point between two frames, with everything that the next frame must match.
 *
 * @param endOffset base offset that the next frame must have, unless it says that it follows a gap
 * @param lastHeaderCrc the next frame must have it as {@code previous}
 * @param epoch the next frame's epoch must not be lower
 * @param lastAppendTimeMicros append time of the last frame, 0 before the first
 */
public record FrameChain(long endOffset, int lastHeaderCrc, long epoch, long lastAppendTimeMicros) {

    /** The point before the first frame of an incarnation. */
    public static FrameChain beginning(long incarnation) {
        return new FrameChain(0, genesis(incarnation), 0, 0);
    }

    /** The {@code previous} of the first frame. Derived from the incarnation, so that two incarnations do not share it. */
    public static int genesis(long incarnation) {
        var crc = new CRC32C();
        crc.update(FrameHeader.seed(incarnation, FrameHeader.MAGIC_VALUE));
        return (int) crc.getValue();
    }

    /** The point after this frame. */
    public FrameChain after(FrameHeader header, int headerCrc) {
        return new FrameChain(header.endOffset(), headerCrc, header.epoch(), header.appendTimeMicros());
    }

    /** Writes 32 bytes: u64 end offset, u32 header CRC, u32 zero, u64 epoch, u64 append time. */
    public void write(ByteBuffer out) {
        out.putLong(endOffset).putInt(lastHeaderCrc).putInt(0).putLong(epoch).putLong(lastAppendTimeMicros);
    }

    public static FrameChain read(ByteBuffer in) {
        long endOffset = in.getLong();
        int lastHeaderCrc = in.getInt();
        int _ = in.getInt();
        return new FrameChain(endOffset, lastHeaderCrc, in.getLong(), in.getLong());
    }
}
