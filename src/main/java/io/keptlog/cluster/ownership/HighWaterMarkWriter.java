// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.ownership;

import com.google.common.collect.Iterables;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.PeriodicTask;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.stream.Gatherers;

/**
 * Copies the high-water marks of this broker's partitions to the metadata store, on a thread of its own. It writes only
 * the marks that have moved, and at most 100 a second. A stored mark therefore lags by one second, plus 10 ms for each
 * partition that is receiving writes.
 */
final class HighWaterMarkWriter implements AutoCloseable {
    private static final Duration ROUND_PAUSE = Duration.ofSeconds(1);
    private static final Duration WRITE_EVERY = Duration.ofMillis(10);

    /**
     * How many marks are written in parallel. ZooKeeper handles writes that arrive together with fewer syncs and
     * packets.
     */
    private static final int WRITES_AT_ONCE = 32;

    private final PartitionOwnership ownership;
    private final CountDownLatch stopped = new CountDownLatch(1);
    private final PeriodicTask task = new PeriodicTask("high-water-marks", ROUND_PAUSE, this::round);

    HighWaterMarkWriter(PartitionOwnership ownership) {
        this.ownership = ownership;
    }

    void start() {
        task.start(ROUND_PAUSE);
    }

    private void round() {
        Iterable<OwnedPartition> moved = Iterables.filter(ownership.open(), OwnedPartition::hasUnsavedHighWaterMark);
        for (List<OwnedPartition> some : Iterables.partition(moved, WRITES_AT_ONCE)) {
            long begunNanos = System.nanoTime();
            // This wait needs no timeout, because each request to the metadata store has its own deadline.
            long writes = some.stream()
                    .gather(Gatherers.mapConcurrent(WRITES_AT_ONCE, OwnedPartition::saveHighWaterMark))
                    .filter(Boolean::booleanValue)
                    .count();
            if (new Deadline(begunNanos + writes * WRITE_EVERY.toNanos()).await(stopped)) {
                return;
            }
        }
    }

    @Override
    public void close() {
        stopped.countDown();
        boolean _ = task.end(Duration.ZERO);
    }
}
