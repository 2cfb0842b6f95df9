// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive.restore;

import io.keptlog.archive.format.ArchivedLog;
import io.keptlog.archive.format.Commits;
import io.keptlog.archive.format.DataObject;
import io.keptlog.archive.format.Manifest;
import io.keptlog.archive.format.Parallel;
import io.keptlog.archive.format.Piece;
import io.keptlog.archive.store.ObjectStore;
import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.domain.catalog.CatalogState.Tombstone;
import io.keptlog.domain.catalog.StreamEntry;
import io.keptlog.storage.ClusterWriter;
import io.keptlog.storage.journal.ArchivedOffsets;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Gatherers;
import org.jspecify.annotations.Nullable;

/**
 * The {@link Transfer} into a cluster. Ledgers can only be appended to, so it reads each object twice: {@link #fetch} verifies the frames and records their
 * {@link FrameLocations}, and a second pass writes them in order. Nothing is kept on a local disk.
 */
final class ClusterTransfer implements Transfer, ObjectFetcher.Receiver {
    /**
     * The heap that one thread needs: for an object that is being written, for one that is being fetched, and as much
     * again for garbage.
     */
    private static final long THREAD_BYTES = 96 << 20;

    /** How many partitions are opened or saved in parallel. That work mostly waits for ZooKeeper. */
    private static final int PARTITIONS_AT_ONCE = 16;

    private static final int SHARES_MAX = 32;
    private static final int PROBLEMS_NAMED_MAX = 50;
    private static final SegmentPosition AFTER_ALL = new SegmentPosition(Long.MAX_VALUE, Long.MAX_VALUE);

    private final ObjectStore store;
    private final ClusterWriter cluster;
    private final Restore.Listener listener;
    private final int threads;
    private final ObjectFetcher fetcher;

    /**
     * The partitions that are being restored, in the order of the catalog. A key names a partition and its incarnation.
     */
    private Map<Tombstone, ClusterLogRestorer> logs = Map.of();

    private Map<Long, ClusterLogRestorer> byCopy = Map.of();
    /** The checkpoints of partitions in the cluster that the commit does not have; null before the first target commit is set. */
    private @Nullable Map<Tombstone, byte[]> others;

    private CatalogState catalog = CatalogState.EMPTY;
    private long commit;
    /** The manifests that were fetched from since the target commit was set. */
    private final List<Manifest> manifests = new ArrayList<>();

    private boolean lossAccepted;

    ClusterTransfer(ObjectStore store, ClusterWriter cluster, Restore.Listener listener) {
        this.store = store;
        this.cluster = cluster;
        this.listener = listener;
        this.threads = Math.clamp(Runtime.getRuntime().maxMemory() / THREAD_BYTES, 1, store.parallelism());
        this.fetcher = new ObjectFetcher(store, threads, this);
    }

    @Override
    public void setTargetCommit(List<ArchivedLog> wanted, Commits.State state) throws IOException {
        retarget(wanted, state);
        long total = wanted.stream().mapToLong(ArchivedLog::sizeBytes).sum();
        listener.begins(total);
        listener.advanced(total - lackingBytes());
    }

    private long lackingBytes() {
        return logs.values().stream()
                .mapToLong(ClusterLogRestorer::lackingBytes)
                .sum();
    }

    private void retarget(List<ArchivedLog> wanted, Commits.State state) throws IOException {
        Map<Tombstone, byte[]> checkpoints = others == null ? new HashMap<>(cluster.partitionCheckpoints()) : others;
        others = checkpoints;
        catalog = state.manifest().catalogState();
        commit = state.header().number();
        manifests.clear();
        fetcher.forgetFailures();
        Map<Tombstone, ClusterLogRestorer> before = new HashMap<>(logs);
        logs = new LinkedHashMap<>();
        byCopy = new HashMap<>();
        boolean readAgain = false;
        for (ArchivedLog log : wanted) {
            var id = new Tombstone(log.ref(), log.incarnation());
            PartitionSpec spec = catalog.findPartition(log.ref());
            if (spec != null && spec.incarnation() == log.incarnation()) {
                ClusterLogRestorer known = before.remove(id);
                ClusterLogRestorer copy =
                        known == null ? new ClusterLogRestorer(cluster, spec, log, checkpoints.remove(id)) : known;
                readAgain |= copy.setTargetCommit(log, DirectoryTransfer.history(state.header())) || known == null;
                logs.put(id, copy);
                byCopy.put(log.copy(), copy);
            }
        }
        before.forEach((id, gone) -> {
            gone.close();
            checkpoints.put(id, new byte[0]);
        });
        if (readAgain) {
            fetcher.forgetUsed();
        }
    }

