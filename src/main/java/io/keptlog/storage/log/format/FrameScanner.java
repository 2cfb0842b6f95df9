// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.log.format;

import io.keptlog.storage.frame.FrameChain;
import io.keptlog.storage.frame.FrameHeader;
import io.keptlog.storage.log.format.ScanEnd.Stop;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Reads the frames of one segment: those that follow a known point as a chain, or every intact frame at any position. Used by recovery and by
 * the tools that verify, list and repair segments. Changes nothing; not thread-safe.
 */
public final class FrameScanner {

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
    public record FoundFrame(long position, FrameHeader header) {}

    /** Finds every intact header of this incarnation from {@code position} to the end of the file. Does not read bodies. */
    public void search(long position, Consumer<FoundFrame> visitor) throws IOException {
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
        long position = SegmentHeader.FIRST_FRAME_POSITION;
        FrameChain chain = start;
        while (true) {
            ScanEnd scanned = scan(position, chain, visitor);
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
                return new Contents(runs, holes, end, stopped);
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

    public static boolean isZero(MemorySegment view) {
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
     */
    public record Contents(List<Run> runs, List<Hole> holes, FrameChain end, long endPosition) {}
}
