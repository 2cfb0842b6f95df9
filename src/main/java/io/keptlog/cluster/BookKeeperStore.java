// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster;

import io.keptlog.claims.ClaimCoordinator;
import io.keptlog.claims.ClaimRouter;
import io.keptlog.cluster.ClusterSettings.PeerEndpoint;
import io.keptlog.cluster.bookies.BookieMonitor;
import io.keptlog.cluster.bookies.BookieRacks;
import io.keptlog.cluster.bookies.DiskReserve;
import io.keptlog.cluster.bookies.LeavingBookies;
import io.keptlog.cluster.bookies.OwnBookie;
import io.keptlog.cluster.bookies.RepairRoom;
import io.keptlog.cluster.ledgers.LedgerClient;
import io.keptlog.cluster.ledgers.PartitionStorage;
import io.keptlog.cluster.ledgers.ReadMemory;
import io.keptlog.cluster.ledgers.StaleMetadataCheck;
import io.keptlog.cluster.metadata.CatalogValues;
import io.keptlog.cluster.metadata.ClusterCatalog;
import io.keptlog.cluster.metadata.ClusterMetadata;
import io.keptlog.cluster.metadata.ClusterReports;
import io.keptlog.cluster.metadata.ZooKeeperServers;
import io.keptlog.cluster.node.NodeClocks;
import io.keptlog.cluster.ownership.ArchiveClusterView;
import io.keptlog.cluster.ownership.Brokers;
import io.keptlog.cluster.ownership.Brokers.Broker;
import io.keptlog.cluster.ownership.ClusterCatalogLease;
import io.keptlog.cluster.ownership.ClusterClaims;
import io.keptlog.cluster.ownership.ClusterLogs;
import io.keptlog.cluster.ownership.ClusterOffsets;
import io.keptlog.cluster.ownership.ClusterOwners;
import io.keptlog.cluster.ownership.FitnessCheck;
import io.keptlog.cluster.ownership.FormatUpgrade;
import io.keptlog.cluster.ownership.OwnershipBalancer;
import io.keptlog.cluster.ownership.PartitionHandover;
import io.keptlog.cluster.ownership.PartitionLocks;
import io.keptlog.cluster.ownership.PartitionOwnership;
import io.keptlog.cluster.ownership.PartitionRouter;
import io.keptlog.cluster.ownership.Pauses;
import io.keptlog.cluster.ownership.ServedPartitions;
import io.keptlog.cluster.peer.ArchiveCalls;
import io.keptlog.cluster.peer.BrokerClocks;
import io.keptlog.cluster.peer.BrokerQueries;
import io.keptlog.cluster.peer.PeerClient;
import io.keptlog.cluster.peer.PeerServer;
import io.keptlog.cluster.peer.PeerService;
import io.keptlog.cluster.replication.AuditSettings;
import io.keptlog.cluster.replication.BookieRetirement;
import io.keptlog.cluster.replication.BookieViews;
import io.keptlog.cluster.replication.ClusterReplication;
import io.keptlog.cluster.replication.CopySurvey;
import io.keptlog.cluster.replication.NodeCopies;
import io.keptlog.cluster.replication.PartitionCopies;
import io.keptlog.cluster.replication.ReplicaAuditor;
import io.keptlog.cluster.support.ClockWitnesses;
import io.keptlog.cluster.support.ClusterErrors;
import io.keptlog.cluster.support.MajorityClock;
import io.keptlog.cluster.support.NodeAddress;
import io.keptlog.cluster.support.NodeLogin;
import io.keptlog.domain.ClusterView.BookieView.BookieSignals;
import io.keptlog.domain.ClusterView.BrokerStatus;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.Fitness.Finding;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.QuorumPolicy;
import io.keptlog.domain.SharedBytes;
import io.keptlog.domain.StartRetry;
import io.keptlog.domain.catalog.CatalogLease;
import io.keptlog.storage.AllBrokers;
import io.keptlog.storage.ArchivedCluster;
import io.keptlog.storage.Catalog;
import io.keptlog.storage.OffsetStore;
import io.keptlog.storage.PartitionLogs;
import io.keptlog.storage.PartitionOwners;
import io.keptlog.storage.RecoveryReports;
import io.keptlog.storage.Replication;
import java.io.IOException;
import java.time.Duration;
import java.time.InstantSource;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeoutException;
import java.util.function.Consumer;
import java.util.function.IntSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A broker's store on BookKeeper and ZooKeeper. Creates and connects everything in the packages below, starts it and stops it. A server without a cluster loads none of it.
 */
