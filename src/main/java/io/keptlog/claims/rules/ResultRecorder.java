// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims.rules;

import com.google.common.primitives.Longs;
import io.keptlog.claims.state.Change;
import io.keptlog.claims.state.OffsetRanges;
import io.keptlog.claims.state.PendingChanges;
import io.keptlog.claims.state.ResultTable;
import io.keptlog.domain.claims.JobResult;
import io.keptlog.domain.claims.JobValue;
import io.keptlog.domain.claims.ResultLoss;
import io.keptlog.storage.results.ResultIndex;
import java.util.List;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** Makes the changes of a group's {@link ResultTable}. This class is a part of {@link JobEnds}. Not thread-safe. */
public final class ResultRecorder {
    private final ResultTable table;
    private final PendingChanges changes;

    ResultRecorder(ResultTable table, PendingChanges changes) {
        this.table = table;
        this.changes = changes;
    }

    /**
     * Records what these jobs have returned. Only the jobs that an acknowledgement has finished get a result, so a
     * repeated or late one changes none.
     *
     * @param notKept why the results must be dropped, or null if they are kept
     */
    void record(OffsetRanges done, List<JobValue> results, ResultLoss.@Nullable Cause notKept) {
        if (results.isEmpty() && (done.isEmpty() || done.from(0) >= table.doubtfulEnd())) {
            return;
        }
        long nowMillis = changes.now().wallMillis();
        var byOffset = new TreeMap<Long, JobResult>();
        for (JobValue result : results) {
            if (done.contains(result.offset())) {
                byOffset.put(result.offset(), new JobResult(nowMillis, result.json()));
            }
        }
        if (notKept != null) {
            drop(OffsetRanges.of(Longs.toArray(byOffset.keySet())), notKept);
            return;
        }
        // Where the results of later jobs have expired or been dropped, the lack of a result proves nothing. If the log
        // has no room for the notes, those jobs merely show their results as gone.
        if (table.heapBytes() < 2L * ResultTable.PENDING_MAX_BYTES) {
            for (long offset : done.toArray()) {
                if (offset < table.index().endOffset() || table.mayBeDropped(offset)) {
                    byOffset.putIfAbsent(offset, JobResult.nothing(nowMillis));
                }
            }
        }
        if (!byOffset.isEmpty()) {
            changes.make(new Change.Results(byOffset));
        }
    }

    private void drop(OffsetRanges offsets, ResultLoss.Cause cause) {
        if (!offsets.isEmpty()) {
            changes.make(new Change.ResultsDropped(offsets));
            noteLoss(cause);
        }
    }

    public void noteLoss(ResultLoss.Cause cause) {
        changes.make(new Change.ResultsLost(new ResultLoss(changes.now().wallMillis(), cause)));
    }

    /** Records that the result log has this index, which also finds the results of these jobs. */
    public void logged(OffsetRanges offsets, ResultIndex index) {
        changes.make(new Change.ResultsLogged(offsets, index));
    }
}
