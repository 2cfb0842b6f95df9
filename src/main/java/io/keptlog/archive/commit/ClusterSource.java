// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive.commit;

import com.google.common.collect.Maps;
import io.keptlog.archive.format.ArchiveMarker;
import io.keptlog.archive.format.ArchivedLog;
import io.keptlog.archive.format.ArchivedLog.Extent;
import io.keptlog.archive.format.JournalCopy;
import io.keptlog.archive.format.LineageFile;
import io.keptlog.archive.format.LineageStore;
import io.keptlog.archive.format.Piece;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.storage.ArchivedCluster;
import io.keptlog.storage.ArchivedCluster.Tail;
import io.keptlog.storage.CatalogJson;
import io.keptlog.storage.journal.JournalChanges;
import java.io.IOException;
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The {@link Source} for a cluster, during one term of the archive leader. It archives only frames that the ack quorum has confirmed, and stores them in the
 * format of a data directory, so that a restore need not know where they came from (docs/adr/0131).
 */
public final class ClusterSource implements Source {
    /** How long a capture waits for a new or moved partition to get an owner. */
    private static final Duration OWNER_WAIT = Duration.ofSeconds(3);

    private static final Duration ANSWER_WAIT = Duration.ofSeconds(5);
    private static final Duration RETRY_BACKOFF = Duration.ofMillis(50);

    private final ArchivedCluster cluster;
    private final String term;
    private final InstantSource clock;
    private final ClusterFrameReader frames;
    private final ClusterOffsetJournal offsets = new ClusterOffsetJournal();
    private final SegmentRebuilder replay;

    private ArchivedCluster.@Nullable Lineage clusterLineage;
    private @Nullable CatalogState copiedState;
    private JournalCopy copiedCatalog = JournalCopy.EMPTY;

    /** The partitions as the last capture found them. */
    private Map<PartitionRef, ClusterSourceLog> logs = Map.of();

    /** The partitions whose owners did not respond to the last capture. The next one does not wait for them. */
    private Set<PartitionRef> unresponsive = Set.of();

    public ClusterSource(ArchivedCluster cluster, String term, InstantSource clock) {
        this.cluster = cluster;
        this.term = term;
        this.clock = clock;
        this.frames = new ClusterFrameReader(cluster, System::nanoTime);
        this.replay = new SegmentRebuilder(frames);
    }

    @Override
    public WriterLock openLineage(ArchiveMarker archive) {
        ArchivedCluster.Lineage opened = cluster.openLineage(archive.id(), term);
        clusterLineage = opened;
        var lineage = new LineageStore() {
            @Override
            public LineageFile.@Nullable Content read() {
                String json = opened.read();
                return json == null ? null : LineageFile.Content.fromJson(json);
            }

            @Override
            public void write(LineageFile.Content content) {
                opened.write(content.toJson());
            }
        };
        return new WriterLock(lineage, () -> {});
    }

    @Override
    public void requireLeader() {
        if (clusterLineage != null) {
            clusterLineage.requireOwn();
        }
    }

    /**
     * Captures the offsets, and then the catalog and the logs' ends. The catalog is read anew after the offsets,
     * because an acknowledged job may have written its result to a topic that was only just created.
     */
    @Override
    public Moment capture() {
        long millis = clock.millis();
        Set<PartitionRef> withoutOffsets =
                copyOffsets(Source.partitions(cluster.catalog().latest()));
        CatalogState state;
        Map<PartitionRef, Tail> tails = new HashMap<>();
        var deadline = Deadline.in(OWNER_WAIT);
        do {
            state = cluster.catalog().latest();
            tails.clear();
        } while (!takeTails(state, withoutOffsets, tails, deadline));

        List<PartitionSpec> partitions = Source.partitions(state);
        Map<PartitionRef, ClusterSourceLog> now = new LinkedHashMap<>();
        List<String> incomplete = new ArrayList<>();
        Set<PartitionRef> unanswered = new HashSet<>();
        for (PartitionSpec spec : partitions) {
            Tail tail = tails.get(spec.ref());
            now.put(
                    spec.ref(),
                    new ClusterSourceLog(spec, tail, logs.get(spec.ref()), frames, cluster.reports(), clock));
            if (tail == null || withoutOffsets.contains(spec.ref())) {
                unanswered.add(spec.ref());
                if (tail != null) {
                    incomplete.add("The consumer offsets of partition " + spec.ref() + " cannot be read.");
                }
            }
        }
        logs = now;
        unresponsive = unanswered;
        frames.beginMoment(now.keySet());
        long epoch = tails.values().stream().mapToLong(Tail::epoch).max().orElse(0);
        return new Moment(millis, epoch, copyOf(state), offsets.copy(), List.copyOf(now.values()), incomplete);
    }

