// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims.rules;

import static io.keptlog.claims.state.DeliveryState.waiting;

import com.google.common.collect.Maps;
import io.keptlog.claims.search.JobSearch;
import io.keptlog.claims.state.Change;
import io.keptlog.claims.state.Change.Claim;
import io.keptlog.claims.state.ClaimState;
import io.keptlog.claims.state.DeliveryState;
import io.keptlog.claims.state.Job;
import io.keptlog.claims.state.JobCategory;
import io.keptlog.claims.state.Mark;
import io.keptlog.claims.state.OffsetRanges;
import io.keptlog.claims.state.PendingChanges;
import io.keptlog.claims.state.Phase;
import io.keptlog.claims.state.Reason;
import io.keptlog.claims.state.Window;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.domain.claims.DeadLetterCopy;
import io.keptlog.domain.claims.Decided;
import io.keptlog.domain.claims.GroupOptions;
import io.keptlog.domain.claims.Progress.DeadLetter;
import io.keptlog.domain.claims.Recalled;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Supplier;
import java.util.stream.Stream;

/**
 * The rules for jobs that no worker holds: an operator retries or skips them, or they move to the dead letter topic.
 * This class is a part of {@link ClaimMachine}. Not thread-safe.
 */
public final class JobDecisions {
    private static final int DECIDED_AT_ONCE_MAX = 5_000;

    private final ClaimState state;
    private final Window window;
    private final PendingChanges changes;
    private final JobTransitions transitions;
    private final JobEnds ends;
    private final Supplier<GroupOptions> options;

    JobDecisions(
            ClaimState state,
            PendingChanges changes,
            JobTransitions transitions,
            JobEnds ends,
            Supplier<GroupOptions> options) {
        this.state = state;
        this.window = state.window;
        this.changes = changes;
        this.transitions = transitions;
        this.ends = ends;
        this.options = options;
    }

    /**
     * Records that dead letters were copied to the dead letter topic or skipped. It leaves out any letter that an
     * operator has retried meanwhile.
     *
     * @param copies one element for each letter that was handled, counted from the start of {@code letters}. An element
     *     is empty if its letter was skipped or its message was gone
     */
    public void moved(List<DeadLetter> letters, List<Optional<DeadLetterCopy>> copies) {
        var skipped = new ArrayList<Job>();
        var moved = new TreeMap<Long, DeadLetterCopy>();
        var unwanted = new LinkedHashMap<DeadLetterCopy, Long>();
        for (int i = 0; i < copies.size(); i++) {
            long offset = letters.get(i).offset();
            Job job = window.get(offset);
            if (job != null && job.phase == Phase.DEAD) {
                copies.get(i).ifPresentOrElse(copy -> moved.put(offset, copy), () -> skipped.add(job));
            } else {
                copies.get(i).ifPresent(copy -> unwanted.put(copy, offset));
            }
        }
        skip(skipped);
        mustRemove(unwanted);
        // After a truncation, a new copy can reuse the offset of an old copy that was still to be removed. Cancel that
        // removal.
        removed(Maps.filterKeys(state.removals(), moved::containsValue));
        record(moved);
    }

    private void record(SortedMap<Long, DeadLetterCopy> copies) {
        if (!copies.isEmpty()) {
            changes.make(new Change.Moved(offsetsOf(copies.keySet()), List.copyOf(copies.values())));
        }
    }

    private static OffsetRanges offsetsOf(Set<Long> offsets) {
        return OffsetRanges.of(offsets.stream().mapToLong(Long::longValue).toArray());
    }

    /**
     * Skips or retries one dead letter that blocks its key. The caller must first read the log up to
     * {@link ClaimMachine#keysNeededUpToForAll}.
     */
    public void unblock(ClaimCall.Unblock call) {
        Job job = window.get(call.offset());
        if (job == null || job.phase != Phase.DEAD) {
            throw new KeptlogException(
                    ErrorCode.NOT_FOUND,
                    "Message " + call.offset() + " is not a dead letter that blocks in this partition.",
                    "offset");
        }
        if (call.skip()) {
            skip(List.of(job));
        } else {
            retry(List.of(job), true);
        }
    }

    /**
     * Retries or skips one batch of the jobs that an operator has chosen. The caller must first read the log up to
     * {@link ClaimMachine#keysNeededUpToForAll}.
     *
     * @param stop the offset at which the search for jobs stops; see {@link JobSearch#find}
     */
    public Decided decide(ClaimCall.Decide call, long stop) {
        boolean skips = call.action() == ClaimCall.Decide.Action.SKIP;
        JobSearch.Found found = new JobSearch(state, call.choice())
                .find(
                        call.fromOffset(),
                        stop,
                        DECIDED_AT_ONCE_MAX,
                        job -> !job.phase.isRunning()
                                && (skips || (job.phase != Phase.WAITING && job.phase != Phase.HELD)));
        if (!call.dryRun()) {
            removeCopiesOf(found.jobs());
            if (skips) {
                skip(found.jobs());
            } else {
                retry(found.jobs(), false);
            }
        }
        long[] counted = call.dryRun()
                ? found.jobs().stream().mapToLong(job -> job.offset).toArray()
                : null;
        return new Decided(found.jobs().size(), found.nextOffset(), null, counted);
    }

