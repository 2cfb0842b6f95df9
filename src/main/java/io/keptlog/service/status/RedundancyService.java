// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.status;

import static io.keptlog.service.status.Wording.count;

import com.google.common.base.Suppliers;
import io.keptlog.domain.ClusterView.BookieView;
import io.keptlog.domain.ClusterView.BrokerCopies;
import io.keptlog.domain.ClusterView.BrokerView;
import io.keptlog.domain.ClusterView.Healing;
import io.keptlog.domain.ClusterView.ZooKeeperView;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.QuorumPolicy;
import io.keptlog.domain.Redundancy;
import io.keptlog.domain.Redundancy.NodeRoles;
import io.keptlog.domain.Redundancy.RoleState;
import io.keptlog.storage.AllBrokers;
import io.keptlog.storage.Catalog;
import io.keptlog.storage.Replication;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Decides whether a cluster could lose any one machine, for the command, the console, health and the alert. Whatever is not known counts against it. Thread-safe. */
public final class RedundancyService {
    private static final Duration ANSWER = Duration.ofSeconds(2);
    private static final Duration FRESH = Duration.ofSeconds(15);
    private static final Redundancy NOT_CHECKED =
            new Redundancy(false, List.of(), List.of("The cluster was not checked in the last seconds."), null, null);

    private final Catalog catalog;
    private final Replication cluster;
    private final Layout layout;
    private final AllBrokers.Query<String, BrokerCopies> copies;
    private volatile Checked last = new Checked(NOT_CHECKED, Deadline.inMillis(0));

    /**
     * How the roles belong to nodes. A node's broker has the node's name.
     *
     * @param nodes those that run ZooKeeper, in the order of its servers; empty if the roles run separately
     * @param nodeOfBookie takes a bookie's id
     * @param slowDisks asks the nodes without ZooKeeper's help, and returns their findings by node
     */
    public record Layout(
            List<String> nodes, UnaryOperator<String> nodeOfBookie, Supplier<Map<String, String>> slowDisks) {}

    private record Checked(Redundancy result, Deadline freshUntil) {}

    public RedundancyService(Catalog catalog, Replication cluster, AllBrokers brokers, Layout layout) {
        this.catalog = catalog;
        this.cluster = cluster;
        this.layout = layout;
        this.copies = brokers.register("second-copies", String.class, BrokerCopies.class, _ -> cluster.secondCopies());
    }

    boolean hasNodes() {
        return !layout.nodes().isEmpty();
    }

    /** The result of the latest check, without the nodes that an upgrade waits for. Makes no calls, so that anybody may ask. */
    public Redundancy last() {
        Checked checked = last;
        return checked.freshUntil().passed() ? NOT_CHECKED : checked.result();
    }

