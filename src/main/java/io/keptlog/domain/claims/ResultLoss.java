// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain.claims;

import org.jspecify.annotations.Nullable;

/**
 * Says when and why a group has last lost results before their expiry.
 *
 * @param millis Unix time
 */
public record ResultLoss(long millis, Cause cause) {
    /** A group stores the position of the cause in this list, so add new ones at its end. */
    public enum Cause {
        DISK_SPACE,
        PARTITION_LIMIT,
        DAMAGE
    }

    public static @Nullable ResultLoss later(@Nullable ResultLoss one, @Nullable ResultLoss other) {
        return one == null || (other != null && other.millis > one.millis) ? other : one;
    }
}
