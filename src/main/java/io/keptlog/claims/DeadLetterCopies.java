// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims;

import com.google.common.collect.ImmutableMap;
import com.google.common.collect.ImmutableRangeSet;
import com.google.common.collect.Iterables;
import com.google.common.collect.Maps;
import com.google.common.collect.RangeSet;
import io.keptlog.claims.rules.ClaimMachine;
import io.keptlog.claims.state.Change;
import io.keptlog.claims.state.JobCategory;
import io.keptlog.claims.state.OffsetRanges;
import io.keptlog.claims.steps.ClaimEnvironment;
import io.keptlog.claims.steps.CopyState;
import io.keptlog.claims.steps.GroupPartition;
import io.keptlog.claims.steps.LetterOwner;
import io.keptlog.claims.steps.StepExecutor;
import io.keptlog.claims.steps.StepExecutor.Caller;
import io.keptlog.claims.steps.StepExecutor.Step;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.domain.claims.ClaimCall.ListFinished.AskedQueue;
import io.keptlog.domain.claims.DeadLetterCopy;
import io.keptlog.domain.claims.FinishedOffsets;
import io.keptlog.domain.claims.GroupOptions;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.SortedMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps one group in one partition in step with the dead letter queues that own its moved dead letters. The group ends
 * a letter that a queue owns only if the queue has finished the copy's offset, and the message at that offset really is
 * the copy. If there is any doubt, the group takes the ownership of the letter back.
 *
 * <p>The group decides about every retry, and stores with the decision that the copy must be removed from its queue.
 * Until the copy is removed, the group can tell an SQS move task that the letter is already settled. Other groups are
 * called only between steps, never under this group's lock. Thread-safe.
 */
final class DeadLetterCopies {
    private static final Logger LOG = LoggerFactory.getLogger(DeadLetterCopies.class);
    /**
     * Limits how many queues a query for finished letters may pass through. A dead letter queue can have a dead letter
     * queue of its own, and the query holds a call open in each queue on its way.
     */
    private static final int DEPTH_MAX = 100;

    private static final long RETRY_AFTER_MILLIS = 5_000;
    private static final int CHECKING_MAX_MILLIS = 1_000;
    private static final OffsetRanges ALL = OffsetRanges.range(0, Long.MAX_VALUE);

    private final GroupPartition partition;
    private final StepExecutor executor;
    private final ClaimEnvironment environment;

    /**
     * What a dead letter queue answered when it was last asked for its finished offsets.
     *
     * @param version identifies the queue's answer
     * @param moves how many moves this group had recorded by then. A queue may finish a copy before the group has
     *     recorded the move, so the version is valid only until the next move
     */
    private record Seen(long version, long moves) {}

    /**
     * The progress of a query for finished letters along a chain of dead letter queues. {@link ClaimCall.ListFinished}
     * explains the components.
     */
    private record Trail(int depth, List<AskedQueue> asked, boolean exact) {
        static Trail begin(boolean exact) {
            return new Trail(DEPTH_MAX, List.of(), exact);
        }
    }

    private final Map<DeadLetterCopy.Partition, Seen> seen = new ConcurrentHashMap<>();
    /**
     * For each partition of a dead letter topic, the offsets that a repair may have removed. A letter whose copy has
     * such an offset ends only if the copy can still be read.
     */
    private final Map<DeadLetterCopy.Partition, UncheckedOffsets> unchecked = new ConcurrentHashMap<>();

    private final AtomicLong moves = new AtomicLong();
    private volatile long removeAtMillis;

    DeadLetterCopies(GroupPartition partition, StepExecutor executor, ClaimEnvironment environment) {
        this.partition = partition;
        this.executor = executor;
        this.environment = environment;
    }

    /**
     * Takes back older letters that a repair has removed from the offsets that these new copies now have. Call this
     * before the move is recorded. After a truncation, a new copy can reuse an offset, and would otherwise be suspected
     * of being removed too.
     */
    void checkOffsetsOf(Stream<DeadLetterCopy> copies, GroupOptions options) {
        var deadline = Deadline.inMillis(CHECKING_MAX_MILLIS);
        copies.filter(copy -> copy.place().mayBeQueued(options)
                        && uncheckedIn(copy.place()).known().contains(copy.offset()))
                .map(DeadLetterCopy::place)
                .distinct()
                .forEach(place -> takeBackRemoved(place, deadline));
    }

