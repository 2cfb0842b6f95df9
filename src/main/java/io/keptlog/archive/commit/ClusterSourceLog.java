// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive.commit;

import io.keptlog.archive.format.ArchivedLog;
import io.keptlog.archive.format.Piece;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.RecoveryReport;
import io.keptlog.domain.message.Slice.Gap;
import io.keptlog.storage.ArchivedCluster.Frame;
import io.keptlog.storage.ArchivedCluster.Tail;
import io.keptlog.storage.RecoveryReports;
import io.keptlog.storage.frame.FrameChain;
import io.keptlog.storage.frame.FrameHeader;
import java.io.IOException;
import java.time.Instant;
import java.time.InstantSource;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The {@link SourceLog} of a cluster's partition. Each ledger begins a new segment in the archive, so retention deletes the same messages in both. */
final class ClusterSourceLog implements SourceLog {
    private static final Logger LOG = LoggerFactory.getLogger(ClusterSourceLog.class);

    /**
     * Archived segments end at about this size. They must stay small, because repacking any part of a segment reads all
     * of it.
     */
    private static final long SEGMENT_END_MAX = 64 << 20;

    private final PartitionSpec spec;
    private final @Nullable Tail tail;
    private final ClusterFrameReader frames;
    private final RecoveryReports reports;
    private final InstantSource clock;

    /**
     * The epoch of the last owner whose log was found to match the archive, or −1. Each new owner is compared again,
     * because it recovers fewer frames if bookies have lost entries.
     */
    private long comparedEpoch;

    /** Frames that were fetched from the owner, and may not have been passed to the upload yet. */
    private List<Frame> waiting = List.of();

    private ArchivedLog.@Nullable Segment begun;

    /**
     * @param tail null if no broker has answered for the partition
     * @param before the same partition in the previous capture, or null
     */
    ClusterSourceLog(
            PartitionSpec spec,
            @Nullable Tail tail,
            @Nullable ClusterSourceLog before,
            ClusterFrameReader frames,
            RecoveryReports reports,
            InstantSource clock) {
        this.spec = spec;
        this.tail = tail;
        this.frames = frames;
        this.reports = reports;
        this.clock = clock;
        this.comparedEpoch =
                before == null || before.spec.incarnation() != spec.incarnation() ? -1 : before.comparedEpoch;
    }

    private Tail tail() {
        return Objects.requireNonNull(tail);
    }

    @Override
    public PartitionSpec spec() {
        return spec;
    }

    @Override
    public long endOffset() {
        return tail().endOffset();
    }

    @Override
    public @Nullable String damage() {
        return tail == null ? "is unavailable or damaged" : null;
    }

    @Override
    public boolean isReadable() {
        return tail != null;
    }

    @Override
    public boolean continues(ArchivedLog log, boolean known) throws IOException {
        if (endOffset() < log.endOffset()) {
            return false;
        }
        boolean compared = known && comparedEpoch == tail().epoch();
        if (!compared && !log.segments().isEmpty() && tail().firstOffset() < log.endOffset()) {
            FrameHeader last = frames.read(spec, log.endOffset() - 1, log.endOffset())
                    .getFirst()
                    .header();
            if (last.endOffset() != log.endOffset()
                    || last.epoch() != log.end().epoch()
                    || last.appendTimeMicros() != log.end().lastAppendTimeMicros()) {
                return false;
            }
        }
        comparedEpoch = tail().epoch();
        return true;
    }

    /**
     * Reports that the bookies have lost messages that the archive has. There is no report if a restore left those
     * messages out. This never refuses the archive, because the {@link Lineage} has already proved that it is this
     * cluster's.
     */
    @Override
    public void explainDifference(ArchivedLog log) {
        boolean restored = reports.list().stream()
                .anyMatch(report -> report.restore() != null
                        && report.restore().ends().stream()
                                .anyMatch(
                                        end -> end.incarnation() == log.incarnation() && end.offset() < log.endOffset())
                        && log.end().lastAppendTimeMicros() < ChronoUnit.MICROS.between(Instant.EPOCH, report.time()));
        if (restored) {
            return;
        }
        String detail = "The archive has messages below offset " + log.endOffset()
                + " that the bookies have lost from the end of this"
                + " partition. Commits from before this report have them for as long as keptlog.archive.keep: restore the topic with --until.";
        LOG.error("partition {}: {}", spec.ref(), detail);
        reports.add(new RecoveryReport(
                clock.instant(),
                spec.ref(),
                spec.incarnation(),
                RecoveryReport.Found.MISSING_SEGMENT,
                RecoveryReport.Action.REPORTED,
                Math.min(endOffset(), log.endOffset() - 1),
                log.endOffset(),
                -1,
                -1,
                true,
                null,
                detail));
    }

