// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.retention;

import com.google.common.collect.Streams;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.catalog.StreamEntry;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.catalog.TopicEntry.GroupEntry;
import io.keptlog.domain.message.Slice.Gap;
import io.keptlog.service.Micros;
import io.keptlog.service.OpenLogs;
import io.keptlog.service.archive.ArchiveService;
import io.keptlog.service.retention.SegmentAges.AgedSegment;
import io.keptlog.storage.Catalog;
import io.keptlog.storage.PartitionLog;
import io.keptlog.storage.PartitionLog.SealedSegment;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Finds the result logs of all groups, and deletes their oldest segments. Nothing refers to a deleted segment in a way
 * that would need repair; see {@link io.keptlog.storage.results.ResultLog}. Thread-safe.
 */
public final class ResultLogs {
    private static final Logger LOG = LoggerFactory.getLogger(ResultLogs.class);

    private final Catalog catalog;
    private final OpenLogs openLogs;
    private final ArchiveService archive;
    private final InstantSource clock;
    private final SegmentAges ages = new SegmentAges();

    public ResultLogs(Catalog catalog, OpenLogs openLogs, ArchiveService archive, InstantSource clock) {
        this.catalog = catalog;
        this.openLogs = openLogs;
        this.archive = archive;
        this.clock = clock;
    }

    /**
     * One group's result log in one partition.
     *
     * @param partition the partition that has the jobs
     */
    record Results(PartitionSpec spec, PartitionSpec partition, GroupEntry group) {
        long expiryMicros() {
            return TimeUnit.MILLISECONDS.toMicros(group.options().resultExpiryMillis());
        }
    }

    List<Results> all() {
        var all = new ArrayList<Results>();
        for (StreamEntry stream : catalog.state().streams().values()) {
            for (TopicEntry topic : stream.topics().values()) {
                for (TopicEntry.PartitionEntry partition : topic.partitions()) {
                    partition
                            .resultLogs()
                            .forEach(log -> all.add(new Results(
                                    topic.resultSpec(partition, log),
                                    topic.spec(partition),
                                    Objects.requireNonNull(topic.groups().get(log.groupId())))));
                }
            }
        }
        return all;
    }

    /** Returns those of the logs whose topics exceed {@code max_topic_size}, with their results and carried messages. */
    Set<Results> inTopicsAboveTheirLimit(List<Results> all) {
        Map<List<Integer>, List<Results>> byTopic = all.stream()
                .collect(Collectors.groupingBy(results -> List.of(
                        results.spec.ref().streamId(), results.spec.ref().topicId())));
        Set<Results> above = new HashSet<>();
        byTopic.forEach((ids, logs) -> {
            TopicEntry topic = catalog.state().findTopic(ids.getFirst(), ids.getLast());
            if (topic != null
                    && topic.options().maxTopicSizeBytes() != TopicEntry.TopicOptions.UNLIMITED
                    && Long.compareUnsigned(bytes(topic, logs), topic.options().maxTopicSizeBytes()) > 0) {
                above.addAll(logs);
            }
        });
        return above;
    }

    private long bytes(TopicEntry topic, List<Results> logs) {
        return Streams.concat(
                        topic.specs().stream(),
                        topic.carrySpecs().stream(),
                        logs.stream().map(Results::spec))
                .flatMap(spec -> Stream.ofNullable(openLogs.statusNow(spec)))
                .mapToLong(PartitionLog.LogStatus::sizeBytes)
                .sum();
    }

    /** A log that is damaged or out of reach must not keep the others from being cleaned up. */
    void ifOpen(Results results, Consumer<PartitionLog> action) {
        try {
            PartitionLog log = openLogs.findNow(results.spec);
            if (log != null) {
                action.accept(log);
            }
        } catch (KeptlogException e) {
            LOG.debug("Old results are not deleted now: partition={}: {}", results.spec.ref(), e.reason());
        }
    }

    void ifOwned(Results results, Consumer<PartitionLog> action) {
        ifOpen(results, log -> {
            if (log.isOwnedHere()) {
                action.accept(log);
            }
        });
    }

    List<AgedSegment> segments(PartitionLog log) {
        return ages.of(log.spec(), log.segments(), Micros.now(clock), openLogs.latestAppendTimes());
    }

    /** Returns the position before which the archive needs no segment of the log. */
    long deletableEnd(PartitionLog log) {
        return archive.deletableEnd(log.spec());
    }

    /** Returns the number of deleted bytes. */
    long delete(Results results, PartitionLog log, long endPosition) {
        return log
                .deleteSegments(
                        Math.min(endPosition, deletableEnd(log)), Gap.Reason.RETENTION, () -> hasSameExpiry(results))
                .stream()
                .mapToLong(SealedSegment::sizeBytes)
                .sum();
    }

    /** Returns false if somebody has changed the group's {@code result_expiry} since this round began. */
    private boolean hasSameExpiry(Results results) {
        TopicEntry topic = catalog.latest()
                .findTopic(results.spec.ref().streamId(), results.spec.ref().topicId());
        GroupEntry group = topic == null ? null : topic.groups().get(results.group.id());
        return group != null
                && group.options().resultExpiryMillis()
                        == results.group.options().resultExpiryMillis();
    }
}
