// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.status;

import io.keptlog.domain.ClusterView.BookieView;
import io.keptlog.domain.ClusterView.BookieView.BookieSignals;
import io.keptlog.domain.ClusterView.BookieView.BookieSignals.Status;
import io.keptlog.domain.ClusterView.BookieView.JournalSync;
import io.keptlog.domain.ClusterView.BrokerCopies;
import io.keptlog.domain.ClusterView.BrokerView;
import io.keptlog.domain.ClusterView.DecommissionReport;
import io.keptlog.domain.ClusterView.PartitionOwner;
import io.keptlog.domain.ClusterView.PartitionReplication;
import io.keptlog.domain.ClusterView.PartitionReplication.LedgerReplication;
import io.keptlog.domain.ClusterView.Removal;
import io.keptlog.domain.ClusterView.ZooKeeperView;
import io.keptlog.domain.DepthReport;
import io.keptlog.domain.DepthReport.EntryPlace;
import io.keptlog.domain.DepthReport.KeptDepth;
import io.keptlog.domain.DepthReport.RepairReport;
import io.keptlog.domain.DepthReport.StreamDepth;
import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.QuorumPolicy;
import io.keptlog.storage.Replication;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** A cluster for tests of what is said about it: bookies and ledgers as the test puts them there. */
public final class FakeReplication implements Replication {
    public final List<BookieView> bookies = new ArrayList<>();
    /** Of every partition, oldest first. */
    public final List<QuorumPolicy> ledgers = new ArrayList<>();
    /** Of every ledger. */
    public final List<String> ensemble = new ArrayList<>();

    public @Nullable KeptDepth kept;
    /** For partitions that differ from the others, by ID. */
    public final Map<Integer, KeptDepth> keptOf = new HashMap<>();

    /** A bookie of which nothing else is known. */
    public static BookieView bookie(String id, boolean writable, JournalSync journalSync) {
        return new BookieView(
                id, writable, journalSync, BookieSignals.of(Status.UNKNOWN), null, 0, List.of(), null, false);
    }

    @Override
    public List<BrokerView> brokers() {
        return List.of(new BrokerView("broker", "127.0.0.1:1", true));
    }

    /** Partition 0 has an owner, the others have none. */
    @Override
    public List<PartitionOwner> owners(List<PartitionSpec> partitions) {
        return partitions.stream()
                .map(p -> new PartitionOwner(p.ref(), p.ref().partitionId() == 0 ? "broker" : null))
                .toList();
    }

    @Override
    public List<BookieView> bookies() {
        return List.copyOf(bookies);
    }

    @Override
    public List<String> nodesAwaitedByUpgrade() {
        return List.of();
    }

    @Override
    public List<ZooKeeperView> zooKeeperServers() {
        return List.of();
    }

    @Override
    public boolean lacksSpareBookie(QuorumPolicy policy) {
        return false;
    }

    @Override
    public SortedMap<Integer, Integer> missingBookies() {
        return new TreeMap<>();
    }

    @Override
    public void setRack(String bookie, @Nullable String rack) {
        bookies.replaceAll(b -> b.id().equals(bookie)
                ? new BookieView(b.id(), b.writable(), b.journalSync(), b.signals(), null, 0, List.of(), rack, false)
                : b);
    }

    @Override
    public QuorumPolicy policy(Map<String, String> streamOptions) {
        return streamOptions.isEmpty()
                ? QuorumPolicy.DEFAULT
                : new QuorumPolicy(
                        Integer.parseInt(streamOptions.get("ensemble_size")),
                        Integer.parseInt(streamOptions.get("write_quorum")),
                        Integer.parseInt(streamOptions.get("ack_quorum")));
    }

    @Override
    public QuorumPolicy defaultPolicy() {
        return QuorumPolicy.DEFAULT;
    }

    @Override
    public PartitionReplication of(PartitionRef partition, long firstEntry, int entries) {
        var found = new ArrayList<LedgerReplication>();
        for (QuorumPolicy policy : ledgers) {
            found.add(new LedgerReplication(found.size(), policy, 1, false, Map.of(0L, ensemble)));
        }
        return new PartitionReplication(
                ledgers.getLast(), found, List.of(), keptOf.getOrDefault(partition.partitionId(), kept));
    }

    @Override
    public DepthReport depth(PartitionRef partition, EntryPlace from, int entriesMax) {
        return new DepthReport(0, List.of(), null);
    }

    @Override
    public List<StreamDepth> streamDepths() {
        return List.of();
    }

    @Override
    public BrokerCopies secondCopies() {
        return new BrokerCopies("broker", Set.of(), 0, 0);
    }

    @Override
    public RepairReport repair(PartitionRef partition, EntryPlace from, int entriesMax) {
        return new RepairReport(0, 0, List.of(), depth(partition, from, entriesMax));
    }

    @Override
    public List<DepthReport.DepthRange> acceptLoss(PartitionRef partition, DepthReport found) {
        return List.of();
    }

    @Override
    public Removal remove(String bookie) {
        return new Removal(bookie, Removal.State.REMOVED, 0);
    }

    @Override
    public DecommissionReport decommission(String bookie) {
        return new DecommissionReport(bookie, true, 0, List.of(), 0, List.of(), 0);
    }
}
