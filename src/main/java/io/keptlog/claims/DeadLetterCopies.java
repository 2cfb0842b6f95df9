// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims;

import io.keptlog.claims.StepExecutor.Caller;
import io.keptlog.claims.StepExecutor.Step;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.domain.claims.DeadLetterCopy;
import io.keptlog.domain.claims.FinishedOffsets;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Function;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps the moved dead letters of one group in one partition in step with their copies. If the dead letter topic has a queue, the two are one thing: the group asks
 * that queue what it has finished before it counts, lists or decides, and removes from it what an operator has retried or skipped. A copy is removed only after
 * that decision is on stable storage, so a crash can leave a letter on both sides, but not on neither. Other groups are called only between steps. Thread-safe.
 */
final class DeadLetterCopies {
    private static final Logger LOG = LoggerFactory.getLogger(DeadLetterCopies.class);

    /** Dead letter queues can have their own. Those that groups have had over time may even form a cycle. */
    private static final int DEPTH_MAX = 3;

    private static final int LEFTOVERS_MAX = 10_000;
    private static final long NO_QUEUE = Long.MAX_VALUE;

    private final GroupPartition partition;
    private final StepExecutor executor;
    private final ClaimEnvironment environment;

    /** @param moves a queue may finish a copy before the group has recorded its move, so a version holds only until the next move */
    private record Seen(long version, long moves) {}

    private final Map<DeadLetterCopy.Partition, Seen> seen = new ConcurrentHashMap<>();
    private final AtomicLong moves = new AtomicLong();

    /** Whether a crash or an error may have left the copies of retried jobs in their queue. */
    private volatile boolean mayHaveLeftovers = true;

    DeadLetterCopies(GroupPartition partition, StepExecutor executor, ClaimEnvironment environment) {
        this.partition = partition;
        this.executor = executor;
        this.environment = environment;
    }

    /** Call in the step that records dead letters as moved. */
    void noteMove() {
        moves.incrementAndGet();
    }

    /** A step that may end moved dead letters. Afterwards their copies are removed from their queue; if that throws, the step stands. */
    <T> Step<T> stepAndRemove(Caller caller, Deadline deadline, Function<ClaimMachine, T> action) {
        var ended = new HashMap<Long, DeadLetterCopy>();
        Step<T> step = executor.step(caller, deadline, machine -> {
            T result = action.apply(machine);
            ended.clear();
            ended.putAll(machine.decisions.takeEndedCopies());
            return result;
        });
        remove(ended, step, deadline);
        return step;
    }

    private void remove(Map<Long, DeadLetterCopy> copies, Step<?> decision, Deadline deadline) {
        if (copies.isEmpty()) {
            return;
        }
        try {
            executor.awaitLasting(decision, deadline);
            environment
                    .actions()
                    .get()
                    .removeFromQueue(partition.ref(), decision.group().entry(), copies);
        } catch (KeptlogException e) {
            mayHaveLeftovers = true;
            throw KeptlogException.causedBy(
                    e,
                    ErrorCode.OFFSET_WRITE_TIMEOUT,
                    "The jobs may be retried or skipped, and yet still be in their dead letter queue. " + e.reason());
        }
    }

    private <R> @Nullable R callQueue(DeadLetterCopy.Partition place, ClaimCall<R> call, Deadline deadline) {
        return environment
                .actions()
                .get()
                .callDeadLetterQueue(
                        partition.ref().streamId(), partition.require().entry(), place, call, deadline);
    }

    /**
     * Ends the dead letters that their queue has finished, or whose copies were deleted without having been in a queue. Where that cannot be found out now, they stay.
     *
     * @param asking no further check begins after this
     */
    void check(Deadline asking, Deadline deadline) {
        check(DEPTH_MAX, asking, deadline);
    }

    /** @param depth as for {@link ClaimCall.ListFinished} */
    void check(int depth, Deadline asking, Deadline deadline) {
        if (!executor.status().hasCopies()) {
            return;
        }
        Map<DeadLetterCopy.Partition, Long> places = oldestCopies(JobCategory.ALL, deadline);
        seen.keySet().retainAll(places.keySet());
        places.forEach((place, oldest) -> {
            try {
                if (asking.passed()) {
                    return;
                }
                long queuedFrom = followQueue(place, depth, asking);
                if (queuedFrom != NO_QUEUE) {
                    removeLeftovers(asking);
                }
                if (oldest < queuedFrom) {
                    checkTopic(place, oldest, queuedFrom, asking, deadline);
                }
            } catch (KeptlogException e) {
                LOG.debug("Moved dead letters count as unfinished: {}: {}", partition, e.reason());
            }
        });
    }

