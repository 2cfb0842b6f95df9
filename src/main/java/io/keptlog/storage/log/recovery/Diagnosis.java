// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.log.recovery;

import io.keptlog.domain.PartitionSpec;
import io.keptlog.storage.frame.FrameChain;
import io.keptlog.storage.log.format.CheckpointFile;
import io.keptlog.storage.log.format.EpochHistory;
import java.nio.file.Path;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The result of the check.
 *
 * @param segments readable ones, oldest first, up to the damage or the tail
 * @param firstOffset first offset of the log
 * @param end the point after the last readable frame
 * @param tail null when the log is damaged
 * @param damage null when it is not
 * @param later segments beyond a torn tail, oldest first
 * @param leftovers segments below the first offset, to be deleted
 * @param evidence the checkpoints on disk
 * @param epochsOnDisk what the epochs file says, or null when it is missing or damaged
 */
public record Diagnosis(
        PartitionSpec spec,
        List<RecoveredSegment> segments,
        long firstOffset,
        FrameChain end,
        @Nullable Tail tail,
        @Nullable Damage damage,
        List<FoundSegment> later,
        List<FoundSegment> leftovers,
        CheckpointFile.Content evidence,
        EpochHistory epochs,
        @Nullable EpochHistory epochsOnDisk,
        boolean epochsDamaged,
        List<RebuiltIndex> rebuilt,
        RecoveredProducers producers,
        long bytesRead) {
    /**
     * The end of a log that is not damaged.
     *
     * @param position byte after the last frame in the segment
     * @param contentEnd byte after the last one that is not zero; the position when nothing follows the last frame
     * @param lostEndOffset exclusive end of the messages that frames beyond the tail mention, or −1
     * @param acknowledgedPossible whether messages beyond the tail may have been acknowledged as persisted
     */
    public record Tail(
            long segmentBase,
            Path file,
            long position,
            long contentEnd,
            FrameChain end,
            long lostEndOffset,
            boolean acknowledgedPossible) {}

    boolean torn() {
        return tail != null && (tail.contentEnd > tail.position || !later.isEmpty());
    }

    /** Whether the next start cuts this position as part of a torn tail. */
    public boolean isTorn(long segmentBase, long position) {
        return tail != null
                && (segmentBase > tail.segmentBase || (segmentBase == tail.segmentBase && position >= tail.position));
    }

    /** An index that was rebuilt from the frames and must be written; {@code damaged} is false when a crash explains that it was missing. */
    record RebuiltIndex(RecoveredSegment segment, boolean damaged) {}
}