    /**
     * Invalidates the remembered answers of the dead letter queues. Call this in the step that records dead letters as
     * moved.
     */
    void noteMove() {
        moves.incrementAndGet();
    }

    // --- taking letters out of their queue ---

    /**
     * Runs a step that may end or retry moved dead letters, and then removes their copies from their dead letter
     * queues. If the removal throws, the changes of the step remain in effect.
     */
    <T> Step<T> stepAndRemove(Caller caller, Deadline deadline, Function<ClaimMachine, T> action) {
        var added = new AtomicBoolean();
        Step<T> step = executor.step(caller, deadline, machine -> {
            int before = machine.state().removals().size();
            T result = action.apply(machine);
            added.set(machine.state().removals().size() > before);
            return result;
        });
        try {
            if (added.get()) {
                remove(deadline);
            }
        } catch (KeptlogException e) {
            throw KeptlogException.causedBy(
                    e,
                    ErrorCode.OFFSET_WRITE_TIMEOUT,
                    "The jobs may be acknowledged, retried or skipped, and yet still be in their dead letter queue. "
                            + e.reason());
        }
        return step;
    }

    boolean isRemovalDue() {
        return executor.status().hasRemovals() && environment.nowMillis() >= removeAtMillis;
    }

    /**
     * Removes the copies that must leave their dead letter queues, if an attempt is due. A failure is only logged,
     * because a later call tries again.
     */
    void removeIfDue(Deadline deadline) {
        try {
            if (isRemovalDue()) {
                remove(deadline);
            }
        } catch (KeptlogException e) {
            removeAtMillis = environment.nowMillis() + RETRY_AFTER_MILLIS;
            LOG.debug("Retried or skipped dead letters are still in their queue: {}: {}", partition, e.reason());
        }
    }

    /** See {@link ClaimCall.FinishRemovals}. */
    void finishRemovals(Deadline deadline) {
        remove(deadline);
        executor.awaitLasting(executor.step(Caller.READ_ONLY, deadline, machine -> true), deadline);
    }

    private void remove(Deadline deadline) {
        while (removeSome(deadline) == Change.Removals.AT_ONCE_MAX && !deadline.passed()) {
            executor.letOthersIn();
        }
    }

    /** Removes one batch of copies from their dead letter queues, and returns the size of the batch. */
    private int removeSome(Deadline deadline) {
        Step<Map<DeadLetterCopy, Long>> step = executor.step(
                Caller.READ_ONLY,
                deadline,
                machine -> ImmutableMap.copyOf(
                        Iterables.limit(machine.state().removals().entrySet(), Change.Removals.AT_ONCE_MAX)));
        // The decision must be durable before the copies go. If a crash undid it, neither the group nor the queue would
        // run the letter.
        executor.awaitLasting(step, deadline);
        Map<DeadLetterCopy, Long> all = step.result();
        for (var place :
                all.keySet().stream().map(DeadLetterCopy::place).distinct().toList()) {
            Map<DeadLetterCopy, Long> some = new LinkedHashMap<>(
                    Maps.filterKeys(all, copy -> copy.place().equals(place)));
            if (ownerOf(place) instanceof LetterOwner.Queue queue) {
                var originals = new HashMap<Long, Long>();
                some.forEach((copy, original) -> originals.put(copy.offset(), original));
                long[] present = find(queue, originals).entrySet().stream()
                        .filter(copy -> copy.getValue() == CopyState.PRESENT)
                        .mapToLong(Map.Entry::getKey)
                        .toArray();
                call(queue, new ClaimCall.Remove(present), deadline);
            }
            executor.run(Caller.SERVER, deadline, machine -> machine.decisions.removed(some));
        }
        return all.size();
    }

    // --- following the owners ---

    /**
     * Asks each dead letter queue which copies of this group's dead letters it has finished, and ends the original jobs
     * of those copies. If a queue cannot answer now, the jobs whose copies it holds stay unfinished.
     *
     * @param asking the deadline after which this method begins no further check
     */
    void check(Deadline asking, Deadline deadline) {
        check(Trail.begin(false), asking, deadline);
    }

