// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive.restore;

import com.google.common.collect.Range;
import com.google.common.collect.RangeSet;
import com.google.common.collect.TreeRangeSet;
import io.keptlog.archive.format.ArchivedLog;
import io.keptlog.archive.format.ArchivedLog.Extent;
import io.keptlog.archive.format.Piece;
import io.keptlog.storage.file.FileLayer;
import io.keptlog.storage.file.FileLayer.StoreFile;
import io.keptlog.storage.frame.BlockTable;
import io.keptlog.storage.frame.FrameChain;
import io.keptlog.storage.frame.FrameHeader;
import io.keptlog.storage.log.format.EpochHistory;
import io.keptlog.storage.log.format.FileFrameBytes;
import io.keptlog.storage.log.format.FrameScanner;
import io.keptlog.storage.log.format.FrameVisitor;
import io.keptlog.storage.log.format.IndexFile;
import io.keptlog.storage.log.format.OffsetIndex;
import io.keptlog.storage.log.format.PartitionPaths;
import io.keptlog.storage.log.format.ScanEnd;
import io.keptlog.storage.log.format.SegmentHeader;
import io.keptlog.storage.log.format.SegmentSummary;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.file.Path;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * One segment file, put together from pieces that arrive in any order. When the last has arrived, the file is read back while it is still in the
 * page cache: its frames are verified and indexed, and it is synced. Thread-safe.
 */
final class SegmentAssembly {
    private final FileLayer files;
    private final PartitionPaths paths;
    private final ArchivedLog log;
    private final ArchivedLog.Segment segment;
    private final boolean sealed;
    private final RangeSet<Long> missing = TreeRangeSet.create();
    private volatile @Nullable Verified verified;

    /**
     * @param before the point that its first frame follows
     * @param producers whether a frame has a producer or an idempotency key
     * @param savedBytes by compression
     */
    record Verified(FrameChain before, FrameChain end, EpochHistory epochs, boolean producers, long savedBytes) {}

    SegmentAssembly(
            FileLayer files, PartitionPaths paths, ArchivedLog log, ArchivedLog.Segment segment, boolean sealed) {
        this.files = files;
        this.paths = paths;
        this.log = log;
        this.segment = segment;
        this.sealed = sealed;
    }

    Path path() {
        return paths.log(segment.baseOffset());
    }

    /**
     * Creates the file, or finds out how many frames an interrupted restore has left in it.
     *
     * @return the bytes that need not be fetched
     */
    long prepare() throws IOException {
        boolean exists = files.exists(path());
        try (StoreFile file = files.open(path(), exists ? FileLayer.Mode.READ_WRITE : FileLayer.Mode.CREATE_NEW)) {
            file.write(
                    new SegmentHeader(log.ref(), log.incarnation(), segment.baseOffset(), segment.createdMicros())
                            .toBlock(),
                    0);
            file.allocate(0, segment.endPosition());
        }
        long present = exists ? verify() : SegmentHeader.FIRST_FRAME_POSITION;
        synchronized (this) {
            missing.add(Range.closedOpen(Math.min(present, segment.endPosition()), segment.endPosition()));
        }
        return present - SegmentHeader.FIRST_FRAME_POSITION;
    }

    synchronized boolean lacks(Extent extent) {
        return missing.intersects(extent.range());
    }

    /** @return the bytes of the piece that were still missing */
    long put(Piece piece) throws IOException {
        long written = 0;
        boolean complete;
        synchronized (this) {
            List<Range<Long>> wanted =
                    List.copyOf(missing.subRangeSet(Range.closedOpen(piece.position(), piece.endPosition()))
                            .asRanges());
            for (Range<Long> range : wanted) {
                long length = range.upperEndpoint() - range.lowerEndpoint();
                try (StoreFile file = files.open(path(), FileLayer.Mode.READ_WRITE)) {
                    file.write(piece.view(range.lowerEndpoint(), length), range.lowerEndpoint());
                }
                missing.remove(range);
                written += length;
            }
            complete = written > 0 && missing.isEmpty();
        }
        if (complete) {
            long unused = verify();
        }
        return written;
    }

    /** @return the position up to which the frames are intact */
    private long verify() throws IOException {
        var tally = new Tally(segment.baseOffset());
        FrameChain before;
        ScanEnd end;
        try (FileFrameBytes bytes = FileFrameBytes.open(files, path())) {
            var scanner = new FrameScanner(bytes, log.incarnation());
            before = scanner.startOf(segment.baseOffset());
            end = scanner.scan(SegmentHeader.FIRST_FRAME_POSITION, before, tally);
        }
        if (end.error() != null) {
            throw end.error();
        }
        if (end.position() == segment.endPosition()) {
            try (StoreFile file = files.open(path(), FileLayer.Mode.READ_WRITE)) {
                file.syncData();
            }
            if (sealed) {
                var summary = new SegmentSummary(
                        segment.baseOffset(), end.position(), tally.firstTimeMicros, end.end(), tally.savedBytes);
                IndexFile.write(files, paths.index(segment.baseOffset()), log.incarnation(), summary, tally.index);
            }
            verified = new Verified(before, end.end(), tally.epochs, tally.producers, tally.savedBytes);
        }
        return end.position();
    }

    /** Null while frames are missing or damaged. */
    @Nullable
    Verified verified() {
        return verified;
    }

    private static final class Tally implements FrameVisitor {
        private final OffsetIndex index;
        private EpochHistory epochs = EpochHistory.EMPTY;
        private long firstTimeMicros;
        private boolean producers;
        private long savedBytes;

        Tally(long baseOffset) {
            index = new OffsetIndex(baseOffset);
        }

        @Override
        public void frame(FrameHeader header, int headerCrc, long position, MemorySegment bytes) {
            index.note(header.baseOffset(), position, header.appendTimeMicros());
            epochs = epochs.with(header.epoch(), header.baseOffset());
            firstTimeMicros = firstTimeMicros == 0 ? header.appendTimeMicros() : firstTimeMicros;
            producers |= header.isRepeatable();
            savedBytes += BlockTable.savedBytes(header, bytes);
        }
    }
}