public final class BookKeeperStore implements AutoCloseable {
    /** A bookie that has been away for this long counts as lost; if the write quorum is guaranteed, its entries are copied to another one. */
    private static final int DEPTH_BOOKIE_GONE_MILLIS = 60_000;

    private static final Logger LOG = LoggerFactory.getLogger(BookKeeperStore.class);
    /** A frozen node may hold this part of the memory for entries on their way. */
    private static final int LAGGING_BOOKIE_PART = 8;

    private static final int TELL_BROKERS_MILLIS = 1_000;
    private static final int HANDOVER_MILLIS = 5_000;

    /** A move to a broker that is busy or has just started can take seconds, and must end before this node's bookie stops. */
    private static final int LAST_MOVE_STARTS_MILLIS = 2_000;

    private static final int JOIN_MILLIS = 8_000;
    private static final int COMMAND_SESSION_MILLIS = 10_000;
    /** ZooKeeper may be starting at the same time, and the first TLS handshake of a JVM can take longer than a short session. */
    private static final int CONNECT_MILLIS = 60_000;

    private final InstantSource machineClock;
    private final MajorityClock clock;
    private final BrokerClocks brokerClocks;
    private final FitnessCheck fitness;
    private final Pauses pauses;
    private final ClusterMetadata metadata;
    private final ClusterKeys keys;
    private final LedgerClient client;
    private final BookieMonitor bookieMonitor;
    private final SharedBytes pendingBytes;
    private final Brokers brokers;
    private final ClusterCatalog catalog;
    private final ClusterCatalogLease catalogLease;
    private final FormatUpgrade upgrade;
    private final ClusterReports reports;
    private final QuorumPolicy defaultPolicy;
    private final List<NodeAddress> nodes;
    private final PartitionStorage storage;
    private final StaleMetadataCheck staleMetadata;
    private final PartitionOwnership ownership;
    private final PartitionRouter router;
    private final PartitionHandover handover;
    private final OwnershipBalancer balancer;
    private final ClusterLogs logs;
    private final ClusterOffsets offsets;
    private final ClusterClaims claims;
    private final PeerServer peerServer;
    private final PeerClient peers;
    private final BrokerQueries queries;
    private final ReplicaAuditor auditor;
    private final NodeCopies nodeCopies;
    private final ClusterReplication replication;
    private final ServedPartitions served;
    private final ArchiveClusterView forArchive;
    private final ExecutorService executor = Executors.newThreadPerTaskExecutor(
            Thread.ofVirtual().name("cluster-", 0).factory());
    private volatile boolean handedOver;
    private volatile boolean closed;

