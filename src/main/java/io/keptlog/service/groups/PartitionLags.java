// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.groups;

import com.github.benmanes.caffeine.cache.Cache;
import com.github.benmanes.caffeine.cache.Caffeine;
import com.google.common.primitives.Longs;
import io.keptlog.claims.ClaimRouter;
import io.keptlog.claims.state.Now;
import io.keptlog.claims.steps.GroupStart;
import io.keptlog.domain.ConsumerKey;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.Durability.Visibility;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.Lag;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.catalog.TopicEntry.GroupEntry;
import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.domain.claims.GroupOptions;
import io.keptlog.domain.claims.JobCounts;
import io.keptlog.domain.claims.Progress;
import io.keptlog.domain.message.RecordReader;
import io.keptlog.domain.message.Slice;
import io.keptlog.service.OpenLogs;
import io.keptlog.service.retention.Holder;
import io.keptlog.service.retention.RetentionService;
import io.keptlog.storage.Catalog;
import io.keptlog.storage.OffsetStore;
import io.keptlog.storage.PartitionLog;
import io.keptlog.storage.PartitionLog.LogStatus;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Measures how far consumers and groups are behind in one partition. What cannot be measured is reported as that, and never thrown. Thread-safe. */
public final class PartitionLags {
    private static final int TIMES_REMEMBERED_MAX = 20_000;
    private static final int LOGS_AHEAD_MAX = 10_000;

    private final Catalog catalog;
    private final OpenLogs openLogs;
    private final OffsetStore offsets;
    private final ClaimRouter router;
    private final RetentionService retention;
    private final Supplier<Now> clock;
    /** So that a consumer that stands still costs no read of an old segment. */
    private final Cache<Message, Times> times = Caffeine.newBuilder()
            .maximumSize(TIMES_REMEMBERED_MAX)
            .executor(Runnable::run)
            .build();

    /** Only for logs in which the times of a waiting message were ahead of the clock. */
    private final Cache<Log, Sightings> sightings = Caffeine.newBuilder()
            .maximumSize(LOGS_AHEAD_MAX)
            .executor(Runnable::run)
            .build();

    private record Log(long incarnation, long epoch) {}

    private record Message(long incarnation, long epoch, long offset) {}

    private record Waiting(Message message, int groupId) {}

    /** When a group first reported a job whose date does not tell its age, on the monotonic clock. */
    private final Cache<Waiting, Long> firstReported = Caffeine.newBuilder()
            .maximumSize(TIMES_REMEMBERED_MAX)
            .executor(Runnable::run)
            .build();

    /** @param moved whether a move task has appended it for one group */
    private record Times(long appendMillis, long deliverAtMillis, boolean moved) {
        private static final int NO_GROUP = -1;

        static Times of(RecordReader message) {
            return new Times(
                    TimeUnit.MICROSECONDS.toMillis(message.timestampMicros()),
                    message.deliverAtMillis(),
                    !message.isFor(NO_GROUP));
        }
    }

    public PartitionLags(
            Catalog catalog,
            OpenLogs openLogs,
            OffsetStore offsets,
            ClaimRouter router,
            RetentionService retention,
            Supplier<Now> clock) {
        this.catalog = catalog;
        this.openLogs = openLogs;
        this.offsets = offsets;
        this.router = router;
        this.retention = retention;
        this.clock = clock;
    }

    long nowMillis() {
        return clock.get().wallMillis();
    }

    /**
     * Where a consumer or a group stands in one partition.
     *
     * @param claims null unless it is a group that claims
     * @param hindrance why the group does not get on here, or why nothing is known
     * @param holder what it keeps beyond the topic's limits here; null if nothing
     */
    public record Standing(
            int partitionId,
            @Nullable Long storedOffset,
            Lag lag,
            @Nullable Progress claims,
            @Nullable String hindrance,
            @Nullable Holder holder) {}

    /** One look at a partition. For one thread. */
    public sealed interface View {
        /** Those that have an offset here. */
        Set<ConsumerKey> consumers();

        /** @param group null for a plain consumer */
        Standing of(ConsumerKey consumer, @Nullable GroupEntry group);

        /** Cheap: the messages behind the stored offset. */
        long roughLag(ConsumerKey consumer);
    }

    public View view(PartitionSpec partition, Deadline deadline) {
        return view(partition, false, deadline);
    }

    /** @param thorough whether to read the log for the scheduled jobs of a group that has neither claimed nor stored an offset yet */
    View view(PartitionSpec partition, boolean thorough, Deadline deadline) {
        try {
            requireTime(deadline);
            PartitionLog log = openLogs.require(partition, deadline, ErrorCode.PARTITION_READ_TIMEOUT);
            Map<ConsumerKey, Long> stored = new HashMap<>();
            offsets.list(partition).forEach(one -> stored.put(one.consumer(), one.offset()));
            return new Seen(log, log.status(), stored, thorough, deadline);
        } catch (KeptlogException e) {
            return new Unknown(partition.ref().partitionId(), e.reason());
        }
    }

