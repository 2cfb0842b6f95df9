// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage;

import io.keptlog.domain.ClusterView.BookieView;
import io.keptlog.domain.ClusterView.BrokerCopies;
import io.keptlog.domain.ClusterView.BrokerView;
import io.keptlog.domain.ClusterView.DecommissionReport;
import io.keptlog.domain.ClusterView.KnownBookies;
import io.keptlog.domain.ClusterView.PartitionOwner;
import io.keptlog.domain.ClusterView.PartitionReplication;
import io.keptlog.domain.ClusterView.Removal;
import io.keptlog.domain.ClusterView.ZooKeeperView;
import io.keptlog.domain.DepthReport;
import io.keptlog.domain.DepthReport.DepthRange;
import io.keptlog.domain.DepthReport.EntryPlace;
import io.keptlog.domain.DepthReport.RepairReport;
import io.keptlog.domain.DepthReport.StreamDepth;
import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.QuorumPolicy;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import org.jspecify.annotations.Nullable;

/** Brokers, bookies and copies of a cluster. A single node has no implementation. */
public interface Replication {
    /** Live brokers, by name. */
    List<BrokerView> brokers();

    /**
     * The owners of some partitions, in the same order.
     *
     * @throws io.keptlog.domain.KeptlogException QUORUM_UNAVAILABLE
     */
    List<PartitionOwner> owners(List<PartitionSpec> partitions);

    /** Bookies, by id. */
    List<BookieView> bookies();

    /** Works like {@link #bookies}, but returns what this broker knew last if the metadata store does not answer. */
    default KnownBookies knownBookies() {
        return new KnownBookies(bookies(), null);
    }

    /** The ZooKeeper servers in this broker's settings. Works without a session. */
    List<ZooKeeperView> zooKeeperServers();

    /** The absent nodes that keep the cluster from using this release's format of the catalog. */
    List<String> nodesAwaitedByUpgrade();

    /** Whether the loss of one bookie would leave too few for a new ledger. Makes no calls; false until the bookies are known. */
    boolean lacksSpareBookie(QuorumPolicy policy);

    /**
     * Stream → how many more writable bookies it needs before it can get a new ledger; 0 if there are enough.
     *
     * @throws io.keptlog.domain.KeptlogException QUORUM_UNAVAILABLE
     */
    SortedMap<Integer, Integer> missingBookies();

    /**
     * Sets a bookie's rack, which new ledgers take into account.
     *
     * @param rack null when the rack is unknown
     * @throws io.keptlog.domain.KeptlogException QUORUM_UNAVAILABLE; SYNC_FAILED: it may have been set
     */
    void setRack(String bookie, @Nullable String rack);

    /** The policy of a stream with these options. */
    QuorumPolicy policy(Map<String, String> streamOptions);

    QuorumPolicy defaultPolicy();

    /** The disadvantages that the policy has in this cluster. */
    default List<QuorumPolicy.Warning> warnings(QuorumPolicy policy) {
        return policy.warnings();
    }

    /**
     * Returns where the copies of a partition are.
     *
     * @param firstEntry the first entry to list, in the newest ledger that has it
     * @param entries lists at most this many entries
     * @throws io.keptlog.domain.KeptlogException PARTITION_NOT_FOUND, QUORUM_UNAVAILABLE
     */
    PartitionReplication of(PartitionRef partition, long firstEntry, int entries);

    /**
     * Asks the bookies how many copies of each entry exist.
     *
     * @param entriesMax checks at most this many entries
     * @throws io.keptlog.domain.KeptlogException PARTITION_NOT_FOUND, QUORUM_UNAVAILABLE
     */
    DepthReport depth(PartitionRef partition, EntryPlace from, int entriesMax);

    /** The number of copies per stream, as this broker last saw it for the partitions that it owns. Makes no calls. */
    List<StreamDepth> streamDepths();

    /**
     * How many of this broker's partitions have a second copy. Reads nothing from bookies.
     *
     * @throws io.keptlog.domain.KeptlogException QUORUM_UNAVAILABLE
     */
    BrokerCopies secondCopies();

    /** Recreates missing copies as far as possible. Arguments and exceptions as for {@link #depth}. */
    RepairReport repair(PartitionRef partition, EntryPlace from, int entriesMax);

    /**
     * Reports the entries without a good copy as lost, and lets readers step over them.
     *
     * @param found what a repair of this partition has just left
     * @return the ranges that are a gap now
     * @throws io.keptlog.domain.KeptlogException PARTITION_NOT_FOUND, QUORUM_UNAVAILABLE, NO_SPACE
     */
    List<DepthRange> acceptLoss(PartitionRef partition, DepthReport found);

    /**
     * Returns what would be lost without this bookie.
     *
     * @throws io.keptlog.domain.KeptlogException NOT_FOUND, QUORUM_UNAVAILABLE
     */
    DecommissionReport decommission(String bookie);

    /**
     * Works on the removal of a bookie for some seconds. Call it again until the bookie is removed.
     *
     * @param bookie its id, or the name of its node
     * @throws io.keptlog.domain.KeptlogException PRECONDITION_FAILED: it is not safe; NOT_FOUND, QUORUM_UNAVAILABLE
     */
    Removal remove(String bookie);
}
