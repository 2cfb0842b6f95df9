// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims;

import com.google.protobuf.ByteString;
import io.keptlog.claims.rules.ClaimMachine;
import io.keptlog.claims.state.Job;
import io.keptlog.claims.state.JobName;
import io.keptlog.claims.steps.StepExecutor;
import io.keptlog.claims.steps.StepExecutor.Caller;
import io.keptlog.claims.steps.StepExecutor.Step;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.domain.claims.CurrentJob;
import io.keptlog.domain.claims.Decided;
import io.keptlog.storage.PartitionLog;
import java.util.Objects;
import java.util.function.Predicate;

/** Finds and cancels jobs by their names, for a group in one partition. Thread-safe. */
final class NameCalls {
    private final PartitionLog log;
    private final StepExecutor executor;
    private final OperatorCalls operators;
    private final JobLimiter limiter;
    private final LongPolls polls;

    NameCalls(PartitionLog log, StepExecutor executor, OperatorCalls operators, JobLimiter limiter, LongPolls polls) {
        this.log = log;
        this.executor = executor;
        this.operators = operators;
        this.limiter = limiter;
        this.polls = polls;
    }

    CurrentJob find(ClaimCall.FindName call, Deadline deadline) {
        long end = log.status().visibleEnd();
        boolean _ = operators.refresh(
                Caller.READ_ONLY,
                deadline,
                machine -> machine.intake.nextOffset() < end && limiter.hasRoomToReadAhead());
        ByteString id = JobName.id(call.task(), call.name());
        return executor.step(Caller.READ_ONLY, deadline, machine -> {
                    Job job = machine.names.current(id, Job.keyHash(call.key()));
                    return job == null ? CurrentJob.NONE : new CurrentJob(job.offset);
                })
                .result();
    }

    Decided cancel(ClaimCall.CancelName call, Deadline deadline) {
        Caller caller = call.dryRun() ? Caller.READ_ONLY : Caller.SERVER;
        long end = log.status().visibleEnd();
        Predicate<ClaimMachine> isBehind = machine -> machine.intake.nextOffset() < end;
        boolean more = operators.refresh(caller, deadline, isBehind);
        Step<Decided> step = executor.step(caller, deadline, machine -> {
            if (more) {
                return new Decided(0, machine.intake.nextOffset(), null);
            }
            String limit = isBehind.test(machine)
                    ? Objects.requireNonNullElse(limiter.reason(machine), "Its newest messages cannot be read now.")
                    : null;
            long before = Objects.requireNonNullElse(call.beforeOffset(), Long.MAX_VALUE);
            int count = machine.names.cancel(JobName.id(call.task(), call.name()), before, call.dryRun());
            return new Decided(count, null, limit);
        });
        if (!call.dryRun()) {
            polls.wakeAll();
            executor.await(step, deadline);
        }
        return step.result();
    }
}
