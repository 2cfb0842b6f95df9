// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims.rules;

import io.keptlog.claims.state.Change.Claim;
import io.keptlog.claims.state.ClaimState;
import io.keptlog.claims.state.Job;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.domain.claims.ClaimCall.Release;
import io.keptlog.domain.claims.ClaimCall.Report.Entry;
import io.keptlog.domain.claims.JobOutcome;
import io.keptlog.domain.claims.JobValue;
import io.keptlog.domain.claims.Reported;
import io.keptlog.domain.claims.Reported.Effect;
import io.keptlog.domain.claims.Reported.Refusal;
import io.keptlog.domain.claims.ResultLoss;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.LongPredicate;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Applies one {@link ClaimCall.Report} to a machine. The rules for a job are those of an acknowledgement or a release,
 * but a job that breaks one is refused alone, and the others go on. Use an object once, inside a step.
 */
public final class ReportRules {
    /** Says why results cannot be kept until an operator acts. The reason is a sentence for the worker. */
    public record NotKept(ResultLoss.Cause cause, String reason) {}

    private final ClaimMachine machine;
    private final ClaimCall.Report call;
    private final @Nullable NotKept notKept;
    private final List<Refusal> refused = new ArrayList<>();
    private final List<Effect> effects = new ArrayList<>();
    private @Nullable String progressNotKept;

    /** @param notKept why the results in the call must be dropped, or null if they are kept */
    public ReportRules(ClaimMachine machine, ClaimCall.Report call, @Nullable NotKept notKept) {
        this.machine = machine;
        this.call = call;
        this.notKept = notKept;
    }

    public Reported apply() {
        call.unanswered().forEach(this::withdraw);
        // Extensions go first, because the outcomes may end their claims.
        call.extensions().forEach(this::extend);
        // A success resets the count of dead letters in a row, so only the failures after the last success may follow
        // it.
        List<Entry> all = call.outcomes();
        int successesEnd = all.size();
        while (successesEnd > 0 && all.get(successesEnd - 1).outcome().release() != null) {
            successesEnd--;
        }
        byClaim(all.subList(0, successesEnd), one -> one.release() != null).forEach(this::release);
        byClaim(all.subList(0, successesEnd), one -> one.release() == null).forEach(this::finish);
        byClaim(all.subList(successesEnd, all.size()), one -> true).forEach(this::release);
        return new Reported(refused, effects, notKept == null ? null : notKept.reason(), progressNotKept, null);
    }

    private record OfJob(long offset, JobOutcome outcome) {}

    /**
     * Returns the chosen outcomes by token, in the order of their offsets. If a job has several, the first one counts.
     */
    private static Map<Long, List<OfJob>> byClaim(List<Entry> entries, Predicate<JobOutcome> chosen) {
        var claims = new LinkedHashMap<Long, List<OfJob>>();
        boolean isAscending = true;
        for (Entry entry : entries) {
            if (chosen.test(entry.outcome())) {
                List<OfJob> jobs = claims.computeIfAbsent(entry.token(), token -> new ArrayList<>());
                for (long offset : entry.outcome().offsets()) {
                    isAscending &= jobs.isEmpty() || jobs.getLast().offset < offset;
                    jobs.add(new OfJob(offset, entry.outcome()));
                }
            }
        }
        if (!isAscending) {
            claims.replaceAll((token, jobs) -> sortedFirsts(jobs));
        }
        return claims;
    }

    private static List<OfJob> sortedFirsts(List<OfJob> jobs) {
        jobs.sort(Comparator.comparingLong(OfJob::offset));
        List<OfJob> firsts = new ArrayList<>(jobs.size());
        for (OfJob job : jobs) {
            if (firsts.isEmpty() || firsts.getLast().offset != job.offset) {
                firsts.add(job);
            }
        }
        return firsts;
    }

    private void withdraw(long token) {
        Claim claim = machine.state().claims.get(token);
        if (claim != null && claim.userId() == call.userId()) {
            machine.withdraw(new ClaimCall.Withdraw(token, new long[0]));
        }
    }

    private void extend(ClaimCall.Extend extension) {
        try {
            Claim claim = machine.extend(extension);
            String dropped = machine.report(claim, Objects.requireNonNullElse(extension.progress(), List.of()));
            progressNotKept = dropped == null ? progressNotKept : dropped;
            effects.add(new Effect(claim.token(), 0, List.of(), claim.leaseMillis(), machine.cancelledIn(claim)));
        } catch (KeptlogException e) {
            refuse(extension.token(), null, e.code());
        }
    }

