// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.log.recovery;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.RecoveryReport;
import io.keptlog.domain.StoreObserver;
import io.keptlog.storage.PartitionLog.LogStatus.State;
import io.keptlog.storage.RecoveryReports;
import io.keptlog.storage.TestLogs;
import io.keptlog.storage.file.FileLayer;
import io.keptlog.storage.frame.FrameChain;
import io.keptlog.storage.log.format.CleanShutdownFile;
import io.keptlog.storage.log.format.FileFrameBytes;
import io.keptlog.storage.log.format.FrameScanner;
import io.keptlog.storage.log.format.PartitionPaths;
import io.keptlog.storage.log.format.SegmentHeader;
import java.io.IOException;
import java.lang.foreign.ValueLayout;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;

/** Runs recovery and compares what it gives back with what a fixture wrote. */
final class Recovered {
    final RecoveredLog partition;
    final RecoveryReports reports;
    final List<Long> cuts;

    private Recovered(RecoveredLog partition, RecoveryReports reports, List<Long> cuts) {
        this.partition = partition;
        this.reports = reports;
        this.cuts = cuts;
    }

    static Recovered from(LogFixture log) throws IOException {
        return from(log.files, log);
    }

    static Recovered from(FileLayer files, LogFixture log) throws IOException {
        return from(files, log.dataDir, log.spec, TestLogs.reportingTo(new CopyOnWriteArrayList<>()));
    }

    static Recovered from(FileLayer files, Path dataDir, PartitionSpec spec, RecoveryReports reports)
            throws IOException {
        var cuts = new ArrayList<Long>();
        CleanShutdownFile marker = CleanShutdownFile.take(files, dataDir);
        LogRecovery recovery = recovery(files, dataDir, reports, (partition, first, end) -> cuts.add(end));
        return new Recovered(recovery.recover(spec, marker), reports, cuts);
    }

    static LogRecovery recovery(FileLayer files, Path dataDir, RecoveryReports reports, CutListener cuts) {
        return new LogRecovery(new RecoveryContext(
                dataDir, files, InstantSource.system(), Thread::new, reports, cuts, StoreObserver.NONE));
    }

    List<RecoveryReport> reports() {
        return reports.list();
    }

    /** Appendable, and every frame below its end is the one that was written. */
    Recovered serves(LogFixture log) throws IOException {
        return serves(log.files, log);
    }

    Recovered serves(FileLayer files, LogFixture log) throws IOException {
        assertThat(partition.state()).as("%s", partition.damage()).isEqualTo(State.OPEN);
        assertThat(cuts).containsExactly(partition.endOffset());
        return reads(files, log);
    }

    /** Every frame below the end is the one that was written, whatever the state. */
    Recovered reads(FileLayer files, LogFixture log) throws IOException {
        var found = new ArrayList<byte[]>();
        FrameChain chain = null;
        for (RecoveredSegment segment : partition.segments()) {
            try (FileFrameBytes bytes = FileFrameBytes.open(files, segment.file())) {
                var scanner = new FrameScanner(bytes, log.spec.incarnation());
                if (chain == null) {
                    chain = new FrameChain(
                            segment.baseOffset(),
                            segment.baseOffset() == 0
                                    ? FrameChain.genesis(log.spec.incarnation())
                                    : scanner.headerAt(SegmentHeader.FIRST_FRAME_POSITION)
                                            .previous(),
                            0,
                            0);
                }
                var end = scanner.scan(SegmentHeader.FIRST_FRAME_POSITION, chain, (header, crc, position, frame) -> {
                    if (position < segment.endPosition()) {
                        found.add(frame.toArray(ValueLayout.JAVA_BYTE));
                    }
                });
                chain = end.end();
            }
        }
        var expected = log.below(partition.endOffset()).stream()
                .filter(f -> f.header().baseOffset() >= partition.firstOffset())
                .toList();
        assertThat(found).hasSameSizeAs(expected);
        for (int i = 0; i < found.size(); i++) {
            assertThat(found.get(i)).isEqualTo(expected.get(i).bytes());
        }
        return this;
    }

    /** Each index leads to each frame. */
    Recovered finds(LogFixture log) throws IOException {
        for (LogFixture.Written frame : log.below(partition.endOffset())) {
            if (frame.header().baseOffset() < partition.firstOffset()) {
                continue;
            }
            RecoveredSegment segment = partition.segments().stream()
                    .filter(s -> s.baseOffset() == frame.segmentBase())
                    .findFirst()
                    .orElseThrow();
            long last = frame.header().endOffset() - 1;
            assertThat(frame.position() - segment.index().floorPosition(last)).isBetween(0L, 8192L + 8000L);
            assertThat(segment.index().positionBefore(frame.header().appendTimeMicros()))
                    .isLessThanOrEqualTo(frame.position());
        }
        return this;
    }

    Recovered isRefused() {
        assertThat(partition.state()).isEqualTo(State.DAMAGED);
        assertThat(cuts).isEmpty();
        assertThat(reports()).anyMatch(r -> r.action() == RecoveryReport.Action.REFUSED);
        return this;
    }

    Recovered endsAt(long offset) {
        assertThat(partition.endOffset()).isEqualTo(offset);
        return this;
    }

    Recovered reportsNothing() {
        assertThat(reports()).isEmpty();
        return this;
    }

    static PartitionPaths paths(LogFixture log) {
        return log.paths;
    }
}