    /**
     * Skips the waiting jobs among these offsets, and marks the running ones so that they are skipped when they stop. It
     * ignores the offsets that the group has not read. Returns how many were waiting or running. See {@link ClaimCall.CancelJobs}.
     */
    public int cancel(long[] offsets) {
        List<Job> jobs = Arrays.stream(offsets)
                .mapToObj(window::get)
                .filter(job -> job != null && job.phase != Phase.DEAD && job.phase != Phase.MOVED)
                .toList();
        OffsetRanges running = OffsetRanges.of(jobs.stream().filter(job -> job.phase.isRunning()));
        List<Job> waiting = jobs.stream().filter(job -> !job.phase.isRunning()).toList();
        if (!running.isEmpty()) {
            changes.make(new Change.Cancelled(running));
        }
        skip(waiting);
        return jobs.size();
    }

    /**
     * Records that the copies of these jobs must be removed from their dead letter queues. Call it before this group
     * retries or ends moved dead letters.
     */
    public void removeCopiesOf(List<Job> jobs) {
        var copies = new LinkedHashMap<DeadLetterCopy, Long>();
        for (Job job : jobs) {
            if (job.phase == Phase.MOVED) {
                copies.put(Objects.requireNonNull(job.copy), job.offset);
            }
        }
        mustRemove(copies);
    }

    private void mustRemove(Map<DeadLetterCopy, Long> copies) {
        copies.keySet().removeIf(copy -> !copy.place().mayBeQueued(options.get()));
        if (!copies.isEmpty()) {
            changes.make(new Change.Removals(copies, false));
        }
    }

    /** Records that these copies no longer need to be removed from their dead letter queues. */
    public void removed(Map<DeadLetterCopy, Long> copies) {
        if (!copies.isEmpty()) {
            changes.make(new Change.Removals(new LinkedHashMap<>(copies), true));
        }
    }

    /**
     * Answers an SQS move task that has found copies of this group's dead letters, and retries the letters or hands
     * them over if the task asks for that. See {@link ClaimCall.Recall}.
     *
     * @param owned the partitions of dead letter topics whose letters belong to the queue that is asking
     */
    public Recalled recall(ClaimCall.Recall call, Set<DeadLetterCopy.Partition> owned) {
        var recalled = new Recalled(new HashSet<>(), new HashSet<>());
        var dead = new ArrayList<Job>();
        // A pending removal applies to the copy whichever queue has found it, so this comparison ignores the owner.
        List<DeadLetterCopy.Partition> removing = state.removals().keySet().stream()
                .map(DeadLetterCopy::place)
                .distinct()
                .filter(call.place()::isSameAs)
                .toList();
        new TreeMap<>(call.originals()).forEach((offset, original) -> {
            Job job = window.get(original);
            boolean known = job != null && new DeadLetterCopy(call.place(), offset).isSameAs(job.copy);
            if (job != null && known && job.phase == Phase.MOVED) {
                dead.add(job);
            } else if (known
                    || removing.stream()
                            .anyMatch(place ->
                                    original.equals(state.removals().get(new DeadLetterCopy(place, offset))))) {
                recalled.settled().add(offset);
            } else if (job != null && job.phase == Phase.DEAD) {
                recalled.unrecorded().add(offset);
            }
        });
        if (call.action() == ClaimCall.Recall.Action.HAND_OVER) {
            ends.end(
                    OffsetRanges.of(dead.stream()
                            .filter(job -> owned.contains(
                                    Objects.requireNonNull(job.copy).place()))),
                    JobEnds.Cause.HANDED_OVER);
            return recalled;
        }
        dead.forEach(
                job -> recalled.settled().add(Objects.requireNonNull(job.copy).offset()));
        if (call.action() == ClaimCall.Recall.Action.RETRY) {
            removeCopiesOf(dead);
            retry(dead, false);
        }
        return recalled;
    }

    /**
     * Ends the messages at these offsets of a dead letter queue as handed over, even if they are running. Returns how
     * many of them were unfinished. See {@link ClaimCall.Remove}.
     */
    public int remove(long[] offsets) {
        List<Job> jobs = Arrays.stream(offsets)
                .mapToObj(window::get)
                .filter(Objects::nonNull)
                .toList();
        List<Mark> claims = jobs.stream()
                .filter(job -> job.phase == Phase.CLAIMED)
                .map(job -> job.mark)
                .distinct()
                .toList();
        removeCopiesOf(jobs);
        long ended = ends.end(
                OffsetRanges.of(Arrays.stream(offsets)
                        .filter(offset -> offset >= window.endOffset() || window.get(offset) != null)
                        .toArray()),
                JobEnds.Cause.HANDED_OVER);
        claims.stream().map(state.claims::openWithMark).filter(Objects::nonNull).forEach(transitions::endIfEmpty);
        return (int) ended;
    }

