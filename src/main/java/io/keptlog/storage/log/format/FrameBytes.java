// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.log.format;

import io.keptlog.storage.file.FileLayer.StoreFile;
import java.io.IOException;
import java.lang.foreign.MemorySegment;

/** The bytes of a segment file. Not thread-safe. */
public interface FrameBytes {
    long sizeBytes();

    /**
     * @return the range, shorter when the file ends before it; valid until the next call
     * @throws IOException the range could not be read
     */
    MemorySegment view(long position, long lengthBytes) throws IOException;

    /** As {@link StoreFile#dataFrom}: everything before the returned position reads as zeros. */
    long dataFrom(long position) throws IOException;
}