    boolean isStalled(TopicEntry topic, GroupEntry group, Duration time, Deadline deadline) {
        return new Permits(router, new ClaimService.Group(topic, group)).isStalled(time, deadline);
    }

    private static void requireTime(Deadline deadline) {
        if (deadline.passed()) {
            throw new KeptlogException(
                    ErrorCode.PARTITION_READ_TIMEOUT, "There was no time left to ask this partition.");
        }
    }

    private record Unknown(int partitionId, String reason) implements View {
        @Override
        public Set<ConsumerKey> consumers() {
            return Set.of();
        }

        @Override
        public Standing of(ConsumerKey consumer, @Nullable GroupEntry group) {
            return new Standing(partitionId, null, Lag.UNKNOWN, null, reason, null);
        }

        @Override
        public long roughLag(ConsumerKey consumer) {
            return 0;
        }
    }

    private final class Seen implements View {
        private final PartitionLog log;
        private final LogStatus status;
        private final Map<ConsumerKey, Long> stored;
        private final boolean thorough;
        private final Deadline deadline;

        Seen(PartitionLog log, LogStatus status, Map<ConsumerKey, Long> stored, boolean thorough, Deadline deadline) {
            this.thorough = thorough;
            this.log = log;
            this.status = status;
            this.stored = stored;
            this.deadline = deadline;
        }

        @Override
        public Set<ConsumerKey> consumers() {
            return stored.keySet();
        }

        @Override
        public long roughLag(ConsumerKey consumer) {
            return Math.max(0, status.visibleEnd() - afterStored(consumer));
        }

        private long afterStored(ConsumerKey consumer) {
            return Math.max(status.firstOffset(), stored.getOrDefault(consumer, -1L) + 1);
        }

        @Override
        public Standing of(ConsumerKey consumer, @Nullable GroupEntry group) {
            Long storedOffset = stored.get(consumer);
            long next = afterStored(consumer);
            long ageMillis = 0;
            long readyAgeMillis = 0;
            long heldAgeMillis = 0;
            Progress claims = null;
            String failure = null;
            boolean atLimit = false;
            try {
                // A purge or a move task gives a queue records before its first receive.
                if (group != null
                        && (group.claimed()
                                || (storedOffset != null && group.options().queue() != null))) {
                    requireTime(deadline);
                    claims = router.call(log.spec(), group.id(), new ClaimCall.Inspect(), deadline);
                } else if (group != null && storedOffset == null && offsetsMayMislead(group, next)) {
                    claims = beforeFirstClaim(group);
                }
                if (claims != null) {
                    next = Math.max(status.firstOffset(), claims.nextOffset());
                } else if (group != null
                        && storedOffset == null
                        && group.options().startMicros() != GroupOptions.FIRST) {
                    requireTime(deadline);
                    next = GroupStart.first(group, log);
                }
                ageMillis = claims == null || group == null
                        ? ageMillis(next, null, false)
                        : ageMillis(claims.oldestDue(), group, claims.lag() > 0);
                readyAgeMillis = group == null ? 0 : readyAgeMillis(claims, next, group);
                heldAgeMillis = group == null || claims == null ? 0 : heldAgeMillis(claims, group, ageMillis);
                atLimit = group != null && claims != null && waitsForLimit(group, claims);
            } catch (KeptlogException e) {
                failure = e.reason();
            }
            Holder holder = storedOffset != null || (group != null && group.claimed())
                    ? retention.heldBy(log.spec(), consumer, next)
                    : null;
            Progress.Backlog backlog = claims == null ? null : claims.backlog();
            long messages = claims == null ? Math.max(0, status.visibleEnd() - next) : claims.lag();
            JobCounts jobs = claims == null ? JobCounts.ofUnread(messages) : claims.jobs();
            var lag = new Lag(
                    messages,
                    storedOffset == null ? 1 : 0,
                    // The ready jobs are part of the lag, and a wrong date may hide the age of its first job.
                    messages == 0 ? ageMillis : Math.max(ageMillis, readyAgeMillis),
                    claims == null ? 0 : claims.openClaims(),
                    claims == null ? 0 : claims.claimed(),
                    claims == null ? 0 : claims.retrying(),
                    claims == null ? 0 : claims.deadLetters(),
                    claims == null ? 0 : claims.lost(),
                    claims == null ? 0 : claims.blocked(),
                    atLimit ? jobs.waitingForLimit() : jobs,
                    backlog == null ? 0 : backlog.dueRetries(),
                    readyAgeMillis,
                    heldAgeMillis,
                    holder == null ? Lag.HOLDS_NOTHING : holder.offset(),
                    // The messages behind the damage cannot be counted.
                    failure == null && status.state() != LogStatus.State.DAMAGED);
            return new Standing(
                    log.spec().ref().partitionId(),
                    storedOffset,
                    lag,
                    claims,
                    failure != null || claims == null ? failure : claims.hindrance(),
                    holder);
        }

        /** Whether a group that has never claimed may have other jobs than the messages from its start on. */
        private boolean offsetsMayMislead(GroupEntry group, long next) {
            return catalog.state().findCarryLog(log.spec()) != null
                    || (next < status.visibleEnd()
                            && (thorough
                                    || group.options().keepScheduled()
                                    || isUnlikeTheRest(next)
                                    || isUnlikeTheRest(firstJob(group))));
        }

