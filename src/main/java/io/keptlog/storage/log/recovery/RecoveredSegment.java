// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.log.recovery;

import io.keptlog.storage.log.format.OffsetIndex;
import io.keptlog.storage.log.format.SegmentSummary;
import java.nio.file.Path;

/**
 * One segment of a recovered log.
 *
 * @param createdMicros from the header of its file, 0 when that is unknown
 * @param sealed whether the segment is full; all but the last one are
 * @param index may be incomplete. It loads or rebuilds the missing entries when they are first needed
 */
public record RecoveredSegment(
        SegmentSummary summary, Path file, long createdMicros, boolean sealed, OffsetIndex index) {
    public long baseOffset() {
        return summary.baseOffset();
    }

    /** Returns the offset after the segment's last message. */
    public long endOffset() {
        return summary.endOffset();
    }

    /** Returns the position of the byte after the segment's last frame. */
    public long endPosition() {
        return summary.endPosition();
    }
}
