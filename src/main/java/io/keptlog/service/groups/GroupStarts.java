// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.groups;

import com.google.common.base.Suppliers;
import io.keptlog.claims.steps.GroupStart;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.RecoveryReport;
import io.keptlog.domain.catalog.CatalogChange;
import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.domain.catalog.StreamEntry;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.catalog.TopicEntry.GroupEntry;
import io.keptlog.domain.claims.GroupOptions;
import io.keptlog.domain.claims.StartOffset;
import io.keptlog.service.Micros;
import io.keptlog.service.OpenLogs;
import io.keptlog.storage.Catalog;
import io.keptlog.storage.PartitionLog;
import io.keptlog.storage.RecoveryReports;
import io.keptlog.storage.carry.CarryLog;
import java.time.InstantSource;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.BiFunction;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Turns the start of a group into {@link StartOffset}s, at the moment when the group begins to protect its jobs. From
 * then on, the start can only move back. Thread-safe.
 */
public final class GroupStarts {
    private static final Logger LOG = LoggerFactory.getLogger(GroupStarts.class);
    private static final int OPENING_MAX_MILLIS = 5_000;

    private final Catalog catalog;
    private final OpenLogs openLogs;
    private final RecoveryReports reports;
    private final InstantSource clock;

    public GroupStarts(Catalog catalog, OpenLogs openLogs, RecoveryReports reports, InstantSource clock) {
        this.catalog = catalog;
        this.openLogs = openLogs;
        this.reports = reports;
        this.clock = clock;
    }

    public Lookup lookup() {
        return new Lookup();
    }

    /** Makes a change that may need offsets. The logs are asked before, because other changes wait for a decision. */
    <C extends CatalogChange> C change(BiFunction<CatalogState, Lookup, C> decide) {
        var lookup = new Lookup();
        C _ = decide.apply(lookup.known.get(), lookup);
        return catalog.change(state -> decide.apply(state, lookup));
    }

    /**
     * Stores the starts of the groups that an earlier release has left with only a time. It also adds what carry logs
     * have lost to the starts, because a restore does not bring back the recovery reports that tell of it.
     *
     * @throws KeptlogException the first failure, after all groups have been tried
     */
    public void bringUpToDate() {
        KeptlogException failure = null;
        CatalogState state = catalog.state();
        Supplier<List<RecoveryReport>> reported = Suppliers.memoize(reports::list);
        for (StreamEntry stream : state.streams().values()) {
            for (TopicEntry topic : stream.topics().values()) {
                boolean hasLosses = !topic.carrySpecs().isEmpty()
                        && topic.specs().stream()
                                .anyMatch(partition ->
                                        !losses(state, partition, reported).isEmpty());
                for (GroupEntry group : topic.groups().values()) {
                    try {
                        if (group.protectsJobs() && (group.starts() == null || hasLosses)) {
                            bringUpToDate(topic, group);
                        }
                    } catch (KeptlogException e) {
                        failure = failure == null ? e : failure;
                    }
                }
            }
        }
        if (failure != null) {
            throw failure;
        }
    }

    private void bringUpToDate(TopicEntry seenTopic, GroupEntry seen) {
        var lookup = new Lookup();
        if (lookup.upToDate(seenTopic, seen).equals(seen)) {
            return;
        }
        catalog.change(state -> {
            TopicEntry topic = state.findTopic(seenTopic.streamId(), seenTopic.id());
            GroupEntry group = topic == null ? null : topic.groups().get(seen.id());
            if (topic == null || group == null) {
                throw new KeptlogException(ErrorCode.NOT_FOUND, "A group was deleted before its start was stored.");
            }
            return new CatalogChange.GroupUpdated(topic.streamId(), topic.id(), lookup.upToDate(topic, group));
        });
    }

    /**
     * The offsets for one change of the catalog. It asks each log once, so the decision can be repeated without I/O.
     * For one thread.
     */
    public final class Lookup {
        /** A partition that it does not have is newer than the change, so all its messages are jobs. */
        private final Supplier<CatalogState> known = Suppliers.memoize(catalog::latest);

        private final Supplier<List<RecoveryReport>> reported = Suppliers.memoize(reports::list);
        private final Map<List<Object>, StartOffset> found = new HashMap<>();

        private Lookup() {}

        /**
         * The entry of a group that begins to protect its jobs. They include the events that were sent before its start
         * and are due after it.
         *
         * @param start the text of its option {@code start}, if it has one
         */
        public GroupEntry protecting(TopicEntry topic, GroupEntry group, @Nullable String start) {
            StartPoint point = start == null
                    ? StartPoint.FIRST
                    : new StartPoint(start, group.options().startMicros());
            GroupEntry entry = point.micros() == GroupOptions.FIRST
                    ? group
                    : group.with(group.options().keepingScheduled());
            return withStarts(topic, entry, partition -> at(point, partition));
        }

        /** The entry after a change of its options that names a start. One that is not earlier has no effect. */
        GroupEntry updated(TopicEntry topic, GroupEntry before, GroupEntry after, StartPoint start) {
            long oldMicros = before.options().startMicros();
            GroupEntry kept = after.with(after.options().withStart(oldMicros));
            return start.micros() < oldMicros ? movedBack(topic, kept, start) : kept;
        }

