// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims;

import io.keptlog.claims.ResultStore.NotKept;
import io.keptlog.claims.StepExecutor.Caller;
import io.keptlog.claims.StepExecutor.Step;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.domain.claims.Grant;
import io.keptlog.domain.claims.GroupOptions;
import io.keptlog.domain.claims.ResultLoss;
import io.keptlog.domain.claims.Settled;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Carries out what workers ask of a group in one partition: claim, acknowledge, release and extend. A call returns once
 * its record is stored. Thread-safe.
 */
final class WorkerCalls {
    /**
     * An acknowledgement's step returns this instead of a count if it has acknowledged nothing, because the results in
     * memory must first be moved to the result log.
     */
    private static final int NO_ROOM = -1;

    private final StepExecutor executor;
    private final JobFetcher fetcher;
    private final JobPicker picker;
    private final LongPolls polls;
    private final DeadLetterMover deadLetters;
    private final DeadLetterCopies copies;
    private final Withdrawals withdrawals;
    private final ResultStore results;

    WorkerCalls(
            StepExecutor executor,
            JobFetcher fetcher,
            JobPicker picker,
            LongPolls polls,
            DeadLetterMover deadLetters,
            DeadLetterCopies copies,
            ResultStore results) {
        this.executor = executor;
        this.fetcher = fetcher;
        this.picker = picker;
        this.polls = polls;
        this.deadLetters = deadLetters;
        this.copies = copies;
        this.results = results;
        this.withdrawals = new Withdrawals(executor, polls);
    }

    Grant claim(ClaimCall.Claim call, Deadline deadline) {
        var half = Deadline.inNanos(deadline.remainingNanos() / 2);
        while (true) {
            Step<Optional<Grant>> step = executor.step(Caller.CLAIMER, deadline, machine -> attempt(machine, call));
            if (step.result().isPresent()) {
                return withdrawals.confirm(step.result().get(), step, deadline);
            }
            if (half.passed()) {
                throw JobFetcher.stillReading();
            }
            executor.letOthersIn();
        }
    }

    /** Tries to grant a claim within one step. Returns empty if the claim needs another step. */
    private Optional<Grant> attempt(ClaimMachine machine, ClaimCall.Claim call) {
        List<Job> jobs = picker.pick(machine, machine.pickRequest(call));
        GroupOptions options = machine.options();
        // If the group is an SQS queue, a picked job may have had its last delivery through SQS, and is then a dead
        // letter.
        if (jobs == null || (options.queue() != null && machine.queue.redrive(jobs, options.maxDeliveries()) > 0)) {
            return Optional.empty();
        }
        picker.countAsServed(machine, jobs);
        return Optional.of(jobs.isEmpty() ? Grant.NOTHING : machine.claim(jobs, call));
    }

    int withdraw(ClaimCall.Withdraw call, Deadline deadline) {
        return withdrawals.withdraw(call, deadline);
    }

    Settled acknowledge(ClaimCall.Acknowledge call, Deadline deadline) {
        NotKept notKept = call.results() != null && results.isDiskFull()
                ? new NotKept(ResultLoss.Cause.DISK_SPACE, "The disk is nearly full.")
                : null;
        while (call.results() != null && notKept == null) {
            if (deadline.passed()) {
                throw KeptlogException.retryable(
                        ErrorCode.TRANSIENT_NOT_ACCEPTED,
                        "Results arrive faster than they can be stored. Nothing was acknowledged.",
                        1);
            }
            try {
                Step<Integer> step = settle(
                        call.token(),
                        deadline,
                        machine -> ResultStore.hasRoom(machine) ? machine.acknowledge(call) : NO_ROOM);
                if (step.result() != NO_ROOM) {
                    return receipt(step, deadline);
                }
                notKept = results.makeRoom(deadline);
            } catch (KeptlogException e) {
                if (e.code() != ErrorCode.NO_SPACE) {
                    throw e;
                }
                // The record may fit without the results.
                notKept = new NotKept(ResultLoss.Cause.DISK_SPACE, "The disk is full.");
            }
        }
        ResultLoss.Cause cause = notKept == null ? null : notKept.cause();
        return receipt(settle(call.token(), deadline, machine -> machine.acknowledge(call, cause)), deadline)
                .withNotKept(notKept == null ? null : notKept.reason());
    }

    Settled release(ClaimCall.Release call, Deadline deadline) {
        Step<Integer> step = settle(call.token(), deadline, machine -> machine.release(call));
        Settled receipt = receipt(step, deadline);
        // Move dead letters before replying, so that a rejected message is normally in the dead letter topic when its
        // worker gets the receipt. A failed move does not fail the release.
        deadLetters.runIfDue(step.group(), deadline);
        return receipt;
    }

    private Step<Integer> settle(long token, Deadline deadline, Function<ClaimMachine, Integer> action) {
        Step<Integer> step = copies.stepAndRemove(Caller.WORKER, deadline, machine -> {
            fetcher.catchUp(machine, machine.keysNeededUpTo(token), deadline);
            return action.apply(machine);
        });
        polls.wakeAll();
        return step;
    }

    private Settled receipt(Step<Integer> step, Deadline deadline) {
        return new Settled(step.result(), step.written().storedOffset(), 0, executor.await(step, deadline));
    }

    private record Extended(Change.Claim claim, @Nullable String notKept, List<Long> cancelled) {}

    Settled extend(ClaimCall.Extend call, Deadline deadline) {
        Step<Extended> step = executor.step(Caller.WORKER, deadline, machine -> {
            Change.Claim claim = machine.extend(call);
            return new Extended(
                    claim,
                    machine.report(claim, Objects.requireNonNullElse(call.progress(), List.of())),
                    machine.cancelledIn(claim));
        });
        Extended extended = step.result();
        return new Settled(
                extended.claim.offsets().toArray().length,
                step.written().storedOffset(),
                extended.claim.leaseMillis(),
                executor.awaitLease(step, deadline),
                extended.cancelled.isEmpty() ? null : extended.cancelled,
                extended.notKept);
    }
}
