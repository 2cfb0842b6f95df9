// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive;

import io.keptlog.archive.LeaderProtocol.ArchivedEnd;
import io.keptlog.archive.LeaderProtocol.AwaitRequest;
import io.keptlog.archive.LeaderProtocol.AwaitResponse;
import io.keptlog.archive.LeaderProtocol.Heartbeat;
import io.keptlog.archive.LeaderProtocol.StatusUpdate;
import io.keptlog.archive.commit.ClusterSource;
import io.keptlog.archive.commit.Committer;
import io.keptlog.archive.format.ArchivedLog;
import io.keptlog.domain.ArchiveStatus;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.PartitionRef;
import io.keptlog.storage.ArchivedCluster;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * One broker's term as the archive leader: owns the {@link Archiver}, and handles the {@link LeaderProtocol} requests of all brokers, including its own.
 * Thread-safe.
 */
final class LeaderTerm {
    /**
     * The leader counts as cut off if no other broker's heartbeat has arrived for this long. They normally come twice a
     * second.
     */
    private static final Duration HEARTBEAT_TIMEOUT = Duration.ofSeconds(30);

    private final String id;
    private final ArchiveSettings settings;
    private final ArchivedCluster cluster;
    private final ClusterBacklog backlog;
    private final Archiver archiver;
    private final InstantSource clock;
    private volatile boolean anotherReachesStore;
    private volatile Instant lastHealthy;
    private volatile Deadline heartbeatTimeout = Deadline.in(HEARTBEAT_TIMEOUT);

    // Guarded by this.
    private final Map<PartitionRef, Changed> ends = new HashMap<>();
    private Committer.@Nullable Confirmed listed;
    private long version;
    private long lastRemoval;

    private record Changed(ArchivedEnd end, long version) {}

    LeaderTerm(
            String id, ArchiveSettings settings, ArchivedCluster cluster, ClusterBacklog backlog, InstantSource clock) {
        this.id = id;
        this.settings = settings;
        this.cluster = cluster;
        this.backlog = backlog;
        this.clock = clock;
        this.lastHealthy = clock.instant();
        this.archiver = new Archiver(settings, new ClusterSource(cluster, id, clock), backlog, clock);
    }

    String id() {
        return id;
    }

    Archiver archiver() {
        return archiver;
    }

    /**
     * Returns how long commits have been failing. Call it regularly, because it measures from the last call that found
     * them working.
     */
    Duration failingFor() {
        if (archiver.status().state() != ArchiveStatus.State.FAILING) {
            lastHealthy = clock.instant();
        }
        return Duration.between(lastHealthy, clock.instant()).abs();
    }

    /** Whether another broker has reported since the last call that it can reach the store. */
    boolean anotherReachesStore() {
        boolean reaches = anotherReachesStore;
        anotherReachesStore = false;
        return reaches;
    }

    /**
     * Whether other brokers are active but no heartbeat arrives. The cause, such as a closed port or a wrong clock,
     * also keeps the leader from reading those brokers' partitions.
     */
    boolean isCutOff() {
        if (!cluster.othersServe()) {
            heartbeatTimeout = Deadline.in(HEARTBEAT_TIMEOUT);
        }
        return heartbeatTimeout.passed();
    }

    synchronized StatusUpdate answer(Heartbeat heartbeat) {
        backlog.add(heartbeat.broker(), heartbeat.backlog());
        archiver.congested(heartbeat.congestedRound());
        if (!heartbeat.broker().equals(cluster.broker())) {
            heartbeatTimeout = Deadline.in(HEARTBEAT_TIMEOUT);
            if (heartbeat.reachesStore()) {
                anotherReachesStore = true;
            }
        }
        ArchiveStatus status = archiver.status();
        list(archiver.confirmed());
        boolean all = !heartbeat.term().equals(id) || heartbeat.version() < lastRemoval;
        List<ArchivedEnd> update = ends.values().stream()
                .filter(one -> all || one.version > heartbeat.version())
                .map(Changed::end)
                .toList();
        CommitBudget.Quota quota = archiver.quota();
        return new StatusUpdate(
                cluster.broker(),
                id,
                version,
                status,
                settings.keep(),
                all,
                update,
                quota == null ? null : quota.dividedBy(backlog.brokers()));
    }

    @SuppressWarnings("ReferenceEquality") // only spares the comparison of all partitions
    private void list(Committer.@Nullable Confirmed confirmed) {
        if (confirmed == listed) {
            return;
        }
        listed = confirmed;
        version++;
        Map<PartitionRef, ArchivedLog> logs = confirmed == null ? Map.of() : confirmed.logs();
        if (ends.keySet().retainAll(logs.keySet())) {
            lastRemoval = version;
        }
        logs.forEach((ref, log) -> ends.merge(
                ref,
                new Changed(new ArchivedEnd(ref, log.incarnation(), log.endOffset()), version),
                (before, now) -> before.end.equals(now.end) ? before : now));
    }

    AwaitResponse answer(AwaitRequest wait, Deadline deadline) {
        if (backlog.isGone(wait.ref(), wait.incarnation())) {
            // The writer's broker may know a partition that this one has not heard of yet.
            var _ = cluster.catalog().latest();
        }
        boolean archived = await(wait, deadline);
        ArchivedLog log = Backlog.archived(archiver.confirmed(), wait.ref(), wait.incarnation());
        var end = new ArchivedEnd(wait.ref(), wait.incarnation(), log == null ? 0 : log.endOffset());
        if (log != null
                && end.offset() >= wait.endOffset()
                && !log.segments().isEmpty()
                && log.end().epoch() < wait.epoch()) {
            // The archive has these offsets, but from an earlier epoch. The bookies lost those messages and the offsets
            // were used again, so this write is not archived yet.
            return new AwaitResponse(false, false, end);
        }
        boolean settled = archived
                || end.offset() >= wait.endOffset()
                || backlog.isGone(wait.ref(), wait.incarnation())
                || archiver.status().state() == ArchiveStatus.State.REFUSED;
        // The commit may have come just after the deadline.
        return new AwaitResponse(archived || (settled && await(wait, Deadline.inNanos(0))), settled, end);
    }

    private boolean await(AwaitRequest wait, Deadline deadline) {
        return archiver.await(wait.ref(), wait.incarnation(), wait.fromOffset(), wait.endOffset(), deadline);
    }
}
