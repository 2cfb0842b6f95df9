// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims;

import com.google.common.collect.ImmutableSortedMap;
import com.google.common.collect.Iterables;
import io.keptlog.domain.claims.JobResult;
import io.keptlog.storage.results.ResultIndex;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.NavigableMap;
import java.util.SortedMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * The part of a {@link ClaimState} that finds the results of done jobs. A result is first <em>pending</em>: it is stored
 * in the record of its acknowledgement, and kept here. {@link ResultStore} later moves it to the group's result log, of
 * which this table has only the index. Not thread-safe.
 */
final class ResultTable {
    /** The heap that a pending result takes besides its JSON. */
    private static final int ENTRY_BYTES = 96;

    /** A snapshot puts at most this many results into one change, which so has at most 256 KiB. */
    private static final int RESULTS_PER_CHANGE = 4;

    private final NavigableMap<Long, JobResult> pending = new TreeMap<>();
    private long jsonBytes;
    private ResultIndex index = ResultIndex.EMPTY;
    private long droppedEnd;

    /** Returns the pending results by the offsets of their jobs. */
    NavigableMap<Long, JobResult> pending() {
        return Collections.unmodifiableNavigableMap(pending);
    }

    /** Returns the size of the JSON of the pending results. */
    long jsonBytes() {
        return jsonBytes;
    }

    ResultIndex index() {
        return index;
    }

    /** Returns the offset before which jobs may have had results that were dropped, or 0 if none ever was. */
    long droppedEnd() {
        return droppedEnd;
    }

    void add(Change.Results change) {
        change.byOffset()
                .forEach((offset, result) -> jsonBytes += result.json().length - bytes(pending.put(offset, result)));
    }

    void logged(Change.ResultsLogged change) {
        for (int range = 0; range < change.offsets().ranges(); range++) {
            remove(pending.subMap(change.offsets().from(range), change.offsets().to(range)));
        }
        index = change.index();
    }

    void dropped(Change.ResultsDropped change) {
        droppedEnd = Math.max(droppedEnd, change.endOffset());
    }

    /** Forgets the results from this offset on, because a reset repeats those jobs, or a recovery has given their offsets to new messages. */
    void cutAt(long logEnd) {
        remove(pending.tailMap(logEnd));
        index = index.cutAt(logEnd);
        droppedEnd = Math.min(droppedEnd, logEnd);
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
        if (droppedEnd > 0) {
            changes.add(new Change.ResultsDropped(droppedEnd));
        }
        Iterables.partition(pending.entrySet(), RESULTS_PER_CHANGE)
                .forEach(some -> changes.add(new Change.Results(ImmutableSortedMap.copyOf(some))));
        return changes;
    }

    long heapBytes() {
        return jsonBytes + (long) ENTRY_BYTES * pending.size();
    }
}
