// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.ownership;

import io.keptlog.cluster.bookies.Bookies;
import io.keptlog.cluster.metadata.ClusterCatalog;
import io.keptlog.cluster.ownership.Brokers.Broker;
import io.keptlog.cluster.support.NodeAddress;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.Fitness.Cause;
import io.keptlog.domain.Fitness.Finding;
import io.keptlog.domain.PeriodicTask;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeSet;

/**
 * Raises the format of the catalog once all brokers know a newer one, and reports brokers that are too old for the
 * format in use. Thread-safe.
 *
 * <p>A node without a session may only be paused, and could wake up with an old release that cannot read the new
 * format. So the upgrade of an existing cluster also waits for every node that is absent. Separate brokers are not
 * listed anywhere, so only those with a session count.
 */
public final class FormatUpgrade implements AutoCloseable {
    /** The removal of a node changes no registration of a broker, so only a regular check notices it. */
    private static final Duration CHECK_EVERY = Duration.ofSeconds(5);

    private static final int LIST_BOOKIES_MILLIS = 5_000;

    private final ClusterCatalog catalog;
    private final Brokers brokers;
    private final Bookies bookies;
    private final List<NodeAddress> listedNodes;
    private final PeriodicTask task = new PeriodicTask("format-upgrade", CHECK_EVERY, this::raiseIfAllAreReady);

    /** @param listedNodes the nodes that run ZooKeeper; empty if the brokers run separately */
    public FormatUpgrade(ClusterCatalog catalog, Brokers brokers, Bookies bookies, List<NodeAddress> listedNodes) {
        this.catalog = catalog;
        this.brokers = brokers;
        this.bookies = bookies;
        this.listedNodes = listedNodes;
    }

    public void start() {
        task.start(CHECK_EVERY);
    }

    /** Checks again at once, in the background. */
    public void wake() {
        task.wake();
    }

    /** Raises the format to the newest one that all brokers know, unless a node is absent. */
    public void raiseIfAllAreReady() {
        if (!isPending()) {
            return;
        }
        // Find the absent nodes and the oldest format from one list. With two lists, an old node could register in
        // between, and count as present although its format was not seen.
        List<Broker> registered = brokers.registered();
        if (catalog.isNew() || absentNodes(registered).isEmpty()) {
            catalog.raiseFormat(registered.stream()
                    .mapToInt(Broker::catalogFormat)
                    .reduce(brokers.self().catalogFormat(), Math::min));
        }
    }

    private boolean isPending() {
        return catalog.format() < brokers.self().catalogFormat();
    }

    /** Returns the names of the absent nodes that keep the cluster from using this release's format. */
    public List<String> awaitedNodes() {
        return isPending() ? absentNodes(brokers.live()) : List.of();
    }

    private List<String> absentNodes(List<Broker> present) {
        if (listedNodes.isEmpty()) {
            return List.of();
        }
        var names = new TreeSet<String>();
        listedNodes.forEach(node -> names.add(node.toString()));
        // Nodes that have joined later are not in the setting. BookKeeper lists their bookies, even while they are
        // down, until an operator removes them.
        bookies.all(Deadline.inMillis(LIST_BOOKIES_MILLIS))
                .forEach(bookie -> names.add(NodeAddress.ofBookie(bookie).toString()));
        present.forEach(broker -> names.remove(broker.name()));
        return List.copyOf(names);
    }

    /** Returns a finding for each broker that cannot read the catalog, including this one. It makes no calls. */
    public List<Finding> findings() {
        var found = new ArrayList<Finding>();
        String refusal = catalog.whyUnreadable();
        if (refusal != null) {
            found.add(new Finding(
                    Cause.CATALOG_UNREADABLE,
                    "Broker " + brokers.self().name() + " gives up its partitions. " + refusal));
        }
        for (Broker broker : brokers.live()) {
            if (broker.catalogFormat() < catalog.format()) {
                found.add(new Finding(
                        Cause.PEER_TOO_OLD,
                        "Broker " + broker.name() + " is too old to read the catalog, so it gets no partitions,"
                                + " and may accept revoked credentials. Stop it, and start it with the new release."));
            }
        }
        return found;
    }

    @Override
    public void close() {
        boolean unused = task.end(Duration.ZERO);
    }
}
