// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims;

import io.keptlog.claims.history.ResultStore;
import io.keptlog.claims.rules.ClaimMachine;
import io.keptlog.claims.rules.ReportRules;
import io.keptlog.claims.rules.ReportRules.NotKept;
import io.keptlog.claims.state.Change;
import io.keptlog.claims.state.Job;
import io.keptlog.claims.state.Window;
import io.keptlog.claims.steps.JobFetcher;
import io.keptlog.claims.steps.StepExecutor;
import io.keptlog.claims.steps.StepExecutor.Caller;
import io.keptlog.claims.steps.StepExecutor.Step;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.domain.claims.Grant;
import io.keptlog.domain.claims.GroupOptions;
import io.keptlog.domain.claims.Reported;
import io.keptlog.domain.claims.ResultLoss;
import io.keptlog.domain.claims.Settled;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Function;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Carries out what workers ask of a group in one partition: claim, acknowledge, release and extend, alone or in one report. A call returns once
 * its record is stored. Thread-safe.
 */
final class WorkerCalls {
    private static final Logger LOG = LoggerFactory.getLogger(WorkerCalls.class);

    private final StepExecutor executor;
    private final JobFetcher fetcher;
    private final JobPicker picker;
    private final LongPolls polls;
    private final DeadLetterMover deadLetters;
    private final DeadLetterCopies copies;
    private final Withdrawals withdrawals;
    private final ResultStore results;
    private final RepeatedCalls.OfGroup repeats;

    WorkerCalls(
            StepExecutor executor,
            JobFetcher fetcher,
            JobPicker picker,
            LongPolls polls,
            DeadLetterMover deadLetters,
            DeadLetterCopies copies,
            ResultStore results,
            RepeatedCalls.OfGroup repeats) {
        this.executor = executor;
        this.fetcher = fetcher;
        this.picker = picker;
        this.polls = polls;
        this.deadLetters = deadLetters;
        this.copies = copies;
        this.results = results;
        this.repeats = repeats;
        this.withdrawals = new Withdrawals(executor, polls);
    }

    Grant claim(ClaimCall.Claim call, Deadline deadline) {
        return grant(machine -> attempt(machine, call), deadline);
    }

    Grant fill(ClaimCall.Fill call, Deadline deadline) {
        return grant(machine -> attempt(machine, call), deadline);
    }

    Grant reclaim(ClaimCall.Reclaim call, Deadline deadline) {
        boolean needsRecord = repeats.lacksDurableRecord();
        Step<Grant> step = executor.step(Caller.CLAIMER, deadline, machine -> {
            if (needsRecord && !repeats.hasRecord()) {
                machine.changes.requireStoring();
            }
            return attempt(machine, call);
        });
        if (needsRecord && step.result().isEmpty()) {
            executor.awaitLease(step, deadline);
            repeats.noteDurableRecord();
        }
        return withdrawals.confirm(step.result(), step, deadline);
    }

    private Grant grant(Function<ClaimMachine, Optional<Grant>> attempt, Deadline deadline) {
        var half = Deadline.inNanos(deadline.remainingNanos() / 2);
        while (true) {
            Step<Optional<Grant>> step = executor.step(Caller.CLAIMER, deadline, attempt);
            if (step.result().isPresent()) {
                return withdrawals.confirm(step.result().get(), step, deadline);
            }
            if (half.passed()) {
                throw JobFetcher.stillReading();
            }
            picker.beforeNextTry(deadline);
            executor.letOthersIn();
        }
    }

    /** Tries to grant a claim within one step. Returns empty if the claim needs another step. */
    private Optional<Grant> attempt(ClaimMachine machine, ClaimCall.Claim call) {
        List<Job> jobs = pick(machine, machine.pickRequest(call));
        if (jobs == null) {
            return Optional.empty();
        }
        picker.countAsServed(machine, jobs);
        return Optional.of(jobs.isEmpty() ? Grant.NOTHING : machine.claim(jobs, call));
    }

    private Grant attempt(ClaimMachine machine, ClaimCall.Reclaim call) {
        boolean mayBeRepeat = repeats.takeOver(call, machine.now().millis());
        Grant again = FilledClaim.again(machine, call.userId(), call.token());
        return again != null ? again : mayBeRepeat ? Grant.nothing(Grant.Repeat.POSSIBLE) : Grant.NOTHING;
    }

    private Optional<Grant> attempt(ClaimMachine machine, ClaimCall.Fill call) {
        Long token = call.token();
        Long attempt = call.attempt();
        if (token != null && attempt != null) {
            Grant again = FilledClaim.again(machine, call.userId(), token);
            if (again != null) {
                return Optional.of(again);
            }
            if (repeats.isOvertaken(token, attempt, machine.now().millis())) {
                return Optional.of(Grant.nothing(Grant.Repeat.OVER));
            }
        }
        Function<Window.PickRequest, @Nullable List<Job>> pick = Boolean.TRUE.equals(call.onDead())
                ? wanted -> picker.pick(machine, wanted)
                : wanted -> pick(machine, wanted);
        return Optional.ofNullable(new SlotFiller(machine, call, picker, pick).fill());
    }

    /**
     * Picks jobs for a worker that runs no hooks. Jobs that have failed for good become dead letters instead, and in an
     * SQS queue so do those that have had their last delivery. Returns null if picking needs another step.
     */
    private @Nullable List<Job> pick(ClaimMachine machine, Window.PickRequest wanted) {
        List<Job> jobs = picker.pick(machine, wanted);
        GroupOptions options = machine.options();
        int maxDeliveries = options.queue() == null ? GroupOptions.UNLIMITED_DELIVERIES : options.maxDeliveries();
        return jobs == null || machine.queue.redrive(jobs, maxDeliveries) > 0 ? null : jobs;
    }

