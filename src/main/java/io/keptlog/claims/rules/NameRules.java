// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims.rules;

import com.google.protobuf.ByteString;
import io.keptlog.claims.state.Change;
import io.keptlog.claims.state.ClaimState;
import io.keptlog.claims.state.Job;
import io.keptlog.claims.state.JobName;
import io.keptlog.claims.state.LaterSends;
import io.keptlog.claims.state.LaterSends.Send;
import io.keptlog.claims.state.NameIndex;
import io.keptlog.claims.state.NameIndex.Entry;
import io.keptlog.claims.state.OffsetRanges;
import io.keptlog.claims.state.PendingChanges;
import io.keptlog.claims.state.Phase;
import io.keptlog.claims.state.Reason;
import io.keptlog.claims.state.SkipHistory;
import io.keptlog.claims.state.Window;
import io.keptlog.domain.claims.Skip;
import java.util.Comparator;
import java.util.HashMap;
import java.util.Map;
import java.util.NavigableSet;
import java.util.Objects;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The rules by which a job gives way to a namesake. A unique job gives way only to one that awaits its first
 * run, and therefore begins after both were sent. A replacing job ends every older one that is no dead letter, as soon
 * as that does not run. A decision that is left out causes an extra run, and never a missing one. The chains of the
 * {@link Window} keep the remaining namesakes from running at once. This class is a part of {@link ClaimMachine} and does
 * no I/O. Not thread-safe.
 */
public final class NameRules {
    /**
     * The search for one unique job gives up after so many namesakes that do not qualify. The job then stays, and is the
     * first that the next one finds.
     */
    private static final int MISSES_MAX = 32;

    private final Window window;
    private final NameIndex index;
    private final SkipHistory skips;
    private final PendingChanges changes;
    private final JobEnds ends;

    NameRules(ClaimState state, PendingChanges changes, JobEnds ends) {
        this.window = state.window;
        this.index = state.window.names;
        this.skips = state.history.skips;
        this.changes = changes;
        this.ends = ends;
    }

    /** Makes the names exclusive that an earlier release has read, if the format allows it. Call this at the beginning of each step. */
    public void upgrade() {
        if (index.hasSharedNames() && changes.storesBegunJobs) {
            changes.make(new Change.NamesExclusive());
        }
    }

    /** Gives its name to a job that was just built from its message and has its own expiry. */
    public void name(Job job, JobName name) {
        job.name = name;
        if (changes.storesBegunJobs) {
            JobName.makeExclusive(job);
        }
        index.later.extendExpiry(job);
    }

    /** Returns whether the job at this offset has given way. After a reset, that can be so before it is read again. */
    public boolean hasGivenWay(long offset) {
        return skips.causeOf(offset) == Skip.Cause.GAVE_WAY;
    }

    public boolean hasUndecided() {
        return !index.undecided.isEmpty();
    }

    /**
     * Decides about the undecided jobs. It stops at the first replacing job that a power failure could take.
     *
     * @param persistedEnd the messages before this offset are on stable storage
     * @param hasMessage tells whether the message of a waiting job can still be read
     */
    public void decide(long persistedEnd, Predicate<Job> hasMessage) {
        long end = index.undecided.tailSet(persistedEnd).stream()
                .filter(offset -> nameOf(require(offset)).replaces())
                .findFirst()
                .orElse(Long.MAX_VALUE);
        NavigableSet<Long> due = index.undecided.headSet(end, false);
        // The replaced jobs must end first, because a unique job must not give way to one of them.
        replace(due);
        join(due, hasMessage);
        due.clear();
    }

    /** Ends the jobs that were replaced while they ran, and have stopped since. That needs no fsync. */
    public void endReplaced() {
        var survivors = new TreeMap<Long, Long>();
        index.undecided.forEach(offset -> addIfReplaced(require(offset), survivors));
        ends.gaveWay(survivors);
    }

    private void addIfReplaced(Job job, Map<Long, Long> survivors) {
        Long survivor = index.later.replacing(job.offset);
        if (survivor != null && mayEnd(job)) {
            survivors.put(job.offset, survivor);
        }
    }

    /** A job that has failed for good gets no further try anyway, and must still have its hook. */
    private static boolean mayEnd(Job job) {
        return !job.phase.isRunning() && !job.failedForGood;
    }

    /** A job whose reply could not be sent does not count, because its worker may have got it after all. */
    private static boolean awaitsFirstRun(Job job) {
        return job.mark.isUntouched()
                || (nameOf(job).isExclusive()
                        && job.mark.isDelivery()
                        && !job.hasBegun()
                        && !job.failedForGood
                        && !job.reason.is(Reason.Cause.UNSENT));
    }

