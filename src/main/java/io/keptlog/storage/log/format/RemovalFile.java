// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.log.format;

import io.keptlog.domain.message.Slice.Gap;
import io.keptlog.storage.file.ChecksummedFile;
import io.keptlog.storage.file.DurableFiles;
import io.keptlog.storage.file.FileLayer;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.file.Path;

/**
 * A partition's {@code removal} file: why the messages before the first offset are gone, when the reason is not retention. A
 * {@link ChecksummedFile}, seeded with the incarnation and the reason:
 *
 * <pre>
 *  0  u32  magic "KLRM"   4  u32  checksum
 *  8  u64  reason: 0 retention, 1 deletion on request
 * </pre>
 */
public final class RemovalFile {
    private static final int BYTES = 16;
    private static final int MAGIC = 0x4D_52_4C_4B;
    private static final long RETENTION = 0;
    private static final long DELETION = 1;

    private RemovalFile() {}

    /** On stable storage when this returns. */
    public static void write(FileLayer files, Path path, long incarnation, Gap.Reason reason) throws IOException {
        long number = reason == Gap.Reason.DELETION ? DELETION : RETENTION;
        MemorySegment bytes = ChecksummedFile.allocate(BYTES);
        ChecksummedFile.content(bytes).putLong(number);
        DurableFiles.replace(files, path, ChecksummedFile.seal(bytes, MAGIC, incarnation, number));
    }

    /** Retention when the file is missing or damaged: a wrong reason does no harm. */
    public static Gap.Reason read(FileLayer files, Path path, long incarnation) throws IOException {
        MemorySegment bytes = ChecksummedFile.read(files, path, BYTES, BYTES);
        boolean deletion = bytes != null
                && ChecksummedFile.isValid(bytes, MAGIC, incarnation, DELETION)
                && ChecksummedFile.content(bytes).getLong() == DELETION;
        return deletion ? Gap.Reason.DELETION : Gap.Reason.RETENTION;
    }
}
