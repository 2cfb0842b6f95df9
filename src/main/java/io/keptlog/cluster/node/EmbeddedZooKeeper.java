// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.node;

import io.keptlog.cluster.support.NodeAddress;
import io.keptlog.cluster.support.NodeAddress.Port;
import io.keptlog.cluster.support.NodeLogin;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.NodeNames;
import io.keptlog.domain.PeriodicTask;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import org.apache.zookeeper.server.NIOServerCnxnFactory;
import org.apache.zookeeper.server.NettyServerCnxnFactory;
import org.apache.zookeeper.server.PurgeTxnLog;
import org.apache.zookeeper.server.ServerCnxnFactory;
import org.apache.zookeeper.server.ZKDatabase;
import org.apache.zookeeper.server.auth.ProviderRegistry;
import org.apache.zookeeper.server.persistence.FileTxnSnapLog;
import org.apache.zookeeper.server.quorum.QuorumPeer;
import org.apache.zookeeper.server.quorum.QuorumPeer.QuorumServer;
import org.apache.zookeeper.server.quorum.flexible.QuorumMaj;

/** A node's ZooKeeper server. Its client, quorum and election ports all require the {@link NodeLogin}. Thread-safe. */
final class EmbeddedZooKeeper implements AutoCloseable {
    private static final int TICKS_PER_SESSION = 16;

    /**
     * A new leader gives every session its full time again, so a frozen leader costs these ticks, an election and a session. They must stay below half a
     * session, because a leader that is cut off renews its broker's lease for so long.
     */
    private static final int SYNC_TICKS = 6;

    /** The time for a follower to fetch a snapshot. */
    private static final int INIT_TICKS = 40;

    private static final int SESSION_MAX_MILLIS = 60_000;
    private static final int CONNECTIONS_PER_ADDRESS_MAX = 60;
    private static final int FAST_LEADER_ELECTION = 3;
    private static final int SNAPSHOTS_KEPT = 3;
    private static final Duration PURGE_EVERY = Duration.ofSeconds(30);
    private static final Duration STOP = Duration.ofSeconds(1);

    /** ZooKeeper takes these only as system properties. */
    static final Map<String, String> PROPERTIES = Map.of(
            // By default, a server that has been alone asks for votes only once a minute.
            "zookeeper.fastleader.maxNotificationInterval",
            "1000",
            // The first handshakes of a JVM can take longer than the ticks that would apply.
            "zookeeper.quorumCnxnTimeoutMs",
            "5000",
            "zookeeper.cnxTimeout",
            "2000",
            "zookeeper.tcpKeepAlive",
            "true",
            // A follower tries five times, and a server that leads for the first time is slow to listen.
            "zookeeper.leaderConnectDelayDuringRetryMs",
            "250",
            // Closing a TLS connection to a frozen server would hold up the election.
            "zookeeper.learner.closeSocketAsync",
            "true",
            "zookeeper.leader.closeSocketAsync",
            "true",
            // Both are in KiB. By default, each of the kept logs can take 4 GiB.
            "zookeeper.snapSizeLimitInKb",
            "16384",
            "zookeeper.preAllocSize",
            "4096",
            // It would be a second copy of values of up to 1 MB each.
            "zookeeper.maxResponseCacheSize",
            "0");

    private final QuorumPeer peer;
    private final PeriodicTask purge;

