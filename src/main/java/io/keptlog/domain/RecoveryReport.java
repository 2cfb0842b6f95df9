// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain;

import java.time.Instant;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Damage that recovery found and how it was handled, or a restore. The ends of ranges are exclusive; −1 where a range does not apply. Reports are stored as
 * JSON: the names of the components must not change.
 *
 * @param partition null if the report is about a journal or the data directory
 * @param incarnation of the partition; 0 when unknown
 * @param acknowledgedPossible whether the range may contain data that was acknowledged as persisted
 * @param quarantineFile the file that keeps the bytes, relative to the data directory, or null
 * @param detail one sentence for people
 * @param restore null unless the report is about a restore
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
        String detail,
        @Nullable Restored restore) {

    /** About damage. */
    public RecoveryReport(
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
        this(
                time,
                partition,
                incarnation,
                found,
                action,
                fromOffset,
                toOffset,
                fromPosition,
                toPosition,
                acknowledgedPossible,
                quarantineFile,
                detail,
                null);
    }

    public static RecoveryReport of(Instant time, Restored restore, String detail) {
        return new RecoveryReport(
                time, null, 0, Found.EARLIER_MOMENT, Action.RESTORED, -1, -1, -1, -1, true, null, detail, restore);
    }

    /** For the report of a restore. */
    public RecoveryReport withEnds(List<Restored.End> ends) {
        Restored was = Objects.requireNonNull(restore);
        return of(time, new Restored(was.moment, was.commit, was.tookOver, ends), detail);
    }

    /**
     * The state that a restore has brought back.
     *
     * @param moment by the clock of the server that made the commit
     */
    public record Restored(Instant moment, long commit, boolean tookOver, List<End> ends) {
        /** Messages that were written from this offset on are missing, and new ones get the same offsets. */
        public record End(PartitionRef partition, long incarnation, long offset) {}

        public Restored {
            ends = List.copyOf(ends);
        }
    }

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
        FORGOTTEN_PRODUCERS,
        /** The whole store comes from an archive, and lacks what was written after that moment. */
        EARLIER_MOMENT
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
        READ_ONLY,
        RESTORED
    }

    /**
     * A stored report.
     *
     * @param id unique in the data directory; later reports have higher ids
     * @param resolved when somebody marked the report as resolved, or null
     */
    public record KeptReport(
            long id, RecoveryReport report, @Nullable Instant resolved) {
        public boolean isOpen() {
            return resolved == null && report.needsAttention();
        }

        /** Where the partition ended, if this is the report of a restore that brought it back, and nobody has resolved it yet. */
        public Restored.@Nullable End openRestoreOf(PartitionSpec spec) {
            Restored restore = report.restore();
            return restore == null || !isOpen()
                    ? null
                    : restore.ends().stream()
                            .filter(end -> end.incarnation() == spec.incarnation())
                            .findFirst()
                            .orElse(null);
        }

        /** Whether settings or consumer offsets that protect this partition's messages may be lost, and nobody has checked them yet. */
        public boolean stopsRetentionOf(PartitionSpec spec) {
            return isOpen()
                    && report.found() == Found.JOURNAL_DAMAGE
                    && (report.partition() == null || report.incarnation() == spec.incarnation());
        }
    }
}
