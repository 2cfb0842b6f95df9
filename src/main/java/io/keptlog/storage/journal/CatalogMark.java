// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.journal;

import io.keptlog.storage.file.ChecksummedFile;
import io.keptlog.storage.file.DataDirectory;
import io.keptlog.storage.file.DurableFiles;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.file.Path;

/**
 * The file {@code catalog-generation}: the generation that the catalog began at the last start. It lies outside of {@code catalog/}, so it shows
 * when that directory was replaced by a backup. A {@link ChecksummedFile} without a seed:
 *
 * <pre>
 * 0  u32  magic "KLCG"   4  u32  checksum
 * 8  u64  generation
 * </pre>
 */
final class CatalogMark {
    private static final int MAGIC = 0x4743_4C4B;
    private static final int BYTES = 16;

    private CatalogMark() {}

    private static Path file(DataDirectory data) {
        return data.resolve("catalog-generation");
    }

    /** Returns −1 if the file is missing or damaged. */
    static long read(DataDirectory data) throws IOException {
        MemorySegment bytes =
                data.files().exists(file(data)) ? ChecksummedFile.read(data.files(), file(data), BYTES, BYTES) : null;
        return bytes != null && ChecksummedFile.isValid(bytes, MAGIC)
                ? ChecksummedFile.content(bytes).getLong()
                : -1;
    }

    /** Call this after the generation is on stable storage. */
    static void write(DataDirectory data, long generation) throws IOException {
        MemorySegment bytes = ChecksummedFile.allocate(BYTES);
        ChecksummedFile.content(bytes).putLong(generation);
        DurableFiles.replace(data.files(), file(data), ChecksummedFile.seal(bytes, MAGIC));
    }
}
