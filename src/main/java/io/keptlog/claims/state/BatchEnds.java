// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims.state;

import io.keptlog.domain.claims.BatchCounts;
import io.keptlog.domain.claims.JobEnd;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Collectors;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Keeps the {@link Batch} of each unfinished last job up to date, and tells how the jobs of a batch stand. The ends from
 * before a last job was read come from the {@link JobHistory}, which keeps them for that long. This class is a part of
 * {@link ClaimState}. Not thread-safe.
 */
public final class BatchEnds {
    private final Window window;
    private final JobHistory history;

    BatchEnds(Window window, JobHistory history) {
        this.window = window;
        this.history = history;
    }

    /** Returns the batch of a last job as far as the history knows it. */
    Batch fromHistory(long lastOffset, int total) {
        long first = lastOffset - total;
        byte[] ends = Batch.ofSize(total).ends();
        for (long to = lastOffset; to > first; ) {
            JobHistory.Span span = history.endingWith(to - 1);
            JobEnd end = span.outcome().end();
            long from = Math.max(first, span.from());
            for (long offset = from; end != JobEnd.DONE && offset < to; offset++) {
                if (window.isFinished(offset)) {
                    ends[(int) (offset - first)] = (byte) end.stored();
                }
            }
            to = from;
        }
        return Batch.of(ends);
    }

    /** Returns the unfinished jobs among these offsets that have a last job, unless that job is among them too. */
    public OffsetRanges awaitedAmong(OffsetRanges offsets) {
        return OffsetRanges.of(Arrays.stream(window.holds.lastJobsOf(offsets))
                .filter(last -> !offsets.contains(last))
                .flatMap(last -> LongStream.range(
                        Objects.requireNonNull(window.get(last)).batchOffset(), last))
                .filter(offset -> offsets.contains(offset) && window.get(offset) != null)
                .toArray());
    }

    /**
     * Notes this end for a result of {@link #awaitedAmong}. It must not ask whether those jobs are in the window, because
     * a replay begins behind the jobs that its first record has finished.
     */
    void note(OffsetRanges offsets, JobEnd end) {
        for (long lastOffset : window.holds.lastJobsOf(offsets)) {
            Job last = Objects.requireNonNull(window.get(lastOffset));
            long first = last.batchOffset();
            byte[] ends = Objects.requireNonNull(last.batch).ends();
            for (int i = 0; i < ends.length; i++) {
                if (offsets.contains(first + i)) {
                    ends[i] = (byte) end.stored();
                }
            }
            window.update(lastOffset, job -> job.batch = Batch.of(ends));
        }
    }

    /** Returns the batches of the last jobs among these offsets, so that a rewind can {@link #restore} them. */
    public Map<Long, Batch> save(long from, long to) {
        return between(JobCategory.LAST, from, to)
                .collect(Collectors.toMap(last -> last.offset, last -> Objects.requireNonNull(last.batch)));
    }

    /** Gives the batches back to their last jobs, without the ends of the jobs that the rewind has begun again. */
    public void restore(Map<Long, Batch> saved) {
        saved.forEach((offset, batch) -> {
            window.update(offset, job -> job.batch = batch);
            note(awaitedAmong(OffsetRanges.range(offset - batch.total, offset)), JobEnd.DONE);
        });
    }

    /** Returns whether this job is in the batch of a last job that the group has read and not finished. */
    public boolean isAwaited(long offset) {
        return lastJobOf(offset) != null;
    }

    /** Returns the offset of the last job for which {@link #isAwaited} holds, or null if there is none. */
    public @Nullable Long lastOffsetOf(long offset) {
        Job last = lastJobOf(offset);
        return last == null ? null : Long.valueOf(last.offset);
    }

    private @Nullable Job lastJobOf(long offset) {
        Job last = window.count(JobCategory.LAST) == 0 ? null : window.next(JobCategory.LAST, offset + 1);
        return last == null || last.batchOffset() > offset ? null : last;
    }

