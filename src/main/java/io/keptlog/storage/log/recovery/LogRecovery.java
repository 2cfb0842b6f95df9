// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.log.recovery;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.RecoveryReport.Action;
import io.keptlog.domain.RecoveryReport.Found;
import io.keptlog.storage.PartitionLog.LogStatus.State;
import io.keptlog.storage.file.FileLayer.NoDescriptorException;
import io.keptlog.storage.file.FileLayer.NoSpaceException;
import io.keptlog.storage.frame.FrameChain;
import io.keptlog.storage.log.format.Checkpoint;
import io.keptlog.storage.log.format.CleanShutdownFile;
import io.keptlog.storage.log.format.EpochHistory;
import io.keptlog.storage.log.format.PartitionPaths;
import io.keptlog.storage.log.recovery.Quarantine.QuarantineFullException;
import java.io.IOException;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Recovers one partition's log at startup: {@link TailCheck} finds out where it ends, {@link TailTruncation} removes what a crash tore. A
 * damaged log is not changed.
 * <p>Thread-safe, for one call per partition at a time. A recovery that was killed at any point is simply run again and leads to the same
 * log. It never throws because of what is on the disk: {@link RecoveredLog#state} says what can be done with the log.
 */
public final class LogRecovery {
    private static final Logger LOG = LoggerFactory.getLogger(LogRecovery.class);

    private final RecoveryContext environment;

    public LogRecovery(RecoveryContext environment) {
        this.environment = environment;
    }

    /**
     * Recovers a log at startup.
     *
     * @param marker says where each log ended at the last graceful stop. It comes from {@link CleanShutdownFile#take}
     */
    RecoveredLog recover(PartitionSpec spec, CleanShutdownFile marker) throws NoDescriptorException {
        return recover(spec, marker.end(spec.ref(), spec.incarnation()), true);
    }

    /**
     * Repeats the recovery of a log that was left READ_ONLY. If the log stays read-only, no second report is written.
     */
    public RecoveredLog retry(PartitionSpec spec) throws NoDescriptorException {
        return recover(spec, null, false);
    }

    private RecoveredLog recover(PartitionSpec spec, @Nullable Checkpoint cleanEnd, boolean first)
            throws NoDescriptorException {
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
        String cause = switch (noSpace) {
            case QuarantineFullException full -> full.getMessage();
            case NoDescriptorException ignored -> "The server has too many open files";
            default -> "The disk is full";
        };
        String reason = cause + ". The torn end of the log after offset " + end + " cannot be removed yet; retrying.";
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

    /** Reports a partition whose files could not even be examined, and returns it as a damaged log without segments. */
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

    /**
     * Writes a report, and only logs a failure, because a full disk may have no room for it. Health and status still
     * show the partition's problem.
     */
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
        return e instanceof NoSpaceException
                || (e instanceof KeptlogException k && k.code() == ErrorCode.NO_SPACE)
                || e.getCause() instanceof NoDescriptorException;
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
}
