// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims;

import io.keptlog.domain.Durability.Visibility;
import io.keptlog.domain.claims.GroupOptions;
import io.keptlog.storage.PartitionLog;
import io.keptlog.storage.carry.CarryLog;
import java.util.function.Supplier;

/** Finds the offset at which a group begins in a partition where it has stored none, like Kafka's {@code auto.offset.reset}. */
public final class GroupStart {
    private GroupStart() {}

    /** @param filter {@link Change.Start#NONE} if the group takes every message from the offset on */
    record Beginning(long offset, Change.Start filter) {}

    /** A group begins to read before its start if there may be scheduled events for it: carried ones, or any with {@code keep_scheduled}. */
    static Beginning of(GroupOptions options, PartitionLog log, Supplier<GroupActions> actions) {
        long first = log.status().firstOffset();
        long start = offset(options.startMicros(), log);
        long from = options.keepScheduled() ? Math.min(first, start) : start;
        CarryLog carry =
                from > 0 && from <= log.status().firstOffset() ? actions.get().carryLog(log.spec()) : null;
        if (carry != null) {
            from = Math.min(from, carry.firstOffset());
        }
        return new Beginning(
                from,
                from < start
                        ? new Change.Start(start, options.startMicros(), options.keepScheduled())
                        : Change.Start.NONE);
    }

    /** @param startMicros a time, or {@link GroupOptions#FIRST} */
    public static long offset(long startMicros, PartitionLog log) {
        return startMicros == GroupOptions.FIRST
                ? log.status().firstOffset()
                : log.offsetAt(startMicros, Visibility.TOPIC);
    }
}
