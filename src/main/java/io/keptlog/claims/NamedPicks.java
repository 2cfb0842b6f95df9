// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims;

import io.keptlog.claims.rules.ClaimMachine;
import io.keptlog.claims.state.Job;
import io.keptlog.claims.state.NameIndex;
import io.keptlog.claims.steps.ClaimMemory;
import io.keptlog.claims.steps.GroupPartition;
import io.keptlog.claims.steps.JobFetcher;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.storage.PartitionLog;
import java.util.List;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Keeps a job with a name from being handed out before the group has seen the later sends of that name. The group first
 * reads to the log's end, and then waits for the fsync without which a job may replace no other. Where it cannot, the
 * job is handed out anyway, which may cause an extra run. Only {@link #awaitSync} is called outside a step.
 */
final class NamedPicks {
    /** A finished wait counts for the next pick only if that comes within this time, and so belongs to the same call. */
    private static final long WAIT_COUNTS_MILLIS = 250;

    private final PartitionLog log;
    private final JobFetcher fetcher;
    private final ClaimMemory memory;
    private final ClaimMemory.Owner owner;

    private record Waited(boolean isSynced, Deadline countsUntil) {}

    private volatile boolean needsSync;
    private volatile @Nullable Waited waited;

    NamedPicks(GroupPartition partition, JobFetcher fetcher, ClaimMemory memory) {
        this.log = partition.log();
        this.fetcher = fetcher;
        this.memory = memory;
        this.owner = partition.memoryOwner();
    }

    /**
     * Returns the jobs that may be handed out, or null if the caller must call {@link #awaitSync} and try again in
     * another step.
     *
     * @param picker picks jobs without regard to their names, or returns null for another step
     */
    @Nullable
    List<Job> pick(ClaimMachine machine, Supplier<@Nullable List<Job>> picker) {
        fetcher.decideNames(machine);
        List<Job> jobs = picker.get();
        NameIndex names = machine.state().window.names;
        if (jobs != null && !names.isEmpty() && jobs.stream().anyMatch(NamedPicks::mayGiveWay)) {
            if (unread(machine) > 0 && memory.hasRoomToLookAhead(owner)) {
                jobs = readOn(machine) ? null : picker.get();
            }
            jobs = jobs == null ? null : decided(jobs, names);
        } else if (jobs != null && jobs.isEmpty() && mayFreeHeldJob(machine)) {
            needsSync = true;
            jobs = null;
        }
        if (jobs != null && waited != null) {
            waited = null;
        }
        return jobs;
    }

    private static boolean mayGiveWay(Job job) {
        return job.name != null;
    }

    /** Returns whether a wait for the fsync may let a job replace the retrying namesake that holds it. */
    private boolean mayFreeHeldJob(ClaimMachine machine) {
        Waited last = waited;
        return machine.names.hasUndecided()
                && machine.state().window.held() > 0
                && (last == null || last.countsUntil.passed());
    }

    private long unread(ClaimMachine machine) {
        return log.status().visibleEnd() - machine.intake.nextOffset();
    }

    /** Reads towards the log's end. Returns true if more is left, unless the senders are faster than the group. */
    private boolean readOn(ClaimMachine machine) {
        long unread = unread(machine);
        long end = machine.intake.nextOffset() + unread;
        try {
            return fetcher.readAhead(machine, () -> machine.intake.nextOffset() < end) && unread(machine) < unread;
        } catch (KeptlogException e) {
            // Damage later in the log must not hold up the jobs before it. The group's progress reports the damage.
            if (e.code() != ErrorCode.PARTITION_DAMAGED) {
                throw e;
            }
            return false;
        }
    }

    /**
     * Asks for a wait if a job may still be replaced. One wait is enough, because the jobs that are undecided afterwards
     * were sent during the call. Those are left for a later call, unless the log cannot be synced.
     */
    private @Nullable List<Job> decided(List<Job> jobs, NameIndex names) {
        Waited last = waited;
        if (jobs.stream().noneMatch(job -> mayGiveWay(job) && names.isInDoubt(job))) {
            return jobs;
        }
        if (last != null && !last.countsUntil.passed()) {
            List<Job> decided = jobs.stream()
                    .takeWhile(job -> !last.isSynced || !names.undecided.contains(job.offset))
                    .toList();
            if (!decided.isEmpty()) {
                return decided;
            }
        }
        needsSync = true;
        return null;
    }

    /** Waits for an fsync of the log if a pick has asked for that. Call it outside the group's lock. */
    void awaitSync(Deadline deadline) {
        if (needsSync) {
            boolean isSynced = fetcher.awaitSync(deadline);
            needsSync = false;
            waited = new Waited(isSynced, Deadline.inMillis(WAIT_COUNTS_MILLIS));
        }
    }
}