    private void finish(long token, List<OfJob> outcomes) {
        Claim claim = claimOf(token, outcomes);
        if (claim == null) {
            return;
        }
        var jobs = new ArrayList<Job>(outcomes.size());
        var accepted = new long[outcomes.size()];
        LongPredicate isAccepted = offset -> Arrays.binarySearch(accepted, 0, jobs.size(), offset) >= 0;
        var results = new ArrayList<JobValue>();
        // The jobs of a key are in the order of their offsets within a claim.
        for (OfJob one : outcomes) {
            try {
                Job job = machine.toAcknowledge(claim, one.offset, isAccepted);
                byte[] result = one.outcome.result();
                if (job != null) {
                    accepted[jobs.size()] = one.offset;
                    jobs.add(job);
                    if (result != null) {
                        results.add(new JobValue(one.offset, result));
                    }
                }
            } catch (KeptlogException e) {
                refuse(token, one.offset, e.code());
            }
        }
        if (!jobs.isEmpty()) {
            machine.finish(claim, jobs, call.worker(), results, notKept == null ? null : notKept.cause());
            effects.add(new Effect(token, jobs.size(), List.of(), 0, List.of()));
        }
    }

    private void release(long token, List<OfJob> outcomes) {
        Claim claim = claimOf(token, outcomes);
        if (claim == null) {
            return;
        }
        ClaimState state = machine.state();
        var jobs = new ArrayList<Job>();
        var byOffset = new HashMap<Long, JobOutcome>();
        for (OfJob one : outcomes) {
            Job job = state.window.get(one.offset);
            if (job != null && JobTransitions.holds(claim, job)) {
                jobs.add(job);
                byOffset.put(one.offset, one.outcome);
            } else if (!isRepeated(claim, one.offset, one.outcome)) {
                refuse(token, one.offset, ErrorCode.CLAIM_EXPIRED);
            }
        }
        if (!jobs.isEmpty()) {
            List<Long> offsets = jobs.stream().map(job -> job.offset).toList();
            machine.release(claim, jobs, job -> asRelease(token, Objects.requireNonNull(byOffset.get(job.offset))));
            effects.add(new Effect(token, 0, offsets, 0, List.of()));
        }
    }

    /**
     * Returns whether this outcome needs no refusal, because the job has already been released from the claim. That is
     * so if the worker repeats its call, or if the server has taken the job back because an earlier job of its key
     * comes again. In that second case, the job will run again, so a rejection has had no effect and is refused.
     */
    private boolean isRepeated(Claim claim, long offset, JobOutcome outcome) {
        Job job = machine.state().window.get(offset);
        boolean comesAgain = job != null && job.isAlive() && !job.failedForGood && claim.hasMarked(job);
        return claim.released().contains(offset) && !(comesAgain && outcome.release() == Release.Outcome.REJECT);
    }

    private Release asRelease(long token, JobOutcome outcome) {
        return new Release(
                call.userId(),
                token,
                Objects.requireNonNull(outcome.release()),
                outcome.offsets(),
                outcome.delayMillis(),
                outcome.reason(),
                outcome.minDelayMillis(),
                outcome.onDead());
    }

    /**
     * Returns the claim, after it has refused and removed the outcomes of the jobs that are not part of it. If the
     * caller has no such claim, it refuses all outcomes and returns null.
     */
    private @Nullable Claim claimOf(long token, List<OfJob> outcomes) {
        Claim claim;
        try {
            claim = machine.find(token, call.userId());
        } catch (KeptlogException e) {
            outcomes.forEach(one -> refuse(token, one.offset, e.code()));
            return null;
        }
        if (outcomes.isEmpty() || claim.offsets().containsAll(outcomes.getFirst().offset, outcomes.getLast().offset)) {
            return claim;
        }
        Predicate<OfJob> isForeign = one -> !claim.offsets().contains(one.offset);
        outcomes.stream().filter(isForeign).forEach(one -> refuse(token, one.offset, ErrorCode.INVALID_OFFSET));
        outcomes.removeIf(isForeign);
        return claim;
    }

    private void refuse(long token, @Nullable Long offset, ErrorCode code) {
        String reason = switch (code) {
            case UNAUTHORIZED -> "This claim belongs to another user.";
            case INVALID_OFFSET -> "This job is not part of the claim.";
            case ACK_OUT_OF_ORDER -> "An earlier job of this job's key or partition is not done.";
            default ->
                offset == null
                        ? "This claim has ended, for example because its lease ran out."
                        : "This claim no longer holds the job, for example because its lease ran out.";
        };
        refused.add(new Refusal(token, offset, code, reason));
    }
}
