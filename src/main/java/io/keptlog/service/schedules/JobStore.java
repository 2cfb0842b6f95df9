// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.schedules;

import com.google.common.util.concurrent.Striped;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.Durability.Visibility;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.catalog.CatalogChange;
import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.domain.catalog.ScheduleEntry;
import io.keptlog.domain.catalog.ScheduleEntry.Place;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.message.MessageBatch;
import io.keptlog.domain.message.RecordReader;
import io.keptlog.domain.message.ScheduleStamp;
import io.keptlog.domain.message.ScheduledJob;
import io.keptlog.domain.message.Slice;
import io.keptlog.service.CatalogLookup;
import io.keptlog.service.OpenLogs;
import io.keptlog.service.Senders;
import io.keptlog.service.send.ProduceService;
import io.keptlog.service.send.ProduceService.Pending;
import io.keptlog.storage.Catalog;
import io.keptlog.storage.Format;
import io.keptlog.storage.PartitionLog;
import io.keptlog.storage.PartitionOwners;
import java.time.Duration;
import java.time.OffsetDateTime;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.locks.Lock;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Appends the jobs of schedules, and finds their last jobs. Thread-safe.
 *
 * <p>A partition itself refuses a second job for the same time. That is not enough when a schedule moves to another
 * partition, which does not know the earlier jobs. So the new partition's owner asks the former one for the last job,
 * and the former one accepts no more jobs of that schedule once it has answered.
 */
public final class JobStore {
    private static final Duration ANSWER_MAX = Duration.ofSeconds(5);

    private final Catalog catalog;
    private final OpenLogs openLogs;
    private final ProduceService produce;
    private final PartitionOwners.OwnerCall<LastJobsRequest, ScheduledJob[]> owners;
    /**
     * One lock for each schedule in a partition. An append holds it from its check of the catalog until the job is in
     * the log. So whoever takes the lock after a move sees the last job that this partition will ever get.
     */
    private final Striped<Lock> appending = Striped.lazyWeakLock(1 << 20);

    public JobStore(Catalog catalog, OpenLogs openLogs, ProduceService produce, Optional<PartitionOwners> owners) {
        this.catalog = catalog;
        this.openLogs = openLogs;
        this.produce = produce;
        this.owners = owners.orElse(PartitionOwners.ONLY_THIS)
                .register("scheduled-jobs", LastJobsRequest.class, ScheduledJob[].class, this::answer);
    }

    /**
     * Asks a partition's owner for the last jobs of some schedules. It is sent between brokers as JSON, so the names of
     * its components must not change.
     *
     * @param ids the {@link ScheduleStamp#id} of each schedule in that partition
     * @param moved true if the schedules have moved to another partition. The owner then waits for appends that are
     *     under way and for their sync, so that its answer is final
     */
    record LastJobsRequest(PartitionRef partition, long incarnation, List<Long> ids, boolean moved) {}

    record LastJob(PartitionSpec partition, ScheduledJob job) {}

    private ScheduledJob[] answer(LastJobsRequest request) {
        Deadline deadline = Deadline.in(ANSWER_MAX);
        // After a move, load the newest catalog first. Any later append on this server then sees the move and gives up.
        CatalogState state = request.moved ? catalog.latest() : catalog.current();
        PartitionSpec spec = state.findPartition(request.partition);
        if (spec == null || spec.incarnation() != request.incarnation) {
            throw new KeptlogException(ErrorCode.PARTITION_NOT_FOUND, "The partition has just been deleted or purged.");
        }
        PartitionLog log = openLogs.require(spec, deadline, ErrorCode.TRANSIENT_NOT_ACCEPTED);
        var found = new ArrayList<ScheduledJob>();
        for (long id : request.ids) {
            ScheduledJob job = request.moved
                    ? locked(spec.ref(), id, deadline, () -> Optional.ofNullable(log.lastScheduled(id, deadline)))
                            .orElse(null)
                    : log.lastScheduled(id, deadline);
            if (job != null) {
                if (request.moved) {
                    var _ = log.syncTarget().awaitPersisted(job.offset() + 1, deadline);
                }
                found.add(job);
            }
        }
        return found.toArray(ScheduledJob[]::new);
    }

    /**
     * Returns the stamp of a schedule's last job, or null if it has none. This server must own the schedule's
     * partition. If that partition has no job yet, the ones that the schedule used before are asked, newest first.
     */
    @Nullable
    ScheduleStamp lastBeforeAppend(TopicEntry topic, ScheduleEntry schedule, PartitionLog ownLog, Deadline deadline) {
        ScheduledJob here = ownLog.lastScheduled(schedule.newestId(), deadline);
        if (here != null) {
            return here.stamp();
        }
        for (Place former :
                schedule.places().reversed().subList(1, schedule.places().size())) {
            ScheduledJob[] found =
                    ask(CatalogLookup.partition(topic, former.partitionId()), List.of(former.id()), true, deadline);
            if (found.length > 0) {
                return found[0].stamp();
            }
        }
        return null;
    }

