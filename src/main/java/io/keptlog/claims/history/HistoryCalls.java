// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims.history;

import io.keptlog.claims.rules.ClaimMachine;
import io.keptlog.claims.search.JobSearch;
import io.keptlog.claims.search.JobStates;
import io.keptlog.claims.search.JobWaits;
import io.keptlog.claims.state.BatchEnds;
import io.keptlog.claims.state.ClaimState;
import io.keptlog.claims.state.Job;
import io.keptlog.claims.state.JobHistory;
import io.keptlog.claims.state.Phase;
import io.keptlog.claims.steps.GroupPartition;
import io.keptlog.claims.steps.GroupStart;
import io.keptlog.claims.steps.RunningJobs;
import io.keptlog.claims.steps.StepExecutor;
import io.keptlog.claims.steps.StepExecutor.Caller;
import io.keptlog.claims.steps.StepExecutor.Step;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.claims.BatchCounts;
import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.domain.claims.EndedOffsets;
import io.keptlog.domain.claims.JobChoice;
import io.keptlog.domain.claims.JobEnd;
import io.keptlog.domain.claims.JobPage;
import io.keptlog.domain.claims.JobResult;
import io.keptlog.domain.claims.JobState;
import io.keptlog.domain.claims.JobStatus;
import io.keptlog.domain.claims.JobStatuses;
import io.keptlog.domain.claims.Skip;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.stream.LongStream;
import org.jspecify.annotations.Nullable;

/**
 * Answers what has become of certain jobs of a group in one partition, and lists the finished ones. A call reports the
 * end of a job only when that end is as durable as an acknowledgement must be. Thread-safe.
 */
public final class HistoryCalls {
    /** One list looks at this many offsets at most, so that workers can get the group's lock between two lists. */
    private static final int LOOKED_AT_MAX = 50_000;

    /** The reply of a lookup ends with the job whose result reaches this size. */
    private static final int RESULTS_MAX_BYTES = 4 << 20;

    private final GroupPartition partition;
    private final StepExecutor executor;
    private final ReadAhead readAhead;
    private final ResultStore results;
    private final RunningJobs running;

    public HistoryCalls(
            GroupPartition partition,
            StepExecutor executor,
            ReadAhead readAhead,
            ResultStore results,
            RunningJobs running) {
        this.partition = partition;
        this.executor = executor;
        this.readAhead = readAhead;
        this.results = results;
        this.running = running;
    }

    public JobStatuses find(List<ClaimCall.FindJob> jobs, @Nullable Integer resultBytes, Deadline deadline) {
        int maxBytes = resultBytes == null ? RESULTS_MAX_BYTES : Math.clamp(resultBytes, 1, RESULTS_MAX_BYTES);
        // If a message is gone, only reading up to its offset tells whether the group has lost a job there.
        long lastGone = jobs.stream()
                .filter(job -> job.message() == null)
                .mapToLong(ClaimCall.FindJob::offset)
                .max()
                .orElse(-1);
        // Reading further also shows whether a job gives way or has expired.
        List<ClaimCall.FindJob> skippable =
                jobs.stream().filter(HistoryCalls::isSkippable).toList();
        boolean _ = readAhead.refresh(
                Caller.READ_ONLY,
                deadline,
                machine -> machine.intake.nextOffset() <= lastGone
                        || (skippable.stream().anyMatch(job -> !machine.state().isFinished(job.offset()))
                                && readAhead.mayReadAhead(machine)));
        Step<List<Found>> step = executor.step(
                Caller.READ_ONLY,
                deadline,
                machine -> jobs.stream()
                        .map(job -> new Found(status(machine, job), ResultStore.Lookup.of(machine, job.offset())))
                        .toList());
        if (step.result().stream().anyMatch(found -> found.status.end() != null || found.status.isCancelled())) {
            executor.await(step, deadline);
        }
        var statuses = new ArrayList<JobStatus>(jobs.size());
        long bytes = 0;
        for (int i = 0; i < jobs.size() && bytes < maxBytes; i++) {
            JobStatus status = withResult(
                    step.result().get(i), jobs.get(i), step.group().entry().claimed(), deadline);
            statuses.add(status);
            bytes += status.resultBytes();
        }
        return new JobStatuses(statuses);
    }

