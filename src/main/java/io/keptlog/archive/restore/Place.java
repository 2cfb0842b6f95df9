// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive.restore;

import com.google.common.collect.Range;
import io.keptlog.archive.format.ArchivedLog.Extent;
import io.keptlog.archive.format.Piece;

/**
 * A position in an archived log.
 *
 * @param segment its base offset
 */
record Place(long segment, long position) implements Comparable<Place> {
    static final Place BEFORE_ALL = new Place(-1, 0);

    static Range<Place> range(long segment, long from, long to) {
        return Range.closedOpen(new Place(segment, from), new Place(segment, to));
    }

    static Range<Place> range(Extent extent) {
        return range(extent.segment(), extent.from(), extent.to());
    }

    static Range<Place> range(Piece piece) {
        return range(piece.segment(), piece.position(), piece.endPosition());
    }

    boolean isBefore(Place other) {
        return compareTo(other) < 0;
    }

    @Override
    public int compareTo(Place other) {
        return segment == other.segment ? Long.compare(position, other.position) : Long.compare(segment, other.segment);
    }
}
