// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.retention;

import com.github.benmanes.caffeine.cache.Cache;
import com.github.benmanes.caffeine.cache.Caffeine;
import io.keptlog.claims.GroupStart;
import io.keptlog.domain.ConsumerKey;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.Identifier;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.Offsets;
import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.PeriodicTask;
import io.keptlog.domain.RecoveryReport.KeptReport;
import io.keptlog.domain.ServiceObserver;
import io.keptlog.domain.catalog.StreamEntry;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.catalog.TopicEntry.GroupEntry;
import io.keptlog.domain.message.Slice.Gap;
import io.keptlog.service.CatalogLookup;
import io.keptlog.service.CatalogLookup.Missing;
import io.keptlog.service.Micros;
import io.keptlog.service.OpenLogs;
import io.keptlog.service.archive.ArchiveService;
import io.keptlog.service.retention.SegmentAges.AgedSegment;
import io.keptlog.storage.Catalog;
import io.keptlog.storage.OffsetStore;
import io.keptlog.storage.OffsetStore.ConsumerOffset;
import io.keptlog.storage.PartitionLog;
import io.keptlog.storage.PartitionLog.SealedSegment;
import io.keptlog.storage.PartitionLog.Segments;
import io.keptlog.storage.RecoveryReports;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.function.ToLongFunction;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Deletes the oldest segments of partitions: in the background as the {@link RetentionPlan} of their topic says, and on request. In a cluster,
 * every broker runs the rounds for all topics.
 *
 * <p>A segment stays as long as a consumer that stores its offset has not read all of it; a group that claims counts in every partition. A crash
 * may bring back segments whose deletion was not recorded yet; the next round deletes them again.
 * Retention also waits for the archive, and for the report of a restore to be resolved, unless the disk is nearly full.
 * Nothing is deleted while limits or offsets may be missing because of damage.
 */