    /** Call before dead letters are retried or skipped. Throws if their queue cannot be asked, because a letter that was deleted there must not run again. */
    void requireInStep(Deadline deadline) {
        seen.clear();
        for (DeadLetterCopy.Partition place :
                oldestCopies(JobCategory.MOVED, deadline).keySet()) {
            try {
                long unused = followQueue(place, DEPTH_MAX, deadline);
            } catch (KeptlogException e) {
                throw KeptlogException.retryable(
                        ErrorCode.TRANSIENT_NOT_ACCEPTED,
                        "The dead letter queue cannot say which of its messages are deleted. " + e.reason(),
                        1);
            }
        }
    }

    /** Returns the offset from which the queue of that partition has had the copies, or {@link #NO_QUEUE}. */
    private long followQueue(DeadLetterCopy.Partition place, int depth, Deadline deadline) {
        long movesBefore = moves.get();
        Seen last = seen.get(place);
        Long known = last != null && last.moves == movesBefore ? Long.valueOf(last.version) : null;
        FinishedOffsets first = callQueue(place, new ClaimCall.ListFinished(0, known, depth), deadline);
        if (first == null) {
            return NO_QUEUE;
        }
        for (FinishedOffsets page = first; page != null; ) {
            var finished = new OffsetRanges(page.bounds());
            end(place, finished, deadline);
            page = page.more() ? callQueue(place, new ClaimCall.ListFinished(finished.end(), null, 0), deadline) : null;
        }
        seen.put(place, new Seen(first.version(), movesBefore));
        return first.firstJobOffset();
    }

    private void end(DeadLetterCopy.Partition place, OffsetRanges finished, Deadline deadline) {
        for (long next = finished.isEmpty() ? Long.MAX_VALUE : 0; next != Long.MAX_VALUE; ) {
            if (next > 0 && deadline.passed()) {
                throw KeptlogException.retryable(
                        ErrorCode.TRANSIENT_NOT_ACCEPTED, "The group is still catching up with it.", 1);
            }
            long from = next;
            next = executor.step(
                            Caller.SERVER, deadline, machine -> machine.decisions.endedInQueue(place, finished, from))
                    .result();
            executor.letOthersIn();
        }
    }

    private void removeLeftovers(Deadline deadline) {
        if (mayHaveLeftovers) {
            Step<Map<Long, DeadLetterCopy>> step = executor.step(Caller.READ_ONLY, deadline, machine -> machine.state()
                    .window
                    .all(JobCategory.REDRIVEN, 0)
                    .limit(LEFTOVERS_MAX)
                    .collect(Collectors.toMap(job -> job.offset, job -> Objects.requireNonNull(job.copy))));
            mayHaveLeftovers = false;
            remove(step.result(), step, deadline);
        }
    }

    private void checkTopic(
            DeadLetterCopy.Partition place, long oldest, long queuedFrom, Deadline asking, Deadline deadline) {
        long firstKept;
        long firstOriginal;
        try {
            long first = partition.log().status().firstOffset();
            // A retried job that was carried needs no copy. One that was not is found out when it is picked.
            firstOriginal =
                    first == 0 || partition.hasCarryLog(partition.catalog().latest()) ? 0 : first;
            firstKept = asking.passed()
                    ? 0
                    : Math.min(
                            queuedFrom,
                            environment
                                    .actions()
                                    .get()
                                    .firstKeptCopy(partition.ref().streamId(), place));
        } catch (KeptlogException e) {
            LOG.debug("Moved dead letters count as kept: {}: {}", partition, e.reason());
            return;
        }
        long lost = 0;
        for (int some = 1; oldest < firstKept && some > 0 && !asking.passed(); lost += some) {
            some = executor.step(
                            Caller.SERVER,
                            deadline,
                            machine -> machine.intake.copiesMissing(place, firstKept, firstOriginal))
                    .result();
        }
        if (lost > 0
                && (firstKept != Long.MAX_VALUE || partition.require().options().queue() == null)) {
            LOG.warn(
                    "Dead letters were deleted from their topic before anybody had retried or skipped them: {} messages={}",
                    partition,
                    lost);
        }
    }

    /** See {@link ClaimCall.OldestNeededCopy}. */
    long oldestNeededCopy(DeadLetterCopy.Partition place, Deadline deadline) {
        return oldestCopies(JobCategory.REDRIVEN, deadline).getOrDefault(place, Long.MAX_VALUE);
    }

    private Map<DeadLetterCopy.Partition, Long> oldestCopies(JobCategory category, Deadline deadline) {
        return executor.step(Caller.READ_ONLY, deadline, machine -> machine.state()
                        .window
                        .oldestCopies(category))
                .result();
    }
}