    private BookKeeperStore(
            ClusterSettings settings, ClusterMetadata metadata, LedgerClient client, InstantSource machineClock)
            throws IOException {
        this.machineClock = machineClock;
        clock = new MajorityClock(
                machineClock, System::nanoTime, () -> ClockWitnesses.askOne(metadata::time), this::witnessedTimes);
        this.metadata = metadata;
        this.client = client;
        keys = StartRetry.get(() -> new ClusterKeys(metadata, clock));
        reports = new ClusterReports(metadata);
        catalog = new ClusterCatalog(
                metadata, clock, settings.defaultPolicy(), CatalogValues.FORMAT, this::partitionsMax);

        // The broker registers with the server's port, so the server comes first. It accepts requests only after its
        // start.
        PeerEndpoint peer = settings.peer();
        peerServer = new PeerServer(peer.host(), peer.port(), keys.peer(), peer.server());
        peers = new PeerClient(keys.peer(), peer.client(), catalog::revision);
        var self = new Broker(
                UUID.randomUUID().toString(),
                settings.brokerName(),
                settings.httpAddress(),
                peer.host() + ":" + peerServer.port(),
                CatalogValues.FORMAT);
        brokers = new Brokers(metadata, self, (int) settings.sessionTimeout().toMillis(), peers::abandon);
        brokers.requireFormat(catalog::format);
        upgrade = new FormatUpgrade(catalog, brokers, client.bookies(), settings.nodes());
        catalogLease = new ClusterCatalogLease(metadata, catalog, keys, brokers, machineClock, this::tellOfCatalog);
        queries = new BrokerQueries(peers, this::otherBrokers, executor);
        brokerClocks = new BrokerClocks(peers, self.peerAddress(), machineClock, this::peerAddresses);
        fitness = NodeLogin.current()
                .filter(login -> !settings.nodes().isEmpty())
                .map(login -> new FitnessCheck(
                        brokers,
                        clock,
                        new NodeClocks(self.name(), settings.nodes(), this::brokerNames, login),
                        "Node " + self.name()))
                .orElseGet(() -> new FitnessCheck(brokers, clock, brokerClocks, "Broker " + self.name()));

        fitness.watchFormat(upgrade::findings);
        bookieMonitor = new BookieMonitor(client.bookies(), executor);
        pendingBytes = new SharedBytes(settings.pendingBytesMax());
        ReadMemory readMemory = ReadMemory.ofHeap();
        defaultPolicy = settings.defaultPolicy();
        nodes = settings.nodes();
        if (!nodes.isEmpty()) {
            client.bookies()
                    .away()
                    .useNodes(
                            nodes.stream().map(NodeAddress::bookieId).toList(),
                            settings.pendingBytesMax() / LAGGING_BOOKIE_PART);
        }
        storage = new PartitionStorage(
                metadata, client, bookieMonitor, pendingBytes, clock, readMemory, settings.consumerLimit());
        staleMetadata = new StaleMetadataCheck(client, metadata, catalog, reports, clock);
        ownership = new PartitionOwnership(catalog, brokers, fitness, storage, staleMetadata, executor);
        router = new PartitionRouter(brokers, ownership);
        handover = new PartitionHandover(brokers, ownership, peers, executor);
        pauses = new Pauses(metadata, clock);
        balancer = new OwnershipBalancer(
                catalog, brokers, ownership, router, handover, client, fitness, pauses, nodes, executor);
        logs = new ClusterLogs(
                catalog,
                catalogLease,
                storage,
                ownership,
                router,
                handover,
                peers,
                readMemory.unread(),
                fitness,
                pauses,
                brokers::placement,
                balancer::wake);
        catalog.afterDeletion(logs::stopOtherOwners);
        offsets = new ClusterOffsets(ownership, router, peers, settings.writeTimeout());
        claims = new ClusterClaims(ownership, router, peers);

        var settled = Duration.ofSeconds(settings.addTimeoutSeconds());
        IntSupplier brokerCount = () -> brokers.live().size();
        RepairRoom room = nodes.isEmpty()
                ? RepairRoom.ofSeparateBookies(bookieMonitor::signals, brokerCount)
                : RepairRoom.ofNodes(bookieMonitor::signals, brokerCount);
        auditor = new ReplicaAuditor(
                client,
                ownership::open,
                ownership::isMoving,
                // Nodes run no AutoRecovery.
                settings.nodes().isEmpty() ? catalog::guaranteesWriteQuorum : partition -> true,
                reports,
                clock,
                room,
                new AuditSettings(
                        settled,
                        Duration.ofMillis(DEPTH_BOOKIE_GONE_MILLIS),
                        settings.auditBytesPerSecond(),
                        settings.scrubEvery(),
                        !nodes.isEmpty()));
        nodeCopies = new NodeCopies(auditor, client, metadata, catalog, room, queries, bookieMonitor);
        replication = new ClusterReplication(
                catalog,
                brokers,
                upgrade,
                new ZooKeeperServers(
                        settings.nodes().isEmpty()
                                ? settings.metadataUri()
                                : NodeAddress.metadataUri(settings.nodes())),
                !nodes.isEmpty(),
                new BookieViews(catalog, brokers, ownership, client, bookieMonitor, executor),
                new PartitionCopies(catalog, logs, client, auditor, reports, room, clock, settled),
                new CopySurvey(brokers, logs, ownership, client, bookieMonitor, auditor, room, clock),
                new BookieRetirement(catalog, client, room, storage, nodes));
        served = new ServedPartitions(catalog, catalogLease, ownership, claims);
        forArchive = new ArchiveClusterView(
                metadata, catalog, reports, replication, brokers, ownership, served, router, peers, executor);
    }