public final class RetentionService implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(RetentionService.class);
    private static final Duration OPEN_WAIT = Duration.ofSeconds(1);
    private static final Duration SYNC_WAIT = Duration.ofSeconds(5);
    private static final Duration CLOSE_WAIT = Duration.ofSeconds(1);
    private static final Duration WARN_EVERY = Duration.ofHours(1);
    private static final int WARNINGS_MAX = 10_000;
    private static final Segments NO_SEGMENTS = new Segments(List.of(), null);

    private final Catalog catalog;
    private final OpenLogs openLogs;
    private final OffsetStore offsets;
    private final RecoveryReports reports;
    private final ArchiveService archive;
    private final ToLongFunction<PartitionSpec> oldestNeededCopy;
    private final ServiceObserver observer;
    private final InstantSource clock;
    private final Duration interval;
    private final PeriodicTask task;
    private final SegmentAges ages = new SegmentAges();
    /** By incarnation. */
    private volatile Map<Long, Long> dueEnds = Map.of();
    /** When each warning was last given. */
    private final Cache<Warning, Instant> warned =
            Caffeine.newBuilder().maximumSize(WARNINGS_MAX).build();

    /** About the dates of a partition, or else about what holds back retention in a topic, which partition 0 stands for. */
    private record Warning(PartitionRef partition, boolean aboutDates) {}

    /** @param oldestNeededCopy as {@link RetriedCopies#oldestNeeded} */
    public RetentionService(
            Catalog catalog,
            OpenLogs openLogs,
            OffsetStore offsets,
            RecoveryReports reports,
            ArchiveService archive,
            ToLongFunction<PartitionSpec> oldestNeededCopy,
            ServiceObserver observer,
            InstantSource clock,
            Duration interval) {
        this.catalog = catalog;
        this.openLogs = openLogs;
        this.offsets = offsets;
        this.reports = reports;
        this.archive = archive;
        this.oldestNeededCopy = oldestNeededCopy;
        this.observer = observer;
        this.clock = clock;
        this.interval = interval;
        this.task = new PeriodicTask("retention", interval, this::round);
    }

    public void start() {
        task.start(interval);
    }

    @Override
    public void close() {
        boolean unused = task.end(CLOSE_WAIT);
    }

    public void round() {
        Map<Long, Long> due = new HashMap<>();
        for (StreamEntry stream : catalog.state().streams().values()) {
            for (TopicEntry topic : stream.topics().values()) {
                if (topic.options().hasRetention()) {
                    applyLimits(topic, due);
                }
            }
        }
        dueEnds = due;
    }

    /** A partition that is damaged or out of reach must not keep the others from being cleaned up. */
    private void applyLimits(TopicEntry topic, Map<Long, Long> due) {
        List<PartitionSpec> specs = topic.specs();
        List<RetentionPlan> plans = RetentionPlan.of(topic.options(), segmentsOf(specs));
        for (int i = 0; i < specs.size(); i++) {
            due.put(specs.get(i).incarnation(), plans.get(i).dueEnd());
            try {
                apply(specs.get(i), plans.get(i));
            } catch (KeptlogException e) {
                paused(specs.get(i), e);
            }
        }
    }

    private List<List<AgedSegment>> segmentsOf(List<PartitionSpec> specs) {
        List<Segments> found = specs.stream().map(this::segmentsOf).toList();
        // One time for all, so that the ages can be compared.
        long now = Micros.now(clock);
        List<List<AgedSegment>> aged = new ArrayList<>();
        for (int i = 0; i < specs.size(); i++) {
            warnOfFutureDates(specs.get(i).ref(), SegmentAges.newestAppendMicros(found.get(i)), now);
            aged.add(ages.of(specs.get(i), found.get(i), now));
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

    private void apply(PartitionSpec spec, RetentionPlan plan) {
        PartitionLog log = openLogs.findNow(spec);
        if (log == null) {
            return;
        }
        delete(log, plan.sealedDueEnd(), Gap.Reason.RETENTION, plan.cause());
        // While due segments are held back, sealing more would only add small files in every round.
        if (plan.sealsActive() && log.status().firstOffset() >= plan.sealedDueEnd()) {
            log.sealActive(Deadline.in(SYNC_WAIT));
            if (plan.dueEnd() > plan.sealedDueEnd()) {
                delete(log, plan.dueEnd(), Gap.Reason.RETENTION, plan.cause());
            }
        }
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
        if (wanted > 0) {
            delete(log, sealed.get(wanted - 1).endOffset(), Gap.Reason.DELETION, "on request");
        }
    }

    /**
     * Deletes the sealed segments that end at or before this offset and that no consumer still needs.
     *
     * @param endOffset exclusive
     * @param why for the log
     */
    private void delete(PartitionLog log, long endOffset, Gap.Reason reason, String why) {
        if (endOffset == 0) {
            return;
        }
        // Every consumer that stores offsets has read everything up to the lowest stored one.
        ConsumerOffset slowest = readers(log)
                .min(Comparator.comparingLong(ConsumerOffset::offset))
                .orElse(null);
        // A cluster notices lost offsets when they are read, so this comes after that.
        requireNoDoubt(log.spec());
        long end = endOffset;
        if (slowest != null && slowest.offset() + 1 < endOffset) {
            end = slowest.offset() + 1;
            if (reason == Gap.Reason.RETENTION && mayWarnOfTopic(log.spec().ref())) {
                warn(log.spec().ref(), slowest, endOffset, why);
            }
        }
        if (reason == Gap.Reason.RETENTION) {
            requireRestoreSeen(log.spec());
            end = Math.min(end, archive.deletableEnd(log.spec()));
        }
        if (end > log.status().firstOffset()) {
            end = Math.min(end, oldestNeededCopy.applyAsLong(log.spec()));
        }
        List<SealedSegment> deleted = log.deleteSegments(end, reason);
        if (deleted.isEmpty()) {
            return;
        }
        long bytes = deleted.stream().mapToLong(SealedSegment::sizeBytes).sum();
        observer.segmentsDeleted(reason, deleted.size(), bytes);
        LOG.info(
                "partition {}: deleted {}, {} bytes ({})",
                named(log.spec().ref()),
                Offsets.text(deleted.getFirst().baseOffset(), deleted.getLast().endOffset()),
                bytes,
                why);
    }

    /** The stored offsets. A group that claims also counts where it has none, as if it had read everything before its start. */
    private Stream<ConsumerOffset> readers(PartitionLog log) {
        List<ConsumerOffset> stored = offsets.list(log.spec());
        Set<ConsumerKey> withOffset =
                stored.stream().map(ConsumerOffset::consumer).collect(Collectors.toSet());
        PartitionRef ref = log.spec().ref();
        TopicEntry topic = catalog.state().findTopic(ref.streamId(), ref.topicId());
        if (topic == null) {
            return stored.stream();
        }
        return Stream.concat(
                stored.stream().filter(offset -> !isDeletedGroup(topic, offset.consumer())),
                topic.groups().values().stream()
                        .filter(group -> group.claimed() && !withOffset.contains(keyOf(group)))
                        .map(group -> new ConsumerOffset(
                                keyOf(group), GroupStart.offset(group.options().startMicros(), log) - 1)));
    }

    /** A crash, or a claim that races with the deletion, can leave its offset behind, and no request can name the group any more. */
    private static boolean isDeletedGroup(TopicEntry topic, ConsumerKey consumer) {
        return consumer.kind() == ConsumerKey.Kind.CONSUMER_GROUP
                && Integer.compareUnsigned(consumer.id(), topic.nextGroupId()) < 0
                && !topic.groups().containsKey(consumer.id());
    }

    private static ConsumerKey keyOf(GroupEntry group) {
        return new ConsumerKey(ConsumerKey.Kind.CONSUMER_GROUP, group.id(), group.name());
    }

    /** Who has not read all messages before this offset holds back retention, as of the last round. */
    public long dueEnd(PartitionSpec partition) {
        return dueEnds.getOrDefault(partition.incarnation(), 0L);
    }

    /** Throws if limits or offsets may be missing. */
    private void requireNoDoubt(PartitionSpec spec) {
        if (catalog.damage() != null) {
            throw new KeptlogException(
                    ErrorCode.CATALOG_FENCED, "No messages are deleted while the catalog is damaged.");
        }
        for (KeptReport kept : reports.kept()) {
            if (kept.stopsRetentionOf(spec)) {
                throw new KeptlogException(
                        ErrorCode.OFFSETS_FENCED,
                        "No messages are deleted while recovery report " + kept.id()
                                + " is open. Check the topics' limits and the consumers' offsets, then run: keptlog recovery resolve "
                                + kept.id());
            }
        }
    }

    /** Restored messages may have expired long ago. A server that has restored itself must not fill its disk for them, though. */
    private void requireRestoreSeen(PartitionSpec spec) {
        for (KeptReport kept : reports.kept()) {
            if (kept.openRestoreOf(spec) != null && !archive.isDiskNearlyFull()) {
                throw new KeptlogException(
                        ErrorCode.TRANSIENT_NOT_ACCEPTED,
                        "Restored messages are past the topic's limits. Read them or raise the limits, then run: keptlog recovery resolve "
                                + kept.id());
            }
        }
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

    /** A consumer that never comes back holds its segments forever, so name it. */
    private void warn(PartitionRef partition, ConsumerOffset slowest, long endOffset, String why) {
        LOG.warn(
                "partition {}: retention cannot delete all messages up to offset {} ({}), because {} {} has stored"
                        + " offset {} and still needs the messages after it. If this consumer will not come back, delete"
                        + " {}",
                named(partition),
                endOffset - 1,
                why,
                slowest.consumer().kind().name().toLowerCase(Locale.ROOT),
                slowest.consumer().label(),
                slowest.offset(),
                slowest.consumer().kind() == ConsumerKey.Kind.CONSUMER_GROUP ? "the group" : "its stored offset");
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