    /**
     * Returns where the archived log should begin. That can be before the cluster's first offset, because the archive
     * keeps messages that the bookies have lost, and drops only whole segments.
     */
    @Override
    public FrameChain start(ArchivedLog log) {
        long first = tail().firstOffset();
        if (tail().whyFirst() == Gap.Reason.DAMAGE && !log.segments().isEmpty()) {
            first = log.firstOffset();
        } else if (first < log.endOffset()) {
            first = log.segments().stream()
                    .mapToLong(ArchivedLog.Segment::baseOffset)
                    .filter(base -> base <= tail().firstOffset())
                    .max()
                    .orElse(log.firstOffset());
        }
        return new FrameChain(first, 0, 0, 0);
    }

    @Override
    public boolean deletedOnRequest() {
        return tail().whyFirst() == Gap.Reason.DELETION;
    }

    @Override
    public long missingBytes(ArchivedLog log) {
        return tail().bytesFrom(log.endOffset());
    }

    @Override
    public @Nullable Piece next(ArchivedLog log, Source.Buffer buffer) throws IOException {
        long from = Math.max(log.endOffset(), tail().firstOffset());
        waiting = waiting.stream()
                .filter(frame -> frame.header().baseOffset() >= from)
                .toList();
        if (from >= endOffset()) {
            return null;
        }
        if (waiting.isEmpty()) {
            waiting = frames.read(spec, from, endOffset());
            long next = waiting.getLast().header().endOffset();
            if (next < endOffset()) {
                frames.readAhead(spec, next, endOffset());
            }
        }
        Frame first = waiting.getFirst();
        ArchivedLog.Segment last =
                log.segments().isEmpty() ? null : log.segments().getLast();
        SegmentCursor point;
        if (last == null || last.previous() == null || last.endPosition() >= SEGMENT_END_MAX || first.beginsLedger()) {
            point = SegmentCursor.beginning(log.end());
            begun = new ArchivedLog.Segment(
                    point.segment(),
                    first.header().appendTimeMicros(),
                    point.position() + first.header().frameLength(),
                    log.end().lastHeaderCrc());
        } else {
            point = new SegmentCursor(last.baseOffset(), last.endPosition(), log.end());
        }
        int sameLedger = 1
                + (int) waiting.stream()
                        .skip(1)
                        .takeWhile(frame -> !frame.beginsLedger())
                        .count();
        return point.piece(log, waiting.subList(0, sameLedger), SEGMENT_END_MAX, buffer);
    }

    @Override
    public ArchivedLog.Segment segment(long baseOffset, long endPosition) {
        return Objects.requireNonNull(begun).upTo(endPosition);
    }

    /** Throws unless the cluster has the messages from this offset on. */
    void requireFrom(long offset) throws IOException {
        if (tail != null && tail.firstOffset() <= offset) {
            return;
        }
        if (tail != null && tail.whyFirst() == Gap.Reason.DAMAGE) {
            throw lost();
        }
        throw new Source.SourceChangedException(
                "Partition " + spec.ref() + " does not have offset " + offset + " now.");
    }

    /** Throws if the archived log has messages that the bookies have lost. */
    void requireNoLoss(ArchivedLog log) throws IOException {
        if (tail().whyFirst() == Gap.Reason.DAMAGE && log.firstOffset() < tail().firstOffset()) {
            throw lost();
        }
    }

    private Source.UnreadableException lost() {
        return new Source.UnreadableException(
                0, "the bookies have lost the messages below offset " + tail().firstOffset(), null);
    }
}
