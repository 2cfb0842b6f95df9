// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive.restore;

import io.keptlog.archive.format.ArchiveMarker;
import io.keptlog.archive.format.ArchivedLog;
import io.keptlog.archive.format.Commits;
import io.keptlog.archive.format.DamagedArchiveException;
import io.keptlog.archive.format.LineageFile;
import io.keptlog.archive.format.Manifest;
import io.keptlog.archive.store.ObjectStore;
import io.keptlog.domain.Offsets;
import io.keptlog.domain.RecoveryReport;
import io.keptlog.domain.RecoveryReport.Restored;
import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.domain.message.Slice.Gap;
import io.keptlog.storage.ClusterWriter;
import io.keptlog.storage.journal.ArchivedOffsets;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.json.JsonMapper;

/** The {@link Target} for an empty cluster. The restore's progress is stored in the cluster, so another machine can resume it. */
final class ClusterTarget implements Target {
    private static final String PLAN = "plan";
    private static final String FOLLOWED = "followed";
    private static final String REPORT = "report";

    /**
     * At most this many partitions get their own report of a loss, because all reports share one value in ZooKeeper.
     * The others are only counted.
     */
    private static final int LOSSES_NAMED_MAX = 200;

    private static final int GAPS_NAMED_MAX = 5;

    private final ObjectStore store;
    private final ClusterWriter cluster;
    private final ClusterTransfer transfer;

    ClusterTarget(ObjectStore store, ClusterWriter cluster, Restore.Listener listener) throws IOException {
        this.store = store;
        this.cluster = cluster;
        this.transfer = new ClusterTransfer(store, cluster, listener);
        lock(cluster);
    }

    private static void lock(ClusterWriter cluster) throws IOException {
        if (!cluster.lock()) {
            throw new Restore.BusyException("Another restore is filling the cluster at " + cluster.metadataUri()
                    + ". If that is a standby, stop it first.");
        }
    }

    /** Deletes a standby or an unfinished restore. */
    static void abandon(ClusterWriter cluster) throws IOException {
        lock(cluster);
        try {
            if (!cluster.isReserved()) {
                throw new IOException("The cluster at " + cluster.metadataUri()
                        + " has no standby and no unfinished restore. Nothing was changed.");
            }
            RestorePlan plan = checkpoint(cluster, PLAN, RestorePlan.class);
            if (plan != null) {
                cluster.putLineage(plan.archive(), null);
            }
            cluster.abandon();
        } finally {
            cluster.unlock();
        }
    }

    private static <T> @Nullable T checkpoint(ClusterWriter cluster, String name, Class<T> type) throws IOException {
        byte[] bytes = cluster.checkpoint(name);
        try {
            return bytes == null ? null : JsonMapper.shared().readValue(bytes, type);
        } catch (JacksonException e) {
            throw new IOException("The restore's " + name + " in ZooKeeper cannot be read.", e);
        }
    }

    private void putCheckpoint(String name, Object checkpoint) {
        cluster.putCheckpoint(name, JsonMapper.shared().writeValueAsBytes(checkpoint));
    }

    @Override
    public Kind kind() {
        return Kind.CLUSTER;
    }

    @Override
    public String address() {
        return cluster.metadataUri();
    }

    /**
     * Returns the report if the same restore has already published its catalog, and removes that restore's checkpoints.
     * Brokers can start as soon as the catalog exists, so the cluster may be in use by now. Otherwise this returns
     * null, or fails if the cluster has data of its own.
     */
    @Override
    public @Nullable RestoreReport finish(Predicate<RestorePlan> isOwn) throws IOException {
        RestorePlan done = cluster.isReserved() ? null : plan();
        RestoreReport report =
                done == null || !isOwn.test(done) ? null : checkpoint(cluster, REPORT, RestoreReport.class);
        if (report == null) {
            cluster.requireEmpty();
        } else {
            cluster.dropCheckpoints();
        }
        return report;
    }

    @Override
    public @Nullable RestorePlan plan() throws IOException {
        return checkpoint(cluster, PLAN, RestorePlan.class);
    }

    /**
     * Returns a follower that knows only the number of the standby's last commit. Its manifest is not stored, because
     * it may be too large for ZooKeeper.
     */
    @Override
    public CommitFollower follower(ArchiveMarker marker) throws IOException {
        Long followed = checkpoint(cluster, FOLLOWED, Long.class);
        return new CommitFollower(store, marker, null, followed == null ? 0 : followed);
    }

    @Override
    public void saveFollowed(Commits.State state) {
        putCheckpoint(FOLLOWED, state.header().number());
    }

    @Override
    public void requireRoom(List<ArchivedLog> logs, Commits.State state, CatalogState catalog, boolean acceptLoss)
            throws IOException {
        var _ = offsets(state.manifest());
        transfer.requireFit(logs, state, catalog, acceptLoss);
    }