    /** Asks all brokers. Also works without ZooKeeper. */
    public Redundancy check() {
        List<ZooKeeperView> zooKeepers = cluster.zooKeeperServers();
        var reasons = new ArrayList<>(ofZooKeeper(zooKeepers));
        List<NodeRoles> nodes;
        Duration oldestCheck = null;
        Healing healing = null;
        List<String> awaited = List.of();
        try {
            AllBrokers.Replies<BrokerCopies> replies = copies.ask("", Deadline.in(ANSWER));
            List<BookieView> bookies = cluster.bookies();
            // A broker that starts or stops answers too, but has no share of the partitions.
            var brokers = new TreeSet<>(
                    cluster.brokers().stream().map(BrokerView::name).toList());
            brokers.retainAll(
                    replies.replies().stream().map(BrokerCopies::broker).toList());
            nodes = hasNodes() ? nodes(zooKeepers, bookies, brokers) : List.of();
            reasons.addAll(0, ofNodes(nodes, replies.replies()));
            if (!replies.complete()) {
                reasons.add("A broker does not answer.");
            } else if (brokers.size() < 2) {
                reasons.add("There is no second broker.");
            }
            awaited = cluster.nodesAwaitedByUpgrade();
            reasons.addAll(ofPolicies(bookies));
            reasons.addAll(ofCopies(replies.replies(), bookies));
            var risks = new CopyRisks(replies.replies().stream()
                    .map(BrokerCopies::findings)
                    .filter(Objects::nonNull)
                    .toList());
            healing = risks.healing();
            reasons.addAll(risks.ofBadCopies(catalog.state()));
            if (hasNodes()) {
                reasons.addAll(risks.ofRoom(layout.nodeOfBookie()));
            }
            // No broker speaks for a partition without an owner.
            int audited = replies.replies().stream()
                    .mapToInt(reply -> reply.present() + reply.missing())
                    .sum();
            if (replies.complete()
                    && risks.findings().size() == replies.replies().size()
                    && audited >= partitions()) {
                oldestCheck = risks.oldestCheck();
            }
        } catch (KeptlogException e) {
            reasons.addAll(0, layout.slowDisks().get().values());
            reasons.add(e.reason());
            nodes = layout.nodes().stream()
                    .map(node -> new NodeRoles(node, zooKeeper(node, zooKeepers), RoleState.UNKNOWN, RoleState.UNKNOWN))
                    .toList();
        }
        // An upgrade that waits puts no message at risk, so health and the alert do not learn of it.
        boolean canLoseOne = reasons.isEmpty();
        last = new Checked(
                new Redundancy(canLoseOne, nodes, List.copyOf(reasons), oldestCheck, healing), Deadline.in(FRESH));
        awaited.forEach(node -> reasons.add("The upgrade waits for node " + node + ". Start it with the new release"
                + (layout.nodes().contains(node)
                        ? ", and with an empty directory if its disk is lost."
                        : ", or remove it.")));
        return new Redundancy(canLoseOne, nodes, List.copyOf(reasons), oldestCheck, healing);
    }

    private List<NodeRoles> nodes(List<ZooKeeperView> zooKeepers, List<BookieView> bookies, Set<String> brokers) {
        var byNode = new TreeMap<String, RoleState>();
        bookies.forEach(bookie -> byNode.put(layout.nodeOfBookie().apply(bookie.id()), state(bookie)));
        return Stream.of(layout.nodes(), byNode.keySet(), brokers)
                .flatMap(Collection::stream)
                .distinct()
                .map(node -> new NodeRoles(
                        node,
                        zooKeeper(node, zooKeepers),
                        byNode.getOrDefault(node, RoleState.DOWN),
                        brokers.contains(node) ? RoleState.UP : RoleState.DOWN))
                .toList();
    }

    private RoleState zooKeeper(String node, List<ZooKeeperView> servers) {
        int index = layout.nodes().indexOf(node);
        if (index < 0) {
            return RoleState.NONE;
        }
        return switch (servers.get(index).role()) {
            case null -> RoleState.DOWN;
            case "leader" -> RoleState.LEADER;
            default -> RoleState.FOLLOWER;
        };
    }

    private static RoleState state(BookieView bookie) {
        return switch (bookie.signals().status()) {
            case AWAY, DOWN, NO_ANSWER -> RoleState.DOWN;
            case UP, READ_ONLY, UNKNOWN -> bookie.writable() ? RoleState.UP : RoleState.READ_ONLY;
        };
    }

    /** What the nodes have found out about themselves, and for the others, which roles they lack. */
    private List<String> ofNodes(List<NodeRoles> nodes, List<BrokerCopies> replies) {
        var unfit = new TreeMap<String, List<String>>();
        replies.stream()
                .filter(reply -> !reply.unfit().isEmpty())
                .forEach(reply -> unfit.put(reply.broker(), reply.unfit()));
        var reasons = new ArrayList<String>();
        Supplier<Map<String, String>> slowDisks = Suppliers.memoize(layout.slowDisks()::get);
        for (NodeRoles node : nodes) {
            // A node without ZooKeeper may have been removed for good, so only its copies count.
            if (node.zooKeeper() != RoleState.NONE && !unfit.containsKey(node.name())) {
                ofRoles(node).ifPresent(lacking -> reasons.add(slowDisks.get().getOrDefault(node.name(), lacking)));
            }
        }
        unfit.values().forEach(reasons::addAll);
        return reasons;
    }

