// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.log;

import io.keptlog.domain.Deadline;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.RecoveryReport.Action;
import io.keptlog.domain.RecoveryReport.Found;
import io.keptlog.domain.StoreObserver;
import io.keptlog.storage.PartitionLog;
import io.keptlog.storage.PartitionLogs;
import io.keptlog.storage.RecoveryReports;
import io.keptlog.storage.file.FileLayer;
import io.keptlog.storage.file.FileLayer.NoDescriptorException;
import io.keptlog.storage.frame.FrameChain;
import io.keptlog.storage.log.format.FileFrameBytes;
import io.keptlog.storage.log.format.FrameScanner;
import io.keptlog.storage.log.format.FrameVisitor;
import io.keptlog.storage.log.format.SegmentSummary;
import io.keptlog.storage.log.recovery.Damage;
import io.keptlog.storage.log.recovery.PartitionReports;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.HashSet;
import java.util.Set;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reads all full segments again and again at a limited rate, so that damage is found while there is still a backup. Damage is reported once
 * and shown by health; nothing is changed, and the log keeps running.
 * <p>Runs on its own thread. A restart begins with the first segment again.
 */
public final class Scrubber implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(Scrubber.class);
    private static final long CLOSE_MILLIS = 1_000;

    private final PartitionLogs logs;
    private final FileLayer files;
    private final RecoveryReports reports;
    private final StoreObserver observer;
    private final InstantSource clock;
    private final ScrubPace pace;
    private final long intervalNanos;
    private final Thread thread;
    /** The damaged segments that were reported since the start. */
    private final Set<Reported> reported = new HashSet<>();

    private record Reported(long incarnation, long baseOffset) {}

    /**
     * @param bytesPerSecond at least 1
     * @param intervalMillis time from the beginning of one pass to the beginning of the next, if the pass does not take longer
     */
    public Scrubber(
            PartitionLogs logs,
            FileLayer files,
            RecoveryReports reports,
            StoreObserver observer,
            InstantSource clock,
            ThreadFactory threads,
            long bytesPerSecond,
            long intervalMillis) {
        this.logs = logs;
        this.files = files;
        this.reports = reports;
        this.observer = observer;
        this.clock = clock;
        this.pace = new ScrubPace(bytesPerSecond);
        this.intervalNanos = TimeUnit.MILLISECONDS.toNanos(intervalMillis);
        this.thread = threads.newThread(this::run);
    }

    public void start() {
        thread.start();
    }

    private void run() {
        while (!pace.isClosed()) {
            long began = System.nanoTime();
            try {
                pass();
            } catch (RuntimeException e) {
                LOG.error("Cannot finish a scrub; starting again", e);
            }
            pace.rest(intervalNanos - (System.nanoTime() - began));
        }
    }

    private void pass() {
        for (PartitionLog log : logs.all()) {
            if (log instanceof SegmentedLog segmentedLog) {
                for (LogSegment segment : segmentedLog.state().segments()) {
                    SegmentSummary summary = segment.sealed();
                    if (summary != null && !pace.isClosed()) {
                        scrub(segmentedLog, segment.path(), summary);
                    }
                }
            }
        }
    }

    private void scrub(SegmentedLog log, Path file, SegmentSummary summary) {
        long incarnation = log.spec().incarnation();
        try (FileFrameBytes bytes = FileFrameBytes.open(files, file)) {
            FrameChain start = new FrameScanner(bytes, incarnation).startOf(summary.baseOffset());
            FrameScanner.Contents found = new FrameScanner(pace.limit(bytes, summary.endPosition()), incarnation)
                    .readAll(start, FrameVisitor.NONE);
            if (pace.isClosed()) {
                return;
            }
            observer.scrubbed(summary.endPosition());
            check(log, summary, found);
        } catch (NoSuchFileException e) {
            LOG.debug("{} was deleted meanwhile", file);
        } catch (NoDescriptorException e) {
            LOG.warn("Too many open files; {} is checked in the next pass", file);
        } catch (IOException e) {
            if (!pace.isClosed()) {
                damaged(
                        log,
                        summary,
                        summary.baseOffset(),
                        summary.endOffset(),
                        -1,
                        "Cannot read it: " + e.getMessage());
            }
        }
    }

    private void check(SegmentedLog log, SegmentSummary summary, FrameScanner.Contents found) {
        if (!found.holes().isEmpty()) {
            FrameScanner.Hole hole = found.holes().getFirst();
            damaged(
                    log,
                    summary,
                    hole.fromOffset(),
                    hole.toOffset() >= 0 ? hole.toOffset() : summary.endOffset(),
                    hole.position(),
                    "Bytes " + hole.position() + " to " + hole.endPosition() + " are not what was written ("
                            + hole.stop().description() + ").");
        } else if (!found.end().equals(summary.end())) {
            long end = found.end().endOffset();
            damaged(
                    log,
                    summary,
                    end,
                    summary.endOffset(),
                    found.endPosition(),
                    "Its frames end at offset " + end + ".");
        }
    }

    private void damaged(SegmentedLog log, SegmentSummary summary, long from, long to, long position, String what) {
        PartitionSpec spec = log.spec();
        if (log.state().condition().deleted()
                || !reported.add(new Reported(spec.incarnation(), summary.baseOffset()))) {
            return;
        }
        String reason =
                "The segment at offset " + summary.baseOffset() + " was damaged after it had been written. " + what;
        LOG.error("Partition {} is damaged: {}", spec.ref(), reason);
        observer.scrubDamage();
        log.noteDamage(new DamagedException(from, Math.max(from + 1, to), "the background check found damage", null));
        new PartitionReports(reports, spec, clock)
                .damaged(Action.REPORTED, new Damage(Found.INTERIOR_DAMAGE, from, to, position, reason));
    }

    /** Stops in the middle of a segment. */
    @Override
    public void close() {
        pace.close();
        if (thread.isAlive() && !Deadline.inMillis(CLOSE_MILLIS).join(thread)) {
            LOG.warn("The scrubber is still reading after {} ms", CLOSE_MILLIS);
        }
    }
}
