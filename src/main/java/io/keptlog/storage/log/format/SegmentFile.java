// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.log.format;

import io.keptlog.domain.PartitionSpec.LogOptions;
import io.keptlog.storage.file.FileLayer.StoreFile;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;

/** The size of a segment file, and the zeros behind its last frame. {@link SegmentHeader} has its layout. */
public final class SegmentFile {
    /** Zeros to write from; the largest piece written at once into a file that takes frames. */
    private static final MemorySegment ZEROS =
            Arena.global().allocate(1 << 20, 4096).asReadOnly();

    private SegmentFile() {}

    /** The position at which a segment is full. A frame that would end beyond it goes to the next segment, unless it is the first. */
    public static long limit(LogOptions options) {
        return SegmentHeader.FIRST_FRAME_POSITION + options.segmentSizeBytes();
    }

    public static void writeZeros(StoreFile file, long from, long to) throws IOException {
        for (long at = from; at < to; at += ZEROS.byteSize()) {
            file.write(ZEROS.asSlice(0, Math.min(ZEROS.byteSize(), to - at)), at);
        }
    }
}