    private JobStatus withResult(Found found, ClaimCall.FindJob call, boolean hasClaimed, Deadline deadline) {
        boolean withResult = Boolean.TRUE.equals(call.withResult());
        JobStatus status = found.status;
        JobResult result = withResult || status.end() == JobEnd.FINISHED || call.message() == null
                ? resultOf(found, hasClaimed, deadline)
                : null;
        if (result == null) {
            return status;
        }
        // Only a job that is done has a result, so a result also shows how a job has ended that the history has
        // forgotten.
        JobEnd end = result.wasKept() || result.label() != null ? JobEnd.DONE : status.end();
        return status.withResult(end, withResult ? result.withLabel(null) : null)
                .withLabel(call.message() == null ? result.label() : null);
    }

    private static boolean isSkippable(ClaimCall.FindJob call) {
        return call.message() != null && Boolean.TRUE.equals(call.message().skippable());
    }

    private record Found(JobStatus status, ResultStore.Lookup result) {}

    /** Returns the job's result, {@link JobResult#GONE} if it may have had one, or null if it has none. */
    private @Nullable JobResult resultOf(Found found, boolean hasClaimed, Deadline deadline) {
        JobEnd end = found.status.end();
        if (end != JobEnd.DONE && end != JobEnd.FINISHED) {
            return null;
        }
        JobResult result = results.find(found.result, deadline);
        // A group that has forgotten how a job has ended may have lost its result too. Only a group that has never
        // claimed is sure to have had none.
        return result == null && end == JobEnd.FINISHED && hasClaimed ? JobResult.GONE : result;
    }

    private JobStatus status(ClaimMachine machine, ClaimCall.FindJob call) {
        JobStatus status = statusWithoutBatch(machine, call);
        if (!status.isJob()) {
            return status;
        }
        Job job = machine.state().window.get(call.offset());
        if (status.open() != null && (job == null || job.mark.isUntouched())) {
            status = status.asUntouched();
        }
        Integer total = call.message() == null ? null : call.message().batchJobs();
        if (total != null) {
            status = status.withBatch(machine.state().batches.count(call.offset(), total));
        }
        // Brokers of 0.9.0 do not know this part of a status.
        return machine.changes.storesBegunJobs
                ? status.withWaiting(JobWaits.of(machine.state(), call, status))
                : status;
    }

    private JobStatus statusWithoutBatch(ClaimMachine machine, ClaimCall.FindJob call) {
        ClaimState state = machine.state();
        Job job = state.window.get(call.offset());
        if (state.window.isFinished(call.offset()) || machine.names.hasGivenWay(call.offset())) {
            JobHistory.Outcome outcome = isSkippable(call) && state.history.mayHaveForgottenSkip(call.offset())
                    ? JobHistory.Outcome.UNKNOWN
                    : state.history.endingWith(call.offset()).outcome();
            // Without its message, even a job that the history shows as done may have been skipped.
            boolean isDoubtful = outcome.end() == JobEnd.FINISHED || call.message() == null;
            JobEnd inBatch = isDoubtful ? state.batches.endOf(call.offset()) : null;
            JobEnd end = inBatch == null ? outcome.end() : inBatch;
            var status = new JobStatus(null, end, outcome.wasMoved(), state.history.beganMillis())
                    .withSkip(state.history.skips.find(call.offset()));
            if (end == JobEnd.FINISHED && call.offset() < state.firstJobOffset()) {
                return JobStatus.NO_JOB;
            }
            return inBatch == null ? status : status.asAwaited();
        }
        if (job != null && JobStates.of(job, state.window) != null) {
            var search = new JobSearch(state, new JobChoice(null, null, null, null));
            return new JobStatus(
                    search.listed(job, machine.now().wallMillis(), running.describe(machine, job)), null, false, 0);
        }
        ClaimCall.FindJob.Message message = call.message();
        return message != null && (job != null || takes(machine, call.offset(), message))
                ? new JobStatus(unread(machine, call.offset(), message), null, false, 0)
                : JobStatus.NO_JOB;
    }

    private boolean takes(ClaimMachine machine, long offset, ClaimCall.FindJob.Message message) {
        var filter = GroupStart.Filter.of(machine, partition);
        return offset < partition.log().status().firstOffset()
                ? filter.takesCarried(offset, message.appendMicros(), message.deliverAtMillis())
                : filter.takesInPlace(offset, message.appendMicros(), message.deliverAtMillis());
    }

