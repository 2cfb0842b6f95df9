// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive;

import com.github.benmanes.caffeine.cache.Cache;
import com.github.benmanes.caffeine.cache.Caffeine;
import com.google.common.base.Suppliers;
import io.keptlog.archive.LeaderProtocol.BrokerBacklog;
import io.keptlog.archive.commit.Committer;
import io.keptlog.archive.format.ArchivedLog;
import io.keptlog.archive.format.Manifest;
import io.keptlog.archive.store.ObjectStore;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.Durability.AtRisk;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.message.Slice.Gap;
import io.keptlog.storage.ArchivedCluster;
import io.keptlog.storage.ArchivedCluster.Tail;
import io.keptlog.storage.PartitionLog;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The {@link Backlog} of a cluster. Each broker measures the partitions that it owns and sends the result with its heartbeat, and the archive leader adds
 * them up.
 */
final class ClusterBacklog implements Backlog {
    private static final Logger LOG = LoggerFactory.getLogger(ClusterBacklog.class);

    /**
     * A broker's report is dropped after this time. If that broker has died, the new owners of its partitions report
     * them instead.
     */
    private static final Duration REPORT_TTL = Duration.ofSeconds(5);

    private static final Duration READS_WAIT = Duration.ofMillis(300);
    private static final Duration DISKS_EVERY = Duration.ofSeconds(5);
    private static final int HOLES_MAX = 100;

    private final ArchivedCluster cluster;
    private final InstantSource clock;
    private final Supplier<Boolean> diskNearlyFull = Suppliers.memoizeWithExpiration(this::askBookies, DISKS_EVERY);
    private final Cache<String, BrokerBacklog> brokerBacklogs =
            Caffeine.newBuilder().expireAfterWrite(REPORT_TTL).build();

    /**
     * Each partition's oldest unarchived message, by the partition's incarnation. Only the thread that calls
     * {@link #count} uses this.
     */
    private Map<Long, Oldest> oldest = Map.of();

    /**
     * The offset and append time of a partition's oldest unarchived message. If everything is archived, they are the
     * next offset and the time of the measurement.
     */
    private record Oldest(long offset, long millis) {}

    ClusterBacklog(ArchivedCluster cluster, InstantSource clock) {
        this.cluster = cluster;
        this.clock = clock;
    }

    /**
     * Measures this broker's partitions. For one thread. It reads the oldest unarchived message only of partitions that
     * are new here; the others' ages are known.
     *
     * @param ends returns a partition's archived end offset, or null if the archive is not known to have any of it
     */
    BrokerBacklog count(Function<Tail, @Nullable Long> ends, @Nullable Instant lastCommit) {
        long now = clock.millis();
        long commitMillis = lastCommit == null ? now : lastCommit.toEpochMilli();
        var deadline = Deadline.in(READS_WAIT);
        Map<Long, Oldest> found = new HashMap<>();
        AtRisk behind = AtRisk.NOTHING;
        long sizeBytes = 0;
        List<Manifest.Hole> holes = new ArrayList<>();
        for (Tail tail : cluster.ownTails()) {
            Long archived = ends.apply(tail);
            long from = Math.max(tail.firstOffset(), archived == null ? 0 : archived);
            sizeBytes += tail.sizeBytes();
            if (archived != null
                    && from > archived
                    && tail.whyFirst() == Gap.Reason.RETENTION
                    && holes.size() < HOLES_MAX) {
                holes.add(new Manifest.Hole(tail.ref(), archived, from, now));
            }
            Oldest known = oldest.get(tail.incarnation());
            long millis = now;
            if (from < tail.endOffset()) {
                if (known == null || from < known.offset) {
                    millis = appendMillis(cluster.catalog().state().findPartition(tail.ref()), from, deadline)
                            .orElse(commitMillis);
                } else {
                    millis = from == known.offset ? known.millis : Math.max(known.millis, commitMillis);
                }
                behind = behind.plus(
                        new AtRisk(tail.endOffset() - from, tail.bytesFrom(from), Math.max(0, now - millis)));
            }
            found.put(tail.incarnation(), new Oldest(from, millis));
        }
        oldest = found;
        return new BrokerBacklog(behind, sizeBytes, holes);
    }

