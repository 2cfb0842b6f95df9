// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims;

import io.keptlog.claims.rules.ClaimMachine;
import io.keptlog.claims.state.Job;
import io.keptlog.claims.state.Window;
import io.keptlog.claims.steps.JobFetcher;
import io.keptlog.claims.steps.StepExecutor;
import io.keptlog.claims.steps.StepExecutor.Caller;
import io.keptlog.claims.steps.StepExecutor.Step;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.Durability.Evidence;
import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.domain.claims.Grant;
import io.keptlog.domain.claims.HandleResults;
import io.keptlog.domain.claims.HandleResults.Outcome;
import io.keptlog.domain.claims.Settled;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Carries out what SQS clients ask of a queue in one partition: receive, delete and change visibility. A call returns
 * once its record is stored. Thread-safe.
 */
final class QueueCalls {
    /**
     * One step of a receive stops making dead letters after this many. They are then moved together, with one fsync.
     */
    private static final int REDRIVEN_AT_ONCE = 100;
    /**
     * After this time, a receive no longer waits for dead letters to be moved, and returns the messages that it has
     * found.
     */
    private static final int REDRIVING_MAX_MILLIS = 1_000;

    private final StepExecutor executor;
    private final JobPicker picker;
    private final LongPolls polls;
    private final DeadLetterMover deadLetters;
    private final Withdrawals withdrawals;

    QueueCalls(StepExecutor executor, JobPicker picker, LongPolls polls, DeadLetterMover deadLetters) {
        this.executor = executor;
        this.picker = picker;
        this.polls = polls;
        this.deadLetters = deadLetters;
        this.withdrawals = new Withdrawals(executor, polls);
    }

    /** @param grant the reply to the receive, or null if the receive needs another step */
    private record Attempt(@Nullable Grant grant, boolean madeDeadLetters) {}

    Grant receive(ClaimCall.Receive call, Deadline deadline) {
        var half = Deadline.inNanos(deadline.remainingNanos() / 2);
        var redriving =
                Deadline.inNanos(Math.min(half.remainingNanos(), TimeUnit.MILLISECONDS.toNanos(REDRIVING_MAX_MILLIS)));
        while (true) {
            boolean waitsForMoves = !redriving.passed();
            Step<Attempt> step =
                    executor.step(Caller.CLAIMER, deadline, machine -> attempt(machine, call, waitsForMoves));
            Grant grant = step.result().grant();
            if (grant != null) {
                return withdrawals.confirm(grant, step, deadline);
            }
            if (step.result().madeDeadLetters()) {
                // Move the dead letters now, because a FIFO queue can deliver the later messages of their keys only
                // afterwards.
                deadLetters.runIfDue(step.group(), deadline);
            } else if (half.passed()) {
                throw JobFetcher.stillReading();
            }
            picker.beforeNextTry(deadline);
            executor.letOthersIn();
        }
    }

    private Attempt attempt(ClaimMachine machine, ClaimCall.Receive call, boolean waitsForMoves) {
        var request = new Window.PickRequest(call.maxMessages(), call.maxBytes(), Window.PickRequest.Kind.RECEIVE);
        int maxDeliveries = machine.options().maxDeliveries();
        int dead =
                machine.mayHandOut(request.kind()) ? machine.queue.redriveFailing(REDRIVEN_AT_ONCE, maxDeliveries) : 0;
        List<Job> jobs = picker.pick(machine, request);
        while (jobs != null && dead < REDRIVEN_AT_ONCE) {
            int more = machine.queue.redrive(jobs, maxDeliveries);
            if (more == 0) {
                break;
            }
            dead += more;
            jobs = picker.pick(machine, request);
        }
        if (jobs == null || (dead > 0 && waitsForMoves)) {
            return new Attempt(null, dead > 0 && waitsForMoves);
        }
        List<Job> deliverable =
                jobs.stream().takeWhile(job -> !job.hasNoTryLeft(maxDeliveries)).toList();
        picker.countAsServed(machine, deliverable);
        return new Attempt(machine.queue.receive(deliverable, call), dead > 0);
    }

    HandleResults delete(ClaimCall.Delete call, Deadline deadline) {
        Step<List<Outcome>> step = executor.step(Caller.WORKER, deadline, machine -> machine.queue.delete(call));
        polls.wakeAll();
        return results(step, executor.await(step, deadline));
    }

    HandleResults changeVisibility(ClaimCall.ChangeVisibility call, Deadline deadline) {
        Step<List<Outcome>> step = executor.step(
                Caller.WORKER, deadline, machine -> machine.queue.changeVisibility(call, machine.options()));
        polls.wakeAll();
        return results(step, executor.awaitLease(step, deadline));
    }

    private static HandleResults results(Step<List<Outcome>> step, Evidence evidence) {
        int messages = (int) step.result().stream()
                .filter(outcome -> outcome != Outcome.STALE)
                .count();
        return new HandleResults(
                step.result(), new Settled(messages, step.written().storedOffset(), 0, evidence));
    }
}
