// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.log.recovery;

import io.keptlog.domain.PartitionSpec;
import io.keptlog.storage.file.DurableFiles;
import io.keptlog.storage.file.FileLayer;
import io.keptlog.storage.file.FileLayer.NoSpaceException;
import io.keptlog.storage.file.FileLayer.StoreFile;
import io.keptlog.storage.log.format.FileFrameBytes;
import io.keptlog.storage.log.format.PartitionPaths;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.file.Path;
import java.util.Locale;
import java.util.Objects;

/**
 * Keeps what recovery removes from a log, in the data directory's {@code quarantine/}. Nothing there is ever overwritten, and the server
 * deletes nothing from it by itself. Copies and names are on stable storage when a method returns; a crash leaves at most an unused copy.
 */
final class Quarantine {
    /**
     * The limit for all copies of torn tails together. When it is reached, partitions with a torn tail stay read-only
     * until somebody makes space. What is moved to the quarantine instead of copied (unknown directories, segments,
     * repaired partitions) needs no new space and is not counted.
     */
    private static final long QUARANTINE_COPIES_MAX_BYTES = 4L << 30;

    private final FileLayer files;
    private final Path dataDir;
    private final PartitionSpec spec;
    private final long copiesMaxBytes;

    Quarantine(FileLayer files, Path dataDir, PartitionSpec spec) {
        this(files, dataDir, spec, QUARANTINE_COPIES_MAX_BYTES);
    }

    /** @param copiesMaxBytes limit for all copies together */
    Quarantine(FileLayer files, Path dataDir, PartitionSpec spec, long copiesMaxBytes) {
        this.files = files;
        this.dataDir = dataDir;
        this.spec = spec;
        this.copiesMaxBytes = copiesMaxBytes;
    }

    /**
     * Copies a range of a file into the quarantine.
     *
     * @param endOffset the log's end offset, which becomes a part of the copy's name
     * @return the path of the copy, relative to the data directory
     * @throws NoSpaceException the disk is full or the copies have reached their limit; there is no partial copy
     */
    String copy(Path source, long from, long to, long endOffset) throws IOException {
        requireRoom(to - from);
        Path target = freeName(endOffset, "tail");
        try (StoreFile in = files.open(source, FileLayer.Mode.READ)) {
            try (StoreFile out = files.open(target, FileLayer.Mode.CREATE_NEW);
                    Arena arena = Arena.ofConfined()) {
                MemorySegment chunk = arena.allocate(Math.min(to - from, FileFrameBytes.RECOVERY_READ_BYTES));
                for (long at = from; at < to; ) {
                    int read = in.read(chunk.asSlice(0, Math.min(chunk.byteSize(), to - at)), at);
                    if (read <= 0) {
                        break;
                    }
                    out.write(chunk.asSlice(0, read), at - from);
                    at += read;
                }
                out.syncData();
            } catch (IOException e) {
                deletePartial(target, e);
                throw e;
            }
        }
        files.syncDirectory(directory());
        return dataDir.relativize(target).toString().replace('\\', '/');
    }

    /**
     * Throws if a further copy would exceed the limit. Files that were moved here are not counted, because they take no
     * more space than before.
     */
    private void requireRoom(long bytes) throws IOException {
        long taken = 0;
        if (files.isDirectory(directory())) {
            for (Path file : files.list(directory())) {
                if (String.valueOf(file.getFileName()).endsWith(".tail")) {
                    taken += QuarantineDirectory.fileSize(files, file);
                }
            }
        }
        // The first copy may exceed the limit, because a single large tail must not keep its partition read-only
        // forever.
        if (taken > 0 && taken + bytes > copiesMaxBytes) {
            throw new QuarantineFullException("The quarantine holds " + (taken >> 20) + " MiB of copies, and "
                    + (bytes >> 20) + " MiB more would exceed its limit of " + (copiesMaxBytes >> 20)
                    + " MiB. Delete the files that are no longer needed");
        }
    }

    private void deletePartial(Path target, IOException cause) {
        try {
            DurableFiles.deleteTree(files, target);
        } catch (IOException e) {
            cause.addSuppressed(e);
        }
    }

    /** Moves a whole segment file here. */
    void move(Path file, long baseOffset) throws IOException {
        files.rename(file, freeName(baseOffset, "log"));
        files.syncDirectory(directory());
        files.syncDirectory(Objects.requireNonNull(file.getParent()));
    }

    /**
     * Syncs the quarantine's directory, because an earlier recovery may have been killed between moving a file here and
     * syncing that.
     */
    void sync() throws IOException {
        if (files.isDirectory(directory())) {
            files.syncDirectory(directory());
        }
    }

    private Path freeName(long offset, String extension) throws IOException {
        Path directory = directory();
        if (!files.isDirectory(directory)) {
            files.createDirectories(directory);
            files.syncDirectory(dataDir);
        }
        String name = String.format(
                Locale.ROOT, "%s-%020d-", PartitionPaths.incarnationName(spec.ref(), spec.incarnation()), offset);
        long number = 1
                + files.list(directory).stream()
                        .filter(file -> String.valueOf(file.getFileName()).startsWith(name))
                        .count();
        while (files.exists(directory.resolve(name + number + "." + extension))) {
            number++;
        }
        return directory.resolve(name + number + "." + extension);
    }

    private Path directory() {
        return PartitionPaths.quarantine(dataDir);
    }

    /** The copies have reached their limit. As on a full disk, the partition is read-only until there is room. */
    static final class QuarantineFullException extends NoSpaceException {
        QuarantineFullException(String message) {
            super(message);
        }
    }
}
