// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain.claims;

import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Says how the delivery of some jobs of one claim has ended. The pauses and the reason are those of a
 * {@link ClaimCall.Release}.
 *
 * @param release null if the jobs are done
 * @param result the JSON that a single job has returned, or null
 */
public record JobOutcome(
        List<Long> offsets,
        ClaimCall.Release.@Nullable Outcome release,
        byte @Nullable [] result,
        @Nullable Long delayMillis,
        @Nullable Long minDelayMillis,
        @Nullable String reason) {}