    /** Describes a job that the group has not read yet, as it would be listed after reading it. */
    private static JobPage.Listed unread(ClaimMachine machine, long offset, ClaimCall.FindJob.Message message) {
        long dueMillis = machine.intake.dueMillis(
                TimeUnit.MICROSECONDS.toMillis(message.appendMicros()), message.deliverAtMillis());
        boolean later = dueMillis > machine.now().wallMillis();
        Long heldBy = later ? null : machine.state().window.holderOf(Job.keyHash(message.key()));
        Integer total = message.batchJobs();
        BatchEnds batches = machine.state().batches;
        BatchCounts batch = later || total == null ? null : batches.count(offset, total);
        boolean awaitsBatch = batch != null && batch.open() > 0;
        if (batch != null && awaitsBatch) {
            heldBy = batches.holdingLetter(batch.fromOffset(), offset);
        }
        JobState state = later ? JobState.SCHEDULED : awaitsBatch || heldBy != null ? JobState.HELD : JobState.READY;
        return new JobPage.Listed(
                offset,
                state,
                0,
                message.payloadBytes(),
                later ? Long.valueOf(dueMillis) : null,
                null,
                null,
                false,
                null,
                null,
                heldBy);
    }

    public long[] awaitEnds(ClaimCall.AwaitEnds call, Deadline deadline) {
        long last = Arrays.stream(call.offsets()).max().orElse(-1);
        Function<ClaimMachine, long[]> ended = machine -> {
            // A job can expire or give way while no worker makes the group read it.
            readAhead.readTowards(machine, last);
            return Arrays.stream(call.offsets())
                    .filter(offset -> isEndedOrDead(machine.state(), offset) || machine.names.hasGivenWay(offset))
                    .toArray();
        };
        return executor.endWatch.await(
                call.offsets(),
                call.waiter(),
                Deadline.inMillis(call.waitMillis()),
                () -> executor.step(Caller.READ_ONLY, deadline, ended).result());
    }

    private static boolean isEndedOrDead(ClaimState state, long offset) {
        Job job = state.window.get(offset);
        return state.isFinished(offset) || (job != null && job.phase == Phase.DEAD);
    }

    public EndedOffsets list(ClaimCall.ListEnded call, Deadline deadline) {
        // As for the counts, the group first finds its losses and what its dead letter queues have finished.
        boolean _ = readAhead.refresh(Caller.READ_ONLY, deadline, readAhead::readsCarried);
        Step<EndedOffsets> step = executor.step(Caller.READ_ONLY, deadline, machine -> list(machine.state(), call));
        if (step.result().offsets().length > 0) {
            executor.await(step, deadline);
        }
        return step.result();
    }

    private static EndedOffsets list(ClaimState state, ClaimCall.ListEnded call) {
        var found = LongStream.builder();
        int room = call.max();
        int looked = 0;
        long aheadEnd = call.end() == JobEnd.SKIPPED ? state.skippedAheadEnd() : 0;
        long at = Math.min(call.toOffset(), Math.max(state.window.endOffset(), aheadEnd));
        long from = Math.max(call.fromOffset(), call.end() == JobEnd.FINISHED ? state.firstJobOffset() : 0);
        while (at > from && room > 0 && looked < LOOKED_AT_MAX) {
            JobHistory.Span span = state.history.endingWith(at - 1);
            long lowest = Math.max(span.from(), from);
            if (span.outcome().end() != call.end()) {
                at = lowest;
                looked++;
            }
            for (; at > lowest && room > 0 && looked < LOOKED_AT_MAX; at--, looked++) {
                if (state.window.get(at - 1) == null) {
                    found.add(at - 1);
                    room--;
                }
            }
        }
        long[] offsets = found.build().toArray();
        Map<Long, Skip> skips = new HashMap<>();
        Set<Long> maybeSkipped = new HashSet<>();
        for (long offset : offsets) {
            Skip skip = state.history.skips.find(offset);
            if (skip != null) {
                skips.put(offset, skip);
            } else if (call.end() == JobEnd.DONE && state.history.mayHaveForgottenSkip(offset)) {
                maybeSkipped.add(offset);
            }
        }
        return new EndedOffsets(
                offsets, at > from ? at : call.fromOffset(), state.history.beganMillis(), skips, maybeSkipped);
    }
}
