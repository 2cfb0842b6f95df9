// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import java.util.Comparator;

/** Whether a job may have crashed a worker, or cannot afford a crash. This decides which jobs may run at the same time. */
enum CrashRisk {
    NONE,
    /** A crash would make it a dead letter. */
    LAST_DELIVERY,
    /** One of its leases has run out, so it may have killed a worker. More likely, that worker died of something else. */
    SUSPECT,
    /** A suspect that is about to become a dead letter, or keeps coming back. */
    ISOLATED;

    /** The server counts deliveries, and not how many of them ended with their lease. */
    private static final int SHARED_DELIVERIES_MAX = 3;

    /** Returns the highest risk of a run's jobs. */
    static CrashRisk of(Run run) {
        // A crash does not count for prefetched jobs.
        return run.claim.isPrefetched
                ? NONE
                : run.jobs.stream()
                        .map(CrashRisk::of)
                        .max(Comparator.naturalOrder())
                        .orElseThrow();
    }

    private static CrashRisk of(ClaimedJob job) {
        Tries tries = job.tries;
        if (tries.isSpent() && !tries.rules().hasOnDead()) {
            // Such a job is rejected without running any of the application's code.
            return NONE;
        }
        boolean isLast = tries.isSpent() ? tries.count() >= tries.queueLimit() : tries.isLast();
        return of(job.claim.leaseExpired, isLast, tries.count());
    }

    static CrashRisk of(boolean leaseExpired, boolean isLastDelivery, int delivery) {
        if (!leaseExpired) {
            return isLastDelivery ? LAST_DELIVERY : NONE;
        }
        return isLastDelivery || delivery > SHARED_DELIVERIES_MAX ? ISOLATED : SUSPECT;
    }

    boolean mayRunBeside(CrashRisk other) {
        return this != ISOLATED && other != ISOLATED && (this == other || this == NONE || other == NONE);
    }
}
