// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.ownership;

import io.keptlog.cluster.ledgers.LedgerLog;
import io.keptlog.cluster.ledgers.OffsetLedger;
import io.keptlog.cluster.ownership.Brokers.Broker;
import io.keptlog.cluster.peer.PeerClient;
import io.keptlog.cluster.support.PriorityExecutor;
import io.keptlog.domain.ConsumerKey;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.StepTimes;
import io.keptlog.storage.PartitionLog.LogStatus;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.LongSummaryStatistics;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BinaryOperator;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Moves partitions from this broker to the brokers that should own them: releases each one, and makes its next owner
 * open it, with its consumer offsets and claims if those are in use. Thread-safe.
 */
public final class PartitionHandover {
    private static final Logger LOG = LoggerFactory.getLogger(PartitionHandover.class);
    private static final int LEAVE_RETRY_MILLIS = 12;
    private static final int OPEN_RETRY_MILLIS = 50;
    private static final int DRAIN_MILLIS = 2_000;
    private static final int PREPARE_MILLIS = 1_000;
    private static final int OPEN_ATTEMPTS = 5;
    private static final ConsumerKey ANY_GROUP = new ConsumerKey(ConsumerKey.Kind.CONSUMER_GROUP, 0);

    /** With less time left, a partition is released without new snapshots of its offsets and its producers. */
    private static final Duration SHORTEN_NEEDS = Duration.ofSeconds(2);

    private final Brokers brokers;
    private final PartitionOwnership ownership;
    private final PeerClient peers;
    private final Executor moves;

    public PartitionHandover(Brokers brokers, PartitionOwnership ownership, PeerClient peers, Executor executor) {
        this.brokers = brokers;
        this.ownership = ownership;
        this.peers = peers;
        this.moves = new PriorityExecutor(executor);
    }

    /**
     * Hands partitions over to the brokers that should own them, a few at a time, and waits until those brokers have
     * opened them.
     *
     * @param lastStart all moves should start before this time, even if more of them must then run at once; null if
     *     there is no hurry
     * @param mayMove is asked right before each move. Once it returns false, all remaining partitions stay on this
     *     broker
     */
    void handOver(
            List<OwnedPartition> partitions,
            Predicate<OwnedPartition> mayMove,
            @Nullable Deadline lastStart,
            Deadline deadline) {
        long start = System.nanoTime();
        var paced = new PacedMoves(moves);
        var longest = new AtomicReference<>(new StepTimes());
        int left = partitions.size();
        for (OwnedPartition partition : partitions) {
            Deadline due = lastStart == null ? deadline : Deadline.inNanos(lastStart.remainingNanos() / left--);
            if (!paced.awaitTurn(due, deadline) || !mayMove.test(partition)) {
                break;
            }
            paced.start(() -> longest.accumulateAndGet(
                    handOver(partition, deadline),
                    BinaryOperator.maxBy(Comparator.comparingLong(StepTimes::totalMillis))));
        }
        if (!paced.awaitAll(deadline)) {
            LOG.info("Not all partitions were handed over in time; their next owners recover them.");
        }
        LongSummaryStatistics durations = paced.durations();
        if (durations.getCount() > 0) {
            LOG.info(
                    "Partitions handed over: count={} duration_ms={} longest_ms={} ({})",
                    durations.getCount(),
                    TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - start),
                    durations.getMax(),
                    longest.get());
        }
    }

    /**
     * Makes the next owner of partitions refresh its catalog, which takes it a few round trips to the metadata store.
     * Returns whether that broker has answered, and false if it is this broker.
     */
    boolean prepare(Broker next) {
        if (next.equals(brokers.self())) {
            return false;
        }
        try {
            peers.catalogChanged(next.peerAddress(), Deadline.inMillis(PREPARE_MILLIS));
            return true;
        } catch (KeptlogException e) {
            LOG.debug("broker {} does not answer yet: {}", next.name(), e.reason());
            return false;
        }
    }

    private StepTimes handOver(OwnedPartition partition, Deadline deadline) {
        var steps = new StepTimes();
        ownership.moveBegins();
        OffsetLedger offsets = partition.offsetsIfOpen();
        boolean isBusy = isBusy(partition);
        boolean shortens = isBusy && deadline.remainingNanos() > SHORTEN_NEEDS.toNanos();
        LedgerLog log = partition.writableLog();
        try {
            if (offsets != null && log != null && shortens) {
                offsets.rewriter().shorten(log::canCreateLedger);
                steps.ended("shorten");
            }
            ownership.release(partition, Deadline.inMillis(DRAIN_MILLIS), shortens);
            steps.ended("release");
            Broker next = brokers.preferredOwner(partition.name());
            if (!next.equals(brokers.self())) {
                open(next, partition.spec(), deadline);
                steps.ended("open_messages");
                if (isBusy) {
                    // Any question about the offsets opens them. This broker's bookie must stay until that is done.
                    var _ = peers.offset(next.peerAddress(), partition.spec(), ANY_GROUP, deadline);
                    steps.ended("open_offsets");
                }
            }
        } catch (KeptlogException e) {
            LOG.debug("partition {} was not handed over: {}", partition.spec().ref(), e.reason());
            steps.ended("failed");
        }
        // Save the high-water mark last, so that the partition's writers don't have to wait for that.
        boolean _ = partition.saveHighWaterMark();
        steps.ended("save_mark");
        LOG.debug("the move of partition {} has ended: {}", partition.spec().ref(), steps);
        return steps;
    }

    private static boolean isBusy(OwnedPartition partition) {
        OffsetLedger offsets = partition.offsetsIfOpen();
        return offsets != null && offsets.isBusy();
    }

    private void open(Broker next, PartitionSpec spec, Deadline deadline) {
        for (int attempt = 1; ; attempt++) {
            try {
                // The status is not needed. Any request makes the next owner open the partition.
                LogStatus ignored = peers.status(next.peerAddress(), spec, deadline);
                return;
            } catch (KeptlogException e) {
                // Retry NOT_PRIMARY, because the next owner may have tried to lock the partition just before it was
                // released.
                if (e.code() != ErrorCode.NOT_PRIMARY || attempt == OPEN_ATTEMPTS || deadline.passed()) {
                    throw e;
                }
                PartitionRouter.pause(OPEN_RETRY_MILLIS, deadline, e);
            }
        }
    }

    /**
     * Stops this broker from taking partitions, and hands over all that are open or being opened.
     *
     * @param lastStart the time by which the last move should have started
     */
    public void leave(Deadline lastStart, Deadline deadline) {
        ownership.stopTaking();
        while (!ownership.isEmpty() && !deadline.passed()) {
            // Busy partitions come first, because their moves take longest and must not be cut short.
            Map<Boolean, List<OwnedPartition>> byUse =
                    ownership.open().stream().collect(Collectors.partitioningBy(PartitionHandover::isBusy));
            List<OwnedPartition> left = Stream.of(true, false)
                    .flatMap(busy -> Objects.requireNonNull(byUse.get(busy)).stream())
                    .toList();
            var prepared = left.stream()
                    .map(partition -> brokers.preferredOwner(partition.name()))
                    .distinct()
                    .map(next -> CompletableFuture.runAsync(() -> prepare(next), moves))
                    .toArray(CompletableFuture[]::new);
            deadline.parkUntilDone(CompletableFuture.allOf(prepared));
            handOver(left, partition -> true, lastStart, deadline);
            LockSupport.parkNanos(this, TimeUnit.MILLISECONDS.toNanos(LEAVE_RETRY_MILLIS));
        }
    }
}
