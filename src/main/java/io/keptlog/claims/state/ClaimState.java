// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims.state;

import com.google.common.collect.ImmutableMap;
import com.google.common.collect.Iterables;
import com.google.common.primitives.Longs;
import io.keptlog.claims.state.Change.Claim;
import io.keptlog.claims.state.Change.Counts;
import io.keptlog.claims.state.Change.Guard;
import io.keptlog.claims.state.Change.Totals;
import io.keptlog.claims.state.Change.Transition;
import io.keptlog.domain.claims.DeadLetterCopy;
import io.keptlog.domain.claims.GroupOptions;
import io.keptlog.domain.claims.GroupOptions.Order;
import io.keptlog.domain.claims.JobEnd;
import io.keptlog.domain.claims.Progress.DeadLetter;
import io.keptlog.storage.ClaimRecord;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.TreeSet;
import java.util.function.Function;

/**
 * The durable state of one group in one partition: its unfinished jobs, its claims and its counters. Except in a
 * {@code GroupRewind}, it changes only through {@link #apply}, so replaying the stored changes after a restart rebuilds
 * it. Not thread-safe.
 */
public final class ClaimState {
    /**
     * If a record's date is further in the future than this, the wall clock was set back after the record was written.
     */
    private static final long AHEAD_MAX_MILLIS = 1_000;

    private static final int REMOVAL_BYTES = 128;
    private static final int CANCELLED_BYTES = 64;

    public final Window window;
    public final ClaimTable claims = new ClaimTable();
    public final JobHistory history = new JobHistory();
    public final ResultTable results = new ResultTable();
    public final BatchEnds batches;

    /** The offsets of the running jobs that are cancelled. See {@link Change.Cancelled}. */
    public final NavigableSet<Long> cancelled = new TreeSet<>();
    /**
     * The recent deliveries in this partition, dated in Unix time. A new {@code GroupLimiter} learns from them how much
     * of the rate limit was used under the previous limiter.
     */
    public final DeliveryLog delivered = new DeliveryLog();

    /**
     * The copies of dead letters that must still be removed from their queues, each mapped to the offset of its job.
     * See {@link Change.Removals}.
     */
    private final Map<DeadLetterCopy, Long> removals = new LinkedHashMap<>();

    private Change.Ends ends = Change.Ends.NONE;
    private Guard guard = Guard.NONE;
    private Counts counts = new Counts(0, 0, 0);
    private Totals totals = new Totals(0, 0);
    private Change.Start start = Change.Start.NONE;
    private Change.BegunBeforeReset begunBeforeReset = Change.BegunBeforeReset.NONE;
    private long firstJobOffset;
    private long skippedEpoch;
    private long delayMillis;
    private Change.Round round = Change.Round.NONE;
    private long replayedEnd;
    private boolean clockSetBack;
    private boolean timersShifted;

    public ClaimState(Order order, long startOffset) {
        this.window = new Window(order, startOffset);
        this.batches = new BatchEnds(window, history);
    }