    /**
     * Connects to the cluster and registers this broker. It gets its share of the partitions after {@link #takePartitions}.
     *
     * @throws KeptlogException QUORUM_UNAVAILABLE: the metadata store or BookKeeper does not answer; nothing is left running
     */
    public static BookKeeperStore open(ClusterSettings settings, InstantSource clock) {
        var metadata = ClusterMetadata.await(
                settings.metadataUri(), (int) settings.sessionTimeout().toMillis(), Deadline.inMillis(CONNECT_MILLIS));
        LedgerClient client = null;
        try {
            client = new LedgerClient(
                    metadata,
                    settings.bookKeeperUri(),
                    settings.addTimeoutSeconds(),
                    settings.racks(),
                    settings.bookieTls());
            if (!settings.nodes().isEmpty()) {
                client.useEmbeddedBookie(
                        NodeAddress.parse(settings.brokerName()).bookieId());
            }
            var store = new BookKeeperStore(settings, metadata, client, clock);
            store.start();
            return store;
        } catch (Exception e) {
            if (e instanceof InterruptedException) {
                Thread.currentThread().interrupt();
            }
            if (client != null) {
                client.close();
            }
            metadata.close();
            throw e instanceof KeptlogException refused
                    ? refused
                    : ClusterErrors.cannotConnect("Cannot join the cluster at " + settings.metadataUri(), e);
        }
    }

    /**
     * Opens only the catalog of a cluster, for a command. Its brokers may be running, and know the command's changes when this returns.
     *
     * @throws KeptlogException QUORUM_UNAVAILABLE: the metadata store does not answer; INVALID_CONFIGURATION: it has no catalog
     */
    public static void withCatalog(String metadataUri, InstantSource clock, Consumer<Catalog> work) {
        try (var metadata = new ClusterMetadata(metadataUri, COMMAND_SESSION_MILLIS)) {
            if (!ClusterCatalog.exists(metadata)) {
                throw new KeptlogException(
                        ErrorCode.INVALID_CONFIGURATION, "There is no cluster at " + metadataUri + ".");
            }
            work.accept(new ClusterCatalog(metadata, clock, QuorumPolicy.DEFAULT, CatalogValues.FORMAT));
            if (Brokers.anyRegistered(metadata)) {
                Deadline.in(ClusterCatalogLease.AWAITED).parkUntil(() -> false);
            }
        }
    }

    private void register() {
        // The first call registers, the second confirms it. There are no partitions to close in between.
        brokers.keepAlive();
        brokers.acknowledgeSessionLoss();
        brokers.keepAlive();
        // From now on, others see which formats this broker knows. One that they have started to use before is refused
        // here.
        catalog.refresh();
        catalog.deleteUnusedValues();
        pauses.exchange();
    }

    private void start() {
        StartRetry.run(() -> upgrade.raiseAfterFullStop(FormatUpgrade.OLD_SESSIONS_MAX), ErrorCode.SYNC_FAILED);
        // Nodes answer already, but separate brokers are known only after the registration.
        fitness.confirmClock();
        StartRetry.run(this::register, ErrorCode.SYNC_FAILED);
        catalogLease.start();
        catalog.keptCurrentBy(catalogLease);
        bookieMonitor.start();
        peerServer.start(
                new PeerService(served, auditor::result),
                ArchiveCalls.service(forArchive.answers()),
                queries.service(),
                BrokerClocks.service(machineClock, clock::witnessedTime));
        fitness.start();
        metadata.onChange(this::changed);
        // Before the first request, so that the last upgraded broker refuses none.
        StartRetry.run(upgrade::raiseIfAllAreReady, ErrorCode.SYNC_FAILED);
        upgrade.start();
        balancer.start();
        auditor.start();
    }

