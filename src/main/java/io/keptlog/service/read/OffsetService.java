// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.read;

import io.keptlog.domain.ConsumerKey;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.Identifier;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionContext;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.catalog.TopicEntry.GroupEntry;
import io.keptlog.durability.DurabilityStrategy.DurabilityStrategies;
import io.keptlog.service.CatalogLookup;
import io.keptlog.service.CatalogLookup.Missing;
import io.keptlog.service.OpenLogs;
import io.keptlog.storage.Catalog;
import io.keptlog.storage.OffsetStore;
import io.keptlog.storage.PartitionLog;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.OptionalLong;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Consumer offsets: store, get, list and delete. A store or delete that returned has reached the topic's
 * {@code consumer_offset_durability}; this says nothing about the messages below the offset. After OFFSET_WRITE_TIMEOUT and SYNC_FAILED the
 * change may have been stored; after any other error nothing changed.
 */
public final class OffsetService {
    /** Offsets in one list of a topic's consumers: a reply of about 1 MB. */
    private static final int CONSUMERS_LISTED_MAX = 10_000;

    private static final Comparator<OffsetStore.ConsumerOffset> BY_KIND_AND_ID =
            Comparator.<OffsetStore.ConsumerOffset, ConsumerKey.Kind>comparing(
                            c -> c.consumer().kind())
                    .thenComparing(c -> c.consumer().id(), Integer::compareUnsigned);

    private final Catalog catalog;
    private final DurabilityStrategies strategies;
    private final OpenLogs openLogs;
    private final OffsetStore offsets;
    private final Duration writeTimeout;

    public OffsetService(
            Catalog catalog,
            OpenLogs openLogs,
            OffsetStore offsets,
            DurabilityStrategies strategies,
            Duration writeTimeout) {
        this.strategies = strategies;
        this.catalog = catalog;
        this.openLogs = openLogs;
        this.offsets = offsets;
        this.writeTimeout = writeTimeout;
    }

    /**
     * The consumer and partition that a request names.
     *
     * @param consumer id or name of the consumer or consumer group
     * @param partitionId unsigned 32-bit number
     * @param context the incarnation of the partition that the client means; null = the present one
     */
    public record Place(
            Identifier stream,
            Identifier topic,
            ConsumerKey.Kind kind,
            Identifier consumer,
            long partitionId,
            @Nullable PartitionContext context) {
        /** Names a group in this incarnation of a partition. */
        public static Place ofGroup(PartitionSpec partition, int groupId) {
            return new Place(
                    new Identifier.Numeric(partition.ref().streamId()),
                    new Identifier.Numeric(partition.ref().topicId()),
                    ConsumerKey.Kind.CONSUMER_GROUP,
                    new Identifier.Numeric(groupId),
                    partition.ref().partitionId(),
                    PartitionContext.of(partition));
        }
    }

    private record Resolved(TopicEntry topic, PartitionSpec partition, ConsumerKey consumer) {
        @Nullable
        GroupEntry group() {
            return consumer.kind() == ConsumerKey.Kind.CONSUMER_GROUP
                    ? topic.groups().get(consumer.id())
                    : null;
        }
    }

    /** @param offset unsigned 64-bit number, at most that of the newest visible message. A lower one than stored rewinds the consumer */
    public void store(Place place, long offset) {
        store(resolveForChange(place), offset);
    }

    /** Also stores the offset of a queue or of a group that has claimed, which discards all that the group knows of its jobs. */
    public void overwrite(Place place, long offset) {
        store(resolve(place, Missing.SPECIFIC), offset);
    }

    private void store(Resolved at, long offset) {
        Deadline deadline = Deadline.in(writeTimeout);
        long visibleEnd = visibleEnd(openLogs.find(at.partition(), deadline, ErrorCode.TRANSIENT_NOT_ACCEPTED));
        if (offset < 0 || offset >= visibleEnd) {
            throw new KeptlogException(
                    ErrorCode.INVALID_OFFSET,
                    visibleEnd == 0
                            ? "The partition has no messages yet, so no offset can be stored."
                            : "'offset' must be at most " + (visibleEnd - 1)
                                    + ", the offset of the newest message; got " + Long.toUnsignedString(offset) + ".",
                    "offset");
        }
        write(at, movingTo(offset, at, () -> offsets.store(at.partition(), at.consumer(), offset), deadline), deadline);
    }

    public void delete(Place place) {
        Deadline deadline = Deadline.in(writeTimeout);
        Resolved at = resolveForChange(place);
        write(at, movingTo(-1, at, () -> offsets.delete(at.partition(), at.consumer()), deadline), deadline);
    }

    private Resolved resolveForChange(Place place) {
        Resolved at = resolve(place, Missing.SPECIFIC);
        GroupEntry group = at.group();
        if (group != null && !group.takesOffsets()) {
            throw new KeptlogException(
                    ErrorCode.GROUP_TAKES_NO_OFFSET,
                    "The group '" + group.name() + "' hands out jobs, so changing its offset would end or repeat them."
                            + " Nothing was changed. Use 'keptlog tail' to look at the messages, 'keptlog group reset' to"
                            + " repeat jobs, or 'keptlog group skip' to end them.",
                    "consumer_id");
        }
        return at;
    }

