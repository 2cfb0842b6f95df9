// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.retention;

import com.github.benmanes.caffeine.cache.Cache;
import com.github.benmanes.caffeine.cache.Caffeine;
import io.keptlog.domain.ConsumerKey;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.Identifier;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.Offsets;
import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.PeriodicTask;
import io.keptlog.domain.ServiceObserver;
import io.keptlog.domain.catalog.StreamEntry;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.catalog.TopicEntry.TopicOptions;
import io.keptlog.domain.message.Slice.Gap;
import io.keptlog.service.CatalogLookup;
import io.keptlog.service.CatalogLookup.Missing;
import io.keptlog.service.Micros;
import io.keptlog.service.OpenLogs;
import io.keptlog.service.archive.ArchiveService;
import io.keptlog.service.retention.SegmentAges.AgedSegment;
import io.keptlog.service.retention.WaitingJobs.Cleared;
import io.keptlog.storage.Catalog;
import io.keptlog.storage.OffsetStore;
import io.keptlog.storage.PartitionLog;
import io.keptlog.storage.PartitionLog.SealedSegment;
import io.keptlog.storage.PartitionLog.Segments;
import io.keptlog.storage.RecoveryReports;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import java.util.function.LongUnaryOperator;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Deletes the oldest segments of partitions: in the background as the {@link RetentionPlan} of their topic says, and on request. In a cluster,
 * every broker runs the rounds for all topics, so that it knows their {@link Holder}s, and deletes in the partitions that it owns.
 *
 * <p>A segment stays as long as a consumer that stores its offset has not read all of it, or a group has a backlog in it. The jobs that wait for something
 * else are {@link WaitingJobs carried} out of it first. A crash may bring back segments whose deletion was not recorded yet; the next round deletes them again.
 * Retention also waits for the archive, and for what {@link DeletionGuard} names.
 */