    /** See {@link ClusterSettings#nodes}. */
    public List<NodeAddress> nodes() {
        return nodes;
    }

    public CatalogLease catalogLease() {
        return catalogLease;
    }

    public PartitionOwners owners() {
        return new ClusterOwners(router, served, queries);
    }

    public AllBrokers allBrokers() {
        return queries;
    }

    /** Their addresses for requests between brokers. */
    private List<String> otherBrokers() {
        return brokers.live().stream()
                .filter(broker -> !broker.id().equals(brokers.self().id()))
                .map(Broker::peerAddress)
                .toList();
    }

    private List<String> brokerNames() {
        return brokers.live().stream().map(Broker::name).toList();
    }

    private List<ClockWitnesses.Reading> witnessedTimes() {
        return brokerClocks.askWitnessed();
    }

    private List<String> peerAddresses() {
        return brokers.live().stream().map(Broker::peerAddress).distinct().toList();
    }

    private long partitionsMax() {
        return brokers.partitionsMax();
    }

    private void changed(String path) {
        if (executor.isShutdown()) {
            return;
        }
        if (ClusterCatalog.concerns(path)) {
            var _ = catalogLease.refreshSoon().thenRun(balancer::catalogChanged);
        }
        if (Brokers.concerns(path)) {
            var _ = catalogLease.refreshSoon();
            balancer.wake();
            upgrade.wake();
        }
        if (path.equals(BookieRacks.PATH)) {
            executor.execute(client.bookies().racks()::reload);
        }
        if (path.equals(LeavingBookies.PATH)) {
            executor.execute(client.bookies().leaving()::reload);
        }
        String partition = PartitionLocks.lockedPartition(path);
        if (partition != null) {
            router.forgetOtherOwner(partition);
        }
    }

    /**
     * Call this when the server can serve its share of the partitions. Waits for a few seconds until it has one, because the next broker of a rolling
     * restart is stopped as soon as this one is ready.
     */
    public void takePartitions() {
        var joined = CompletableFuture.runAsync(
                        () -> {
                            if (brokers.live().size() > 1) {
                                // Others serve this broker's share until it is warm.
                                warmUp();
                            }
                        },
                        executor)
                .thenCompose(warm -> balancer.resume());
        try {
            Deadline.inMillis(JOIN_MILLIS).get(joined);
        } catch (ExecutionException | TimeoutException e) {
            LOG.info("This broker has no share of the partitions yet: {}", e.toString());
        }
    }

    /** The first calls between brokers are slow, and so are the first openings. */
    private void warmUp() {
        brokers.live()
                .forEach(broker -> tryOut(
                        () -> peers.catalogChanged(broker.peerAddress(), Deadline.inMillis(TELL_BROKERS_MILLIS))));
        tryOut(() -> {
            staleMetadata.checkNewBookies();
            storage.warmUp(defaultPolicy);
        });
    }

    private static void tryOut(Runnable step) {
        try {
            step.run();
        } catch (KeptlogException e) {
            LOG.debug("a step before the first real partition has failed: {}", e.reason());
        } catch (RuntimeException e) {
            LOG.warn("A step before the first real partition has failed; this broker takes its share anyway.", e);
        }
    }

    /**
     * Hands over all partitions. Requests for them are still answered, by passing them on to their new owners. The last broker keeps its partitions until {@link #close}.
     * Without a session there is nothing to hand over: the locks end by themselves.
     */
    public void handOver() {
        if (handedOver) {
            return;
        }
        handedOver = true;
        if (!brokers.leaseHolds()) {
            return;
        }
        var lastStart = Deadline.inMillis(LAST_MOVE_STARTS_MILLIS);
        var deadline = Deadline.inMillis(HANDOVER_MILLIS);
        try {
            deadline.get(CompletableFuture.runAsync(brokers::pause, executor));
        } catch (ExecutionException | TimeoutException e) {
            LOG.info("The other brokers don't know yet that this one stops: {}", e.toString());
        }
        if (!brokers.active().isEmpty()) {
            handover.leave(lastStart, deadline);
        }
    }

