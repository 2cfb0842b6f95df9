// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.log;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.RecoveryReport;
import io.keptlog.domain.RecoveryReport.Action;
import io.keptlog.domain.RecoveryReport.Found;
import io.keptlog.storage.PartitionLog.LogStatus.State;
import io.keptlog.storage.RecoveryReports;
import io.keptlog.storage.file.FileLayer.NoSpaceException;
import io.keptlog.storage.frame.FrameChain;
import io.keptlog.storage.log.LogManager.StoreEnvironment;
import io.keptlog.storage.log.LogSegment.SegmentSummary;
import io.keptlog.storage.log.ProducerStateManager.RecoveredProducers;
import io.keptlog.storage.log.Quarantine.QuarantineFullException;
import io.keptlog.storage.log.TailCheck.Damage;
import io.keptlog.storage.log.TailCheck.Diagnosis;
import java.io.IOException;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Recovers one partition's log at startup: {@link TailCheck} finds out where it ends, {@link TailTruncation} removes what a crash tore. A
 * damaged log is not changed.
 * <p>Thread-safe, for one call per partition at a time. A recovery that was killed at any point is simply run again and leads to the same
 * log. It never throws because of what is on the disk: {@link RecoveredLog#state} says what can be done with the log.
 */
final class LogRecovery {
    private static final Logger LOG = LoggerFactory.getLogger(LogRecovery.class);

    private final StoreEnvironment environment;

    LogRecovery(StoreEnvironment environment) {
        this.environment = environment;
    }

    /** @param marker what {@link CleanShutdownFile#take} returned at this start */
    RecoveredLog recover(PartitionSpec spec, CleanShutdownFile marker) {
        return recover(spec, marker.end(spec.ref(), spec.incarnation()), true);
    }

    /** Recovers a log again that was READ_ONLY. If it still is, that is not reported again. */
    RecoveredLog retry(PartitionSpec spec) {
        return recover(spec, null, false);
    }

    private RecoveredLog recover(PartitionSpec spec, @Nullable Checkpoint cleanEnd, boolean first) {
        long started = System.nanoTime();
        PartitionReports reports = reportsOf(spec);
        long bytesRead = 0;
        RecoveredLog recovered;
        try {
            PartitionPaths paths = PartitionPaths.inPlace(environment.dataDir(), spec.ref());
            Diagnosis found = new TailCheck(environment.files(), paths, spec, cleanEnd, reports::indexRebuilt).run();
            bytesRead = found.bytesRead();
            Damage damage = found.damage();
            recovered = damage != null
                    ? refuse(found, damage, null, () -> reports.refused(damage))
                    : makeAppendable(paths, found, reports, first);
        } catch (RuntimeException e) {
            recovered = refuse(spec, e);
        }
        environment.observer().recovered(System.nanoTime() - started, bytesRead, reports.count());
        return recovered;
    }

    private RecoveredLog makeAppendable(
            PartitionPaths paths, Diagnosis found, PartitionReports reports, boolean first) {
        PartitionSpec spec = found.spec();
        long end = found.end().endOffset();
        try {
            var quarantine = new Quarantine(environment.files(), environment.dataDir(), spec);
            Checkpoint now = new TailTruncation(environment.files(), paths, quarantine, reports, found).run();
            environment.cuts().onCut(spec, found.firstOffset(), end);
            return recovered(found, State.OPEN, null, now);
        } catch (IOException | KeptlogException e) {
            if (isNoSpace(e)) {
                return readOnly(found, reports, first, e);
            }
            Damage stuck = new Damage(Found.READ_ERROR, end, -1, -1, "Recovery failed: " + e.getMessage());
            return refuse(found, stuck, e, () -> reports.damaged(Action.REFUSED, stuck));
        }
    }

    private static RecoveredLog readOnly(Diagnosis found, PartitionReports reports, boolean first, Exception noSpace) {
        long end = found.end().endOffset();
        String reason = (noSpace instanceof QuarantineFullException ? noSpace.getMessage() : "The disk is full")
                + ". The torn end of the log after offset " + end + " cannot be removed yet; retrying.";
        if (first) {
            LOG.warn("Partition {} is read-only: {}", found.spec().ref(), reason);
            Diagnosis.Tail tail = Objects.requireNonNull(found.tail());
            tryReport(() -> reports.tornTail(Action.READ_ONLY, tail, null, reason));
        }
        return recovered(found, State.READ_ONLY, new Damage(Found.TORN_TAIL, end, -1, -1, reason), null);
    }

    private static RecoveredLog refuse(Diagnosis found, Damage damage, @Nullable Exception cause, Runnable report) {
        LOG.error("Partition {} takes no writes: {}", found.spec().ref(), damage.reason(), cause);
        tryReport(report);
        return recovered(found, State.DAMAGED, damage, null);
    }

    /** The result for a partition whose files could not even be examined. */
    RecoveredLog refuse(PartitionSpec spec, Throwable cause) {
        LOG.error("Cannot recover partition {}", spec.ref(), cause);
        Damage damage = new Damage(Found.READ_ERROR, 0, -1, -1, "Recovery failed: " + cause);
        tryReport(() -> reportsOf(spec).damaged(Action.REFUSED, damage));
        return new RecoveredLog(
                spec,
                State.DAMAGED,
                damage,
                List.of(),
                0,
                FrameChain.beginning(spec.incarnation()),
                EpochHistory.EMPTY,
                null,
                RecoveredProducers.none());
    }

    /** A full disk may have no room for the report either. The partition's state still shows the problem in health and status. */
    private static void tryReport(Runnable report) {
        try {
            report.run();
        } catch (KeptlogException e) {
            LOG.warn("Cannot write a recovery report", e);
        }
    }

    private PartitionReports reportsOf(PartitionSpec spec) {
        return new PartitionReports(environment.reports(), spec, environment.clock());
    }

    private static boolean isNoSpace(Exception e) {
        return e instanceof NoSpaceException || (e instanceof KeptlogException k && k.code() == ErrorCode.NO_SPACE);
    }

    private static RecoveredLog recovered(
            Diagnosis found, State state, @Nullable Damage damage, @Nullable Checkpoint written) {
        return new RecoveredLog(
                found.spec(),
                state,
                damage,
                found.segments(),
                found.firstOffset(),
                found.end(),
                found.epochs(),
                written == null ? found.evidence().newest() : written,
                found.producers());
    }

    /**
     * One segment of a recovered log.
     *
     * @param sealed whether the segment is full; only the last one may not be
     * @param index loads or rebuilds its missing part when that is first needed
     */
    record RecoveredSegment(SegmentSummary summary, Path file, boolean sealed, OffsetIndex index) {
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

    /**
     * A log after recovery. Holds no open file.
     *
     * @param state what can be done with the log: OPEN, DAMAGED (nothing was changed), or READ_ONLY (there was no room for a copy of the torn
     *     tail; recover again when there is space)
     * @param damage null when the state is OPEN
     * @param segments oldest first. The last one takes the next frame when the state is OPEN. May be empty when it is DAMAGED
     * @param firstOffset first readable offset
     * @param end the point after the last readable frame. When the state is OPEN, everything before it is on stable storage
     * @param checkpoint the newest one on disk, or null
     * @param producers empty when the state is not OPEN
     */
    record RecoveredLog(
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
                throw new IllegalArgumentException(
                        state + " with " + segments.size() + " segments and damage " + damage);
            }
        }

        /** A new partition, which has one empty segment. */
        static RecoveredLog empty(PartitionSpec spec, PartitionPaths paths) {
            FrameChain beginning = FrameChain.beginning(spec.incarnation());
            var summary = new SegmentSummary(0, SegmentHeader.FIRST_FRAME_POSITION, 0, beginning);
            return new RecoveredLog(
                    spec,
                    State.OPEN,
                    null,
                    List.of(new RecoveredSegment(summary, paths.log(0), false, new OffsetIndex(0))),
                    0,
                    beginning,
                    EpochHistory.EMPTY,
                    Checkpoint.beginning(spec.incarnation()),
                    RecoveredProducers.none());
        }

        /** Exclusive. */
        public long endOffset() {
            return end.endOffset();
        }

        /** The segment that takes the next frame, at {@link RecoveredSegment#endPosition}. */
        public RecoveredSegment active() {
            return segments.getLast();
        }
    }

    /** Writes the recovery reports about one partition. A report is on stable storage when the call returns. Thread-safe. */
    static final class PartitionReports {
        private final RecoveryReports reports;
        private final PartitionSpec spec;
        private final InstantSource clock;
        private final AtomicInteger count = new AtomicInteger();

        PartitionReports(RecoveryReports reports, PartitionSpec spec, InstantSource clock) {
            this.reports = reports;
            this.spec = spec;
            this.clock = clock;
        }

        /** The number of reports written so far. */
        int count() {
            return count.get();
        }

        /** Something that can be derived from the frames was missing or damaged, and is complete again. */
        void rebuilt(Found found, long fromOffset, long toOffset, String detail) {
            add(Action.REBUILT, new Damage(found, fromOffset, toOffset, -1, detail), -1, false, null);
        }

        void indexRebuilt(SegmentSummary segment) {
            rebuilt(
                    Found.DAMAGED_INDEX,
                    segment.baseOffset(),
                    segment.endOffset(),
                    "The index of the segment at offset " + segment.baseOffset() + " was rebuilt from its frames.");
        }

        /** The end of the log was torn, and was cut or has to wait for disk space. */
        void tornTail(Action action, Diagnosis.Tail tail, @Nullable String quarantineFile, String detail) {
            var torn =
                    new Damage(Found.TORN_TAIL, tail.end().endOffset(), tail.lostEndOffset(), tail.position(), detail);
            add(action, torn, tail.contentEnd(), tail.acknowledgedPossible(), quarantineFile);
        }

        /** Messages are damaged that may have been acknowledged as persisted. Does nothing if an open report says the same. */
        void damaged(Action action, Damage damage) {
            if (reports.kept().stream()
                    .noneMatch(old -> old.isOpen()
                            && isAbout(old.report(), action, damage)
                            && old.report().detail().equals(damage.reason()))) {
                add(action, damage, -1, true, null);
            }
        }

        /** As {@link #damaged}, but reports only once what every start finds again until somebody repairs it. */
        void refused(Damage damage) {
            if (reports.list().stream().noneMatch(old -> isAbout(old, Action.REFUSED, damage))) {
                damaged(Action.REFUSED, damage);
            }
        }

        private boolean isAbout(RecoveryReport report, Action action, Damage damage) {
            return spec.ref().equals(report.partition())
                    && report.incarnation() == spec.incarnation()
                    && report.action() == action
                    && report.found() == damage.found()
                    && report.fromOffset() == damage.fromOffset();
        }

        private void add(
                Action action,
                Damage what,
                long toPosition,
                boolean acknowledgedPossible,
                @Nullable String quarantineFile) {
            reports.add(new RecoveryReport(
                    clock.instant(),
                    spec.ref(),
                    spec.incarnation(),
                    what.found(),
                    action,
                    what.fromOffset(),
                    what.toOffset(),
                    what.position(),
                    toPosition,
                    acknowledgedPossible,
                    quarantineFile,
                    what.reason()));
            count.incrementAndGet();
        }
    }
}