    /** Returns the end of a finished job if an unfinished last job has it in its batch, and otherwise null. */
    public @Nullable JobEnd endOf(long offset) {
        Job last = lastJobOf(offset);
        return last == null ? null : Objects.requireNonNull(last.batch).endOf((int) (offset - last.batchOffset()));
    }

    /** Returns the counts for the last jobs among these, whose batches must have ended. */
    public List<BatchCounts> countEnded(List<Job> jobs) {
        var counts = new ArrayList<BatchCounts>();
        for (Job job : jobs) {
            if (job.batch != null) {
                counts.add(count(job.offset, job.batch, 0));
            }
        }
        return counts;
    }

    /**
     * Returns the counts for a last job in any state, even one that the group has not read. It returns null if that job
     * is finished and the history may have forgotten some of the ends.
     */
    public @Nullable BatchCounts count(long lastOffset, int total) {
        Batch batch = batchOf(lastOffset, total);
        long first = lastOffset - total;
        boolean mayLackEnds = batch.count(JobEnd.FINISHED) > 0 || (total > 0 && first < history.skips.exactFrom());
        if (mayLackEnds && window.isFinished(lastOffset)) {
            return null;
        }
        return count(lastOffset, batch, (int) openBetween(first, lastOffset).count());
    }

    /** Returns the offsets of the first jobs that these counts have as open. */
    public List<Long> firstOpen(BatchCounts counts, int max) {
        return openBetween(counts.fromOffset(), counts.lastOffset())
                .limit(Math.min(max, counts.open()))
                .boxed()
                .toList();
    }

    /** Returns the offsets of the first jobs that these counts have as failed. */
    public List<Long> firstFailed(BatchCounts counts, int max) {
        if (counts.failed() == 0) {
            return List.of();
        }
        long first = counts.fromOffset();
        byte[] ends = batchOf(counts.lastOffset(), counts.total()).ends();
        LongStream ended = LongStream.range(first, counts.lastOffset())
                .filter(offset -> ends[(int) (offset - first)] != JobEnd.DONE.stored());
        LongStream dead = between(JobCategory.DEAD, first, counts.lastOffset()).mapToLong(job -> job.offset);
        return LongStream.concat(ended.limit(max), dead.limit(max))
                .sorted()
                .limit(max)
                .boxed()
                .toList();
    }

    private Batch batchOf(long lastOffset, int total) {
        Job last = window.get(lastOffset);
        return last != null && last.batch != null ? last.batch : fromHistory(lastOffset, total);
    }

    private LongStream openBetween(long from, long to) {
        LongStream unread =
                LongStream.range(Math.max(from, window.endOffset()), to).filter(offset -> !window.isFinished(offset));
        return LongStream.concat(between(JobCategory.ALIVE, from, to).mapToLong(job -> job.offset), unread);
    }

    private BatchCounts count(long lastOffset, Batch batch, int open) {
        long first = lastOffset - batch.total;
        int dead = (int) between(JobCategory.DEAD, first, lastOffset).count();
        return new BatchCounts(first, batch.total, batch.total - batch.count(JobEnd.DONE) + dead, open);
    }

    /** Returns the offset of a dead letter behind which an open job of this batch waits, or null if there is none. */
    public @Nullable Long holdingLetter(long firstOffset, long lastOffset) {
        if (!window.isOrdered() || window.count(JobCategory.BLOCKED) == 0) {
            return null;
        }
        return between(JobCategory.ALIVE, firstOffset, lastOffset)
                .filter(job -> job.before != Job.NONE)
                .map(window::first)
                .filter(first -> first.phase == Phase.DEAD)
                .map(first -> first.offset)
                .findFirst()
                .orElse(null);
    }

    private Stream<Job> between(JobCategory category, long from, long to) {
        return window.all(category, from).takeWhile(job -> job.offset < to);
    }
}
