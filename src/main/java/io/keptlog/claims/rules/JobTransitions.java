// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims.rules;

import io.keptlog.claims.state.Change;
import io.keptlog.claims.state.Change.Claim;
import io.keptlog.claims.state.Change.Counts;
import io.keptlog.claims.state.Change.Totals;
import io.keptlog.claims.state.Change.Transition;
import io.keptlog.claims.state.ClaimState;
import io.keptlog.claims.state.DeliveryState;
import io.keptlog.claims.state.Job;
import io.keptlog.claims.state.OffsetRanges;
import io.keptlog.claims.state.PendingChanges;
import io.keptlog.claims.state.Phase;
import io.keptlog.claims.state.Reason;
import io.keptlog.claims.state.Window;
import io.keptlog.domain.claims.BatchCounts;
import io.keptlog.domain.claims.DeadLetterCopy;
import io.keptlog.domain.claims.Grant;
import io.keptlog.domain.message.Slice.Gap;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.stream.Stream;

/**
 * Moves jobs from one {@link Phase} to another, and updates the group's counters and claims to match. The rules for
 * workers and the rules for operators both use this class. Not thread-safe.
 */
public final class JobTransitions {

    private final ClaimState state;
    private final Window window;
    private final PendingChanges changes;
    private final JobEnds ends;

    JobTransitions(ClaimState state, PendingChanges changes, JobEnds ends) {
        this.ends = ends;
        this.state = state;
        this.window = state.window;
        this.changes = changes;
    }

    /**
     * Records that a handler may have started these jobs. Call it before a transition that takes such a delivery out of
     * their count.
     */
    public void markBegun(List<Job> jobs) {
        OffsetRanges marked = OffsetRanges.of(
                jobs.stream().filter(job -> !job.begun && (job.expiresMillis != 0 || job.name != null)));
        if (changes.storesBegunJobs && !marked.isEmpty()) {
            changes.make(new Change.Begun(marked));
        }
    }

    public void markFailedForGood(OffsetRanges offsets) {
        if (!offsets.isEmpty()) {
            changes.make(new Change.FailedForGood(offsets));
        }
    }

    /**
     * Builds the reply to a claim or a receive. Call it before the jobs change to a running phase, because it adds this
     * delivery to their counts itself.
     */
    static Grant grant(
            long token,
            long leaseMillis,
            List<Job> jobs,
            List<Gap> gaps,
            boolean leaseExpired,
            List<BatchCounts> batches) {
        var offsets = new long[jobs.size()];
        var deliveries = new int[jobs.size()];
        Map<Long, DeadLetterCopy> copies = new HashMap<>();
        Map<Long, Long> returned = new HashMap<>();
        for (int i = 0; i < offsets.length; i++) {
            Job job = jobs.get(i);
            offsets[i] = job.offset;
            deliveries[i] = job.deliveries + 1;
            if (job.copy != null) {
                copies.put(job.offset, job.copy);
                returned.put(job.offset, job.returnedMillis);
            }
        }
        return new Grant(
                token,
                leaseMillis,
                offsets,
                deliveries,
                gaps,
                leaseExpired || !copies.isEmpty() || !batches.isEmpty()
                        ? new Grant.Past(leaseExpired, copies, returned, batches.isEmpty() ? null : batches)
                        : null);
    }

    /** Moves the jobs to their targets. A cancelled job is running, and must never run again, so it ends as skipped instead. */
    void apply(List<Job> jobs, Function<Job, DeliveryState> target) {
        if (jobs.isEmpty()) {
            return;
        }
        List<Job> goingOn = notCancelled(jobs);
        List<Transition> transitions = ClaimState.transitions(goingOn, job -> {
            DeliveryState next = legal(job, keepingFailure(job, target.apply(job)));
            if (next.phase() == Phase.DEAD) {
                changes.events.died(job);
            }
            return next;
        });
        if (goingOn.size() < jobs.size()) {
            ends.end(OffsetRanges.of(jobs.stream().filter(this::isCancelled)), JobEnds.Cause.SKIPPED);
        }
        int died = 0;
        for (Transition transition : transitions) {
            changes.make(transition);
            died += transition.to().phase() == Phase.DEAD ? transition.offsets().toArray().length : 0;
        }
        if (died > 0) {
            Counts counts = state.counts();
            changes.make(new Counts(counts.deadLetters() + died, counts.consecutiveDead() + died, counts.lost()));
        }
    }

