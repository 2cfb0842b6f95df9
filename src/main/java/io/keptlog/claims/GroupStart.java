// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims;

import io.keptlog.domain.Durability.Visibility;
import io.keptlog.domain.claims.GroupOptions;
import io.keptlog.storage.PartitionLog;

/** Finds the offset at which a group begins in a partition where it has stored none, like Kafka's {@code auto.offset.reset}. */
public final class GroupStart {
    private GroupStart() {}

    /** @param startMicros a time, or {@link GroupOptions#FIRST} */
    public static long offset(long startMicros, PartitionLog log) {
        return startMicros == GroupOptions.FIRST
                ? log.status().firstOffset()
                : log.offsetAt(startMicros, Visibility.TOPIC);
    }
}
