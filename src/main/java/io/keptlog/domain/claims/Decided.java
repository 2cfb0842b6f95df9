// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain.claims;

import org.jspecify.annotations.Nullable;

/**
 * The result of one {@link ClaimCall.Decide}.
 *
 * @param nextOffset where the search goes on; null at the end of the partition
 * @param limit the limit that keeps the group from reading messages which the choice may include; null if it has seen them all
 * @param counted the offsets of the jobs that a dry run has counted, in ascending order; null for other calls
 */
public record Decided(
        int count, @Nullable Long nextOffset, @Nullable String limit, long @Nullable [] counted) {
    public Decided(int count, @Nullable Long nextOffset, @Nullable String limit) {
        this(count, nextOffset, limit, null);
    }
}
