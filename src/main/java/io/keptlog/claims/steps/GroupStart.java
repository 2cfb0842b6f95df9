// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims.steps;

import io.keptlog.claims.rules.ClaimMachine;
import io.keptlog.claims.state.Change;
import io.keptlog.domain.Durability.Visibility;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.catalog.TopicEntry.GroupEntry;
import io.keptlog.domain.claims.GroupOptions;
import io.keptlog.domain.claims.StartOffset;
import io.keptlog.domain.message.RecordReader;
import io.keptlog.domain.message.Slice;
import io.keptlog.storage.PartitionLog;
import io.keptlog.storage.carry.CarryLog;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Finds where a group begins in a partition in which it has stored no consumer offset, and which older messages are its
 * jobs. The group's {@link StartOffset} in the catalog decides that. A group without a {@code StartOffset} uses the
 * start time in its options instead.
 */
public final class GroupStart {
    private GroupStart() {}

    /**
     * Where a group begins to read, and which of the first messages it takes.
     *
     * @param filter {@link Change.Start#NONE} if the group takes every message from {@code offset} on
     */
    record Beginning(long offset, Change.Start filter) {}

    /**
     * Returns the offset of the first message in the log that is a job of the group. If there is none yet, it returns
     * the offset that the next message will get.
     */
    public static long first(GroupEntry group, PartitionLog log) {
        StartOffset stored = group.startIn(log.spec());
        return stored == null
                ? offset(group.options().startMicros(), log)
                : Math.max(log.status().firstOffset(), afterCuts(stored, log).offset());
    }

    /**
     * Returns the offset before which no message is a job of the group, including messages that are deleted by now.
     * Returns 0 if that offset is unknown.
     */
    public static long passed(GroupEntry group, PartitionLog log) {
        StartOffset stored = group.startIn(log.spec());
        if (stored != null) {
            return stored.takesEarlierEvents() ? 0 : afterCuts(stored, log).offset();
        }
        long start = first(group, log);
        return start > log.status().firstOffset() ? start : 0;
    }

    /**
     * Returns a test for the messages that lie before the group's start. A message that is scheduled for after the
     * start does not count as before it, if the group takes such messages.
     */
    public static Predicate<RecordReader> before(GroupEntry group, PartitionLog log) {
        StartOffset stored = group.startIn(log.spec());
        long start =
                stored == null ? passed(group, log) : afterCuts(stored, log).offset();
        boolean takesScheduled = group.options().keepScheduled() || (stored != null && stored.takesEarlierEvents());
        return message -> message.offset() < start
                && !(takesScheduled
                        && TimeUnit.MILLISECONDS.toMicros(message.deliverAtMillis())
                                > group.options().startMicros());
    }

    /**
     * Returns the start, moved back if a recovery has since truncated the log below it. New messages reuse the
     * truncated offsets, and they must be jobs of the group.
     */
    public static StartOffset afterCuts(StartOffset start, PartitionLog log) {
        return start.at(afterCuts(start.epoch(), start.offset(), log));
    }

    /** Returns the offset, or a lower one if a recovery has truncated the log below it since that epoch. */
    static long afterCuts(long epoch, long offset, PartitionLog log) {
        try {
            Slice.Gap cut = offset == 0 ? null : log.cutSince(epoch, offset);
            return cut == null ? offset : cut.fromOffset();
        } catch (KeptlogException e) {
            if (e.code() != ErrorCode.PARTITION_DAMAGED) {
                throw e;
            }
            // Damage hides whether the log was truncated. Start at 0, so that the group misses none of its jobs.
            return 0;
        }
    }

    /**
     * Returns where the group begins to read. That is earlier than its first job in the log if older messages may be
     * its jobs too: messages in the carry log, or scheduled messages if the group {@link GroupOptions#keepScheduled keeps those}.
     */
    static Beginning of(GroupEntry group, PartitionLog log, GroupActions actions) {
        GroupOptions options = group.options();
        StartOffset stored = group.startIn(log.spec());
        long first = log.status().firstOffset();
        long start = stored == null ? offsetWithGap(options.startMicros(), log) : first(group, log);
        long from = options.keepScheduled() ? Math.min(first, start) : start;
        long floor = stored == null || stored.takesEarlierEvents() || options.keepScheduled() ? 0 : stored.offset();
        CarryLog carry = from > floor && from <= log.status().firstOffset() ? actions.carryLog(log.spec()) : null;
        if (carry != null) {
            // A group counts the carry log's losses only after it has read through the carried offsets. So after a loss
            // it must begin early, even if the carry log is now empty.
            boolean hasLost = lostCarried(group, log.spec(), carry, actions) > 0;
            from = hasLost ? floor : Math.clamp(carry.firstOffset(), floor, from);
        }
        return new Beginning(
                from,
                from < start
                        ? new Change.Start(start, options.startMicros(), options.keepScheduled())
                        : Change.Start.NONE);
    }

