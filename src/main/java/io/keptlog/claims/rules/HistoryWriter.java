// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims.rules;

import io.keptlog.claims.state.Change;
import io.keptlog.claims.state.ClaimState;
import io.keptlog.claims.state.JobHistory;
import io.keptlog.claims.state.OffsetRanges;
import io.keptlog.claims.state.PendingChanges;
import io.keptlog.claims.state.SkipHistory;
import io.keptlog.claims.state.Window;
import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.domain.claims.Ending;
import io.keptlog.domain.claims.JobEnd;
import io.keptlog.domain.claims.Skip;
import io.keptlog.domain.claims.Worker;
import io.keptlog.domain.message.JobOptions;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Records in the {@link JobHistory} how jobs end, and collects the details of each {@link Ending} for whoever keeps
 * them. This class is a part of {@link JobEnds}. Not thread-safe.
 */
public final class HistoryWriter {
    /** So many of the newest offsets may belong to a batch whose last job the group has not read, so their ends stay known. */
    private static final int KEPT_OFFSETS = JobOptions.BATCH_MAX_JOBS;

    /** A history of this size is not worth shrinking. */
    private static final int SMALL_BYTES = 8 << 10;

    private final Window window;
    private final JobHistory history;
    private final PendingChanges changes;
    private final List<Ending> endings = new ArrayList<>();
    private final List<OffsetRanges> skipped = new ArrayList<>();
    private int rangesMax = JobHistory.RANGES_MAX;
    private int skipBlocksMax = SkipHistory.BLOCKS_MAX;

    /** The size that the history had when it last could not shrink any further. */
    private long shrunkBytes;

    HistoryWriter(ClaimState state, PendingChanges changes) {
        this.window = state.window;
        this.history = state.history;
        this.changes = changes;
    }

    /** Call this at the beginning of each step. */
    public void beginIfNew() {
        if (!history.hasBegun()) {
            changes.make(new Change.History(changes.now().wallMillis(), window.endOffset(), List.of()));
        }
    }

    void setMemoryShort(boolean shortOfMemory) {
        rangesMax = shortOfMemory ? JobHistory.RANGES_MAX_SHORT : JobHistory.RANGES_MAX;
        skipBlocksMax = shortOfMemory ? SkipHistory.BLOCKS_MAX_SHORT : SkipHistory.BLOCKS_MAX;
        history.skips.setMemoryShort(shortOfMemory);
    }

    public boolean canShrink() {
        return history.heapBytes() > shrunkBytes + SMALL_BYTES;
    }

    /**
     * Forgets a part of what is known only about ended jobs, down to the limits of the present step. The survivors go
     * first, because a reset needs the rest.
     */
    public void shrink() {
        if (!history.skips.shrinkSurvivors() && rangesMax == JobHistory.RANGES_MAX_SHORT) {
            trimRanges();
            trimSkips();
            shrunkBytes = history.heapBytes();
        }
    }

    private void trimRanges() {
        Change.History trimmed = history.trimmedTo(rangesMax, window.endOffset() - KEPT_OFFSETS);
        if (trimmed != null) {
            changes.make(trimmed);
        }
    }

    /** The jobs beyond the window's end must stay known, because a reset has left them skipped. */
    private void trimSkips() {
        Change.SkipsForgotten trimmed = history.skips.trimmedTo(skipBlocksMax, window.endOffset());
        if (trimmed != null) {
            changes.make(trimmed);
        }
    }

    /** Records the end of the unfinished messages among these offsets. Call it before they leave the window. */
    void record(OffsetRanges offsets, JobEnd end, @Nullable Worker worker) {
        if (!history.hasBegun()) {
            return;
        }
        var ended = new Ended(end);
        for (int range = 0; range < offsets.ranges(); range++) {
            long to = offsets.to(range);
            window.forEach(offsets.from(range), to, job -> {
                boolean wasMoved = job.copy != null;
                boolean wasCutShort = changes.storesBegunJobs && end != JobEnd.DONE && !wasMoved && job.mayHaveBegun();
                ended.add(job.offset, job.offset + 1, job.deliveries, wasMoved, wasCutShort);
            });
            if (to > window.endOffset()) {
                ended.add(Math.max(offsets.from(range), window.endOffset()), to, 0, false, false);
            }
        }
        ended.closeRun();
        if (!ended.spans.isEmpty()) {
            changes.make(new Change.Outcomes(List.copyOf(ended.spans)));
            if (ended.droppedEnd > 0) {
                changes.make(new Change.Forgotten(ended.droppedEnd));
            }
            trimRanges();
        }
        if (!ended.runs.isEmpty() && end != JobEnd.FINISHED) {
            endings.add(new Ending(changes.now().wallMillis(), end, List.copyOf(ended.runs), worker));
        }
    }

    /**
     * Works like {@link #record} for jobs that the server skips. They get no {@link Ending}, because their number would
     * push out the details of other jobs.
     */
    void recordSkips(OffsetRanges offsets, Skip.Cause cause) {
        OffsetRanges unfinished = offsets.filter(offset -> !window.isFinished(offset));
        if (unfinished.isEmpty()) {
            return;
        }
        SkipHistory.changesFor(unfinished, cause).forEach(changes::make);
        trimSkips();
        skipped.add(unfinished);
    }

    /** Returns the jobs that the server has skipped since the last call, and forgets them. */
    public List<OffsetRanges> takeSkipped() {
        List<OffsetRanges> taken = List.copyOf(skipped);
        skipped.clear();
        return taken;
    }

    /** Returns the endings since the last call, and forgets them. */
    public List<Ending> takeEndings() {
        List<Ending> taken = List.copyOf(endings);
        endings.clear();
        return taken;
    }

    /**
     * Joins neighbouring jobs that end alike. A purge can end millions of scattered jobs, so only the newest are kept.
     */
    private final class Ended {
        private final JobEnd end;
        private final ArrayDeque<JobHistory.Span> spans = new ArrayDeque<>(0);
        private final ArrayDeque<Ending.Run> runs = new ArrayDeque<>(1);
        private final long rangedEnd = history.rangedEnd();

        /** The exclusive end of the spans for which there was no room. */
        private long droppedEnd;

        private long runFrom;
        private long runTo;
        private int runDeliveries;

        Ended(JobEnd end) {
            this.end = end;
        }

        void add(long from, long to, int deliveries, boolean wasMoved, boolean wasCutShort) {
            if (from != runTo || deliveries != runDeliveries) {
                closeRun();
                runFrom = from;
                runDeliveries = deliveries;
            }
            runTo = to;
            if (end != JobEnd.DONE || wasMoved) {
                addSpan(from, to, new JobHistory.Outcome(end, wasMoved, wasCutShort));
            } else if (from < rangedEnd) {
                addSpan(from, Math.min(to, rangedEnd), JobHistory.Outcome.DONE);
            }
        }

        /** Moves the run that is still growing to {@link #runs}. */
        void closeRun() {
            if (runFrom < runTo) {
                runs.addLast(new Ending.Run(runFrom, runTo, runDeliveries));
                runFrom = runTo;
            }
            if (runs.size() > ClaimCall.MESSAGES_MAX) {
                runs.removeFirst();
            }
        }

        private void addSpan(long from, long to, JobHistory.Outcome outcome) {
            JobHistory.Span last = spans.peekLast();
            boolean continues =
                    last != null && last.to() == from && last.outcome().equals(outcome);
            spans.addLast(new JobHistory.Span(continues ? spans.removeLast().from() : from, to, outcome));
            if (spans.size() > JobHistory.RANGES_MAX) {
                droppedEnd = spans.removeFirst().to();
            }
        }
    }
}
