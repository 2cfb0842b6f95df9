// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import java.time.Duration;

/** Chooses how many jobs to claim beyond one for each free slot, which is none unless jobs are short. Not thread-safe. */
final class Prefetch {
    /** A prefetched job that has not started after this time goes back, so a slow job keeps none from idle workers. */
    static final long HOLD_NANOS = Duration.ofMillis(100).toNanos();

    /** A worker prefetches about as many jobs as it finishes in this time. */
    private static final long CLAIM_NANOS = Duration.ofMillis(20).toNanos();
    /** A thread gets about this much work at once, because waking it costs more than a short job. */
    private static final long CHUNK_NANOS = Duration.ofMillis(1).toNanos();

    private static final long SUSPENSION_NANOS = Duration.ofSeconds(10).toNanos();
    private static final int JOBS_MAX = 999;
    private static final int GROWTH = 8;

    /** How many jobs the worker finishes in {@link #CLAIM_NANOS}, estimated from its speed during the last claim. */
    private long inTime;
    /** The most jobs to prefetch. It grows only step by step, because the next jobs may be much slower. */
    private long limit;
    /** How long a handler takes. The estimate rises at once, and falls by halves. */
    private long jobNanos;

    private long suspendedUntilNanos;

    Prefetch(long nowNanos) {
        suspendedUntilNanos = nowNanos;
    }

    int count(long nowNanos) {
        boolean isWorthIt = jobNanos <= CLAIM_NANOS / 2 && nowNanos - suspendedUntilNanos >= 0;
        return isWorthIt ? (int) Math.min(limit, inTime) : 0;
    }

    int chunkSize() {
        return Math.clamp(CHUNK_NANOS / Math.max(1, jobNanos), 1, JOBS_MAX + 1);
    }

    /** Records that one thread has handled so many jobs in this time. */
    void handled(int jobs, long elapsedNanos) {
        long sample = Math.min(HOLD_NANOS, elapsedNanos / jobs);
        jobNanos = Math.max(sample, (jobNanos + sample) / 2);
    }

    /** Records that the worker has handled so many jobs between the start of a claim and the end of its last job. */
    void claimEnded(long jobs, long elapsedNanos) {
        inTime = jobs * CLAIM_NANOS / Math.max(1, elapsedNanos);
        limit = Math.clamp(jobs == 1 ? 1 : GROWTH * jobs, limit, JOBS_MAX);
    }

    /** Records that a prefetched claim has taken longer than its jobs may wait. One pause of the machine must not end prefetching. */
    void claimWasLate() {
        limit = Math.min(limit, inTime) / 2;
    }

    /** Begins without prefetching again. Call it when the worker was idle, because the next jobs may be slower. */
    void reset() {
        limit = 0;
    }

    /** Prefetches nothing for a while. Call it for a job with only one try, because a crash does not count for a prefetched job. */
    void suspend(long nowNanos) {
        suspendedUntilNanos = nowNanos + SUSPENSION_NANOS;
    }
}
