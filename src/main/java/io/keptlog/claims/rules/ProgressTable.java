// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims.rules;

import io.keptlog.claims.state.Job;
import io.keptlog.claims.state.JobCategory;
import io.keptlog.claims.state.Mark;
import io.keptlog.claims.state.Phase;
import io.keptlog.claims.state.Window;
import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The progress that workers have last reported for the running jobs of one group in one partition. It is never stored.
 * Not thread-safe.
 */
public final class ProgressTable {
    /**
     * The most heap that the progress of all jobs may take. It is enough for every open claim of the partition to report
     * the largest allowed progress for one job.
     */
    private static final int MAX_BYTES = 5 << 18;

    /** Replaces {@link #MAX_BYTES} while the server's memory for claims is short and this group is among its largest users. */
    private static final int MAX_BYTES_SHORT = 16 << 10;

    private static final int ENTRY_BYTES = 112;

    /**
     * The progress that a worker has last reported for one job.
     *
     * @param mark identifies the delivery, so that a job that runs again does not show its earlier progress
     */
    private record Entry(Mark mark, byte[] json) {
        long heapBytes() {
            return (long) ENTRY_BYTES + json.length;
        }

        boolean isOf(@Nullable Job job) {
            return job != null && job.phase == Phase.CLAIMED && job.mark.equals(mark);
        }
    }

    private final Map<Long, Entry> byOffset = new HashMap<>();
    private long heapBytes;
    private int reportsSinceCheck;

    /** Replaces the progress of a running job. Returns false if there is no room, and the job then has no progress. */
    boolean put(Job running, byte[] json, boolean memoryIsShort) {
        Entry former = byOffset.remove(running.offset);
        heapBytes -= former == null ? 0 : former.heapBytes();
        reportsSinceCheck++;
        var entry = new Entry(running.mark, json);
        if (heapBytes + entry.heapBytes() > (memoryIsShort ? MAX_BYTES_SHORT : MAX_BYTES)) {
            return false;
        }
        byOffset.put(running.offset, entry);
        heapBytes += entry.heapBytes();
        return true;
    }

    public byte @Nullable [] find(Job job) {
        Entry entry = byOffset.get(job.offset);
        return entry != null && entry.isOf(job) ? entry.json : null;
    }

    /**
     * Removes the progress of jobs that have stopped running. It looks at all entries, so it does that only after half as many reports as there are entries,
     * or when no job is running.
     */
    void forgetStopped(Window window) {
        if (!byOffset.isEmpty()
                && (2 * reportsSinceCheck >= byOffset.size() || window.count(JobCategory.RUNNING) == 0)) {
            byOffset.entrySet().removeIf(one -> !one.getValue().isOf(window.get(one.getKey())));
            heapBytes = byOffset.values().stream().mapToLong(Entry::heapBytes).sum();
            reportsSinceCheck = 0;
        }
    }

    public long heapBytes() {
        return heapBytes;
    }
}
