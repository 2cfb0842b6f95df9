// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.ownership;

import io.keptlog.cluster.bookies.Bookies;
import io.keptlog.cluster.metadata.CatalogValues;
import io.keptlog.cluster.metadata.ClusterCatalog;
import io.keptlog.cluster.ownership.Brokers.Broker;
import io.keptlog.cluster.support.ClusterErrors;
import io.keptlog.cluster.support.NodeAddress;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.Fitness.Cause;
import io.keptlog.domain.Fitness.Finding;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PeriodicTask;
import io.keptlog.domain.Shutdown;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeSet;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Raises the format of the catalog once all brokers know a newer one, and reports brokers that are too old for the
 * format in use. Thread-safe.
 *
 * <p>A node without a session may only be paused, and could wake up with an old release that cannot read the new
 * format. So a rolling upgrade also waits for every node that is absent. Separate brokers are not
 * listed anywhere, so only those with a session count.
 *
 * <p>A rolling upgrade starts only from the previous release. An older cluster is upgraded after a full stop; see
 * {@link #raiseAfterFullStop}.
 */
public final class FormatUpgrade implements AutoCloseable {
    /** The removal of a node changes no registration of a broker, so only a regular check notices it. */
    private static final Duration CHECK_EVERY = Duration.ofSeconds(5);

    /** No release accepts a session timeout above a minute, and ZooKeeper may end a session half of that time late. */
    public static final Duration OLD_SESSIONS_MAX = Duration.ofSeconds(90);

    private static final Logger LOG = LoggerFactory.getLogger(FormatUpgrade.class);
    private static final String PREVIOUS_RELEASE = "0.9.0";
    private static final int SESSIONS_POLL_MILLIS = 250;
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

    /**
     * Raises an older catalog to the format of the previous release, because this build cannot write less than that.
     * Call this before the broker registers or stores anything. Absent nodes are not awaited: one that comes back with
     * an older release refuses the catalog.
     *
     * @param patience how long to wait for the sessions of older brokers. Those of killed brokers end only after
     *     ZooKeeper has run for their timeout, so a node that gave up at once could keep them alive for ever
     * @throws KeptlogException INVALID_CONFIGURATION: an older broker is still running, and nothing was changed
     */
    public void raiseAfterFullStop(Duration patience) {
        if (catalog.format() >= CatalogValues.PREVIOUS_FORMAT) {
            return;
        }
        var deadline = Deadline.in(patience);
        List<String> old = olderBrokers();
        if (!old.isEmpty()) {
            LOG.warn(
                    "The start waits until all brokers older than {} have stopped and their sessions have ended: brokers={} wait_s={}",
                    PREVIOUS_RELEASE,
                    old,
                    patience.toSeconds());
        }
        for (; !old.isEmpty(); old = olderBrokers()) {
            if (Shutdown.hasBegun() || Thread.currentThread().isInterrupted()) {
                throw ClusterErrors.unavailable("This broker was stopped while it waited for older ones.");
            }
            if (deadline.passed()) {
                throw new KeptlogException(
                        ErrorCode.INVALID_CONFIGURATION,
                        "These brokers run a release before " + PREVIOUS_RELEASE + ": " + String.join(", ", old)
                                + ". This release cannot work beside them. Stop all brokers, and then start them with"
                                + " this release. To avoid a full stop, upgrade one at a time to " + PREVIOUS_RELEASE
                                + " first (docs/upgrading.md). The catalog was not changed.");
            }
            Deadline.inMillis(SESSIONS_POLL_MILLIS).parkUntil(() -> false);
        }
        catalog.raiseFormat(CatalogValues.PREVIOUS_FORMAT);
    }

    private List<String> olderBrokers() {
        return brokers.registered().stream()
                .filter(broker -> broker.catalogFormat() < CatalogValues.PREVIOUS_FORMAT)
                .map(Broker::name)
                .sorted()
                .toList();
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
        if (absentNodes(registered).isEmpty()) {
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
        boolean _ = task.end(Duration.ZERO);
    }
}
