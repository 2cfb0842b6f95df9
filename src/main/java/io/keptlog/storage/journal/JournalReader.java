// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.journal;

import io.keptlog.storage.file.ChecksummedFile;
import io.keptlog.storage.file.FileLayer.StoreFile;
import io.keptlog.storage.journal.JournalFile.Frame;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/** Reads an open journal file through a small buffer, so that the size of the file does not matter. Not thread-safe. */
final class JournalReader {
    static final int BUFFER_BYTES = 256 << 10;

    final Path path;

    /** The size of the file when it was opened. What a running server appends later is not read. */
    final long size;

    private final StoreFile file;
    private final MemorySegment buffer;
    private long bufferFrom;
    private long bufferTo;

    JournalReader(Path path, StoreFile file) throws IOException {
        this.path = path;
        this.file = file;
        this.size = file.size();
        this.buffer = ChecksummedFile.allocate(Math.min(size, BUFFER_BYTES));
    }

    /** Returns the bytes at this position, or fewer at the end of the file. They are valid until the next call. */
    MemorySegment bytes(long position, long length) throws IOException {
        long wanted = Math.min(length, size - position);
        if (wanted <= 0) {
            return buffer.asSlice(0, 0);
        }
        if (wanted > buffer.byteSize()) {
            MemorySegment large = ChecksummedFile.allocate(wanted);
            return large.asSlice(0, file.read(large, position));
        }
        if (position < bufferFrom || position + wanted > bufferTo) {
            // The buffer stays empty if the read fails.
            bufferFrom = position;
            bufferTo = position;
            bufferTo += file.read(buffer, position);
        }
        return buffer.asSlice(position - bufferFrom, Math.min(wanted, bufferTo - position));
    }

    /** Returns the payload length in the frame header at this position, or −1 if there is no plausible header. */
    int plausibleLength(long position) throws IOException {
        return JournalLayout.plausibleLength(bytes(position, JournalLayout.FRAME_HEADER_BYTES), size - position);
    }

    /**
     * Returns the valid frame at this position, or null.
     *
     * @param id the id in the file's header
     */
    @Nullable
    Frame frame(long id, long position) throws IOException {
        int length = plausibleLength(position);
        return length < 0
                ? null
                : JournalLayout.frame(id, position, bytes(position, JournalLayout.FRAME_HEADER_BYTES + length));
    }
}
