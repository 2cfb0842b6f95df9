// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.node;

import com.google.common.base.Throwables;
import io.keptlog.cluster.bookies.OwnBookie;
import io.keptlog.cluster.metadata.DefaultQuorums;
import io.keptlog.cluster.metadata.ZooKeeperConnection;
import io.keptlog.cluster.node.NodeState.Phase;
import io.keptlog.cluster.node.NodeState.Repair;
import io.keptlog.cluster.support.ClusterErrors;
import io.keptlog.cluster.support.NodeAddress;
import io.keptlog.cluster.support.NodeLogin;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.Fitness.Finding;
import io.keptlog.domain.HeapBudget;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.NodeNames;
import io.keptlog.domain.PeriodicTask;
import io.keptlog.domain.QuorumPolicy;
import io.keptlog.domain.Shutdown;
import io.keptlog.storage.file.DataDirectory.DataDirectoryException;
import java.io.IOException;
import java.nio.file.FileSystemException;
import java.security.Security;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.CancellationException;
import java.util.concurrent.ConcurrentLinkedDeque;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import org.apache.bookkeeper.conf.ServerConfiguration;
import org.apache.bookkeeper.zookeeper.BoundExponentialBackoffRetryPolicy;
import org.apache.bookkeeper.zookeeper.RetryPolicy;
import org.apache.zookeeper.KeeperException;
import org.apache.zookeeper.ZooKeeper;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Starts, watches and stops the ZooKeeper server and the bookie of a node. Its broker starts after them and stops before them. Both sync what they
 * acknowledge, so the process may end at any moment. Thread-safe.
 */
