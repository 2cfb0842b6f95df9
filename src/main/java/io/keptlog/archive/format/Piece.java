// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive.format;

import io.keptlog.storage.frame.FrameChain;
import io.keptlog.storage.frame.FrameHeader;
import io.keptlog.storage.log.format.FrameBytes;
import io.keptlog.storage.log.format.FrameScanner;
import io.keptlog.storage.log.format.FrameVisitor;
import io.keptlog.storage.log.format.ScanEnd;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/**
 * A run of whole frames from one segment, unchanged, as it is stored in a {@link DataObject}. Little-endian:
 *
 * <pre>
 *  0  u64  copy           8  u64  incarnation
 * 16  u64  base offset of the segment
 * 24  u32  position in the segment   28  u32  length   32  the frames
 * </pre>
 *
 * @param copy see {@link ArchivedLog#copy}
 */
public record Piece(long copy, long incarnation, long segment, long position, MemorySegment frames)
        implements FrameBytes {
    public static final int HEADER_BYTES = 32;

    public long endPosition() {
        return position + frames.byteSize();
    }

    /** Writes the piece's header into a buffer whose byte order must be little-endian. */
    public void writeHeader(ByteBuffer out) {
        out.putLong(copy)
                .putLong(incarnation)
                .putLong(segment)
                .putInt(Math.toIntExact(position))
                .putInt((int) frames.byteSize());
    }

    static Piece read(ByteBuffer in) throws DamagedArchiveException {
        try {
            long copy = in.getLong();
            long incarnation = in.getLong();
            long segment = in.getLong();
            long position = Integer.toUnsignedLong(in.getInt());
            ByteBuffer frames = in.slice(in.position() + Integer.BYTES, in.getInt());
            in.position(in.position() + frames.remaining());
            return new Piece(copy, incarnation, segment, position, MemorySegment.ofBuffer(frames));
        } catch (BufferUnderflowException | IndexOutOfBoundsException e) {
            throw new DamagedArchiveException("A piece has an impossible length.", e);
        }
    }

    /**
     * Verifies the frames, as far as they are whole and form a chain.
     *
     * @param before the offset and checksum that the first frame must follow; null when that is not known
     */
    public ScanEnd scan(@Nullable FrameChain before, FrameVisitor visitor) throws IOException {
        var scanner = new FrameScanner(this, incarnation);
        FrameChain from = before;
        if (from == null) {
            FrameHeader first = scanner.headerAt(position);
            from = first == null
                    ? FrameChain.beginning(incarnation)
                    : new FrameChain(first.baseOffset(), first.previous(), 0, 0);
        }
        return scanner.scan(position, from, visitor);
    }

    /**
     * Returns the piece's end position. A scanner addresses the piece by positions in its segment, and so sees a file
     * that ends where the piece does.
     */
    @Override
    public long sizeBytes() {
        return endPosition();
    }

    @Override
    public MemorySegment view(long at, long lengthBytes) {
        return frames.asSlice(at - position, Math.min(lengthBytes, endPosition() - at));
    }

    @Override
    public long dataFrom(long at) {
        return at;
    }
}
