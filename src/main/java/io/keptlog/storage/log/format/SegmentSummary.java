// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.log.format;

import io.keptlog.storage.frame.FrameChain;

/**
 * The bounds of a segment, known without reading its frames. Stored in the index file.
 *
 * @param endPosition byte after the last frame
 * @param firstAppendTimeMicros append time of the first frame, 0 when there is none
 * @param end the point after the last frame
 * @param savedBytes how much longer the frames would be without compression
 */
public record SegmentSummary(
        long baseOffset, long endPosition, long firstAppendTimeMicros, FrameChain end, long savedBytes) {
    public SegmentSummary {
        boolean empty = endPosition == SegmentHeader.FIRST_FRAME_POSITION;
        if (baseOffset < 0
                || endPosition < SegmentHeader.FIRST_FRAME_POSITION
                || end.endOffset() < baseOffset
                || empty != (end.endOffset() == baseOffset)) {
            throw new IllegalArgumentException("impossible segment: base offset " + baseOffset + ", end offset "
                    + end.endOffset() + ", end position " + endPosition);
        }
    }

    /** Of a segment without compressed frames. */
    public SegmentSummary(long baseOffset, long endPosition, long firstAppendTimeMicros, FrameChain end) {
        this(baseOffset, endPosition, firstAppendTimeMicros, end, 0);
    }

    public long endOffset() {
        return end.endOffset();
    }
}
