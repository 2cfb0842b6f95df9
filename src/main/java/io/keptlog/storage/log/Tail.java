// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.log;

import io.keptlog.storage.frame.FrameChain;
import io.keptlog.storage.log.format.SegmentHeader;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * A point between two frames of a log. Immutable: one volatile read returns an offset, a segment and a position that belong together.
 *
 * @param segment null when a damaged log has no segments
 * @param position in bytes from the start of the segment's file
 * @param bytes a running total of frame sizes; only differences have a meaning
 * @param savedBytes by compression, in the frames of this segment before the point
 */
record Tail(@Nullable LogSegment segment, long position, FrameChain chain, long bytes, long savedBytes) {
    long endOffset() {
        return chain.endOffset();
    }

    /** The segment that takes the next frame. Call only for a log that has an appender. */
    LogSegment active() {
        return Objects.requireNonNull(segment);
    }

    /** The point after a frame that was written here. */
    Tail after(FrameChain newChain, int frameLength, long saved) {
        return new Tail(segment, position + frameLength, newChain, bytes + frameLength, savedBytes + saved);
    }

    /** The same point at the beginning of the next segment. */
    Tail in(LogSegment next) {
        return new Tail(next, SegmentHeader.FIRST_FRAME_POSITION, chain, bytes, 0);
    }
}
