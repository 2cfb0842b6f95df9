// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.log;

import io.keptlog.domain.message.RecordLayout;
import io.keptlog.storage.file.FileLayer;
import io.keptlog.storage.file.FileLayer.StoreFile;
import io.keptlog.storage.frame.FrameChain;
import io.keptlog.storage.frame.FrameHeader;
import io.keptlog.storage.log.FrameScanner.ScanEnd.Stop;
import java.io.Closeable;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Reads the frames of one segment: those that follow a known point as a chain, or every intact frame at any position. Used by recovery and by
 * the tools that verify, list and repair segments. Changes nothing; not thread-safe.
 */
public final class FrameScanner {
    /** Read by recovery at once: large enough for the full speed of the disk, small enough for many partitions at once. */
    static final int RECOVERY_READ_BYTES = 1 << 20;

    private static final int WINDOW_BYTES = 64 << 10;
    private static final long PAGE_BYTES = 4096;
    private static final MemorySegment ZEROS =
            MemorySegment.ofArray(new byte[WINDOW_BYTES]).asReadOnly();

    private final FrameBytes bytes;
    private final long incarnation;

    public FrameScanner(FrameBytes bytes, long incarnation) {
        this.bytes = bytes;
        this.incarnation = incarnation;
    }

    /** Reads and verifies frames with their bodies, as long as each follows the one before it. Never throws because of what it finds. */
    public ScanEnd scan(long position, FrameChain from, FrameVisitor visitor) {
        return follow(position, Long.MAX_VALUE, from, true, visitor);
    }

    /** As {@link #scan}, but reads headers only, and no frame at or after {@code endPosition}. */
    public ScanEnd walk(long position, long endPosition, FrameChain from, FrameVisitor visitor) {
        return follow(position, endPosition, from, false, visitor);
    }

    private ScanEnd follow(long start, long endPosition, FrameChain from, boolean bodies, FrameVisitor visitor) {
        long position = start;
        FrameChain chain = from;
        try {
            while (position < endPosition) {
                MemorySegment head = bytes.view(position, FrameHeader.HEADER_BYTES);
                FrameHeader header = header(head, position);
                if (header == null) {
                    return new ScanEnd(position, chain, withoutHeader(head), null);
                }
                int headerCrc = FrameHeader.storedCrc(head, 0);
                if (position + header.frameLength() > bytes.sizeBytes()) {
                    return new ScanEnd(position, chain, Stop.TRUNCATED, null);
                }
                MemorySegment frame = bodies ? bytes.view(position, header.frameLength()) : head;
                if (bodies && !bodyIsGood(frame, header)) {
                    return new ScanEnd(position, chain, Stop.BAD_BODY, null);
                }
                Stop misfit = misfit(chain, header);
                if (misfit != null) {
                    return new ScanEnd(position, chain, misfit, null);
                }
                visitor.frame(header, headerCrc, position, frame);
                chain = chain.after(header, headerCrc);
                position += header.frameLength();
            }
            return new ScanEnd(position, chain, Stop.END_OF_FILE, null);
        } catch (IOException e) {
            return new ScanEnd(position, chain, Stop.READ_ERROR, e);
        }
    }

    /** An intact header, whether or not its frame is part of the chain. */
    record FoundFrame(long position, FrameHeader header) {}

    /** Finds every intact header of this incarnation from {@code position} to the end of the file. Does not read bodies. */
    void search(long position, Consumer<FoundFrame> visitor) throws IOException {
        for (long at = align(position); at + FrameHeader.HEADER_BYTES <= bytes.sizeBytes(); ) {
            List<FoundFrame> found = new ArrayList<>();
            at = headers(at, WINDOW_BYTES, found);
            found.forEach(visitor);
        }
    }

    /**
     * Adds the intact headers in one window of the file.
     *
     * @return where the next window begins
     */
    private long headers(long at, long windowBytes, List<FoundFrame> found) throws IOException {
        MemorySegment view = bytes.view(at, windowBytes);
        if (view.byteSize() < FrameHeader.HEADER_BYTES) {
            return bytes.sizeBytes();
        }
        long last = (view.byteSize() - FrameHeader.HEADER_BYTES) & -FrameHeader.ALIGNMENT_BYTES;
        long next = at + last + FrameHeader.ALIGNMENT_BYTES;
        if (isZero(view)) {
            // The file system knows space that was never written without reading it. A header that crosses the end of
            // that space begins at most one header before it.
            return Math.max(next, align(bytes.dataFrom(next)) - FrameHeader.HEADER_BYTES);
        }
        for (long i = 0; i <= last; i += FrameHeader.ALIGNMENT_BYTES) {
            FrameHeader header = view.get(FrameHeader.U32, i) == FrameHeader.MAGIC_VALUE
                    ? FrameHeader.read(view, i, at + i, incarnation)
                    : null;
            if (header != null) {
                found.add(new FoundFrame(at + i, header));
            }
        }
        return next;
    }

