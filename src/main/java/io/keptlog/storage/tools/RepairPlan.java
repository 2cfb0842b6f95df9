// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.tools;

import io.keptlog.domain.Offsets;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.storage.log.format.Checkpoint;
import io.keptlog.storage.log.format.FrameScanner;
import java.util.List;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * What a repair would do.
 *
 * @param damage what is wrong, or null when nothing is
 * @param kept the runs of frames to keep, oldest first
 * @param lost offsets that will be gone, oldest first
 * @param firstOffset first offset of the log, kept or lost
 * @param endOffset offset of the next message after the repair
 * @param evidence the newest checkpoint, or null when none is valid
 */
public record RepairPlan(
        PartitionSpec spec,
        Mode mode,
        @Nullable String damage,
        List<KeptRun> kept,
        List<Lost> lost,
        long firstOffset,
        long endOffset,
        @Nullable Checkpoint evidence) {
    /** What happens to the messages beyond the damage. */
    public enum Mode {
        /** They are dropped: the log ends at the damage, and new messages reuse the offsets. */
        CUT,
        /** Intact ones keep their offsets; the lost ones leave a gap. */
        KEEP_BEYOND
    }

    /** A run of frames of one segment that is kept. */
    public record KeptRun(long segmentBase, FrameScanner.Run run) {
        public long messages() {
            return run.end().endOffset() - run.before().endOffset();
        }

        public long bytes() {
            return run.endPosition() - run.position();
        }
    }

    /** @param toOffset exclusive */
    public record Lost(long fromOffset, long toOffset) {}

    public RepairPlan {
        kept = List.copyOf(kept);
        lost = List.copyOf(lost);
    }

    /** The lost offsets, for people. */
    public String lostText() {
        return lost.isEmpty()
                ? "nothing"
                : lost.stream()
                        .map(range -> Offsets.text(range.fromOffset(), range.toOffset()))
                        .collect(Collectors.joining(", "));
    }

    /** Whether messages beyond the damage are kept. */
    public boolean keepsBeyond() {
        return !lost.isEmpty() && lost.getFirst().toOffset() <= endOffset;
    }

    public long keptBytes() {
        return kept.stream().mapToLong(KeptRun::bytes).sum();
    }

    public long keptMessages() {
        return kept.stream().mapToLong(KeptRun::messages).sum();
    }
}
