// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.bench;

import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentSkipListMap;
import org.HdrHistogram.ConcurrentHistogram;
import org.HdrHistogram.Histogram;

/** Counts the results of requests. Thread-safe. */
public final class Tally {
    private static final long LONGEST_NANOS = 600_000_000_000L;
    private static final int DIGITS = 3;

    private final Histogram latencies = new ConcurrentHistogram(LONGEST_NANOS, DIGITS);
    private final Map<String, Long> failures = new ConcurrentSkipListMap<>();

    void success(long nanos) {
        latencies.recordValue(Math.clamp(nanos, 1, LONGEST_NANOS));
    }

    /**
     * @param kind an HTTP status or the class of an exception, so that there are few different ones
     */
    void failure(String kind) {
        failures.merge(kind, 1L, Long::sum);
    }

    long successes() {
        return latencies.getTotalCount();
    }

    /** Counts by kind. */
    Map<String, Long> failures() {
        return new TreeMap<>(failures);
    }

    long micros(double percentile) {
        return latencies.getValueAtPercentile(percentile) / 1_000;
    }

    long maxMicros() {
        return latencies.getMaxValue() / 1_000;
    }
}
