// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.retention;

import io.keptlog.domain.ClusterView.BookieView.BookieSignals;
import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.QuorumPolicy;
import java.util.List;
import java.util.function.Function;
import java.util.function.LongUnaryOperator;
import java.util.function.Predicate;
import java.util.function.Supplier;

/** The free space on the disks of a cluster's bookies, as they have last reported it. Thread-safe. */
public final class BookieDisks implements DiskSpace {
    /** Acknowledgements need the last hundredth of a disk before the bookie stops taking writes, but at most this much. */
    private static final long LAST_BYTES_MAX = 1L << 30;

    /** The size of a disk follows from its free bytes and its used share, which must therefore be below 1. */
    private static final double USED_MAX = 0.9999;

    private final Supplier<List<BookieSignals>> bookies;
    private final LongUnaryOperator stopBytes;
    private final Function<PartitionRef, QuorumPolicy> policies;
    private final Predicate<PartitionRef> lacksRoom;

    /**
     * @param bookies makes no calls
     * @param stopBytes returns, for the size of a disk, the free space at which its bookie stops taking messages
     * @param lacksRoom whether the bookies are too full to store a partition's next messages
     */
    public BookieDisks(
            Supplier<List<BookieSignals>> bookies,
            LongUnaryOperator stopBytes,
            Function<PartitionRef, QuorumPolicy> policies,
            Predicate<PartitionRef> lacksRoom) {
        this.bookies = bookies;
        this.stopBytes = stopBytes;
        this.policies = policies;
        this.lacksRoom = lacksRoom;
    }

    /** The bytes that one disk lacks to be no longer short, and to have room for acknowledgements. */
    private record Missing(long bytes, long forAcknowledgements) {}

    private List<Missing> missing() {
        return bookies.get().stream().map(this::missing).toList();
    }

    private Missing missing(BookieSignals bookie) {
        Double used = bookie.diskUsed();
        Long free = bookie.diskFreeBytes();
        if (used == null || free == null) {
            return new Missing(used != null && 1 - used < FREE_SHARE_MIN ? Long.MAX_VALUE : 0, 0);
        }
        if (used > USED_MAX) {
            return new Missing(Long.MAX_VALUE, LAST_BYTES_MAX);
        }
        long size = Math.round(free / (1 - used));
        long stop = stopBytes.applyAsLong(size);
        return new Missing(
                DiskSpace.missingBytes(size, free, stop),
                Math.max(0, stop + Math.min(size / 100, LAST_BYTES_MAX) - free));
    }

    @Override
    public boolean isShort() {
        return missingBytes() > 0;
    }

    @Override
    public long missingBytes() {
        return missing().stream().mapToLong(Missing::bytes).max().orElse(0);
    }

    /** A full bookie does not stop acknowledgements as long as the others are enough for a ledger. */
    @Override
    public long missingBytesForAcknowledgements(PartitionRef partition) {
        long ofEnsemble = missing().stream()
                .mapToLong(Missing::forAcknowledgements)
                .sorted()
                .limit(policies.apply(partition).ensembleSize())
                .max()
                .orElse(0);
        return Math.max(ofEnsemble, isFullFor(partition) ? 1 : 0);
    }

    @Override
    public double shareOf(PartitionRef partition) {
        int copies = policies.apply(partition).writeQuorum();
        return (double) copies / Math.max(copies, bookies.get().size());
    }

    @Override
    public boolean freesAtOnce() {
        return false;
    }

    @Override
    public boolean isFullFor(PartitionRef partition) {
        return lacksRoom.test(partition);
    }
}
