// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.replication;

import io.keptlog.cluster.ledgers.LedgerClient;
import io.keptlog.cluster.ledgers.LedgerRecovery;
import io.keptlog.cluster.ledgers.LedgerRepair;
import io.keptlog.cluster.support.NodeAddress;
import io.keptlog.domain.ClusterView.DecommissionReport;
import io.keptlog.domain.ClusterView.DecommissionReport.StrandedStream;
import io.keptlog.domain.ClusterView.Removal;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionRef;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.function.Supplier;
import org.apache.bookkeeper.client.api.LedgerMetadata;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Takes a bookie out of the cluster, in steps that any broker can make: it gets no new ledgers, its copies move to others, and
 * when it has stopped and no ledger names it, it is forgotten. Its own disk is never changed. Thread-safe.
 *
 * @param nodes those that run ZooKeeper; empty for separate bookies
 * @param waiting finds a partition whose newest entries may be on any bookie
 * @param closeAfter owners end their ledgers within this time. One that is still open then has no writer, and is closed here
 */
record BookieRemoval(
        LedgerClient client,
        LedgerRepair repair,
        List<NodeAddress> nodes,
        Supplier<Optional<PartitionRef>> waiting,
        Duration closeAfter) {
    private static final Logger LOG = LoggerFactory.getLogger(BookieRemoval.class);

    /**
     * @param name of a bookie or a node
     * @param streams all policies that need bookies
     * @param slice ledgers are moved until then
     * @throws KeptlogException PRECONDITION_FAILED: it is not safe; NOT_FOUND, QUORUM_UNAVAILABLE
     */
    Removal step(String name, List<StrandedStream> streams, Deadline slice) {
        String bookie = bookieOf(name);
        var check = new DecommissionCheck(client);
        SortedMap<Long, LedgerMetadata> ledgers = check.ledgersOn(bookie, lookUp());
        DecommissionReport report = check.check(bookie, ledgers, streams, lookUp());
        requireSafe(report, ledgers);
        if (ledgers.isEmpty() && !report.alive()) {
            forget(bookie);
            return new Removal(bookie, Removal.State.REMOVED, 0);
        }
        boolean closes = client.bookies().leaving().mark(bookie).compareTo(closeAfter) >= 0;
        if (ledgers.isEmpty()) {
            return new Removal(bookie, Removal.State.EMPTY, 0);
        }
        return new Removal(bookie, Removal.State.MOVING, ledgers.size() - move(bookie, ledgers, closes, slice));
    }

    private static Deadline lookUp() {
        return Deadline.inMillis(ReplicaAuditor.DEPTH_MAX_MILLIS);
    }

    private String bookieOf(String name) {
        if (nodes.isEmpty() || client.bookies().all(lookUp()).contains(name)) {
            return name;
        }
        try {
            String bookie = NodeAddress.parse(name).bookieId();
            return client.bookies().all(lookUp()).contains(bookie) ? bookie : name;
        } catch (IllegalArgumentException e) {
            throw new KeptlogException(
                    ErrorCode.NOT_FOUND,
                    "Node " + name + " does not exist. Name it with its port, as 'keptlog cluster status' does.",
                    "bookie_id");
        }
    }

    private void requireSafe(DecommissionReport report, Map<Long, LedgerMetadata> ledgers) {
        String bookie = report.bookie();
        if (nodes.stream().anyMatch(node -> node.bookieId().equals(bookie))) {
            throw refusal(
                    bookie,
                    "Its node is in keptlog.cluster.nodes, and that list never changes. To replace the machine,"
                            + " start a node under the same name with an empty directory.");
        }
        if (!report.streams().isEmpty()) {
            StrandedStream stream = report.streams().getFirst();
            throw refusal(
                    bookie,
                    "The ledgers of " + stream.name() + " need "
                            + stream.policy().ensembleSize()
                            + " bookies, and the " + report.writableOthers()
                            + " other writable ones are too few or in too few racks."
                            + " Start or add a bookie first.");
        }
        if (!report.alive() && !report.lastCopies().isEmpty()) {
            throw refusal(
                    bookie,
                    "No running bookie has some entries of ledger "
                            + report.lastCopies().getFirst().ledgerId() + ". Start the bookies that are down first.");
        }
        if (!ledgers.values().stream().allMatch(DecommissionCheck::isKeptlogs)) {
            throw refusal(bookie, "It has ledgers of another application. Use BookKeeper's decommissionbookie.");
        }
    }

    /** The bookie takes new ledgers again. */
    private KeptlogException refusal(String bookie, String why) {
        if (client.bookies().leaving().now().contains(bookie)) {
            client.bookies().leaving().unmark(bookie);
        }
        return new KeptlogException(ErrorCode.PRECONDITION_FAILED, "Bookie " + bookie + " was not removed. " + why);
    }

    /** Returns how many ledgers have left the bookie. A failure ends the removal when nothing else can move. */
    private int move(String bookie, Map<Long, LedgerMetadata> ledgers, boolean closes, Deadline slice) {
        int moved = 0;
        KeptlogException failure = null;
        for (LedgerMetadata ledger : ledgers.values()) {
            if (!ledger.isClosed() && !closes) {
                continue;
            }
            try {
                if (!ledger.isClosed()) {
                    LedgerRecovery.close(client, ledger.getLedgerId(), lookUp());
                }
                if (!repair.moveOff(ledger.getLedgerId(), bookie, slice)) {
                    return moved;
                }
                moved++;
            } catch (KeptlogException e) {
                if (isDeleted(ledger)) {
                    moved++;
                } else {
                    failure = e;
                }
            }
            if (slice.passed()) {
                break;
            }
        }
        if (failure != null && moved == 0) {
            throw refusal(bookie, failure.reason());
        }
        return moved;
    }

    /** Retention deletes ledgers at any time, and owners replace those of their offsets when a bookie leaves. */
    private boolean isDeleted(LedgerMetadata ledger) {
        return client.ledgers(List.of(ledger.getLedgerId()), Map.of(), lookUp())
                        .getFirst()
                        .policy()
                == null;
    }

    private void forget(String bookie) {
        Optional<PartitionRef> partition = waiting.get();
        if (partition.isPresent()) {
            throw refusal(
                    bookie,
                    "Partition " + partition.get() + " lacks acknowledged entries that it may have. Start it again;"
                            + " see docs/reference/runbooks.md#a-partition-waits-for-a-bookie.");
        }
        if (client.bookies().racks().configured(bookie) != null) {
            client.bookies().racks().set(bookie, null);
        }
        client.forgetBookie(bookie, lookUp());
        client.bookies().leaving().unmark(bookie);
        LOG.info("Removed a bookie from the cluster: bookie={}", bookie);
    }
}