    /** A group that commits offsets as it reads on must not keep retention from deleting, so only a move back takes the lock. */
    private LongSupplier movingTo(long offset, Resolved at, LongSupplier change, Deadline deadline) {
        GroupEntry group = at.group();
        boolean back = group != null
                && group.protectsJobs()
                && offset < offsets.get(at.partition(), at.consumer()).orElse(Long.MAX_VALUE);
        return back ? () -> openLogs.rewind(at.partition(), deadline, change::getAsLong) : change;
    }

    private void write(Resolved at, LongSupplier change, Deadline deadline) {
        try {
            // A broker that passes the change on to the owner waits here already.
            long end = change.getAsLong();
            strategies
                    .of(at.topic().options().consumerOffsetDurability())
                    .await(offsets.syncTarget(at.partition()), end, deadline);
        } catch (KeptlogException e) {
            if (e.code() != ErrorCode.PRODUCE_TIMEOUT) {
                throw e;
            }
            throw new KeptlogException(
                    ErrorCode.OFFSET_WRITE_TIMEOUT,
                    "The change was not confirmed in time; it is not known whether it was stored.",
                    null,
                    e.retryAfterSeconds(),
                    e.details(),
                    e);
        }
    }

    /**
     * A stored offset.
     *
     * @param currentOffset offset of the partition's newest visible message, 0 when there is none
     */
    public record StoredOffset(int partitionId, long currentOffset, long storedOffset) {}

    /** Returns the stored offset, if there is one. */
    public OptionalLong find(Place place) {
        Resolved at = resolve(place, Missing.SPECIFIC);
        return offsets.get(at.partition(), at.consumer());
    }

    public StoredOffset get(Place place) {
        Resolved at = resolve(place, Missing.PLAIN);
        OptionalLong stored = offsets.get(at.partition(), at.consumer());
        if (stored.isEmpty()) {
            throw new KeptlogException(
                    ErrorCode.NOT_FOUND, "This consumer has no stored offset in this partition.", "consumer_id");
        }
        PartitionLog log = openLogs.find(at.partition(), Deadline.in(writeTimeout), ErrorCode.PARTITION_READ_TIMEOUT);
        return new StoredOffset(
                at.partition().ref().partitionId(), Math.max(0, visibleEnd(log) - 1), stored.getAsLong());
    }

    private static long visibleEnd(@Nullable PartitionLog log) {
        return log == null ? 0 : log.status().visibleEnd();
    }

    private Resolved resolve(Place place, Missing missing) {
        TopicEntry topic = CatalogLookup.topic(catalog.state(), place.stream(), place.topic(), missing);
        PartitionSpec partition =
                CatalogLookup.meant(catalog, CatalogLookup.partition(topic, place.partitionId()), place.context());
        ConsumerKey consumer = switch (place.kind()) {
            case CONSUMER -> ConsumerKey.consumer(place.consumer());
            case CONSUMER_GROUP ->
                new ConsumerKey(
                        ConsumerKey.Kind.CONSUMER_GROUP,
                        CatalogLookup.group(topic, place.consumer(), Missing.SPECIFIC)
                                .id());
        };
        return new Resolved(topic, partition, consumer);
    }

    /**
     * The progress of one consumer in one partition.
     *
     * @param currentOffset offset of the newest visible message, 0 when there is none
     * @param lag visible messages after the stored offset that were not deleted
     */
    public record Position(ConsumerKey consumer, int partitionId, long storedOffset, long currentOffset, long lag) {}

    /**
     * The progress of a topic's consumers.
     *
     * @param more whether the list is incomplete: there are more than {@link #CONSUMERS_LISTED_MAX}, or the time was over
     */
    public record Positions(List<Position> positions, boolean more) {}

    /** All stored offsets of a topic, sorted by partition, kind and id. */
    public Positions list(Identifier stream, Identifier topic) {
        Deadline deadline = Deadline.in(writeTimeout);
        List<Position> positions = new ArrayList<>();
        boolean more = false;
        TopicEntry entry = CatalogLookup.topic(catalog.state(), stream, topic, Missing.PLAIN);
        for (PartitionSpec spec : entry.specs()) {
            more = deadline.passed() || positions.size() > CONSUMERS_LISTED_MAX;
            if (more) {
                break;
            }
            List<OffsetStore.ConsumerOffset> stored = offsets.list(spec);
            PartitionLog log = stored.isEmpty() ? null : openLogs.findNow(spec);
            PartitionLog.LogStatus status = log == null ? null : log.status();
            long firstOffset = status == null ? 0 : status.firstOffset();
            long visibleEnd = status == null ? 0 : status.visibleEnd();
            stored.stream()
                    .sorted(BY_KIND_AND_ID)
                    .map(c -> new Position(
                            withGroupName(c.consumer(), entry),
                            spec.ref().partitionId(),
                            c.offset(),
                            Math.max(0, visibleEnd - 1),
                            Math.max(0, visibleEnd - Math.max(firstOffset, c.offset() + 1))))
                    .forEach(positions::add);
        }
        return new Positions(
                positions.stream().limit(CONSUMERS_LISTED_MAX).toList(),
                more || positions.size() > CONSUMERS_LISTED_MAX);
    }

    /** The names of groups are in the catalog. */
    private static ConsumerKey withGroupName(ConsumerKey consumer, TopicEntry topic) {
        GroupEntry group = consumer.kind() == ConsumerKey.Kind.CONSUMER_GROUP
                ? topic.groups().get(consumer.id())
                : null;
        return group == null ? consumer : consumer.named(group.name());
    }
}