        /**
         * The age of the group's oldest job is a good bound, unless that job may only be waiting for its key's limit. Then
         * the age of the oldest retrying job that holds others is read instead.
         */
        private long heldAgeMillis(Progress claims, GroupEntry group, long oldestAgeMillis) {
            if (claims.jobs().limited() == 0) {
                return oldestAgeMillis;
            }
            Long holder = claims.backlog().holderOffset();
            return holder == null ? 0 : ageMillis(holder, group, false);
        }

        private boolean waitsForLimit(GroupEntry group, Progress claims) {
            if (!group.options().hasLimits()
                    || group.options().isPausedAt(nowMillis())
                    || claims.lag() <= (long) claims.claimed() + claims.blocked()) {
                return false;
            }
            TopicEntry topic = catalog.state()
                    .findTopic(log.spec().ref().streamId(), log.spec().ref().topicId());
            return topic != null && new Permits(router, new ClaimService.Group(topic, group)).isAtLimit(deadline);
        }

        /** Null if the server has no memory to spare for it. */
        private @Nullable Progress beforeFirstClaim(GroupEntry group) {
            requireTime(deadline);
            try {
                return router.call(log.spec(), group.id(), new ClaimCall.Inspect(), deadline);
            } catch (KeptlogException e) {
                if (e.code() != ErrorCode.SERVER_BUSY) {
                    throw e;
                }
                return null;
            }
        }

        private @Nullable Times read(long offset, boolean isJob) {
            var found = new ArrayList<Times>(1);
            if (isJob && offset < status.firstOffset()) {
                new JobMessages(catalog, openLogs, log, new long[] {offset}, Map.of())
                        .forEach((index, message, attributes) -> found.add(Times.of(message)));
                return found.isEmpty() ? null : found.getFirst();
            }
            try (Slice slice = log.read(offset, 1, 1, Visibility.TOPIC)) {
                RecordReader first = slice.first();
                return first == null ? null : Times.of(first);
            }
        }

        /** Null if there is no such message. */
        private @Nullable Times timesOf(long offset, boolean isJob) {
            if (offset >= status.visibleEnd()) {
                return null;
            }
            var message = new Message(log.spec().incarnation(), status.epoch(), offset);
            Times known = times.getIfPresent(message);
            if (known == null) {
                requireTime(deadline);
                known = read(offset, isJob);
                if (known != null) {
                    times.put(message, known);
                }
            }
            return known;
        }

        /**
         * Whether this message says nothing about the jobs behind it: its age if it was scheduled, even once it is due, or
         * that there are any if it was moved to one group.
         */
        private boolean isUnlikeTheRest(long offset) {
            Times known = timesOf(offset, false);
            return known != null
                    && (known.moved
                            || known.deliverAtMillis
                                    > Math.min(known.appendMillis, clock.get().wallMillis()));
        }

        private long firstJob(GroupEntry group) {
            requireTime(deadline);
            return GroupStart.first(group, log);
        }

        private long readyAgeMillis(@Nullable Progress claims, long next, GroupEntry group) {
            if (claims == null) {
                return ageMillis(next, group, false);
            }
            Progress.Backlog backlog = claims.backlog();
            long untouched = backlog.untouchedOffset();
            return Longs.max(
                    ageMillis(backlog.firstOffset(), group, true),
                    ageMillis(untouched, group, true),
                    clock.get().wallMillis() - backlog.dueMillis());
        }

        /** The age by the message's date, but at least the time for which its group has reported it as due. */
        private long ageMillis(long offset, @Nullable GroupEntry group, boolean reported) {
            Times known = timesOf(offset, group != null);
            if (known == null) {
                return 0;
            }
            Now now = clock.get();
            long sentMillis = known.appendMillis;
            var key = new Log(log.spec().incarnation(), status.epoch());
            Sightings seen = sentMillis <= now.wallMillis()
                    ? sightings.getIfPresent(key)
                    : sightings.get(key, _ -> new Sightings());
            long seenMillis = seen == null ? 0 : seen.seenForMillis(offset, status.visibleEnd(), now.millis());
            long delayMillis = group == null ? 0 : group.options().delayMillis();
            // A date stays wrong when the clock has caught up with it, but a group then counts its delay from it.
            if (delayMillis == 0 || sentMillis > now.wallMillis()) {
                sentMillis = Math.min(sentMillis, now.wallMillis() - seenMillis);
            }
            if (group == null) {
                return now.wallMillis() - sentMillis;
            }
            long byDate = now.wallMillis() - Math.max(sentMillis + delayMillis, known.deliverAtMillis);
            var job = new Waiting(new Message(log.spec().incarnation(), status.epoch(), offset), group.id());
            Long since = reported && byDate < 0
                    ? firstReported.get(job, _ -> now.millis())
                    : firstReported.getIfPresent(job);
            return Math.max(byDate, since == null || !reported ? 0 : now.millis() - since);
        }
    }
}
