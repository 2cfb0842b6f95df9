// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims;

import com.google.common.primitives.Longs;
import com.google.protobuf.ByteString;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.Objects;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Predicate;

/**
 * The rules by which a job gives way to a namesake. Only {@link Mark#isUntouched untouched} jobs take part, so the
 * survivor begins after both were sent. A decision that is left out causes an extra run, and never a missing one. This
 * class is a part of {@link ClaimMachine} and does no I/O. Not thread-safe.
 */
final class NameRules {
    /**
     * The search for one job gives up after so many namesakes that do not qualify. Otherwise a long row of jobs that
     * can expire would take quadratic time.
     */
    private static final int MISSES_MAX = 32;

    private final Window window;
    private final NameIndex index;
    private final JobEnds ends;

    NameRules(ClaimState state, JobEnds ends) {
        this.window = state.window;
        this.index = state.window.names;
        this.ends = ends;
    }

    boolean hasUndecided() {
        return !index.undecided.isEmpty();
    }

    /**
     * Decides about the jobs that have found a namesake. It stops at the first replacing job that a power failure could
     * take.
     *
     * @param persistedEnd the messages before this offset are on stable storage
     * @param hasMessage tells whether the message of a waiting job can still be read
     */
    void decide(long persistedEnd, Predicate<Job> hasMessage) {
        long end = index.undecided.tailSet(persistedEnd).stream()
                .filter(offset -> nameOf(require(offset)).replaces())
                .findFirst()
                .orElse(Long.MAX_VALUE);
        NavigableSet<Long> due = index.undecided.headSet(end, false);
        // The replaced jobs must end first, because a unique job must not give way to one of them.
        ends.gaveWay(replaced(due));
        ends.gaveWay(duplicates(due, hasMessage));
        due.clear();
    }

    /** Returns the survivor of each job that one of the given jobs replaces. */
    private SortedMap<Long, Long> replaced(NavigableSet<Long> newer) {
        var survivors = new TreeMap<Long, Long>();
        for (long offset : newer.descendingSet()) {
            Job job = survivors.containsKey(offset) ? null : require(offset);
            if (job == null || !job.mark.isUntouched() || !nameOf(job).replaces()) {
                continue;
            }
            int misses = 0;
            for (long older : olderNamesakes(job).descendingSet()) {
                if (require(older).mark.isUntouched()) {
                    survivors.put(older, offset);
                } else if (++misses == MISSES_MAX) {
                    break;
                }
            }
        }
        return survivors;
    }

    /** Returns the survivor of each of the given jobs that is unique and has a namesake to give way to. */
    private SortedMap<Long, Long> duplicates(NavigableSet<Long> newer, Predicate<Job> hasMessage) {
        var survivors = new TreeMap<Long, Long>();
        Map<Long, Boolean> readable = new HashMap<>();
        for (long offset : newer) {
            Job job = require(offset);
            if (job.mark.isUntouched() && !nameOf(job).replaces()) {
                olderNamesakes(job).stream()
                        .limit(MISSES_MAX)
                        .filter(older -> !survivors.containsKey(older))
                        .map(this::require)
                        .filter(older -> older.mark.isUntouched()
                                && !nameOf(older).canExpire()
                                && dueMillis(older) <= dueMillis(job)
                                && readable.computeIfAbsent(older.offset, first -> hasMessage.test(older)))
                        .findFirst()
                        .ifPresent(older -> survivors.put(offset, older.offset));
            }
        }
        return survivors;
    }

    /** Returns 0 for a job that is due already. */
    private static long dueMillis(Job job) {
        return job.phase == Phase.SCHEDULED ? job.dueMillis : 0;
    }

    private NavigableSet<Long> olderNamesakes(Job job) {
        return index.offsetsOf(nameOf(job).id()).headSet(job.offset, false);
    }

    private Job require(long offset) {
        return Objects.requireNonNull(window.get(offset));
    }

    private static JobName nameOf(Job job) {
        return Objects.requireNonNull(job.name);
    }

    /** Skips the jobs of this name that are neither running nor dead, or only counts them. Returns their number. */
    int cancel(ByteString id, boolean dryRun) {
        List<Long> waiting = List.copyOf(index.offsetsOf(id));
        if (!dryRun) {
            ends.end(OffsetRanges.of(Longs.toArray(waiting)), JobEnds.Cause.SKIPPED);
        }
        return waiting.size();
    }
}
