// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive.commit;

import io.keptlog.archive.format.ArchivedLog;
import io.keptlog.archive.format.ArchivedLog.Extent;
import io.keptlog.archive.format.Block;
import io.keptlog.archive.format.Piece;
import io.keptlog.storage.frame.FrameChain;
import io.keptlog.storage.log.format.ScanEnd;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** Reads frames from a source, verifies them, and compresses them into one object. Its two buffers are all the memory that an upload takes. For one thread. */
final class ObjectBuilder implements Source.Buffer {
    private static final int SMALL_BYTES = 64 << 10;
    private static final int EXTRA_BYTES_MAX = 128 << 20;

    private final Source source;
    private final int objectBytes;
    private ByteBuffer block = allocate(SMALL_BYTES);
    private ByteBuffer object = allocate(SMALL_BYTES);
    private long frameBytes;
    private long extraBytesBefore;

    /**
     * @param objectBytes an object is full when it has this many bytes of frames. It can exceed that by one block or
     *     one frame
     */
    ObjectBuilder(Source source, int objectBytes) {
        this.source = source;
        this.objectBytes = objectBytes;
    }

    private static ByteBuffer allocate(int bytes) {
        return ByteBuffer.allocate(bytes).order(ByteOrder.LITTLE_ENDIAN);
    }

    /**
     * The frames that one call has added.
     *
     * @param end the offset and checksum after the last of them
     */
    record Added(Extent extent, FrameChain end, long lastFramePosition) {}

    /** Reads a piece into the memory that this builder's {@link ObjectBuilder#take} returns. */
    private interface Reading {
        @Nullable
        Piece read() throws IOException;
    }

    /**
     * Adds one or more frames from the start of an extent that is already archived, for repacking.
     *
     * @param before the offset and checksum that the first frame must follow, or null if they are unknown
     * @throws Source.SourceChangedException the segment was deleted
     */
    Added add(ArchivedLog log, Extent wanted, @Nullable FrameChain before) throws IOException {
        return Objects.requireNonNull(add(log, () -> source.read(log, wanted, this), before));
    }

    /** Adds one or more frames that follow the end of the archived log. It returns null if there are none. */
    @Nullable
    Added addNext(ArchivedLog log, SourceLog from) throws IOException {
        return add(log, () -> from.next(log, this), log.segments().isEmpty() ? null : log.end());
    }

    private @Nullable Added add(ArchivedLog log, Reading reading, @Nullable FrameChain before) throws IOException {
        try {
            Piece piece = reading.read();
            return piece == null ? null : keepVerified(piece, before);
        } catch (Source.UnreadableException e) {
            if (!source.stillHas(log.ref(), log.incarnation(), e.segment())) {
                throw new Source.SourceChangedException(
                        "A segment of partition " + log.ref() + " was deleted during the upload.");
            }
            throw e;
        }
    }

    private Added keepVerified(Piece piece, @Nullable FrameChain before) throws IOException {
        long[] last = new long[1];
        ScanEnd end = piece.scan(before, (header, crc, position, bytes) -> last[0] = position);
        if (end.position() == piece.position()) {
            throw new Source.UnreadableException(
                    piece.segment(), piece.position(), end.stop().description(), null);
        }
        keep(piece, (int) (end.position() - piece.position()));
        return new Added(new Extent(piece.segment(), piece.position(), end.position()), end.end(), last[0]);
    }

    @Override
    public int usualBytes() {
        return Math.min(objectBytes, Block.CONTENT_BYTES - Piece.HEADER_BYTES);
    }

    /** Returns memory in the current block for a piece's frames, and leaves room before it for the piece's header. */
    @Override
    public MemorySegment take(int bytes) {
        int needed = Piece.HEADER_BYTES + bytes;
        if (block.position() + (long) needed > Block.CONTENT_BYTES) {
            compress();
        }
        block = withRoom(block, needed, Block.CONTENT_BYTES);
        return MemorySegment.ofBuffer(block).asSlice(Piece.HEADER_BYTES, bytes);
    }

    private void keep(Piece read, int length) {
        new Piece(
                        read.copy(),
                        read.incarnation(),
                        read.segment(),
                        read.position(),
                        read.frames().asSlice(0, length))
                .writeHeader(block);
        block.position(block.position() + length);
        frameBytes += length;
    }

    private void compress() {
        if (block.position() > 0) {
            object = withRoom(object, Block.bound(block.position()), usualObjectBytes());
            Block.write(block, object);
            block.clear();
        }
    }

    private int usualObjectBytes() {
        return objectBytes + 2 * Block.bound(Block.CONTENT_BYTES);
    }

    private static ByteBuffer withRoom(ByteBuffer buffer, int bytes, int usualMax) {
        if (buffer.remaining() >= bytes) {
            return buffer;
        }
        return allocate(Math.max(buffer.position() + bytes, (int) Math.min(usualMax, 2L * buffer.capacity())))
                .put(buffer.flip());
    }

    long frameBytes() {
        return frameBytes;
    }

    boolean isEmpty() {
        return frameBytes == 0;
    }

    /**
     * Returns whether the object should be uploaded now. Besides its size, that depends on how much extra the source
     * had to read for its frames, because the next commit waits meanwhile.
     */
    boolean isFull() {
        return frameBytes >= objectBytes
                || (!isEmpty() && source.extraBytesRead() - extraBytesBefore >= EXTRA_BYTES_MAX);
    }

    /** Compresses the remaining frames, and returns the object's bytes. They are valid until {@link #clear}. */
    ByteBuffer finish() {
        compress();
        return object.duplicate().flip();
    }

    /** Empties the builder, and frees buffers that a very large frame has made larger than usual. */
    void clear() {
        block = block.capacity() > Block.CONTENT_BYTES ? allocate(SMALL_BYTES) : block.clear();
        object = object.capacity() > usualObjectBytes() ? allocate(SMALL_BYTES) : object.clear();
        frameBytes = 0;
        extraBytesBefore = source.extraBytesRead();
    }
}
