// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.status;

import static io.keptlog.domain.Finding.critical;
import static io.keptlog.domain.Finding.warning;
import static io.keptlog.service.status.Wording.count;
import static io.keptlog.service.status.Wording.sentence;
import static io.keptlog.service.status.Wording.span;

import io.keptlog.domain.ArchiveStatus;
import io.keptlog.domain.ClusterView.BookieView;
import io.keptlog.domain.ClusterView.BookieView.BookieSignals.Status;
import io.keptlog.domain.ClusterView.ZooKeeperView;
import io.keptlog.domain.DiskProbeResult;
import io.keptlog.domain.Fault;
import io.keptlog.domain.Finding;
import io.keptlog.domain.Finding.Reason;
import io.keptlog.domain.HeapBudget;
import io.keptlog.domain.KeptlogException;
import io.keptlog.service.archive.ArchiveOverview;
import io.keptlog.service.archive.ArchiveOverview.Place;
import io.keptlog.service.definitions.StartupDefinitions;
import io.keptlog.service.status.StatsService.HostProbe;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Decides what needs attention in the storage, the archive, the disk and the cluster. {@link GroupAttention} does the same for groups. Thread-safe. */
public final class ServerAttention {
    private static final double NEARLY_FULL = 0.85;
    private static final Duration ARCHIVE_BEHIND_MAX = Duration.ofMinutes(5);
    private static final int FAULTS_LISTED_MAX = 10;

    private final HealthService health;
    private final RecoveryService recovery;
    private final ArchiveOverview archive;
    private final DiskProbeCache disk;
    private final HostProbe host;
    private final StartupDefinitions definitions;
    private final ClusterService cluster;
    private final Optional<RedundancyService> redundancy;

    public ServerAttention(
            HealthService health,
            RecoveryService recovery,
            ArchiveOverview archive,
            DiskProbeCache disk,
            HostProbe host,
            StartupDefinitions definitions,
            ClusterService cluster,
            Optional<RedundancyService> redundancy) {
        this.health = health;
        this.recovery = recovery;
        this.archive = archive;
        this.disk = disk;
        this.host = host;
        this.definitions = definitions;
        this.cluster = cluster;
        this.redundancy = redundancy;
    }

    /** The findings that the server already has, which are cheap enough for the metrics. */
    public List<Finding> known() {
        var found = new ArrayList<>(ofFaults(health.faults()));
        found.addAll(checked("The recovery reports", this::ofReports));
        found.addAll(definitions.findings());
        ArchiveStatus status = archive.status();
        if (status != null) {
            found.addAll(ofArchive(status, archive.place()));
        }
        disk.last().ifPresent(probe -> found.addAll(ofDisk(probe, host.snapshot())));
        if (cluster.isCluster()) {
            found.addAll(ofRedundancy());
            found.addAll(ofZooKeeper());
            if (redundancy.filter(RedundancyService::hasNodes).isPresent()) {
                found.addAll(ofMetadata(cluster.zooKeeperServers(), HeapBudget.znodesOfNode()));
            }
            found.addAll(ofSpareBookies());
            found.addAll(checked(
                    "The bookies",
                    () -> cluster.bookies().stream()
                            .flatMap(one -> ofBookie(one).stream())
                            .toList()));
        }
        return found;
    }

    /** Also renews an old probe of the disk, and looks up the owners of all partitions. */
    public List<Finding> all() {
        var _ = disk.fresh();
        var found = new ArrayList<>(known());
        if (cluster.isCluster()) {
            found.addAll(checked("The owners of partitions", this::ofOwners));
        }
        return found;
    }

    private static List<Finding> checked(String what, Supplier<List<Finding>> check) {
        try {
            return check.get();
        } catch (KeptlogException e) {
            return List.of(warning(Reason.INCOMPLETE, what + " could not be checked: " + e.reason()));
        }
    }

    private static List<Finding> ofFaults(List<Fault> faults) {
        var found = new ArrayList<Finding>();
        faults.stream()
                .limit(FAULTS_LISTED_MAX)
                .forEach(fault -> found.add(critical(Reason.FAULT, fault.component() + ": " + fault.reason())));
        if (faults.size() > FAULTS_LISTED_MAX) {
            found.add(critical(
                    Reason.FAULT,
                    "GET /actuator/health lists " + count(faults.size() - FAULTS_LISTED_MAX, "more fault") + "."));
        }
        return found;
    }

    private List<Finding> ofReports() {
        int open = recovery.openReports().size();
        return open == 0
                ? List.of()
                : List.of(warning(
                        Reason.REPORT_OPEN, count(open, "recovery report") + (open == 1 ? " is open." : " are open.")));
    }

    /** Only for nodes: a cluster of separate parts may have one ZooKeeper server or one broker on purpose. */
    private List<Finding> ofRedundancy() {
        return redundancy.filter(RedundancyService::hasNodes).map(RedundancyService::last).stream()
                .filter(found -> !found.canLoseOne())
                .map(found -> warning(
                        Reason.NOT_REDUNDANT,
                        "The cluster cannot afford to lose a node. " + String.join(" ", found.reasons())))
                .toList();
    }

    private List<Finding> ofZooKeeper() {
        return cluster.zooKeeperServers().stream()
                .filter(server -> !server.up())
                .map(server -> critical(
                        Reason.ZOOKEEPER_DOWN,
                        "ZooKeeper server " + server.address() + " does not answer, or is outside the quorum."))
                .toList();
    }

