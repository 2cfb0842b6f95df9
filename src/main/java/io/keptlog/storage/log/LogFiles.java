// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.log;

import io.keptlog.domain.PartitionSpec;
import io.keptlog.storage.PartitionLog.LogStatus;
import io.keptlog.storage.frame.FrameChain;
import io.keptlog.storage.log.format.PartitionPaths;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;

/**
 * Where the frames of one partition lie at one moment, for somebody who copies its files. The bytes in these ranges never change, but the files
 * may be deleted.
 *
 * @param segments oldest first; the last may be empty. None if a damaged log has no readable one
 * @param end the point after the last frame
 * @param damaged whether there may be frames beyond the end that cannot be read
 */
public record LogFiles(
        PartitionSpec spec, PartitionPaths paths, List<Segment> segments, FrameChain end, boolean damaged) {
    /** @param endPosition byte after its last frame */
    public record Segment(long baseOffset, long endPosition) {}

    public LogFiles {
        segments = List.copyOf(segments);
    }

    public long firstOffset() {
        return segments.isEmpty() ? end.endOffset() : segments.getFirst().baseOffset;
    }

    /** Up to a point of an open log. A roll or a deletion since then is taken into account. */
    static LogFiles of(LogState log, Path dataDir, Tail upTo) {
        List<Segment> segments = new ArrayList<>();
        long last = upTo.segment() == null ? -1 : upTo.segment().baseOffset();
        for (LogSegment segment : log.segments()) {
            if (segment.baseOffset() <= last) {
                long end = segment.baseOffset() == last
                        ? upTo.position()
                        : Objects.requireNonNull(segment.sealed()).endPosition();
                segments.add(new Segment(segment.baseOffset(), end));
            }
        }
        LogStatus.State state = log.condition().state();
        return new LogFiles(
                log.spec(),
                PartitionPaths.inPlace(dataDir, log.ref()),
                segments,
                upTo.chain(),
                state == LogStatus.State.DAMAGED || state == LogStatus.State.READ_ONLY);
    }
}