    /** Ends the older namesakes of the replacing jobs among these, and notes it for those that must run to their end. */
    private void replace(NavigableSet<Long> undecided) {
        var survivors = new TreeMap<Long, Long>();
        var running = new TreeMap<Long, Send>();
        for (long offset : undecided.descendingSet()) {
            if (survivors.containsKey(offset) || running.containsKey(offset)) {
                continue;
            }
            Job job = require(offset);
            addIfReplaced(job, survivors);
            if (!nameOf(job).replaces() || index.later.replacing(offset) != null) {
                continue;
            }
            for (Entry entry : olderNamesakes(job)) {
                Job older = require(entry.offset());
                if (mayEnd(older)) {
                    survivors.put(older.offset, offset);
                } else if (nameOf(older).isExclusive()) {
                    running.put(older.offset, new Send(offset, true, 0));
                }
            }
        }
        running.entrySet().removeIf(job -> job.getValue().equals(index.later.of(job.getKey())));
        record(running);
        ends.gaveWay(survivors);
    }

    /** Lets the unique jobs among these give way, and hands their times to the survivors. */
    private void join(NavigableSet<Long> undecided, Predicate<Job> hasMessage) {
        var survivors = new TreeMap<Long, Long>();
        var sends = new TreeMap<Long, Send>();
        Map<Long, Boolean> readable = new HashMap<>();
        Predicate<Job> isReadable = older -> readable.computeIfAbsent(older.offset, first -> hasMessage.test(older));
        for (long offset : undecided) {
            Job job = require(offset);
            Job survivor =
                    job.mark.isUntouched() && !nameOf(job).replaces() ? survivorOf(job, survivors, isReadable) : null;
            if (survivor == null) {
                continue;
            }
            survivors.put(offset, survivor.offset);
            if (nameOf(survivor).isExclusive()) {
                Send send = new Send(offset, false, job.canExpire() ? job.expiresMillis : LaterSends.NEVER)
                        .plus(index.later.of(offset))
                        .plus(index.later.of(survivor.offset));
                sends.merge(survivor.offset, send, Send::plus);
            }
        }
        record(sends);
        ends.gaveWay(survivors);
    }

    /**
     * Returns the nearest older namesake to which this unique job may give way, or null. A job stays only if it is due
     * before the older ones, so the nearest one that waits is due first.
     */
    private @Nullable Job survivorOf(Job job, Map<Long, Long> survivors, Predicate<Job> isReadable) {
        NavigableSet<Entry> candidates = olderNamesakes(job);
        Entry entry = candidates.isEmpty() ? null : candidates.last();
        for (int misses = 0; entry != null && misses < MISSES_MAX; misses++) {
            Job older = require(survivors.getOrDefault(entry.offset(), entry.offset()));
            if (awaitsFirstRun(older)
                    && dueMillis(older) <= dueMillis(job)
                    && (nameOf(older).isExclusive() || !nameOf(older).canExpire())
                    && isReadable.test(older)) {
                return older;
            }
            entry = candidates.lower(Entry.of(older));
        }
        return null;
    }

    private void record(SortedMap<Long, Send> sends) {
        if (!sends.isEmpty()) {
            changes.make(new Change.SentLater(sends));
        }
    }

    /** Returns 0 for a job that is due already. */
    private static long dueMillis(Job job) {
        return job.phase == Phase.SCHEDULED ? job.dueMillis : 0;
    }

    private NavigableSet<Entry> olderNamesakes(Job job) {
        return index.namesakes(nameOf(job).id(), job.key).headSet(Entry.of(job), false);
    }

    private Job require(long offset) {
        return Objects.requireNonNull(window.get(offset));
    }

    private static JobName nameOf(Job job) {
        return Objects.requireNonNull(job.name);
    }

    /** Returns the running job of this name and key, or else the one that runs next, or null if it has neither. */
    public @Nullable Job current(ByteString id, long key) {
        return index.namesakes(id, JobName.ownKey(id, key)).stream()
                .map(entry -> require(entry.offset()))
                .min(Comparator.comparing((Job job) -> !job.phase.isRunning())
                        .thenComparingLong(NameRules::dueMillis)
                        .thenComparing(job -> job.before != Job.NONE))
                .orElse(null);
    }

    /**
     * Skips the jobs of this name that are neither running nor dead, whatever their keys are, or only counts them.
     * Returns their number.
     */
    public int cancel(ByteString id, long beforeOffset, boolean dryRun) {
        long[] waiting = index.all(id).stream()
                .mapToLong(Entry::offset)
                .filter(offset ->
                        offset < beforeOffset && !require(offset).phase.isRunning())
                .toArray();
        if (!dryRun) {
            ends.end(OffsetRanges.of(waiting), JobEnds.Cause.SKIPPED);
        }
        return waiting.length;
    }
}
