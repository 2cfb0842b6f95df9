// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.log.format;

import io.keptlog.storage.file.ChecksummedFile;
import io.keptlog.storage.file.DurableFiles;
import io.keptlog.storage.file.FileLayer;
import io.keptlog.storage.log.format.EpochHistory.Entry;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import org.jspecify.annotations.Nullable;

/**
 * A partition's {@code epochs} file. It must be on stable storage before a checkpoint passes the beginning of a new epoch; recovery reads
 * newer epochs from the frames. A {@link ChecksummedFile}, seeded with the incarnation and the file's length:
 *
 * <pre>
 *  0  u32  magic "KLEP"   4  u32  checksum
 *  8  u64  incarnation
 * 16       per entry: u64 epoch, u64 base offset
 * </pre>
 */
public final class EpochFile {
    private static final int MAGIC = 0x50_45_4C_4B;
    private static final int HEADER_BYTES = 16;
    private static final int ENTRY_BYTES = 16;

    private EpochFile() {}

    /** The file is on stable storage when this returns. */
    public static void write(FileLayer files, Path path, long incarnation, EpochHistory history) throws IOException {
        MemorySegment bytes = ChecksummedFile.allocate(
                HEADER_BYTES + (long) ENTRY_BYTES * history.entries().size());
        ByteBuffer out = ChecksummedFile.content(bytes).putLong(incarnation);
        for (Entry entry : history.entries()) {
            out.putLong(entry.epoch()).putLong(entry.baseOffset());
        }
        DurableFiles.replace(files, path, ChecksummedFile.seal(bytes, MAGIC, incarnation, bytes.byteSize()));
    }

    /**
     * @return null when the file is missing, damaged or of another incarnation
     */
    public static @Nullable EpochHistory read(FileLayer files, Path path, long incarnation) throws IOException {
        long maxBytes = HEADER_BYTES + (long) ENTRY_BYTES * EpochHistory.EPOCHS_PER_PARTITION_MAX;
        MemorySegment bytes = ChecksummedFile.read(files, path, HEADER_BYTES, maxBytes);
        if (bytes == null
                || (bytes.byteSize() - HEADER_BYTES) % ENTRY_BYTES != 0
                || !ChecksummedFile.isValid(bytes, MAGIC, incarnation, bytes.byteSize())) {
            return null;
        }
        ByteBuffer in = ChecksummedFile.content(bytes);
        if (in.getLong() != incarnation) {
            return null;
        }
        var entries = new ArrayList<Entry>();
        while (in.hasRemaining()) {
            entries.add(new Entry(in.getLong(), in.getLong()));
        }
        return EpochHistory.increases(entries) ? new EpochHistory(entries) : null;
    }
}