    /**
     * Passes a query for finished letters on to this group's own dead letter queues. Call it before answering the group
     * that has asked, so that the answer is up to date.
     */
    void passOn(ClaimCall.ListFinished call, Deadline deadline) {
        var trail = new Trail(
                call.depth() - 1,
                Objects.requireNonNullElse(call.asked(), List.of()),
                Boolean.TRUE.equals(call.exact()));
        // This empty step loads the group, because only a loaded group knows whether it has moved dead letters.
        executor.run(Caller.READ_ONLY, deadline, machine -> {});
        if (trail.exact) {
            oldestCopies(JobCategory.MOVED, deadline)
                    .forEach((place, oldest) -> follow(place, oldest, trail, deadline));
        } else {
            // Keep a tenth of the remaining time for answering the caller.
            check(trail, Deadline.inNanos(deadline.remainingNanos() / 10 * 9), deadline);
        }
    }

    private void check(Trail trail, Deadline asking, Deadline deadline) {
        if (!executor.status().hasCopies()) {
            return;
        }
        Map<DeadLetterCopy.Partition, Long> places = oldestCopies(JobCategory.ALL, deadline);
        seen.keySet().retainAll(places.keySet());
        unchecked.keySet().retainAll(places.keySet());
        places.forEach((place, oldest) -> {
            try {
                if (!asking.passed()) {
                    follow(place, oldest, trail, asking);
                    loseWithoutMessage(place, oldest, asking, deadline);
                    takeBackRemoved(place, asking);
                }
            } catch (KeptlogException e) {
                LOG.debug("Moved dead letters count as unfinished: {}: {}", partition, e.reason());
            }
        });
    }

    /**
     * Catches up with what the dead letter queues have deleted, and throws if a queue cannot answer. Call this before
     * dead letters are retried or skipped, because a letter that was deleted in its queue must not run again.
     */
    void requireInStep(Deadline deadline) {
        requireInStep(place -> true, deadline);
    }

    /**
     * Returns the places whose letters belong to the same queue as those of {@code place}. These are the place itself,
     * and the same partition without a recorded owner if that also resolves to this queue.
     */
    Set<DeadLetterCopy.Partition> ownedLike(DeadLetterCopy.Partition place) {
        DeadLetterCopy.Partition unrecorded = place.ownedBy(null);
        return ownerOf(unrecorded) instanceof LetterOwner.Queue queue && Objects.equals(place.owner(), queue.groupId())
                ? Set.of(place, unrecorded)
                : Set.of(place);
    }

    /**
     * Works like {@link #requireInStep(Deadline)}, but only for the partitions of dead letter topics that are wanted.
     */
    void requireInStep(Predicate<DeadLetterCopy.Partition> wanted, Deadline deadline) {
        try {
            if (executor.step(
                                    Caller.READ_ONLY,
                                    deadline,
                                    machine -> machine.state().removals().size())
                            .result()
                    >= Change.Removals.AT_ONCE_MAX) {
                remove(deadline);
            }
            oldestCopies(JobCategory.MOVED, deadline).forEach((place, oldest) -> {
                if (wanted.test(place)) {
                    seen.remove(place);
                    follow(place, oldest, Trail.begin(true), deadline);
                }
            });
        } catch (KeptlogException e) {
            throw KeptlogException.retryable(
                    ErrorCode.TRANSIENT_NOT_ACCEPTED,
                    "The dead letter queue cannot say which of its messages are deleted. " + e.reason(),
                    1);
        }
    }

    private void follow(DeadLetterCopy.Partition place, long oldest, Trail trail, Deadline deadline) {
        switch (ownerOf(place)) {
            case LetterOwner.Queue queue -> followQueue(place, queue, oldest, trail, deadline);
            case LetterOwner.Deleted deleted -> followDeletion(place, deadline);
            case LetterOwner.Source source -> {
                // No dead letter queue owns these letters, so record that the group in which they failed owns them.
                // Otherwise a dead letter queue that is configured later would take them over.
                if (!Objects.equals(place.owner(), DeadLetterCopy.SOURCE)) {
                    takeBack(place, ALL, deadline);
                }
            }
        }
    }

    private void followDeletion(DeadLetterCopy.Partition place, Deadline deadline) {
        RangeSet<Long> doubted = uncheckedIn(place).latest();
        forEachBatch(
                place,
                ALL,
                deadline,
                letters -> executor.run(Caller.SERVER, deadline, machine -> {
                    machine.decisions.takeBack(Maps.filterValues(letters, copy -> doubted.contains(copy.offset())));
                    // This call ignores the letters that were just taken back, because their owner has changed.
                    machine.decisions.discardedInQueue(letters);
                }));
    }

