// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.status;

import io.keptlog.domain.ClusterView.BookieView;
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
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.Identifier;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.QuorumPolicy;
import io.keptlog.domain.catalog.CatalogChange;
import io.keptlog.domain.catalog.StreamEntry;
import io.keptlog.service.CatalogLookup;
import io.keptlog.service.CatalogLookup.Missing;
import io.keptlog.service.catalog.StreamOptions;
import io.keptlog.storage.Catalog;
import io.keptlog.storage.Replication;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Quorum policies, brokers, bookies, and where a partition's messages are. A new policy applies to the next ledger of each partition;
 * existing ledgers keep theirs. On a single node everything but {@link #brokers} and {@link #warnings} throws PRECONDITION_FAILED.
 */
public final class ClusterService {
    private static final Pattern RACK = Pattern.compile("[A-Za-z0-9._-]{1,64}");
    private static final Pattern BOOKIE = Pattern.compile("[A-Za-z0-9._:-]{1,255}");

    private final Catalog catalog;
    private final Optional<Replication> replication;

    /** @param replication empty on a single node */
    public ClusterService(Catalog catalog, Optional<Replication> replication) {
        this.catalog = catalog;
        this.replication = replication;
    }

    boolean isCluster() {
        return replication.isPresent();
    }

    private Replication cluster() {
        return replication.orElseThrow(ClusterService::singleNode);
    }

    public static KeptlogException singleNode() {
        return new KeptlogException(
                ErrorCode.PRECONDITION_FAILED,
                "This server is a single node; the request needs a cluster (keptlog.cluster.nodes or keptlog.cluster.metadata-uri).");
    }

    /** Empty on a single node. */
    public List<BrokerView> brokers() {
        return replication.map(Replication::brokers).orElse(List.of());
    }

    /** The owners of all partitions, by stream, topic and partition. */
    public List<PartitionOwner> partitionOwners() {
        Replication cluster = cluster();
        return cluster.owners(catalog.state().streams().values().stream()
                .flatMap(stream -> stream.topics().values().stream())
                .flatMap(topic -> topic.specs().stream())
                .toList());
    }

    public List<ZooKeeperView> zooKeeperServers() {
        return cluster().zooKeeperServers();
    }

    public List<BookieView> bookies() {
        return cluster().bookies();
    }

    /** Also answers without ZooKeeper. */
    public KnownBookies knownBookies() {
        return cluster().knownBookies();
    }

    /**
     * Sets the rack of a bookie, which decides where the copies of new ledgers go.
     *
     * @param rack null removes it
     */
    public void setRack(String bookie, @Nullable String rack) {
        Replication cluster = cluster();
        if (!BOOKIE.matcher(bookie).matches()) {
            throw new KeptlogException(
                    ErrorCode.INVALID_FORMAT,
                    "'bookie_id' must be an id from GET /bookies, for example 10.0.0.1:3181.",
                    "bookie_id");
        }
        if (rack != null && !RACK.matcher(rack).matches()) {
            throw new KeptlogException(
                    ErrorCode.INVALID_FORMAT,
                    "'rack' must have 1 to 64 letters, digits, dots, hyphens or underscores.",
                    "rack");
        }
        cluster.setRack(bookie, rack == null ? null : "/" + rack);
    }

    /** Warnings about the policy that these options lead to; empty on a single node. */
    public List<QuorumPolicy.Warning> warnings(Map<String, String> streamOptions) {
        return replication.map(r -> r.warnings(r.policy(streamOptions))).orElse(List.of());
    }

    /** Warnings about an existing stream's policy with the present bookies; empty if the stream does not exist. */
    public List<QuorumPolicy.Warning> warnings(Identifier stream) {
        StreamEntry entry = catalog.state().findStream(stream);
        return entry == null ? List.of() : warningsWithBookies(entry.options());
    }

    /** Warnings about the policy that these options lead to, with the present bookies. */
    public List<QuorumPolicy.Warning> warningsWithBookies(Map<String, String> streamOptions) {
        if (replication.isEmpty()) {
            return List.of();
        }
        var found = new ArrayList<>(warnings(streamOptions));
        if (cluster().lacksSpareBookie(cluster().policy(streamOptions))) {
            found.add(QuorumPolicy.Warning.NO_SPARE_BOOKIE);
        }
        return found;
    }

    /** The names of the streams that could get no new ledger after the loss of one bookie. */
    List<String> streamsWithoutSpareBookie() {
        Replication cluster = cluster();
        var byPolicy = new HashMap<QuorumPolicy, Boolean>();
        return catalog.state().streams().values().stream()
                .filter(stream -> byPolicy.computeIfAbsent(cluster.policy(stream.options()), cluster::lacksSpareBookie))
                .map(StreamEntry::name)
                .toList();
    }

    /** The stream's own policy; empty if it inherits the server's. */
    public Optional<QuorumPolicy> ownPolicy(Identifier stream) {
        Replication cluster = cluster();
        StreamEntry entry = CatalogLookup.stream(catalog.state(), stream, Missing.PLAIN);
        return StreamOptions.QUORUMS.stream().anyMatch(entry.options()::containsKey)
                ? Optional.of(cluster.policy(entry.options()))
                : Optional.empty();
    }

    public void setPolicy(Identifier stream, int ensembleSize, int writeQuorum, int ackQuorum) {
        cluster();
        if (!QuorumPolicy.holds(ensembleSize, writeQuorum, ackQuorum)) {
            throw new KeptlogException(
                    ErrorCode.PRECONDITION_FAILED,
                    "The policy must satisfy bookkeeperEnsemble >= bookkeeperWriteQuorum >= bookkeeperAckQuorum >= 1;"
                            + " got "
                            + ensembleSize + ", " + writeQuorum + ", " + ackQuorum + ".");
        }
        change(
                stream,
                Map.of(
                        StreamOptions.ENSEMBLE_SIZE, Integer.toString(ensembleSize),
                        StreamOptions.WRITE_QUORUM, Integer.toString(writeQuorum),
                        StreamOptions.ACK_QUORUM, Integer.toString(ackQuorum)));
    }

    public void removePolicy(Identifier stream) {
        cluster();
        change(stream, Map.of());
    }

    private void change(Identifier stream, Map<String, String> policy) {
        catalog.change(state -> {
            StreamEntry entry = CatalogLookup.stream(state, stream, Missing.PLAIN);
            var options = new TreeMap<>(entry.options());
            options.keySet().removeAll(StreamOptions.QUORUMS);
            options.putAll(policy);
            return new CatalogChange.StreamUpdated(entry.id(), entry.name(), options);
        });
    }

    /** The ledgers of a partition, and the bookies of some of its entries. */
    public PartitionReplication replication(
            Identifier stream, Identifier topic, long partitionId, long firstEntry, int entries) {
        return cluster().of(partition(stream, topic, partitionId), firstEntry, entries);
    }

    /** Asks the bookies how many copies of these entries there are. */
    public DepthReport depth(Identifier stream, Identifier topic, long partitionId, EntryPlace from, int entries) {
        return cluster().depth(partition(stream, topic, partitionId), from, entries);
    }

    /** @param givenUp the ranges without a good copy whose loss was accepted */
    public record Repaired(RepairReport report, List<DepthRange> givenUp) {}

    /**
     * Restores missing copies as far as this is possible now.
     *
     * @param acceptLoss whether entries without a good copy become a gap
     */
    public Repaired repair(
            Identifier stream, Identifier topic, long partitionId, EntryPlace from, int entries, boolean acceptLoss) {
        Replication cluster = cluster();
        PartitionRef partition = partition(stream, topic, partitionId);
        RepairReport report = cluster.repair(partition, from, entries);
        return new Repaired(report, acceptLoss ? cluster.acceptLoss(partition, report.after()) : List.of());
    }

    /** The copies of a hidden log can be checked and restored too. */
    private PartitionRef partition(Identifier stream, Identifier topic, long partitionId) {
        return CatalogLookup.topic(catalog.state(), stream, topic, Missing.PLAIN).hiddenSpecs().stream()
                .filter(hidden -> hidden.ref().partitionId() == partitionId)
                .findFirst()
                .orElseGet(() -> CatalogLookup.partition(catalog.state(), stream, topic, partitionId, Missing.PLAIN))
                .ref();
    }

    /** See {@link Replication#remove}. */
    public Removal remove(String bookie) {
        return cluster().remove(bookie);
    }

    /** Reports what the loss of a bookie would mean. */
    public DecommissionReport decommission(String bookie) {
        return cluster().decommission(bookie);
    }
}
