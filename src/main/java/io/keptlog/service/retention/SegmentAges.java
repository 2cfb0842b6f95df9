// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.retention;

import com.github.benmanes.caffeine.cache.Cache;
import com.github.benmanes.caffeine.cache.Caffeine;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.storage.PartitionLog.ActiveSegment;
import io.keptlog.storage.PartitionLog.SealedSegment;
import io.keptlog.storage.PartitionLog.Segments;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.LongUnaryOperator;

/**
 * Tells how old segments are. Append times never decrease, so after a clock was ahead they lie in the future and say nothing about the age. Such
 * a segment counts from the time when it was sealed or, if that lies in the future too, from the time when it was first seen here. Both are later
 * than its last append, so nothing is deleted early. Thread-safe.
 */
final class SegmentAges {
    /** The clocks of brokers may differ by this much without counting as wrong. */
    private static final long CLOCK_SKEW_MICROS = TimeUnit.SECONDS.toMicros(10);

    private static final int REMEMBERED_MAX = 100_000;

    private record Key(PartitionSpec partition, long endOffset) {}

    private final Cache<Key, Long> firstSeen =
            Caffeine.newBuilder().maximumSize(REMEMBERED_MAX).build();

    /**
     * @param ageMicros the least age of its newest message
     * @param openMicros how long the active segment has been taking messages; 0 for a sealed one
     */
    record AgedSegment(long endOffset, long sizeBytes, long ageMicros, boolean active, long openMicros) {}

    /**
     * The partition's segments, oldest first.
     *
     * @param latest see {@link io.keptlog.storage.PartitionLogs#latestAppendTimes}
     */
    List<AgedSegment> of(PartitionSpec partition, Segments segments, long nowMicros, LongUnaryOperator latest) {
        List<AgedSegment> aged = new ArrayList<>();
        for (SealedSegment sealed : segments.sealed()) {
            long age = Math.max(
                    0,
                    nowMicros
                            - lastAppend(
                                    partition, sealed, latest.applyAsLong(sealed.newestAppendMicros()), nowMicros));
            aged.add(new AgedSegment(sealed.endOffset(), sealed.sizeBytes(), age, false, 0));
        }
        ActiveSegment active = segments.active();
        if (active != null) {
            long open = Math.max(0, nowMicros - active.oldestAppendMicros());
            if (isFuture(active.oldestAppendMicros(), nowMicros)) {
                // It began when the segment before it was sealed. Without one, it may be of any age.
                open = aged.isEmpty() ? Long.MAX_VALUE : aged.getLast().ageMicros();
            }
            long age = Math.max(0, nowMicros - latest.applyAsLong(active.newestAppendMicros()));
            aged.add(new AgedSegment(active.endOffset(), active.sizeBytes(), age, true, open));
        }
        return aged;
    }

    private long lastAppend(PartitionSpec partition, SealedSegment segment, long newestMicros, long nowMicros) {
        if (!isFuture(newestMicros, nowMicros)) {
            return newestMicros;
        }
        if (segment.sealedMicros() > 0 && !isFuture(segment.sealedMicros(), nowMicros)) {
            return segment.sealedMicros();
        }
        return firstSeen.asMap().merge(new Key(partition, segment.endOffset()), nowMicros, Math::min);
    }

    /** The append time of the newest message, 0 when there is none. */
    static long newestAppendMicros(Segments segments) {
        ActiveSegment active = segments.active();
        if (active != null) {
            return active.newestAppendMicros();
        }
        return segments.sealed().isEmpty() ? 0 : segments.sealed().getLast().newestAppendMicros();
    }

    static boolean isFuture(long micros, long nowMicros) {
        return micros - nowMicros > CLOCK_SKEW_MICROS;
    }
}