    private static ArchivedOffsets offsets(Manifest manifest) throws DamagedArchiveException {
        try {
            return new ArchivedOffsets(manifest.offsets().decompress());
        } catch (IllegalArgumentException e) {
            throw new DamagedArchiveException("The archived consumer offsets cannot be read: " + e.getMessage(), e);
        }
    }

    @Override
    public void clear(ArchiveMarker marker) {
        cluster.reserve();
        cluster.putLineage(marker.id(), null);
    }

    @Override
    public void begin(RestorePlan plan) {
        putCheckpoint(PLAN, plan);
    }

    @Override
    public void resume() {
        cluster.reserve();
    }

    @Override
    public void beginStandby(ArchiveMarker marker) throws IOException {
        RestorePlan plan = plan();
        if (plan != null && !plan.archive().equals(marker.id())) {
            throw new IOException("The cluster at " + address() + " has a standby or an unfinished restore of another"
                    + " archive. 'keptlog restore --abandon' deletes it.");
        }
        clear(marker);
        begin(RestorePlan.ofStandby(marker.id()));
    }

    /**
     * Takes the lock again, and checks that the cluster is still this standby's. The lock ends with the ZooKeeper
     * session, so another restore may have taken over meanwhile.
     */
    @Override
    public void continueStandby(ArchiveMarker marker) throws IOException {
        lock(cluster);
        if (!cluster.isReserved() || !RestorePlan.ofStandby(marker.id()).equals(plan())) {
            cluster.unlock();
            throw new IOException(
                    "Another restore has taken the cluster at " + address() + " over. Stop this standby.");
        }
    }

    @Override
    public LineageFile.@Nullable Content lineage(ArchiveMarker marker) {
        String proof = cluster.lineage(marker.id());
        return proof == null ? null : LineageFile.Content.fromJson(proof);
    }

    @Override
    public void keepLineage(ArchiveMarker marker, LineageFile.Content proof) {
        cluster.putLineage(marker.id(), proof.toJson());
    }

    @Override
    public Transfer transfer() {
        return transfer;
    }

    @Override
    public Built build(Manifest manifest, CatalogState catalog, long epoch, RecoveryReport report) throws IOException {
        List<ClusterLogRestorer> logs = transfer.finish(offsets(manifest), epoch);
        List<ClusterLogRestorer> lossy =
                logs.stream().filter(log -> !log.lost().isEmpty()).toList();
        List<RecoveryReport> reports = new ArrayList<>();
        List<String> missing = new ArrayList<>();
        for (ClusterLogRestorer log : lossy.subList(0, Math.min(lossy.size(), LOSSES_NAMED_MAX))) {
            RecoveryReport loss = loss(log, report);
            reports.add(loss);
            missing.add(loss.detail());
        }
        if (lossy.size() > LOSSES_NAMED_MAX) {
            missing.add(lossy.size() - LOSSES_NAMED_MAX + " more partitions have lost messages; readers get a gap.");
        }
        reports.addFirst(report.withEnds(logs.stream()
                .map(log -> new Restored.End(log.spec().ref(), log.spec().incarnation(), log.endOffset()))
                .toList()));
        cluster.report(reports, epoch);
        long lostMessages = lossy.stream()
                .flatMap(log -> log.lost().stream())
                .mapToLong(gap -> gap.toOffset() - gap.fromOffset())
                .sum();
        return new Built(epoch, lostMessages, missing, cluster.warnings(catalog));
    }

    private static RecoveryReport loss(ClusterLogRestorer log, RecoveryReport restore) {
        List<Gap> lost = log.lost();
        String ranges = lost.stream()
                .limit(GAPS_NAMED_MAX)
                .map(gap -> Offsets.text(gap.fromOffset(), gap.toOffset()))
                .collect(Collectors.joining(", "));
        return new RecoveryReport(
                restore.time(),
                log.spec().ref(),
                log.spec().incarnation(),
                RecoveryReport.Found.INTERIOR_DAMAGE,
                RecoveryReport.Action.REPAIRED,
                lost.getFirst().fromOffset(),
                lost.getLast().toOffset(),
                -1,
                -1,
                true,
                null,
                "Partition " + log.spec().ref() + " has lost " + ranges
                        + (lost.size() > GAPS_NAMED_MAX
                                ? " and " + (lost.size() - GAPS_NAMED_MAX) + " more ranges"
                                : "")
                        + ". A job may be acknowledged although its result was among them.");
    }

    @Override
    public void complete(CatalogState catalog, RestoreReport report) {
        putCheckpoint(REPORT, report);
        cluster.publish(catalog);
    }

    @Override
    public void close() {
        transfer.close();
        cluster.unlock();
    }
}
