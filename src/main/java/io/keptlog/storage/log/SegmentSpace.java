// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.log;

import io.keptlog.storage.file.FileLayer;
import io.keptlog.storage.file.FileLayer.StoreFile;
import io.keptlog.storage.log.format.SegmentFile;
import java.io.IOException;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/**
 * The space of one segment file that frames may be written to, extended through a descriptor of its own.
 * <p>Any thread may call {@link #readyEnd}; only the background task calls the rest. Frames are written below the ready end and zeros at
 * or above it, so that zeros never overwrite a frame.
 * <p>A crash leaves allocated zeros behind the last frame. An exception leaves the ready end where it was. Positions in bytes.
 */
final class SegmentSpace {
    private final FileLayer files;
    private volatile Path path;
    private volatile long readyEnd;
    private long allocatedEnd;
    private @Nullable StoreFile file;
    private boolean closed;

    SegmentSpace(FileLayer files, Path path, long readyEnd) {
        this.files = files;
        this.path = path;
        this.readyEnd = readyEnd;
        this.allocatedEnd = readyEnd;
    }

    long readyEnd() {
        return readyEnd;
    }

    long allocatedEnd() {
        return allocatedEnd;
    }

    void renamed(Path newPath) {
        path = newPath;
    }

    void allocateTo(long end) throws IOException {
        if (end > allocatedEnd) {
            open().allocate(allocatedEnd, end - allocatedEnd);
            allocatedEnd = end;
        }
    }

    /** Gives space back. Only for the owner of a file that has no frames yet, and that the background task has no more work for. */
    void shrinkTo(long end) throws IOException {
        if (end < allocatedEnd) {
            open().truncate(end);
            allocatedEnd = end;
            readyEnd = Math.min(readyEnd, end);
        }
    }

    /** Makes all allocated space ready without writing zeros, which is enough when no writer waits for an fsync. */
    void useAllocated() {
        readyEnd = Math.max(readyEnd, allocatedEnd);
    }

    /**
     * Fills allocated space with zeros and syncs them, so that later fsyncs of frames there have no metadata to commit.
     *
     * @param stepBytes writes at most this much
     */
    void zeroTo(long end, long stepBytes) throws IOException {
        long from = readyEnd;
        long to = Math.min(Math.min(end, allocatedEnd), from + stepBytes);
        if (to <= from) {
            return;
        }
        StoreFile opened = open();
        SegmentFile.writeZeros(opened, from, to);
        opened.syncData();
        readyEnd = to;
    }

    private StoreFile open() throws IOException {
        StoreFile opened = file;
        if (opened == null) {
            if (closed) {
                throw new IOException("segment space is closed");
            }
            opened = files.open(path, FileLayer.Mode.READ_WRITE);
            file = opened;
        }
        return opened;
    }

    void close() throws IOException {
        closed = true;
        release();
    }

    /** Closes the descriptor until the next extension. */
    void release() throws IOException {
        StoreFile opened = file;
        file = null;
        if (opened != null) {
            opened.close();
        }
    }
}
