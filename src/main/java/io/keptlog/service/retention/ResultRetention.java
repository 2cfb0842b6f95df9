// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.retention;

import io.keptlog.domain.Deadline;
import io.keptlog.service.retention.ResultLogs.Results;
import io.keptlog.service.retention.SegmentAges.AgedSegment;
import io.keptlog.storage.PartitionLog;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeUnit;

/**
 * Deletes the segments of expired results from the result logs that this server owns, unless a batch needs them.
 * Thread-safe.
 *
 * <p>A check begins a new segment when the last one has an eighth of its log, and at least 2 MiB, so that a short disk
 * can free results in small steps. The results of a waiting batch are written again once they are an hour old, and then
 * once in each {@code result_expiry}.
 */
public final class ResultRetention {
    /** The active segment is sealed after this part of the expiry, which is how much longer its first result may stay on the disk. */
    private static final int SEGMENTS_PER_EXPIRY = 4;

    /**
     * The active segment is also sealed at this part of its log, but not below {@link #SEALED_MIN_BYTES}. A short disk
     * takes whole segments, and would otherwise take all results of a log that has only one.
     */
    private static final int SEGMENTS_PER_LOG = 8;

    private static final long SEALED_MIN_BYTES = 2 << 20;

    private static final Duration SEAL_WAIT = Duration.ofSeconds(5);

    /**
     * A segment with the results of a waiting batch stays at least this long, before those results are written again.
     * Most batches have ended by then, and a short expiry does not multiply the writes.
     */
    private static final long RENEWS_AFTER_MICROS = TimeUnit.HOURS.toMicros(1);

    private final ResultLogs logs;
    private final AwaitedResults awaited;
    private final DeletionGuard guard;

    public ResultRetention(ResultLogs logs, AwaitedResults awaited, DeletionGuard guard) {
        this.logs = logs;
        this.awaited = awaited;
        this.guard = guard;
    }

    public void expire() {
        logs.all().forEach(results -> logs.ifOwned(results, log -> expire(results, log)));
    }

    private static boolean isDueForSealing(Results results, List<AgedSegment> segments) {
        AgedSegment last = segments.getLast();
        long logBytes = segments.stream().mapToLong(AgedSegment::sizeBytes).sum();
        return last.active()
                && (last.openMicros() > results.expiryMicros() / SEGMENTS_PER_EXPIRY
                        || last.sizeBytes() >= Math.max(SEALED_MIN_BYTES, logBytes / SEGMENTS_PER_LOG));
    }

    private void expire(Results results, PartitionLog log) {
        List<AgedSegment> segments = logs.segments(log);
        if (!segments.isEmpty() && isDueForSealing(results, segments)) {
            log.sealActive(Deadline.in(SEAL_WAIT));
        }
        long end = segments.stream()
                .takeWhile(segment -> segment.ageMicros() > results.expiryMicros())
                .mapToLong(AgedSegment::endOffset)
                .max()
                .orElse(0);
        if (end > 0) {
            guard.requireRestoreSeen(log.spec());
            guard.requireNoDoubt(log.spec());
            boolean renews = segments.getFirst().ageMicros() > RENEWS_AFTER_MICROS;
            long _ = logs.delete(results, log, awaited.unneededEnd(results, end, renews));
        }
    }
}