    /** Only for nodes, where ZooKeeper shares the heap. Znodes also count the ledgers that no partition lists. */
    static List<Finding> ofMetadata(List<ZooKeeperView> servers, long znodesMax) {
        long znodes = servers.stream().mapToLong(ZooKeeperView::znodes).max().orElse(0);
        return znodes <= znodesMax
                ? List.of()
                : List.of(warning(
                        Reason.METADATA_LARGE,
                        "The cluster's ledgers and partitions have " + count(znodes, "znode")
                                + ", and this node's heap is sized for " + count(znodesMax, "znode") + "."));
    }

    private List<Finding> ofSpareBookies() {
        List<String> streams = cluster.streamsWithoutSpareBookie();
        if (streams.isEmpty()) {
            return List.of();
        }
        String others = streams.size() == 1 ? "" : " and " + count(streams.size() - 1, "other stream");
        return List.of(warning(
                Reason.NO_SPARE_BOOKIE,
                "There is no spare bookie for stream " + streams.getFirst() + others
                        + ", so writes stop if one fails."));
    }

    private List<Finding> ofOwners() {
        long ownerless = cluster.partitionOwners().stream()
                .filter(one -> one.broker() == null)
                .count();
        return ownerless == 0
                ? List.of()
                : List.of(
                        critical(Reason.NO_OWNER, count(ownerless, "partition") + " without a broker cannot be used."));
    }

    static List<Finding> ofArchive(ArchiveStatus archive, @Nullable Place place) {
        var found = new ArrayList<Finding>();
        if (archive.isStuck()) {
            found.add(ofStuckArchive(archive, place));
        }
        archive.problems().stream()
                .skip(archive.isStuck() ? 1 : 0)
                .forEach(problem -> found.add(warning(Reason.ARCHIVE_PROBLEM, problem)));
        if (archive.state() == ArchiveStatus.State.STARTING) {
            found.add(warning(Reason.ARCHIVE_PROBLEM, "The first upload to the archive is not complete.")
                    .advising("Wait for it, because the archive cannot be restored before then."));
        }
        if (archive.behind().ageMillis() > ARCHIVE_BEHIND_MAX.toMillis()) {
            found.add(warning(
                    Reason.ARCHIVE_BEHIND,
                    "The archive is " + span(archive.behind().ageMillis()) + " behind, and lacks "
                            + count(archive.behind().messages(), "message") + "."));
        }
        return found;
    }

    /** The first problem is the cause. */
    private static Finding ofStuckArchive(ArchiveStatus archive, @Nullable Place place) {
        String cause =
                archive.problems().stream().findFirst().map(Wording::sentence).orElse("");
        String where = place == null ? "" : " Its location is " + place.location();
        if (archive.state() == ArchiveStatus.State.REFUSED) {
            return critical(Reason.ARCHIVE_FAILING, sentence("The archive refuses this server. " + cause + where))
                    .advising(
                            "Find out which server the archive belongs to. Stop the other server, or give it a new archive.");
        }
        String text = "The archive is failing. " + cause + where;
        String user = place == null ? null : place.systemUser();
        return user == null
                ? critical(Reason.ARCHIVE_FAILING, sentence(text))
                : critical(Reason.ARCHIVE_FAILING, text + ", and this server runs as the system user " + user + ".")
                        .advising("Check that the directory is mounted and has room, and that " + user
                                + " may write to it and to all that is in it. The server then catches up by itself.");
    }

    private static List<Finding> ofDisk(DiskProbeResult probe, HostProbe.Host host) {
        var found = new ArrayList<Finding>();
        for (DiskProbeResult.DiskWarning doubt : probe.doubts()) {
            String text = "Disk check: " + doubt.reason();
            found.add(
                    probe.verdict() == DiskProbeResult.Verdict.VOLATILE
                            ? critical(Reason.DISK_DOUBTFUL, text)
                            : warning(Reason.DISK_DOUBTFUL, text));
        }
        double used = host.totalDiskBytes() == 0 ? 0 : 1 - (double) host.freeDiskBytes() / host.totalDiskBytes();
        if (used > NEARLY_FULL) {
            found.add(warning(
                    Reason.DISK_NEARLY_FULL,
                    "The disk is " + full(used) + ", and " + (host.freeDiskBytes() >> 20) + " MiB are free."));
        }
        return found;
    }

    static List<Finding> ofBookie(BookieView bookie) {
        var found = new ArrayList<Finding>();
        Status status = bookie.signals().status();
        if (status == Status.AWAY || status == Status.DOWN) {
            found.add(critical(Reason.BOOKIE_DOWN, "away"));
        } else if (!bookie.writable()) {
            found.add(warning(Reason.BOOKIE_READ_ONLY, "read-only"));
        }
        if (status == Status.NO_ANSWER) {
            found.add(warning(Reason.BOOKIE_SILENT, "does not answer"));
        }
        if (bookie.journalSync() == BookieView.JournalSync.NOT_SYNCED) {
            found.add(warning(Reason.BOOKIE_WITHOUT_FSYNC, "does not fsync"));
        }
        Double used = bookie.signals().diskUsed();
        if (used != null && used > NEARLY_FULL) {
            found.add(warning(Reason.BOOKIE_NEARLY_FULL, "disk " + full(used)));
        }
        if (bookie.underReplicatedLedgers() > 0) {
            found.add(warning(
                    Reason.COPIES_MISSING,
                    "copies of " + count(bookie.underReplicatedLedgers(), "ledger") + " are missing"));
        }
        return found.stream().map(one -> one.ofBookie(bookie.id())).toList();
    }

    private static String full(double used) {
        return (int) (used * 100) + "% full";
    }
}
