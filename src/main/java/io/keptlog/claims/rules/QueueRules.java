// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims.rules;

import io.keptlog.claims.state.Change;
import io.keptlog.claims.state.ClaimState;
import io.keptlog.claims.state.DeliveryState;
import io.keptlog.claims.state.Job;
import io.keptlog.claims.state.JobCategory;
import io.keptlog.claims.state.Mark;
import io.keptlog.claims.state.OffsetRanges;
import io.keptlog.claims.state.PendingChanges;
import io.keptlog.claims.state.Phase;
import io.keptlog.claims.state.Reason;
import io.keptlog.claims.state.Window;
import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.domain.claims.Grant;
import io.keptlog.domain.claims.GroupOptions;
import io.keptlog.domain.claims.HandleResults.Outcome;
import io.keptlog.domain.claims.ReceiptHandle;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.random.RandomGenerator;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * The rules for an SQS queue: receiving and deleting messages, and changing their visibility. A receive creates no
 * claim. Instead, each {@link Job} holds its own lease and the mark of its receipt handle, so any number of messages
 * can be in flight, and they can be deleted in any order. This class is a part of {@link ClaimMachine}. Not
 * thread-safe.
 */
public final class QueueRules {
    private static final int REVIVED_AT_ONCE = 1_000;

    private final Window window;
    private final PendingChanges changes;
    private final JobTransitions transitions;
    private final JobEnds ends;
    private final RandomGenerator random;

    /**
     * The offset up to which {@link #reviveIfUnlimited} has checked the dead letters since the queue's deliveries
     * became unlimited.
     */
    private long revivedUpTo;

    QueueRules(
            ClaimState state,
            PendingChanges changes,
            JobTransitions transitions,
            JobEnds ends,
            RandomGenerator random) {
        this.window = state.window;
        this.changes = changes;
        this.transitions = transitions;
        this.ends = ends;
        this.random = random;
    }

    /**
     * Turns the picked jobs that have no try left into dead letters. As in SQS, this happens at the next
     * receive and not at the end of the lease, so that the last receipt handle works until then.
     *
     * @return how many jobs became dead letters
     */
    public int redrive(List<Job> picked, int maxDeliveries) {
        var exhausted = new ArrayList<Job>();
        for (Job job : picked) {
            if (job.hasNoTryLeft(maxDeliveries)) {
                exhausted.add(job);
            }
        }
        transitions.apply(exhausted, DeliveryState::dead);
        return exhausted.size();
    }

    /**
     * Turns those of the oldest failing jobs that have had their last delivery into dead letters, and returns how many.
     * This spares them from waiting behind the other jobs only to become dead letters.
     */
    public int redriveFailing(int max, int maxDeliveries) {
        return window.count(JobCategory.READY_FAILING) == 0
                ? 0
                : redrive(window.all(JobCategory.READY_FAILING, 0).limit(max).toList(), maxDeliveries);
    }

    /**
     * If the queue's deliveries are now unlimited, this makes the messages receivable again that had used up their
     * receives but could not be moved to a dead letter queue. Otherwise no SQS call could reach them.
     */
    void reviveIfUnlimited(GroupOptions options) {
        if (options.queue() == null || options.maxDeliveries() != GroupOptions.UNLIMITED_DELIVERIES) {
            revivedUpTo = 0;
        } else if (revivedUpTo != Long.MAX_VALUE) {
            List<Job> blocked = window.all(JobCategory.BLOCKED, revivedUpTo)
                    .limit(REVIVED_AT_ONCE)
                    .toList();
            revivedUpTo = blocked.size() < REVIVED_AT_ONCE ? Long.MAX_VALUE : blocked.getLast().offset + 1;
            transitions.apply(
                    blocked.stream()
                            .filter(job -> job.reason.is(Reason.Cause.LEASE_EXPIRED))
                            .toList(),
                    job -> DeliveryState.waiting(job).because(job.reason));
        }
    }

