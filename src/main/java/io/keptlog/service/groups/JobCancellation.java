// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.groups;

import io.keptlog.domain.Deadline;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.catalog.CallerCheck;
import io.keptlog.domain.catalog.TopicEntry.GroupEntry;
import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.domain.claims.Decided;
import io.keptlog.service.FormatGate;
import io.keptlog.service.groups.ClaimService.Group;
import io.keptlog.service.groups.ClaimService.GroupName;
import io.keptlog.storage.Catalog;
import io.keptlog.storage.Format;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** Cancels jobs. The caller checks the permission first, and a long call repeats that check. Thread-safe. */
public final class JobCancellation {
    /** The group gets this long to read its backlog up to the job. It keeps what it has read, so a repeated call gets further. */
    private static final int READING_MAX_MILLIS = 20_000;

    private final Catalog catalog;
    private final JobLookup lookup;
    private final ClaimService claims;

    public JobCancellation(Catalog catalog, JobLookup lookup, ClaimService claims) {
        this.catalog = catalog;
        this.lookup = lookup;
        this.claims = claims;
    }

    /**
     * Makes sure that the job is never handed out again, and returns it as it is afterwards.
     *
     * @throws KeptlogException as {@link JobLookup#find}, and SERVER_BUSY if the group cannot reach the job now
     */
    public FoundJob cancel(JobAddress address) {
        FoundJob job = lookup.find(address);
        if (job.status().isEndedOrDead()) {
            return job;
        }
        KeptlogException unreached = cancel(address.group(), job.partition(), job.group(), new long[] {job.offset()});
        if (unreached != null) {
            throw unreached;
        }
        return lookup.find(address);
    }

    /**
     * Cancels jobs of one partition in one step, unless the group must first read a long backlog.
     *
     * @param offsets ascending, and not empty
     * @return null if all are cancelled. Otherwise it is the error for the jobs that the group could not reach
     */
    @Nullable
    KeptlogException cancel(GroupName name, PartitionSpec partition, GroupEntry group, long[] offsets) {
        // Only a group that protects its jobs stores decisions about them.
        claims.beginDecisions(name);
        var enough = Deadline.inMillis(READING_MAX_MILLIS);
        Decided decided;
        do {
            CallerCheck.current().ifOld();
            decided = lookup.calls(partition, group).cancel(offsets);
        } while (decided.nextOffset() != null && !enough.passed());
        if (decided.nextOffset() == null && decided.limit() == null) {
            return null;
        }
        return KeptlogException.retryable(
                ErrorCode.SERVER_BUSY,
                "The job was not cancelled, because the group has not read that far. "
                        + Objects.requireNonNullElse(decided.limit(), "Call again."),
                1);
    }

    /**
     * Skips the jobs of this task and name that are neither running nor dead, and returns their number. A name can be in
     * any partition, because its jobs may have keys of their own. After an error, some of them may be skipped.
     *
     * @param task null for the jobs that have none
     * @throws KeptlogException SERVER_BUSY if the group cannot read to the end of a partition now
     */
    public long cancelWaiting(GroupName groupName, @Nullable String task, String name) {
        new FormatGate(catalog).require(Format.MANAGE_JOBS, "Jobs with names");
        Group group = Group.find(catalog.state(), groupName);
        var enough = Deadline.inMillis(READING_MAX_MILLIS);
        if (!group.entry().claimed()) {
            // A call that is about nothing must not make the group hold back retention.
            if (callAll(group, new ClaimCall.CancelName(task, name, true), enough) == 0) {
                return 0;
            }
            group = claims.beginDecisions(groupName);
        }
        return callAll(group, new ClaimCall.CancelName(task, name, false), enough);
    }

    private long callAll(Group group, ClaimCall.CancelName call, Deadline enough) {
        long count = 0;
        String limit = null;
        for (PartitionSpec partition : group.topic().specs()) {
            Decided decided;
            do {
                CallerCheck.current().ifOld();
                decided = lookup.call(partition, group.entry(), call);
            } while (decided.nextOffset() != null && !enough.passed());
            count += decided.count();
            if (decided.nextOffset() != null || decided.limit() != null) {
                limit = Objects.requireNonNullElse(decided.limit(), "Call again.");
            }
        }
        if (limit != null && (count == 0 || !call.dryRun())) {
            throw KeptlogException.retryable(
                    ErrorCode.SERVER_BUSY,
                    "Jobs of this name may be left, because the group has not read all its jobs. " + limit,
                    1);
        }
        return count;
    }
}
