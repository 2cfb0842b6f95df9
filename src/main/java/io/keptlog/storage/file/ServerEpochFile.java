// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.file;

import io.keptlog.storage.file.FileLayer.StoreFile;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.file.Path;
import java.util.Objects;
import java.util.OptionalLong;

/**
 * The {@code epoch} file: two slots, at 0 and at 4096. The higher valid epoch counts; the next one goes into the other slot, so a torn
 * write cannot damage both. Each slot is a {@link ChecksummedFile} block without a seed:
 *
 * <pre>
 * 0  u32  magic "KLPE"   4  u32  checksum
 * 8  u64  epoch
 * </pre>
 */
record ServerEpochFile(FileLayer files, Path file) {
    private static final int MAGIC = 0x4550_4C4B; // "KLPE"
    private static final int SLOT_BYTES = 4096;
    private static final int USED_BYTES = 16;

    /** The newest epoch, or nothing when the file is absent or no slot is valid. */
    OptionalLong read() throws IOException {
        if (!files.exists(file)) {
            return OptionalLong.empty();
        }
        try (StoreFile in = files.open(file, FileLayer.Mode.READ)) {
            long newest = Math.max(slot(in, 0), slot(in, 1));
            return newest > 0 ? OptionalLong.of(newest) : OptionalLong.empty();
        }
    }

    /** Durable when it returns. */
    void write(long epoch) throws IOException {
        boolean isNew = !files.exists(file);
        try (StoreFile out = files.open(file, isNew ? FileLayer.Mode.CREATE_NEW : FileLayer.Mode.READ_WRITE)) {
            if (isNew || out.size() < 2 * SLOT_BYTES) {
                out.allocate(0, 2 * SLOT_BYTES);
            }
            int older = slot(out, 0) <= slot(out, 1) ? 0 : 1;
            MemorySegment slot = ChecksummedFile.allocate(USED_BYTES);
            ChecksummedFile.content(slot).putLong(epoch);
            out.write(ChecksummedFile.seal(slot, MAGIC), (long) older * SLOT_BYTES);
            out.syncData();
        }
        // Also for an existing file: a crash right after creating it may have left its name unsynced.
        files.syncDirectory(Objects.requireNonNull(file.toAbsolutePath().getParent()));
    }

    /** The slot's epoch, 0 when the slot is not valid. */
    private static long slot(StoreFile in, int slot) throws IOException {
        MemorySegment bytes = ChecksummedFile.allocate(USED_BYTES);
        boolean valid = in.read(bytes, (long) slot * SLOT_BYTES) == USED_BYTES && ChecksummedFile.isValid(bytes, MAGIC);
        return valid ? Math.max(0, ChecksummedFile.content(bytes).getLong()) : 0;
    }
}