    /**
     * Rebuilds the state from the stored records. Each open claim gets its whole lease again. Back-offs, schedules and
     * the leases of SQS receives keep their original end times.
     */
    public static ClaimState replay(List<ClaimRecord> records, GroupOptions options, Now now) {
        var state = new ClaimState(options.order(), records.getFirst().offset() + 1);
        Window window = state.window;
        window.lines.prepareForReplay(options);
        List<byte[]> pages = records.stream()
                .map(ClaimRecord::body)
                .takeWhile(JobCodec::isPage)
                .toList();
        long lastMillis = 0;
        if (!pages.isEmpty()) {
            ChangeCodec.Body first =
                    ChangeCodec.decode(records.get(pages.size()).body());
            if (first.changes().stream()
                    .anyMatch(one -> one instanceof Change.Chained c && c.order() != options.order())) {
                window.loadAndChain(pages, records.getFirst().end());
            } else {
                window.load(pages, records.getFirst().end());
            }
            // Pages carry no time, so the time of the snapshot comes from the first record after them.
            lastMillis = first.wallMillis();
        }

        for (ClaimRecord record : records) {
            // Skip pages. The leading ones are loaded already, and later ones belong to a snapshot that a crash has cut
            // short.
            if (JobCodec.isPage(record.body())) {
                continue;
            }
            ChangeCodec.Body body = ChangeCodec.decode(record.body());
            if (!body.changes().isEmpty()) {
                state.followClock(lastMillis, body.wallMillis());
                lastMillis = body.wallMillis();
                // Only the snapshot of a rewind lowers the end with changes, and they describe the state after that.
                state.cutIfShorter(record.end(), options, now);
            }
            var then = new Now(now.millis(), body.wallMillis());
            body.changes().forEach(change -> state.apply(change, then));

            state.cutIfShorter(record.end(), options, now);
            if (window.startOffset() <= record.offset()) {
                // No change has ended these jobs, so the records that said how they ended are missing.
                state.history.forgetBefore(record.offset() + 1);
                state.batches.note(
                        state.batches.awaitedAmong(OffsetRanges.range(0, record.offset() + 1)), JobEnd.FINISHED);
                window.finish(0, record.offset() + 1, JobCategory.IN_PARTITION);
            }
            window.extendTo(record.end());
        }
        state.replayedEnd = window.endOffset();
        state.followClock(lastMillis, now.wallMillis());
        return state;
    }

    /** Forgets everything from this offset on, if the window reaches beyond it. */
    private void cutIfShorter(long end, GroupOptions options, Now now) {
        if (end < window.endOffset()) {
            countCut(end, options);
            window.cutAt(end);
            history.cutAt(end);
            window.names.later.cutAt(end);
            results.cutAt(end);
            cancelled.tailSet(end).clear();
            mayHaveJobsFrom(end);
            claims.cutAt(end, now.millis());
        }
    }

    /**
     * Checks whether the wall clock was set back between two of its readings. If so, this shifts the back-offs and the
     * leases of SQS receives, so that each keeps its remaining time.
     */
    private void followClock(long earlierMillis, long laterMillis) {
        clockSetBack = earlierMillis - laterMillis > AHEAD_MAX_MILLIS;
        timersShifted = clockSetBack && window.shiftTimers(laterMillis - earlierMillis);
    }

    /**
     * Returns whether the replay had to shift back-offs or leases at its end, because the wall clock was set back. The
     * shifted times are not stored in any record yet.
     */
    public boolean hasShiftedTimers() {
        return timersShifted;
    }

    /**
     * Counts the jobs that disappear because a recovery has truncated the log at {@code end}. Dead letters that a dead
     * letter queue owns count as handed over to that queue, and all other jobs count as lost.
     */
    private void countCut(long end, GroupOptions options) {
        long all = window.all(JobCategory.ALL, end).count();
        long queued = window.all(JobCategory.MOVED, end)
                .filter(job -> job.isQueued(options))
                .count();
        counts = new Counts(counts.deadLetters(), counts.consecutiveDead(), counts.lost() + all - queued);
        ends = new Change.Ends(ends.skipped(), ends.discarded(), ends.handedOver() + queued, ends.clearedLosses());
    }

    public Change.Ends ends() {
        return ends;
    }

    /**
     * Returns the copies of dead letters that must still be removed from their queues, each with the offset of its job.
     */
    public Map<DeadLetterCopy, Long> removals() {
        return Collections.unmodifiableMap(removals);
    }

    /**
     * Returns the offset up to which the jobs came from replayed records. A repair may have removed the messages of
     * those jobs since the records were written.
     */
    public long replayedEnd() {
        return replayedEnd;
    }

    /**
     * Returns whether the replay found that the wall clock is now earlier than the last stored change. The call clears
     * the flag, so it returns true at most once.
     */
    public boolean takeClockSetBack() {
        boolean setBack = clockSetBack;
        clockSetBack = false;
        return setBack;
    }

    public Guard guard() {
        return guard;
    }

    public Counts counts() {
        return counts;
    }

