// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.ownership;

import io.keptlog.cluster.ledgers.PartitionStorage;
import io.keptlog.cluster.metadata.RestoredEnds;
import io.keptlog.cluster.peer.PeerClient;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.Durability;
import io.keptlog.domain.Durability.AtRisk;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.Fault;
import io.keptlog.domain.Fitness;
import io.keptlog.domain.Fitness.Duty;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.PartitionSpec.LogOptions;
import io.keptlog.domain.SharedBytes;
import io.keptlog.domain.catalog.CatalogState.Tombstone;
import io.keptlog.storage.Catalog;
import io.keptlog.storage.PartitionLog;
import io.keptlog.storage.PartitionLog.LogStatus;
import io.keptlog.storage.PartitionLogs;
import io.keptlog.storage.Placement;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.function.LongUnaryOperator;
import java.util.function.Supplier;
import java.util.stream.Gatherers;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * All partitions of the cluster, whichever broker owns them. The catalog says which partitions exist. Each partition
 * gets a record in the metadata store before the catalog names it, so that a new partition can be told from one that
 * has lost its ledgers. Thread-safe.
 */
public final class ClusterLogs implements PartitionLogs {
    private static final Logger LOG = LoggerFactory.getLogger(ClusterLogs.class);
    private static final int CLOSE_MILLIS = 2_000;
    /** How long to wait beyond the deadline of a drain, so that a drain that gives up can still report its failure. */
    private static final long DRAIN_RESULT_NANOS = 200_000_000;

    private static final int REMOVALS_AT_ONCE = 64;
    private static final int REMOVALS_WAIT_MILLIS = 5_000;

    private final Catalog catalog;
    private final ClusterCatalogLease lease;
    private final PartitionStorage storage;
    private final PartitionOwnership ownership;
    private final PartitionRouter router;
    private final PartitionHandover handover;
    private final PeerClient peers;
    private final SharedBytes unread;
    private final RestoredEnds restored;
    private final FitnessCheck fitness;
    private final Pauses pauses;
    private final Supplier<Placement> placement;
    private final Runnable partitionsCreated;
    private final Map<PartitionRef, ForwardingLog> logs = new ConcurrentHashMap<>();
    private volatile boolean draining;

    /** @param partitionsCreated runs when there are new partitions to own */
    public ClusterLogs(
            Catalog catalog,
            ClusterCatalogLease lease,
            PartitionStorage storage,
            PartitionOwnership ownership,
            PartitionRouter router,
            PartitionHandover handover,
            PeerClient peers,
            SharedBytes unread,
            FitnessCheck fitness,
            Pauses pauses,
            Supplier<Placement> placement,
            Runnable partitionsCreated) {
        this.placement = placement;
        this.fitness = fitness;
        this.pauses = pauses;
        this.catalog = catalog;
        this.lease = lease;
        this.storage = storage;
        this.ownership = ownership;
        this.router = router;
        this.handover = handover;
        this.peers = peers;
        this.unread = unread;
        this.restored = storage.restoredEnds();
        this.partitionsCreated = partitionsCreated;
    }

    @Override
    public Placement placement() {
        return placement.get();
    }

    @Override
    public void prepare(List<PartitionSpec> specs) {
        specs.forEach(storage::create);
    }

    @Override
    public void open(List<PartitionSpec> specs) {
        partitionsCreated.run();
    }

    @Override
    public void discard(List<PartitionSpec> specs) {
        specs.forEach(storage::discard);
    }

    @Override
    public @Nullable ForwardingLog find(PartitionRef ref) {
        PartitionSpec spec = catalog.state().findPartition(ref);
        if (spec == null) {
            logs.remove(ref);
            return null;
        }
        if (draining) {
            throw KeptlogException.retryable(ErrorCode.SHUTTING_DOWN, "This broker is shutting down.", 1);
        }
        ForwardingLog log = logs.get(ref);
        if (log == null || !log.spec().equals(spec)) {
            log = new ForwardingLog(spec, lease, ownership, router, peers, unread.share(), restored);
            logs.put(ref, log);
        }
        return log;
    }

    /**
     * Returns only the partitions that this broker owns, so that background work on a partition runs on just one
     * broker.
     */
    @Override
    public Collection<PartitionLog> all() {
        return ownership.open().stream().<PartitionLog>map(OwnedPartition::log).toList();
    }