    /**
     * Fails with a list of everything in the commit that the cluster cannot store. Unless losses are accepted, this
     * reads all missing frames to find oversized messages. The transfer later reuses the locations that were found.
     */
    void requireFit(List<ArchivedLog> wanted, Commits.State state, CatalogState restored, boolean acceptLoss)
            throws IOException {
        retarget(wanted, state);
        List<String> incompatibilities = incompatibilities(restored);
        if (!acceptLoss) {
            listener.checks(lackingBytes());
            fetch(state.manifest());
            incompatibilities.addAll(tooLarge());
        }
        requireNone(incompatibilities);
    }

    private List<String> incompatibilities(CatalogState restored) {
        Map<PartitionSpec, Integer> segments = new LinkedHashMap<>();
        logs.values()
                .forEach(log -> segments.put(log.spec(), log.log().segments().size()));
        return new ArrayList<>(cluster.incompatibilities(restored, segments));
    }

    private List<String> tooLarge() {
        List<String> incompatibilities = new ArrayList<>();
        for (ClusterLogRestorer log : logs.values()) {
            NavigableSet<Long> offsets = log.sources().tooLarge();
            if (!offsets.isEmpty()) {
                PartitionRef ref = log.spec().ref();
                StreamEntry stream = Objects.requireNonNull(catalog.streams().get(ref.streamId()));
                incompatibilities.add("Partition " + ref.partitionId() + " of '" + stream.name() + "/"
                        + Objects.requireNonNull(stream.topics().get(ref.topicId()))
                                .name() + "' has "
                        + (offsets.size() == 1
                                ? "a message above " + cluster.frameMaxBytes() + " bytes, at offset " + offsets.first()
                                : offsets.size() + " messages above " + cluster.frameMaxBytes()
                                        + " bytes, the first at offset " + offsets.first() + " and the last at "
                                        + offsets.last())
                        + ". Delete those messages on the server, or leave them out with --accept-loss.");
            }
        }
        return incompatibilities;
    }

    private static void requireNone(List<String> incompatibilities) throws Restore.IncompatibleArchiveException {
        if (!incompatibilities.isEmpty()) {
            throw new Restore.IncompatibleArchiveException("The archive does not fit into the cluster:\n- "
                    + String.join("\n- ", Restore.atMost(PROBLEMS_NAMED_MAX, incompatibilities)));
        }
    }

    @Override
    public void fetch(Manifest manifest) throws IOException {
        manifests.add(manifest);
        fetchMissing(manifest);
    }

    private void fetchMissing(Manifest manifest) throws IOException {
        fetcher.fetch(
                manifest.logs().values().stream()
                        .filter(log -> {
                            ClusterLogRestorer copy = byCopy.get(log.copy());
                            return copy != null && copy.sources().hasHoles();
                        })
                        .toList(),
                manifest);
    }

    @Override
    public boolean lacks(ArchivedLog log, List<ArchivedLog.Extent> extents) {
        ClusterLogRestorer copy = byCopy.get(log.copy());
        return copy != null && copy.sources().lacksAny(extents);
    }

    @Override
    public void piece(Piece piece, DataObject object, boolean isPack) throws IOException {
        ClusterLogRestorer copy = copyOf(piece);
        if (copy != null) {
            copy.sources().examine(piece, object, isPack);
        }
    }

    private @Nullable ClusterLogRestorer copyOf(Piece piece) {
        ClusterLogRestorer copy = byCopy.get(piece.copy());
        return copy != null && copy.spec().incarnation() == piece.incarnation() ? copy : null;
    }

