// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.groups;

import io.keptlog.claims.ClaimRouter;
import io.keptlog.claims.GroupStart;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.Durability.Visibility;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.LongComputation;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.catalog.CallerCheck;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.catalog.TopicEntry.GroupEntry;
import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.domain.claims.GroupOptions;
import io.keptlog.domain.claims.StartOffset;
import io.keptlog.domain.claims.Unfinished;
import io.keptlog.domain.message.RecordReader;
import io.keptlog.domain.message.Slice;
import io.keptlog.service.CatalogLookup;
import io.keptlog.service.CatalogLookup.Missing;
import io.keptlog.service.OpenLogs;
import io.keptlog.service.read.OffsetService;
import io.keptlog.storage.Catalog;
import io.keptlog.storage.PartitionLog;
import io.keptlog.storage.carry.CarryLog;
import java.time.InstantSource;
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Counts what a group passes if it starts at some time: the events that are not due yet, and its other unfinished jobs. Thread-safe. */
public final class ScheduledEvents {
    private static final Logger LOG = LoggerFactory.getLogger(ScheduledEvents.class);
    private static final int COUNTING_MAX_MILLIS = 2_000;
    private static final int READ_MESSAGES = 100_000;
    private static final long READ_BYTES = 1 << 20;

    /** A count that has looked at more messages goes on as a {@link LongComputation}. */
    private static final int SHORT_MAX_MESSAGES = 5_000;

    private final Catalog catalog;
    private final OpenLogs openLogs;
    private final ClaimRouter router;
    private final InstantSource clock;

    public ScheduledEvents(Catalog catalog, OpenLogs openLogs, ClaimRouter router, InstantSource clock) {
        this.catalog = catalog;
        this.openLogs = openLogs;
        this.router = router;
        this.clock = clock;
    }

    /**
     * @param jobs the unfinished ones of a group that protects its jobs, without the scheduled events
     * @param complete false if there may be more: the time was too short, or a partition could not be read
     */
    public record Count(long events, long jobs, boolean complete, boolean keepsEvents) {
        public static final Count NONE = new Count(0, 0, true, false);

        /** For a warning; null if none is needed. */
        public @Nullable String jobsText(String which) {
            if (jobs == 0) {
                return complete || !keepsEvents
                        ? null
                        : "Not all jobs " + which + " could be checked. Any unfinished ones will not run.";
            }
            return (complete ? "" : "At least ") + jobs + (jobs == 1 ? " unfinished job" : " unfinished jobs") + " "
                    + which + " will not run.";
        }

        /** For a warning; null if none is needed. */
        public @Nullable String text() {
            if (keepsEvents || (complete && events == 0)) {
                return null;
            }
            String some = events == 0
                    ? "Not all older messages could be checked. Any that are scheduled for later"
                    : (complete ? "" : "At least ") + events + (events == 1 ? " event that is" : " events that are")
                            + " scheduled for later";
            return some + " will not run, because the group starts behind them. To keep them, use keep_scheduled.";
        }
    }

    /** The scheduled events that a group passes because of its option {@code start}. Nothing before that is a job of it. */
    Count beforeStart(TopicEntry topic, GroupEntry group) {
        long micros = group.options().startMicros();
        if (micros == GroupOptions.FIRST) {
            return Count.NONE;
        }
        var counter = new Counter(micros, group, false, clock.millis());
        for (PartitionSpec partition : topic.specs()) {
            StartOffset start = group.startIn(partition);
            boolean byTime = start == null || start.takesEarlierEvents();
            counter.startMicros = byTime ? micros : Long.MAX_VALUE;
            counter.count(
                    partition,
                    log -> start == null
                            ? GroupStart.offset(micros, log)
                            : GroupStart.afterCuts(start, log).offset(),
                    false);
        }
        return new Count(counter.events, 0, counter.complete, false);
    }

    /**
     * Those that were appended before the time, and that the group has not finished and does not keep.
     *
     * @param startMicros {@link Long#MAX_VALUE} for all messages
     */
    Count before(long startMicros, TopicEntry topic, GroupEntry group, boolean keepsCarried, boolean keepsScheduled) {
        long dueAfterMillis = keepsScheduled ? Math.min(startMicros / 1_000, clock.millis()) : clock.millis();
        return count(
                new Counter(startMicros, group, group.protectsJobs(), dueAfterMillis),
                topic,
                keepsCarried,
                keepsScheduled);
    }

    /** A group's unfinished jobs up to and including this offset. Its scheduled events count among the jobs. */
    Count upTo(long offset, OffsetService.Place place) {
        TopicEntry topic = CatalogLookup.topic(catalog.state(), place.stream(), place.topic(), Missing.SPECIFIC);
        PartitionSpec partition = CatalogLookup.partition(topic, place.partitionId());
        GroupEntry group = CatalogLookup.group(topic, place.consumer(), Missing.SPECIFIC);
        if (!group.protectsJobs()) {
            return Count.NONE;
        }
        var counter = new Counter(Long.MAX_VALUE, group, true, Long.MAX_VALUE);
        counter.count(partition, log -> offset < log.status().visibleEnd() ? offset + 1 : 0, false);
        return new Count(0, counter.jobs, counter.complete, true);
    }

