// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.figures;

import java.util.Arrays;

/**
 * Counts durations in four buckets for each doubling, so that a percentile is within an eighth of the truth. It takes less
 * than 1 KB. Brokers send it to each other as JSON, so the buckets must not change.
 */
record Histogram(long[] buckets) {
    private static final int SPLIT_BITS = 2;
    private static final int SPLITS = 1 << SPLIT_BITS;
    /** About twelve days. Longer durations count as this one. */
    private static final long MILLIS_MAX = (1L << 30) - 1;

    static Histogram empty() {
        return new Histogram(new long[bucketOf(MILLIS_MAX) + 1]);
    }

    private static int bucketOf(long millis) {
        int shift = Math.max(0, Long.SIZE - 1 - Long.numberOfLeadingZeros(millis) - SPLIT_BITS);
        return shift * SPLITS + (int) (millis >> shift);
    }

    private static long middleOf(int bucket) {
        int shift = Math.max(0, bucket / SPLITS - 1);
        return ((long) (bucket - shift * SPLITS) << shift) + ((1L << shift) - 1) / 2;
    }

    void record(long millis) {
        buckets[bucketOf(Math.min(millis, MILLIS_MAX))]++;
    }

    void add(Histogram other) {
        Arrays.setAll(buckets, bucket -> buckets[bucket] + other.buckets[bucket]);
    }

    long count() {
        return Arrays.stream(buckets).sum();
    }

    /** Returns the duration that this percentage of the durations does not exceed. The histogram must not be empty. */
    long percentileMillis(int percent) {
        long rank = Math.ceilDiv(count() * percent, 100);
        int bucket = 0;
        for (long seen = buckets[0]; seen < rank; seen += buckets[bucket]) {
            bucket++;
        }
        return middleOf(bucket);
    }
}
