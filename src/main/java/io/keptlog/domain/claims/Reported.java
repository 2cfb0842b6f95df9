// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain.claims;

import io.keptlog.domain.ErrorCode;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The reply to a {@link ClaimCall.Report}. Everything that it does not refuse was applied.
 *
 * @param resultsNotKept says why the results were dropped; null if they were kept
 * @param progressNotKept says the same of progress
 * @param grant null if the call has not tried to fill slots, or if that needs a call of its own
 */
public record Reported(
        List<Refusal> refused,
        List<Effect> effects,
        @Nullable String resultsNotKept,
        @Nullable String progressNotKept,
        @Nullable Grant grant) {

    /** @param offset null if the extension of the claim was refused */
    public record Refusal(long token, @Nullable Long offset, ErrorCode code, String reason) {}

    /**
     * Describes a change that the call has made to a claim. A repeated outcome changes nothing, and so has no effect.
     *
     * @param done the number of jobs that the call has finished
     * @param released the offsets of the jobs that it has released
     * @param leaseMillis the new lease after an extension, and otherwise 0
     * @param cancelled after an extension, the offsets of the claim's jobs that are cancelled
     */
    public record Effect(long token, int done, List<Long> released, long leaseMillis, List<Long> cancelled) {}

    public Reported with(@Nullable Grant filled) {
        return new Reported(refused, effects, resultsNotKept, progressNotKept, filled);
    }
}