    public Change.Round round() {
        return round;
    }

    public Change.BegunBeforeReset begunBeforeReset() {
        return begunBeforeReset;
    }

    public Change.Start start() {
        return start;
    }

    /**
     * Returns the offset before which the group has never had a job, or 0 if that is unknown. See
     * {@link Change.FirstJob}.
     */
    public long firstJobOffset() {
        return firstJobOffset;
    }

    public void mayHaveJobsFrom(long offset) {
        firstJobOffset = Math.min(firstJobOffset, offset);
    }

    public Totals totals() {
        return totals;
    }

    /** Returns the group's delivery delay that was in force when the jobs were read from the log. */
    public long delayMillis() {
        return delayMillis;
    }

    /** Returns the oldest dead letters that have not been moved to a dead letter topic, at most {@code max} of them. */
    public List<DeadLetter> deadLetters(int max) {
        return window.all(JobCategory.BLOCKED, 0)
                .limit(max)
                .map(job -> new DeadLetter(job.offset, job.deliveries, job.reason.text(), job.copy, job.mark.stored()))
                .toList();
    }

    /**
     * Returns whether the job at this offset is known to have ended in another way than done. The offset must have been
     * that of a job.
     */
    public boolean hasEndedUndone(long offset) {
        if (window.get(offset) != null) {
            return false;
        }
        JobEnd end = history.endingWith(offset).outcome().end();
        return end != JobEnd.DONE && end != JobEnd.FINISHED;
    }

    /**
     * Returns whether the message is finished from the view of a worker that has released it. In that view, a dead
     * letter that was moved to its dead letter topic is finished too.
     */
    public boolean isFinished(long offset) {
        Job job = window.get(offset);
        return job == null ? window.isFinished(offset) : job.phase == Phase.MOVED;
    }

    /**
     * @param then the wall clock time at which the change was made, paired with the present time of the monotonic clock
     */
    void apply(Change change, Now then) {
        switch (change) {
            case Change.Finished c -> {
                for (int range = 0; range < c.offsets().ranges(); range++) {
                    window.finish(c.offsets().from(range), c.offsets().to(range), JobCategory.ALL);
                    window.names.later.finished(
                            c.offsets().from(range), c.offsets().to(range));
                    if (!cancelled.isEmpty()) {
                        cancelled
                                .subSet(c.offsets().from(range), c.offsets().to(range))
                                .clear();
                    }
                }
            }
            case Transition c -> transition(c, then.wallMillis());
            case Change.Leased c -> lease(c, then.wallMillis());
            case Claim c -> claims.put(c, true, then.millis());
            case Change.Released c -> {
                Claim claim = claims.get(c.token());
                if (claim != null) {
                    claims.put(claim.with(claim.offsets(), claim.released().plus(c.offsets())), false, then.millis());
                }
            }
            case Change.Ended c -> {
                Claim claim = claims.get(c.token());
                if (claim != null) {
                    claims.put(claim.ended(), false, then.millis());
                }
            }
            case Change.Delivered c -> delivered.put(c);
            case Change.KeysDelivered c -> window.lines.limits.apply(c);
            case Guard c -> guard = c;
            case Counts c -> counts = c;
            case Totals c -> totals = c;
            case Change.Round c -> round = c;
            case Change.Start c -> start = c;
            case Change.FirstJob c -> firstJobOffset = c.offset();
            case Change.Chained c -> {
                // The replay has already used it to load the pages.
            }
            case Change.JobsRead c -> read(JobCodec.unpack(c.jobs()));
            case Change.Due c -> {
                int expiredLeases = window.wake(c.wallMillis());
                totals = new Totals(totals.done(), totals.failed() + expiredLeases);
            }
            case Change.Unread c -> {
                window.unread(c.fromOffset());
                delayMillis = c.delayMillis();
            }
            case Change.History c -> history.replace(c);
            case Change.Outcomes c -> history.add(c.spans());
            case Change.Forgotten c -> history.forgetBefore(c.offset());
            case Change.Skips c -> history.skips.add(c);
            case Change.Survivors c -> history.skips.add(c);
            case Change.SentLater c -> window.names.apply(c);
            case Change.NamesExclusive c -> window.names.makeExclusive();
            case Change.NamesCut c -> forgetNamesFrom(c.offset());
            case Change.SkipsForgotten c -> history.skips.forgetBefore(c.offset());
            case Change.Results c -> results.add(c);
            case Change.ResultsLogged c -> results.logged(c);
            case Change.ResultsDropped c -> results.dropped(c);
            case Change.ResultsLost c -> results.lost(c);
            case Change.Cancelled c -> Arrays.stream(c.offsets().toArray()).forEach(cancelled::add);
            case Change.Holds c -> window.holds.apply(c);
            case Change.EndsInBatches c -> batches.note(c.offsets(), c.end());
            case Change.StaySkipped c -> staySkipped(c);
            case Change.Moved c -> move(c);
            case Change.Ends c -> ends = c;
            case Change.Removals c -> {
                if (c.done()) {
                    c.originals().forEach(removals::remove);
                } else {
                    removals.putAll(c.originals());
                }
            }
            case Change.Returned c -> window.update(c.offsets(), job -> job.returnedMillis = then.wallMillis());
            case Change.Begun c ->
                window.update(c.offsets(), job -> {
                    job.begun = true;
                    job.expiresMillis = 0;
                });
            case Change.FailedForGood c -> window.update(c.offsets(), job -> job.failedForGood = true);
            case Change.BegunBeforeReset c -> begunBeforeReset = c;
        }
    }