    /**
     * Reads and verifies the whole segment. After damage, goes on at the next intact frame. Never throws because of what it finds.
     *
     * @param start the point before the segment's first frame
     * @param visitor receives every intact frame with its body
     */
    public Contents readAll(FrameChain start, FrameVisitor visitor) {
        List<Run> runs = new ArrayList<>();
        List<Hole> holes = new ArrayList<>();
        List<Long> oddFrames = new ArrayList<>();
        FrameVisitor checked = (header, headerCrc, at, frame) -> {
            if (!recordsFill(frame, header)) {
                oddFrames.add(at);
            }
            visitor.frame(header, headerCrc, at, frame);
        };
        long position = SegmentHeader.FIRST_FRAME_POSITION;
        FrameChain chain = start;
        while (true) {
            ScanEnd scanned = scan(position, chain, checked);
            long stopped = scanned.position();
            FrameChain end = scanned.end();
            if (stopped > position) {
                runs.add(new Run(position, stopped, chain, end));
            }
            FoundFrame next = next(stopped, end);
            if (next == null) {
                long contentEnd = readableContentEnd(stopped);
                if (contentEnd > stopped) {
                    holes.add(new Hole(stopped, contentEnd, end.endOffset(), -1, scanned.stop()));
                }
                return new Contents(runs, holes, end, stopped, oddFrames);
            }
            FrameHeader header = next.header;
            position = next.position;
            holes.add(new Hole(stopped, position, end.endOffset(), header.baseOffset(), scanned.stop()));
            chain = new FrameChain(header.baseOffset(), header.previous(), header.epoch(), header.appendTimeMicros());
        }
    }

    /** Finds the next intact frame that belongs to the log. Skips what cannot be read. */
    private @Nullable FoundFrame next(long position, FrameChain end) {
        for (long at = align(position); at + FrameHeader.HEADER_BYTES <= bytes.sizeBytes(); ) {
            List<FoundFrame> found = new ArrayList<>();
            try {
                at = headers(at, WINDOW_BYTES, found);
            } catch (IOException wholeWindow) {
                try {
                    at = headers(at, PAGE_BYTES + FrameHeader.HEADER_BYTES, found);
                } catch (IOException page) {
                    at = (at & -PAGE_BYTES) + PAGE_BYTES;
                }
            }
            for (FoundFrame frame : found) {
                if (belongs(frame, end)) {
                    return frame;
                }
            }
        }
        return null;
    }

    /** A frame with an older epoch or with offsets that exist already was left over when the log was cut. */
    private boolean belongs(FoundFrame frame, FrameChain end) {
        try {
            return frame.header.baseOffset() >= end.endOffset()
                    && frame.header.epoch() >= end.epoch()
                    && bodyAt(frame.position, frame.header);
        } catch (IOException unreadable) {
            return false;
        }
    }

    private long readableContentEnd(long position) {
        try {
            return contentEnd(position);
        } catch (IOException unreadable) {
            return bytes.sizeBytes();
        }
    }

    private static boolean recordsFill(MemorySegment frame, FrameHeader header) {
        long end = FrameHeader.HEADER_BYTES + (long) header.bodyLength();
        long at = FrameHeader.HEADER_BYTES;
        for (int i = 0; i < header.count(); i++) {
            if (end - at < RecordLayout.HEADER_BYTES) {
                return false;
            }
            long length = Integer.toUnsignedLong(frame.get(RecordLayout.U32, at + RecordLayout.LENGTH));
            if (length < RecordLayout.HEADER_BYTES || length > end - at) {
                return false;
            }
            at += length;
        }
        return at == end;
    }

    /**
     * Returns the point that a segment's first frame follows. If the segment before it is gone or was not read, only the frame itself says
     * what that is.
     */
    public FrameChain startOf(long baseOffset) throws IOException {
        if (baseOffset == 0) {
            return FrameChain.beginning(incarnation);
        }
        FrameHeader first = headerAt(SegmentHeader.FIRST_FRAME_POSITION);
        return new FrameChain(baseOffset, first == null ? 0 : first.previous(), 0, 0);
    }

    /** Returns the header at this position, whether or not its frame is part of the chain, or null. */
    public @Nullable FrameHeader headerAt(long position) throws IOException {
        return header(bytes.view(position, FrameHeader.HEADER_BYTES), position);
    }

    /** Whether the body of a frame is complete and its checksum is right. */
    private boolean bodyAt(long position, FrameHeader header) throws IOException {
        return position + header.frameLength() <= bytes.sizeBytes()
                && bodyIsGood(bytes.view(position, header.frameLength()), header);
    }

