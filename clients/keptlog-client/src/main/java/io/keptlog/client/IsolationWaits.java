// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.Map;

/**
 * Decides how long a busy worker stops starting jobs for one that must run alone. At first it does not, and gives the job back for an idle worker.
 * If the job keeps coming, it waits for its handlers, at most for as long as it has known the job. It never waits for a handler that was
 * already running when the job first came or a wait failed, because that is a long one. The waits grow, so the job does run in the end. Not
 * thread-safe.
 */
final class IsolationWaits {
    /** Forgetting a job only makes it wait longer. */
    private static final int REMEMBERED_MAX = 10_000;

    private static final long DELAY_MIN_NANOS = Duration.ofMillis(250).toNanos();
    private static final long DELAY_MAX_NANOS = Duration.ofSeconds(30).toNanos();

    private final Map<Key, Long> firstSeenNanos = new LinkedHashMap<>();
    private long failedNanos;

    /** One delivery of a job. Giving it back does not change its count. */
    record Key(int partition, long offset, int delivery) {}

    IsolationWaits(long nowNanos) {
        failedNanos = nowNanos;
    }

    /** @param busyNanos for how long the oldest handler has been running */
    long waitNanos(Key job, long busyNanos, long nowNanos) {
        long knownNanos = knownNanos(job, nowNanos);
        return busyNanos < Math.min(knownNanos, nowNanos - failedNanos) ? knownNanos : 0;
    }

    void waitFailed(long nowNanos) {
        failedNanos = nowNanos;
    }

    /** When a job that is given back should come again. The delay doubles, because each claim counts against the group's rate limit. */
    Duration delay(Key job, long nowNanos) {
        return Duration.ofNanos(Math.max(DELAY_MIN_NANOS, Math.min(DELAY_MAX_NANOS, knownNanos(job, nowNanos))));
    }

    void started(Key job) {
        firstSeenNanos.remove(job);
    }

    private long knownNanos(Key job, long nowNanos) {
        long sinceNanos = firstSeenNanos.computeIfAbsent(job, first -> nowNanos);
        if (firstSeenNanos.size() > REMEMBERED_MAX) {
            firstSeenNanos.remove(firstSeenNanos.keySet().iterator().next());
        }
        return nowNanos - sinceNanos;
    }
}
