// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims.history;

import com.google.common.collect.Range;
import io.keptlog.domain.Durability.Visibility;
import io.keptlog.domain.message.JobOptions;
import io.keptlog.domain.message.RecordReader;
import io.keptlog.domain.message.Slice;
import io.keptlog.storage.PartitionLog;
import org.jspecify.annotations.Nullable;

/**
 * Finds the batch that a group has begun to read without reaching its last job. The group's window knows nothing of
 * that batch, although some of its jobs may be done. A batch is one append, so the search ends with the first message
 * that has another time. It reads the log, so call it outside a step. Thread-safe.
 */
public final class UnreadBatch {
    private static final long READ_BYTES = 256 << 10;

    private record Found(long readEnd, long epoch, Range<Long> jobs) {}

    private final PartitionLog log;
    private volatile @Nullable Found latest;

    public UnreadBatch(PartitionLog log) {
        this.log = log;
    }

    /**
     * Returns the offsets of that batch's jobs that the group has read. The range is empty if there is no such batch.
     *
     * @param readEnd the group has read the messages before this offset
     */
    Range<Long> jobsBefore(long readEnd) {
        PartitionLog.LogStatus status = log.status();
        if (readEnd >= status.visibleEnd()) {
            return Range.closedOpen(readEnd, readEnd);
        }
        Found known = latest;
        if (known == null || known.readEnd != readEnd || known.epoch != status.epoch()) {
            long end = Math.min(status.visibleEnd(), readEnd + JobOptions.BATCH_MAX_JOBS + 1);
            known = new Found(readEnd, status.epoch(), Range.closedOpen(firstOffset(readEnd, end), readEnd));
            latest = known;
        }
        return known.jobs;
    }

    private long firstOffset(long readEnd, long end) {
        Long appendMicros = null;
        for (long next = readEnd; next < end; ) {
            try (Slice slice = log.read(next, (int) (end - next), READ_BYTES, Visibility.TOPIC)) {
                for (Slice.RecordRun run : slice.runs()) {
                    if (appendMicros != null && run.appendTimeMicros() != appendMicros) {
                        return readEnd;
                    }
                    appendMicros = run.appendTimeMicros();
                    for (var message = new RecordReader(run); message.next(); ) {
                        JobOptions options = message.jobOptions();
                        if (options.isLast()) {
                            return Math.min(readEnd, message.offset() - options.batchJobs());
                        }
                    }
                }
                next = slice.nextOffset() > next ? slice.nextOffset() : end;
            }
        }
        return readEnd;
    }
}
