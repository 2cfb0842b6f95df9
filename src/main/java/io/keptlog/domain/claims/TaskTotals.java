// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain.claims;

import com.google.common.primitives.ImmutableLongArray;

/**
 * One server's running totals for one task of a queue, which the metrics report.
 *
 * @param task empty for the sum of the tasks beyond a queue's limit
 */
public record TaskTotals(
        String stream,
        String topic,
        String group,
        String task,
        long done,
        long failed,
        long died,
        Times waits,
        Times runs) {
    /** The upper bounds of the buckets in the exported histograms of jobs. */
    public static final ImmutableLongArray BOUNDS_MILLIS =
            ImmutableLongArray.of(10, 30, 100, 300, 1_000, 3_000, 10_000, 30_000, 120_000, 600_000, 3_600_000);

    /** @param buckets one count for each bound, and a last one for the longer durations. They are not cumulative */
    public record Times(long[] buckets, long sumMillis) {}

    public static long[] newBuckets() {
        return new long[BOUNDS_MILLIS.length() + 1];
    }

    public static int bucketOf(long millis) {
        int bucket = 0;
        while (bucket < BOUNDS_MILLIS.length() && millis > BOUNDS_MILLIS.get(bucket)) {
            bucket++;
        }
        return bucket;
    }
}
