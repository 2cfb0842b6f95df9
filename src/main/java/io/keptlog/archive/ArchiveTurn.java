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
import java.time.InstantSource;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** The time in which one broker archives for its cluster: its {@link Archiver}, and its answers to all brokers, itself included. Thread-safe. */
final class ArchiveTurn {
    private final String id;
    private final ArchiveSettings settings;
    private final ArchivedCluster cluster;
    private final ClusterBacklog backlog;
    private final Archiver archiver;
    private volatile boolean anotherReachesStore;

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
        this.archiver = new Archiver(settings, new ClusterSource(cluster, id, clock), backlog, clock);
    }

    String id() {
        return id;
    }

    Archiver archiver() {
        return archiver;
    }

    /** Whether another broker has said so since the last call. */
    boolean anotherReachesStore() {
        boolean reaches = anotherReachesStore;
        anotherReachesStore = false;
        return reaches;
    }

    synchronized News answer(Poll poll) {
        backlog.add(poll.broker(), poll.share());
        if (poll.reachesStore() && !poll.broker().equals(cluster.broker())) {
            anotherReachesStore = true;
        }
        ArchiveStatus status = archiver.status();
        list(archiver.confirmed());
        boolean all = !poll.turn().equals(id) || poll.version() < lastRemoval;
        List<End> news = ends.values().stream()
                .filter(one -> all || one.version > poll.version())
                .map(Changed::end)
                .toList();
        return new News(cluster.broker(), id, version, status, settings.keep(), all, news);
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
        long end = archiver.archivedEnd(wait.ref(), wait.incarnation());
        boolean settled = archived
                || end >= wait.endOffset()
                || backlog.isGone(wait.ref(), wait.incarnation())
                || archiver.status().state() == ArchiveStatus.State.REFUSED;
        // The commit may have come just after the deadline.
        return new Waited(
                archived || await(wait, Deadline.inNanos(0)), settled, new End(wait.ref(), wait.incarnation(), end));
    }

    private boolean await(Wait wait, Deadline deadline) {
        return archiver.await(wait.ref(), wait.incarnation(), wait.fromOffset(), wait.endOffset(), deadline);
    }
}