    /**
     * Returns when a message was appended, or nothing if it cannot be read in time. The error is left for the upload to
     * report.
     */
    private OptionalLong appendMillis(@Nullable PartitionSpec partition, long offset, Deadline deadline) {
        try {
            return partition == null || deadline.passed()
                    ? OptionalLong.empty()
                    : cluster.frames(partition, offset, offset + 1, deadline).stream()
                            .mapToLong(frame -> TimeUnit.MICROSECONDS.toMillis(
                                    frame.header().appendTimeMicros()))
                            .findFirst();
        } catch (KeptlogException e) {
            return OptionalLong.empty();
        }
    }

    void add(String broker, BrokerBacklog backlog) {
        brokerBacklogs.put(broker, backlog);
    }

    /** How many brokers have reported their backlog recently; at least 1. */
    int brokers() {
        return Math.max(1, brokerBacklogs.asMap().size());
    }

    /**
     * Returns how much of this log is not archived yet. The bytes are estimated from the average size of its messages.
     */
    AtRisk of(PartitionLog log, long archivedEnd) {
        PartitionLog.LogStatus status = log.status();
        long from = Math.max(status.firstOffset(), archivedEnd);
        long messages = status.endOffset() - from;
        if (messages <= 0) {
            return AtRisk.NOTHING;
        }
        long since = appendMillis(log.spec(), from, Deadline.in(READS_WAIT)).orElse(clock.millis());
        long bytes = Math.round((double) status.sizeBytes() * (double) messages / (double) status.messages());
        return new AtRisk(messages, bytes, Math.max(0, clock.millis() - since));
    }

    @Override
    public AtRisk of(PartitionLog log, Committer.@Nullable Confirmed confirmed) {
        return of(
                log, Backlog.archivedEnd(confirmed, log.spec().ref(), log.spec().incarnation()));
    }

    @Override
    public AtRisk ofAll(Committer.@Nullable Confirmed confirmed) {
        return brokerBacklogs.asMap().values().stream()
                .map(BrokerBacklog::behind)
                .reduce(AtRisk.NOTHING, AtRisk::plus);
    }

    /**
     * Returns the recorded holes, and those that brokers have reported since. A reported hole is ignored unless it
     * begins at the archive's present end, because the broker may have measured against an older commit.
     */
    @Override
    public List<Manifest.Hole> holes(Committer.@Nullable Confirmed confirmed) {
        if (confirmed == null) {
            return List.of();
        }
        Stream<Manifest.Hole> coming = brokerBacklogs.asMap().values().stream()
                .flatMap(backlog -> backlog.holes().stream())
                .filter(hole -> {
                    ArchivedLog log = confirmed.logs().get(hole.ref());
                    return log != null && log.endOffset() == hole.fromOffset();
                });
        return Stream.concat(confirmed.summary().holes().stream(), coming).toList();
    }

    @Override
    public long appendedBytes() {
        return brokerBacklogs.asMap().values().stream()
                .mapToLong(BrokerBacklog::sizeBytes)
                .sum();
    }

    @Override
    public boolean isGone(PartitionRef ref, long incarnation) {
        PartitionSpec spec = cluster.catalog().state().findPartition(ref);
        return spec == null || spec.incarnation() != incarnation;
    }

    @Override
    public boolean isDiskNearlyFull() {
        return diskNearlyFull.get();
    }

    private boolean askBookies() {
        try {
            return 1 - cluster.diskUsed() < FREE_SHARE_MIN;
        } catch (KeptlogException e) {
            LOG.warn("The free space of the bookies is unknown, so retention waits for the archive: {}", e.reason());
            return false;
        }
    }

    /** Always returns false, because a broker cannot see which devices the bookies use. */
    @Override
    public boolean sharesDeviceWith(ObjectStore archive) {
        return false;
    }
}