    @Override
    public void dropUntrusted(Manifest manifest) throws IOException {
        lossAccepted = true;
        beginAgain(broken().stream().filter(log -> !log.isTrusted()).toList());
    }

    private void beginAgain(List<ClusterLogRestorer> some) throws IOException {
        if (!some.isEmpty()) {
            some.forEach(ClusterLogRestorer::beginAgain);
            fetcher.forgetUsed();
            for (Manifest manifest : manifests) {
                fetchMissing(manifest);
            }
        }
    }

    private List<ClusterLogRestorer> broken() {
        return logs.values().stream().filter(log -> log.sources().isBroken()).toList();
    }

    @Override
    public boolean isBroken() {
        return !broken().isEmpty();
    }

    @Override
    public boolean hasFailed(String key) {
        return fetcher.hasFailed(key);
    }

    @Override
    public String loss() {
        List<ClusterLogRestorer> holed =
                broken().stream().filter(log -> log.sources().hasHoles()).toList();
        List<String> sentences = new ArrayList<>(Restore.atMost(PROBLEMS_NAMED_MAX, tooLarge()));
        if (!holed.isEmpty()) {
            sentences.add(fetcher.failures() + "Messages are missing in " + holed.size() + " of " + logs.size()
                    + " partitions, such as " + holed.getFirst().spec().ref() + ".");
        }
        return String.join(" ", sentences);
    }

    @Override
    public void save(long unsavedMaxBytes) throws IOException {
        write(Math.max(1, unsavedMaxBytes / Math.clamp(logs.size(), 1, SHARES_MAX)));
    }

    /** Writes all that is left, and the consumer offsets. Returns the partitions, closed. */
    List<ClusterLogRestorer> finish(ArchivedOffsets offsets, long epoch) throws IOException {
        write(1);
        if (isBroken()) {
            throw new Restore.LossException(loss() + " Add --accept-loss to restore all the rest.");
        }
        List<ClusterLogRestorer> all = List.copyOf(logs.values());
        Parallel.forEach(all, PARTITIONS_AT_ONCE, log -> {
            log.finish(offsets, epoch);
            log.close();
        });
        return all;
    }

    private void write(long unsavedMaxBytes) throws IOException {
        Map<Tombstone, byte[]> unwanted = Objects.requireNonNull(others);
        Parallel.forEach(List.copyOf(unwanted.keySet()), PARTITIONS_AT_ONCE, cluster::delete);
        unwanted.clear();
        Map<Boolean, List<ClusterLogRestorer>> current =
                logs.values().stream().collect(Collectors.partitioningBy(ClusterLogRestorer::isCurrent));
        List<ClusterLogRestorer> due = Objects.requireNonNull(current.get(false));
        Parallel.forEach(
                Objects.requireNonNull(current.get(true)),
                PARTITIONS_AT_ONCE,
                log -> log.saveIfDue(commit, unsavedMaxBytes));
        // A partition that has diverged is written again from its start, and then cannot diverge. So this loop runs at
        // most twice.
        while (!due.isEmpty()) {
            round(
                    due.stream()
                            .filter(log -> lossAccepted || !log.sources().isBroken())
                            .toList(),
                    unsavedMaxBytes);
            due = due.stream().filter(ClusterLogRestorer::hasDiverged).toList();
            beginAgain(due);
        }
    }

    /**
     * Writes the missing frames of these partitions in order. It goes through the mixed objects from the oldest to the
     * newest, and before each piece it writes the earlier frames that are in the partition's packs.
     */
    private void round(List<ClusterLogRestorer> due, long unsavedMaxBytes) throws IOException {
        Parallel.forEach(due, PARTITIONS_AT_ONCE, log -> log.open(catalog));
        Set<ClusterLogRestorer> open = new HashSet<>(due);
        forEachObject(mixedOf(due), threads, pieces -> {
            Map<ClusterLogRestorer, List<Piece>> byLog = new LinkedHashMap<>();
            for (Piece piece : pieces) {
                ClusterLogRestorer log = copyOf(piece);
                if (open.contains(log)) {
                    byLog.computeIfAbsent(log, _ -> new ArrayList<>()).add(piece);
                }
            }
            int ahead = ahead(byLog.keySet());
            Parallel.forEach(List.copyOf(byLog.entrySet()), threads, some -> {
                for (Piece piece : some.getValue()) {
                    writePacks(some.getKey(), new SegmentPosition(piece.segment(), piece.position()), ahead);
                    advanced(some.getKey().take(piece));
                }
            });
        });
        int ahead = ahead(due);
        Parallel.forEach(due, threads, log -> writePacks(log, AFTER_ALL, ahead));
        Parallel.forEach(due, PARTITIONS_AT_ONCE, log -> log.settle(commit, unsavedMaxBytes));
    }

