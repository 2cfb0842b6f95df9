// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims;

import io.keptlog.claims.rules.ClaimMachine;
import io.keptlog.claims.state.Change.Claim;
import io.keptlog.claims.state.Job;
import io.keptlog.claims.state.JobCategory;
import io.keptlog.claims.state.OffsetRanges;
import io.keptlog.claims.state.Reason;
import io.keptlog.claims.state.Window.PickRequest;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.domain.claims.Grant;
import java.util.List;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Makes the one claim of a {@link ClaimCall.Fill}. A pick has either failing jobs or other jobs, so a claim can take
 * several picks. They take turns as separate claims would. Use an object once, inside a step.
 */
final class SlotFiller {
    private static final Logger LOG = LoggerFactory.getLogger(SlotFiller.class);

    /** This limits the time for which one claim holds the group's lock. */
    private static final int PICKS_MAX = 16;

    private final ClaimMachine machine;
    private final ClaimCall.Fill call;
    private final JobPicker picker;
    private final Function<PickRequest, @Nullable List<Job>> pick;
    private final boolean prefetches;
    private final int maxJobs;
    private final long token;

    private final OffsetRanges.Builder offsets = new OffsetRanges.Builder();
    private int count;
    private long payloadBytes;

    /** @param pick returns null if picking needs another step */
    SlotFiller(
            ClaimMachine machine,
            ClaimCall.Fill call,
            JobPicker picker,
            Function<PickRequest, @Nullable List<Job>> pick) {
        this.machine = machine;
        this.call = call;
        this.picker = picker;
        this.pick = pick;
        this.prefetches = call.prefetch() > 0 && machine.mayPrefetch();
        this.maxJobs = Math.min(ClaimCall.MESSAGES_MAX, call.slots() + (prefetches ? call.prefetch() : 0));
        this.token = machine.newToken(call.token());
    }

    /** Returns null if the claim needs another step. If it throws, it has claimed nothing. */
    @Nullable
    Grant fill() {
        List<Job> first = pick.apply(request());
        if (first == null) {
            return null;
        }
        boolean takesMore = !first.isEmpty() && mayJoinOthers(first);
        if (first.isEmpty() || !(call.first() || takesMore)) {
            return Grant.NOTHING;
        }
        boolean leaseExpired = first.getFirst().isAloneAfterExpiry();
        boolean alone = first.getFirst().alone;
        boolean failing = take(first);
        for (int picks = 1; takesMore && picks < PICKS_MAX && count < maxJobs; picks++) {
            // Otherwise the last pick has already taken all jobs that it could.
            boolean mayHaveMore = failing || machine.state().window.count(JobCategory.READY_FAILING) > 0;
            List<Job> further = mayHaveMore ? pickFurther() : List.of();
            takesMore = !further.isEmpty();
            failing = takesMore && take(further);
        }
        return grant(leaseExpired, alone);
    }

    private PickRequest request() {
        return new PickRequest(
                maxJobs - count,
                call.maxBytes() - payloadBytes,
                prefetches ? PickRequest.Kind.SLOTS_AND_PREFETCH : PickRequest.Kind.SLOTS);
    }

    private List<Job> pickFurther() {
        try {
            List<Job> jobs = pick.apply(request());
            return jobs != null && !jobs.isEmpty() && mayJoinOthers(jobs) ? jobs : List.of();
        } catch (KeptlogException e) {
            LOG.debug("A claim has fewer jobs than it asked for, and the next one gets the error: {}", e.reason());
            return List.of();
        }
    }

    /** Jobs whose last reply could not be sent stay among themselves, because one of them may be the cause. */
    private boolean mayJoinOthers(List<Job> jobs) {
        for (Job job : jobs) {
            if (job.reason.is(Reason.Cause.UNSENT)) {
                return false;
            }
        }
        Job first = jobs.getFirst();
        return !first.alone && payloadBytes + first.payloadBytes <= call.maxBytes();
    }

    /** Adds the jobs to the claim, and returns whether they are failing ones. */
    private boolean take(List<Job> jobs) {
        boolean failing = false;
        boolean runsHooks = Boolean.TRUE.equals(call.onDead());
        var unmarked = new OffsetRanges.Builder();
        for (Job job : jobs) {
            failing |= job.isFailing();
            offsets.add(job.offset);
            payloadBytes += job.payloadBytes;
            // Somebody has lowered the group's limit, or this job has had its last delivery through SQS.
            if (runsHooks
                    && !job.failedForGood
                    && job.hasNoTryLeft(machine.options().maxDeliveries())) {
                unmarked.add(job.offset);
            }
        }
        count += jobs.size();
        picker.countAsServed(machine, jobs);
        machine.lease(jobs, token);
        machine.transitions.markFailedForGood(unmarked.build());
        return failing;
    }

    private Grant grant(boolean leaseExpired, boolean alone) {
        // The delivery of a job that comes alone must count, or a job that kills its worker would come for ever.
        boolean prefetched = prefetches && !alone;
        var claim = new Claim(
                token,
                call.userId(),
                call.leaseMillis(),
                offsets.build(),
                OffsetRanges.NONE,
                prefetched ? Claim.Status.PREFETCHED : Claim.Status.OPEN);
        machine.open(claim);
        return FilledClaim.of(machine, claim, leaseExpired);
    }
}