    private void staySkipped(Change.StaySkipped change) {
        history.repeatFrom(window.endOffset(), change.offsets());
        window.skipAhead(change.offsets());
        skippedEpoch = change.epoch();
    }

    /** Forgets which sends from this offset on have given way, and what they have done to older jobs. */
    public void forgetNamesFrom(long offset) {
        history.skips.cutAt(offset);
        window.names.later.cutAt(offset);
    }

    /** Returns the end of the offsets beyond the window that stay skipped after a reset, or 0 if there are none. */
    public long skippedAheadEnd() {
        long gaveWayEnd = history.skips.end();
        return Math.max(window.ahead.ranges().end(), gaveWayEnd > window.endOffset() ? gaveWayEnd : 0);
    }

    public Change.StaySkipped skippedAhead() {
        return new Change.StaySkipped(skippedEpoch, window.ahead.ranges());
    }

    /** Applies the {@link Change.JobsRead} of these jobs. */
    void read(List<Job> jobs) {
        for (Job job : jobs) {
            mayHaveJobsFrom(job.offset);
            if (job.batch != null) {
                job.batch = batches.fromHistory(job.offset, job.batch.total);
            }
            window.read(job);
        }
    }

    private void transition(Transition change, long wallMillis) {
        window.extendTo(change.offsets().end());
        DeliveryState to = change.to();
        window.update(change.offsets(), job -> {
            job.dueMillis = dueMillis(job, to, wallMillis);
            job.phase = to.phase();
            job.deliveries = to.deliveries();
            job.alone = to.alone();
            job.mark = to.mark();
            job.reason = to.reason();
            job.failedForGood &= to.phase() != Phase.DEAD;
            if (to.deliveries() > 0 && !to.phase().isRunning()) {
                // The job has begun, and that must still be known when an operator resets its deliveries.
                job.expiresMillis = 0;
            }
        });
    }

    private static long dueMillis(Job job, DeliveryState to, long wallMillis) {
        if (to.phase() == Phase.BACKOFF) {
            // Add one millisecond, because clock readings are rounded down.
            return wallMillis + to.delayMillis() + 1;
        }
        // A dead, scheduled or backed-off job that is made to wait again counts its age from now. A job that a worker
        // gives back keeps the age of its message, so that monitoring notices a job that is given back for ever.
        boolean retried = to.phase() == Phase.WAITING && job.phase != Phase.WAITING && !job.phase.isRunning();
        return retried ? wallMillis : 0;
    }

