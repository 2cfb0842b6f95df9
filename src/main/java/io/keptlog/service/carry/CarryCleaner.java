// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.carry;

import com.github.benmanes.caffeine.cache.Cache;
import com.github.benmanes.caffeine.cache.Caffeine;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.PeriodicTask;
import io.keptlog.domain.catalog.StreamEntry;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.catalog.TopicEntry.GroupEntry;
import io.keptlog.domain.catalog.TopicEntry.TopicOptions;
import io.keptlog.domain.message.BufferPool;
import io.keptlog.domain.message.Slice.Gap;
import io.keptlog.service.OpenLogs;
import io.keptlog.service.RewindLock;
import io.keptlog.service.archive.ArchiveService;
import io.keptlog.service.groups.JobMessages;
import io.keptlog.service.retention.DeletionGuard;
import io.keptlog.service.retention.DiskSpace;
import io.keptlog.service.retention.JobGrace;
import io.keptlog.storage.Catalog;
import io.keptlog.storage.PartitionLog;
import io.keptlog.storage.PartitionLog.LogStatus;
import io.keptlog.storage.carry.CarryLog;
import io.keptlog.storage.carry.CarryLog.Entry;
import io.keptlog.storage.carry.CarryWriter;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.LongStream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Gives back the space of carried messages that nobody needs any more. When they are more than half of a carry log, the others are written again, and the old
 * segments are deleted as soon as the new ones are durable and archived. That writes less than was carried, however long a job waits, and
 * a crash leaves a message twice at worst. In a topic with an expiry, a single such message is reason enough, but only about eight times in each expiry.
 *
 * <p>A job can be looked up only while its message exists, so a finished job's message stays for a {@link JobGrace grace period}. The
 * cleaner notes which messages are finished, and drops those only when that note is as old as the period. Then it takes
 * the next note, so a message stays for one to two periods. A job with a result counts as finished only once that
 * result has a label or is deleted. A restart loses the notes, which only keeps messages longer.
 *
 * <p>It also carries the dead letters whose originals an earlier release has deleted, from their copies. It searches each partition for them only once.
 */