    private UncheckedOffsets uncheckedIn(DeadLetterCopy.Partition place) {
        var ref = new PartitionRef(partition.ref().streamId(), place.topicId(), place.partitionId());
        return unchecked.computeIfAbsent(
                place, same -> new UncheckedOffsets(environment.actions(), ref, place.incarnation()));
    }

    private void followQueue(
            DeadLetterCopy.Partition place, LetterOwner.Queue queue, long oldest, Trail trail, Deadline deadline) {
        var next = new AskedQueue(place.topicId(), queue.groupId());
        // Ask no queue twice. Groups can change their dead letter queues, so the old and new ones can form a cycle.
        if (trail.asked.contains(next)) {
            return;
        }
        List<AskedQueue> asked =
                Stream.concat(trail.asked.stream(), Stream.of(next)).toList();
        long movesBefore = moves.get();
        Seen last = seen.get(place);
        Long known = last != null && last.moves == movesBefore ? Long.valueOf(last.version) : null;
        FinishedOffsets first =
                call(queue, new ClaimCall.ListFinished(0, known, trail.depth, asked, trail.exact), deadline);
        if (oldest < first.firstJobOffset()) {
            takeBack(place, OffsetRanges.range(0, first.firstJobOffset()), deadline);
        }
        for (FinishedOffsets page = first; page != null; ) {
            var finished = new OffsetRanges(page.bounds());
            boolean hasLost = page.hasLost();
            forEachBatch(place, finished, deadline, letters -> settle(place, queue, letters, hasLost, deadline));
            page = page.more()
                    ? call(queue, new ClaimCall.ListFinished(finished.end(), null, 0, null, null), deadline)
                    : null;
        }
        seen.put(place, new Seen(first.version(), movesBefore));
    }

    /**
     * Handles letters whose copies the queue reports as finished. It ends those that certainly ended in the queue, and
     * takes the others back.
     *
     * @param hasLost whether the queue has lost any messages. If so, a copy that can no longer be read may have been
     *     lost instead of finished
     */
    private void settle(
            DeadLetterCopy.Partition place,
            LetterOwner.Queue queue,
            Map<Long, DeadLetterCopy> finished,
            boolean hasLost,
            Deadline deadline) {
        Map<Long, CopyState> states = statesOf(queue, finished);
        RangeSet<Long> doubted =
                states.containsValue(CopyState.EXPIRED) ? uncheckedIn(place).latest() : ImmutableRangeSet.of();
        Map<Long, DeadLetterCopy> ended = Maps.filterEntries(finished, letter -> {
            CopyState state = states.get(letter.getKey());
            return state == CopyState.PRESENT
                    || (state == CopyState.EXPIRED
                            && !hasLost
                            && !doubted.contains(letter.getValue().offset()));
        });
        Map<Long, DeadLetterCopy> doubtful =
                Maps.filterEntries(finished, letter -> !ended.containsKey(letter.getKey()));
        executor.run(Caller.SERVER, deadline, machine -> {
            machine.decisions.discardedInQueue(ended);
            machine.decisions.takeBack(doubtful);
        });
    }

    /**
     * Takes back the letters whose copies a repair has removed from their dead letter queue. Otherwise, once a restore
     * has dropped the recovery reports, the letters would wrongly end when that queue is deleted, or when it finishes
     * other messages that reuse their offsets.
     */
    private void takeBackRemoved(DeadLetterCopy.Partition place, Deadline deadline) {
        if (!(ownerOf(place) instanceof LetterOwner.Queue queue)) {
            return;
        }
        uncheckedIn(place).check(deadline, reported -> {
            var copies = OffsetRanges.range(reported.lowerEndpoint(), reported.upperEndpoint());
            forEachBatch(place, copies, deadline, letters -> {
                Map<Long, CopyState> states = statesOf(queue, letters);
                Map<Long, DeadLetterCopy> removed =
                        Maps.filterKeys(letters, original -> states.get(original) != CopyState.PRESENT);
                executor.run(Caller.SERVER, deadline, machine -> machine.decisions.takeBack(removed));
            });
            return ImmutableRangeSet.of();
        });
    }

    /**
     * Returns the state of each letter's copy. The argument and the result are both keyed by the offset of the original
     * job.
     */
    private Map<Long, CopyState> statesOf(LetterOwner.Queue queue, Map<Long, DeadLetterCopy> letters) {
        var states = new HashMap<Long, CopyState>();
        // After a truncation, several letters can have copies with the same offset, and the message at that offset may
        // belong to any of them. So each round checks one letter for each offset.
        while (states.size() < letters.size()) {
            var originals = new HashMap<Long, Long>();
            letters.forEach((original, copy) -> {
                if (!states.containsKey(original)) {
                    originals.put(copy.offset(), original);
                }
            });
            Map<Long, CopyState> found = find(queue, originals);
            originals.forEach(
                    (offset, original) -> states.put(original, found.getOrDefault(offset, CopyState.MISSING)));
        }
        return states;
    }

