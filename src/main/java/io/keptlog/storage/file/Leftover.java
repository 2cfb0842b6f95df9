// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.file;

import io.keptlog.storage.file.FileLayer.StoreFile;
import java.io.IOException;
import java.lang.foreign.MemorySegment;

/**
 * The bytes that a failed append may have left in a file, where there were zeros. A file system that copies on write, such as btrfs, needs room to
 * clear them, so they can stay until the disk has room again. Nothing may be appended before that, or it could end in old bytes.
 */
public record Leftover(StoreFile file, long from, long to) {
    private static final MemorySegment ZEROS =
            MemorySegment.ofArray(new byte[64 << 10]).asReadOnly();

    /** Sets the bytes to zero, from the first to the last. It needs no room for the parts that the append did not reach. */
    public void clear() throws IOException {
        MemorySegment buffer = MemorySegment.ofArray(new byte[(int) Math.min(ZEROS.byteSize(), to - from)]);
        for (long at = from; at < to; at += buffer.byteSize()) {
            int length = file.read(buffer.asSlice(0, Math.min(buffer.byteSize(), to - at)), at);
            MemorySegment zeros = ZEROS.asSlice(0, length);
            if (buffer.asSlice(0, length).mismatch(zeros) >= 0) {
                file.write(zeros, at);
            }
        }
    }
}
