// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * Knows the risks of a worker's jobs, and decides how long a busy worker stops starting jobs for one that must run alone. At first it does not, and gives the job back for an idle worker.
 * If the job keeps coming, it waits for its handlers, at most for as long as it has known the job. It never waits for a handler that was
 * already running when the job first came or a wait failed, because that is a long one. The waits grow, so the job does run in the end. Not
 * thread-safe.
 */
final class Isolation {
    /** Forgetting a job only makes it wait longer. */
    private static final int REMEMBERED_MAX = 10_000;

    private static final long DELAY_MIN_NANOS = Duration.ofMillis(250).toNanos();
    private static final long DELAY_MAX_NANOS = Duration.ofSeconds(30).toNanos();

    private static final List<CrashRisk> RISKS = List.of(CrashRisk.values());

    private final Map<Key, Long> firstSeenNanos = new LinkedHashMap<>();
    /** Counts the admitted jobs by their risk. A job counts until the server has confirmed its outcome. */
    private final int[] admitted = new int[RISKS.size()];

    private long failedNanos;

    /** One delivery of a job. Giving it back does not change its count. */
    record Key(int partition, long offset, int delivery) {
        static Key of(Run run) {
            Event first = run.jobs.getFirst().event;
            return new Key(first.partition(), first.offset(), first.deliveryCount());
        }
    }

    Isolation(long nowNanos) {
        failedNanos = nowNanos;
    }

    /** Whether a job with this risk may run beside the admitted ones. */
    boolean allows(CrashRisk risk) {
        return RISKS.stream().allMatch(other -> admitted[RISKS.indexOf(other)] == 0 || risk.mayRunBeside(other));
    }

    void admit(List<ClaimedJob> jobs, CrashRisk risk) {
        jobs.forEach(job -> job.admittedAs = risk);
        admitted[RISKS.indexOf(risk)] += jobs.size();
    }

    void forget(ClaimedJob job) {
        if (job.admittedAs != null) {
            admitted[RISKS.indexOf(job.admittedAs)]--;
        }
    }

    /** @param busyNanos for how long the oldest handler has been running */
    long waitNanos(Key job, long busyNanos, long nowNanos) {
        long knownNanos = knownNanos(job, nowNanos);
        // A crash during the wait would use up this delivery, which may be the last.
        boolean mayCrash = !allows(CrashRisk.LAST_DELIVERY);
        return !mayCrash && busyNanos < Math.min(knownNanos, nowNanos - failedNanos) ? knownNanos : 0;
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
