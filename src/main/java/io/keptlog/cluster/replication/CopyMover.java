// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.replication;

import com.github.benmanes.caffeine.cache.Cache;
import com.github.benmanes.caffeine.cache.Caffeine;
import com.github.benmanes.caffeine.cache.Expiry;
import io.keptlog.cluster.bookies.OwnBookie;
import io.keptlog.cluster.bookies.RepairRoom;
import io.keptlog.cluster.ledgers.LedgerClient;
import io.keptlog.cluster.metadata.ClusterMetadata;
import io.keptlog.cluster.replication.DiskBalance.Disk;
import io.keptlog.cluster.replication.DiskBalance.Ledger;
import io.keptlog.cluster.replication.DiskBalance.Move;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.KeptlogException;
import io.keptlog.storage.AllBrokers;
import io.keptlog.storage.Catalog;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Moves copies of this broker's partitions to emptier nodes, as the {@link DiskBalance} says, while no broker has anything
 * to repair. A lock lets one broker move at a time, so that they don't overshoot together; no copy's safety depends on it.
 * Runs on the thread of the {@link ReplicaAuditor}.
 */
final class CopyMover {
    private static final Logger LOG = LoggerFactory.getLogger(CopyMover.class);
    private static final String LOCK = ClusterMetadata.ROOT + "/mover";
    private static final Duration PAUSE = Duration.ofSeconds(5);

    /** Near its reserve, a disk takes only a part of a ledger between two readings; see {@link RepairRoom}. */
    private static final int FAILURES_MAX = 30;

    private final ReplicaAuditor auditor;
    private final LedgerClient client;
    private final ClusterMetadata metadata;
    private final Catalog catalog;
    private final RepairRoom room;
    private final AllBrokers.Query<String, Usage> usage;

    /** A ledger that could not be ended or moved must not hold up the others. The value says whether it was open. */
    private final Cache<Long, Boolean> tried = Caffeine.newBuilder()
            .maximumSize(10_000)
            .expireAfter(Expiry.writing((Long id, Boolean open) -> Duration.ofMinutes(open ? 1 : 60)))
            .build();

    private Deadline pause = Deadline.in(PAUSE);
    private boolean mayHoldLock;
    private @Nullable Move unfinished;
    private int failures;

    /**
     * One node's answer. Travels as JSON, so the names of the components must not change.
     *
     * @param settled how many of its partitions are checked and await no repair
     * @param copyBytes of its partitions, by the bookie that their ledgers name
     */
    record Usage(OwnBookie.Space space, int settled, Map<String, Long> copyBytes) {}

    CopyMover(
            ReplicaAuditor auditor,
            LedgerClient client,
            ClusterMetadata metadata,
            Catalog catalog,
            RepairRoom room,
            AllBrokers brokers,
            OwnBookie own) {
        this.auditor = auditor;
        this.client = client;
        this.metadata = metadata;
        this.catalog = catalog;
        this.room = room;
        this.usage = brokers.register("disk-usage", String.class, Usage.class, _ -> {
            int settled = auditor.settledPartitions();
            var copyBytes = new HashMap<String, Long>();
            auditor.bytesByEnsemble()
                    .forEach((bookies, bytes) -> bookies.forEach(bookie -> copyBytes.merge(bookie, bytes, Long::sum)));
            return new Usage(own.space(), settled, copyBytes);
        });
    }

    /** One time slice. */
    void run() {
        if (!pause.passed()) {
            return;
        }
        boolean goesOn = false;
        try {
            // Another broker may have moved something between the first look and the lock.
            Move move = (mayHoldLock || next() != null) && lock() ? next() : null;
            goesOn = move != null && advance(move);
        } finally {
            if (!goesOn) {
                pause = Deadline.in(PAUSE);
                unlock();
            }
        }
    }

    private boolean lock() {
        mayHoldLock = true;
        ClusterMetadata.Value holder = metadata.get(LOCK);
        mayHoldLock = holder == null ? metadata.createEphemeral(LOCK, new byte[0]) || isMine() : holder.mine();
        return mayHoldLock;
    }

    /** After a lost answer, the store repeats the creation and finds its own value. */
    private boolean isMine() {
        ClusterMetadata.Value holder = metadata.getLatest(LOCK);
        return holder != null && holder.mine();
    }

    private void unlock() {
        if (mayHoldLock) {
            metadata.deleteOwn(LOCK);
            mayHoldLock = false;
        }
    }

    private @Nullable Move next() {
        Set<String> writable = client.bookies().writable(PartitionRepair.lookUpDeadline());
        List<Ledger> ledgers = auditor.movableLedgers()
                .filter(ledger -> !ledger.bookies().containsAll(writable))
                .filter(ledger -> !Boolean.valueOf(ledger.open()).equals(tried.getIfPresent(ledger.id())))
                .toList();
        DiskBalance balance = ledgers.isEmpty() ? null : balance(writable);
        if (balance == null) {
            return null;
        }
        return unfinished != null && ledgers.contains(unfinished.ledger()) && balance.helps(unfinished)
                ? unfinished
                : balance.next(ledgers.stream()).orElse(null);
    }

    /** Null while a partition or a node is unaccounted for, or repairs come first. */
    private @Nullable DiskBalance balance(Set<String> writable) {
        AllBrokers.Replies<Usage> nodes = usage.ask("", Deadline.in(NodeCopies.ANSWER));
        var copyBytes = new HashMap<String, Long>();
        nodes.replies()
                .forEach(
                        node -> node.copyBytes().forEach((bookie, bytes) -> copyBytes.merge(bookie, bytes, Long::sum)));
        var disks = new HashMap<String, Disk>();
        for (Usage node : nodes.replies()) {
            String bookie = node.space().bookie();
            disks.put(
                    bookie,
                    new Disk(
                            node.space().totalBytes(),
                            node.space().otherBytes() + copyBytes.getOrDefault(bookie, 0L),
                            writable.contains(bookie) ? room.bytesOn(bookie) : 0,
                            client.bookies().racks().configured(bookie)));
        }
        int partitions = catalog.state().streams().values().stream()
                .flatMap(stream -> stream.topics().values().stream())
                .mapToInt(topic -> topic.storedSpecs().size())
                .sum();
        return nodes.complete()
                        && nodes.replies().stream().mapToInt(Usage::settled).sum() == partitions
                        && disks.keySet().containsAll(copyBytes.keySet())
                ? new DiskBalance(disks)
                : null;
    }

    /** Returns false if the move is given up. */
    private boolean advance(Move move) {
        Ledger ledger = move.ledger();
        failures = move.equals(unfinished) ? failures : 0;
        unfinished = null;
        try {
            if (ledger.open()) {
                tried.put(ledger.id(), true);
                auditor.endLedger(ledger);
            } else if (auditor.move(move)) {
                LOG.info(
                        "Moved copies to an emptier node: ledger={} bytes={} from={} to={}",
                        ledger.id(),
                        ledger.bytes(),
                        move.from(),
                        move.to());
            } else {
                unfinished = move;
            }
            return true;
        } catch (KeptlogException e) {
            if (++failures < FAILURES_MAX) {
                LOG.debug("the move of ledger {} continues after a pause: {}", ledger.id(), e.reason());
                unfinished = move;
                pause = Deadline.in(PAUSE);
                return true;
            }
            tried.put(ledger.id(), ledger.open());
            LOG.info("Copies stay on their node for now: ledger={} cause={}", ledger.id(), e.reason());
            return false;
        }
    }
}
