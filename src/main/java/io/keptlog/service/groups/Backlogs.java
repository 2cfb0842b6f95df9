// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.groups;

import io.keptlog.claims.steps.GroupStart;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.claims.ClaimCall.Decide.Action;
import io.keptlog.service.CatalogLookup;
import io.keptlog.service.OpenLogs;
import io.keptlog.service.groups.ClaimService.Group;
import io.keptlog.service.groups.ClaimService.GroupName;
import io.keptlog.service.groups.JobService.Outcome;
import io.keptlog.service.groups.JobService.Selection;
import io.keptlog.service.read.OffsetService;
import io.keptlog.storage.Catalog;
import io.keptlog.storage.PartitionLog;
import io.keptlog.storage.carry.CarryLog;
import java.time.InstantSource;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import org.jspecify.annotations.Nullable;

/** Finds where a group's backlog before a time or an offset ends, and skips that backlog. Thread-safe. */
public final class Backlogs {
    public static final String BEFORE = "before";
    public static final String BEFORE_OFFSET = "before_offset";
    public static final String PARTITION_ID = "partition_id";

    private static final int OPENING_MAX_MILLIS = 5_000;

    private final Catalog catalog;
    private final OpenLogs openLogs;
    private final OffsetService offsets;
    private final JobService jobs;
    private final InstantSource clock;

    public Backlogs(Catalog catalog, OpenLogs openLogs, OffsetService offsets, JobService jobs, InstantSource clock) {
        this.catalog = catalog;
        this.openLogs = openLogs;
        this.offsets = offsets;
        this.jobs = jobs;
        this.clock = clock;
    }

    /**
     * @param ends the exclusive end of the backlog in each chosen partition
     * @param time the time that the ends stand for, in a form that means the same in a later call; null for an offset
     */
    public record Limit(
            Map<PartitionSpec, Long> ends, @Nullable String time) {}

    /**
     * @param text as the option {@code start}
     * @param partitionId null for all partitions
     */
    public Limit beforeTime(GroupName name, String text, @Nullable Long partitionId) {
        StartPoint point = StartPoint.parse(text, BEFORE, clock.instant(), ErrorCode.INVALID_FORMAT);
        Map<PartitionSpec, Long> ends = new LinkedHashMap<>();
        for (PartitionSpec partition : partitions(name, partitionId)) {
            PartitionLog log = open(partition);
            ends.put(partition, point.isNow() ? log.status().visibleEnd() : offsetAt(point.micros(), log));
        }
        return new Limit(ends, point.time());
    }

    private long offsetAt(long micros, PartitionLog log) {
        long offset = GroupStart.offset(micros, log);
        CarryLog carry = offset <= log.status().firstOffset() ? openLogs.carryLog(catalog, log.spec()) : null;
        return carry == null ? offset : GroupStarts.firstCarried(micros, offset, carry);
    }

    /** @param partitionId may be null if the topic has only one partition */
    public Limit beforeOffset(GroupName name, long offset, @Nullable Long partitionId) {
        List<PartitionSpec> partitions = partitions(name, partitionId);
        if (partitions.size() != 1) {
            throw new KeptlogException(
                    ErrorCode.BAD_REQUEST,
                    "'before_offset' needs 'partition_id', because each partition has its own offsets.",
                    PARTITION_ID);
        }
        long end = open(partitions.getFirst()).status().visibleEnd();
        if (offset < 0 || offset > end) {
            throw new KeptlogException(
                    ErrorCode.INVALID_OFFSET,
                    "'before_offset' must be from 0 to " + end + ", the offset of the next message.",
                    BEFORE_OFFSET);
        }
        return new Limit(Map.of(partitions.getFirst(), offset), null);
    }

    /**
     * Skips the selected jobs. A group that stores its own offsets passes its backlog by those offsets, because its
     * readers know no other state of a job.
     */
    public Outcome skip(GroupName name, Selection selection, boolean dryRun) {
        Group group = Group.find(catalog.state(), name);
        Limit before = selection.before();
        if (before == null || !selection.isWholeBacklog() || !storesOffsets(group)) {
            return jobs.decide(name, Action.SKIP, selection, dryRun);
        }
        long count = 0;
        for (Map.Entry<PartitionSpec, Long> end : before.ends().entrySet()) {
            var place = OffsetService.Place.ofGroup(end.getKey(), group.entry().id());
            PartitionLog log = open(end.getKey());
            OptionalLong stored = offsets.find(place);
            long next = stored.isPresent() ? stored.getAsLong() + 1 : GroupStart.first(group.entry(), log);
            long passed =
                    Math.max(0, end.getValue() - Math.max(next, log.status().firstOffset()));
            if (passed > 0 && !dryRun) {
                offsets.store(place, end.getValue() - 1);
            }
            count += passed;
        }
        return new Outcome(count, false, group.entry().options().paused(), null);
    }

    private boolean storesOffsets(Group group) {
        return !group.entry().storesJobs()
                && group.topic().specs().stream()
                        .anyMatch(partition -> offsets.find(OffsetService.Place.ofGroup(
                                        partition, group.entry().id()))
                                .isPresent());
    }

    private List<PartitionSpec> partitions(GroupName name, @Nullable Long partitionId) {
        Group group = Group.find(catalog.state(), name);
        return partitionId == null
                ? group.topic().specs()
                : List.of(CatalogLookup.partition(group.topic(), partitionId));
    }

    private PartitionLog open(PartitionSpec partition) {
        return openLogs.require(partition, Deadline.inMillis(OPENING_MAX_MILLIS), ErrorCode.TRANSIENT_NOT_ACCEPTED);
    }
}
