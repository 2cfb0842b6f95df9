// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.retention;

import io.keptlog.domain.Deadline;
import io.keptlog.service.retention.ResultLogs.Results;
import io.keptlog.service.retention.SegmentAges.AgedSegment;
import io.keptlog.storage.PartitionLog;
import java.time.Duration;
import java.util.List;

/** Deletes the segments of expired results from the result logs that this server owns. Thread-safe. */
public final class ResultRetention {
    /** The active segment is sealed after this part of the expiry, which is how much longer its first result may stay on the disk. */
    private static final int SEGMENTS_PER_EXPIRY = 4;

    private static final Duration SEAL_WAIT = Duration.ofSeconds(5);

    private final ResultLogs logs;
    private final DeletionGuard guard;

    public ResultRetention(ResultLogs logs, DeletionGuard guard) {
        this.logs = logs;
        this.guard = guard;
    }

    public void expire() {
        logs.all().forEach(results -> logs.ifOwned(results, log -> expire(results, log)));
    }

    private void expire(Results results, PartitionLog log) {
        List<AgedSegment> segments = logs.segments(log);
        if (!segments.isEmpty()
                && segments.getLast().active()
                && segments.getLast().openMicros() > results.expiryMicros() / SEGMENTS_PER_EXPIRY) {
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
            long unused = logs.delete(results, log, end);
        }
    }
}
