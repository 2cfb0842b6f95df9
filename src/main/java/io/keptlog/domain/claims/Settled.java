// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain.claims;

import io.keptlog.domain.Durability.Evidence;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The receipt of an acknowledgement, an extension, a release or an operator's decision.
 *
 * @param messages how many messages the call was about
 * @param storedOffset the group's stored offset afterwards; -1 if it has none
 * @param leaseMillis after an extension the new lease, else 0
 * @param cancelled after an extension, the offsets of the claim's jobs that are cancelled; null if there are none
 * @param notKept says why the call's results or progress were not kept; null if they were, or if it had none
 */
public record Settled(
        int messages,
        long storedOffset,
        long leaseMillis,
        Evidence evidence,
        @Nullable List<Long> cancelled,
        @Nullable String notKept) {
    public Settled(int messages, long storedOffset, long leaseMillis, Evidence evidence) {
        this(messages, storedOffset, leaseMillis, evidence, null, null);
    }

    public Settled withNotKept(@Nullable String reason) {
        return new Settled(messages, storedOffset, leaseMillis, evidence, cancelled, reason);
    }
}