    /**
     * Returns how many messages the carry log has lost since the group's start was stored. For a group without a stored
     * start, it counts from the group's creation or its start time, whichever is later.
     */
    static long lostCarried(GroupEntry group, PartitionSpec partition, CarryLog carry, GroupActions actions) {
        StartOffset stored = group.startIn(partition);
        List<StartOffset.Loss> losses = actions.losses(carry);
        long sinceMicros = Math.max(group.createdAtMicros(), group.options().startMicros());
        return stored != null
                ? stored.counting(losses).carriedLost()
                : losses.stream()
                        .filter(loss -> loss.reportMicros() >= sinceMicros)
                        .mapToLong(StartOffset.Loss::messages)
                        .sum();
    }

    /**
     * Works like {@link #offset}, but if damage has destroyed the messages just before that offset, it returns the
     * start of that gap. The times of lost messages are unknown, so they may have been jobs, and the group must count
     * them as lost.
     */
    public static long offsetWithGap(long startMicros, PartitionLog log) {
        return includingGap(offset(startMicros, log), log);
    }

    private static long includingGap(long start, PartitionLog log) {
        long low = log.status().firstOffset();
        if (low >= start || !isGap(start - 1, start, log)) {
            return start;
        }
        for (long high = start - 1; low < high; ) {
            long middle = (low + high) >>> 1;
            if (isGap(middle, start, log)) {
                high = middle;
            } else {
                low = middle + 1;
            }
        }
        return low;
    }

    private static boolean isGap(long fromOffset, long toOffset, PartitionLog log) {
        try (Slice slice = log.read(fromOffset, 1, 1, Visibility.TOPIC)) {
            Slice.Gap gap = slice.gap();
            return gap != null && gap.reason() == Slice.Gap.Reason.DAMAGE && gap.toOffset() >= toOffset;
        } catch (KeptlogException e) {
            // Damage before the start must not keep a group from beginning.
            if (e.code() != ErrorCode.PARTITION_DAMAGED) {
                throw e;
            }
            return false;
        }
    }

    /**
     * Decides which messages are jobs while a group reads the offsets before its start, where it has no record of them.
     *
     * @param stored the group's start offset in the catalog, or null if the group has only a start time
     */
    public record Filter(Change.Start start, @Nullable StartOffset stored, boolean claimed) {
        public static Filter of(ClaimMachine machine, GroupPartition partition) {
            GroupEntry group = partition.require().entry();
            return new Filter(
                    machine.state().start(), group.startIn(partition.log().spec()), group.claimed());
        }

        /**
         * Returns whether a message in the carry log is a job of the group. The group's own records may have been lost,
         * so it takes every carried message from its start on.
         */
        public boolean takesCarried(long offset, long appendMicros, long deliverAtMillis) {
            return start.takes(offset, appendMicros, deliverAtMillis)
                    || (stored != null ? offset >= stored.offset() : claimed && appendMicros >= start.micros());
        }

        /**
         * Returns whether a message that is still in the log is a job of the group. If the start offset was found by a
         * time, the message's time counts too, because after a truncation new messages can have offsets below that
         * start.
         */
        public boolean takesInPlace(RecordReader message) {
            return takesInPlace(message.offset(), message.timestampMicros(), message.deliverAtMillis());
        }

        public boolean takesInPlace(long offset, long appendMicros, long deliverAtMillis) {
            boolean byTime = stored == null || stored.offset() != start.offset();
            return start.takes(offset, appendMicros, deliverAtMillis) || (byTime && appendMicros >= start.micros());
        }
    }

    /**
     * Returns the offset at which the log reaches a start time.
     *
     * @param startMicros a Unix time, or {@link GroupOptions#FIRST} for the oldest message in the log
     */
    public static long offset(long startMicros, PartitionLog log) {
        return startMicros == GroupOptions.FIRST
                ? log.status().firstOffset()
                : log.offsetAt(startMicros, Visibility.TOPIC);
    }
}
