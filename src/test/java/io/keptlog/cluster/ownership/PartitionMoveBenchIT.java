// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.ownership;

import io.keptlog.bench.TargetDirectory;
import io.keptlog.cluster.BookKeeperStore;
import io.keptlog.cluster.LocalCluster;
import io.keptlog.cluster.ledgers.LedgerFixture;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionRef;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLongArray;
import java.util.concurrent.atomic.AtomicReferenceArray;
import java.util.concurrent.atomic.LongAdder;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Measures how long partitions stay without an acknowledgement when they move between two brokers in this process, so that neither is cold. Each partition gets 8 messages a
 * second, half of them through each broker. Prints a table. {@code HandoverBenchIT} does it with processes.
 */
@Tag("bench")
class PartitionMoveBenchIT {
    private static final int PARTITIONS = Integer.getInteger("bench.partitions", 100);
    private static final int ROUNDS = Integer.getInteger("bench.rounds", 3);
    private static final long INTERVAL_NANOS = TimeUnit.MILLISECONDS.toNanos(250);

    @TempDir(factory = TargetDirectory.class)
    Path directory;

    /** The second one is null while it is stopped. */
    private final AtomicReferenceArray<BookKeeperStore> brokers = new AtomicReferenceArray<>(2);

    private final AtomicLongArray last = new AtomicLongArray(PARTITIONS);
    private final AtomicLongArray longest = new AtomicLongArray(PARTITIONS);
    private final LongAdder stored = new LongAdder();
    private final LongAdder failed = new LongAdder();
    private volatile boolean stopped;

    @Test
    void measure() throws Exception {
        System.out.println("| event | longest | median | stored | failed |\n|---|---|---|---|---|");
        try (var cluster = new LocalCluster(directory, 3);
                var producers = Executors.newVirtualThreadPerTaskExecutor()) {
            brokers.set(0, cluster.openBroker("first"));
            brokers.set(1, cluster.openBroker("second"));
            PartitionRef topic = LocalCluster.createTopic(brokers.get(0), PARTITIONS, Map.of());
            for (int p = 0; p < PARTITIONS; p++) {
                var partition = new PartitionRef(topic.streamId(), topic.topicId(), p);
                last.set(p, System.nanoTime());
                producers.execute(() -> produce(partition, 0));
                producers.execute(() -> produce(partition, 1));
            }
            report("warm-up", 25);
            report("nothing happens", 5);
            for (int round = 0; round < ROUNDS; round++) {
                BookKeeperStore leaving = brokers.get(1);
                leaving.handOver();
                brokers.set(1, null);
                leaving.close();
                report("a broker stops", 1);
                brokers.set(1, cluster.openBroker("second"));
                report("its partitions move back", 20);
            }
            stopped = true;
            producers.close();
            brokers.get(1).close();
            brokers.get(0).close();
        }
    }

    private void produce(PartitionRef partition, int home) {
        int p = partition.partitionId();
        long next = System.nanoTime() + INTERVAL_NANOS * (2L * p + home * (long) PARTITIONS) / (2L * PARTITIONS);
        while (!stopped) {
            LockSupport.parkNanos(next - System.nanoTime());
            BookKeeperStore broker = brokers.get(home);
            try {
                LedgerFixture.append(
                        (broker == null ? brokers.get(0) : broker).logs().find(partition), "message");
                long now = System.nanoTime();
                longest.accumulateAndGet(p, now - last.getAndSet(p, now), Math::max);
                stored.increment();
                next = Math.max(now, next + INTERVAL_NANOS);
            } catch (KeptlogException e) {
                failed.increment();
                next = System.nanoTime() + INTERVAL_NANOS / 10;
            }
        }
    }

    private void report(String event, int moreSeconds) {
        LockSupport.parkNanos(TimeUnit.SECONDS.toNanos(moreSeconds));
        long now = System.nanoTime();
        long[] gaps = new long[PARTITIONS];
        for (int p = 0; p < PARTITIONS; p++) {
            gaps[p] = Math.max(longest.getAndSet(p, 0), now - last.get(p));
        }
        Arrays.sort(gaps);
        System.out.printf(
                Locale.ROOT,
                "| %s | %.2f s | %.2f s | %d | %d |%n",
                event,
                gaps[PARTITIONS - 1] / 1e9,
                gaps[PARTITIONS / 2] / 1e9,
                stored.sumThenReset(),
                failed.sumThenReset());
    }
}
