// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims;

import io.keptlog.domain.claims.DeadLetterCopy;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** Up to {@link #JOBS_MAX} jobs with neighbouring offsets, as objects, as packed bytes or as both. Part of {@link JobPages}. */
final class Page {
    static final int JOBS_MAX = 256;

    /** No job of this page has a lower offset, and none of an earlier page has this or a higher one. */
    final long from;
    /** Ascending; null while the page is closed. */
    @Nullable
    List<Job> jobs;
    /** Null if the jobs have changed since they were packed. */
    byte @Nullable [] packed;
    /** Whether the packed bytes are also a stored record, and counted there. */
    boolean stored;

    Summary summary = Summary.EMPTY;

    Page(long from) {
        this.from = from;
    }

    /**
     * What can be known of a page without opening it.
     *
     * @param counts by {@link JobCategory}
     * @param held jobs, on any page, that the jobs of this one hold back
     * @param followersMax of the longest chain that begins here
     * @param nextDueMillis {@link Long#MAX_VALUE} if no job waits for its time
     * @param readySinceMillis the least {@link Job#dueMillis} of the jobs that are ready
     * @param firstInPartition the offset of the first job that was never moved
     * @param oldestCopies the lowest offset of a copy in each partition of a dead letter topic
     */
    record Summary(
            short[] counts,
            int held,
            int followersMax,
            long nextDueMillis,
            long readySinceMillis,
            long firstInPartition,
            Map<DeadLetterCopy.Partition, Long> oldestCopies) {
        static final Summary EMPTY = of(List.of());

        static Summary of(List<Job> jobs) {
            var counts = new short[JobCategory.VALUES.size()];
            int held = 0;
            int followersMax = 0;
            long nextDueMillis = Long.MAX_VALUE;
            long readySinceMillis = Long.MAX_VALUE;
            long firstInPartition = Long.MAX_VALUE;
            Map<DeadLetterCopy.Partition, Long> copies = new HashMap<>();
            // Neighbours are mostly alike, so they are counted in runs.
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
                followersMax = Math.max(followersMax, job.followers);
                if (job.hasTimer()) {
                    nextDueMillis = Math.min(nextDueMillis, job.dueMillis);
                } else if ((bits & JobCategory.READY.bit()) != 0) {
                    readySinceMillis = Math.min(readySinceMillis, job.dueMillis);
                }
                if (job.copy == null) {
                    firstInPartition = Math.min(firstInPartition, job.offset);
                } else {
                    copies.merge(job.copy.place(), job.copy.offset(), Math::min);
                }
            }
            add(counts, runBits, run);
            return new Summary(
                    counts, held, followersMax, nextDueMillis, readySinceMillis, firstInPartition, Map.copyOf(copies));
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

    /** Whether the page is open, and the offset is neither before it nor behind its last job. */
    boolean spans(long offset) {
        return jobs != null && !jobs.isEmpty() && from <= offset && offset <= jobs.getLast().offset;
    }

    List<Job> open() {
        if (jobs == null) {
            jobs = packed == null ? new ArrayList<>() : JobCodec.unpack(packed);
        }
        return jobs;
    }

    byte[] pack() {
        if (packed == null) {
            packed = JobCodec.pack(Objects.requireNonNull(jobs));
        }
        return packed;
    }

    /** The size of the packed bytes, unless they are already counted as a stored record. */
    int ownBytes() {
        return packed == null || stored ? 0 : packed.length;
    }

    /** The index of the first job at or after this offset. */
    static int indexOf(List<Job> jobs, long offset) {
        int low = 0;
        int high = jobs.size();
        // Most pages have no holes.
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
