// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims;

import io.keptlog.claims.rules.ClaimMachine;
import io.keptlog.claims.rules.JobIntake;
import io.keptlog.claims.state.JobCategory;
import io.keptlog.claims.state.Page;
import io.keptlog.claims.steps.ClaimMemory;
import io.keptlog.claims.steps.GroupPartition;
import io.keptlog.claims.steps.GroupStatus;
import io.keptlog.claims.steps.StepExecutor;
import io.keptlog.claims.steps.StepExecutor.Caller;
import io.keptlog.domain.Deadline;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps one group in one partition within the {@link ClaimMemory} budget and its limit of jobs. It evicts jobs when the
 * group must shrink, and tells operators why new messages wait. Thread-safe.
 */
final class JobLimiter {
    private static final Logger LOG = LoggerFactory.getLogger(JobLimiter.class);
    private static final long LOG_EVERY_MILLIS = 10 * 60_000;

    private final GroupPartition partition;
    private final StepExecutor executor;
    private final ClaimMemory memory;
    private final ClaimMemory.Owner owner;
    /**
     * The monotonic time before which the reason for waiting is not logged again. It is used only under the group's
     * lock.
     */
    private long logAtMillis;

    JobLimiter(GroupPartition partition, StepExecutor executor, ClaimMemory memory) {
        this.partition = partition;
        this.executor = executor;
        this.memory = memory;
        this.owner = partition.memoryOwner();
    }

    boolean hasRoomToReadAhead() {
        return memory.hasRoomToReadAhead();
    }

    boolean mustEvict() {
        GroupStatus status = executor.status();
        return status.fullOfMoved() || (status.canEvict() && memory.mustEvict(owner));
    }

    /** The survivors of ended jobs go early, so that they do not keep a group from reading ahead for its open jobs. */
    boolean mustShrinkHistory() {
        GroupStatus status = executor.status();
        return (status.canShrinkHistory() && memory.isShortFor(owner))
                || (status.isMostlySurvivors() && !memory.hasRoomToLookAhead(owner));
    }

    /** Frees memory by forgetting a part of what is known only about ended jobs. */
    void shrinkHistory(Deadline deadline) {
        executor.run(Caller.READ_ONLY, deadline, machine -> {
            if (mustShrinkHistory()) {
                machine.ends.history.shrink();
                // The last snapshot has the history too. A new one is cheap unless the group has many jobs.
                if (machine.state().window.count(JobCategory.ALL) <= Page.JOBS_MAX) {
                    machine.changes.requestSnapshot();
                }
            }
        });
    }

    /**
     * Frees memory. If most jobs are moved dead letters, it forgets the oldest of those. Otherwise it evicts the newest
     * jobs that can be read from the log again.
     */
    void evict(Deadline deadline) {
        executor.run(Caller.READ_ONLY, deadline, machine -> {
            if (machine.intake.isMostlyMoved() && mustEvict()) {
                LOG.warn(
                        "A group must make room, and forgets its oldest moved dead letters. They stay in their topic, but"
                                + " can no longer be retried: {} messages={}",
                        partition,
                        machine.intake.forgetOldestMoved());
            } else if (!memory.mustEvict(owner) || !machine.intake.evictNewest()) {
                return;
            }
            machine.state().window.packOpenPages();
            // The last snapshot is kept in memory and still has the evicted jobs, so only a new one frees their memory.
            machine.changes.requestSnapshot();
        });
    }

    /**
     * Returns a sentence that says which limit keeps the group from reading new messages, or null if no message is
     * waiting for room. It also logs the sentence from time to time. Call it only inside a step.
     */
    @Nullable
    String reason(ClaimMachine machine) {
        JobIntake.Limit limit = machine.intake.limit();
        if (limit == null
                || machine.intake.restIsDelayed()
                || machine.intake.nextOffset() >= partition.log().status().visibleEnd()) {
            return null;
        }
        String reason = "New messages wait, because "
                + switch (limit) {
                    case JOBS -> JobIntake.JOBS_MAX + " older ones are not finished, which is the limit.";
                    case MEMORY ->
                        "the server's memory for claims is used up. " + largestOwner()
                                + " Retry or skip its jobs, or give the server a larger heap.";
                };
        if (machine.now().millis() >= logAtMillis) {
            logAtMillis = machine.now().millis() + LOG_EVERY_MILLIS;
            LOG.warn("{}: {}", partition, reason);
        }
        return reason;
    }

    /**
     * Returns a sentence about the group that uses the most memory. It names another group only by ids, because the
     * reader may have no permission on that group's topic.
     */
    private String largestOwner() {
        Map.Entry<ClaimMemory.Owner, Long> largest = memory.largest(owner);
        ClaimMemory.Owner who = largest.getKey();
        String name = who.equals(owner)
                ? "This group"
                : "Group " + who.groupId() + " of topic " + who.topicId() + " in stream " + who.streamId();
        return name + " has the most: " + (largest.getValue() >> 10) + " of " + (memory.maxBytes() >> 10) + " KiB.";
    }
}