    @Override
    public List<Tombstone> remove(Collection<Tombstone> removals) {
        var removed = new ArrayList<Tombstone>();
        for (Tombstone removal : removals) {
            try {
                remove(specOf(removal));
                removed.add(removal);
            } catch (KeptlogException e) {
                LOG.warn("the ledgers of deleted partition {} are not deleted yet: {}", removal.ref(), e.reason());
            }
        }
        return removed;
    }

    /**
     * Removes deleted partitions that other brokers may own, without waiting for those brokers. An owner that is paused
     * or cut off has missed the deletion, and would otherwise acknowledge messages that nobody can read. The tombstones
     * stay in the catalog, so a failed removal is retried in the background.
     */
    public void stopOtherOwners(Collection<Tombstone> deleted) {
        List<Tombstone> ofOthers = deleted.stream()
                .filter(one -> ownership.find(specOf(one)) == null)
                .toList();
        Thread removal = Thread.startVirtualThread(() -> {
            var _ = ofOthers.stream()
                    .gather(Gatherers.mapConcurrent(REMOVALS_AT_ONCE, one -> remove(List.of(one))))
                    .toList();
        });
        if (!Deadline.inMillis(REMOVALS_WAIT_MILLIS).join(removal)) {
            LOG.info("The removal of {} deleted partitions goes on in the background.", ofOthers.size());
        }
    }

    private static PartitionSpec specOf(Tombstone removal) {
        return new PartitionSpec(removal.ref(), removal.incarnation(), LogOptions.defaults(Durability.REPLICATED));
    }

    private void remove(PartitionSpec spec) {
        OwnedPartition owned = ownership.find(spec);
        if (owned != null) {
            ownership.release(owned, Deadline.inMillis(1));
        }
        storage.delete(spec);
    }

    @Override
    public LongUnaryOperator latestAppendTimes() {
        return pauses.latestAppendTimes();
    }

    @Override
    public Fitness fitness() {
        return fitness.fitness();
    }

    @Override
    public List<Fault> faults() {
        var faults = new ArrayList<Fault>();
        fitness()
                .against(Duty.SERVE)
                .ifPresent(finding -> faults.add(new Fault(finding.cause().component(), finding.text(), true)));
        fitness().findings().stream()
                .filter(finding -> finding.cause() == Fitness.Cause.PEER_TOO_OLD)
                .forEach(finding -> faults.add(new Fault(finding.cause().component(), finding.text(), false)));
        String lockShortage = ownership.lockShortage();
        if (lockShortage != null) {
            faults.add(new Fault("metadata store", lockShortage, false));
        }
        for (OwnedPartition owned : ownership.open()) {
            if (owned.log().status().state() == LogStatus.State.READ_ONLY) {
                faults.add(new Fault(
                        "partition " + owned.spec().ref(), "read-only until there are enough bookies", false));
            }
        }
        ownership.damaged().forEach((spec, reason) -> faults.add(new Fault("partition " + spec.ref(), reason, false)));
        return faults;
    }

    /**
     * Reports that nothing is at risk, because every acknowledged message is in the journals of an ack quorum of
     * bookies.
     */
    @Override
    public AtRisk atRisk() {
        return AtRisk.NOTHING;
    }

    @Override
    public List<PartitionRef> drain(Deadline deadline) {
        draining = true;
        var unanswered = new ConcurrentLinkedQueue<PartitionRef>();
        // Drain all partitions in parallel, because each first saves a snapshot and its high-water mark, and may wait a
        // long time for ZooKeeper. The next owner can do without the snapshot and the mark.
        List<Thread> drains = ownership.open().stream()
                .map(owned -> Thread.startVirtualThread(() -> {
                    if (!owned.drain(deadline)) {
                        unanswered.add(owned.spec().ref());
                    }
                }))
                .toList();
        drains.forEach(Deadline.inNanos(deadline.remainingNanos() + DRAIN_RESULT_NANOS)::join);
        return List.copyOf(unanswered);
    }

    /**
     * Hands over the partitions that this broker still owns, so that other brokers need not wait for its session to
     * end.
     */
    @Override
    public void close() {
        draining = true;
        // The partitions no longer take writes, so move them as fast as possible instead of a few at a time.
        handover.leave(Deadline.inMillis(0), Deadline.inMillis(CLOSE_MILLIS));
    }
}