    private JournalCopy copyOf(CatalogState state) {
        if (!state.equals(copiedState)) {
            copiedCatalog = JournalCopy.of(new JournalChanges(List.of(CatalogJson.encode(state)), List.of()));
            copiedState = state;
        }
        return copiedCatalog;
    }

    /** @return the partitions whose offsets are not up to date */
    private Set<PartitionRef> copyOffsets(List<PartitionSpec> partitions) {
        offsets.begin(partitions);
        Map<PartitionRef, PartitionSpec> open = byRef(partitions);
        for (var deadline = Deadline.in(OWNER_WAIT); !open.isEmpty(); ) {
            var answers =
                    cluster.offsets(open.values().stream().map(offsets::known).toList(), Deadline.in(ANSWER_WAIT));
            offsets.apply(answers);
            answers.stream()
                    .filter(ArchivedCluster.OffsetChanges::complete)
                    .forEach(answer -> open.remove(answer.ref()));
            open.values().removeIf(this::isDeleted);
            if (answers.isEmpty() && !awaitOwners(open.keySet(), unresponsive, deadline)) {
                break;
            }
            // A large state takes several responses. If time runs out between them, the next capture fetches the rest.
            if (deadline.passed() && !open.isEmpty()) {
                if (answers.stream().allMatch(ArchivedCluster.OffsetChanges::complete)) {
                    break;
                }
                return open.keySet();
            }
        }
        offsets.caughtUp();
        return open.keySet();
    }

    /**
     * Asks the owners for the end of each partition, and puts their answers into {@code tails}.
     *
     * @return false if a partition was deleted or purged meanwhile, and there is time to begin again
     */
    private boolean takeTails(
            CatalogState state, Set<PartitionRef> withoutOffsets, Map<PartitionRef, Tail> tails, Deadline deadline) {
        for (List<PartitionSpec> partitions : DeadLetterOrder.of(state)) {
            Map<PartitionRef, PartitionSpec> open = byRef(partitions);
            do {
                for (Tail tail : cluster.tails(open.values(), Deadline.in(ANSWER_WAIT))) {
                    tails.put(tail.ref(), tail);
                    open.remove(tail.ref());
                }
                if (!deadline.passed() && open.values().stream().anyMatch(this::isDeleted)) {
                    return false;
                }
            } while (awaitOwners(open.keySet(), withoutOffsets, deadline));
        }
        return true;
    }

    /**
     * Pauses before the owners of the {@code open} partitions are asked again.
     *
     * @return false, without a pause, if the time is over or all these partitions are {@code hopeless}
     */
    private static boolean awaitOwners(Set<PartitionRef> open, Set<PartitionRef> hopeless, Deadline deadline) {
        if (hopeless.containsAll(open) || deadline.passed()) {
            return false;
        }
        Deadline.in(RETRY_BACKOFF).parkUntil(() -> false);
        return true;
    }

    private static Map<PartitionRef, PartitionSpec> byRef(List<PartitionSpec> partitions) {
        return new HashMap<>(Maps.uniqueIndex(partitions, PartitionSpec::ref));
    }

    private boolean isDeleted(PartitionSpec spec) {
        PartitionSpec now = cluster.catalog().state().findPartition(spec.ref());
        return now == null || now.incarnation() != spec.incarnation();
    }

    @Override
    public Piece read(ArchivedLog log, Extent wanted, Buffer buffer) throws IOException {
        ClusterSourceLog now = logs.get(log.ref());
        if (now == null || now.spec().incarnation() != log.incarnation()) {
            throw new SourceChangedException("Partition " + log.ref() + " was deleted.");
        }
        now.requireFrom(wanted.segment());
        try {
            return replay.read(now.spec(), log, wanted, buffer);
        } catch (FrameMismatchException e) {
            // A mismatch leads to a new upload of the partition. Prevent that if it would drop messages that only the
            // archive still has.
            now.requireNoLoss(log);
            throw e;
        }
    }

    @Override
    public long extraBytesRead() {
        return replay.extraBytesRead();
    }

    /** Always true, because a read in a cluster already tells deleted messages from damage. */
    @Override
    public boolean stillHas(PartitionRef ref, long incarnation, long segment) {
        return true;
    }
}