    /**
     * Reads the zone offset with which a schedule's last job was made from that job's header.
     *
     * @return null if the job is in another partition, or if its message is deleted or damaged
     */
    @Nullable
    ZoneOffset offsetOfLastJob(ScheduleEntry schedule, PartitionLog ownLog, Deadline deadline) {
        ScheduledJob job = ownLog.lastScheduled(schedule.newestId(), deadline);
        if (job == null) {
            return null;
        }
        try (Slice slice = ownLog.read(job.offset(), 1, 1, Visibility.TOPIC)) {
            RecordReader message = slice.first();
            OffsetDateTime time =
                    message != null && message.offset() == job.offset() ? JobMessage.scheduledFor(message) : null;
            return time == null ? null : time.getOffset();
        } catch (KeptlogException e) {
            if (e.code() != ErrorCode.PARTITION_DAMAGED) {
                throw e;
            }
            return null;
        }
    }

    /** Stores the result of {@link ScheduleEntry#withClockCorrected}, without undoing a change that a user makes meanwhile. */
    void correctClock(TopicEntry topic, ScheduleEntry schedule, long nowMillis) {
        catalog.change(state -> {
            TopicEntry latest = state.findTopic(topic.streamId(), topic.id());
            if (latest == null || !schedule.equals(latest.schedules().get(schedule.name()))) {
                throw KeptlogException.retryable(
                        ErrorCode.TRANSIENT_NOT_ACCEPTED, "The schedule has just been changed.", 1);
            }
            return new CatalogChange.ScheduleSaved(
                    topic.streamId(), topic.id(), schedule.withClockCorrected(nowMillis));
        });
    }

    /**
     * Returns the last job of each schedule that has one, by the schedule's name. It asks each partition's owner only
     * once.
     */
    Map<String, LastJob> lastJobs(TopicEntry topic, Collection<ScheduleEntry> schedules) {
        var idsByPartition = new HashMap<Integer, List<Long>>();
        schedules.stream()
                .flatMap(schedule -> schedule.places().stream())
                .forEach(place -> idsByPartition
                        .computeIfAbsent(place.partitionId(), id -> new ArrayList<>())
                        .add(place.id()));
        Deadline deadline = Deadline.in(ANSWER_MAX);
        var byId = new HashMap<Long, LastJob>();
        idsByPartition.forEach((partitionId, ids) -> {
            PartitionSpec partition = CatalogLookup.partition(topic, partitionId);
            for (ScheduledJob job : ask(partition, ids, false, deadline)) {
                byId.put(job.stamp().id(), new LastJob(partition, job));
            }
        });
        var byName = new HashMap<String, LastJob>();
        for (ScheduleEntry schedule : schedules) {
            schedule.places()
                    .reversed()
                    .forEach(place -> byName.computeIfAbsent(schedule.name(), name -> byId.get(place.id())));
        }
        return byName;
    }

    private ScheduledJob[] ask(PartitionSpec partition, List<Long> ids, boolean moved, Deadline deadline) {
        return owners.call(
                partition, new LastJobsRequest(partition.ref(), partition.incarnation(), ids, moved), deadline);
    }

    /**
     * Appends a job without waiting for its sync.
     *
     * @return null if nothing was appended, because the schedule has meanwhile been changed, moved or deleted, or
     *     because its user may no longer send
     */
    @Nullable
    Pending append(PartitionSpec partition, ScheduleEntry schedule, MessageBatch job, Deadline deadline) {
        TopicEntry topic = catalog.state()
                .findTopic(partition.ref().streamId(), partition.ref().topicId());
        return topic == null
                ? null
                : produce.whileOpen(topic, open -> appendUnlessChanged(partition, schedule, job, deadline))
                        .orElse(null);
    }

    private Optional<Pending> appendUnlessChanged(
            PartitionSpec partition, ScheduleEntry schedule, MessageBatch job, Deadline deadline) {
        Supplier<Optional<Pending>> unlessChanged = () -> {
            CatalogState state = catalog.current();
            TopicEntry topic =
                    state.findTopic(partition.ref().streamId(), partition.ref().topicId());
            return topic != null
                            && schedule.equals(topic.schedules().get(schedule.name()))
                            && Senders.maySend(state, topic, schedule)
                    ? Optional.of(produce.append(JobMessage.route(topic, partition), job))
                    : Optional.empty();
        };
        return locked(partition.ref(), schedule.newestId(), deadline, unlessChanged);
    }

    private <T> T locked(PartitionRef partition, long id, Deadline deadline, Supplier<T> work) {
        Lock lock = appending.get(List.of(partition, ScheduleStamp.slotOf(id)));
        if (!deadline.tryLock(lock)) {
            throw KeptlogException.retryable(
                    ErrorCode.TRANSIENT_NOT_ACCEPTED, "An earlier job is still being stored.", 1);
        }
        try {
            return work.get();
        } finally {
            lock.unlock();
        }
    }

    /** Returns whether all brokers can read a job whose options have the time that it was meant for. */
    boolean keepsMeantTimes() {
        return catalog.uses(Format.BEGUN_JOBS);
    }
}
