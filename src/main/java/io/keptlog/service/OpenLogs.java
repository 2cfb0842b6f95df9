// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service;

import com.google.common.collect.MapMaker;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.Fitness;
import io.keptlog.domain.HeapBudget;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.storage.Catalog;
import io.keptlog.storage.PartitionLog;
import io.keptlog.storage.PartitionLog.LogStatus;
import io.keptlog.storage.PartitionLogs;
import io.keptlog.storage.carry.CarryIndexes;
import io.keptlog.storage.carry.CarryLog;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentMap;
import java.util.concurrent.CountDownLatch;
import java.util.function.LongUnaryOperator;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Finds the open log of a partition's current incarnation. The catalog names a new incarnation shortly before its log is open: a request
 * that comes in between waits for the log, and never gets that of the previous incarnation. Thread-safe; finding an open log takes one map
 * look-up.
 */
public final class OpenLogs {
    private static final int RETRY_SECONDS = 1;
    private static final int CARRY_LOG_WAIT_MILLIS = 1_000;

    private final PartitionLogs logs;
    /** Logs that are being created, by incarnation: as many as the running create and purge requests have partitions. */
    private final ConcurrentMap<Long, CountDownLatch> opening = new ConcurrentHashMap<>();

    private final CarryIndexes carryIndexes;

    /** By the incarnation of the partition, for as long as somebody uses the lock or has a stamp of it. */
    private final ConcurrentMap<Long, RewindLock> rewindLocks =
            new MapMaker().weakValues().makeMap();

    public OpenLogs(PartitionLogs logs) {
        this(logs, new CarryIndexes(HeapBudget.ofNode().bytes(HeapBudget.Share.CARRY_INDEXES)));
    }

    public OpenLogs(PartitionLogs logs, CarryIndexes carryIndexes) {
        this.logs = logs;
        this.carryIndexes = carryIndexes;
    }

    public CarryIndexes carryIndexes() {
        return carryIndexes;
    }

    /**
     * @param timeoutCode the error code if the log is still being created at the deadline
     * @throws KeptlogException PARTITION_NOT_FOUND if this incarnation was deleted or could not be opened, or the code {@code timeoutCode}: nothing
     *     changed
     */
    public PartitionLog require(PartitionSpec spec, Deadline deadline, ErrorCode timeoutCode) {
        PartitionLog log = find(spec, deadline, timeoutCode);
        if (log == null) {
            throw new KeptlogException(
                    ErrorCode.PARTITION_NOT_FOUND,
                    "Partition " + spec.ref().partitionId() + " was deleted or purged, or could not be opened.",
                    "partition_id");
        }
        return log;
    }

    /** The same; null instead of PARTITION_NOT_FOUND. */
    @Nullable
    public PartitionLog find(PartitionSpec spec, Deadline deadline, ErrorCode timeoutCode) {
        PartitionLog log = findNow(spec);
        if (log != null) {
            return log;
        }
        CountDownLatch opened = opening.get(spec.incarnation());
        if (opened != null && !deadline.await(opened)) {
            throw KeptlogException.retryable(
                    timeoutCode, "Partition " + spec.ref().partitionId() + " is still being created.", RETRY_SECONDS);
        }
        return findNow(spec);
    }

    /** The same without waiting. */
    public @Nullable PartitionLog findNow(PartitionSpec spec) {
        PartitionLog log = logs.find(spec.ref());
        return log != null && log.spec().incarnation() == spec.incarnation() ? log : null;
    }

    /**
     * What was carried out of this partition up to now.
     *
     * @return null if nothing ever was
     * @throws KeptlogException that cannot be found out now
     */
    public @Nullable CarryLog carryLog(Catalog catalog, PartitionSpec partition) {
        PartitionSpec spec = catalog.state().findCarryLog(partition);
        if (spec == null) {
            spec = catalog.latest().findCarryLog(partition);
        }
        if (spec == null && catalog.damage() != null) {
            throw new KeptlogException(
                    ErrorCode.CATALOG_FENCED, "The catalog is damaged, so deleted messages may have been carried.");
        }
        if (spec == null) {
            return null;
        }
        PartitionLog log = find(spec, Deadline.inMillis(CARRY_LOG_WAIT_MILLIS), ErrorCode.TRANSIENT_NOT_ACCEPTED);
        if (log == null) {
            throw KeptlogException.retryable(
                    ErrorCode.TRANSIENT_NOT_ACCEPTED,
                    "Partition " + spec.ref() + ", which has the carried messages of waiting jobs, is not open.",
                    RETRY_SECONDS);
        }
        return carryIndexes.open(log);
    }

    /** Moves a consumer back under the {@link RewindLock}, unless the messages that it would get may already be deleted. */
    public <T> T rewind(PartitionSpec partition, Deadline deadline, Supplier<T> move) {
        return rewindLock(partition).rewind(deadline, () -> {
            PartitionLog log = findNow(partition);
            if (log != null) {
                log.requireNoDeletionInDoubt();
            }
            return move.get();
        });
    }

    /** See {@link PartitionLogs#latestAppendTimes}. */
    public LongUnaryOperator latestAppendTimes() {
        return logs.latestAppendTimes();
    }

    public Fitness fitness() {
        return logs.fitness();
    }

    public RewindLock rewindLock(PartitionSpec partition) {
        return rewindLocks.computeIfAbsent(partition.incarnation(), incarnation -> new RewindLock());
    }

    /** Call this after a change of a topic. If its options have changed, or a group has begun to protect its jobs, retention on this server must decide again. */
    public void topicChanged(@Nullable TopicEntry before, CatalogState now) {
        TopicEntry after = before == null ? null : now.findTopic(before.streamId(), before.id());
        if (before != null
                && after != null
                && (!before.options().equals(after.options())
                        || !protecting(before).containsAll(protecting(after)))) {
            Deadline deadline = Deadline.inMillis(RewindLock.DELETION_WAIT_MILLIS);
            after.specs().forEach(partition -> rewindLock(partition).cancelDeletions(deadline));
        }
    }

    private static Set<Integer> protecting(TopicEntry topic) {
        return topic.groups().values().stream()
                .filter(TopicEntry.GroupEntry::protectsJobs)
                .map(TopicEntry.GroupEntry::id)
                .collect(Collectors.toSet());
    }

    /** Null if the log is not open, or too damaged to be opened. */
    @Nullable
    public LogStatus statusNow(PartitionSpec spec) {
        PartitionLog log = findNow(spec);
        try {
            return log == null ? null : log.status();
        } catch (KeptlogException e) {
            if (e.code() != ErrorCode.PARTITION_DAMAGED) {
                throw e;
            }
            return null;
        }
    }

    /** From now on requests for these partitions wait until {@link #opened}. */
    public void opening(List<PartitionSpec> specs) {
        specs.forEach(s -> opening.putIfAbsent(s.incarnation(), new CountDownLatch(1)));
    }

    /** The logs are open, or were given up: nobody waits for them any longer. */
    public void opened(List<PartitionSpec> specs) {
        for (PartitionSpec spec : specs) {
            CountDownLatch opened = opening.remove(spec.incarnation());
            if (opened != null) {
                opened.countDown();
            }
        }
    }
}
