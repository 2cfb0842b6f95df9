// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims;

import io.keptlog.claims.rules.ClaimMachine;
import io.keptlog.claims.state.Change.Claim;
import io.keptlog.claims.state.Job;
import io.keptlog.claims.state.Reason;
import io.keptlog.domain.claims.BatchCounts;
import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.domain.claims.DeadLetterCopy;
import io.keptlog.domain.claims.Grant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.SortedSet;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * Builds the reply with a claim of {@code POST …/work} from the running jobs of that claim. It needs only what is stored,
 * so a repeated request gets the same reply after a restart or a failover. Use an object once, inside a step.
 */
final class FilledClaim {
    private final Map<Long, DeadLetterCopy> copies = new HashMap<>();
    private final Map<Long, Long> returnedMillis = new HashMap<>();
    private final Map<Long, String> lastReasons = new HashMap<>();
    private final SortedSet<Long> failedForGood = new TreeSet<>();
    private long payloadBytes;

    private FilledClaim() {}

    /** Returns null unless the user has a claim with this token. The lease of an open claim begins again. */
    static @Nullable Grant again(ClaimMachine machine, int userId, long token) {
        Claim claim = machine.knownToWorker(token);
        if (claim == null || claim.userId() != userId) {
            return null;
        }
        List<Job> jobs = machine.transitions.leasedBy(claim);
        if (!claim.open() || jobs.isEmpty()) {
            return Grant.nothing(Grant.Repeat.OVER);
        }
        machine.state().claims.noteGrantedAgain(token);
        // A job also comes alone if an operator has retried it, and then has neither an earlier delivery nor a reason.
        Job first = jobs.getFirst();
        boolean leaseExpired = first.alone && (first.deliveries > 1 || !first.reason.is(Reason.Cause.NONE));
        return of(machine, machine.extend(new ClaimCall.Extend(userId, token, null)), leaseExpired);
    }

    /** @param leaseExpired as in {@link Grant.Past} */
    static Grant of(ClaimMachine machine, Claim claim, boolean leaseExpired) {
        var filled = new FilledClaim();
        List<Job> jobs = machine.transitions.leasedBy(claim);
        var offsets = new long[jobs.size()];
        var deliveries = new int[jobs.size()];
        for (int i = 0; i < offsets.length; i++) {
            Job job = jobs.get(i);
            offsets[i] = job.offset;
            deliveries[i] = job.deliveries;
            filled.add(job);
        }
        List<BatchCounts> batches = machine.state().batches.countEnded(jobs);
        return new Grant(
                claim.token(),
                claim.leaseMillis(),
                offsets,
                deliveries,
                machine.intake.takeGaps(),
                new Grant.Past(leaseExpired, filled.copies, filled.returnedMillis, batches.isEmpty() ? null : batches),
                null,
                new Grant.Filled(
                        claim.status() == Claim.Status.PREFETCHED,
                        jobs.getFirst().alone,
                        filled.payloadBytes,
                        filled.lastReasons,
                        filled.failedForGood.isEmpty() ? null : List.copyOf(filled.failedForGood)),
                null);
    }

    private void add(Job job) {
        payloadBytes += job.payloadBytes;
        if (job.copy != null) {
            copies.put(job.offset, job.copy);
            returnedMillis.put(job.offset, job.returnedMillis);
        }
        if (!job.reason.text().isEmpty()) {
            lastReasons.put(job.offset, job.reason.text());
        }
        if (job.failedForGood) {
            failedForGood.add(job.offset);
        }
    }
}
