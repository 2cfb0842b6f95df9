// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive.restore;

import com.google.common.collect.Range;
import com.google.common.collect.RangeSet;
import com.google.common.collect.TreeRangeSet;
import io.keptlog.archive.format.ArchivedLog.Extent;
import io.keptlog.archive.format.Piece;
import io.keptlog.storage.file.FileLayer;
import io.keptlog.storage.file.FileLayer.StoreFile;
import io.keptlog.storage.log.format.SegmentHeader;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;

/**
 * Writes one segment file from pieces that arrive in any order, and tracks the byte ranges that are still missing. {@link LogVerifier} verifies them.
 * Thread-safe.
 */
final class SegmentRestorer {
    private final FileLayer files;
    private final Path path;
    private final RangeSet<Long> missing = TreeRangeSet.create();
    private long endPosition;

    /** Tracks an existing file that is complete up to this position, and has nothing after it. */
    SegmentRestorer(FileLayer files, Path path, long endPosition) {
        this.files = files;
        this.path = path;
        this.endPosition = endPosition;
    }

    /** Creates the file, or cuts it after the frames that are worth keeping. */
    static SegmentRestorer prepare(FileLayer files, Path path, SegmentHeader header, long keptEnd) throws IOException {
        try (StoreFile file =
                files.open(path, files.exists(path) ? FileLayer.Mode.READ_WRITE : FileLayer.Mode.CREATE_NEW)) {
            file.write(header.toBlock(), 0);
            if (file.size() > keptEnd) {
                file.truncate(keptEnd);
            }
        }
        return new SegmentRestorer(files, path, keptEnd);
    }

    /** Makes room for the frames up to this position. */
    synchronized void grow(long newEnd) throws IOException {
        if (newEnd > endPosition) {
            try (StoreFile file = files.open(path, FileLayer.Mode.READ_WRITE)) {
                file.allocate(endPosition, newEnd - endPosition);
            }
            missing.add(Range.closedOpen(endPosition, newEnd));
            endPosition = newEnd;
        }
    }

    synchronized long endPosition() {
        return endPosition;
    }

    /** Everything before this position has arrived. */
    synchronized long presentEnd() {
        return missing.isEmpty() ? endPosition : missing.span().lowerEndpoint();
    }

    synchronized long missingBytes() {
        return missing.asRanges().stream()
                .mapToLong(range -> range.upperEndpoint() - range.lowerEndpoint())
                .sum();
    }

    synchronized boolean isComplete() {
        return missing.isEmpty();
    }

    synchronized boolean lacks(Extent extent) {
        return missing.intersects(extent.range());
    }

    /** Writes the missing parts of a piece, and returns their size in bytes. */
    synchronized long put(Piece piece) throws IOException {
        long written = 0;
        for (Range<Long> range :
                List.copyOf(missing.subRangeSet(Range.closedOpen(piece.position(), piece.endPosition()))
                        .asRanges())) {
            long length = range.upperEndpoint() - range.lowerEndpoint();
            try (StoreFile file = files.open(path, FileLayer.Mode.READ_WRITE)) {
                file.write(piece.view(range.lowerEndpoint(), length), range.lowerEndpoint());
            }
            missing.remove(range);
            written += length;
        }
        return written;
    }

    /**
     * Syncs the file. If that fails, it deletes the file so that it is fetched again, because the page cache may then
     * have frames that never reach the disk.
     */
    void sync() throws IOException {
        StoreFile file = files.open(path, FileLayer.Mode.READ_WRITE);
        try (file) {
            file.syncData();
        } catch (IOException e) {
            try {
                files.delete(path);
            } catch (IOException alsoFailed) {
                e.addSuppressed(alsoFailed);
            }
            throw e;
        }
    }
}
