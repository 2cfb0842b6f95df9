// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.replication;

import io.keptlog.domain.PartitionSpec;
import java.util.Comparator;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Decides which copies move, so that the nodes' disks become equally full. Each move narrows the gap between two disks, which
 * lowers the variance of all, so the moving ends. Does no I/O.
 *
 * @param disks by bookie
 */
record DiskBalance(Map<String, Disk> disks) {
    /** Disks whose used parts differ by less are left alone. */
    static final double GAP_MIN = 0.03;

    /** A move may turn a gap around, but must then halve it. */
    private static final double SHIFT_PER_GAP_MAX = 1.5;

    /** Copying slows down as the room shrinks, so a ledger that barely fits would never arrive. */
    private static final int ROOM_PER_BYTE = 2;

    /** Moving a smaller ledger is not worth beginning a new one. */
    private static final long OPEN_MIN_BYTES = 1 << 20;

    /**
     * @param usedBytes once the copies that are deleted or have moved away are gone
     * @param roomBytes what may be written to it now
     */
    record Disk(
            long totalBytes,
            long usedBytes,
            long roomBytes,
            @Nullable String rack) {
        double part(long bytes) {
            return (double) bytes / totalBytes;
        }
    }

    /** @param bytes on each of its bookies */
    record Ledger(PartitionSpec partition, long id, boolean open, Set<String> bookies, long bytes) {}

    record Move(Ledger ledger, String from, String to) {}

    /** Prefers a closed ledger, then the widest gap, then the largest ledger. */
    Optional<Move> next(Stream<Ledger> ledgers) {
        return ledgers.filter(ledger -> !ledger.open() || ledger.bytes() >= OPEN_MIN_BYTES)
                .flatMap(ledger -> ledger.bookies().stream()
                        .flatMap(from -> disks.keySet().stream().map(to -> new Move(ledger, from, to))))
                .filter(move -> helps(move)
                        && ROOM_PER_BYTE * move.ledger().bytes()
                                <= disk(move.to()).roomBytes())
                .max(Comparator.comparing((Move move) -> !move.ledger().open())
                        .thenComparingDouble(this::gap)
                        .thenComparingLong(move -> move.ledger().bytes()));
    }

    boolean helps(Move move) {
        Set<String> before = move.ledger().bookies();
        if (before.contains(move.to())
                || !disks.containsKey(move.to())
                || !disks.keySet().containsAll(before)) {
            return false;
        }
        long bytes = move.ledger().bytes();
        double shift = disk(move.from()).part(bytes) + disk(move.to()).part(bytes);
        return gap(move) > GAP_MIN
                && shift > 0
                && shift <= SHIFT_PER_GAP_MAX * gap(move)
                && racks(before.stream().map(bookie -> bookie.equals(move.from()) ? move.to() : bookie))
                        >= racks(before.stream());
    }

    private double gap(Move move) {
        Disk from = disk(move.from());
        Disk to = disk(move.to());
        return from.part(from.usedBytes()) - to.part(to.usedBytes());
    }

    private long racks(Stream<String> bookies) {
        return bookies.map(bookie -> Optional.ofNullable(disk(bookie).rack()))
                .distinct()
                .count();
    }

    private Disk disk(String bookie) {
        return Objects.requireNonNull(disks.get(bookie));
    }
}