    /**
     * Returns the jobs at these offsets that were handed out by the receive with this mark, and have not changed since.
     * A job whose lease has merely run out is included.
     */
    List<Job> receivedWith(Mark mark, long[] offsets) {
        return Arrays.stream(offsets)
                .mapToObj(window::get)
                .filter(Objects::nonNull)
                .filter(job -> job.mark.equals(mark) && job.deliveries > 0)
                .filter(job -> job.phase == Phase.RECEIVED
                        || (job.phase == Phase.WAITING && job.reason.is(Reason.Cause.LEASE_EXPIRED)))
                .toList();
    }

    /**
     * Leases the jobs to an SQS client.
     *
     * @param jobs the result of {@link ClaimMachine#pick}
     */
    public Grant receive(List<Job> jobs, ClaimCall.Receive call) {
        if (jobs.isEmpty()) {
            return Grant.NOTHING;
        }
        Mark mark = newMark();
        // An SQS reply cannot report gaps in the log, so they are kept for the next claim. The missing messages are
        // logged and counted as lost in any case.
        Grant grant = JobTransitions.grant(mark.stored(), call.leaseMillis(), jobs, List.of(), false, List.of());
        changes.events.delivered(jobs);
        jobs.stream()
                .collect(Collectors.groupingBy(job -> job.deliveries + 1))
                .forEach((deliveries, alike) -> changes.make(new Change.Leased(
                        OffsetRanges.of(alike), deliveries, mark, call.userId(), call.leaseMillis())));
        return grant;
    }

    private Mark newMark() {
        Mark mark;
        do {
            mark = Mark.of(random.nextInt());
        } while (!mark.isDelivery());
        return mark;
    }

    public List<Outcome> delete(ClaimCall.Delete call) {
        List<Outcome> outcomes = call.handles().stream().map(this::check).toList();
        long[] offsets = IntStream.range(0, outcomes.size())
                .filter(i -> outcomes.get(i) == Outcome.DONE)
                .mapToLong(i -> call.handles().get(i).offset())
                .distinct()
                .toArray();
        if (offsets.length > 0) {
            Arrays.stream(offsets).forEach(offset -> changes.events.done(Objects.requireNonNull(window.get(offset))));
            ends.done(OffsetRanges.of(offsets), call.worker(), List.of(), null);
            transitions.resetConsecutiveDead();
        }
        return outcomes;
    }

    public List<Outcome> changeVisibility(ClaimCall.ChangeVisibility call, GroupOptions options) {
        var outcomes = new ArrayList<Outcome>();
        for (ClaimCall.ChangeVisibility.Entry entry : call.entries()) {
            Outcome outcome = check(entry.handle());
            if (outcome == Outcome.DONE) {
                Job job = Objects.requireNonNull(window.get(entry.handle().offset()));
                // An ended lease cannot be renewed under a limit of jobs in flight, because another job may have taken
                // its slot.
                boolean hadASlot =
                        options.maxInFlight() > 0 || (options.maxInFlightPerKey() > 0 && job.key != Job.NO_KEY);
                if (hadASlot && job.phase != Phase.RECEIVED && entry.leaseMillis() > 0) {
                    outcome = Outcome.STALE;
                } else {
                    changes.make(new Change.Leased(
                            OffsetRanges.of(job.offset), job.deliveries, job.mark, call.userId(), entry.leaseMillis()));
                }
            }
            outcomes.add(outcome);
        }
        return outcomes;
    }

    /**
     * Returns {@link Outcome#DONE} if the receipt handle is valid. A handle stays valid after its lease has ended,
     * until the message is received again.
     */
    private Outcome check(ReceiptHandle handle) {
        Job job = window.get(handle.offset());
        if (job == null || job.phase == Phase.MOVED) {
            return Outcome.GONE;
        }
        // A client can forge a handle despite its checksum, so a handle must never match an undelivered or claimed job.
        boolean received = job.phase == Phase.RECEIVED || (job.phase == Phase.WAITING && job.mark.isDelivery());
        return received && job.mark.stored() == handle.mark() ? Outcome.DONE : Outcome.STALE;
    }
}
