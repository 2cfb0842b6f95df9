// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims.rules;

import io.keptlog.claims.state.Job;
import io.keptlog.claims.state.OffsetRanges;
import io.keptlog.claims.state.PendingChanges;
import io.keptlog.claims.state.Window;
import java.util.List;

/**
 * Skips the jobs that have not {@link Job#hasBegun begun} in time. No timer runs for
 * this: every step skips some expired jobs, every pick is checked, and a message that has expired before it is read
 * never becomes a job. This class is a part of {@link ClaimMachine}. Not thread-safe.
 */
public final class JobExpiry {
    /** One sweep skips about this many jobs at most, so that the group's other calls get its lock in between. */
    private static final int SWEPT_MAX = 4_000;

    /** The group expects more expired jobs until it has read this many messages behind the last one. */
    private static final int EXPECTED_WITHIN = 20_000;

    private final Window window;
    private final PendingChanges changes;
    private final JobEnds ends;

    /** The offset after the newest job that has expired since the group was loaded, or 0 if none has. */
    private long expiredEnd;

    JobExpiry(Window window, PendingChanges changes, JobEnds ends) {
        this.window = window;
        this.changes = changes;
        this.ends = ends;
    }

    public boolean isExpired(Job job) {
        return job.canExpire() && job.expiresMillis <= changes.now().wallMillis();
    }

    /** Returns whether the window has expired jobs, which further sweeps will skip. */
    public boolean hasExpired() {
        return window.nextExpiryMillis() <= changes.now().wallMillis();
    }

    /** Skips some of the window's expired jobs, beginning with those that have expired first. */
    void sweep() {
        if (hasExpired()) {
            skip(window.expiredBy(changes.now().wallMillis(), SWEPT_MAX));
        }
    }

    /** Skips those of the jobs that have expired. If there are any, it also sweeps, and returns true. */
    public boolean skipAmong(List<Job> jobs) {
        if (!hasExpired()) {
            return false;
        }
        long[] expired = jobs.stream()
                .filter(this::isExpired)
                .mapToLong(job -> job.offset)
                .toArray();
        if (expired.length > 0) {
            skip(expired);
            sweep();
        }
        return expired.length > 0;
    }

    /** @param offsets of expired jobs, which need not be in the window yet */
    public void skip(long[] offsets) {
        if (offsets.length > 0) {
            OffsetRanges ranges = OffsetRanges.of(offsets);
            expiredEnd = Math.max(expiredEnd, ranges.end());
            ends.end(ranges, JobEnds.Cause.EXPIRED);
        }
    }

    /** Returns whether the unread messages probably include expired ones, which would be counted as ready. */
    public boolean expectsMore() {
        return expiredEnd > 0 && window.endOffset() - expiredEnd < EXPECTED_WITHIN;
    }
}
