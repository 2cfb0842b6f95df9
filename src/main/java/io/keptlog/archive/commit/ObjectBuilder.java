// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive.commit;

import io.keptlog.archive.format.ArchivedLog;
import io.keptlog.archive.format.ArchivedLog.Extent;
import io.keptlog.archive.format.Block;
import io.keptlog.archive.format.Piece;
import io.keptlog.storage.file.FileLayer;
import io.keptlog.storage.file.FileLayer.StoreFile;
import io.keptlog.storage.frame.FrameChain;
import io.keptlog.storage.frame.FrameHeader;
import io.keptlog.storage.log.format.FrameScanner;
import io.keptlog.storage.log.format.PartitionPaths;
import io.keptlog.storage.log.format.ScanEnd;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.NoSuchFileException;
import org.jspecify.annotations.Nullable;

/** Reads frames from segments, verifies them, and compresses them into one object. Its two buffers are all the memory that an upload takes. For one thread. */
final class ObjectBuilder {
    private static final int SMALL_BYTES = 64 << 10;

    private final Source source;
    private final int objectBytes;
    private ByteBuffer block = allocate(SMALL_BYTES);
    private ByteBuffer object = allocate(SMALL_BYTES);
    private long frameBytes;

    /** @param objectBytes frames at which an object is full; it gets at most one more block or frame */
    ObjectBuilder(Source source, int objectBytes) {
        this.source = source;
        this.objectBytes = objectBytes;
    }

    private static ByteBuffer allocate(int bytes) {
        return ByteBuffer.allocate(bytes).order(ByteOrder.LITTLE_ENDIAN);
    }

    /** Frames that should be on the local disk cannot be read. */
    static final class UnreadableException extends IOException {
        UnreadableException(long segment, long position, String why, @Nullable Throwable cause) {
            super("the segment at offset " + segment + " cannot be read at byte " + position + " (" + why + ")", cause);
        }
    }

    /** @param end the point after the last frame that was added */
    record Added(Extent extent, FrameChain end, long lastFramePosition) {}

    /**
     * Adds the first frames of the extent, at least one.
     *
     * @param before the point that they must follow, if it is known
     * @throws Source.MomentPassedException the segment was deleted
     */
    Added add(ArchivedLog log, Extent wanted, @Nullable FrameChain before) throws IOException {
        String why;
        IOException cause = null;
        try (StoreFile file = open(log, wanted.segment())) {
            long length = Math.min(
                    wanted.to() - wanted.from(), Math.min(objectBytes, Block.CONTENT_BYTES - Piece.HEADER_BYTES));
            Piece piece = read(file, log, wanted, (int) length);
            FrameHeader first = new FrameScanner(piece, log.incarnation()).headerAt(wanted.from());
            if (first != null && first.frameLength() > length && first.frameLength() <= wanted.to() - wanted.from()) {
                piece = read(file, log, wanted, first.frameLength());
            }
            long[] last = new long[1];
            ScanEnd end = piece.scan(before, (header, crc, position, bytes) -> last[0] = position);
            if (end.position() > wanted.from()) {
                keep(piece, (int) (end.position() - wanted.from()));
                return new Added(new Extent(wanted.segment(), wanted.from(), end.position()), end.end(), last[0]);
            }
            why = end.stop().description();
        } catch (FileLayer.NoDescriptorException e) {
            throw e;
        } catch (IOException e) {
            why = e instanceof NoSuchFileException ? "its file is missing" : "the disk failed to read";
            cause = e;
        }
        if (!source.stillHas(log.ref(), log.incarnation(), wanted.segment())) {
            throw new Source.MomentPassedException(
                    "A segment of partition " + log.ref() + " was deleted during the upload.");
        }
        throw new UnreadableException(wanted.segment(), wanted.from(), why, cause);
    }

    private StoreFile open(ArchivedLog log, long segment) throws IOException {
        return source.files()
                .open(PartitionPaths.inPlace(source.dataDir(), log.ref()).log(segment), FileLayer.Mode.READ);
    }

    /** Reads into the free part of the block, behind the place of the piece's header. */
    private Piece read(StoreFile file, ArchivedLog log, Extent wanted, int length) throws IOException {
        int needed = Piece.HEADER_BYTES + length;
        if (block.position() + (long) needed > Block.CONTENT_BYTES) {
            compress();
        }
        block = withRoom(block, needed, Block.CONTENT_BYTES);
        MemorySegment into = MemorySegment.ofBuffer(block).asSlice(Piece.HEADER_BYTES, length);
        return new Piece(
                log.copy(),
                log.incarnation(),
                wanted.segment(),
                wanted.from(),
                into.asSlice(0, file.read(into, wanted.from())));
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

    boolean isEmpty() {
        return frameBytes == 0;
    }

    boolean isFull() {
        return frameBytes >= objectBytes;
    }

    /** The object, valid until {@link #clear}. */
    ByteBuffer finish() {
        compress();
        return object.duplicate().flip();
    }

    /** Also gives back the memory that a very large frame has taken. */
    void clear() {
        block = block.capacity() > Block.CONTENT_BYTES ? allocate(SMALL_BYTES) : block.clear();
        object = object.capacity() > usualObjectBytes() ? allocate(SMALL_BYTES) : object.clear();
        frameBytes = 0;
    }
}