    int withdraw(ClaimCall.Withdraw call, Deadline deadline) {
        return withdrawals.withdraw(call, deadline);
    }

    Settled acknowledge(ClaimCall.Acknowledge call, Deadline deadline) {
        return makingRoom(call.results() != null, deadline, (fits, notKept) -> {
            ResultLoss.Cause cause = notKept == null ? null : notKept.cause();
            Step<Optional<Integer>> step = settle(
                    call.token(),
                    deadline,
                    machine -> fits.test(machine) ? Optional.of(machine.acknowledge(call, cause)) : Optional.empty());
            return step.result()
                    .map(count ->
                            receipt(count, step, deadline).withNotKept(notKept == null ? null : notKept.reason()));
        });
    }

    /** One try at a call that can have results. */
    private interface Attempt<T> {
        /**
         * @param fits must be true for the machine, or else the try changes nothing and returns empty
         * @param notKept why the results must be dropped, or null if they are kept
         */
        Optional<T> run(Predicate<ClaimMachine> fits, @Nullable NotKept notKept);
    }

    /** Moves pending results to their log until those of the call fit, or drops them if there is no space. */
    private <T> T makingRoom(boolean hasResults, Deadline deadline, Attempt<T> attempt) {
        NotKept notKept = hasResults && results.isDiskFull()
                ? new NotKept(ResultLoss.Cause.DISK_SPACE, "The disk is nearly full.")
                : null;
        while (hasResults && notKept == null) {
            if (deadline.passed()) {
                throw KeptlogException.retryable(
                        ErrorCode.TRANSIENT_NOT_ACCEPTED,
                        "Results arrive faster than they can be stored. Nothing was acknowledged.",
                        1);
            }
            try {
                Optional<T> reply = attempt.run(ResultStore::hasRoom, null);
                if (reply.isPresent()) {
                    return reply.get();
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
        return attempt.run(machine -> true, notKept).orElseThrow();
    }

    /** Stores a worker's outcomes, its extensions and its new claim as one record, and waits for that record once. */
    Reported report(ClaimCall.Report call, Deadline deadline) {
        boolean hasResults =
                call.outcomes().stream().anyMatch(one -> one.outcome().result() != null);
        long[] tokens = call.outcomes().stream()
                .mapToLong(ClaimCall.Report.Entry::token)
                .distinct()
                .toArray();
        return makingRoom(hasResults, deadline, (fits, notKept) -> {
            Step<Optional<Reported>> step = copies.stepAndRemove(Caller.WORKER, deadline, machine -> {
                catchUp(machine, tokens, deadline);
                return fits.test(machine) ? Optional.of(apply(machine, call, notKept)) : Optional.empty();
            });
            if (!call.outcomes().isEmpty() || !call.unanswered().isEmpty()) {
                polls.wakeAll();
            }
            step.result().ifPresent(reply -> confirm(call, reply, step, deadline));
            return step.result();
        });
    }

    private Reported apply(ClaimMachine machine, ClaimCall.Report call, @Nullable NotKept notKept) {
        int removals = machine.state().removals().size();
        call.unanswered().forEach(token -> repeats.giveUp(token, machine.now().millis()));
        Reported reply = new ReportRules(machine, call, notKept).apply();
        ClaimCall.Fill fill = call.fill();
        // Removing copies from dead letter queues can take long or fail, and no new lease should run meanwhile.
        if (fill == null || machine.state().removals().size() > removals) {
            return reply;
        }
        try {
            return reply.with(attempt(machine, fill).orElse(null));
        } catch (KeptlogException e) {
            LOG.debug("A report is applied without its claim, which is tried again on its own: {}", e.reason());
            return reply;
        }
    }

    private void confirm(ClaimCall.Report call, Reported reply, Step<?> step, Deadline deadline) {
        // The reply does not wait for the dead letter topic, because the leases of its jobs are already running.
        deadLetters.startIfDue(step.group());
        Runnable wait = () -> {
            executor.awaitLease(step, deadline);
            if (!call.outcomes().isEmpty()) {
                executor.await(step, deadline);
            }
        };
        Grant grant = reply.grant();
        if (grant == null || grant.isEmpty()) {
            wait.run();
        } else {
            withdrawals.ifItFails(grant, wait);
        }
    }

    Settled release(ClaimCall.Release call, Deadline deadline) {
        Step<Integer> step = settle(call.token(), deadline, machine -> machine.release(call));
        Settled receipt = receipt(step.result(), step, deadline);
        // Move dead letters before replying, so that a rejected message is normally in the dead letter topic when its
        // worker gets the receipt. A failed move does not fail the release.
        deadLetters.runIfDue(step.group(), deadline);
        return receipt;
    }

    private <T> Step<T> settle(long token, Deadline deadline, Function<ClaimMachine, T> action) {
        Step<T> step = copies.stepAndRemove(Caller.WORKER, deadline, machine -> {
            catchUp(machine, new long[] {token}, deadline);
            return action.apply(machine);
        });
        polls.wakeAll();
        return step;
    }

    private void catchUp(ClaimMachine machine, long[] tokens, Deadline deadline) {
        for (long token : tokens) {
            fetcher.catchUp(machine, machine.keysNeededUpTo(token), deadline);
        }
    }

    private Settled receipt(int messages, Step<?> step, Deadline deadline) {
        return new Settled(messages, step.written().storedOffset(), 0, executor.await(step, deadline));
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
