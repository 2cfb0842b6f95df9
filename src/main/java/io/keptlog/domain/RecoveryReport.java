// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain;

import java.time.Instant;
import org.jspecify.annotations.Nullable;

/**
 * Damage that recovery found, and how it was handled. The ends of ranges are exclusive; −1 where a range does not apply. Reports are stored as
 * JSON: the names of the components must not change.
 *
 * @param partition null if the report is about a journal or the data directory
 * @param incarnation of the partition; 0 when unknown
 * @param acknowledgedPossible whether the range may contain data that was acknowledged as persisted
 * @param quarantineFile the file that keeps the bytes, relative to the data directory, or null
 * @param detail one sentence for people
 */
public record RecoveryReport(
        Instant time,
        @Nullable PartitionRef partition,
        long incarnation,
        Found found,
        Action action,
        long fromOffset,
        long toOffset,
        long fromPosition,
        long toPosition,
        boolean acknowledgedPossible,
        @Nullable String quarantineFile,
        String detail) {

    /** Whether acknowledged data may be lost, or is not available until somebody acts. */
    public boolean needsAttention() {
        return acknowledgedPossible || action == Action.REFUSED;
    }

    /** Whether this is about files that are still as they were found. Damage in a cluster has no position. */
    public boolean needsRepair() {
        return action == Action.REFUSED
                || (action == Action.REPORTED && found == Found.INTERIOR_DAMAGE && fromPosition >= 0);
    }

    public enum Found {
        TORN_TAIL,
        INTERIOR_DAMAGE,
        MISSING_SEGMENT,
        MISSING_PARTITION,
        DAMAGED_INDEX,
        DAMAGED_CHECKPOINT,
        UNKNOWN_DIRECTORY,
        JOURNAL_TAIL,
        JOURNAL_DAMAGE,
        OFFSET_BEYOND_END,
        READ_ERROR,
        /** The saved state of idempotent producers was unusable, and some of the frames to restore it from are deleted. */
        FORGOTTEN_PRODUCERS
    }

    public enum Action {
        CUT,
        REFUSED,
        REBUILT,
        QUARANTINED,
        CLAMPED,
        REPAIRED,
        /** Nothing was changed. */
        REPORTED,
        READ_ONLY
    }

    /**
     * A stored report.
     *
     * @param id unique in the data directory; later reports have higher ids
     * @param resolved when somebody marked the report as resolved, or null
     */
    public record KeptReport(long id, RecoveryReport report, @Nullable Instant resolved) {
        public boolean isOpen() {
            return resolved == null && report.needsAttention();
        }

        /** Whether settings or consumer offsets that protect this partition's messages may be lost, and nobody has checked them yet. */
        public boolean stopsRetentionOf(PartitionSpec spec) {
            return isOpen()
                    && report.found() == Found.JOURNAL_DAMAGE
                    && (report.partition() == null || report.incarnation() == spec.incarnation());
        }
    }
}