    /** @param failed is told of the first write or sync that fails. The server writes nothing after it */
    EmbeddedZooKeeper(
            NodeSettings settings, NodeDirectory directory, boolean tls, SyncTimer syncs, Consumer<IOException> failed)
            throws IOException {
        System.setProperty("zookeeper.admin.enableServer", "false");
        ProviderRegistry.initialize();
        var guard = new WriteGuard(failed);
        peer = new Peer(guard);
        peer.setTxnFactory(new ZooKeeperFiles(directory.transactionLog(), directory.snapshots(), guard, syncs));
        peer.setZKDatabase(new ZKDatabase(peer.getTxnFactory()));
        peer.setElectionType(FAST_LEADER_ELECTION);
        peer.setMyid(settings.nodes().indexOf(settings.self()) + 1L);
        peer.setTickTime(settings.sessionMillis() / TICKS_PER_SESSION);
        peer.setSyncLimit(SYNC_TICKS);
        peer.setInitLimit(INIT_TICKS);
        peer.setConnectToLearnerMasterLimit(SYNC_TICKS);
        peer.setMaxSessionTimeout(SESSION_MAX_MILLIS);
        peer.setMultiAddressEnabled(false);
        peer.setQuorumVerifier(members(settings.nodes()), false);
        peer.initConfigInZKDatabase();
        peer.setSslQuorum(tls);
        ServerCnxnFactory clients = tls ? nettyFactory() : new NIOServerCnxnFactory();
        clients.configure(LocalAddress.socket(settings.self(), Port.ZOOKEEPER), CONNECTIONS_PER_ADDRESS_MAX, -1, tls);
        if (tls) {
            peer.setSecureCnxnFactory(clients);
        } else {
            peer.setCnxnFactory(clients);
        }
        peer.initialize();
        purge = new PeriodicTask("zookeeper-purge", PURGE_EVERY, () -> purge(directory));
    }

    /** Its constructor is not public. */
    private static synchronized ServerCnxnFactory nettyFactory() throws IOException {
        System.setProperty(ServerCnxnFactory.ZOOKEEPER_SERVER_CNXN_FACTORY, NettyServerCnxnFactory.class.getName());
        try {
            return ServerCnxnFactory.createFactory();
        } finally {
            System.clearProperty(ServerCnxnFactory.ZOOKEEPER_SERVER_CNXN_FACTORY);
        }
    }

    /** ZooKeeper asks {@link NodeNames} again whenever it cannot connect. */
    private static QuorumMaj members(List<NodeAddress> nodes) {
        var members = new HashMap<Long, QuorumServer>();
        for (NodeAddress node : nodes) {
            long id = members.size() + 1L;
            members.put(
                    id,
                    new QuorumServer(
                            id, LocalAddress.socket(node, Port.QUORUM), LocalAddress.socket(node, Port.ELECTION)));
        }
        return new QuorumMaj(members);
    }

    static boolean hasVoted(NodeDirectory directory) {
        return Files.exists(filesIn(directory.snapshots()).resolve(QuorumPeer.CURRENT_EPOCH_FILENAME));
    }

    /** Where ZooKeeper keeps its files in a directory that it was given. */
    static Path filesIn(Path directory) {
        return directory.resolve(FileTxnSnapLog.version + FileTxnSnapLog.VERSION);
    }

    /** Does not wait for a leader. */
    void start() {
        peer.start();
        purge.start(PURGE_EVERY);
    }

    private static void purge(NodeDirectory directory) {
        try {
            PurgeTxnLog.purge(
                    directory.transactionLog().toFile(), directory.snapshots().toFile(), SNAPSHOTS_KEPT);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    boolean isAlive() {
        return peer.isAlive();
    }

    boolean isLeader() {
        return peer.getPeerState() == QuorumPeer.ServerState.LEADING;
    }

    boolean isInQuorum() {
        var server = peer.getActiveServer();
        return server != null && server.isRunning();
    }

    @Override
    public void close() {
        purge.close();
        peer.shutdown();
        if (peer.isAlive()) {
            boolean _ = Deadline.in(STOP).join(peer);
        }
    }

    private static final class Peer extends QuorumPeer {
        private final WriteGuard guard;

        Peer(WriteGuard guard) throws IOException {
            this.guard = guard;
            // These settings have no public setters.
            quorumSaslEnableAuth = true;
            quorumServerSaslAuthRequired = true;
            quorumLearnerSaslAuthRequired = true;
            quorumServicePrincipal = NodeLogin.USER;
            quorumServerLoginContext = NodeLogin.SECTION;
            quorumLearnerLoginContext = NodeLogin.SECTION;
        }

        @Override
        public void setAcceptedEpoch(long epoch) throws IOException {
            guard.run(() -> super.setAcceptedEpoch(epoch));
        }

        @Override
        public void setCurrentEpoch(long epoch) throws IOException {
            guard.run(() -> super.setCurrentEpoch(epoch));
        }
    }
}
