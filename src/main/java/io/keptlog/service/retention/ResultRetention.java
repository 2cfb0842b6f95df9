// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.retention;

import io.keptlog.domain.Deadline;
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
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Deletes the oldest segments of the result logs that this server owns: when their results have expired, and earlier while
 * the disk is short. Nothing refers to a deleted segment in a way that would need repair; see {@link io.keptlog.storage.results.ResultLog}.
 * Thread-safe.
 */
public final class ResultRetention {
    private static final Logger LOG = LoggerFactory.getLogger(ResultRetention.class);

    /** The active segment is sealed after this part of the expiry, which is how much longer its first result may stay on the disk. */
    private static final int SEGMENTS_PER_EXPIRY = 4;

    /**
     * On a short disk, a log keeps about this much of its newest results for {@link #RECENT_MICROS}. Deleting them would free
     * little, and their senders may still be waiting for them.
     */
    private static final long RECENT_BYTES = 1 << 20;

    private static final long RECENT_MICROS = TimeUnit.HOURS.toMicros(1);
    /**
     * A segment of this size is kept only for {@link #LARGE_RECENT_MICROS}, even if it has the newest results. A full disk
     * takes no newer ones, and workers need the space to finish their jobs.
     */
    private static final long LARGE_BYTES = 4 * RECENT_BYTES;

    private static final long LARGE_RECENT_MICROS = TimeUnit.MINUTES.toMicros(1);

    private static final Duration SEAL_WAIT = Duration.ofSeconds(5);

    private final Catalog catalog;
    private final OpenLogs openLogs;
    private final DeletionGuard guard;
    private final ArchiveService archive;
    private final DiskSpace disk;
    private final InstantSource clock;
    private final SegmentAges ages = new SegmentAges();

    public ResultRetention(
            Catalog catalog,
            OpenLogs openLogs,
            DeletionGuard guard,
            ArchiveService archive,
            DiskSpace disk,
            InstantSource clock) {
        this.catalog = catalog;
        this.openLogs = openLogs;
        this.guard = guard;
        this.archive = archive;
        this.disk = disk;
        this.clock = clock;
    }

    /** One group's result log in one partition. */
    private record Results(PartitionSpec spec, TopicEntry topic, GroupEntry group) {}

    /** A sealed segment that may go because the disk is short. */
    private record Spare(Results results, AgedSegment segment) {}

    /** Deletes the results that have expired. */
    public void expire() {
        all().forEach(results -> ifOwned(results, log -> expire(results, log)));
    }

    private void expire(Results results, PartitionLog log) {
        long expiryMicros =
                TimeUnit.MILLISECONDS.toMicros(results.group.options().resultExpiryMillis());
        List<AgedSegment> segments = segments(log);
        if (!segments.isEmpty()
                && segments.getLast().active()
                && segments.getLast().openMicros() > expiryMicros / SEGMENTS_PER_EXPIRY) {
            log.sealActive(Deadline.in(SEAL_WAIT));
        }
        long end = segments.stream()
                .takeWhile(segment -> segment.ageMicros() > expiryMicros)
                .mapToLong(AgedSegment::endOffset)
                .max()
                .orElse(0);
        if (end > 0) {
            guard.requireRestoreSeen(log.spec());
            long unused = delete(results, log, end);
        }
    }

    /** While the disk is short, deletes the oldest results of all groups, one segment at a time. */
    public void makeRoom() {
        List<Results> all = all();
        if (all.isEmpty() || !disk.isShort()) {
            return;
        }
        var spare = new ArrayList<Spare>();
        all.forEach(results ->
                ifOwned(results, log -> spareSegments(log).forEach(segment -> spare.add(new Spare(results, segment)))));
        spare.sort(Comparator.comparingLong(one -> -one.segment.ageMicros()));
        for (Spare oldest : spare) {
            if (!disk.isShort()) {
                return;
            }
            ifOwned(oldest.results, log -> {
                long bytes = delete(oldest.results, log, oldest.segment.endOffset());
                if (bytes > 0) {
                    LOG.warn(
                            "The disk is short, so the oldest results of a group were deleted before their expiry: partition={} group={} bytes={}",
                            log.spec().ref(),
                            oldest.results.group.id(),
                            bytes);
                }
            });
        }
    }

    /** Returns the sealed segments that may go on a short disk, and seals a large active one so that it can follow. */
    private List<AgedSegment> spareSegments(PartitionLog log) {
        List<AgedSegment> segments = segments(log);
        long newerBytes = segments.stream().mapToLong(AgedSegment::sizeBytes).sum();
        var spare = new ArrayList<AgedSegment>();
        for (AgedSegment segment : segments) {
            newerBytes -= segment.sizeBytes();
            long keptMicros = segment.sizeBytes() < LARGE_BYTES ? RECENT_MICROS : LARGE_RECENT_MICROS;
            if (!segment.active() && (newerBytes >= RECENT_BYTES || segment.ageMicros() > keptMicros)) {
                spare.add(segment);
            }
        }
        // The next segment needs a little space, so sealing waits until nothing older is left to delete.
        if (spare.isEmpty()
                && !segments.isEmpty()
                && segments.getLast().active()
                && segments.getLast().sizeBytes() >= RECENT_BYTES) {
            disk.withReserve(() -> log.sealActive(Deadline.in(SEAL_WAIT)));
        }
        return spare;
    }

    /** Returns the number of deleted bytes. */
    private long delete(Results results, PartitionLog log, long endPosition) {
        guard.requireNoDoubt(log.spec());
        return log
                .deleteSegments(
                        Math.min(endPosition, archive.deletableEnd(log.spec())),
                        Gap.Reason.RETENTION,
                        () -> hasSameExpiry(results))
                .stream()
                .mapToLong(SealedSegment::sizeBytes)
                .sum();
    }

    /** Returns false if somebody has changed the group's {@code result_expiry} since this round began. */
    private boolean hasSameExpiry(Results results) {
        TopicEntry topic = catalog.latest().findTopic(results.topic.streamId(), results.topic.id());
        GroupEntry group = topic == null ? null : topic.groups().get(results.group.id());
        return group != null
                && group.options().resultExpiryMillis()
                        == results.group.options().resultExpiryMillis();
    }

    private List<AgedSegment> segments(PartitionLog log) {
        return ages.of(log.spec(), log.segments(), Micros.now(clock), openLogs.latestAppendTimes());
    }

    private List<Results> all() {
        var all = new ArrayList<Results>();
        for (StreamEntry stream : catalog.state().streams().values()) {
            for (TopicEntry topic : stream.topics().values()) {
                for (TopicEntry.PartitionEntry partition : topic.partitions()) {
                    partition
                            .resultLogs()
                            .forEach(log -> all.add(new Results(
                                    topic.resultSpec(partition, log),
                                    topic,
                                    Objects.requireNonNull(topic.groups().get(log.groupId())))));
                }
            }
        }
        return all;
    }

    /** A log that is damaged or out of reach must not keep the others from being cleaned up. */
    private void ifOwned(Results results, Consumer<PartitionLog> action) {
        try {
            PartitionLog log = openLogs.findNow(results.spec);
            if (log != null && log.isOwnedHere()) {
                action.accept(log);
            }
        } catch (KeptlogException e) {
            LOG.debug("Old results are not deleted now: partition={}: {}", results.spec.ref(), e.reason());
        }
    }
}
