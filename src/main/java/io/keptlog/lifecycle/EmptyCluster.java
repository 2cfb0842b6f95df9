// SPDX-License-Identifier: Apache-2.0
package io.keptlog.lifecycle;

import io.keptlog.archive.NewArchive;
import io.keptlog.archive.restore.Restore;
import io.keptlog.archive.restore.RestoreRequest;
import io.keptlog.archive.store.ArchiveUrl;
import io.keptlog.cluster.BookKeeperWriter;
import io.keptlog.cluster.ClusterSettings;
import io.keptlog.cluster.support.NodeAddress;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.QuorumPolicy;
import io.keptlog.domain.ShellWords;
import io.keptlog.settings.KeptlogProperties.Archiving.OnEmpty;
import io.keptlog.storage.file.DataDirectory.DataDirectoryException;
import java.time.Duration;
import java.time.InstantSource;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * What {@link EmptyStart} is to a data directory: decides what a broker does before it joins a new cluster. It also lets a broker wait while a standby or
 * a restore fills the cluster. A broker of a cluster that is in use never waits for the archive.
 */
public final class EmptyCluster {
    private static final Logger LOG = LoggerFactory.getLogger(EmptyCluster.class);

    /** ZooKeeper may be starting at the same time. */
    private static final Duration CONNECT_MAX = Duration.ofMinutes(1);

    private static final Duration LOOK_EVERY = Duration.ofMillis(200);

    private final ClusterSettings settings;
    private final @Nullable String url;
    private final OnEmpty onEmpty;
    private final InstantSource clock;
    private final ArchiveAtStart archive = new ArchiveAtStart("The cluster");

    public EmptyCluster(ClusterSettings settings, @Nullable String url, OnEmpty onEmpty, InstantSource clock) {
        this.settings = settings;
        this.url = url == null || onEmpty == OnEmpty.START ? null : url.strip();
        this.onEmpty = onEmpty;
        this.clock = clock;
    }

    /**
     * Returns when the broker may join.
     *
     * @throws DataDirectoryException it must not
     */
    public void run() {
        archive.untilStopped(() -> {
            try (var cluster = new BookKeeperWriter(BookKeeperWriter.Settings.of(settings), Deadline.in(CONNECT_MAX))) {
                decide(cluster);
            }
        });
    }

    /** Applies the rule of {@link NewArchive} to a broker that starts with this archive and without a master secret. */
    public void requireProtectedKeys(String archiveUrl) {
        try (var cluster = new BookKeeperWriter(BookKeeperWriter.Settings.of(settings), Deadline.in(CONNECT_MAX))) {
            if (!cluster.isNew()) {
                NewArchive.requireProtectedKeys(
                        cluster.storedCatalog(clock), ArchiveUrl.parse(archiveUrl), cluster.hasArchived());
            }
        }
    }

    private void decide(BookKeeperWriter cluster) {
        Deadline quietUntil = Deadline.inNanos(0);
        boolean archived = false;
        while (cluster.isNew()) {
            boolean reserved = cluster.isReserved();
            if (!reserved && !archived) {
                archived = url != null && archive.hasCommits(url);
                if (!archived) {
                    return;
                }
            }
            if (url != null && onEmpty == OnEmpty.RESTORE) {
                restore(cluster, url);
            } else if (url != null && !reserved && !settings.nodes().isEmpty()) {
                // The restore needs this node's ZooKeeper server and bookie.
                if (quietUntil.passed()) {
                    quietUntil = Deadline.in(ArchiveAtStart.LOG_EVERY);
                    LOG.warn(
                            "The cluster is new, but the archive has a server's data, so this node waits. To start empty on purpose, set keptlog.archive.on-empty=start. To restore the archive, run: {}",
                            command(url));
                }
            } else if (url != null && !reserved && !cluster.hasCatalog()) {
                throw new DataDirectoryException("The cluster at " + settings.metadataUri()
                        + " is new, but the archive has a server's data. Nothing was changed."
                        + " If this is the wrong ZooKeeper, correct keptlog.cluster.metadata-uri."
                        + " To start empty on purpose, set keptlog.archive.on-empty=start."
                        + " To restore the archive, run this, and start again: " + command(url));
            }
            if (quietUntil.passed() && cluster.isNew()) {
                quietUntil = Deadline.in(ArchiveAtStart.LOG_EVERY);
                LOG.warn(
                        "The cluster has a standby or an unfinished restore, so this broker waits until 'keptlog restore' has finished it.");
            }
            if (archive.isStoppedWithin(LOOK_EVERY)) {
                return;
            }
        }
    }

    /** Of several brokers that start together, one restores, and the others find the cluster busy or filled. */
    private void restore(BookKeeperWriter cluster, String from) {
        var request = new RestoreRequest(null, null, null, false, true);
        try {
            archive.restore(
                    from, command(from), (store, listener) -> new Restore(store, cluster, clock, request, listener));
        } catch (DataDirectoryException e) {
            if (!(e.getCause() instanceof Restore.BusyException) && cluster.isNew()) {
                throw e;
            }
            LOG.debug("another process restores the cluster: {}", e.getMessage());
        }
    }

    private String command(String from) {
        boolean ownUri = !settings.bookKeeperUri().equals(ClusterSettings.bookKeeperUri(settings.metadataUri()));
        QuorumPolicy policy = settings.defaultPolicy();
        QuorumPolicy inherited = settings.nodes().isEmpty() ? QuorumPolicy.DEFAULT : QuorumPolicy.THREE_COPIES;
        return (settings.nodes().isEmpty()
                        ? ArchiveAtStart.command(from, "--metadata-uri", settings.metadataUri())
                        : ArchiveAtStart.command(from, "--nodes", NodeAddress.text(settings.nodes())))
                + (ownUri ? " --bookkeeper-uri " + ShellWords.quoted(settings.bookKeeperUri()) : "")
                + (policy.equals(inherited)
                        ? ""
                        : " --ensemble-size " + policy.ensembleSize() + " --write-quorum " + policy.writeQuorum()
                                + " --ack-quorum " + policy.ackQuorum());
    }
}
