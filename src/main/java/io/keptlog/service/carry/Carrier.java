// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.carry;

import com.github.benmanes.caffeine.cache.Cache;
import com.github.benmanes.caffeine.cache.Caffeine;
import com.google.common.primitives.Longs;
import io.keptlog.claims.steps.GroupStart;
import io.keptlog.domain.ConsumerKey;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.catalog.CatalogChange;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.catalog.TopicEntry.GroupEntry;
import io.keptlog.domain.claims.StartOffset;
import io.keptlog.domain.claims.Unfinished;
import io.keptlog.domain.message.BufferPool;
import io.keptlog.service.OpenLogs;
import io.keptlog.service.archive.ArchiveService;
import io.keptlog.service.catalog.PartitionCreator;
import io.keptlog.service.retention.Holder;
import io.keptlog.service.retention.WaitingJobs;
import io.keptlog.storage.Catalog;
import io.keptlog.storage.PartitionLog;
import io.keptlog.storage.PartitionLog.LogStatus;
import io.keptlog.storage.PartitionLog.SealedSegment;
import io.keptlog.storage.carry.CarryLog;
import io.keptlog.storage.carry.CarryWriter;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Copies the messages that must outlive their segments into the partition's carry log. It changes nothing else, and answers only when the copies are durable.
 * So after a crash, the next call at most copies them again. Thread-safe.
 */
public final class Carrier implements WaitingJobs {
    /** One call reads no longer, so that other topics get their turn, and segments go before the next ones are copied. */
    private static final int READING_MAX_MILLIS = 2_000;

    /** Their directories are in memory at once. */
    private static final int CHECKED_BATCHES = 64;

    /** On a full disk, results are given up for retention only if the segments that are due have at least this size. */
    private static final long WORTH_RESULTS_BYTES = 1 << 20;

    private final Catalog catalog;
    private final OpenLogs openLogs;
    private final Needs needs;
    private final PartitionCreator creator;
    private final ArchiveService archive;
    private final RetriedCopies retriedCopies;
    private final BufferPool pool;
    /** The events before this offset that are not due yet are in the carry log. Segments that wait for the archive are thus read only once. */
    private final Cache<Opened, Long> scannedEnds =
            Caffeine.newBuilder().expireAfterAccess(Duration.ofHours(1)).build();

    /** The cleaner's last count, by the incarnation of the partition. It exists only where the carry log is owned. */
    private final Cache<Long, Counted> counts =
            Caffeine.newBuilder().expireAfterWrite(Duration.ofHours(1)).build();

    /** The stored bytes of the carried messages that must still run, and of those that stay only for their results. */
    record Counted(long waitingBytes, long resultBytes) {
        static final Counted NOTHING = new Counted(0, 0);
    }

    /** The options and groups decide which events must be carried, so a scan with others does not count. */
    private record Opened(long incarnation, long epoch, TopicEntry.TopicOptions options, Set<Integer> groups) {}

    public Carrier(
            Catalog catalog,
            OpenLogs openLogs,
            Needs needs,
            PartitionCreator creator,
            ArchiveService archive,
            RetriedCopies retriedCopies,
            BufferPool pool) {
        this.catalog = catalog;
        this.openLogs = openLogs;
        this.needs = needs;
        this.creator = creator;
        this.archive = archive;
        this.retriedCopies = retriedCopies;
        this.pool = pool;
    }

    @Override
    public long backlogStart(PartitionLog log, GroupEntry group, long fromOffset, long endOffset) {
        for (long from = Math.max(fromOffset, log.status().firstOffset()); from < endOffset; ) {
            Unfinished page;
            try {
                page = needs.of(log.spec(), group, from, endOffset);
            } catch (KeptlogException e) {
                if (e.code() != ErrorCode.NO_SPACE) {
                    throw e;
                }
                // The group cannot put these jobs on record. The segments before them make the room for that.
                return from;
            }
            if (page.backlogOffset() < endOffset) {
                return page.backlogOffset();
            }
            from = page.endOffset();
        }
        return endOffset;
    }

    @Override
    public long oldestJob(PartitionLog log, GroupEntry group, long endOffset) {
        long[] jobs = needs.of(log.spec(), group, 0, endOffset).offsets();
        return jobs.length == 0 ? endOffset : jobs[0];
    }