    List<Job> notCancelled(List<Job> jobs) {
        return state.cancelled.isEmpty()
                ? jobs
                : jobs.stream().filter(job -> !isCancelled(job)).toList();
    }

    private boolean isCancelled(Job job) {
        return state.cancelled.contains(job.offset);
    }

    /** Ends the cancelled jobs that have stopped running without a transition, because the lease of their SQS receive has ended. */
    void skipStoppedCancelled() {
        long[] stopped = state.cancelled.stream()
                .mapToLong(Long::longValue)
                .filter(offset -> {
                    Job job = window.get(offset);
                    return job == null || !job.phase.isRunning();
                })
                .toArray();
        ends.end(OffsetRanges.of(stopped), JobEnds.Cause.SKIPPED);
    }

    /** A job that has failed for good keeps the reason of that failure, however the deliveries for its hook end. */
    private static DeliveryState keepingFailure(Job job, DeliveryState next) {
        return job.failedForGood && job.phase.isRunning() && !job.reason.is(Reason.Cause.NONE)
                ? next.because(job.reason)
                : next;
    }

    private static DeliveryState legal(Job job, DeliveryState next) {
        if (!job.phase.mayBecome(next.phase())) {
            throw new IllegalStateException(
                    "job " + job.offset + " cannot go from " + job.phase + " to " + next.phase());
        }
        return next;
    }

    void countFailed(int deliveries) {
        if (deliveries > 0) {
            changes.make(new Totals(state.totals().done(), state.totals().failed() + deliveries));
        }
    }

    void resetConsecutiveDead() {
        if (state.counts().consecutiveDead() > 0) {
            changes.make(
                    new Counts(state.counts().deadLetters(), 0, state.counts().lost()));
        }
    }

    /**
     * Takes the released jobs out of the claim. It also takes out the claim's later jobs that share a key with a job in
     * {@code comingAgain}, because they must wait for that job. The delivery of those later jobs does not count.
     */
    void returnSuccessors(Claim claim, List<Job> released, List<Job> comingAgain) {
        List<Job> successors = successors(claim, comingAgain);
        apply(successors, job -> DeliveryState.waiting(job).uncounted());
        var gone = OffsetRanges.of(Stream.concat(released.stream(), successors.stream()));
        if (!gone.isEmpty()) {
            changes.make(new Change.Released(claim.token(), gone));
            endIfEmpty(claim);
        }
    }

    /** Returns the later jobs of the claim that share a key with one of these jobs. */
    List<Job> successors(Claim claim, List<Job> jobs) {
        var visited = new HashSet<Long>();
        var successors = new TreeMap<Long, Job>();
        for (Job job : jobs) {
            // A claim gets only consecutive jobs of a key, so the walk can stop at the first job outside the claim.
            long offset = Objects.requireNonNull(window.get(job.offset)).after;
            while (claim.offsets().contains(offset) && visited.add(offset)) {
                Job next = Objects.requireNonNull(window.get(offset));
                if (holds(claim, next)) {
                    successors.put(offset, next);
                }
                offset = next.after;
            }
        }
        return List.copyOf(successors.values());
    }

    public List<Job> leasedBy(Claim claim) {
        var jobs = new ArrayList<Job>();
        OffsetRanges offsets = claim.offsets();
        for (int range = 0; range < offsets.ranges(); range++) {
            window.forEach(offsets.from(range), offsets.to(range), job -> {
                if (holds(claim, job)) {
                    jobs.add(job);
                }
            });
        }
        return jobs;
    }

    static boolean holds(Claim claim, Job job) {
        return job.phase == Phase.CLAIMED && claim.hasMarked(job);
    }

    void endIfEmpty(Claim claim) {
        if (claim.open() && leasedBy(claim).isEmpty()) {
            changes.make(new Change.Ended(claim.token()));
        }
    }
}
