// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims.state;

import com.google.common.collect.ImmutableSortedMap;
import com.google.common.collect.Iterables;
import com.google.common.collect.Range;
import com.google.common.collect.RangeSet;
import com.google.common.collect.TreeRangeSet;
import io.keptlog.domain.claims.JobResult;
import io.keptlog.domain.claims.ResultLoss;
import io.keptlog.storage.results.ResultIndex;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * The part of a {@link ClaimState} that finds the results of done jobs. A result is first <em>pending</em>: it is stored
 * in the record of its acknowledgement, and kept here. {@code ResultStore} later moves it to the group's result log, of
 * which this table has only the index. The note that a job has returned {@link JobResult#nothing nothing} takes the same
 * way. Not thread-safe.
 */
public final class ResultTable {
    /** When the pending results take this much heap, an acknowledgement must move them before it can add its own. */
    public static final int PENDING_MAX_BYTES = 1 << 20;

    /** The heap that a pending result takes besides its JSON. */
    private static final int ENTRY_BYTES = 96;

    /** A snapshot puts at most this many results into one change, which so has at most 256 KiB. */
    private static final int RESULTS_PER_CHANGE = 4;

    /** Beyond this number, the first ranges of dropped results are joined, with the jobs between them. */
    private static final int DROPPED_RANGES_MAX = 100;

    private static final long REPORTED_MILLIS = TimeUnit.DAYS.toMillis(1);

    private final NavigableMap<Long, JobResult> pending = new TreeMap<>();
    private long jsonBytes;
    private ResultIndex index = ResultIndex.EMPTY;
    private final RangeSet<Long> dropped = TreeRangeSet.create();
    private @Nullable ResultLoss lastLoss;

    /** Returns the pending results by the offsets of their jobs. */
    public NavigableMap<Long, JobResult> pending() {
        return Collections.unmodifiableNavigableMap(pending);
    }

    /** Returns the size of the JSON of the pending results. */
    public long jsonBytes() {
        return jsonBytes;
    }

    public ResultIndex index() {
        return index;
    }

    /** Returns whether the job may have had a result that was dropped. */
    public boolean mayBeDropped(long offset) {
        return dropped.contains(offset);
    }

    /** Returns the offset before which a job without a result might seem to have lost one, unless a note says otherwise. */
    public long doubtfulEnd() {
        return Math.max(
                index.endOffset(), dropped.isEmpty() ? 0 : dropped.span().upperEndpoint());
    }

    /** Returns the last loss for as long as it needs attention, and otherwise null. */
    public @Nullable ResultLoss recentLoss(Now now) {
        return lastLoss != null && Math.abs(now.wallMillis() - lastLoss.millis()) < REPORTED_MILLIS ? lastLoss : null;
    }

    void add(Change.Results change) {
        change.byOffset().forEach((offset, result) -> {
            if (dropped.contains(offset)) {
                dropped.remove(Range.closedOpen(offset, offset + 1));
            }
            if (!result.isNothing() || offset < index.endOffset()) {
                jsonBytes += result.json().length - bytes(pending.put(offset, result));
            }
        });
        limitDropped();
    }

    void logged(Change.ResultsLogged change) {
        for (int range = 0; range < change.offsets().ranges(); range++) {
            remove(pending.subMap(change.offsets().from(range), change.offsets().to(range)));
        }
        index = change.index();
    }

    void dropped(Change.ResultsDropped change) {
        dropped.addAll(change.offsets().toRangeSet());
        limitDropped();
    }

    private void limitDropped() {
        int excess = dropped.asRanges().size() - DROPPED_RANGES_MAX;
        if (excess > 0) {
            Range<Long> lastJoined = Objects.requireNonNull(Iterables.get(dropped.asRanges(), excess));
            dropped.add(Range.closedOpen(dropped.span().lowerEndpoint(), lastJoined.upperEndpoint()));
        }
    }

    void lost(Change.ResultsLost change) {
        lastLoss = change.loss();
    }

    /** Forgets the results from this offset on, because a reset repeats those jobs, or a recovery has given their offsets to new messages. */
    public void cutAt(long logEnd) {
        remove(pending.tailMap(logEnd));
        index = index.cutAt(logEnd);
        dropped.remove(Range.atLeast(logEnd));
    }

    /** Forgets the pending result of a job that runs again. A result in the log is replaced when the job is done. */
    public void forget(long offset) {
        remove(pending.subMap(offset, offset + 1));
    }

    private void remove(SortedMap<Long, JobResult> some) {
        some.values().forEach(result -> jsonBytes -= result.json().length);
        some.clear();
    }

    private static int bytes(@Nullable JobResult result) {
        return result == null ? 0 : result.json().length;
    }

    /**
     * Returns the changes that rebuild this table from an empty one. There are none for an empty table, so a group without results stores nothing.
     */
    List<Change> snapshot() {
        var changes = new ArrayList<Change>();
        if (!index.equals(ResultIndex.EMPTY)) {
            changes.add(new Change.ResultsLogged(OffsetRanges.NONE, index));
        }
        if (!dropped.isEmpty()) {
            changes.add(new Change.ResultsDropped(OffsetRanges.of(dropped)));
        }
        if (lastLoss != null) {
            changes.add(new Change.ResultsLost(lastLoss));
        }
        Iterables.partition(pending.entrySet(), RESULTS_PER_CHANGE)
                .forEach(some -> changes.add(new Change.Results(ImmutableSortedMap.copyOf(some))));
        return changes;
    }

    public long heapBytes() {
        return jsonBytes + (long) ENTRY_BYTES * pending.size();
    }
}