public final class Node implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(Node.class);
    private static final Duration WATCH_EVERY = Duration.ofSeconds(1);
    private static final Duration LOOK_EVERY = Duration.ofMillis(100);
    private static final Duration SLOW_DISKS_ANSWER = Duration.ofSeconds(1);
    private static final Duration COMMAND_WAIT = Duration.ofSeconds(15);

    /** From the beginning of its stop, a node serves other stopping brokers for so long. */
    private static final Duration LINGER = Duration.ofSeconds(9);

    private static final Duration STOP_AFTER_LINGER = Duration.ofSeconds(3);
    private static final Duration STOP_MAX = Duration.ofMinutes(1);
    private static final Duration BEFORE_ELECTION = Duration.ofMillis(1_500);

    private static final RetryPolicy UNTIL_ANSWERED =
            new BoundExponentialBackoffRetryPolicy(100, 1_000, Integer.MAX_VALUE);
    private static final RetryPolicy NEVER = new BoundExponentialBackoffRetryPolicy(0, 0, 0);

    private final NodeSettings settings;
    private final NodeLogin login;
    private final Consumer<String> failed;
    private final NodeDirectory directory;
    private final NodeDisks disks;
    private final Heartbeat heartbeat;
    private final @Nullable NodeNames names;
    private final StatusClient others;
    private final Waiting waiting = new Waiting();

    /** They are closed from the newest to the oldest. */
    private final Deque<AutoCloseable> parts = new ConcurrentLinkedDeque<>();

    private volatile long zxidAtStart;
    private volatile QuorumPolicy defaultPolicy = QuorumPolicy.DEFAULT;
    private volatile @Nullable Repair repair;
    private volatile Phase phase = Phase.WAITING;
    private volatile @Nullable EmbeddedZooKeeper zooKeeper;
    private volatile @Nullable OwnBookie ownBookie;
    private volatile @Nullable String outage;
    private volatile Deadline lingerUntil = Deadline.inNanos(0);

    private Node(NodeSettings settings, NodeLogin login, Consumer<String> failed) throws IOException {
        this.settings = settings;
        this.login = login;
        this.failed = failed;
        disks = new NodeDisks(settings);
        directory = new NodeDirectory(settings);
        try {
            heartbeat = new Heartbeat(directory, disks.dataSyncs(), settings.self());
            names = NodeNames.ofProcess();
        } catch (IOException | RuntimeException e) {
            directory.close();
            throw e;
        }
        zxidAtStart = heartbeat.zxid();
        others = new StatusClient(settings.others(), login);
        parts.push(directory);
        parts.push(others);
    }

    /** Sets the properties of the JVM that the operator has not set. Call this before the first name is looked up. */
    public static void prepareProcess() {
        EmbeddedZooKeeper.PROPERTIES.forEach(System.getProperties()::putIfAbsent);
        // These limit what strangers can hold on the status port.
        System.getProperties().putIfAbsent("jdk.httpserver.maxConnections", "200");
        System.getProperties().putIfAbsent("sun.net.httpserver.maxReqTime", "10");
        System.getProperties().putIfAbsent("sun.net.httpserver.maxReqHeaderSize", "8192");
        // Netty would take as much again as the heap, which has half of a node's memory.
        System.getProperties().putIfAbsent("io.netty.maxDirectMemory", Long.toString(HeapBudget.directBytesOfNode()));
        // A node may come back with another address.
        System.getProperties().putIfAbsent("sun.net.inetaddr.ttl", "5");
        Security.setProperty("networkaddress.cache.negative.ttl", "2");
    }

    /**
     * Returns when the broker can start. Waits for the other nodes without a limit, and logs for which. After an exception, nothing is left running.
     *
     * @param login must be installed
     * @param failed is told why the node cannot go on, and should end the process
     * @throws CancellationException the thread was interrupted, or the process is stopping
     */
    public static Node start(NodeSettings settings, NodeLogin login, Consumer<String> failed) throws IOException {
        var node = new Node(settings, login, failed);
        var start = new FutureTask<>(node::startRoles);
        // The libraries have waits that a stop of the process would not end.
        Thread thread = Thread.ofPlatform().daemon().name("node-start").start(start);
        while (!Deadline.in(LOOK_EVERY).join(thread)) {
            if (Shutdown.hasBegun() || Thread.currentThread().isInterrupted()) {
                thread.interrupt();
                boolean _ = Deadline.in(WATCH_EVERY).join(thread);
                node.close();
                throw new CancellationException("The node was stopped before it had joined its cluster.");
            }
        }
        if (start.state() == Future.State.SUCCESS) {
            return start.resultNow();
        }
        node.close();
        Throwable failure = start.exceptionNow();
        Throwables.throwIfInstanceOf(failure, KeptlogException.class);
        Throwables.throwIfInstanceOf(failure, DataDirectoryException.class);
        Throwables.throwIfInstanceOf(failure, CancellationException.class);
        LOG.error("ZooKeeper or the bookie did not start.", failure);
        throw new DataDirectoryException(
                "Node " + settings.self() + " cannot run in " + settings.dataDir() + ": "
                        + Throwables.getRootCause(failure)
                        + ". "
                        + Objects.requireNonNullElse(
                                node.directory.adviceIfFull(failure),
                                "If its files are damaged and the other nodes are well, start it with empty directories."),
                failure);
    }

    /**
     * For commands, because ZooKeeper's client does not say why it cannot connect.
     *
     * @throws KeptlogException QUORUM_UNAVAILABLE, with the problem of each node
     */
    public static void requireMajority(List<NodeAddress> nodes, NodeLogin login) {
        var outsider = new NodeState("", NodeAddress.text(nodes), null, false, 0, Phase.WAITING, null, null);
        try (var client = new StatusClient(nodes, login)) {
            // The first request of a JVM is slow, and the nodes may be starting.
            var deadline = Deadline.in(COMMAND_WAIT);
            while (true) {
                Map<NodeAddress, NodeAnswer> answers = client.askAll(outsider);
                if (StartRules.agreeing(answers).stream()
                                .filter(node -> node.phase() == Phase.JOINED)
                                .count()
                        > nodes.size() / 2) {
                    return;
                }
                if (deadline.passed() || answers.values().stream().allMatch(NodeAnswer.Differs.class::isInstance)) {
                    throw ClusterErrors.unavailable(
                            "No majority of the nodes can be used." + StartRules.problems(answers));
                }
                LockSupport.parkNanos(WATCH_EVERY.toNanos());
            }
        }
    }

    private Node startRoles() throws Exception {
        settings.nodes().forEach(this::watchName);
        watchName(settings.self());
        LocalAddress.requireUsable(settings);
        LogRepair dueRepair = findRepair();
        StatusServer status = own(new StatusServer(settings.self(), login, this::state));
        awaitStartRules();
        directory.claim();
        if (dueRepair != null) {
            dueRepair.apply();
        }
        if (settings.runsZooKeeper()) {
            startZooKeeper();
        }
        ZooKeeperConnection session = own(awaitSession());
        ServerConfiguration conf = BookieTuning.of(settings, directory, login);
        var registration = new BookieRegistration(conf, session, settings.self());
        directory.join(registration.formatOnce());
        defaultPolicy = DefaultQuorums.read(session);
        heartbeat.begin(session);
        LogRepair.forget(directory);
        repair = null;
        phase = Phase.JOINED;
        registration.renewCookie(directory);
        EmbeddedBookie bookie = own(new EmbeddedBookie(conf, registration, e -> writeFailed("Its bookie", e)));
        status.serve(bookie.adminPages());
        bookie.start();
        ownBookie = bookie;

        own(new PeriodicTask("surplus-copies", SurplusCopies.EVERY, bookie.surplus()::collect))
                .start(SurplusCopies.EVERY);
        own(new PeriodicTask("node-heartbeat", Heartbeat.EVERY, () -> beat(session)))
                .start(Heartbeat.EVERY);
        // Ending the session first takes the bookie off the list, and ends the calls that wait for ZooKeeper.
        own(session);
        own(new PeriodicTask("node-watch", WATCH_EVERY, () -> watch(bookie, session)))
                .start(WATCH_EVERY);
        LOG.info(
                "Node joined: node={} cluster={} zookeeper={} data_dir={}",
                settings.self(),
                directory.cluster(),
                settings.runsZooKeeper(),
                settings.dataDir());
        return this;
    }

    private void watchName(NodeAddress node) {
        if (names != null) {
            names.watch(node.host());
        }
    }

    private @Nullable LogRepair findRepair() throws IOException {
        LogRepair found = LogRepair.find(directory, heartbeat);
        repair = LogRepair.noted(directory);
        if (found != null) {
            repair = repair == Repair.REWOUND ? repair : found.kind();
            zxidAtStart = Math.min(zxidAtStart, found.zxid());
        }
        return found;
    }

    private void writeFailed(String who, IOException cause) {
        // A stop interrupts writes.
        if (phase != Phase.STOPPED) {
            // The message of such an exception may be only a file's name.
            String why = cause instanceof FileSystemException ? cause.toString() : cause.getMessage();
            failed.accept(who + " could not write to its disk: " + why + ". "
                    + Objects.requireNonNullElse(
                            directory.adviceIfFull(cause),
                            "Check the disk, and start the node again, if need be with an empty one."));
        }
    }

    private <T extends AutoCloseable> T own(T part) {
        parts.push(part);
        return part;
    }

    private NodeState state() {
        return new NodeState(
                settings.self().toString(),
                NodeAddress.text(settings.nodes()),
                directory.cluster(),
                EmbeddedZooKeeper.hasVoted(directory),
                zxidAtStart,
                phase,
                repair,
                disks.slowDisk().orElse(null));
    }

    private void awaitStartRules() throws Exception {
        long sinceNanos = System.nanoTime();
        while (true) {
            Map<NodeAddress, NodeAnswer> answers = others.askAll(state());
            if (StartRules.agreeing(answers).size() + 1 < settings.majority()) {
                sinceNanos = System.nanoTime();
            }
            var decision =
                    StartRules.decide(settings, state(), answers, Duration.ofNanos(System.nanoTime() - sinceNanos));
            boolean mayStart = switch (decision.step()) {
                case ELECT -> true;
                case JOIN, JOIN_OR_ELECT -> othersCommit(answers) || decision.step() == StartRules.Step.JOIN_OR_ELECT;
                case WAIT -> false;
                case REFUSE -> throw new KeptlogException(ErrorCode.INVALID_CONFIGURATION, decision.reason());
            };
            if (mayStart) {
                return;
            }
            waiting.pause(decision.reason());
        }
    }

    /** A new session is a change that a majority has to commit. */
    @SuppressWarnings("try") // ZooKeeper's close() throws InterruptedException.
    private boolean othersCommit(Map<NodeAddress, NodeAnswer> answers) throws Exception {
        List<NodeAddress> voters = StartRules.agreeing(answers).stream()
                .filter(NodeState::votes)
                .map(other -> NodeAddress.parse(other.node()))
                .toList();
        try (var session = connect(voters, NEVER)) {
            heartbeat.requireRemembered(session);
            return true;
        } catch (KeeperException e) {
            LOG.debug("the other nodes have no quorum: {}", e.toString());
            return false;
        }
    }

    private void startZooKeeper() throws IOException {
        EmbeddedZooKeeper server = own(new EmbeddedZooKeeper(
                settings,
                directory,
                login.tls() != null,
                disks.journalSyncs(),
                e -> writeFailed("Its ZooKeeper server", e)));
        server.start();
        zooKeeper = server;
        phase = Phase.ELECTING;
        // A client that comes too early pauses for up to a second.
        var elected = Deadline.in(settings.sessionTimeout());
        while (!server.isInQuorum()
                && !elected.passed()
                && !Thread.currentThread().isInterrupted()) {
            LockSupport.parkNanos(this, LOOK_EVERY.toNanos());
        }
    }

    private ZooKeeperConnection awaitSession() throws Exception {
        while (!hasLostZooKeeper()) {
            try {
                return connect(settings.zooKeepers(), UNTIL_ANSWERED);
            } catch (KeeperException.ConnectionLossException e) {
                waiting.pause(whyNoQuorum());
            }
        }
        throw new IOException("the ZooKeeper server has ended, and the log says why");
    }

    private ZooKeeperConnection connect(List<NodeAddress> nodes, RetryPolicy requests) throws Exception {
        return ZooKeeperConnection.open(
                nodes.stream().map(NodeAddress::zooKeeper).collect(Collectors.joining(",")),
                settings.sessionMillis(),
                requests);
    }

    private String whyNoQuorum() {
        String problems = StartRules.problems(others.askAll(state()))
                + disks.slowDisk().map(text -> " " + text).orElse("");
        return "This node is not connected to a majority of the cluster, which is " + settings.majority() + " of its "
                + settings.nodes().size() + " nodes."
                + (problems.isEmpty()
                        ? " All nodes answer on their first port; if this lasts, check that the nine after it are open."
                        : problems);
    }

    private boolean hasLostZooKeeper() {
        EmbeddedZooKeeper server = zooKeeper;
        return server != null && !server.isAlive();
    }

    private void watch(EmbeddedBookie bookie, ZooKeeper session) {
        if (hasLostZooKeeper() || !bookie.isAlive()) {
            failed.accept((hasLostZooKeeper() ? "Its ZooKeeper server" : "Its bookie")
                    + " has ended. "
                    + Objects.requireNonNullElse(directory.adviceIfFull(null), "The lines before this one say why."));
            return;
        }
        String why = hasQuorum(session) ? null : whyNoQuorum();
        // Asking a frozen node takes longer than an election.
        String now = hasQuorum(session) ? null : why;
        if (phase == Phase.JOINED && !Objects.equals(now, outage)) {
            LOG.warn("{}", now == null ? "This node is connected to a majority of the cluster again." : now);
        }
        outage = now;
    }

    private boolean hasQuorum(ZooKeeper session) {
        EmbeddedZooKeeper server = zooKeeper;
        return server == null ? session.getState().isConnected() : server.isInQuorum();
    }

    private void beat(ZooKeeper session) {
        try {
            heartbeat.beat(session);
            // Further nodes are not in the list.
            session.getChildren(BookieRegistration.ROOT + "/cookies", false)
                    .forEach(bookie -> watchName(NodeAddress.ofBookie(bookie)));
        } catch (DataDirectoryException e) {
            failed.accept(String.valueOf(e.getMessage()));
        } catch (IOException e) {
            writeFailed("It", e);
        } catch (KeeperException e) {
            LOG.debug("a heartbeat has failed: {}", e.toString());
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    public NodeSettings settings() {
        return settings;
    }

    public OwnBookie bookie() {
        return Objects.requireNonNull(ownBookie);
    }

    /** See {@link DefaultQuorums}. */
    public QuorumPolicy defaultPolicy() {
        return defaultPolicy;
    }

    /** Looks at the disks, but does not write to them. */
    public List<Finding> diskFindings() {
        return disks.findings();
    }

    /** Asks the listed nodes, and returns the findings by node. A disk that hangs takes its node out of ZooKeeper, but not off its status port. */
    public Map<String, String> slowDisks() {
        NodeState own = state();
        var states = new ArrayList<>(StartRules.agreeing(others.askAll(own, SLOW_DISKS_ANSWER)));
        states.add(own);
        var found = new TreeMap<String, String>();
        for (NodeState node : states) {
            if (node.slowDisk() != null) {
                found.put(node.node(), node.slowDisk());
            }
        }
        return found;
    }

    /** Why this node has no quorum, as of a few seconds ago; null if it has one. */
    public @Nullable String outage() {
        return outage;
    }

    /** Call this when the broker begins to stop. Nodes that stop together then keep ZooKeeper and their bookies until all their brokers are done. */
    public void brokerStops() {
        lingerUntil = Deadline.in(LINGER);
        phase = Phase.STOPPING;
    }

    /** While the process is stopping, this gives up in time. The bookie then replays its journal at the next start. */
    @Override
    public void close() {
        boolean hasServed = phase == Phase.STOPPING;
        phase = Phase.STOPPED;
        Thread thread = Thread.ofPlatform().daemon().name("node-stop").start(() -> stopRoles(hasServed));
        var deadline = Shutdown.hasBegun()
                ? Deadline.in(STOP_AFTER_LINGER.plusNanos(lingerUntil.remainingNanos()))
                : Deadline.in(STOP_MAX);
        if (!deadline.join(thread)) {
            LOG.warn("ZooKeeper and the bookie have not stopped in time. Their journals have all acknowledged writes.");
        }
    }

    private void stopRoles(boolean hasServed) {
        while (!lingerUntil.passed()
                && StartRules.agreeing(others.askAll(state())).stream()
                        .anyMatch(other -> other.phase() == Phase.STOPPING)) {
            LockSupport.parkNanos(this, LOOK_EVERY.toNanos());
        }
        for (AutoCloseable part = parts.poll(); part != null; part = parts.poll()) {
            if (hasServed && part instanceof EmbeddedZooKeeper server && server.isLeader()) {
                // The other brokers need ZooKeeper to replace this bookie, and would wait for the election.
                Deadline.in(BEFORE_ELECTION).parkUntil(() -> false);
            }
            try {
                part.close();
            } catch (Exception e) {
                LOG.warn("Could not close {}", part.getClass().getSimpleName(), e);
            }
        }
    }
}
