// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive.restore;

import io.keptlog.archive.format.ArchivedLog;
import io.keptlog.archive.format.Commit;
import io.keptlog.archive.format.Commits;
import io.keptlog.archive.format.DataObject;
import io.keptlog.archive.format.Manifest;
import io.keptlog.archive.format.Parallel;
import io.keptlog.archive.format.Piece;
import io.keptlog.archive.store.ObjectStore;
import io.keptlog.domain.PartitionRef;
import io.keptlog.storage.file.DurableFiles;
import io.keptlog.storage.file.FileLayer;
import io.keptlog.storage.log.format.PartitionPaths;
import io.keptlog.storage.tools.Verifier.ProgressListener;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Collectors;

/** Brings the partitions in a directory to a commit. It puts each piece in its place when it arrives. */
final class Download implements Transfer, ObjectSearch.Receiver {
    /** Of the heap, for an object and its blocks, and the same again as garbage. */
    private static final long THREAD_BYTES = 48 << 20;

    /** Saving a place takes several syncs, so it must not happen after every few frames. */
    private static final int SHARES_MAX = 32;

    private final ObjectSearch search;
    private final FileLayer files;
    private final Path root;
    private final ProgressListener progress;
    private final int threads;
    private final Map<Long, LogAssembly> byCopy = new ConcurrentHashMap<>();

    private String lineage = "";

    /** @param root has the partitions as a data directory does */
    Download(ObjectStore store, FileLayer files, Path root, ProgressListener progress) {
        this.files = files;
        this.root = root;
        this.progress = progress;
        this.threads = Math.clamp(Runtime.getRuntime().maxMemory() / THREAD_BYTES, 1, store.parallelism());
        this.search = new ObjectSearch(store, threads, this);
    }

    /**
     * Commits with the same history have the same frames in the same places. The lineage alone does not say so: the fence of a take-over has the
     * heir's lineage and the old server's frames, and the commit after it may go back to an earlier moment.
     */
    static String history(Commit.Header header) {
        return header.lineage() + " " + header.lineageStart();
    }

    /** Makes room for the frames of these logs, and deletes all other partitions. */
    @Override
    public void aimAt(List<ArchivedLog> logs, Commits.State commit) throws IOException {
        String ofLineage = history(commit.header());
        boolean sameLineage = lineage.equals(ofLineage);
        lineage = ofLineage;
        search.forgetFailures();
        Set<Long> copies = logs.stream().map(ArchivedLog::copy).collect(Collectors.toSet());
        if (!sameLineage || !copies.containsAll(byCopy.keySet())) {
            byCopy.values().stream()
                    .filter(log -> !copies.contains(log.log().copy()))
                    .forEach(LogAssembly::close);
            byCopy.keySet().retainAll(copies);
            deleteAllBut(logs.stream().map(ArchivedLog::ref).toList());
        }
        Parallel.forEach(logs, threads, log -> {
            LogAssembly known = byCopy.get(log.copy());
            if (known == null || !((sameLineage && known.log().equals(log)) || known.advanceTo(log, lineage))) {
                open(log);
            }
        });
        long total = logs.stream().mapToLong(ArchivedLog::sizeBytes).sum();
        progress.begins(total);
        progress.advanced(total - missingBytes());
    }

    private void open(ArchivedLog log) throws IOException {
        LogAssembly before = byCopy.remove(log.copy());
        if (before != null) {
            before.close();
        }
        search.forgetUsed();
        byCopy.put(log.copy(), LogAssembly.open(files, root, log, lineage));
    }

    private void deleteAllBut(List<PartitionRef> refs) throws IOException {
        Set<Path> partitions = new HashSet<>();
        Set<Path> parents = new HashSet<>();
        for (PartitionRef ref : refs) {
            Path partition = PartitionPaths.inPlace(root, ref).directory();
            partitions.add(partition);
            for (Path above = partition.getParent(); above != null; above = above.getParent()) {
                parents.add(above);
            }
        }
        deleteAllBut(root.resolve(RestoreDirectory.STREAMS), partitions, parents);
    }