    private List<DataObject> mixedOf(List<ClusterLogRestorer> due) {
        Map<DataObject, Integer> order = new HashMap<>();
        manifests.forEach(manifest -> manifest.mixed().forEach(object -> order.putIfAbsent(object, order.size())));
        return due.stream()
                .flatMap(log -> log.sources().mixed().stream())
                .distinct()
                .sorted(Comparator.comparingLong((DataObject object) -> DataObject.commitOf(object.key()))
                        .thenComparingInt(object -> order.getOrDefault(object, 0)))
                .toList();
    }

    /**
     * Returns how many packs each partition may download ahead. The partitions that have packs share the memory for
     * that.
     */
    private int ahead(Collection<ClusterLogRestorer> some) {
        long withPacks = some.stream()
                .filter(log -> log.sources().hasPacksBefore(AFTER_ALL))
                .count();
        return Math.clamp(threads / Math.max(1, withPacks), 1, threads);
    }

    private void writePacks(ClusterLogRestorer log, SegmentPosition limit, int ahead) throws IOException {
        List<FrameLocations.PackRange> ranges =
                log.hasDiverged() ? List.of() : log.sources().takePacksBefore(limit);
        Iterator<FrameLocations.PackRange> range = ranges.iterator();
        forEachObject(ranges.stream().map(FrameLocations.PackRange::pack).toList(), ahead, pieces -> {
            SegmentPosition until = range.next().until();
            for (Piece piece : pieces) {
                if (log.equals(copyOf(piece))
                        && new SegmentPosition(piece.segment(), piece.position()).isBefore(until)) {
                    advanced(log.take(piece));
                }
            }
        });
    }

    /**
     * Passes the pieces of each object to {@code each} in order, and downloads the next objects meanwhile. After a failure, the remaining downloads
     * are interrupted, and this method waits until they have ended. The store has a deadline for each request.
     *
     * @param ahead how many objects may be in memory besides the one that is in use
     */
    private void forEachObject(List<DataObject> objects, int ahead, Parallel.Task<List<Piece>> each)
            throws IOException {
        try {
            // The gatherer's limit includes the object that is in use.
            objects.stream()
                    .gather(Gatherers.mapConcurrent(ahead + 1, this::download))
                    .forEachOrdered(pieces -> {
                        try {
                            each.run(pieces);
                        } catch (IOException e) {
                            throw new UncheckedIOException(e);
                        }
                    });
        } catch (UncheckedIOException e) {
            throw e.getCause();
        }
    }

    /** Downloads an object, and returns copies of its pieces, because the object's reader reuses its buffer. */
    private List<Piece> download(DataObject object) {
        var pieces = new ArrayList<Piece>();
        try {
            object.read(
                    store,
                    piece -> pieces.add(new Piece(
                            piece.copy(),
                            piece.incarnation(),
                            piece.segment(),
                            piece.position(),
                            MemorySegment.ofArray(piece.frames().toArray(ValueLayout.JAVA_BYTE)))));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return pieces;
    }

    private synchronized void advanced(long bytes) {
        listener.advanced(bytes);
    }

    @Override
    public void close() {
        try {
            Parallel.forEach(List.copyOf(logs.values()), PARTITIONS_AT_ONCE, ClusterLogRestorer::close);
        } catch (IOException impossible) {
            throw new UncheckedIOException(impossible);
        }
        logs = Map.of();
        byCopy = Map.of();
        others = null;
        lossAccepted = false;
    }
}
