// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims;

import io.keptlog.claims.rules.ClaimMachine;
import io.keptlog.claims.state.JobCategory;
import io.keptlog.claims.state.Phase;
import io.keptlog.claims.state.Window;
import io.keptlog.claims.steps.GroupPartition;
import io.keptlog.claims.steps.GroupStart;
import io.keptlog.claims.steps.JobFetcher;
import io.keptlog.claims.steps.StepExecutor;
import io.keptlog.claims.steps.StepExecutor.Caller;
import io.keptlog.claims.steps.StepExecutor.Step;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.domain.claims.DeadLetterCopy;
import io.keptlog.domain.claims.FinishedOffsets;
import io.keptlog.domain.claims.MovableOffsets;
import io.keptlog.domain.claims.Recalled;
import io.keptlog.storage.PartitionLog;
import java.util.Arrays;
import java.util.Objects;
import java.util.Set;

/**
 * Carries out, in one partition, the calls between a dead letter queue, the groups that send dead letters to it, and
 * its SQS move tasks. See {@link DeadLetterCopies}. Thread-safe.
 */
final class RedriveCalls {
    private static final int RANGES_MAX = 10_000;

    private final GroupPartition partition;
    private final PartitionLog log;
    private final StepExecutor executor;
    private final JobFetcher fetcher;
    private final LongPolls polls;
    private final DeadLetterCopies copies;
    private final DeadLetterMover mover;

    RedriveCalls(
            GroupPartition partition,
            StepExecutor executor,
            JobFetcher fetcher,
            LongPolls polls,
            DeadLetterCopies copies,
            DeadLetterMover mover) {
        this.partition = partition;
        this.log = partition.log();
        this.executor = executor;
        this.fetcher = fetcher;
        this.polls = polls;
        this.copies = copies;
        this.mover = mover;
    }

    FinishedOffsets listFinished(ClaimCall.ListFinished call, Deadline deadline) {
        if (call.depth() > 0) {
            copies.passOn(call, deadline);
        }
        return executor.step(Caller.READ_ONLY, deadline, machine -> finished(machine, call))
                .result();
    }

    private FinishedOffsets finished(ClaimMachine machine, ClaimCall.ListFinished call) {
        Window window = machine.state().window;
        long first = log.status().firstOffset();
        long version = first + window.endOffset() - window.count(JobCategory.ALL);
        // Copies from before the queue's start were never its jobs, so they must not be reported as finished.
        long firstJob = Math.max(
                machine.state().firstJobOffset(),
                GroupStart.passed(partition.require().entry(), log));
        boolean hasLost = machine.ends.balance(0, 0).lost() > 0;
        if (Objects.equals(call.knownVersion(), version)) {
            return new FinishedOffsets(new long[0], false, version, firstJob, hasLost);
        }
        long[] bounds = window.finishedRanges(Math.max(call.fromOffset(), firstJob), RANGES_MAX);
        return new FinishedOffsets(bounds, bounds.length == 2 * RANGES_MAX, version, firstJob, hasLost);
    }

    MovableOffsets listMovable(ClaimCall.ListMovable call, Deadline deadline) {
        return executor.step(Caller.SERVER, deadline, machine -> movable(machine, call))
                .result();
    }

    private MovableOffsets movable(ClaimMachine machine, ClaimCall.ListMovable call) {
        long end = Math.min(call.toOffset(), log.status().visibleEnd());
        boolean _ = fetcher.readAhead(
                machine, () -> machine.intake.nextOffset() < Math.min(end, call.fromOffset() + call.max()));
        long read = Math.min(end, machine.intake.nextOffset());
        long[] offsets = machine.state()
                .window
                .all(JobCategory.ALL, call.fromOffset())
                .takeWhile(job -> job.offset < read)
                .filter(job -> job.phase != Phase.MOVED)
                .limit(call.max())
                .mapToLong(job -> job.offset)
                .toArray();
        if (offsets.length == call.max()) {
            return new MovableOffsets(offsets, offsets[offsets.length - 1] + 1);
        }
        return new MovableOffsets(offsets, read == end ? call.toOffset() : Math.max(read, call.fromOffset()));
    }

    int remove(ClaimCall.Remove call, Deadline deadline) {
        // Ignore offsets beyond the log's end. A repair may have truncated the log, and new messages will reuse them.
        long end = log.status().endOffset();
        long[] offsets =
                Arrays.stream(call.offsets()).filter(offset -> offset < end).toArray();
        Step<Integer> step = copies.stepAndRemove(Caller.SERVER, deadline, machine -> {
            // Read up to the group's start first. Otherwise the removal would turn the unread offsets before the start
            // into jobs, and any gap among them would wrongly count as a loss.
            boolean _ = fetcher.readAhead(
                    machine,
                    () -> machine.intake.nextOffset() < machine.state().start().offset());
            return machine.decisions.remove(offsets);
        });
        polls.wakeAll();
        // The removal must be durable before the reply, because the calling group then forgets that it has to repeat
        // it.
        executor.awaitLasting(step, deadline);
        return step.result();
    }

    Recalled recall(ClaimCall.Recall call, Deadline deadline) {
        if (call.action() == ClaimCall.Recall.Action.ASK) {
            return executor.step(Caller.READ_ONLY, deadline, machine -> machine.decisions.recall(call, Set.of()))
                    .result();
        }
        // Finish pending moves first, because the move task may have found a copy whose move is not recorded yet.
        mover.runIfDue(
                executor.step(Caller.READ_ONLY, deadline, machine -> true).group(), deadline);
        // The move task has just seen these letters in its own queue. But another queue may own them and may have ended
        // them, so ask the other owners first.
        Set<DeadLetterCopy.Partition> owned = copies.ownedLike(call.place());
        copies.requireInStep(place -> place.isSameAs(call.place()) && !owned.contains(place), deadline);
        Step<Recalled> step = executor.step(Caller.SERVER, deadline, machine -> machine.decisions.recall(call, owned));
        polls.wakeAll();
        executor.awaitLasting(step, deadline);
        return step.result();
    }
}
