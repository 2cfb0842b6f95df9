// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.log.format;

import io.keptlog.storage.file.ChecksummedFile;
import io.keptlog.storage.file.FileLayer;
import io.keptlog.storage.file.FileLayer.StoreFile;
import java.io.Closeable;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/**
 * A partition's {@code checkpoint} file: two slots, 4096 bytes apart. Even sequences go to the first slot and odd ones to the second,
 * so a torn write leaves the other slot intact. Not thread-safe.
 */
public final class CheckpointFile implements Closeable {
    private static final int SLOT_BYTES = 4096;
    private static final int FILE_BYTES = 2 * SLOT_BYTES;
    private static final int READ_MAX_BYTES = 1 << 20;

    /**
     * The valid slots of a file.
     *
     * @param newest null when neither slot is valid
     * @param older the other slot, when it is valid too; what the log holds between the two was written last
     * @param damaged the file is missing, or a slot in use is not a checkpoint of this incarnation
     */
    public record Content(
            @Nullable Checkpoint newest, @Nullable Checkpoint older, boolean damaged) {}

    private final StoreFile file;

    private CheckpointFile(StoreFile file) {
        this.file = file;
    }

    /** Creates the file with its first checkpoint and syncs it; the caller syncs the directory. */
    public static void create(FileLayer files, Path path, Checkpoint first) throws IOException {
        try (CheckpointFile made = new CheckpointFile(files.open(path, FileLayer.Mode.CREATE_NEW))) {
            made.file.write(ChecksummedFile.allocate(FILE_BYTES), 0);
            made.write(first);
            made.sync();
        }
    }

    /** Writes one checkpoint and syncs it. Creates a missing file; the caller syncs the directory. */
    public static void put(FileLayer files, Path path, Checkpoint checkpoint) throws IOException {
        if (!files.exists(path)) {
            create(files, path, checkpoint);
            return;
        }
        try (CheckpointFile file = open(files, path)) {
            file.write(checkpoint);
            file.sync();
        }
    }

    public static CheckpointFile open(FileLayer files, Path path) throws IOException {
        return new CheckpointFile(files.open(path, FileLayer.Mode.READ_WRITE));
    }

    /** Overwrites the older slot. When it throws, that slot is undefined and the other one still valid. */
    public void write(Checkpoint checkpoint) throws IOException {
        MemorySegment bytes = ChecksummedFile.allocate(Checkpoint.BYTES);
        checkpoint.write(bytes, 0);
        file.write(bytes, (checkpoint.sequence() & 1) * SLOT_BYTES);
    }

    public void sync() throws IOException {
        file.syncData();
    }

    @Override
    public void close() throws IOException {
        file.close();
    }

    public static Content read(FileLayer files, Path path, long incarnation) throws IOException {
        MemorySegment bytes = ChecksummedFile.read(files, path, 0, READ_MAX_BYTES);
        if (bytes == null) {
            return new Content(null, null, true);
        }
        Checkpoint even = slot(bytes, 0, incarnation);
        Checkpoint odd = slot(bytes, 1, incarnation);
        boolean damaged = (even == null && !isUnused(bytes, 0)) || (odd == null && !isUnused(bytes, 1));
        if (even == null || odd == null) {
            Checkpoint only = even == null ? odd : even;
            return new Content(only, null, damaged || only == null);
        }
        return even.sequence() > odd.sequence() ? new Content(even, odd, damaged) : new Content(odd, even, damaged);
    }

    private static @Nullable Checkpoint slot(MemorySegment bytes, int slot, long incarnation) {
        Checkpoint found = Checkpoint.read(bytes, (long) slot * SLOT_BYTES);
        return found != null && found.incarnation() == incarnation && (found.sequence() & 1) == slot ? found : null;
    }

    private static boolean isUnused(MemorySegment bytes, int slot) {
        long at = (long) slot * SLOT_BYTES;
        return bytes.byteSize() >= at + Checkpoint.BYTES
                && bytes.asSlice(at, Checkpoint.BYTES).mismatch(ChecksummedFile.allocate(Checkpoint.BYTES)) < 0;
    }
}
