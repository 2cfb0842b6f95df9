// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.carry;

import io.keptlog.domain.Deadline;
import io.keptlog.domain.Durability.Visibility;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.Offsets;
import io.keptlog.domain.message.RecordReader;
import io.keptlog.domain.message.Slice;
import io.keptlog.storage.PartitionLog;
import io.keptlog.storage.PartitionLog.SealedSegment;
import java.util.Arrays;
import java.util.function.Predicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Reads every message of the segments that are about to be deleted, because only a message says whether it has a time of delivery. For one thread. */
final class SegmentScan {
    private static final Logger LOG = LoggerFactory.getLogger(SegmentScan.class);
    private static final int READ_MESSAGES = 100_000;
    private static final long READ_BYTES = 1 << 20;

    private final PartitionLog log;
    private final long[] jobs;

    /** @param jobs ascending. Damage is passed over, unless it has hit one of these */
    SegmentScan(PartitionLog log, long[] jobs) {
        this.log = log;
        this.jobs = jobs;
    }

    /**
     * @param visitor returns false to stop before its message
     * @return the offset at which it has stopped, which is behind the first unless the visitor says so
     */
    long run(long fromOffset, long toOffset, Deadline enough, Predicate<RecordReader> visitor) {
        long at = fromOffset;
        while (at < toOffset && (at == fromOffset || !enough.passed())) {
            Slice slice;
            try {
                slice = log.read(at, (int) Math.min(READ_MESSAGES, toOffset - at), READ_BYTES, Visibility.TOPIC);
            } catch (KeptlogException e) {
                at = Math.min(toOffset, endOfDamage(at, e));
                continue;
            }
            try (slice) {
                if (slice.nextOffset() <= at
                        || (slice.gap() != null && at < log.status().firstOffset())) {
                    throw KeptlogException.retryable(
                            ErrorCode.TRANSIENT_NOT_ACCEPTED, "The segments were deleted while they were read.", 1);
                }
                for (Slice.RecordRun run : slice.runs()) {
                    for (var message = new RecordReader(run); message.next(); ) {
                        if (message.offset() >= toOffset || !visitor.test(message)) {
                            return Math.min(toOffset, message.offset());
                        }
                    }
                }
                at = Math.min(toOffset, slice.nextOffset());
            }
        }
        return at;
    }

    /** Otherwise one bad block in an old segment would end the retention of its partition for good. */
    private long endOfDamage(long at, KeptlogException failure) {
        if (failure.code() != ErrorCode.PARTITION_DAMAGED) {
            throw failure;
        }
        long end = failure.details().get("to_offset") instanceof Long to && to > at
                ? to
                : log.sealedSegments().stream()
                        .mapToLong(SealedSegment::endOffset)
                        .filter(segmentEnd -> segmentEnd > at)
                        .findFirst()
                        .orElseThrow(() -> failure);
        if (Arrays.stream(jobs).anyMatch(job -> job >= at && job < end)) {
            throw failure;
        }
        LOG.warn(
                "partition {}: retention passes over {}, which cannot be read. Scheduled events among them are lost",
                log.spec().ref(),
                Offsets.text(at, end));
        return end;
    }
}