    /** Returns whether all of them have read it. */
    private boolean tellOfCatalog(List<String> addresses, List<Long> versions, Deadline deadline) {
        var told = CompletableFuture.allOf(addresses.stream()
                .map(address ->
                        CompletableFuture.runAsync(() -> peers.catalogChanged(address, versions, deadline), executor))
                .toArray(CompletableFuture[]::new));
        try {
            deadline.get(told);
            return true;
        } catch (ExecutionException | TimeoutException e) {
            LOG.debug("a broker could not be told of a change in the catalog: {}", e.toString());
            return false;
        }
    }

    public Catalog catalog() {
        return catalog;
    }

    public PartitionLogs logs() {
        return logs;
    }

    public OffsetStore offsets() {
        return offsets;
    }

    /** @param coordinator carries out the calls for the partitions of this broker */
    public ClaimRouter claims(ClaimCoordinator coordinator) {
        return claims.servedBy(coordinator);
    }

    public RecoveryReports reports() {
        return reports;
    }

    public Replication replication() {
        return replication;
    }

    public ArchivedCluster forArchive() {
        return forArchive;
    }

    /** Makes no calls. */
    public BrokerStatus status() {
        int partitions = catalog.state().streams().values().stream()
                .flatMap(stream -> stream.topics().values().stream())
                .mapToInt(topic -> topic.partitions().size())
                .sum();
        return new BrokerStatus(brokers.leaseHolds(), pendingBytes.bytes(), pendingBytes.maxBytes(), partitions);
    }

    /** The time that everything in this server should use; see {@link MajorityClock}. */
    public InstantSource clock() {
        return clock;
    }

    /** @param findings is asked every second */
    public void watchMachine(Supplier<List<Finding>> findings) {
        fitness.watchMachine(findings);
    }

    /** For a node; see {@link NodeCopies}. */
    public void useOwnBookie(OwnBookie bookie) {
        nodeCopies.start(bookie);
    }

    /** See {@link ReplicaAuditor#takeScrubbedBytes}. */
    public long takeScrubbedBytes() {
        return auditor.takeScrubbedBytes();
    }

    /** See {@link Brokers#explainOutagesWith}. */
    public void explainOutagesWith(Supplier<@Nullable String> cause) {
        brokers.explainOutagesWith(cause);
    }

    /** Makes no calls. */
    public List<BookieSignals> bookieSignals() {
        return bookieMonitor.allSignals();
    }

    /**
     * Returns the free space at which a bookie with a disk of this size stops taking messages. A separate bookie is
     * assumed to have BookKeeper's default {@code diskUsageThreshold}, which is 95 %.
     */
    public long bookieStopBytes(long sizeBytes) {
        return nodes.isEmpty() ? sizeBytes / 20 : DiskReserve.of(sizeBytes).sendsBytes();
    }

    public QuorumPolicy policyOf(PartitionRef partition) {
        return catalog.policy(partition);
    }

    /** Whether the partition's messages would take the reserve of a node's disk. Makes no calls. */
    public boolean lacksRoomFor(PartitionRef partition) {
        return !nodes.isEmpty() && bookieMonitor.lacksRoom(() -> catalog.policy(partition));
    }

    /** Asks ZooKeeper. False once this store is closed. */
    public boolean isZooKeeperSilentUntil(Deadline deadline) {
        return !metadata.answers(deadline) && !closed;
    }

    public ClusterKeys keys() {
        return keys;
    }

    public PartitionOwnership ownership() {
        return ownership;
    }

    /** Hands over all partitions and leaves the cluster. */
    @Override
    public void close() {
        handOver();
        upgrade.close();
        auditor.close();
        balancer.close();
        fitness.close();
        logs.close();
        catalogLease.close();
        brokers.leave();
        peerServer.close();
        peers.close();
        bookieMonitor.close();
        executor.shutdown();
        client.close();
        metadata.close();
        closed = true;
    }
}