    private void takeBack(DeadLetterCopy.Partition place, OffsetRanges copies, Deadline deadline) {
        forEachBatch(
                place,
                copies,
                deadline,
                letters -> executor.run(Caller.SERVER, deadline, machine -> machine.decisions.takeBack(letters)));
    }

    /**
     * Finds the moved dead letters whose copies are at the given offsets of {@code place}, and passes them to the
     * action in batches. The action runs between steps, without the group's lock.
     */
    private void forEachBatch(
            DeadLetterCopy.Partition place,
            OffsetRanges copies,
            Deadline deadline,
            Consumer<Map<Long, DeadLetterCopy>> action) {
        for (long next = 0; !copies.isEmpty(); ) {
            long from = next;
            SortedMap<Long, DeadLetterCopy> letters = executor.step(
                            Caller.READ_ONLY, deadline, machine -> machine.decisions.movedTo(place, copies, from))
                    .result();
            if (letters.isEmpty()) {
                return;
            }
            if (from > 0 && deadline.passed()) {
                throw KeptlogException.retryable(
                        ErrorCode.TRANSIENT_NOT_ACCEPTED, "The group is still catching up with it.", 1);
            }
            action.accept(letters);
            next = letters.lastKey() + 1;
            executor.letOthersIn();
        }
    }

    /**
     * Counts moved dead letters as lost if retention has deleted both the original and the copy. This can happen
     * because releases before 0.3.0 did not keep the originals of dead letters in the carry log.
     */
    private void loseWithoutMessage(DeadLetterCopy.Partition place, long oldest, Deadline asking, Deadline deadline) {
        long firstOriginal = partition.log().status().firstOffset();
        // If the partition has a carry log, a job's missing message is detected when the job is picked for delivery.
        if (firstOriginal == 0
                || asking.passed()
                || partition.hasCarryLog(partition.catalog().state())
                || partition.hasCarryLog(partition.catalog().latest())) {
            return;
        }
        long firstKept = environment
                .actions()
                .get()
                .deadLetters()
                .firstKeptCopy(partition.ref().streamId(), place);
        long lost = 0;
        for (long some = 1; oldest < firstKept && some > 0 && !asking.passed(); lost += some) {
            some = executor.step(
                            Caller.SERVER,
                            deadline,
                            machine -> machine.intake.copiesMissing(place, firstKept, firstOriginal))
                    .result();
        }
        if (lost > 0) {
            LOG.warn(
                    "Dead letters were deleted from their topic before anybody had retried or skipped them: {} messages={}",
                    partition,
                    lost);
        }
    }

    /**
     * Returns the lowest offset in {@code place} of a copy that a retried job still needs, or {@link Long#MAX_VALUE}.
     * See {@link ClaimCall.OldestNeededCopy}.
     */
    long oldestNeededCopy(DeadLetterCopy.Partition place, Deadline deadline) {
        return Maps.filterKeys(oldestCopies(JobCategory.REDRIVEN, deadline), place::isSameAs).values().stream()
                .reduce(Long.MAX_VALUE, Math::min);
    }

    private Map<DeadLetterCopy.Partition, Long> oldestCopies(JobCategory category, Deadline deadline) {
        return executor.step(
                        Caller.READ_ONLY,
                        deadline,
                        machine -> machine.state().window.oldestCopies(category))
                .result();
    }

    private LetterOwner ownerOf(DeadLetterCopy.Partition place) {
        return environment
                .actions()
                .get()
                .deadLetters()
                .ownerOf(partition.ref().streamId(), partition.require().entry(), place);
    }

    private Map<Long, CopyState> find(LetterOwner.Queue queue, Map<Long, Long> originals) {
        return environment
                .actions()
                .get()
                .deadLetters()
                .findCopies(partition.log().spec(), partition.require().entry(), queue.partition(), originals);
    }

    private <R> R call(LetterOwner.Queue queue, ClaimCall<R> call, Deadline deadline) {
        return environment.actions().get().callGroup(queue.partition(), queue.groupId(), call, deadline);
    }
}
