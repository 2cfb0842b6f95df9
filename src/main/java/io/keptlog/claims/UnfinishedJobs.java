// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims;

import io.keptlog.claims.rules.ClaimMachine;
import io.keptlog.claims.state.Job;
import io.keptlog.claims.state.JobCategory;
import io.keptlog.claims.state.Window;
import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.domain.claims.DeadLetterCopy;
import io.keptlog.domain.claims.Unfinished;
import java.util.HashMap;
import java.util.Map;
import java.util.stream.LongStream;

/**
 * Tells retention which messages a group still needs, and where the group's backlog begins. The listed jobs are stored
 * before the step ends, because retention relies on the list.
 */
final class UnfinishedJobs {
    private static final int LISTED_MAX = 10_000;

    private UnfinishedJobs() {}

    /**
     * @param readsOn whether the group will have read further by the next call. If so, the list ends at the first
     *     unread message, so that unread messages do not count as backlog yet
     */
    static Unfinished list(ClaimMachine machine, ClaimCall.ListUnfinished call, boolean readsOn) {
        Window window = machine.state().window;
        long end =
                readsOn ? Math.clamp(machine.intake.nextOffset(), call.fromOffset(), call.toOffset()) : call.toOffset();
        var offsets = LongStream.builder();
        Map<Long, DeadLetterCopy> copies = new HashMap<>();
        long backlog = Long.MAX_VALUE;
        int listed = 0;
        for (Job job = window.next(JobCategory.ALL, call.fromOffset());
                job != null && job.offset < end;
                job = window.next(JobCategory.ALL, job.offset + 1)) {
            if (listed++ == LISTED_MAX) {
                end = job.offset;
                break;
            }
            offsets.add(job.offset);
            machine.changes.relyOnJobsBefore(job.offset + 1);
            if (job.copy != null) {
                copies.put(job.offset, job.copy);
            } else if (backlog == Long.MAX_VALUE && isBacklog(machine, job)) {
                backlog = job.offset;
            }
        }
        long unseen = Math.max(call.fromOffset(), window.endOffset());
        return new Unfinished(
                offsets.build().toArray(),
                end,
                unseen < end ? Math.min(backlog, unseen) : backlog,
                window.endOffset(),
                copies);
    }

    /**
     * Returns whether the job is ordinary backlog, which workers will finish soon. Such a job is not worth copying to
     * the carry log, which keeps unfinished jobs after retention has deleted their segment.
     *
     * <p>A job is backlog if it awaits its first delivery or is in it, unless the group has left it far behind, as
     * happens when its worker has died. If the job waits behind other jobs of its key, the first of those must also
     * await its first delivery or be backlog.
     */
    private static boolean isBacklog(ClaimMachine machine, Job job) {
        Window window = machine.state().window;
        long running = window.count(JobCategory.RUNNING);
        long waiting = machine.intake.backlog() + window.count(JobCategory.UNREAD);
        long passed = window.endOffset() - job.offset - waiting - running;
        if (job.phase.isRunning()) {
            return job.deliveries == 1 && passed <= 2 * running;
        }
        if (!job.isUntried() || passed > 2 * (running + waiting)) {
            return false;
        }
        Job first = job.before == Job.NONE ? job : window.first(job);
        return first.isUntried() || isBacklog(machine, first);
    }
}
