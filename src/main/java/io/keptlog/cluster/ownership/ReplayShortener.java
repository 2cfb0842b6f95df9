// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.ownership;

import io.keptlog.cluster.ledgers.ReplayCost;
import io.keptlog.domain.PeriodicTask;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Comparator;
import java.util.Deque;
import java.util.List;
import java.util.Optional;

/**
 * Uses a broker's quiet times to take snapshots of its partitions, so that their next owners have little to replay
 * after a kill. A busy partition takes its own snapshots, but only after a thousand entries. Without this class, the
 * entries at the end of a busy time would have to be replayed however long ago it was.
 *
 * <p>It works on its own thread, on at most two partitions a second, and not at all while the broker is busy.
 */
final class ReplayShortener implements AutoCloseable {
    private static final Duration ROUND_PAUSE = Duration.ofMillis(500);
    /** The broker is busy if the {@link ReplayCost} of what it has written since the last round is greater than this. */
    private static final int QUIET_COST_MAX = 75;
    /** After a partition's snapshot, it gets no other for this many rounds, because each one holds up its claims and offsets. */
    private static final int REST_ROUNDS = 20;

    private final PartitionOwnership ownership;
    private final PeriodicTask task = new PeriodicTask("replay-shortener", ROUND_PAUSE, this::round);
    /** For each of the last {@link #REST_ROUNDS} rounds, the partition that was chosen for a snapshot, or empty if none was. */
    private final Deque<Optional<String>> recentTurns = new ArrayDeque<>();

    private long writtenBefore;

    ReplayShortener(PartitionOwnership ownership) {
        this.ownership = ownership;
    }

    void start() {
        task.start(ROUND_PAUSE);
    }

    void round() {
        List<OwnedPartition> open = ownership.open();
        long written = open.stream().mapToLong(OwnedPartition::writtenCost).sum();
        // The sum falls when a partition is closed. The traffic is unknown then, and counts as busy.
        boolean isQuiet = written >= writtenBefore && written - writtenBefore <= QUIET_COST_MAX;
        writtenBefore = written;
        Optional<OwnedPartition> turn = isQuiet && !ownership.isMoving() ? longestReplay(open) : Optional.empty();
        recentTurns.addLast(turn.map(OwnedPartition::name));
        if (recentTurns.size() > REST_ROUNDS) {
            recentTurns.removeFirst();
        }
        turn.ifPresent(OwnedPartition::shortenReplay);
    }

    private Optional<OwnedPartition> longestReplay(List<OwnedPartition> open) {
        return open.stream()
                .filter(partition -> partition.replayCost() >= ReplayCost.WORTH_A_SNAPSHOT)
                .filter(partition -> !recentTurns.contains(Optional.of(partition.name())))
                .max(Comparator.comparingLong(OwnedPartition::replayCost));
    }

    @Override
    public void close() {
        boolean _ = task.end(Duration.ZERO);
    }
}
