// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster;

import io.keptlog.cluster.bookies.BookieMonitor;
import io.keptlog.cluster.bookies.RackPolicy;
import io.keptlog.cluster.ledgers.LedgerClient;
import io.keptlog.cluster.ledgers.RestoredLedgers;
import io.keptlog.cluster.metadata.ArchiveLineage;
import io.keptlog.cluster.metadata.CatalogValues;
import io.keptlog.cluster.metadata.ClusterCatalog;
import io.keptlog.cluster.metadata.ClusterMetadata;
import io.keptlog.cluster.metadata.DefaultQuorums;
import io.keptlog.cluster.metadata.RestoreState;
import io.keptlog.cluster.ownership.Brokers;
import io.keptlog.cluster.support.ClusterErrors;
import io.keptlog.cluster.support.NodeAddress;
import io.keptlog.domain.ClusterView.BookieView.JournalSync;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.Durability;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.Limits;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.PartitionSpec.LogOptions;
import io.keptlog.domain.QuorumPolicy;
import io.keptlog.domain.RecoveryReport;
import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.domain.catalog.CatalogState.Tombstone;
import io.keptlog.domain.catalog.StreamEntry;
import io.keptlog.storage.ClusterWriter;
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.locks.LockSupport;
import javax.net.ssl.SSLContext;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Lets a restore fill a cluster on BookKeeper and ZooKeeper. It connects to the bookies only when it needs them. */
public final class BookKeeperWriter implements ClusterWriter {
    private static final Logger LOG = LoggerFactory.getLogger(BookKeeperWriter.class);
    private static final int ADD_TIMEOUT_SECONDS = 5;
    private static final long LAG_MAX_BYTES = 32L << 20;
    private static final Duration LOOK_FOR_LOCK_EVERY = Duration.ofMillis(100);
    /** ZooKeeper looks for expired sessions once a tick. */
    private static final Duration TICK = Duration.ofSeconds(3);

    /**
     * All but the session timeout are those of {@link ClusterSettings}.
     *
     * @param sessionTimeout a restore that was killed keeps its lock for so long
     */
    public record Settings(
            String metadataUri,
            String bookKeeperUri,
            @Nullable SSLContext bookieTls,
            QuorumPolicy defaultPolicy,
            RackPolicy racks,
            Duration sessionTimeout,
            List<NodeAddress> nodes) {
        public static final Duration SESSION_TIMEOUT = Duration.ofSeconds(10);

        public static Settings of(ClusterSettings broker) {
            return new Settings(
                    broker.metadataUri(),
                    broker.bookKeeperUri(),
                    broker.bookieTls(),
                    broker.defaultPolicy(),
                    broker.racks(),
                    SESSION_TIMEOUT,
                    broker.nodes());
        }
    }

    private record Connected(LedgerClient client, BookieMonitor monitor, RestoredLedgers ledgers) {}

    private final Settings settings;
    private final ClusterMetadata metadata;
    private final RestoreState state;
    private @Nullable Connected connected;

    /** @param deadline until then, it tries again if ZooKeeper does not answer */
    public BookKeeperWriter(Settings settings, Deadline deadline) {
        this.settings = settings;
        this.metadata = ClusterMetadata.await(settings.metadataUri, (int) settings.sessionTimeout.toMillis(), deadline);
        this.state = new RestoreState(metadata);
    }

    /** See {@link DefaultQuorums}. */
    public static QuorumPolicy defaultPolicyOfNodes(String metadataUri) {
        try (var metadata = new ClusterMetadata(metadataUri, (int) Settings.SESSION_TIMEOUT.toMillis())) {
            return DefaultQuorums.read(metadata);
        }
    }