public final class CarryCleaner implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(CarryCleaner.class);
    private static final int PAGE_BATCHES = 64;

    /** A finished job leaves the disk within one part in so many of the topic's expiry. */
    private static final int LEAVES_PER_EXPIRY = 4;

    /** Counting and rewriting take one part in so many of the time, unless that would delay them for too long. */
    private static final int PAUSE_FACTOR = 50;

    private static final long PAUSE_MAX_MICROS = TimeUnit.MINUTES.toMicros(15);
    /** A pass that is quicker than this is made in every round. */
    private static final long QUICK_MICROS = 200_000;

    /** A rewrite deletes the segments that it has emptied whenever it has written this much, so that it needs little space. */
    private static final long DELETES_AFTER_BYTES = 64 << 20;

    /** On a short disk, a rewrite is worth its cost if it ends the shortage, or frees one part in so many of the log. */
    private static final int SHORT_DISK_PARTS = 8;

    private static final Duration SEAL_WAIT = Duration.ofSeconds(5);

    private final Catalog catalog;
    private final OpenLogs openLogs;
    private final Needs needs;
    private final Carrier carrier;
    private final RetriedCopies retriedCopies;
    private final DeletionGuard guard;
    private final ArchiveService archive;
    private final DiskSpace disk;
    private final BufferPool pool;
    private final PeriodicTask task;
    /** By the incarnation of the partition. */
    private final Cache<Long, Progress> progress =
            Caffeine.newBuilder().expireAfterAccess(Duration.ofDays(2)).build();

    private static final class Progress {
        long countedAtMicros;
        long tookMicros;

        /**
         * The messages whose grace period is running. Their jobs had all ended by {@link #notedAtMicros}, when that
         * period began. Null if no period is running.
         */
        @Nullable
        FinishedCopies inGrace;

        long notedAtMicros;

        /** The messages whose grace period is over. */
        FinishedCopies afterGrace = FinishedCopies.NONE;

        @Nullable
        Rewritten rewritten;

        @Nullable
        String failure;
    }

    /** The segments before the first position can go when everything before the end position is safe. */
    private record Rewritten(long firstUsedPosition, long endPosition) {}

    public CarryCleaner(
            Catalog catalog,
            OpenLogs openLogs,
            Needs needs,
            Carrier carrier,
            RetriedCopies retriedCopies,
            DeletionGuard guard,
            ArchiveService archive,
            DiskSpace disk,
            BufferPool pool,
            Duration interval) {
        this.catalog = catalog;
        this.openLogs = openLogs;
        this.needs = needs;
        this.carrier = carrier;
        this.retriedCopies = retriedCopies;
        this.guard = guard;
        this.archive = archive;
        this.disk = disk;
        this.pool = pool;
        this.task = new PeriodicTask("carry-cleaner", interval, this::round);
    }

    /** @param delay before the first round */
    public void start(Duration delay) {
        task.start(delay);
    }

    @Override
    public void close() {
        task.close();
    }

    public synchronized void round() {
        openLogs.carryIndexes()
                .keepOnly(catalog.state().streams().values().stream()
                        .flatMap(stream -> stream.topics().values().stream())
                        .flatMap(topic -> topic.carrySpecs().stream())
                        .map(PartitionSpec::incarnation)
                        .collect(Collectors.toSet()));
        for (StreamEntry stream : catalog.state().streams().values()) {
            for (TopicEntry topic : stream.topics().values()) {
                boolean claimed = topic.groups().values().stream().anyMatch(GroupEntry::claimed);
                for (TopicEntry.PartitionEntry partition : topic.partitions()) {
                    if (claimed || partition.hasCarryLog()) {
                        visit(topic.spec(partition), topic.carrySpec(partition));
                    }
                }
            }
        }
    }

    /** A partition that is damaged or out of reach must not keep the others from being cleaned. */
    private void visit(PartitionSpec partition, @Nullable PartitionSpec carrySpec) {
        Progress state = progress.get(partition.incarnation(), incarnation -> new Progress());
        try {
            PartitionLog log = openLogs.findNow(partition);
            if (log != null && retriedCopies.mayNeedCopies(partition)) {
                adoptCopies(log);
                retriedCopies.needsNoCopies(partition);
            }
            PartitionLog stored = carrySpec == null ? null : openLogs.findNow(carrySpec);
            if (log != null && stored != null && stored.isOwnedHere()) {
                clean(log, stored, state);
            }
            // A log that has deleted nothing needs no search, so it gets no change of the catalog either.
            if (log != null && log.status().firstOffset() > 0 && isCarryLogArchived(partition)) {
                retriedCopies.storeIndependence(partition);
            }
            state.failure = null;
        } catch (KeptlogException e) {
            if (!e.reason().equals(state.failure) && catalog.state().has(partition)) {
                LOG.warn("partition {}: its carried messages are not cleaned up now. {}", partition.ref(), e.reason());
            }
            state.failure = e.reason();
        }
    }

    /** Until then, a restore could lack the adopted copies, and would have to search for them again. */
    private boolean isCarryLogArchived(PartitionSpec partition) {
        PartitionSpec carrySpec = catalog.state().findCarryLog(partition);
        if (carrySpec == null) {
            return true;
        }
        LogStatus status = openLogs.statusNow(carrySpec);
        return status != null && archive.deletableEnd(carrySpec) >= status.endOffset();
    }

    private void clean(PartitionLog log, PartitionLog stored, Progress state) {
        LogStatus status = stored.status();
        if (state.rewritten == null && status.messages() > 0 && hasRested(state, log.spec())) {
            TopicEntry topic = needs.latestTopic(log.spec());
            state.countedAtMicros = needs.nowMicros();
            state.tookMicros = 0;
            CarryLog carry = carryLog(log);
            long storedMessages = carry.storedMessages();
            if (isGraceOver(state, topic)) {
                state.afterGrace = Objects.requireNonNull(state.inGrace);
                state.inGrace = null;
            }
            boolean isShort = disk.isShort();
            Predicate<Entry> mayGo = entry -> isShort || state.afterGrace.contains(entry.offset());
            Count count = count(topic, log, carry, mayGo);
            double storedShare = (double) status.sizeBytes() / (status.sizeBytes() + status.savedBytes());
            carrier.counted(log.spec(), new Carrier.Counted((long) (storedShare * count.waitingBytes), (long)
                    (storedShare * count.resultBytes)));
            if (state.inGrace == null && count.inGrace > 0) {
                state.inGrace = count.finished;
                state.notedAtMicros = needs.nowMicros();
            }
            long leaveMicros = leaveMicros(topic);
            // Messages have stayed for up to two grace periods when they may go, so the rewrite must come that much
            // earlier.
            boolean isDue = !isShort
                    && count.droppable > 0
                    && isOlder(carry, leaveMicros - 2 * JobGrace.micros(topic.options()));
            long storedBytes = status.sizeBytes() + status.savedBytes();
            // Results that were deleted to end a shortage free most of their space only through a rewrite.
            boolean freesSpace = isShort
                    && count.droppable > 0
                    && storedBytes - count.keptBytes >= Math.min(disk.missingBytes(), storedBytes / SHORT_DISK_PARTS);
            boolean freesHeap = carry.hasSmallBatches(count.kept, count.keptBytes)
                    && openLogs.carryIndexes().isHalfFull();
            if (storedBytes > 2 * count.keptBytes
                    || freesHeap
                    || freesSpace
                    || (storedMessages > count.kept && isOlder(carry, leaveMicros))
                    || isDue) {
                rewrite(log, stored, mayGo, state);
            }
            state.tookMicros = needs.nowMicros() - state.countedAtMicros;
        }
        deleteRewritten(log, stored, state);
    }

    private void deleteRewritten(PartitionLog log, PartitionLog stored, Progress state) {
        Rewritten rewritten = state.rewritten;
        if (rewritten != null && archive.deletableEnd(stored.spec()) >= rewritten.endPosition) {
            CarryWriter.awaitDurable(
                    stored, rewritten.endPosition, needs.latestTopic(log.spec()).options());
            state.rewritten = null;
            stored.deleteSegments(rewritten.firstUsedPosition, Gap.Reason.RETENTION);
        }
    }

    /**
     * Returns whether the carry log may be examined again. After a slow pass, the cleaner pauses to save processor
     * time. The pause is at most one grace period, and ends early when a running period is over, so that finished jobs
     * are still deleted in time.
     */
    private boolean hasRested(Progress state, PartitionSpec partition) {
        if (state.tookMicros < QUICK_MICROS) {
            return true;
        }
        TopicEntry topic = needs.latestTopic(partition);
        long pause =
                Math.min(PAUSE_FACTOR * state.tookMicros, Math.min(PAUSE_MAX_MICROS, JobGrace.micros(topic.options())));
        return isGraceOver(state, topic) || Math.abs(needs.nowMicros() - state.countedAtMicros) >= pause;
    }

    private boolean isGraceOver(Progress state, TopicEntry topic) {
        return state.inGrace != null
                && Math.abs(needs.nowMicros() - state.notedAtMicros) >= JobGrace.micros(topic.options());
    }

    /** The time within which a finished job must leave the disk; {@link Long#MAX_VALUE} if the topic has no expiry. */
    private static long leaveMicros(TopicEntry topic) {
        long expiry = topic.options().messageExpiryMicros();
        return expiry == TopicOptions.NEVER ? Long.MAX_VALUE : Long.divideUnsigned(expiry, LEAVES_PER_EXPIRY);
    }

    private CarryLog carryLog(PartitionLog log) {
        CarryLog carry = openLogs.carryLog(catalog, log.spec());
        if (carry == null) {
            throw new KeptlogException(
                    ErrorCode.PARTITION_NOT_FOUND, "Partition " + log.spec().ref() + " was deleted or purged.");
        }
        carry.requireUndamaged();
        return carry;
    }

    /** A date in the future comes from a wrong clock, and counts as old. */
    private boolean isOlder(CarryLog carry, long micros) {
        return Math.abs(needs.nowMicros() - carry.oldestWrittenMicros()) >= micros;
    }

    /**
     * @param kept the messages that a rewrite would keep, including those in their grace period
     * @param waitingBytes the part of {@code keptBytes} that must still run
     * @param resultBytes the part of {@code keptBytes} that only results need
     * @param inGrace the finished messages that must still stay
     * @param droppable the finished messages that may go
     * @param finished both of these kinds
     */
    private record Count(
            long kept,
            long keptBytes,
            long waitingBytes,
            long resultBytes,
            long inGrace,
            long droppable,
            FinishedCopies finished) {}

    private Count count(TopicEntry topic, PartitionLog log, CarryLog carry, Predicate<Entry> mayGo) {
        long first = log.status().firstOffset();
        long dueAfterMillis = needs.dueAfterMillis(topic, log, first);
        var finished = new FinishedCopies.Builder();
        long keptCount = 0;
        long keptBytes = 0;
        long waitingBytes = 0;
        long resultBytes = 0;
        long inGrace = 0;
        long droppable = 0;
        for (long from = carry.firstOffset(); carry.has(from); ) {
            Needs.Page page =
                    needs.page(topic, log.spec(), from, carry.endOfBatches(from, PAGE_BATCHES), dueAfterMillis);
            var kept = new ArrayList<Entry>();
            var waiting = new ArrayList<Entry>();
            var forResults = new ArrayList<Entry>();
            for (Entry entry : list(log, carry, from, page)) {
                if (isNeeded(entry, page, first)) {
                    finished.addNeeded();
                    kept.add(entry);
                    if (page.mustRun(entry.offset(), entry.deliverAtMillis())) {
                        waiting.add(entry);
                    } else if (entry.offset() < first) {
                        forResults.add(entry);
                    }
                } else if (mayGo.test(entry)) {
                    finished.addFinished(entry.offset());
                    droppable++;
                } else {
                    finished.addFinished(entry.offset());
                    kept.add(entry);
                    inGrace++;
                }
            }
            keptCount += kept.size();
            keptBytes += CarryWriter.storedBytes(kept);
            waitingBytes += CarryWriter.storedBytes(waiting);
            resultBytes += CarryWriter.storedBytes(forResults);
            from = page.endOffset();
        }
        return new Count(keptCount, keptBytes, waitingBytes, resultBytes, inGrace, droppable, finished.build());
    }

    private static List<Entry> list(PartitionLog log, CarryLog carry, long fromOffset, Needs.Page page) {
        // A recovery may have cut off messages that were already copied.
        return carry.list(fromOffset, Math.min(page.endOffset(), endOf(log)));
    }

    /** @param firstInPlace the carrier relies on the copies from this offset on, whose segments it is about to delete */
    private static boolean isNeeded(Entry entry, Needs.Page page, long firstInPlace) {
        return entry.offset() >= firstInPlace || page.includes(entry.offset(), entry.deliverAtMillis());
    }

    /** A damaged log may have more than it shows. */
    private static long endOf(PartitionLog log) {
        LogStatus status = log.status();
        return status.state() == LogStatus.State.OPEN ? status.endOffset() : Long.MAX_VALUE;
    }

    private void rewrite(PartitionLog log, PartitionLog stored, Predicate<Entry> mayGo, Progress state) {
        guard.requireNoDoubt(log.spec());
        guard.requireRestoreSeen(log.spec());
        stored.sealActive(Deadline.in(SEAL_WAIT));
        long first = log.status().firstOffset();
        CarryLog carry = carryLog(log);
        // What the carrier adds meanwhile is new already.
        long end = carry.endOfBatches(0, Integer.MAX_VALUE);
        long sizeAfterDeleting = stored.status().sizeBytes();
        for (long from = carry.firstOffset(); from < end; ) {
            RewindLock.Stamp stamp = openLogs.rewindLock(log.spec()).stamp();
            TopicEntry topic = needs.latestTopic(log.spec());
            var writer = new CarryWriter(carry, () -> carry, topic.options(), pool, from);
            Needs.Page page = needs.page(
                    topic,
                    log.spec(),
                    from,
                    Math.min(end, carry.endOfBatches(from, PAGE_BATCHES)),
                    needs.dueAfterMillis(topic, log, first));
            guard.requireNoDoubt(log.spec());
            List<Entry> kept = list(log, carry, from, page).stream()
                    .filter(entry -> isNeeded(entry, page, first) || !mayGo.test(entry))
                    .toList();
            // A page that is left as it is keeps its segment until the next pass.
            writer.onlyWhile(
                    () -> needs.latestTopic(log.spec()).keepsMessagesLike(topic), RewindLock.DELETION_WAIT_MILLIS);
            stamp.ifValid(() -> write(writer, log, page, kept, new long[0]));
            from = page.endOffset();
            if (stored.status().sizeBytes() - sizeAfterDeleting >= DELETES_AFTER_BYTES) {
                if (state.rewritten == null) {
                    state.rewritten = new Rewritten(
                            carry.firstUsedPosition(), stored.status().endOffset());
                }
                deleteRewritten(log, stored, state);
                sizeAfterDeleting = stored.status().sizeBytes();
            }
        }
        state.rewritten =
                new Rewritten(carry.firstUsedPosition(), stored.status().endOffset());
    }

    /** Those whose copies are gone or damaged are left to their groups. */
    private void adoptCopies(PartitionLog log) {
        long first = log.status().firstOffset();
        if (first == 0) {
            return;
        }
        TopicEntry topic = needs.latestTopic(log.spec());
        for (long from = 0; from < first; ) {
            CarryLog carry = openLogs.carryLog(catalog, log.spec());
            var writer = new CarryWriter(carry, () -> carrier.createLog(log.spec()), topic.options(), pool, from);
            long to =
                    carry == null || !carry.has(from) ? first : Math.min(first, carry.endOfBatches(from, PAGE_BATCHES));
            Needs.Page page = needs.page(topic, log.spec(), from, to, 0);
            List<Entry> carried =
                    carry == null || page.copies().isEmpty() ? List.of() : carry.list(from, page.endOffset());
            Set<Long> lacking = new HashSet<>(page.copies().keySet());
            lacking.removeIf(offset -> offset >= page.endOffset());
            carried.forEach(entry -> lacking.remove(entry.offset()));
            lacking.removeIf(offset -> !canRead(log, offset, page));
            if (!lacking.isEmpty()) {
                if (carry != null) {
                    carry.requireUndamaged();
                }
                write(
                        writer,
                        log,
                        page,
                        carried,
                        lacking.stream().mapToLong(Long::longValue).toArray());
            }
            from = page.endOffset();
        }
        CarryLog carry = openLogs.carryLog(catalog, log.spec());
        if (carry != null) {
            CarryWriter.awaitDurable(carry.log(), carry.log().status().endOffset(), topic.options());
        }
    }

    private boolean canRead(PartitionLog log, long offset, Needs.Page page) {
        try {
            return new JobMessages(catalog, openLogs, log, new long[] {offset}, page.copies())
                    .missing()
                    .isEmpty();
        } catch (KeptlogException e) {
            if (e.code() != ErrorCode.PARTITION_DAMAGED) {
                throw e;
            }
            LOG.warn(
                    "partition {}: dead letter {} cannot be carried. {}",
                    log.spec().ref(),
                    offset,
                    e.reason());
            return false;
        }
    }

    private void write(CarryWriter writer, PartitionLog log, Needs.Page page, List<Entry> kept, long[] fromCopies) {
        long[] offsets = LongStream.concat(kept.stream().mapToLong(Entry::offset), Arrays.stream(fromCopies))
                .sorted()
                .toArray();
        Set<Long> unwritten = kept.stream().map(Entry::offset).collect(Collectors.toCollection(HashSet::new));
        new JobMessages(catalog, openLogs, log, offsets, page.copies()).forEach((index, message, attributes) -> {
            writer.add(offsets[index], message, attributes);
            unwritten.remove(offsets[index]);
        });
        if (!unwritten.isEmpty()) {
            throw KeptlogException.retryable(
                    ErrorCode.TRANSIENT_NOT_ACCEPTED, "Carried messages have changed while they were read.", 1);
        }
        writer.finish(page.endOffset());
    }
}
