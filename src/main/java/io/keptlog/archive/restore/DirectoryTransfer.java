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

/** The {@link Transfer} into a data directory. It downloads objects in any order, and writes each piece to its position in a segment file. */
final class DirectoryTransfer implements Transfer, ObjectFetcher.Receiver {
    /** The heap that one thread needs: for an object and its blocks, and as much again for garbage. */
    private static final long THREAD_BYTES = 48 << 20;

    /**
     * The limit for unsaved bytes is divided by at most this number of partitions. Saving a checkpoint takes several
     * syncs, so each partition's part must not become tiny.
     */
    private static final int SHARES_MAX = 32;

    private final ObjectFetcher fetcher;
    private final FileLayer files;
    private final Path root;
    private final ProgressListener progress;
    private final int threads;
    private final Map<Long, DirectoryLogRestorer> byCopy = new ConcurrentHashMap<>();

    private String lineage = "";

    /** @param root the directory below which the partitions are written, with the layout of a data directory */
    DirectoryTransfer(ObjectStore store, FileLayer files, Path root, ProgressListener progress) {
        this.files = files;
        this.root = root;
        this.progress = progress;
        this.threads = Math.clamp(Runtime.getRuntime().maxMemory() / THREAD_BYTES, 1, store.parallelism());
        this.fetcher = new ObjectFetcher(store, threads, this);
    }

    /**
     * Returns an id such that commits with the same id have the same frames at the same positions. The lineage alone is
     * not enough. A take-over's first commit has the new lineage but the old server's frames, and its second commit may
     * go back to an earlier state.
     */
    static String history(Commit.Header header) {
        return header.lineage() + " " + header.lineageStart();
    }

    /** Makes room for the frames of these logs, and deletes all other partitions. */
    @Override
    public void setTargetCommit(List<ArchivedLog> logs, Commits.State commit) throws IOException {
        String ofLineage = history(commit.header());
        boolean sameLineage = lineage.equals(ofLineage);
        lineage = ofLineage;
        fetcher.forgetFailures();
        Set<Long> copies = logs.stream().map(ArchivedLog::copy).collect(Collectors.toSet());
        if (!sameLineage || !copies.containsAll(byCopy.keySet())) {
            byCopy.values().stream()
                    .filter(log -> !copies.contains(log.log().copy()))
                    .forEach(DirectoryLogRestorer::close);
            byCopy.keySet().retainAll(copies);
            deleteAllBut(logs.stream().map(ArchivedLog::ref).toList());
        }
        Parallel.forEach(logs, threads, log -> {
            DirectoryLogRestorer known = byCopy.get(log.copy());
            if (known == null || !((sameLineage && known.log().equals(log)) || known.advanceTo(log, lineage))) {
                open(log);
            }
        });
        long total = logs.stream().mapToLong(ArchivedLog::sizeBytes).sum();
        progress.begins(total);
        progress.advanced(total - missingBytes());
    }

    private void open(ArchivedLog log) throws IOException {
        DirectoryLogRestorer before = byCopy.remove(log.copy());
        if (before != null) {
            before.close();
        }
        fetcher.forgetUsed();
        byCopy.put(log.copy(), DirectoryLogRestorer.open(files, root, log, lineage));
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
        // If a log has all its bytes but their checksums form no chain, the frames from an earlier attempt must be
        // wrong. Fetch that log again.
        fetchAgain(
                broken().stream()
                        .filter(log -> log.isUntrusted() && log.missingBytes() == 0)
                        .toList(),
                manifest);
    }

    @Override
    public void dropUntrusted(Manifest manifest) throws IOException {
        fetchAgain(broken().stream().filter(DirectoryLogRestorer::isUntrusted).toList(), manifest);
    }

    private void fetchAgain(List<DirectoryLogRestorer> logs, Manifest manifest) throws IOException {
        for (DirectoryLogRestorer log : logs) {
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
                    DirectoryLogRestorer assembly = byCopy.get(log.copy());
                    return assembly != null && assembly.missingBytes() > 0;
                })
                .toList();
        fetcher.fetch(lacking, manifest);
        Parallel.forEach(broken(), threads, DirectoryLogRestorer::verify);
    }

    @Override
    public boolean lacks(ArchivedLog log, List<ArchivedLog.Extent> extents) {
        DirectoryLogRestorer assembly = byCopy.get(log.copy());
        return assembly != null && assembly.lacksAny(extents);
    }

    @Override
    public void piece(Piece piece, DataObject object, boolean isPack) throws IOException {
        DirectoryLogRestorer log = byCopy.get(piece.copy());
        if (log != null) {
            advanced(log.put(piece));
        }
    }

    private synchronized void advanced(long bytes) {
        progress.advanced(bytes);
    }

    private long missingBytes() {
        return byCopy.values().stream()
                .mapToLong(DirectoryLogRestorer::missingBytes)
                .sum();
    }

    /** Returns the partitions that are not complete and verified, sorted by stream, topic and partition. */
    List<DirectoryLogRestorer> broken() {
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
        return fetcher.hasFailed(key);
    }

    @Override
    public String loss() {
        List<DirectoryLogRestorer> broken = broken();
        return fetcher.failures()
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
        byCopy.values().forEach(DirectoryLogRestorer::close);
        byCopy.clear();
        lineage = "";
    }
}
