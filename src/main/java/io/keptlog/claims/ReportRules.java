// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims;

import io.keptlog.claims.Change.Claim;
import io.keptlog.claims.ResultStore.NotKept;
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
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Applies one {@link ClaimCall.Report} to a machine. The rules for a job are those of an acknowledgement or a release,
 * but a job that breaks one is refused alone, and the others go on. Use an object once, inside a step.
 */
final class ReportRules {
    private final ClaimMachine machine;
    private final ClaimCall.Report call;
    private final @Nullable NotKept notKept;
    private final List<Refusal> refused = new ArrayList<>();
    private final List<Effect> effects = new ArrayList<>();
    private @Nullable String progressNotKept;

    /** @param notKept why the results in the call must be dropped, or null if they are kept */
    ReportRules(ClaimMachine machine, ClaimCall.Report call, @Nullable NotKept notKept) {
        this.machine = machine;
        this.call = call;
        this.notKept = notKept;
    }

    Reported apply() {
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

    /** Returns the chosen outcomes by token and offset. If a job has several, the first one counts. */
    private static Map<Long, SortedMap<Long, JobOutcome>> byClaim(List<Entry> entries, Predicate<JobOutcome> chosen) {
        var claims = new LinkedHashMap<Long, SortedMap<Long, JobOutcome>>();
        for (Entry entry : entries) {
            if (chosen.test(entry.outcome())) {
                SortedMap<Long, JobOutcome> jobs = claims.computeIfAbsent(entry.token(), token -> new TreeMap<>());
                entry.outcome().offsets().forEach(offset -> jobs.putIfAbsent(offset, entry.outcome()));
            }
        }
        return claims;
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

    private void finish(long token, SortedMap<Long, JobOutcome> outcomes) {
        Claim claim = claimOf(token, outcomes);
        if (claim == null) {
            return;
        }
        var jobs = new ArrayList<Job>();
        var accepted = new HashSet<Long>();
        var results = new ArrayList<JobValue>();
        // The jobs of a key are in the order of their offsets within a claim.
        outcomes.forEach((offset, outcome) -> {
            try {
                Job job = machine.toAcknowledge(claim, offset, accepted::contains);
                byte[] result = outcome.result();
                if (job != null) {
                    jobs.add(job);
                    accepted.add(offset);
                    if (result != null) {
                        results.add(new JobValue(offset, result));
                    }
                }
            } catch (KeptlogException e) {
                refuse(token, offset, e.code());
            }
        });
        if (!jobs.isEmpty()) {
            machine.finish(claim, jobs, call.worker(), results, notKept == null ? null : notKept.cause());
            effects.add(new Effect(token, jobs.size(), List.of(), 0, List.of()));
        }
    }

    private void release(long token, SortedMap<Long, JobOutcome> outcomes) {
        Claim claim = claimOf(token, outcomes);
        if (claim == null) {
            return;
        }
        ClaimState state = machine.state();
        var jobs = new ArrayList<Job>();
        outcomes.forEach((offset, outcome) -> {
            Job job = state.window.get(offset);
            if (job != null && JobTransitions.holds(claim, job)) {
                jobs.add(job);
            } else if (!isRepeated(claim, offset, outcome)) {
                refuse(token, offset, ErrorCode.CLAIM_EXPIRED);
            }
        });
        if (!jobs.isEmpty()) {
            List<Long> offsets = jobs.stream().map(job -> job.offset).toList();
            machine.release(claim, jobs, job -> asRelease(token, Objects.requireNonNull(outcomes.get(job.offset))));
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
        boolean comesAgain = job != null && job.isAlive() && !job.failedForGood && job.mark.equals(claim.mark());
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
    private @Nullable Claim claimOf(long token, SortedMap<Long, JobOutcome> outcomes) {
        Claim claim;
        try {
            claim = machine.find(token, call.userId());
        } catch (KeptlogException e) {
            outcomes.keySet().forEach(offset -> refuse(token, offset, e.code()));
            return null;
        }
        List<Long> foreign = outcomes.keySet().stream()
                .filter(offset -> !claim.offsets().contains(offset))
                .toList();
        for (long offset : foreign) {
            refuse(token, offset, ErrorCode.INVALID_OFFSET);
            outcomes.remove(offset);
        }
        return claim;
    }

    private void refuse(long token, @Nullable Long offset, ErrorCode code) {
        String reason =
                switch (code) {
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
