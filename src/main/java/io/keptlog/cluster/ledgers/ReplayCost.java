// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.ledgers;

import java.util.concurrent.atomic.AtomicLong;

/**
 * Estimates what the next owner of a partition would have to read after a kill, which is everything since the newest
 * snapshot. The unit is one read of a small entry, because each entry takes a request of its own. Thread-safe.
 */
public final class ReplayCost {
    /**
     * The lowest replay cost, in reads of small entries, at which a snapshot is worth taking. A shorter replay takes no
     * longer than the requests that would store the snapshot.
     */
    public static final int WORTH_A_SNAPSHOT = 100;

    /** A large entry costs one more read for each multiple of this size that it contains. */
    private static final int BYTES_PER_READ = 8 << 10;

    private final AtomicLong total = new AtomicLong();
    private volatile long totalAtSnapshot;

    static long ofEntry(long bytes) {
        return 1 + bytes / BYTES_PER_READ;
    }

    void addEntry(long bytes) {
        total.addAndGet(ofEntry(bytes));
    }

    void snapshotTaken() {
        totalAtSnapshot = total.get();
    }

    /** Returns the cost of all entries that this owner has counted. It only grows, so it also measures the traffic. */
    public long total() {
        return total.get();
    }

    public long sinceSnapshot() {
        return total.get() - totalAtSnapshot;
    }
}