    private void lease(Change.Leased change, long wallMillis) {
        // Add one millisecond, because clock readings are rounded down. A lease of 0 gets none, and so ends at the next
        // step.
        long endMillis = wallMillis + change.leaseMillis() + Long.signum(change.leaseMillis());
        window.extendTo(change.offsets().end());
        window.update(change.offsets(), job -> {
            job.phase = Phase.RECEIVED;
            job.deliveries = change.deliveries();
            job.mark = change.mark();
            job.userId = change.userId();
            job.dueMillis = endMillis;
            job.reason = Reason.NONE;
        });
    }

    private void move(Change.Moved change) {
        Iterator<DeadLetterCopy> copies = change.copies().iterator();
        for (long offset : change.offsets().toArray()) {
            DeadLetterCopy copy = copies.next();
            if (window.get(offset) != null) {
                window.update(offset, job -> {
                    job.phase = Phase.MOVED;
                    job.copy = copy;
                    job.returnedMillis = 0;
                });
            }
        }
    }

    /**
     * Returns the changes that a snapshot stores after its pages of jobs. They restate the present state, so applying
     * them to this object would change nothing.
     */
    public List<Change> snapshotBesidesPages() {
        var changes = new ArrayList<Change>(
                List.of(guard, counts, totals, new Change.Unread(window.endOffset(), delayMillis)));
        // This must be in the first record, which already makes a replay rewind the group.
        if (skippedAheadEnd() > 0) {
            changes.add(skippedAhead());
        }
        if (!begunBeforeReset.offsets().isEmpty()) {
            changes.add(begunBeforeReset);
        }
        if (start.offset() > window.startOffset()) {
            changes.add(start);
        }
        if (firstJobOffset > 0) {
            changes.add(new Change.FirstJob(firstJobOffset));
        }
        if (!round.equals(Change.Round.NONE)) {
            changes.add(round);
        }
        if (!ends.equals(Change.Ends.NONE)) {
            changes.add(ends);
        }
        Iterables.partition(removals.entrySet(), Change.Removals.AT_ONCE_MAX)
                .forEach(some -> changes.add(new Change.Removals(ImmutableMap.copyOf(some), false)));
        changes.addAll(delivered.slices());
        changes.addAll(window.lines.limits.snapshot());
        claims.all().forEach(changes::add);
        changes.addAll(results.snapshot());
        if (!cancelled.isEmpty()) {
            changes.add(new Change.Cancelled(OffsetRanges.of(Longs.toArray(cancelled))));
        }
        changes.addAll(window.names.later.snapshot());
        changes.addAll(history.skips.snapshot());
        // The history must come last. After a rewind or a purge, it holds only if the whole snapshot is stored.
        if (history.hasBegun()) {
            changes.add(history.snapshot());
        }
        return changes;
    }

    /** Returns one transition for each distinct target state, which covers all the jobs that go to that state. */
    public static List<Transition> transitions(List<Job> jobs, Function<Job, DeliveryState> target) {
        var alike = new LinkedHashMap<DeliveryState, OffsetRanges.Builder>();
        DeliveryState last = null;
        var ofLast = new OffsetRanges.Builder();
        for (Job job : jobs) {
            DeliveryState next = target.apply(job);
            if (last == null || !next.isPlainlyEqualTo(last)) {
                last = next;
                ofLast = alike.computeIfAbsent(next, c -> new OffsetRanges.Builder());
            }
            ofLast.add(job.offset);
        }
        var changes = new ArrayList<Transition>();
        alike.forEach((to, offsets) -> changes.add(new Transition(offsets.build(), to)));
        return changes;
    }

    public long heapBytes() {
        return window.heapBytes()
                + claims.heapBytes()
                + history.heapBytes()
                + results.heapBytes()
                + 2L * Long.BYTES * begunBeforeReset.offsets().ranges()
                + (long) CANCELLED_BYTES * cancelled.size()
                + delivered.heapBytes()
                + (long) REMOVAL_BYTES * removals.size();
    }
}
