// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.log.format;

import io.keptlog.domain.Durability;
import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.PartitionSpec.LogOptions;
import io.keptlog.storage.file.DurableFiles;
import io.keptlog.storage.file.FileLayer;
import io.keptlog.storage.file.FileLayer.NoDescriptorException;
import io.keptlog.storage.file.FileLayer.NoSpaceException;
import io.keptlog.storage.file.FileLayer.StoreFile;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashSet;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;

/**
 * Creates the directories of partitions, moves them into place, and deletes them. Names are on stable storage when a method returns.
 * <p>Thread-safe, for one call per partition at a time. A directory gets its place by a rename, so a crash leaves a whole partition, in place
 * or in {@code fresh/}. After an exception, the next start clears up what is left.
 */
public final class PartitionDirectories {
    /** The size of a new partition without its checkpoint; together they take less than 64 KiB. */
    static final long FRESH_SEGMENT_BYTES = 32 << 10;

    private final Path dataDir;
    private final FileLayer files;
    private final AtomicLong lastSuffix = new AtomicLong();
    /** Directories above partitions whose names this process has synced. */
    private final Set<Path> synced = ConcurrentHashMap.newKeySet();

    public PartitionDirectories(Path dataDir, FileLayer files) {
        this.dataDir = dataDir;
        this.files = files;
    }

    public PartitionPaths inPlace(PartitionRef ref) {
        return PartitionPaths.inPlace(dataDir, ref);
    }

    public PartitionPaths fresh(PartitionSpec spec) {
        return PartitionPaths.fresh(dataDir, spec);
    }

    public boolean isFresh(PartitionSpec spec) {
        return files.exists(fresh(spec).directory());
    }

    /** Creates a partition's files in {@code fresh/}, and replaces what an earlier attempt left. The caller syncs {@code fresh/} itself. */
    public void createFresh(PartitionSpec spec, long createdMicros) throws IOException {
        PartitionPaths paths = fresh(spec);
        DurableFiles.deleteTree(files, paths.directory());
        createDirectories(parent(paths.directory()));
        files.createDirectories(paths.directory());
        createFirstSegment(paths.log(0), spec, createdMicros);
        CheckpointFile.create(files, paths.checkpoint(), Checkpoint.beginning(spec.incarnation()));
        files.syncDirectory(paths.directory());
    }

    private void createFirstSegment(Path path, PartitionSpec spec, long createdMicros) throws IOException {
        LogOptions options = spec.options();
        long limit = SegmentFile.limit(options);
        long length = options.preallocateSegments() ? limit : Math.min(FRESH_SEGMENT_BYTES, limit);
        try (StoreFile file = files.open(path, FileLayer.Mode.CREATE_NEW)) {
            file.allocate(0, length);
            if (options.durability() == Durability.PERSISTED) {
                SegmentFile.writeZeros(file, 0, Math.min(length, FRESH_SEGMENT_BYTES));
            }
            file.write(new SegmentHeader(spec.ref(), spec.incarnation(), 0, createdMicros).toBlock(), 0);
            file.syncData();
        }
    }

    /**
     * Creates a directory and its missing ancestors and syncs their names. Names that exist already are synced once per start, because a
     * process that was killed right after creating a directory leaves its name in the page cache only.
     */
    public void createDirectories(Path directory) throws IOException {
        Deque<Path> unsynced = new ArrayDeque<>();
        for (Path at = directory; !at.equals(dataDir) && !(synced.contains(at) && files.exists(at)); at = parent(at)) {
            unsynced.push(at);
        }
        if (unsynced.isEmpty()) {
            return;
        }
        files.createDirectories(directory);
        for (Path created : unsynced) {
            files.syncDirectory(parent(created));
            synced.add(created);
        }
    }

    public void deleteFresh(PartitionRef ref, long incarnation) throws IOException {
        DurableFiles.deleteTree(
                files, dataDir.resolve("fresh").resolve(PartitionPaths.incarnationName(ref, incarnation)));
    }

    /** Moves a partition from {@code fresh/} to its place, which must be free. */
    public void putInPlace(PartitionSpec spec) throws IOException {
        Path from = fresh(spec).directory();
        Path to = inPlace(spec.ref()).directory();
        createDirectories(parent(to));
        files.rename(from, to);
        syncPlace(spec);
    }

