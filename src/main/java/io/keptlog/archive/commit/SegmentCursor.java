// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive.commit;

import io.keptlog.archive.format.ArchivedLog;
import io.keptlog.archive.format.Piece;
import io.keptlog.storage.ArchivedCluster.Frame;
import io.keptlog.storage.frame.FrameChain;
import io.keptlog.storage.frame.FrameHeader;
import io.keptlog.storage.log.format.SegmentHeader;
import java.lang.foreign.MemorySegment;
import java.util.List;

/** A write position in an archived segment. It rewrites the headers of a ledger's frames for this position, and chains each to the frame before it. */
record SegmentCursor(long segment, long position, FrameChain chain) {
    static SegmentCursor beginning(FrameChain chain) {
        return new SegmentCursor(chain.endOffset(), SegmentHeader.FIRST_FRAME_POSITION, chain);
    }

    SegmentCursor after(Frame frame) {
        return after(frame, MemorySegment.ofArray(new byte[FrameHeader.HEADER_BYTES]), 0);
    }

    private SegmentCursor after(Frame frame, MemorySegment into, long at) {
        FrameHeader header = frame.header().behind(chain);
        return new SegmentCursor(
                segment, position + header.frameLength(), chain.after(header, header.write(into, at, position)));
    }

    /**
     * Makes a piece of the first frames, at least one.
     *
     * @param endPosition no other frame that begins here or later is taken
     */
    Piece piece(ArchivedLog log, List<Frame> frames, long endPosition, Source.Buffer buffer) {
        int length = frames.getFirst().header().frameLength();
        int count = 1;
        for (; count < frames.size() && position + length < endPosition; count++) {
            int more = frames.get(count).header().frameLength();
            if (length + more > buffer.usualBytes()) {
                break;
            }
            length += more;
        }
        MemorySegment into = buffer.take(length);
        SegmentCursor point = this;
        for (Frame frame : frames.subList(0, count)) {
            long at = point.position - position;
            MemorySegment.copy(frame.bytes(), 0, into, at, frame.header().frameLength());
            point = point.after(frame, into, at);
        }
        return new Piece(log.copy(), log.incarnation(), segment, position, into);
    }
}
