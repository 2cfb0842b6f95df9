// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive;

import io.keptlog.archive.ArchiverCalls.End;
import io.keptlog.archive.ArchiverCalls.News;
import io.keptlog.archive.ArchiverCalls.Poll;
import io.keptlog.archive.ArchiverCalls.Wait;
import io.keptlog.archive.ArchiverCalls.Waited;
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

/** The time in which one broker archives for its cluster: its {@link Archiver}, and its answers to all brokers, itself included. Thread-safe. */
final class ArchiveTurn {
    /** Every broker asks twice a second. */
    private static final Duration UNASKED_MAX = Duration.ofSeconds(30);

    private final String id;
    private final ArchiveSettings settings;
    private final ArchivedCluster cluster;
    private final ClusterBacklog backlog;
    private final Archiver archiver;
    private final InstantSource clock;
    private volatile boolean anotherReachesStore;
    private volatile Instant lastWell;
    private volatile Deadline unasked = Deadline.in(UNASKED_MAX);

    // Guarded by this.
    private final Map<PartitionRef, Changed> ends = new HashMap<>();
    private Committer.@Nullable Confirmed listed;
    private long version;
    private long lastRemoval;

    private record Changed(End end, long version) {}

    ArchiveTurn(
            String id, ArchiveSettings settings, ArchivedCluster cluster, ClusterBacklog backlog, InstantSource clock) {
        this.id = id;
        this.settings = settings;
        this.cluster = cluster;
        this.backlog = backlog;
        this.clock = clock;
        this.lastWell = clock.instant();
        this.archiver = new Archiver(settings, new ClusterSource(cluster, id, clock), backlog, clock);
    }

    String id() {
        return id;
    }

    Archiver archiver() {
        return archiver;
    }

    /** Since the last call that found the commits not failing. */
    Duration failingFor() {
        if (archiver.status().state() != ArchiveStatus.State.FAILING) {
            lastWell = clock.instant();
        }
        return Duration.between(lastWell, clock.instant()).abs();
    }

    /** Whether another broker has said so since the last call. */
    boolean anotherReachesStore() {
        boolean reaches = anotherReachesStore;
        anotherReachesStore = false;
        return reaches;
    }

    /** Whether other brokers serve, but none reaches this one: a closed port or a wrong clock then keeps it from their partitions too. */
    boolean isCutOff() {
        if (!cluster.othersServe()) {
            unasked = Deadline.in(UNASKED_MAX);
        }
        return unasked.passed();
    }

    synchronized News answer(Poll poll) {
        backlog.add(poll.broker(), poll.share());
        archiver.crowded(poll.crowdedRound());
        if (!poll.broker().equals(cluster.broker())) {
            unasked = Deadline.in(UNASKED_MAX);
            if (poll.reachesStore()) {
                anotherReachesStore = true;
            }
        }
        ArchiveStatus status = archiver.status();
        list(archiver.confirmed());
        boolean all = !poll.turn().equals(id) || poll.version() < lastRemoval;
        List<End> news = ends.values().stream()
                .filter(one -> all || one.version > poll.version())
                .map(Changed::end)
                .toList();
        CommitBudget.Grant grant = archiver.grant();
        return new News(
                cluster.broker(),
                id,
                version,
                status,
                settings.keep(),
                all,
                news,
                grant == null ? null : grant.dividedBy(backlog.brokers()));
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
                new Changed(new End(ref, log.incarnation(), log.endOffset()), version),
                (before, now) -> before.end.equals(now.end) ? before : now));
    }

    Waited answer(Wait wait, Deadline deadline) {
        if (backlog.isGone(wait.ref(), wait.incarnation())) {
            // The writer's broker may know a partition that this one has not heard of yet.
            var unused = cluster.catalog().latest();
        }
        boolean archived = await(wait, deadline);
        ArchivedLog log = Backlog.archived(archiver.confirmed(), wait.ref(), wait.incarnation());
        var end = new End(wait.ref(), wait.incarnation(), log == null ? 0 : log.endOffset());
        if (log != null
                && end.offset() >= wait.endOffset()
                && !log.segments().isEmpty()
                && log.end().epoch() < wait.epoch()) {
            // These are other messages, which the bookies have lost.
            return new Waited(false, false, end);
        }
        boolean settled = archived
                || end.offset() >= wait.endOffset()
                || backlog.isGone(wait.ref(), wait.incarnation())
                || archiver.status().state() == ArchiveStatus.State.REFUSED;
        // The commit may have come just after the deadline.
        return new Waited(archived || (settled && await(wait, Deadline.inNanos(0))), settled, end);
    }

    private boolean await(Wait wait, Deadline deadline) {
        return archiver.await(wait.ref(), wait.incarnation(), wait.fromOffset(), wait.endOffset(), deadline);
    }
}
