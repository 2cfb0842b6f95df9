// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service;

import com.github.benmanes.caffeine.cache.Cache;
import com.github.benmanes.caffeine.cache.Caffeine;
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
import io.keptlog.domain.catalog.TopicEntry.TopicOptions;
import io.keptlog.domain.message.Slice.Gap;
import io.keptlog.service.CatalogLookup.Missing;
import io.keptlog.storage.Catalog;
import io.keptlog.storage.OffsetStore;
import io.keptlog.storage.OffsetStore.ConsumerOffset;
import io.keptlog.storage.PartitionLog;
import io.keptlog.storage.PartitionLog.SealedSegment;
import io.keptlog.storage.RecoveryReports;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Deletes the oldest sealed segments of a partition: in the background when a topic exceeds {@code message_expiry} or
 * {@code max_topic_size}, and on request. The age of a segment is that of its newest message, by append time. The size limit applies to
 * sealed segments and is divided equally among the partitions.
 *
 * <p>A segment stays as long as a consumer that stores its offset has not read all of it; without stored offsets nothing protects it. The
 * active segment always stays. A crash may bring back segments whose deletion was not recorded yet; the next round deletes them again.
 * Nothing is deleted while limits or offsets may be missing because of damage.
 */
public final class RetentionService implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(RetentionService.class);
    private static final Duration OPEN_WAIT = Duration.ofSeconds(1);
    private static final Duration SYNC_WAIT = Duration.ofSeconds(5);
    private static final Duration CLOSE_WAIT = Duration.ofSeconds(1);
    private static final Duration WARN_EVERY = Duration.ofHours(1);
    private static final int WARNED_TOPICS_MAX = 10_000;

    private final Catalog catalog;
    private final OpenLogs openLogs;
    private final OffsetStore offsets;
    private final RecoveryReports reports;
    private final ServiceObserver observer;
    private final InstantSource clock;
    private final Duration interval;
    private final PeriodicTask task;
    /** The time of the last warning that something holds back retention, by topic (as a reference with partition 0). */
    private final Cache<PartitionRef, Instant> warned =
            Caffeine.newBuilder().maximumSize(WARNED_TOPICS_MAX).build();

    public RetentionService(
            Catalog catalog,
            OpenLogs openLogs,
            OffsetStore offsets,
            RecoveryReports reports,
            ServiceObserver observer,
            InstantSource clock,
            Duration interval) {
        this.catalog = catalog;
        this.openLogs = openLogs;
        this.offsets = offsets;
        this.reports = reports;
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
        for (StreamEntry stream : catalog.state().streams().values()) {
            for (TopicEntry topic : stream.topics().values()) {
                if (topic.options().hasRetention()) {
                    topic.specs().forEach(spec -> tryLimits(topic, spec));
                }
            }
        }
    }

    /** A partition that is damaged or out of reach must not keep the others from being cleaned up. */
    private void tryLimits(TopicEntry topic, PartitionSpec spec) {
        try {
            applyLimits(topic, spec);
        } catch (KeptlogException e) {
            if (mayWarn(spec.ref())) {
                LOG.warn("partition {}: retention is paused. {}", named(spec.ref()), e.reason());
            }
        }
    }

    private void applyLimits(TopicEntry topic, PartitionSpec spec) {
        PartitionLog log = openLogs.findNow(spec);
        if (log == null) {
            return;
        }
        TopicOptions options = topic.options();
        if (options.messageExpiryMicros() != TopicOptions.NEVER) {
            delete(
                    log,
                    expiredEnd(log.sealedSegments(), options.messageExpiryMicros()),
                    Gap.Reason.RETENTION,
                    "message_expiry");
        }
        if (options.maxTopicSizeBytes() != TopicOptions.UNLIMITED) {
            long share = Long.divideUnsigned(
                    options.maxTopicSizeBytes(), topic.partitions().size());
            delete(
                    log,
                    excessEnd(log.sealedSegments(), share),
                    Gap.Reason.RETENTION,
                    "max_topic_size, " + share + " bytes per partition");
        }
    }

    /** End of the oldest segments whose newest message has expired; 0 when there are none. */
    private long expiredEnd(List<SealedSegment> sealed, long expiryMicros) {
        long now = Micros.now(clock);
        long end = 0;
        for (SealedSegment segment : sealed) {
            long age = Math.max(0, now - segment.newestAppendMicros());
            if (Long.compareUnsigned(age, expiryMicros) <= 0) {
                break;
            }
            end = segment.endOffset();
        }
        return end;
    }

    /** End of the oldest segments that must go so that the rest fits the partition's share; 0 when all of them fit. */
    private static long excessEnd(List<SealedSegment> sealed, long shareBytes) {
        long bytes = sealed.stream().mapToLong(SealedSegment::sizeBytes).sum();
        long end = 0;
        for (SealedSegment segment : sealed) {
            if (Long.compareUnsigned(bytes, shareBytes) <= 0) {
                break;
            }
            bytes -= segment.sizeBytes();
            end = segment.endOffset();
        }
        return end;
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
        ConsumerOffset slowest = offsets.list(log.spec()).stream()
                .min(Comparator.comparingLong(ConsumerOffset::offset))
                .orElse(null);
        // A cluster notices lost offsets when they are read, so this comes after that.
        requireNoDoubt(log.spec());
        long end = endOffset;
        if (slowest != null && slowest.offset() + 1 < endOffset) {
            end = slowest.offset() + 1;
            if (reason == Gap.Reason.RETENTION && mayWarn(log.spec().ref())) {
                warn(log.spec().ref(), slowest, endOffset, why);
            }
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

    /** Once an hour for each topic. */
    private boolean mayWarn(PartitionRef partition) {
        var topic = new PartitionRef(partition.streamId(), partition.topicId(), 0);
        Instant now = clock.instant();
        Instant last = warned.getIfPresent(topic);
        if (last != null && now.isBefore(last.plus(WARN_EVERY))) {
            return false;
        }
        warned.put(topic, now);
        return true;
    }

    /** A consumer that never comes back holds its segments forever, so name it. */
    private void warn(PartitionRef partition, ConsumerOffset slowest, long endOffset, String why) {
        LOG.warn(
                "partition {}: retention cannot delete all messages up to offset {} ({}), because {} {} has stored"
                        + " offset {} and still needs the messages after it. If this consumer will not come back, delete"
                        + " its stored offset",
                named(partition),
                endOffset - 1,
                why,
                slowest.consumer().kind().name().toLowerCase(Locale.ROOT),
                slowest.consumer().label(),
                slowest.offset());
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
