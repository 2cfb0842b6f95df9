// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims;

import com.google.protobuf.ByteString;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.Objects;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * Finds the waiting jobs of a {@link Window} by their names. A job waits unless it is running or is a dead letter. Most
 * names have one such job, which takes one slot of a {@link KeyIndex}. Nothing here is stored, because the jobs have
 * their names. Not thread-safe.
 */
final class NameIndex {
    private static final int SET_ENTRY_BYTES = 64;
    private static final int NAME_OBJECT_BYTES = 64;

    private final Window window;
    private final JobPages pages;

    /** The oldest waiting job of each name. It is null until the first name is added. */
    private @Nullable KeyIndex oldest;

    /** All waiting jobs of the names that have more than one. */
    private final Map<ByteString, NavigableSet<Long>> several = new HashMap<>();

    /**
     * The jobs that had a namesake when they were read, and that {@link NameRules} has not looked at. After the group
     * is loaded, it looks at them again, which does no harm.
     */
    final NavigableSet<Long> undecided = new TreeSet<>();

    private long jobs;
    private long longestIdBytes;

    NameIndex(Window window, JobPages pages) {
        this.window = window;
        this.pages = pages;
    }

    /** Returns the name under which the job belongs in the index in its present state, or null. */
    static @Nullable JobName nameOf(Job job) {
        boolean waits = job.name != null
                && job.read
                && !job.phase.isRunning()
                && job.phase != Phase.DEAD
                && job.phase != Phase.MOVED;
        return waits ? job.name : null;
    }

    boolean isEmpty() {
        return jobs == 0;
    }

    /** Returns the offsets of the waiting jobs of this name. The set is valid until the window changes. */
    NavigableSet<Long> offsetsOf(ByteString id) {
        NavigableSet<Long> all = several.get(id);
        long only = all == null ? find(id) : Job.NONE;
        return all != null ? all : only == Job.NONE ? Collections.emptyNavigableSet() : new TreeSet<>(List.of(only));
    }

    /** Returns whether this job or a later namesake is undecided, so that the job may still give way. */
    boolean isInDoubt(Job job) {
        NavigableSet<Long> all = job.name == null || undecided.isEmpty() ? null : several.get(job.name.id());
        return all != null && undecided.contains(all.last());
    }

    private long find(ByteString id) {
        return oldest == null ? Job.NONE : oldest.find(hash(id), window.endOffset(), offset -> id.equals(idAt(offset)));
    }

    private ByteString idAt(long offset) {
        return Objects.requireNonNull(Objects.requireNonNull(pages.get(offset)).name)
                .id();
    }

    private static long hash(ByteString id) {
        return JobFetcher.hash(id.toByteArray());
    }

    /**
     * Follows a change of a job.
     *
     * @param before what {@link #nameOf} has returned before the change, or null for a job that is new to the window
     */
    void update(Job job, @Nullable JobName before) {
        JobName now = nameOf(job);
        if (before == null && now != null) {
            add(now.id(), job);
        } else if (before != null && now == null) {
            remove(before.id(), job.offset);
        }
    }

    private void add(ByteString id, Job job) {
        jobs++;
        longestIdBytes = Math.max(longestIdBytes, id.size());
        oldest = Objects.requireNonNullElseGet(oldest, KeyIndex::new);
        NavigableSet<Long> all = several.get(id);
        long first = all == null ? find(id) : all.first();
        if (first == Job.NONE) {
            oldest.add(hash(id), job.offset);
            return;
        }
        several.computeIfAbsent(id, second -> new TreeSet<>(List.of(first))).add(job.offset);
        if (job.offset < first) {
            oldest.replace(hash(id), first, job.offset);
        } else if (job.mark.isUntouched()) {
            undecided.add(job.offset);
        }
    }

    private void remove(ByteString id, long offset) {
        jobs--;
        undecided.remove(offset);
        KeyIndex index = Objects.requireNonNull(oldest);
        NavigableSet<Long> all = several.get(id);
        if (all == null) {
            index.remove(hash(id), offset);
            return;
        }
        all.remove(offset);
        if (offset < all.first()) {
            index.replace(hash(id), offset, all.first());
        }
        if (all.size() == 1) {
            several.remove(id);
        }
    }

    /** The size includes the names of the jobs on unpacked pages. */
    long heapBytes() {
        if (oldest == null) {
            return 0;
        }
        long nameObjects = Math.min(jobs, pages.openJobs()) + several.size();
        long setEntries = jobs - oldest.size() + 2L * several.size() + undecided.size();
        return oldest.heapBytes() + (NAME_OBJECT_BYTES + longestIdBytes) * nameObjects + SET_ENTRY_BYTES * setEntries;
    }
}
