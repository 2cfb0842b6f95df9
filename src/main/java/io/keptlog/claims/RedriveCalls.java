// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims;

import io.keptlog.claims.StepExecutor.Caller;
import io.keptlog.claims.StepExecutor.Step;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.domain.claims.DeadLetterCopy;
import io.keptlog.domain.claims.FinishedOffsets;
import io.keptlog.domain.claims.MovableOffsets;
import io.keptlog.domain.claims.Recalled;
import io.keptlog.storage.PartitionLog;
import java.util.Arrays;
import java.util.HashMap;
import java.util.Objects;
import java.util.Set;

/** Carries out what a dead letter queue, its sources and its move tasks ask of each other in one partition. See {@link DeadLetterCopies}. Thread-safe. */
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
        // The queue has never had the copies before its start.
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
        boolean unused = fetcher.readAhead(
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
        // A repair may have cut the log, and new messages will get the offsets behind its end.
        long end = log.status().endOffset();
        long[] offsets =
                Arrays.stream(call.offsets()).filter(offset -> offset < end).toArray();
        Step<Integer> step = copies.stepAndRemove(Caller.SERVER, deadline, machine -> {
            // Gaps before the start are no loss, but would count as one once they are jobs that were not read.
            boolean unused = fetcher.readAhead(
                    machine,
                    () -> machine.intake.nextOffset() < machine.state().start().offset());
            return machine.decisions.remove(offsets);
        });
        polls.wakeAll();
        // The source forgets that it owed this removal.
        executor.awaitLasting(step, deadline);
        return step.result();
    }

    Recalled recall(ClaimCall.Recall call, Deadline deadline) {
        if (call.action() == ClaimCall.Recall.Action.ASK) {
            return executor.step(Caller.READ_ONLY, deadline, machine -> machine.decisions.recall(call, Set.of()))
                    .result();
        }
        // The task may have found a copy whose move is not on record yet.
        mover.runIfDue(
                executor.step(Caller.READ_ONLY, deadline, machine -> true).group(), deadline);
        // The task has just seen these letters in its own queue, but another one may own them and have ended them.
        Set<DeadLetterCopy.Partition> owned = copies.ownedLike(call.place());
        copies.requireInStep(place -> place.isSameAs(call.place()) && !owned.contains(place), deadline);
        Step<Recalled> step = executor.step(Caller.SERVER, deadline, machine -> machine.decisions.recall(call, owned));
        polls.wakeAll();
        executor.awaitLasting(step, deadline);
        return step.result();
    }

    long[] redrive(ClaimCall.Redrive call, Deadline deadline) {
        var originals = new HashMap<Long, Long>();
        call.copies().forEach((original, copy) -> originals.put(copy.offset(), original));
        return call.copies().values().stream()
                .limit(1)
                .map(copy -> new ClaimCall.Recall(
                        ClaimCall.Recall.Action.RETRY, copy.place().ownedBy(DeadLetterCopy.SOURCE), originals))
                .flatMap(recall -> recall(recall, deadline).settled().stream())
                .mapToLong(originals::get)
                .toArray();
    }
}
