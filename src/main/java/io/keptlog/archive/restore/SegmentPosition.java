// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive.restore;

import com.google.common.collect.Range;
import io.keptlog.archive.format.ArchivedLog.Extent;
import io.keptlog.archive.format.Piece;

/**
 * A position in an archived log.
 *
 * @param segment the base offset of the segment
 */
record SegmentPosition(long segment, long position) implements Comparable<SegmentPosition> {
    static final SegmentPosition BEFORE_ALL = new SegmentPosition(-1, 0);

    static Range<SegmentPosition> range(long segment, long from, long to) {
        return Range.closedOpen(new SegmentPosition(segment, from), new SegmentPosition(segment, to));
    }

    static Range<SegmentPosition> range(Extent extent) {
        return range(extent.segment(), extent.from(), extent.to());
    }

    static Range<SegmentPosition> range(Piece piece) {
        return range(piece.segment(), piece.position(), piece.endPosition());
    }

    boolean isBefore(SegmentPosition other) {
        return compareTo(other) < 0;
    }

    @Override
    public int compareTo(SegmentPosition other) {
        return segment == other.segment ? Long.compare(position, other.position) : Long.compare(segment, other.segment);
    }
}