    @Override
    public Cleared carry(PartitionLog log, long endOffset, boolean awaitsArchive) {
        PartitionSpec spec = log.spec();
        TopicEntry topic = needs.latestTopic(spec);
        topic.groups().values().forEach(group -> storeCut(group, log));
        LogStatus status = log.status();
        long first = status.firstOffset();
        long end = Math.min(endOffset, retriedCopies.oldestNeeded(spec));
        var opened = new Opened(
                spec.incarnation(),
                status.epoch(),
                topic.options(),
                Set.copyOf(topic.groups().keySet()));
        var pass = new Pass(topic, log, opened, first, end, true);
        pass.run();
        if (pass.failure != null && pass.failure.code() == ErrorCode.NO_SPACE) {
            pass = makeRoom(pass);
        }
        CarryLog carry = openLogs.carryLog(catalog, spec);
        if (carry == null) {
            return new Cleared(pass.reached, pass.outOfTime, pass.failure);
        }
        PartitionLog stored = carry.log();
        if (carry.firstWrittenSince(0, first, pass.reached) < pass.reached) {
            CarryWriter.awaitDurable(stored, stored.status().endOffset(), topic.options());
        }
        long safe = awaitsArchive
                ? carry.firstWrittenSince(archive.deletableEnd(stored.spec()), first, pass.reached)
                : pass.reached;
        return new Cleared(safe, pass.outOfTime || safe < pass.reached, pass.failure);
    }

    /**
     * A full disk has no room to carry the jobs that have results. If those keep even the first segment, they go with it,
     * because acknowledgements need the space. That makes room to carry the jobs of the other segments.
     */
    private Pass makeRoom(Pass failed) {
        List<SealedSegment> due = failed.log.sealedSegments().stream()
                .filter(segment -> segment.endOffset() <= failed.end)
                .toList();
        if (due.stream().mapToLong(SealedSegment::sizeBytes).sum() < WORTH_RESULTS_BYTES
                || failed.reached >= due.getFirst().endOffset()) {
            return failed;
        }
        var pass = new Pass(
                failed.topic,
                failed.log,
                failed.opened,
                failed.reached,
                due.getFirst().endOffset(),
                false);
        pass.run();
        if (pass.reached < pass.end) {
            return failed;
        }
        needs.giveUpResults(failed.topic, failed.log.spec(), failed.reached, pass.end);
        return pass;
    }

    /** Only the messages in the log show that it was cut below a group's start, so that is stored before they go. */
    private void storeCut(GroupEntry group, PartitionLog log) {
        StartOffset stored = group.startIn(log.spec());
        if (stored == null || stored.offset() <= log.status().firstOffset()) {
            return;
        }
        StartOffset lowered = GroupStart.afterCuts(stored, log);
        if (lowered.equals(stored)) {
            return;
        }
        PartitionRef ref = log.spec().ref();
        catalog.change(state -> {
            TopicEntry topic = state.findTopic(ref.streamId(), ref.topicId());
            GroupEntry now = topic == null ? null : topic.groups().get(group.id());
            if (now == null || now.starts() == null) {
                throw KeptlogException.retryable(ErrorCode.TRANSIENT_NOT_ACCEPTED, "A group was just deleted.", 1);
            }
            return new CatalogChange.GroupUpdated(
                    ref.streamId(),
                    ref.topicId(),
                    now.withStarts(now.starts().stream().map(one -> one.equals(stored) ? lowered : one)));
        });
    }

    /** One call's way through the due segments. */
    private final class Pass {
        private final TopicEntry topic;
        private final PartitionLog log;
        private final Opened opened;
        private final long end;
        private final boolean keepsResults;
        private final Deadline enough = Deadline.inMillis(READING_MAX_MILLIS);
        /** Everything before it that is needed is in the carry log. */
        private long reached;

        /** Whether the present page has had a message to copy. */
        private boolean copying;

        private boolean outOfTime;
        private @Nullable KeptlogException failure;

        Pass(TopicEntry topic, PartitionLog log, Opened opened, long first, long end, boolean keepsResults) {
            this.topic = topic;
            this.log = log;
            this.opened = opened;
            this.reached = first;
            this.end = end;
            this.keepsResults = keepsResults;
        }

        void run() {
            long dueAfterMillis = needs.dueAfterMillis(topic, log, end);
            try {
                while (reached < end && carryPage(dueAfterMillis)) {
                    scannedEnds.asMap().merge(opened, reached, Math::max);
                }
            } catch (KeptlogException e) {
                // On a full disk, the segments before the first waiting job make the room for it.
                failure = e;
            }
        }

        private long scannedEnd() {
            return Objects.requireNonNullElse(scannedEnds.getIfPresent(opened), 0L);
        }

