// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.retention;

import io.keptlog.domain.ConsumerKey;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.Durability.Visibility;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.LongComputation;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.catalog.TopicEntry.GroupEntry;
import io.keptlog.domain.catalog.TopicEntry.TopicOptions;
import io.keptlog.service.Micros;
import io.keptlog.service.OpenLogs;
import io.keptlog.storage.OffsetStore;
import io.keptlog.storage.OffsetStore.ConsumerOffset;
import io.keptlog.storage.PartitionLog;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.LongUnaryOperator;

/**
 * Counts what retention may delete from a topic under given limits, and deletes nothing. The counts are upper bounds,
 * because retention deletes only whole segments, and also waits for the archive and for open reports. Thread-safe.
 */
public final class RetentionPreview {
    private static final int COUNTING_MAX_MILLIS = 10_000;

    private final OpenLogs openLogs;
    private final OffsetStore offsets;
    private final Holders holders;
    private final InstantSource clock;
    private final SegmentAges ages = new SegmentAges();

    public RetentionPreview(OpenLogs openLogs, OffsetStore offsets, WaitingJobs jobs, InstantSource clock) {
        this.openLogs = openLogs;
        this.offsets = offsets;
        this.holders = new Holders(offsets, jobs);
        this.clock = clock;
    }

    /** @param unprotected sorted by the messages that retention may delete, the most first */
    public record Preview(List<Partition> partitions, List<Unprotected> unprotected) {}

    /**
     * @param endOffset exclusive
     * @param dueEnd the messages before this offset are past the limits. It lies between the other two offsets
     * @param holders those who protect some of these messages, the slowest first
     */
    public record Partition(int id, long firstOffset, long endOffset, long dueEnd, List<Holder> holders) {
        public long messages() {
            return endOffset - firstOffset;
        }

        public long due() {
            return dueEnd - firstOffset;
        }

        public long deletable() {
            return holders.isEmpty() ? due() : Math.max(0, holders.getFirst().offset() - firstOffset);
        }
    }

    /**
     * A consumer or group for which retention does not wait in some partitions, because it has no stored offset there.
     * The counts are those of these partitions.
     */
    public record Unprotected(ConsumerKey consumer, int partitions, long messages, long deletable) {
        private Unprotected without(Partition partition) {
            return new Unprotected(
                    consumer, partitions - 1, messages - partition.messages(), deletable - partition.deletable());
        }
    }

    /**
     * @param limits the topic's options, or those that it would have after a change
     * @throws KeptlogException TRANSIENT_NOT_ACCEPTED if the count takes too long, an error of {@link LongComputation},
     *     or the error of a partition that cannot be counted
     */
    public Preview of(TopicEntry topic, TopicOptions limits) {
        return LongComputation.run(() -> countInSlices(topic, limits));
    }

    private Preview countInSlices(TopicEntry topic, TopicOptions limits) {
        LongComputation.awaitTimeSlice();
        var deadline = Deadline.inMillis(COUNTING_MAX_MILLIS);
        List<PartitionLog> logs = topic.specs().stream()
                .map(spec -> openLogs.require(spec, deadline, ErrorCode.TRANSIENT_NOT_ACCEPTED))
                .toList();
        long now = Micros.now(clock);
        LongUnaryOperator latest = openLogs.latestAppendTimes();
        List<RetentionPlan> plans = RetentionPlan.of(
                limits,
                logs.stream()
                        .map(log -> ages.of(log.spec(), log.segments(), now, latest))
                        .toList());
        var partitions = new ArrayList<Partition>();
        for (int i = 0; i < logs.size(); i++) {
            LongComputation.awaitTimeSlice();
            if (deadline.passed()) {
                throw KeptlogException.retryable(
                        ErrorCode.TRANSIENT_NOT_ACCEPTED, "The partitions could not all be counted in time.", 1);
            }
            PartitionLog log = logs.get(i);
            partitions.add(count(topic, log, Math.max(plans.get(i).dueEnd(), expiredEnd(log, limits, now))));
        }
        return new Preview(partitions, unprotected(topic, logs, partitions));
    }

    /**
     * Returns the offset of the first message that has not expired. A {@link RetentionPlan} leaves out the expired
     * messages that share a segment with newer ones, but the preview counts them, because they go soon too.
     */
    private static long expiredEnd(PartitionLog log, TopicOptions limits, long nowMicros) {
        long expiry = limits.messageExpiryMicros();
        return Long.compareUnsigned(expiry, nowMicros) >= 0 ? 0 : log.offsetAt(nowMicros - expiry, Visibility.TOPIC);
    }

    private Partition count(TopicEntry topic, PartitionLog log, long wantedEnd) {
        PartitionLog.LogStatus status = log.status();
        long dueEnd = Math.clamp(wantedEnd, status.firstOffset(), status.endOffset());
        return new Partition(
                log.spec().ref().partitionId(),
                status.firstOffset(),
                status.endOffset(),
                dueEnd,
                dueEnd == status.firstOffset() ? List.of() : holders.before(dueEnd, topic, log));
    }

    private List<Unprotected> unprotected(TopicEntry topic, List<PartitionLog> logs, List<Partition> partitions) {
        long messages = partitions.stream().mapToLong(Partition::messages).sum();
        long deletable = partitions.stream().mapToLong(Partition::deletable).sum();
        Map<ConsumerKey, Unprotected> readers = new LinkedHashMap<>();
        for (GroupEntry group : topic.groups().values()) {
            if (!group.protectsJobs()) {
                var key = new ConsumerKey(ConsumerKey.Kind.CONSUMER_GROUP, group.id(), group.name());
                readers.put(key, new Unprotected(key, partitions.size(), messages, deletable));
            }
        }
        for (int i = 0; i < logs.size(); i++) {
            LongComputation.awaitTimeSlice();
            Partition partition = partitions.get(i);
            for (ConsumerOffset stored : offsets.list(logs.get(i).spec())) {
                ConsumerKey key = stored.consumer();
                if (key.kind() == ConsumerKey.Kind.CONSUMER) {
                    readers.putIfAbsent(key, new Unprotected(key, partitions.size(), messages, deletable));
                }
                readers.computeIfPresent(key, (_, reader) -> reader.without(partition));
            }
        }
        return readers.values().stream()
                .filter(reader -> reader.partitions() > 0)
                .sorted(Comparator.comparingLong(Unprotected::deletable).reversed())
                .toList();
    }
}