        /** The entry with a start that is nowhere later than this one. */
        GroupEntry movedBack(TopicEntry topic, GroupEntry group, StartPoint start) {
            if (start.isNow() || !group.protectsJobs()) {
                return group;
            }
            GroupEntry old = stored(topic, group);
            long micros = Math.min(start.micros(), group.options().startMicros());
            return withStarts(
                    topic, old.with(old.options().withStart(micros)), partition -> earlier(old, start, partition));
        }

        private StartOffset earlier(GroupEntry group, StartPoint start, PartitionSpec partition) {
            StartOffset old = Objects.requireNonNull(group.startIn(partition));
            return old.isZero() ? old : old.orEarlier(at(start, partition));
        }

        private GroupEntry withStarts(TopicEntry topic, GroupEntry group, Function<PartitionSpec, StartOffset> start) {
            return group.withStarts(topic.specs().stream().map(start));
        }

        private boolean hasCarryLog(PartitionSpec partition) {
            return known.get().findCarryLog(partition) != null;
        }

        private long lastLossBefore(long micros, PartitionSpec partition) {
            return losses(known.get(), partition, reported).stream()
                    .map(StartOffset.Loss::reportMicros)
                    .filter(time -> time < micros)
                    .reduce(0L, (earlier, later) -> later);
        }

        private StartOffset at(StartPoint start, PartitionSpec partition) {
            return ask(partition, start.text(), start.micros(), log -> {
                PartitionLog.LogStatus status = log.status();
                long offset = start.isNow() ? status.visibleEnd() : GroupStart.offsetWithGap(start.micros(), log);
                return new StartOffset(
                        partition.incarnation(),
                        status.epoch(),
                        offset,
                        !start.isNow() && offset <= log.status().firstOffset(),
                        0,
                        lastLossBefore(Long.MAX_VALUE, partition));
            });
        }

        private GroupEntry upToDate(TopicEntry topic, GroupEntry group) {
            GroupEntry old = stored(topic, group);
            return withStarts(
                    topic,
                    old,
                    partition -> Objects.requireNonNull(old.startIn(partition))
                            .counting(losses(known.get(), partition, reported)));
        }

        /** The entry with offsets for the time that an earlier release has stored. */
        private GroupEntry stored(TopicEntry topic, GroupEntry group) {
            if (group.starts() != null) {
                return group;
            }
            // A start in the future comes from a clock that was ahead, so it says nothing about the messages.
            long asked = group.options().startMicros();
            long micros = asked > Micros.now(clock) ? GroupOptions.FIRST : asked;
            long sinceMicros = Math.max(micros, Math.min(group.createdAtMicros(), Micros.now(clock)));
            Object question = List.of(group.id(), micros, group.claimed());
            return withStarts(
                    topic,
                    group,
                    partition -> ask(partition, question, micros, log -> {
                        long epoch = log.status().epoch();
                        long offset = GroupStart.offsetWithGap(micros, log);
                        boolean early = offset <= log.status().firstOffset();
                        return new StartOffset(
                                partition.incarnation(),
                                epoch,
                                early && group.claimed() && hasCarryLog(partition)
                                        ? firstCarried(micros, offset, openLogs.carryLog(catalog, partition))
                                        : offset,
                                early,
                                0,
                                lastLossBefore(sinceMicros, partition));
                    }));
        }

        /** Without carried messages, {@code first} is the same as 0. With them, 0 can only give the group more. */
        private StartOffset ask(
                PartitionSpec partition, Object question, long micros, Function<PartitionLog, StartOffset> reader) {
            StartOffset zero = StartOffset.zero(partition.incarnation());
            boolean isFirst = micros == GroupOptions.FIRST;
            if (!known.get().has(partition) || (isFirst && !hasCarryLog(partition))) {
                return zero;
            }
            return found.computeIfAbsent(List.of(partition.incarnation(), question), key -> {
                try {
                    PartitionLog log = openLogs.require(
                            partition, Deadline.inMillis(OPENING_MAX_MILLIS), ErrorCode.TRANSIENT_NOT_ACCEPTED);
                    return reader.apply(log);
                } catch (KeptlogException e) {
                    if (!isFirst) {
                        throw e;
                    }
                    LOG.info(
                            "A group may also get the carried jobs of other groups: partition={}: {}",
                            partition.ref(),
                            e.reason());
                    return zero;
                }
            });
        }
    }

    private static List<StartOffset.Loss> losses(
            CatalogState state, PartitionSpec partition, Supplier<List<RecoveryReport>> reported) {
        PartitionSpec carry = state.findCarryLog(partition);
        return carry == null ? List.of() : CarryLog.losses(carry.incarnation(), reported.get());
    }

    /** The lowest offset of a carried message that was appended at this time or later; else the end. */
    static long firstCarried(long micros, long endOffset, @Nullable CarryLog carry) {
        if (carry == null || micros == GroupOptions.FIRST) {
            return 0;
        }
        carry.requireUndamaged();
        for (long from = 0; from < endOffset && carry.has(from); ) {
            long to = Math.min(endOffset, carry.endOfBatches(from, 1));
            for (CarryLog.Entry entry : carry.list(from, to)) {
                if (entry.appendMicros() >= micros) {
                    return entry.offset();
                }
            }
            from = to;
        }
        return endOffset;
    }
}