    private synchronized Connected bookies() {
        Connected known = connected;
        if (known == null) {
            LedgerClient client;
            try {
                client = new LedgerClient(
                        metadata, settings.bookKeeperUri, ADD_TIMEOUT_SECONDS, settings.racks, settings.bookieTls);
            } catch (Exception e) {
                throw ClusterErrors.cannotConnect("Cannot connect to BookKeeper at " + settings.bookKeeperUri, e);
            }
            if (!settings.nodes.isEmpty()) {
                client.bookies()
                        .away()
                        .useNodes(
                                settings.nodes.stream()
                                        .map(NodeAddress::bookieId)
                                        .toList(),
                                LAG_MAX_BYTES);
            }
            var monitor = new BookieMonitor(client.bookies(), Thread::startVirtualThread);
            monitor.start();
            known = new Connected(client, monitor, new RestoredLedgers(metadata, client, monitor, this::requireLock));
            connected = known;
        }
        return known;
    }

    @Override
    public String metadataUri() {
        return settings.metadataUri;
    }

    /** Whether no broker has used the cluster: it has no catalog, or a standby or an unfinished restore. */
    public boolean isNew() {
        return !hasCatalog() || state.isReserved();
    }

    /** Also true if a restore has reserved the cluster. */
    public boolean hasCatalog() {
        return state.hasHead();
    }

    /** Reads the catalog of a cluster that is not {@link #isNew new}. */
    public CatalogState storedCatalog(InstantSource clock) {
        return new ClusterCatalog(metadata, clock, QuorumPolicy.DEFAULT, CatalogValues.FORMAT).state();
    }

    public boolean hasArchived() {
        return ArchiveLineage.anyIn(metadata);
    }

    /** Gives up the lock at once, from any thread. Whatever is being written fails. */
    public void endSession() {
        metadata.close();
    }

    @Override
    public boolean lock() {
        var deadline = Deadline.in(settings.sessionTimeout.plus(TICK));
        while (!state.tryLock()) {
            if (deadline.passed()) {
                return false;
            }
            LockSupport.parkNanos(this, LOOK_FOR_LOCK_EVERY.toNanos());
        }
        return true;
    }

    @Override
    public void unlock() {
        try {
            state.unlock();
        } catch (KeptlogException e) {
            LOG.info("The restore's lock stays until its session ends: {}", e.reason());
        }
    }

    private void requireLock() {
        if (!state.hasLock()) {
            throw ClusterErrors.unavailable("The session with ZooKeeper has ended, and with it the restore's lock.");
        }
    }

    /** A restore's writes would destroy a cluster that is in use. */
    private void requireReserved() {
        requireLock();
        if (!state.isReserved()) {
            throw ClusterErrors.unavailable("Another restore has finished or abandoned this one.");
        }
    }

    @Override
    public boolean isReserved() {
        return state.isReserved();
    }

    @Override
    public void requireEmpty() {
        if (!state.isEmpty()) {
            throw refused("is not empty: it has had streams, or has several users. A restore needs a new cluster.");
        }
        if (Brokers.anyRegistered(metadata)) {
            throw refused("has a running broker. Stop all brokers, and start them after the restore.");
        }
    }

    private KeptlogException refused(String why) {
        return new KeptlogException(
                ErrorCode.INVALID_CONFIGURATION, "The cluster at " + settings.metadataUri + " " + why);
    }

    @Override
    public List<String> incompatibilities(CatalogState catalog, Map<PartitionSpec, Integer> segments) {
        var incompatibilities = new ArrayList<>(RestoreState.incompatibilities(catalog));
        var policies = new HashSet<QuorumPolicy>();
        for (StreamEntry stream : catalog.streams().values()) {
            QuorumPolicy policy = policy(stream);
            String shortage = stream.topics().isEmpty() || !policies.add(policy)
                    ? null
                    : bookies().client.bookies().shortage(policy, readDeadline());
            if (shortage != null) {
                incompatibilities.add(
                        "The stream '" + stream.name() + "' has E/Qw/Qa = " + policy + ". " + shortage + ".");
            }
        }
        int ledgersMax = bookies().ledgers.ledgersMax();
        segments.forEach((partition, count) -> {
            if (count > ledgersMax) {
                incompatibilities.add("Partition " + partition.ref() + " has " + count
                        + " segments, and ZooKeeper can list " + ledgersMax + ". Delete old messages.");
            }
        });
        forPersisted(catalog, JournalSync.NOT_SYNCED)
                .forEach(bookie -> incompatibilities.add(
                        "Bookie " + bookie + " does not sync its journal, but there are persisted topics."));
        return incompatibilities;
    }