public final class RetentionService implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(RetentionService.class);
    private static final Duration OPEN_WAIT = Duration.ofSeconds(1);
    private static final Duration SYNC_WAIT = Duration.ofSeconds(5);
    private static final Duration CLOSE_WAIT = Duration.ofSeconds(1);
    private static final Duration WARN_EVERY = Duration.ofHours(1);
    private static final int WARNINGS_MAX = 10_000;
    private static final Segments NO_SEGMENTS = new Segments(List.of(), null);
    private static final Duration WATCH_EVERY = Duration.ofMillis(100);
    /** A topic with an excess may be refused writes, which must end soon after its holder has gone on. */
    private static final Duration EXCESS_PAUSE = Duration.ofSeconds(2);

    /** After a pass that has deleted nothing, as while the archive is away. */
    private static final Duration STALLED_PAUSE = Duration.ofMillis(300);

    private static final Duration REQUEST_MAX = Duration.ofSeconds(60);
    /** A topic does not wait for the next round once it has grown by one part in so many of its limit. */
    private static final int GROWTH_PARTS = 8;

    /** Fewer carried jobs are never the reason for a short disk. */
    private static final long CARRIED_EXCESS_MIN_BYTES = 1 << 20;

    private final Catalog catalog;
    private final OpenLogs openLogs;
    private final OffsetStore offsets;
    private final DeletionGuard guard;
    private final ArchiveService archive;
    private final WaitingJobs jobs;
    private final Holders holders;
    private final DiskSpace disk;
    private final ServiceObserver observer;
    private final InstantSource clock;
    private final Duration interval;
    private final PeriodicTask rounds;
    private final PeriodicTask watch = new PeriodicTask("retention-watch", WATCH_EVERY, this::watch);
    private final SegmentAges ages = new SegmentAges();
    private final JobGrace grace = new JobGrace();
    private final Map<TopicKey, Outcome> outcomes = new ConcurrentHashMap<>();
    /** Held for one topic at a time. */
    private final ReentrantLock applying = new ReentrantLock(true);
    /** When each warning was last given. */
    private final Cache<Warning, Instant> warned =
            Caffeine.newBuilder().maximumSize(WARNINGS_MAX).build();

    /** About the dates of a partition, or else about what holds back retention in a topic, which partition 0 stands for. */
    private record Warning(PartitionRef partition, boolean aboutDates) {}

    private record TopicKey(int streamId, int topicId) {}

    /** Why a topic is the first to be refused when the disk is short. */
    enum Excess {
        SIZE("is above its max_topic_size"),
        AGE("is held past its retention period"),
        SHARE("takes more than half of the disk");

        final String text;

        Excess(String text) {
            this.text = text;
        }
    }

    record Hold(Holder holder, Excess excess) {}

    /** What the last look at a topic has found. It does not change once other threads can see it. */
    private static final class Outcome {
        /** By the incarnation of the partition, like the next one. */
        final Map<Long, Long> dueEnds = new HashMap<>();

        final Map<Long, List<Holder>> holders = new HashMap<>();
        /** The one that holds most. */
        @Nullable
        Holder main;

        long heldMessages;
        /** The effect of the main holder; null if there is none. */
        @Nullable
        Excess excess;

        long purgedAtMicros;
        long ownedBytes;
        final Deadline stale = Deadline.in(EXCESS_PAUSE);
        /** Null if the next round is soon enough. */
        @Nullable
        Deadline again;
    }

    public RetentionService(
            Catalog catalog,
            OpenLogs openLogs,
            OffsetStore offsets,
            RecoveryReports reports,
            ArchiveService archive,
            WaitingJobs jobs,
            DiskSpace disk,
            ServiceObserver observer,
            InstantSource clock,
            Duration interval) {
        this.catalog = catalog;
        this.openLogs = openLogs;
        this.offsets = offsets;
        this.guard = new DeletionGuard(catalog, openLogs, reports, archive);
        this.archive = archive;
        this.jobs = jobs;
        this.disk = disk;
        this.holders = new Holders(offsets, jobs);
        this.observer = observer;
        this.clock = clock;
        this.interval = interval;
        this.rounds = new PeriodicTask("retention", interval, this::round);
    }

    public void start() {
        rounds.start(interval);
        watch.start(WATCH_EVERY);
    }

    @Override
    public void close() {
        boolean _ = watch.end(CLOSE_WAIT);
        var _ = rounds.end(CLOSE_WAIT);
    }

    public void round() {
        topicsWithRetention().toList().forEach(this::applyLimits);
        forgetTopicsWithoutLimits();
    }

    private void forgetTopicsWithoutLimits() {
        outcomes.keySet().removeIf(key -> {
            TopicEntry topic = catalog.state().findTopic(key.streamId, key.topicId);
            return topic == null || !topic.options().hasRetention();
        });
    }

    private Stream<TopicEntry> topicsWithRetention() {
        return catalog.state().streams().values().stream()
                .flatMap(stream -> stream.topics().values().stream())
                .filter(topic -> topic.options().hasRetention());
    }

    /** Between the rounds, sees to the topics that grow fast, that are above their size limit or hold a short disk, or whose last pass was too short. */
    public void watch() {
        forgetTopicsWithoutLimits();
        List<TopicEntry> topics = topicsWithRetention().toList();
        boolean isShort = !topics.isEmpty() && disk.isShort();
        long diskBytes = isShort ? disk.sizeBytes() : Long.MAX_VALUE;
        for (TopicEntry topic : topics) {
            Outcome last = outcomes.get(new TopicKey(topic.streamId(), topic.id()));
            if ((last != null && last.again != null && last.again.passed())
                    || hasGrown(topic, last)
                    || (isShort && mayHoldTheDisk(topic, last, diskBytes))) {
                applyLimits(topic);
            }
        }
    }

    private boolean mayHoldTheDisk(TopicEntry topic, @Nullable Outcome last, long diskBytes) {
        if (PurgedMessages.purgedAtMicros(topic) != (last == null ? 0 : last.purgedAtMicros)) {
            return true;
        }
        return (last == null || last.stale.passed())
                && ((last != null && last.excess != null)
                        || (diskBytes < Long.MAX_VALUE && ownedBytes(topic) > diskBytes / 2));
    }

    private boolean hasGrown(TopicEntry topic, @Nullable Outcome last) {
        long limit = topic.options().maxTopicSizeBytes();
        return limit != TopicOptions.UNLIMITED
                && ownedBytes(topic) - (last == null ? 0 : last.ownedBytes) > Long.divideUnsigned(limit, GROWTH_PARTS);
    }

    private long ownedBytes(TopicEntry topic) {
        long bytes = 0;
        for (PartitionSpec spec : topic.specs()) {
            try {
                PartitionLog log = openLogs.findNow(spec);
                bytes += log != null && log.isOwnedHere() ? log.status().sizeBytes() : 0;
            } catch (KeptlogException e) {
                LOG.trace("A partition's size is unknown: partition={}: {}", spec.ref(), e.reason());
            }
        }
        return bytes;
    }

    /** A partition that is damaged or out of reach must not keep the others from being cleaned up. */
    private void applyLimits(TopicEntry listed) {
        applying.lock();
        try {
            // Its limits may have been raised while other topics had their turn.
            TopicEntry topic = catalog.state().findTopic(listed.streamId(), listed.id());
            if (topic == null) {
                return;
            }
            var outcome = new Outcome();
            List<PartitionSpec> specs = topic.specs();
            long grownTo = ownedBytes(topic);
            boolean isShort = disk.isShort();
            outcome.purgedAtMicros = isShort ? PurgedMessages.purgedAtMicros(topic) : 0;
            if (outcome.purgedAtMicros > 0) {
                forEachOwned(topic, log -> deletePurged(topic, log, outcome));
            }
            List<RetentionPlan> plans = RetentionPlan.of(topic.options(), segmentsOf(specs));
            for (int i = 0; i < specs.size(); i++) {
                outcome.dueEnds.put(specs.get(i).incarnation(), plans.get(i).dueEnd());
                try {
                    apply(topic, specs.get(i), plans.get(i), outcome);
                } catch (KeptlogException e) {
                    paused(specs.get(i), e);
                }
            }
            // The sum is negative so far: what was deleted. What was appended meanwhile counts as growth.
            outcome.ownedBytes += grownTo;
            weighCarried(
                    Objects.requireNonNullElse(catalog.state().findTopic(topic.streamId(), topic.id()), topic),
                    outcome);
            if (isShort && outcome.excess == null && outcome.ownedBytes > disk.sizeBytes() / 2) {
                forEachOwned(topic, log -> weighBacklog(log, outcome));
            }
            if (outcome.excess == Excess.SIZE && outcome.again == null) {
                outcome.again = Deadline.in(EXCESS_PAUSE);
            }
            outcomes.put(new TopicKey(topic.streamId(), topic.id()), outcome);
        } finally {
            applying.unlock();
        }
    }

    private void forEachOwned(TopicEntry topic, Consumer<PartitionLog> action) {
        for (PartitionSpec spec : topic.specs()) {
            try {
                PartitionLog log = openLogs.findNow(spec);
                if (log != null && log.isOwnedHere()) {
                    action.accept(log);
                }
            } catch (KeptlogException e) {
                paused(spec, e);
            }
        }
    }

    private DeletionPermit permit(TopicEntry topic, PartitionLog log) {
        return new DeletionPermit(catalog, offsets, log, openLogs.rewindLock(log.spec()), topic);
    }

    private void deletePurged(TopicEntry topic, PartitionLog log, Outcome outcome) {
        DeletionPermit permit = permit(topic, log);
        long end = PurgedMessages.deletableEnd(
                log, outcome.purgedAtMicros, holdersBefore(log.status().endOffset(), log));
        expire(log, permit, end, "PurgeQueue", outcome);
        if (end > Math.max(log.status().firstOffset(), lastSegmentEnd(log, end))) {
            sealToDelete(log, outcome);
            expire(log, permit, end, "PurgeQueue", outcome);
            // Later messages may have got into the segment before it was sealed.
            outcome.again = Deadline.in(STALLED_PAUSE);
        }
    }

    /** The next segment needs a little space before this one can go. */
    private void sealToDelete(PartitionLog log, Outcome outcome) {
        try {
            log.sealActive(Deadline.in(SYNC_WAIT));
        } catch (KeptlogException e) {
            if (e.code() == ErrorCode.NO_SPACE) {
                disk.releaseReserve();
                outcome.again = Deadline.in(STALLED_PAUSE);
            }
            throw e;
        }
    }

    /** A queue that nobody reads can fill the disk long before its messages expire. */
    private void weighBacklog(PartitionLog log, Outcome outcome) {
        PartitionLog.LogStatus status = log.status();
        List<Holder> found = holdersBefore(status.firstOffset() + status.messages() / 2, log);
        if (!found.isEmpty() && status.messages() > outcome.heldMessages) {
            outcome.heldMessages = status.messages();
            outcome.main = found.getFirst();
            outcome.excess = Excess.SHARE;
        }
    }

    /** Carried jobs come in addition to the limit. They count as an excess when they take half as much again or, without a limit, more than the log. */
    private void weighCarried(TopicEntry topic, Outcome outcome) {
        if (outcome.excess != null || topic.carrySpecs().isEmpty()) {
            return;
        }
        long limit = topic.options().maxTopicSizeBytes();
        boolean limited = limit != TopicOptions.UNLIMITED;
        try {
            long carried = jobs.carriedBytes(topic);
            boolean excessive = limited
                    ? carried > Long.divideUnsigned(limit, 2)
                    : carried > CARRIED_EXCESS_MIN_BYTES && disk.isShort() && carried > bytesInPlace(topic);
            Holder oldest = excessive ? jobs.oldestCarried(topic) : null;
            if (oldest != null) {
                outcome.main = oldest;
                outcome.excess = limited ? Excess.SIZE : Excess.AGE;
            }
        } catch (KeptlogException e) {
            paused(topic.specs().getFirst(), e);
        }
    }

    private long bytesInPlace(TopicEntry topic) {
        return topic.specs().stream()
                .map(openLogs::statusNow)
                .filter(Objects::nonNull)
                .mapToLong(PartitionLog.LogStatus::sizeBytes)
                .sum();
    }

    private List<List<AgedSegment>> segmentsOf(List<PartitionSpec> specs) {
        List<Segments> found = specs.stream().map(this::segmentsOf).toList();
        // One time for all, so that the ages can be compared.
        long now = Micros.now(clock);
        LongUnaryOperator latest = openLogs.latestAppendTimes();
        List<List<AgedSegment>> aged = new ArrayList<>();
        for (int i = 0; i < specs.size(); i++) {
            warnOfFutureDates(specs.get(i).ref(), SegmentAges.newestAppendMicros(found.get(i)), now);
            aged.add(ages.of(specs.get(i), found.get(i), now, latest));
        }
        return aged;
    }

    private Segments segmentsOf(PartitionSpec spec) {
        try {
            PartitionLog log = openLogs.findNow(spec);
            return log == null ? NO_SEGMENTS : log.segments();
        } catch (KeptlogException e) {
            paused(spec, e);
            return NO_SEGMENTS;
        }
    }

    private void apply(TopicEntry topic, PartitionSpec spec, RetentionPlan plan, Outcome outcome) {
        PartitionLog log = openLogs.findNow(spec);
        if (log == null) {
            return;
        }
        DeletionPermit permit = log.isOwnedHere() && plan.dueEnd() > 0 ? permit(topic, log) : null;
        long freeEnd = noteHolders(log, plan, outcome);
        if (permit == null) {
            if (plan.sealsActive() && log.isOwnedHere()) {
                log.sealActive(Deadline.in(SYNC_WAIT));
            }
            return;
        }
        freeEnd = Math.min(freeEnd, endOfGrace(topic, spec, plan, outcome));
        expire(log, permit, Math.min(freeEnd, plan.sealedDueEnd()), plan.cause(), outcome);
        boolean held = log.status().firstOffset() < plan.sealedDueEnd();
        if (!held && freeEnd == plan.dueEnd() && plan.dueEnd() > plan.sealedDueEnd()) {
            sealToDelete(log, outcome);
            expire(log, permit, freeEnd, plan.cause(), outcome);
        } else if (held ? plan.sealsActiveWhileHeld() : plan.sealsActive()) {
            log.sealActive(Deadline.in(SYNC_WAIT));
        }
    }

    /** Returns the offset before which no job of a former backlog must stay known. A lack of space comes first. */
    private long endOfGrace(TopicEntry topic, PartitionSpec spec, RetentionPlan plan, Outcome outcome) {
        long backlogStart = outcome.holders.getOrDefault(spec.incarnation(), List.of()).stream()
                .filter(holder -> holder.kind() == Holder.Kind.BACKLOG)
                .mapToLong(Holder::offset)
                .min()
                .orElse(plan.dueEnd());
        long end =
                grace.deletableEnd(spec.incarnation(), topic.options(), backlogStart, plan.dueEnd(), Micros.now(clock));
        return end < plan.dueEnd() && (plan.isAboveSizeLimit() || disk.isShort()) ? plan.dueEnd() : end;
    }

    /** @return the due messages before this offset are held by nobody */
    private long noteHolders(PartitionLog log, RetentionPlan plan, Outcome outcome) {
        List<Holder> found = holdersBefore(plan.dueEnd(), log);
        if (found.isEmpty()) {
            return plan.dueEnd();
        }
        Holder slowest = found.getFirst();
        outcome.holders.put(log.spec().incarnation(), found);
        outcome.excess = plan.isAboveSizeLimit() ? Excess.SIZE : Excess.AGE;
        if (plan.dueEnd() - slowest.offset() > outcome.heldMessages) {
            outcome.heldMessages = plan.dueEnd() - slowest.offset();
            outcome.main = slowest;
        }
        guard.requireNoDoubt(log.spec());
        if (mayWarnOfTopic(log.spec().ref())) {
            LOG.warn(
                    "partition {}: retention cannot delete all messages up to offset {} ({}). {}",
                    named(log.spec().ref()),
                    plan.dueEnd() - 1,
                    plan.cause(),
                    slowest.text());
        }
        return slowest.offset();
    }

    private List<Holder> holdersBefore(long endOffset, PartitionLog log) {
        PartitionRef ref = log.spec().ref();
        TopicEntry topic = catalog.state().findTopic(ref.streamId(), ref.topicId());
        return topic == null || endOffset == 0 ? List.of() : holders.before(endOffset, topic, log);
    }

    private void expire(PartitionLog log, DeletionPermit permit, long endOffset, String cause, Outcome outcome) {
        if (endOffset == 0) {
            return;
        }
        guard.requireNoDoubt(log.spec());
        guard.requireRestoreSeen(log.spec());
        long end = lastSegmentEnd(log, Math.min(endOffset, archive.deletableEnd(log.spec())));
        if (end > 0) {
            Cleared cleared = jobs.carry(log, end, true);
            long bytes = delete(log, permit, cleared, Gap.Reason.RETENTION, cause);
            outcome.ownedBytes -= bytes;
            if (cleared.moreSoon() || !permit.isValid()) {
                outcome.again = Deadline.in(bytes > 0 ? Duration.ZERO : STALLED_PAUSE);
            }
        }
    }

    /** The end of the last sealed segment that ends at or before the offset; 0 if there is none. */
    private static long lastSegmentEnd(PartitionLog log, long offset) {
        return log.sealedSegments().stream()
                .mapToLong(SealedSegment::endOffset)
                .filter(end -> end <= offset)
                .max()
                .orElse(0);
    }

    private void paused(PartitionSpec spec, KeptlogException cause) {
        if (mayWarnOfTopic(spec.ref())) {
            LOG.warn("partition {}: retention is paused. {}", named(spec.ref()), cause.reason());
        }
    }

    private void warnOfFutureDates(PartitionRef partition, long newestMicros, long nowMicros) {
        if (SegmentAges.isFuture(newestMicros, nowMicros) && mayWarn(new Warning(partition, true))) {
            LOG.warn(
                    "partition {}: its newest messages are dated {}, which is in the future. The clock is behind, or was ahead when a message"
                            + " was sent. New messages get this date until the clock reaches it; retention counts their age from the time"
                            + " when their segment is sealed",
                    named(partition),
                    Instant.EPOCH.plus(newestMicros, ChronoUnit.MICROS));
        }
    }

    /**
     * Deletes up to {@code count} of a partition's oldest sealed segments; fewer if there are fewer or consumers still need them.
     *
     * @throws KeptlogException STREAM_ID_NOT_FOUND, TOPIC_ID_NOT_FOUND, PARTITION_NOT_FOUND, TRANSIENT_NOT_ACCEPTED, SYNC_FAILED,
     *     PRODUCE_TIMEOUT, CATALOG_FENCED, OFFSETS_FENCED: nothing was deleted
     */
    public void deleteOldest(Identifier stream, Identifier topic, long partitionId, long count) {
        PartitionSpec spec = CatalogLookup.partition(catalog.state(), stream, topic, partitionId, Missing.SPECIFIC);
        PartitionLog log = openLogs.require(spec, Deadline.in(OPEN_WAIT), ErrorCode.TRANSIENT_NOT_ACCEPTED);
        // Only synced segments can be deleted. The caller means all that are sealed by now, so sync them first.
        long end = log.status().endOffset();
        if (log.syncTarget().persistedEnd() < end) {
            log.syncTarget().awaitPersisted(end, Deadline.in(SYNC_WAIT));
        }
        List<SealedSegment> sealed = log.sealedSegments();
        int wanted = (int) Math.min(count, sealed.size());
        if (wanted == 0) {
            return;
        }
        long wantedEnd = sealed.get(wanted - 1).endOffset();
        DeletionPermit permit = permit(CatalogLookup.topic(catalog.state(), stream, topic, Missing.SPECIFIC), log);
        List<Holder> found = holdersBefore(wantedEnd, log);
        guard.requireNoDoubt(spec);
        long freeEnd = lastSegmentEnd(
                log, found.isEmpty() ? wantedEnd : found.getFirst().offset());
        var enough = Deadline.in(REQUEST_MAX);
        for (boolean more = freeEnd > 0; more; ) {
            if (enough.passed()) {
                throw KeptlogException.retryable(
                        ErrorCode.TRANSIENT_NOT_ACCEPTED,
                        "The segments are still being searched for waiting jobs, and only some were deleted.",
                        1);
            }
            Cleared cleared = jobs.carry(log, freeEnd, false);
            long _ = delete(log, permit, cleared, Gap.Reason.DELETION, "on request");
            more = cleared.moreSoon() && permit.isValid();
        }
    }

    /**
     * Deletes what is cleared, and then throws if that was less than all because of a failure.
     *
     * @param permit from before the groups were asked
     * @param why for the log
     * @return the bytes that were deleted
     */
    private long delete(PartitionLog log, DeletionPermit permit, Cleared cleared, Gap.Reason reason, String why) {
        // A cluster notices lost claims when the groups are asked.
        guard.requireNoDoubt(log.spec());
        List<SealedSegment> deleted = permit.delete(cleared.endOffset(), reason);
        long bytes = deleted.stream().mapToLong(SealedSegment::sizeBytes).sum();
        if (!deleted.isEmpty()) {
            observer.segmentsDeleted(reason, deleted.size(), bytes);
            LOG.info(
                    "partition {}: deleted {}, {} bytes ({})",
                    named(log.spec().ref()),
                    Offsets.text(
                            deleted.getFirst().baseOffset(), deleted.getLast().endOffset()),
                    bytes,
                    why);
        }
        if (cleared.failure() != null) {
            throw cleared.failure();
        }
        return bytes;
    }

    /**
     * What this consumer or group holds in the partition, as of the last round; null if nothing.
     *
     * @param nextOffset its oldest unfinished message there now
     */
    public @Nullable Holder heldBy(PartitionSpec partition, ConsumerKey consumer, long nextOffset) {
        Outcome outcome = outcomes.get(
                new TopicKey(partition.ref().streamId(), partition.ref().topicId()));
        if (outcome == null) {
            return null;
        }
        Holder main = outcome.main;
        if (main != null
                && main.kind() == Holder.Kind.CARRIED
                && main.partitionId() == partition.ref().partitionId()
                && consumer.equals(main.consumer())) {
            return main;
        }
        return nextOffset >= outcome.dueEnds.getOrDefault(partition.incarnation(), 0L)
                ? null
                : outcome.holders.getOrDefault(partition.incarnation(), List.of()).stream()
                        .filter(holder -> consumer.equals(holder.consumer()))
                        .findFirst()
                        .orElse(null);
    }

    /** Who holds most in the topic, as of the last round; null if nobody holds anything. */
    @Nullable
    Hold mainHold(int streamId, int topicId) {
        Outcome outcome = outcomes.get(new TopicKey(streamId, topicId));
        return outcome == null || outcome.main == null || outcome.excess == null
                ? null
                : new Hold(outcome.main, outcome.excess);
    }

    private boolean mayWarnOfTopic(PartitionRef partition) {
        return mayWarn(new Warning(new PartitionRef(partition.streamId(), partition.topicId(), 0), false));
    }

    /** Once an hour, and again when the clock was set back. */
    private boolean mayWarn(Warning warning) {
        Instant now = clock.instant();
        Instant last = warned.getIfPresent(warning);
        if (last != null && !now.isBefore(last) && now.isBefore(last.plus(WARN_EVERY))) {
            return false;
        }
        warned.put(warning, now);
        return true;
    }

    /** For example {@code 0/1/2 (shop/orders)}. */
    private String named(PartitionRef partition) {
        StreamEntry stream = catalog.state().streams().get(partition.streamId());
        TopicEntry topic = stream == null ? null : stream.topics().get(partition.topicId());
        return stream == null || topic == null
                ? partition.toString()
                : partition + " (" + stream.name() + "/" + topic.name() + ")";
    }
}