    /** Returns the position after the last byte that is not zero, or {@code position} when only zeros follow it. */
    public long contentEnd(long position) throws IOException {
        long end = position;
        for (long at = position; at < bytes.sizeBytes(); ) {
            MemorySegment view = bytes.view(at, WINDOW_BYTES);
            at += WINDOW_BYTES;
            if (isZero(view)) {
                at = Math.max(at, bytes.dataFrom(at));
            } else {
                long last = view.byteSize() - 1;
                while (view.get(ValueLayout.JAVA_BYTE, last) == 0) {
                    last--;
                }
                end = at - WINDOW_BYTES + last + 1;
            }
        }
        return end;
    }

    static boolean isZero(MemorySegment view) {
        return firstNotZero(view) == view.byteSize();
    }

    /** @return the length of the view when all of it is zero */
    static long firstNotZero(MemorySegment view) {
        for (long at = 0; at < view.byteSize(); at += WINDOW_BYTES) {
            long length = Math.min(WINDOW_BYTES, view.byteSize() - at);
            long found = MemorySegment.mismatch(view, at, at + length, ZEROS, 0, length);
            if (found >= 0) {
                return at + found;
            }
        }
        return view.byteSize();
    }

    private @Nullable FrameHeader header(MemorySegment head, long position) {
        return head.byteSize() < FrameHeader.HEADER_BYTES ? null : FrameHeader.read(head, 0, position, incarnation);
    }

    private static Stop withoutHeader(MemorySegment head) {
        if (isZero(head)) {
            return head.byteSize() < FrameHeader.HEADER_BYTES ? Stop.END_OF_FILE : Stop.ZEROS;
        }
        return Stop.NO_HEADER;
    }

    private static boolean bodyIsGood(MemorySegment frame, FrameHeader header) {
        long bodyEnd = FrameHeader.HEADER_BYTES + (long) header.bodyLength();
        return FrameHeader.bodyCrc(frame, 0, header.bodyLength()) == header.bodyCrc()
                && isZero(frame.asSlice(bodyEnd, header.frameLength() - bodyEnd));
    }

    /** Returns null when the frame follows this point. */
    private static @Nullable Stop misfit(FrameChain chain, FrameHeader header) {
        if (header.previous() != chain.lastHeaderCrc()) {
            return Stop.NOT_CHAINED;
        }
        long base = header.baseOffset();
        if (base != chain.endOffset() && !(header.afterGap() && base > chain.endOffset())) {
            return Stop.OFFSET_GAP;
        }
        return header.epoch() < chain.epoch() ? Stop.EPOCH_WENT_BACK : null;
    }

    private static long align(long position) {
        return (position + FrameHeader.ALIGNMENT_BYTES - 1) & -FrameHeader.ALIGNMENT_BYTES;
    }

    /**
     * A range of frames that form a chain.
     *
     * @param before the point that the first of them follows
     * @param end the point after the last
     */
    public record Run(long position, long endPosition, FrameChain before, FrameChain end) {}

    /**
     * Bytes between two runs, or after the last one, that are not frames of this log.
     *
     * @param fromOffset first offset that is missing
     * @param toOffset exclusive; −1 when nothing intact follows in this segment
     */
    public record Hole(long position, long endPosition, long fromOffset, long toOffset, Stop stop) {}

    /**
     * The contents of a segment.
     *
     * @param end the point after its last intact frame
     * @param endPosition byte after that frame
     * @param oddFrames positions of frames with a valid checksum whose records do not fill them
     */
    public record Contents(List<Run> runs, List<Hole> holes, FrameChain end, long endPosition, List<Long> oddFrames) {}

    /** Receives the frames of a scan in the order of the file. */
    @FunctionalInterface
    public interface FrameVisitor {
        /**
         * @param position where the frame begins in its file
         * @param headerCrc the next frame's {@code previous}
         * @param bytes the frame's header, and its body if the scan reads bodies; valid during the call
         */
        void frame(FrameHeader header, int headerCrc, long position, MemorySegment bytes);

        /** Ignores every frame. */
        FrameVisitor NONE = (header, headerCrc, position, bytes) -> {};
    }

    /** The bytes of a segment file. Not thread-safe. */
    public interface FrameBytes {
        long sizeBytes();

        /**
         * @return the range, shorter when the file ends before it; valid until the next call
         * @throws IOException the range could not be read
         */
        MemorySegment view(long position, long lengthBytes) throws IOException;

        /** As {@link StoreFile#dataFrom}: everything before the returned position reads as zeros. */
        long dataFrom(long position) throws IOException;
    }

