// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain.claims;

import io.keptlog.domain.message.Slice.Gap;
import java.util.List;

/**
 * The messages that a claim got.
 *
 * @param offsets ascending; empty if there was nothing to claim
 * @param deliveries for each offset, how often it was delivered, including this time
 * @param gaps messages that the group found missing since its last claim in this partition
 */
public record Grant(long token, long leaseMillis, long[] offsets, int[] deliveries, List<Gap> gaps) {
    public static final Grant NOTHING = new Grant(0, 0, new long[0], new int[0], List.of());

    public boolean isEmpty() {
        return offsets.length == 0;
    }
}