    /**
     * Returns one batch of the moved dead letters whose copies are at the offsets {@code copies} in {@code place}. The
     * search begins at the job offset {@code fromOffset}, and the result maps each job's offset to its copy.
     */
    public SortedMap<Long, DeadLetterCopy> movedTo(
            DeadLetterCopy.Partition place, OffsetRanges copies, long fromOffset) {
        var found = new TreeMap<Long, DeadLetterCopy>();
        for (long offset : window.movedTo(place, copies, fromOffset, DECIDED_AT_ONCE_MAX)) {
            found.put(offset, Objects.requireNonNull(Objects.requireNonNull(window.get(offset)).copy));
        }
        return found;
    }

    /**
     * Ends these moved dead letters as discarded, because their copies were ended in their dead letter queue. The map
     * is a result of {@link #movedTo}.
     */
    public void discardedInQueue(Map<Long, DeadLetterCopy> letters) {
        ends.end(OffsetRanges.of(stillMoved(letters)), JobEnds.Cause.DISCARDED);
    }

    /**
     * Makes this group the owner of these moved dead letters, because their dead letter queue does not have them. The
     * map is a result of {@link #movedTo}.
     */
    public void takeBack(Map<Long, DeadLetterCopy> letters) {
        var owned = new TreeMap<Long, DeadLetterCopy>();
        stillMoved(letters).forEach(job -> {
            DeadLetterCopy copy = Objects.requireNonNull(job.copy);
            owned.put(job.offset, new DeadLetterCopy(copy.place().ownedBy(DeadLetterCopy.SOURCE), copy.offset()));
        });
        record(owned);
    }

    private Stream<Job> stillMoved(Map<Long, DeadLetterCopy> letters) {
        return letters.keySet().stream()
                .map(window::get)
                .filter(Objects::nonNull)
                .filter(job -> job.phase == Phase.MOVED && Objects.equals(job.copy, letters.get(job.offset)));
    }

    /**
     * Ends all claims, and every job before {@code endOffset}. Letters that a dead letter queue owns stay in that
     * queue.
     *
     * @param unseenFrom unread messages before this offset are not jobs of the group, so they do not count as discarded
     */
    public void purge(long unseenFrom, long endOffset, long nowMillis) {
        ends.end(OffsetRanges.range(window.endOffset(), Math.min(unseenFrom, endOffset)), JobEnds.Cause.PASSED);
        ends.end(
                OffsetRanges.of(window.all(JobCategory.MOVED, 0).filter(job -> job.isQueued(options.get()))),
                JobEnds.Cause.HANDED_OVER);
        ends.end(OffsetRanges.range(0, Math.max(endOffset, window.endOffset())), JobEnds.Cause.DISCARDED);
        transitions.resetConsecutiveDead();
        state.claims.cutAt(0, nowMillis);
        changes.replaceRecords();
    }

    private void skip(List<Job> jobs) {
        ends.end(OffsetRanges.of(jobs), JobEnds.Cause.SKIPPED);
    }

    private void retry(List<Job> jobs, boolean alone) {
        OffsetRanges returning = OffsetRanges.of(jobs.stream().filter(job -> job.phase == Phase.MOVED));
        if (!returning.isEmpty()) {
            changes.make(new Change.Returned(returning));
        }
        for (Job job : jobs) {
            // The claim in which this job became a dead letter may still hold later jobs of its key, which must now
            // wait.
            Claim claim = job.phase == Phase.DEAD && job.after != Job.NONE ? state.claims.openWithMark(job.mark) : null;
            if (claim != null) {
                // Their worker does not know of this retry, so it may be running them.
                transitions.markBegun(transitions.successors(claim, List.of(job)));
                transitions.returnSuccessors(claim, List.of(), List.of(job));
            }
        }
        transitions.markBegun(jobs.stream().filter(Job::hasBegun).toList());
        // Combine only consecutive jobs with the same result into one change, because a replay must queue the jobs of a
        // key in this same order.
        int from = 0;
        for (int to = 1; to <= jobs.size(); to++) {
            DeliveryState first = retried(jobs.get(from), alone);
            if (to == jobs.size() || !first.equals(retried(jobs.get(to), alone))) {
                transitions.apply(jobs.subList(from, to), job -> first);
                from = to;
            }
        }
    }

    private static DeliveryState retried(Job job, boolean alone) {
        if (job.phase == Phase.BACKOFF) {
            return waiting(job).because(job.reason);
        }
        DeliveryState anew = DeliveryState.requeued();
        if (job.reason.is(Reason.Cause.LEASE_EXPIRED)) {
            return anew.comingAlone().because(job.reason);
        }
        return alone ? anew.comingAlone() : anew;
    }
}
