// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims.state;

import io.keptlog.domain.claims.DeadLetterCopy;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * One page of {@link JobPages}: up to {@link #JOBS_MAX} jobs with neighbouring offsets, held as objects, as packed
 * bytes or as both.
 */
public final class Page {
    public static final int JOBS_MAX = 256;

    /**
     * The offset at which the page begins. All jobs on this page are at or above it, and all jobs on earlier pages are
     * below it.
     */
    final long from;
    /** The jobs as objects, in the order of their offsets. It is null while the page exists only as packed bytes. */
    @Nullable
    List<Job> jobs;
    /**
     * The page's bytes in the last snapshot, or null if it is newer. The store keeps that record in memory, and it is
     * counted with the records.
     */
    private byte @Nullable [] stored;
    /** The jobs as packed bytes, or null if they have changed since they were last packed. */
    private byte @Nullable [] packed;

    private Form form = Form.COPY;

    /** What {@link #packed} is. */
    private enum Form {
        /** The same array as {@link #stored}. */
        STORED,
        /** An array of its own. */
        COPY,
        /** A {@link PageDelta} from {@link #stored}. */
        DELTA
    }

    Summary summary = Summary.EMPTY;

    Page(long from) {
        this.from = from;
    }

    /**
     * What can be known about a page without unpacking it.
     *
     * @param counts the number of jobs in each {@link JobCategory}
     * @param held how many jobs, on any page, are held back by jobs on this page
     * @param heldByDead how many of those are held back by a dead letter
     * @param followersMax the greatest {@link Job#followers} of any job on this page
     * @param nextDueMillis the Unix time at which the next timer ends, or {@link Long#MAX_VALUE} if no job has a timer
     * @param nextExpiryMillis the Unix time at which the next job expires, or {@link Long#MAX_VALUE} if none can
     * @param readySinceMillis the lowest {@link Job#dueMillis} of the jobs that are ready
     * @param firstInPartition the offset of the first job that was never moved to a dead letter topic
     * @param oldestCopies the lowest offset of a job's copy in each partition of a dead letter topic
     */
    record Summary(
            short[] counts,
            int held,
            int heldByDead,
            int followersMax,
            long nextDueMillis,
            long nextExpiryMillis,
            long readySinceMillis,
            long firstInPartition,
            Map<DeadLetterCopy.Partition, Long> oldestCopies) {
        static final Summary EMPTY = of(List.of());

        static Summary of(List<Job> jobs) {
            var counts = new short[JobCategory.VALUES.size()];
            int held = 0;
            int heldByDead = 0;
            int followersMax = 0;
            long nextDueMillis = Long.MAX_VALUE;
            long nextExpiryMillis = Long.MAX_VALUE;
            long readySinceMillis = Long.MAX_VALUE;
            long firstInPartition = Long.MAX_VALUE;
            Map<DeadLetterCopy.Partition, Long> copies = new HashMap<>();
            // Neighbouring jobs mostly have the same categories, so each run of such jobs is added to the counts at
            // once.
            int runBits = 0;
            int run = 0;
            for (Job job : jobs) {
                int bits = JobCategory.of(job);
                if (bits != runBits) {
                    add(counts, runBits, run);
                    runBits = bits;
                    run = 0;
                }
                run++;
                held += job.blocksItsKey() ? job.untriedFollowers : 0;
                heldByDead += job.phase == Phase.DEAD ? job.untriedFollowers : 0;
                followersMax = Math.max(followersMax, job.followers);
                if (job.hasTimer()) {
                    nextDueMillis = Math.min(nextDueMillis, job.dueMillis);
                } else if ((bits & JobCategory.READY.bit()) != 0) {
                    readySinceMillis = Math.min(readySinceMillis, job.dueMillis);
                }
                if (job.canExpire()) {
                    nextExpiryMillis = Math.min(nextExpiryMillis, job.expiresMillis);
                }
                if (job.copy == null) {
                    firstInPartition = Math.min(firstInPartition, job.offset);
                } else {
                    copies.merge(job.copy.place(), job.copy.offset(), Math::min);
                }
            }
            add(counts, runBits, run);
            return new Summary(
                    counts,
                    held,
                    heldByDead,
                    followersMax,
                    nextDueMillis,
                    nextExpiryMillis,
                    readySinceMillis,
                    firstInPartition,
                    Map.copyOf(copies));
        }

        private static void add(short[] counts, int bits, int jobs) {
            for (int rest = bits; rest != 0; rest &= rest - 1) {
                counts[Integer.numberOfTrailingZeros(rest)] += (short) jobs;
            }
        }

        int count(JobCategory category) {
            return counts[category.index()];
        }
    }

    /**
     * Returns whether the page is unpacked, and the offset lies between the page's start and its last job, inclusive.
     */
    boolean spans(long offset) {
        return jobs != null && !jobs.isEmpty() && from <= offset && offset <= jobs.getLast().offset;
    }

    List<Job> open() {
        if (jobs == null) {
            jobs = packed == null ? new ArrayList<>() : JobCodec.unpack(pack());
        }
        return jobs;
    }

    /** Returns false if the jobs have changed since they were last packed. */
    boolean isPacked() {
        return packed != null;
    }

    void markChanged() {
        packed = null;
        form = Form.COPY;
    }

    byte[] pack() {
        if (packed == null) {
            packed = JobCodec.pack(Objects.requireNonNull(jobs));
        }
        return form == Form.DELTA ? PageDelta.apply(Objects.requireNonNull(stored), packed) : packed;
    }

    /** @param body the page's present jobs, as the body of a snapshot's record */
    void storedAs(byte[] body) {
        stored = body;
        packed = body;
        form = Form.STORED;
    }

    /** Replaces a copy by its difference from the stored bytes, if that is much smaller. */
    void shrink() {
        byte[] delta = form == Form.COPY && packed != null && stored != null ? PageDelta.between(stored, packed) : null;
        if (delta != null) {
            packed = delta;
            form = Form.DELTA;
        }
    }

    /**
     * Returns the size of the packed bytes, or 0 if there are none or their memory is already counted as a stored
     * record.
     */
    int ownBytes() {
        return packed == null || form == Form.STORED ? 0 : packed.length;
    }

    /** The index of the first job at or after this offset. */
    static int indexOf(List<Job> jobs, long offset) {
        int low = 0;
        int high = jobs.size();
        // On most pages the offsets are consecutive, so try the computed index before searching.
        long guess = high == 0 ? -1 : offset - jobs.getFirst().offset;
        if (guess >= 0 && guess < high && jobs.get((int) guess).offset == offset) {
            return (int) guess;
        }
        while (low < high) {
            int middle = (low + high) >>> 1;
            if (jobs.get(middle).offset < offset) {
                low = middle + 1;
            } else {
                high = middle;
            }
        }
        return low;
    }
}