    /** Completes a {@link #putInPlace} that failed after it had moved the partition. */
    public void syncPlace(PartitionSpec spec) throws IOException {
        files.syncDirectory(parent(inPlace(spec.ref()).directory()));
        files.syncDirectory(parent(fresh(spec).directory()));
    }

    /**
     * Deletes a directory. It is renamed first, so that a crash never leaves a part of it in its place. If the disk is too full to create the
     * trash, the files are deleted in place; the catalog knows the partition as deleted, so the next start deletes what a crash left.
     */
    public void moveToTrash(Path directory) throws IOException {
        if (!hasTrash()) {
            DurableFiles.deleteTree(files, directory);
            files.syncDirectory(parent(directory));
            return;
        }
        Path target = free(PartitionPaths.trash(dataDir), String.valueOf(directory.getFileName()));
        files.rename(directory, target);
        files.syncDirectory(parent(directory));
        DurableFiles.deleteTree(files, target);
    }

    /** Deletes a directory and its ancestors below {@code streams/} as long as they are empty. */
    public void removeEmpty(Path directory) throws IOException {
        Path top = dataDir.resolve("streams");
        for (Path at = directory; !at.equals(top); at = parent(at)) {
            if (files.exists(at)) {
                if (!files.list(at).isEmpty()) {
                    return;
                }
                files.delete(at);
                synced.remove(at);
            }
        }
    }

    public void moveToQuarantine(Path directory, String name) throws IOException {
        Path quarantine = PartitionPaths.quarantine(dataDir);
        createDirectories(quarantine);
        files.rename(directory, free(quarantine, name));
        files.syncDirectory(quarantine);
        files.syncDirectory(parent(directory));
    }

    private Path free(Path directory, String name) {
        Path target = directory.resolve(name);
        while (files.exists(target)) {
            target = directory.resolve(name + "." + lastSuffix.incrementAndGet());
        }
        return target;
    }

    /** Deletes what an earlier run left in the trash, and creates the trash: later the disk may be too full for a directory. */
    public void emptyTrash() throws IOException {
        if (hasTrash()) {
            for (Path one : files.list(PartitionPaths.trash(dataDir))) {
                DurableFiles.deleteTree(files, one);
            }
        }
    }

    private boolean hasTrash() throws IOException {
        try {
            createDirectories(PartitionPaths.trash(dataDir));
            return true;
        } catch (NoDescriptorException e) {
            throw e;
        } catch (NoSpaceException e) {
            return false;
        }
    }

    /** The incarnations that the segment headers in a directory name; empty when no header can be read. */
    public Set<Long> incarnationsIn(PartitionPaths paths) throws IOException {
        Set<Long> incarnations = new HashSet<>();
        forEachSegment(paths, 0, block -> {
            SegmentHeader header = SegmentHeader.read(block);
            if (header != null) {
                incarnations.add(header.incarnation());
            }
        });
        return incarnations;
    }

    /** Whether any segment in the directory contains more than its header and zeros. */
    public boolean holdsFrames(PartitionPaths paths) throws IOException {
        boolean[] found = new boolean[1];
        forEachSegment(paths, SegmentHeader.FIRST_FRAME_POSITION, block -> found[0] |= !FrameScanner.isZero(block));
        return found[0];
    }

    /** Reads one block of every segment file. */
    private void forEachSegment(PartitionPaths paths, long position, Consumer<MemorySegment> reader)
            throws IOException {
        if (!files.isDirectory(paths.directory())) {
            return;
        }
        MemorySegment block = MemorySegment.ofArray(new byte[SegmentHeader.BYTES]);
        for (Path path : files.list(paths.directory())) {
            if (PartitionPaths.logBase(path).isPresent()) {
                try (StoreFile file = files.open(path, FileLayer.Mode.READ)) {
                    reader.accept(block.asSlice(0, file.read(block, position)));
                }
            }
        }
    }

    private static Path parent(Path path) {
        return Objects.requireNonNull(path.getParent(), "a path inside the data directory");
    }
}
