// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.log.recovery;

import io.keptlog.domain.PartitionSpec;
import io.keptlog.storage.PartitionLog.LogStatus.State;
import io.keptlog.storage.frame.FrameChain;
import io.keptlog.storage.log.format.Checkpoint;
import io.keptlog.storage.log.format.EpochHistory;
import io.keptlog.storage.log.format.OffsetIndex;
import io.keptlog.storage.log.format.PartitionPaths;
import io.keptlog.storage.log.format.SegmentHeader;
import io.keptlog.storage.log.format.SegmentSummary;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A log after recovery. Holds no open file.
 *
 * @param state what can be done with the log: OPEN, DAMAGED (nothing was changed), or READ_ONLY (there was no room for
 *     a copy of the torn tail; recover again when there is space)
 * @param damage null when the state is OPEN
 * @param segments oldest first. The last one takes the next frame when the state is OPEN. May be empty when it is
 *     DAMAGED
 * @param firstOffset first readable offset
 * @param end the offset and checksum after the last readable frame. When the state is OPEN, everything before it is on
 *     stable storage
 * @param checkpoint the newest checkpoint on disk, or null if there is none
 * @param producers empty when the state is not OPEN
 */
public record RecoveredLog(
        PartitionSpec spec,
        State state,
        @Nullable Damage damage,
        List<RecoveredSegment> segments,
        long firstOffset,
        FrameChain end,
        EpochHistory epochs,
        @Nullable Checkpoint checkpoint,
        RecoveredProducers producers) {
    public RecoveredLog {
        segments = List.copyOf(segments);
        if ((state == State.OPEN) != (damage == null) || (damage == null && segments.isEmpty())) {
            throw new IllegalArgumentException(state + " with " + segments.size() + " segments and damage " + damage);
        }
    }

    /** A new partition, which has one empty segment. */
    public static RecoveredLog empty(PartitionSpec spec, PartitionPaths paths) {
        FrameChain beginning = FrameChain.beginning(spec.incarnation());
        var summary = new SegmentSummary(0, SegmentHeader.FIRST_FRAME_POSITION, 0, beginning);
        return new RecoveredLog(
                spec,
                State.OPEN,
                null,
                List.of(new RecoveredSegment(summary, paths.log(0), 0, false, new OffsetIndex(0))),
                0,
                beginning,
                EpochHistory.EMPTY,
                Checkpoint.beginning(spec.incarnation()),
                RecoveredProducers.none());
    }

    /** Returns the offset after the last readable message. */
    public long endOffset() {
        return end.endOffset();
    }

    /** The segment that takes the next frame, at {@link RecoveredSegment#endPosition}. */
    public RecoveredSegment active() {
        return segments.getLast();
    }
}