    private Count count(Counter counter, TopicEntry topic, boolean keepsCarried, boolean keepsScheduled) {
        if (counter.startMicros == GroupOptions.FIRST || (keepsScheduled && !counter.hasJobs)) {
            return Count.NONE;
        }
        for (PartitionSpec partition : topic.specs()) {
            counter.count(partition, log -> GroupStart.offset(counter.startMicros, log), keepsCarried);
        }
        return new Count(counter.events, counter.jobs, counter.complete, keepsScheduled);
    }

    /** Whether a stored offset cannot move a group back: only the group knows its carried jobs, and only the partition's owner can hold off retention. */
    boolean needsRewind(TopicEntry topic, PartitionLog log) {
        return openLogs.carryLog(catalog, log.spec()) != null
                || (topic.options().hasRetention() && !log.isOwnedHere());
    }

    /** Whether a group that starts at this time must also look among the carried messages. */
    boolean mayBeCarried(long startMicros, PartitionLog log) {
        CarryLog carry = openLogs.carryLog(catalog, log.spec());
        return carry != null && carry.hasSince(startMicros);
    }

    private final class Counter {
        private final GroupEntry group;
        private final boolean hasJobs;
        private final long dueAfterMillis;
        private final Deadline enough = Deadline.inMillis(COUNTING_MAX_MILLIS);
        private long startMicros;
        private long events;
        private long jobs;
        private long looked;
        private boolean complete = true;

        Counter(long startMicros, GroupEntry group, boolean hasJobs, long dueAfterMillis) {
            this.hasJobs = hasJobs;
            this.dueAfterMillis = dueAfterMillis;
            this.startMicros = startMicros;
            this.group = group;
        }

        /** Returns whether the count may go on. A count that has become long first waits for a time slice. */
        private boolean hasTime() {
            if (looked > SHORT_MAX_MESSAGES) {
                LongComputation.awaitTimeSlice();
            }
            complete &= !enough.passed();
            return !enough.passed();
        }

        void count(PartitionSpec partition, ToLongFunction<PartitionLog> endOffset, boolean keepsCarried) {
            try {
                PartitionLog log = openLogs.require(partition, enough, ErrorCode.TRANSIENT_NOT_ACCEPTED);
                long end = hasTime() ? endOffset.applyAsLong(log) : 0;
                LongComputation.run(() -> {
                    countBefore(end, log, keepsCarried);
                    return true;
                });
            } catch (KeptlogException e) {
                // A caller who has lost access during the count must not go on to move the group.
                CallerCheck.current().ifOld();
                LOG.debug("Scheduled events are not counted: partition={}: {}", partition.ref(), e.reason());
                complete = false;
            }
        }

        private void countBefore(long end, PartitionLog log, boolean keepsCarried) {
            if (!hasJobs) {
                count(log, 0, end);
                return;
            }
            for (long from = keepsCarried ? log.status().firstOffset() : 0; from < end && hasTime(); ) {
                Unfinished page = router.call(
                        log.spec(),
                        group.id(),
                        new ClaimCall.ListUnfinished(from, end),
                        Deadline.inMillis(COUNTING_MAX_MILLIS));
                if (page.offsets().length > 0) {
                    new JobMessages(catalog, openLogs, log, page.offsets(), page.copies())
                            .forEach((index, message, attributes) ->
                                    add(message.timestampMicros(), message.deliverAtMillis()));
                }
                count(log, Math.max(from, page.unseenOffset()), page.endOffset());
                from = page.endOffset();
            }
        }

        private void count(PartitionLog log, long from, long to) {
            for (long at = from; at < to && hasTime(); ) {
                try (Slice slice = log.read(at, (int) Math.min(READ_MESSAGES, to - at), READ_BYTES, Visibility.TOPIC)) {
                    Slice.Gap gap = slice.gap();
                    if (gap != null) {
                        countCarried(log, gap.fromOffset(), Math.min(to, gap.toOffset()));
                    }
                    for (Slice.RecordRun run : slice.runs()) {
                        for (var message = new RecordReader(run); message.next() && message.offset() < to; ) {
                            add(message.timestampMicros(), message.deliverAtMillis());
                        }
                    }
                    at = slice.nextOffset() > at ? slice.nextOffset() : to;
                }
            }
        }

        private void countCarried(PartitionLog log, long from, long to) {
            CarryLog carry = openLogs.carryLog(catalog, log.spec());
            for (long at = from; carry != null && at < to && carry.has(at) && hasTime(); ) {
                long end = Math.min(to, carry.endOfBatches(at, 1));
                carry.list(at, end).forEach(entry -> add(entry.appendMicros(), entry.deliverAtMillis()));
                at = end;
            }
        }

        private void add(long appendMicros, long deliverAtMillis) {
            looked++;
            if (appendMicros < startMicros && deliverAtMillis > dueAfterMillis) {
                events++;
            } else if (appendMicros < startMicros && hasJobs) {
                jobs++;
            }
        }
    }
}
