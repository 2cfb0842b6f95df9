// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.replication;

import com.google.common.collect.Lists;
import io.keptlog.cluster.ledgers.PartitionStorage;
import io.keptlog.cluster.metadata.ClusterCatalog;
import io.keptlog.cluster.metadata.ZooKeeperServers;
import io.keptlog.cluster.ownership.Brokers;
import io.keptlog.cluster.ownership.FormatUpgrade;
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
import io.keptlog.storage.Replication;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import org.jspecify.annotations.Nullable;

/** Brokers, bookies, ledgers and copies as administrators see them. This class lists the brokers and the policies, and passes the other calls to its parts. Thread-safe. */
public final class ClusterReplication implements Replication {
    private static final int LOCKS_AT_ONCE = 1_000;

    private final ClusterCatalog catalog;
    private final Brokers brokers;
    private final FormatUpgrade upgrade;
    private final ZooKeeperServers zooKeeper;
    private final boolean hasNodes;
    private final BookieViews bookies;
    private final PartitionCopies copies;
    private final CopySurvey survey;
    private final BookieRetirement retirement;

    /** @param hasNodes whether the cluster consists of nodes, and not of separate brokers and bookies */
    public ClusterReplication(
            ClusterCatalog catalog,
            Brokers brokers,
            FormatUpgrade upgrade,
            ZooKeeperServers zooKeeper,
            boolean hasNodes,
            BookieViews bookies,
            PartitionCopies copies,
            CopySurvey survey,
            BookieRetirement retirement) {
        this.catalog = catalog;
        this.brokers = brokers;
        this.upgrade = upgrade;
        this.zooKeeper = zooKeeper;
        this.hasNodes = hasNodes;
        this.bookies = bookies;
        this.copies = copies;
        this.survey = survey;
        this.retirement = retirement;
    }

    @Override
    public List<BrokerView> brokers() {
        return brokers.active().stream()
                .map(b -> new BrokerView(b.name(), b.httpAddress(), b.equals(brokers.self())))
                .toList();
    }

    @Override
    public List<PartitionOwner> owners(List<PartitionSpec> partitions) {
        var owners = new ArrayList<PartitionOwner>(partitions.size());
        for (List<PartitionSpec> some : Lists.partition(partitions, LOCKS_AT_ONCE)) {
            var names = brokers.lockHolders(
                    some.stream().map(PartitionStorage::name).toList());
            for (int i = 0; i < some.size(); i++) {
                owners.add(new PartitionOwner(some.get(i).ref(), names.get(i).orElse(null)));
            }
        }
        return owners;
    }

    @Override
    public List<BookieView> bookies() {
        return bookies.bookies();
    }

    @Override
    public KnownBookies knownBookies() {
        return bookies.knownBookies();
    }

    @Override
    public List<String> nodesAwaitedByUpgrade() {
        return upgrade.awaitedNodes();
    }

    @Override
    public List<ZooKeeperView> zooKeeperServers() {
        return zooKeeper.list();
    }

    @Override
    public boolean lacksSpareBookie(QuorumPolicy policy) {
        return bookies.lacksSpareBookie(policy);
    }

    @Override
    public SortedMap<Integer, Integer> missingBookies() {
        return bookies.missingBookies();
    }

    @Override
    public void setRack(String bookie, @Nullable String rack) {
        bookies.setRack(bookie, rack);
    }

    @Override
    public QuorumPolicy policy(Map<String, String> streamOptions) {
        return catalog.policy(streamOptions);
    }

    /** Nodes restore all copies, and leave out a member that falls behind. */
    @Override
    public List<QuorumPolicy.Warning> warnings(QuorumPolicy policy) {
        boolean leavesOut = hasNodes && policy.awayMax() > 0;
        return policy.warnings().stream()
                .filter(warning -> !leavesOut || warning != QuorumPolicy.Warning.ACK_BELOW_WRITE_QUORUM)
                .toList();
    }

    @Override
    public QuorumPolicy defaultPolicy() {
        return catalog.policy(Map.of());
    }

    @Override
    public PartitionReplication of(PartitionRef partition, long firstEntry, int entries) {
        return copies.of(partition, firstEntry, entries);
    }

    @Override
    public List<StreamDepth> streamDepths() {
        return survey.streamDepths();
    }

    @Override
    public BrokerCopies secondCopies() {
        return survey.secondCopies();
    }

    @Override
    public DepthReport depth(PartitionRef partition, EntryPlace from, int entriesMax) {
        return copies.depth(partition, from, entriesMax);
    }

    @Override
    public RepairReport repair(PartitionRef partition, EntryPlace from, int entriesMax) {
        return copies.repair(partition, from, entriesMax);
    }

    @Override
    public List<DepthRange> acceptLoss(PartitionRef partition, DepthReport found) {
        return copies.acceptLoss(partition, found);
    }

    @Override
    public Removal remove(String bookie) {
        return retirement.remove(bookie);
    }

    @Override
    public DecommissionReport decommission(String bookie) {
        return retirement.decommission(bookie);
    }
}