    private static Optional<String> ofRoles(NodeRoles node) {
        var lacking = new ArrayList<String>();
        if (!node.zooKeeper().isGood()) {
            lacking.add("its ZooKeeper server is not in the quorum");
        }
        if (!node.bookie().isGood()) {
            lacking.add(node.bookie() == RoleState.READ_ONLY ? "its bookie is read-only" : "its bookie is down");
        }
        if (!node.broker().isGood()) {
            lacking.add("its broker does not serve");
        }
        if (lacking.isEmpty()) {
            return Optional.empty();
        }
        return Optional.of("Node " + node.name() + " does not serve in all of its roles: " + String.join(", ", lacking)
                + (node.bookie() == RoleState.READ_ONLY
                        ? ". Make room on its disk."
                        : ". Start it if it has stopped; otherwise check its log, and the network to it."));
    }

    private static List<String> ofZooKeeper(List<ZooKeeperView> servers) {
        List<ZooKeeperView> voters = servers.stream()
                .filter(server -> !"observer".equals(server.role()))
                .toList();
        long up = voters.stream().filter(ZooKeeperView::up).count();
        int majority = voters.size() / 2 + 1;
        return up > majority
                ? List.of()
                : List.of("ZooKeeper needs " + majority + " of its " + count(voters.size(), "server") + ", and has "
                        + up + " in its quorum.");
    }

    /** Names one stream for each policy. */
    private List<String> ofPolicies(List<BookieView> bookies) {
        var subjects = new LinkedHashMap<QuorumPolicy, String>();
        catalog.state()
                .streams()
                .values()
                .forEach(stream -> subjects.putIfAbsent(cluster.policy(stream.options()), "Stream " + stream.name()));
        if (subjects.isEmpty()) {
            subjects.put(cluster.defaultPolicy(), "A new stream");
        }
        long writable =
                bookies.stream().filter(bookie -> state(bookie).isGood()).count();
        var reasons = new ArrayList<String>();
        subjects.forEach((policy, subject) -> {
            if (policy.ackQuorum() < 2) {
                reasons.add(subject + " acknowledges a message that has only one copy. Raise its ack_quorum.");
            }
            int needed = policy.ensembleSize() - (hasNodes() ? policy.awayMax() : 0);
            if (writable <= needed || cluster.lacksSpareBookie(policy)) {
                reasons.add(subject + " needs " + count(needed, "writable bookie")
                        + ", and has none to spare. Bring back what is down or full, or add a bookie.");
            }
        });
        return reasons;
    }

    private int partitions() {
        return catalog.state().streams().values().stream()
                .flatMap(stream -> stream.topics().values().stream())
                .mapToInt(topic -> topic.storedSpecs().size())
                .sum();
    }

    private List<String> ofCopies(List<BrokerCopies> replies, List<BookieView> bookies) {
        Set<String> live = bookies.stream()
                .filter(bookie -> state(bookie) != RoleState.DOWN)
                .map(BookieView::id)
                .collect(Collectors.toSet());
        int partitions = partitions();
        int present = replies.stream()
                .filter(reply -> reply.bookies().equals(live))
                .mapToInt(BrokerCopies::present)
                .sum();
        int missing = replies.stream().mapToInt(BrokerCopies::missing).sum();
        var reasons = new ArrayList<String>();
        if (missing > 0) {
            reasons.add("Messages of " + count(missing, "partition")
                    + " lack a second copy. Start what is down, and wait for the repair.");
        }
        if (present + missing < partitions) {
            reasons.add("The copies of " + count(partitions - present - missing, "partition")
                    + " are not checked yet. Wait for that.");
        }
        return reasons;
    }
}