    /**
     * Where a scan ended, and why.
     *
     * @param position byte after the last frame of the chain
     * @param end the point after that frame
     * @param error set when the stop is READ_ERROR
     */
    public record ScanEnd(long position, FrameChain end, Stop stop, @Nullable IOException error) {
        /** What is at the position. */
        public enum Stop {
            /** The file ends, or has no room for another header. */
            END_OF_FILE("the file ends"),
            /** Only zeros: nothing was written here, or it did not reach the disk. */
            ZEROS("only zeros"),
            /** No valid header of this incarnation and position. */
            NO_HEADER("no valid header"),
            /** A valid header, but the file ends before the body does. */
            TRUNCATED("the file ends inside a frame"),
            /** A valid header, but the body has the wrong checksum. */
            BAD_BODY("wrong checksum"),
            /** An intact frame that followed another one. It was left over when the log was cut. */
            NOT_CHAINED("left over from a cut"),
            /** An intact frame of the chain, but its offsets do not continue. */
            OFFSET_GAP("offsets are missing"),
            /** An intact frame of the chain, but from an older epoch. */
            EPOCH_WENT_BACK("from an earlier start"),
            /** The disk failed to read. */
            READ_ERROR("the disk failed to read");

            private final String description;

            Stop(String description) {
                this.description = description;
            }

            public String description() {
                return description;
            }
        }
    }

    /**
     * Reads a segment file in chunks; a larger frame is read at once. If a chunk cannot be read, only the requested range is tried, so that one
     * bad sector hides no more than the frames in it. Used and closed by one thread.
     */
    public static final class FileFrameBytes implements FrameBytes, Closeable {
        private static final long PAGE_BYTES = 64 << 10; // The largest page size of the supported machines.

        private final StoreFile file;
        private final long sizeBytes;
        private Arena arena = Arena.ofConfined();
        private MemorySegment chunk;
        private long chunkPosition;
        private long chunkLength;
        private long bytesRead;

        private FileFrameBytes(StoreFile file, long sizeBytes) {
            this.file = file;
            this.sizeBytes = sizeBytes;
            this.chunk = arena.allocate(Math.clamp(sizeBytes, 1, RECOVERY_READ_BYTES));
        }

        public static FileFrameBytes open(FileLayer files, Path path) throws IOException {
            StoreFile file = files.open(path, FileLayer.Mode.READ);
            try {
                return new FileFrameBytes(file, file.size());
            } catch (IOException | RuntimeException e) {
                file.close();
                throw e;
            }
        }

        /** Opens a file that may have much space that was never written. The system reads nothing ahead, so that the space can be skipped. */
        public static FileFrameBytes openSparse(FileLayer files, Path path) throws IOException {
            FileFrameBytes bytes = open(files, path);
            try {
                bytes.file.readNothingAhead();
                return bytes;
            } catch (IOException | RuntimeException e) {
                bytes.close();
                throw e;
            }
        }

        @Override
        public long sizeBytes() {
            return sizeBytes;
        }

        /** The number of bytes read from the file so far. */
        public long bytesRead() {
            return bytesRead;
        }

        @Override
        public MemorySegment view(long position, long lengthBytes) throws IOException {
            long from = Math.min(position, sizeBytes);
            long length = Math.min(lengthBytes, sizeBytes - from);
            if (from < chunkPosition || from + length > chunkPosition + chunkLength) {
                fill(from, length);
            }
            long at = from - chunkPosition;
            return chunk.asSlice(at, Math.min(length, chunkLength - at));
        }

        /** The system reports what is in the page cache as data, even if it was never written. So this looks at the current chunk itself. */
        @Override
        public long dataFrom(long position) throws IOException {
            long at = position - chunkPosition;
            if (at < 0 || at >= chunkLength) {
                return file.dataFrom(position);
            }
            long data = FrameScanner.firstNotZero(chunk.asSlice(at, chunkLength - at));
            return data < chunkLength - at ? position + data : file.dataFrom(chunkPosition + chunkLength);
        }

        /** Reads whole pages, because the system reports a page as data if any part of it is in the page cache. */
        private void fill(long position, long length) throws IOException {
            long begin = position & -PAGE_BYTES;
            long needed = position + length - begin;
            if (needed > chunk.byteSize()) {
                arena.close();
                arena = Arena.ofConfined();
                chunkLength = 0;
                chunk = arena.allocate((needed + PAGE_BYTES - 1) & -PAGE_BYTES);
            }
            chunkLength = 0;
            chunkPosition = begin;
            try {
                read(Math.min(chunk.byteSize(), sizeBytes - begin));
            } catch (IOException wholeChunk) {
                chunkPosition = position;
                try {
                    read(length);
                } catch (IOException e) {
                    e.addSuppressed(wholeChunk);
                    throw e;
                }
            }
        }

        private void read(long length) throws IOException {
            chunkLength = file.read(chunk.asSlice(0, length), chunkPosition);
            bytesRead += chunkLength;
        }

        @Override
        public void close() throws IOException {
            arena.close();
            file.close();
        }
    }
}
