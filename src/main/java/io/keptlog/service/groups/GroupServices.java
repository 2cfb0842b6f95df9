// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.groups;

import com.google.common.collect.Range;
import io.keptlog.claims.ClaimRouter;
import io.keptlog.claims.steps.DeadLetterActions;
import io.keptlog.claims.steps.GroupActions;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.Identifier;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.catalog.CatalogChange;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.catalog.TopicEntry.GroupEntry;
import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.domain.claims.DeadLetterCopy;
import io.keptlog.domain.claims.JobLabel;
import io.keptlog.domain.claims.StartOffset;
import io.keptlog.domain.message.BufferPool;
import io.keptlog.domain.message.RecordReader;
import io.keptlog.domain.message.Slice.Gap;
import io.keptlog.service.CatalogLookup;
import io.keptlog.service.CatalogLookup.Missing;
import io.keptlog.service.OpenLogs;
import io.keptlog.service.catalog.PartitionCreator;
import io.keptlog.service.retention.DiskSpace;
import io.keptlog.storage.Catalog;
import io.keptlog.storage.PartitionLog;
import io.keptlog.storage.RecoveryReports;
import io.keptlog.storage.carry.CarryLog;
import io.keptlog.storage.results.ResultLog;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.function.ObjLongConsumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Gives the groups what they need from the catalog, the logs and each other. Thread-safe. */
public final class GroupServices implements GroupActions {
    private static final int OPEN_WAIT_MILLIS = 1_000;

    private final Catalog catalog;
    private final OpenLogs openLogs;
    private final ClaimRouter router;
    private final RecoveryReports reports;
    private final DeadLetterService deadLetters;
    private final PartitionCreator creator;
    private final BufferPool pool;
    private final DiskSpace disk;

    public GroupServices(
            Catalog catalog,
            OpenLogs openLogs,
            ClaimRouter router,
            RecoveryReports reports,
            DeadLetterService deadLetters,
            PartitionCreator creator,
            BufferPool pool,
            DiskSpace disk) {
        this.catalog = catalog;
        this.openLogs = openLogs;
        this.router = router;
        this.reports = reports;
        this.deadLetters = deadLetters;
        this.creator = creator;
        this.pool = pool;
        this.disk = disk;
    }

    @Override
    public DeadLetterActions deadLetters() {
        return deadLetters;
    }

    @Override
    public <R> R callGroup(PartitionSpec partition, int groupId, ClaimCall<R> call, Deadline deadline) {
        return router.call(partition, groupId, call, deadline);
    }

    @Override
    public @Nullable CarryLog carryLog(PartitionSpec partition) {
        return openLogs.carryLog(catalog, partition);
    }

    @Override
    public @Nullable ResultLog resultLog(PartitionSpec partition, int groupId) {
        PartitionSpec spec = catalog.state().findResultLog(partition, groupId);
        if (spec == null) {
            // Another broker may have added the log a moment ago.
            spec = catalog.latest().findResultLog(partition, groupId);
        }
        return spec == null
                ? null
                : new ResultLog(
                        openLogs.require(spec, Deadline.inMillis(OPEN_WAIT_MILLIS), ErrorCode.TRANSIENT_NOT_ACCEPTED),
                        pool);
    }

    @Override
    public ResultLog createResultLog(PartitionSpec partition, int groupId) {
        if (catalog.state().findResultLog(partition, groupId) == null) {
            creator.addResultLog(partition, groupId);
        }
        ResultLog log = resultLog(partition, groupId);
        if (log == null) {
            throw new KeptlogException(
                    ErrorCode.PARTITION_NOT_FOUND, "The group was deleted, or its partition was deleted or purged.");
        }
        return log;
    }

    @Override
    public boolean isFullForResults(PartitionSpec partition) {
        return disk.isFullForResults(partition.ref());
    }

    @Override
    public List<StartOffset.Loss> losses(CarryLog carry) {
        return CarryLog.losses(carry.log().spec().incarnation(), reports.list());
    }

    @Override
    public List<Range<Long>> reportedOffsets(PartitionRef partition, long incarnation) {
        return reports.list().stream()
                .filter(report -> partition.equals(report.partition()) && report.incarnation() == incarnation)
                .filter(report -> report.fromOffset() < report.toOffset())
                .map(report -> Range.closedOpen(report.fromOffset(), report.toOffset()))
                .toList();
    }

    @Override
    public long reportsVersion() {
        return reports.version();
    }

    @Override
    public void awaitDeletion(PartitionSpec partition) {
        openLogs.rewindLock(partition).awaitDeletion();
    }

    @Override
    public <T> T rewinding(PartitionSpec partition, Deadline deadline, Supplier<T> step) {
        return openLogs.rewind(partition, deadline, step);
    }

    @Override
    public List<Gap> missing(PartitionLog log, long[] offsets, Map<Long, DeadLetterCopy> copies) {
        return new JobMessages(catalog, openLogs, log, offsets, copies).missing();
    }

    @Override
    public Map<Long, JobLabel> labels(PartitionLog log, long[] offsets) {
        Map<Long, JobLabel> labels = new HashMap<>();
        read(log, offsets, (message, offset) -> {
            FrameworkTask task = FrameworkTask.of(message);
            labels.put(
                    offset,
                    new JobLabel(
                            new UUID(message.idHigh(), message.idLow()),
                            message.timestampMicros(),
                            task == null ? null : task.name()));
        });
        return labels;
    }

    @Override
    public void read(PartitionLog log, long[] offsets, ObjLongConsumer<RecordReader> visitor) {
        List<Gap> _ = new JobMessages(catalog, openLogs, log, offsets, Map.of())
                .forEach((index, message, attributes) -> visitor.accept(message, offsets[index]));
    }

    @Override
    public void pause(TopicEntry topic, GroupEntry group, String reason) {
        catalog.change(state -> {
            TopicEntry present = CatalogLookup.topic(
                    state,
                    new Identifier.Numeric(topic.streamId()),
                    new Identifier.Numeric(topic.id()),
                    Missing.SPECIFIC);
            GroupEntry entry = present.groups().get(group.id());
            if (entry == null || entry.createdAtMicros() != group.createdAtMicros()) {
                throw new KeptlogException(ErrorCode.CONSUMER_GROUP_ID_NOT_FOUND, "The group was deleted.");
            }
            return new CatalogChange.GroupUpdated(
                    topic.streamId(), topic.id(), entry.with(entry.options().pausedBecause(reason)));
        });
    }
}