    @Override
    public List<String> warnings(CatalogState catalog) {
        return forPersisted(catalog, JournalSync.UNVERIFIED).stream()
                .map(bookie -> "The admin port of bookie " + bookie + " does not say whether it syncs its journal."
                        + " If brokers cannot find out either, they refuse writes to persisted topics.")
                .toList();
    }

    /** The writable bookies in this state, if a topic is persisted. */
    private List<String> forPersisted(CatalogState catalog, JournalSync sync) {
        boolean persisted = catalog.streams().values().stream()
                .flatMap(stream -> stream.topics().values().stream())
                .anyMatch(topic -> topic.options().durability() == Durability.PERSISTED);
        return !persisted
                ? List.of()
                : bookies().client.bookies().writable(readDeadline()).stream()
                        .filter(bookie -> bookies().monitor.journalSync(bookie) == sync)
                        .sorted()
                        .toList();
    }

    private static Deadline readDeadline() {
        return Deadline.inMillis(Limits.LEDGER_READ_MAX_MILLIS);
    }

    private QuorumPolicy policy(StreamEntry stream) {
        return ClusterCatalog.policy(stream.options(), settings.defaultPolicy);
    }

    @Override
    public int frameMaxBytes() {
        return RestoredLedgers.FRAME_MAX_BYTES;
    }

    @Override
    public void reserve() {
        requireLock();
        requireEmpty();
        state.reserve();
        // A broker that registers after this reads the catalog again, and finds the marker.
        requireEmpty();
    }

    @Override
    public byte @Nullable [] checkpoint(String name) {
        return state.checkpoint(name);
    }

    @Override
    public void putCheckpoint(String name, byte[] checkpoint) {
        requireReserved();
        state.putCheckpoint(name, checkpoint);
    }

    @Override
    public Map<Tombstone, byte[]> partitionCheckpoints() {
        return state.partitionCheckpoints();
    }

    @Override
    public void putCheckpoint(Tombstone partition, byte[] checkpoint) {
        requireLock();
        state.putCheckpoint(partition, checkpoint);
    }

    @Override
    public @Nullable String lineage(String archiveId) {
        return ArchiveLineage.read(metadata, archiveId);
    }

    @Override
    public void putLineage(String archiveId, @Nullable String proof) {
        requireReserved();
        ArchiveLineage.open(metadata, archiveId, () -> {}).write(proof == null ? "" : proof);
    }

    @Override
    public Log open(PartitionSpec partition, CatalogState catalog) {
        StreamEntry stream =
                Objects.requireNonNull(catalog.streams().get(partition.ref().streamId()));
        return bookies().ledgers.open(partition, policy(stream));
    }

    @Override
    public void delete(Tombstone partition) {
        requireReserved();
        bookies()
                .ledgers
                .delete(new PartitionSpec(
                        partition.ref(), partition.incarnation(), LogOptions.defaults(Durability.REPLICATED)));
        state.dropCheckpoint(partition);
    }

    @Override
    public void report(List<RecoveryReport> reports, long epoch) {
        requireReserved();
        state.report(reports, epoch);
    }

    @Override
    public void publish(CatalogState catalog) {
        requireReserved();
        state.publish(catalog);
    }

    @Override
    public void dropCheckpoints() {
        requireLock();
        state.dropCheckpoints();
    }

    @Override
    public void abandon() {
        requireReserved();
        partitionCheckpoints().keySet().forEach(this::delete);
        state.abandon();
    }

    @Override
    public synchronized void close() {
        if (connected != null) {
            connected.monitor.close();
            connected.client.close();
            connected = null;
        }
        metadata.close();
    }
}