        /** @return whether to go on */
        private boolean carryPage(long dueAfterMillis) {
            CarryLog carry = openLogs.carryLog(catalog, log.spec());
            var writer = new CarryWriter(carry, this::createLog, topic.options(), pool, reached);
            long scanned = Math.min(end, scannedEnd());
            if (carry != null && carry.has(reached)) {
                scanned = Math.min(scanned, Math.max(carry.endOfBatches(reached, CHECKED_BATCHES), reached + 1));
            }
            Needs.Page all = needs.page(topic, log.spec(), reached, reached < scanned ? scanned : end, dueAfterMillis);
            Needs.Page page = keepsResults ? all : all.withoutResults();
            // A group was reset a moment ago, and holds the rest.
            long pageEnd = Math.min(page.endOffset(), page.unseenOffset());
            if (pageEnd <= reached) {
                return false;
            }
            boolean needsNone =
                    dueAfterMillis == Long.MAX_VALUE && page.offsets().length == 0 && page.withResults().length == 0;
            if (needsNone || (pageEnd <= scanned && hasAll(carry, page, pageEnd))) {
                reached = pageEnd;
                return true;
            }
            if (enough.passed()) {
                outOfTime = true;
                return false;
            }
            long from = reached;
            copying = false;
            var scan = new SegmentScan(log, page.offsets());
            long scanEnd = scan.run(from, pageEnd, enough, message -> {
                if (page.includes(message.offset(), message.deliverAtMillis())) {
                    if (!copying) {
                        reached = message.offset();
                        openLogs.carryIndexes().requireRoom(carry);
                    }
                    copying = true;
                    writer.add(message.offset(), message, message.attributes());
                }
                return true;
            });
            if (scanEnd > from) {
                writer.finish(scanEnd);
            }
            reached = scanEnd;
            return true;
        }

        private boolean hasAll(@Nullable CarryLog carry, Needs.Page page, long pageEnd) {
            long[] needed = Longs.concat(page.offsets(), page.withResults());
            Set<Long> carried = carry == null || needed.length == 0
                    ? Set.of()
                    : carry.list(reached, pageEnd).stream()
                            .map(CarryLog.Entry::offset)
                            .collect(Collectors.toSet());
            return Arrays.stream(needed).allMatch(offset -> offset >= pageEnd || carried.contains(offset));
        }

        private CarryLog createLog() {
            return Carrier.this.createLog(log.spec());
        }
    }

    CarryLog createLog(PartitionSpec partition) {
        creator.addCarryLog(partition);
        CarryLog created = openLogs.carryLog(catalog, partition);
        if (created == null) {
            throw new KeptlogException(
                    ErrorCode.PARTITION_NOT_FOUND, "Partition " + partition.ref() + " was deleted or purged.");
        }
        return created;
    }

    @Override
    public long carriedBytes(TopicEntry topic) {
        return topic.partitions().stream()
                .mapToLong(partition -> carriedBytes(topic, partition))
                .sum();
    }

    private long carriedBytes(TopicEntry topic, TopicEntry.PartitionEntry partition) {
        PartitionSpec carrySpec = topic.carrySpec(partition);
        LogStatus status = carrySpec == null ? null : openLogs.statusNow(carrySpec);
        if (status == null) {
            return 0;
        }
        // With results, most of the log can be finished jobs, so its size says nothing about the waiting ones.
        return partition.resultLogs().isEmpty() ? status.sizeBytes() : lastCount(topic.spec(partition)).waitingBytes;
    }

    @Override
    public long bytesForResults(PartitionSpec partition) {
        return lastCount(partition).resultBytes;
    }

    private Counted lastCount(PartitionSpec partition) {
        return Objects.requireNonNullElse(counts.getIfPresent(partition.incarnation()), Counted.NOTHING);
    }

    void counted(PartitionSpec partition, Counted count) {
        counts.put(partition.incarnation(), count);
    }

    /** Of the partition with the largest carry log. */
    @Override
    public @Nullable Holder oldestCarried(TopicEntry topic) {
        PartitionSpec largest = null;
        long largestBytes = 0;
        for (PartitionSpec carrySpec : topic.carrySpecs()) {
            LogStatus status = openLogs.statusNow(carrySpec);
            if (status != null && status.sizeBytes() > largestBytes) {
                largest = topic.spec(topic.partitions().get(carrySpec.ref().visibleId()));
                largestBytes = status.sizeBytes();
            }
        }
        CarryLog carry = largest == null ? null : openLogs.carryLog(catalog, largest);
        LogStatus status = largest == null ? null : openLogs.statusNow(largest);
        if (largest == null || carry == null || status == null || carry.firstOffset() >= status.firstOffset()) {
            return null;
        }
        int partitionId = largest.ref().partitionId();
        Holder oldest = null;
        for (GroupEntry group : topic.groups().values()) {
            long[] jobs = group.protectsJobs()
                    ? needs.of(largest, group, 0, status.firstOffset()).offsets()
                    : new long[0];
            if (jobs.length > 0 && (oldest == null || jobs[0] < oldest.offset())) {
                var key = new ConsumerKey(ConsumerKey.Kind.CONSUMER_GROUP, group.id(), group.name());
                oldest = new Holder(Holder.Kind.CARRIED, key, partitionId, jobs[0], jobs[0]);
            }
        }
        if (oldest != null) {
            return oldest;
        }
        return carry.list(0, carry.endOfBatches(0, 1)).stream()
                .filter(entry -> entry.deliverAtMillis() > 0)
                .findFirst()
                .map(entry -> new Holder(Holder.Kind.CARRIED, null, partitionId, entry.offset(), entry.offset()))
                .orElse(null);
    }
}
