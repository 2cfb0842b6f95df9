// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.log.recovery;

import io.keptlog.storage.log.format.OffsetIndex;
import io.keptlog.storage.log.format.SegmentSummary;
import java.nio.file.Path;

/**
 * One segment of a recovered log.
 *
 * @param createdMicros from the header of its file, 0 when that is unknown
 * @param sealed whether the segment is full; only the last one may not be
 * @param index loads or rebuilds its missing part when that is first needed
 */
public record RecoveredSegment(
        SegmentSummary summary, Path file, long createdMicros, boolean sealed, OffsetIndex index) {
    public long baseOffset() {
        return summary.baseOffset();
    }

    /** Exclusive. */
    public long endOffset() {
        return summary.endOffset();
    }

    /** Byte after the last frame. */
    public long endPosition() {
        return summary.endPosition();
    }
}
