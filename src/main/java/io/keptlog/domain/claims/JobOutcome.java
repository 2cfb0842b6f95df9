// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain.claims;

import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Says how the delivery of some jobs of one claim has ended. The pauses, the reason and {@code onDead} are those of
 * a {@link ClaimCall.Release}.
 *
 * @param release null if the jobs are done
 * @param result the JSON that a single job has returned, the bytes of {@link JobResult#encodeError}, or null
 */
public record JobOutcome(
        List<Long> offsets,
        ClaimCall.Release.@Nullable Outcome release,
        byte @Nullable [] result,
        @Nullable Long delayMillis,
        @Nullable Long minDelayMillis,
        @Nullable String reason,
        @Nullable Boolean onDead) {
    public static JobOutcome done(List<Long> offsets, byte @Nullable [] result) {
        return new JobOutcome(offsets, null, result, null, null, null, null);
    }

    public boolean hasResultError() {
        return result != null && JobResult.isError(result);
    }

    /** Returns this outcome without what the previous release would misread. */
    public JobOutcome beforeBegunJobs() {
        return release == null
                ? done(offsets, hasResultError() ? null : result)
                : new JobOutcome(offsets, release.beforeBegunJobs(), null, delayMillis, minDelayMillis, reason, null);
    }
}