    private void deleteAllBut(Path directory, Set<Path> partitions, Set<Path> parents) throws IOException {
        for (Path entry : files.exists(directory) ? files.list(directory) : List.<Path>of()) {
            if (parents.contains(entry)) {
                deleteAllBut(entry, partitions, parents);
            } else if (!partitions.contains(entry)) {
                DurableFiles.deleteTree(files, entry);
                files.syncDirectory(directory);
            }
        }
    }

    @Override
    public void fetch(Manifest manifest) throws IOException {
        fetchObjects(manifest);
        // If nothing is missing and the chain still breaks, the frames that were there are the cause.
        fetchAgain(
                broken().stream()
                        .filter(log -> log.isOnTrial() && log.missingBytes() == 0)
                        .toList(),
                manifest);
    }

    @Override
    public void dropUnproven(Manifest manifest) throws IOException {
        fetchAgain(broken().stream().filter(LogAssembly::isOnTrial).toList(), manifest);
    }

    private void fetchAgain(List<LogAssembly> logs, Manifest manifest) throws IOException {
        for (LogAssembly log : logs) {
            log.discard();
            open(log.log());
        }
        if (!logs.isEmpty()) {
            fetchObjects(manifest);
        }
    }

    private void fetchObjects(Manifest manifest) throws IOException {
        List<ArchivedLog> lacking = manifest.logs().values().stream()
                .filter(log -> {
                    LogAssembly assembly = byCopy.get(log.copy());
                    return assembly != null && assembly.missingBytes() > 0;
                })
                .toList();
        search.fetch(lacking, manifest);
        Parallel.forEach(broken(), threads, LogAssembly::verify);
    }

    @Override
    public boolean lacks(ArchivedLog log, List<ArchivedLog.Extent> extents) {
        LogAssembly assembly = byCopy.get(log.copy());
        return assembly != null && assembly.lacksAny(extents);
    }

    @Override
    public void piece(Piece piece, DataObject object, boolean isPack) throws IOException {
        LogAssembly log = byCopy.get(piece.copy());
        if (log != null) {
            advanced(log.put(piece));
        }
    }

    private synchronized void advanced(long bytes) {
        progress.advanced(bytes);
    }

    private long missingBytes() {
        return byCopy.values().stream().mapToLong(LogAssembly::missingBytes).sum();
    }

    /** In the order of the partitions. */
    List<LogAssembly> broken() {
        return byCopy.values().stream()
                .filter(log -> !log.isWhole())
                .sorted(Comparator.comparing(
                        log -> log.log().ref(),
                        Comparator.comparingInt(PartitionRef::streamId)
                                .thenComparingInt(PartitionRef::topicId)
                                .thenComparingInt(PartitionRef::partitionId)))
                .toList();
    }

    @Override
    public boolean isBroken() {
        return !broken().isEmpty();
    }

    @Override
    public boolean hasFailed(String key) {
        return search.hasFailed(key);
    }

    @Override
    public String loss() {
        List<LogAssembly> broken = broken();
        return search.failures()
                + "Messages are missing in " + broken.size() + " of " + byCopy.size() + " partitions, such as "
                + broken.getFirst().log().ref() + ".";
    }

    @Override
    public void save(long unsavedMaxBytes) throws IOException {
        long share = Math.max(1, unsavedMaxBytes / Math.clamp(byCopy.size(), 1, SHARES_MAX));
        Parallel.forEach(List.copyOf(byCopy.values()), threads, log -> log.saveAfter(share));
    }

    void finish(long nowMicros) throws IOException {
        Parallel.forEach(List.copyOf(byCopy.values()), threads, log -> log.finish(nowMicros));
    }

    @Override
    public void close() {
        byCopy.values().forEach(LogAssembly::close);
        byCopy.clear();
        lineage = "";
    }
}
