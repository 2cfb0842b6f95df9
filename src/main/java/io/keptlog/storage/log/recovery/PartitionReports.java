// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.log.recovery;

import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.RecoveryReport;
import io.keptlog.domain.RecoveryReport.Action;
import io.keptlog.domain.RecoveryReport.Found;
import io.keptlog.storage.RecoveryReports;
import io.keptlog.storage.log.format.SegmentSummary;
import java.time.InstantSource;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/** Writes the recovery reports about one partition. A report is on stable storage when the call returns. Thread-safe. */
public final class PartitionReports {
    private final RecoveryReports reports;
    private final PartitionSpec spec;
    private final InstantSource clock;
    private final AtomicInteger count = new AtomicInteger();

    public PartitionReports(RecoveryReports reports, PartitionSpec spec, InstantSource clock) {
        this.reports = reports;
        this.spec = spec;
        this.clock = clock;
    }

    /** The number of reports written so far. */
    int count() {
        return count.get();
    }

    /** Reports that a file such as an index or a checkpoint was missing or damaged, and was rebuilt from the frames. */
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

    /** Reports a torn tail. The action says whether it was removed, or whether its removal waits for disk space. */
    void tornTail(Action action, Diagnosis.Tail tail, @Nullable String quarantineFile, String detail) {
        var torn = new Damage(Found.TORN_TAIL, tail.end().endOffset(), tail.lostEndOffset(), tail.position(), detail);
        add(action, torn, tail.contentEnd(), tail.acknowledgedPossible(), quarantineFile);
    }

    /**
     * Reports damage to messages that may have been acknowledged as persisted. It does nothing if an unresolved report
     * already says the same.
     */
    public void damaged(Action action, Damage damage) {
        if (reports.kept().stream()
                .noneMatch(old -> old.isOpen()
                        && isAbout(old.report(), action, damage)
                        && old.report().detail().equals(damage.reason()))) {
            add(action, damage, -1, true, null);
        }
    }

    /**
     * Reports damage that makes the partition refuse writes. Every start finds it again until it is repaired, so this
     * does nothing if it was reported before.
     */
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
