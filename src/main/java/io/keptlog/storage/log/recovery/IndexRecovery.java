// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.log.recovery;

import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.storage.file.FileLayer;
import io.keptlog.storage.file.FileLayer.NoDescriptorException;
import io.keptlog.storage.frame.FrameChain;
import io.keptlog.storage.log.format.EpochHistory;
import io.keptlog.storage.log.format.FileFrameBytes;
import io.keptlog.storage.log.format.FrameScanner;
import io.keptlog.storage.log.format.IndexFile;
import io.keptlog.storage.log.format.OffsetIndex;
import io.keptlog.storage.log.format.PartitionPaths;
import io.keptlog.storage.log.format.ScanEnd;
import io.keptlog.storage.log.format.SegmentHeader;
import io.keptlog.storage.log.format.SegmentSummary;
import java.io.IOException;
import java.nio.file.Path;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Finds the indexes of a partition's segments: from their files if these are valid, otherwise from the frames. Most of this happens when a
 * reader needs an index for the first time, long after the start. Thread-safe.
 */
final class IndexRecovery {
    private static final Logger LOG = LoggerFactory.getLogger(IndexRecovery.class);

    private final FileLayer files;
    private final PartitionPaths paths;
    private final PartitionSpec spec;
    private final Consumer<SegmentSummary> onRebuilt;

    IndexRecovery(FileLayer files, PartitionPaths paths, PartitionSpec spec, Consumer<SegmentSummary> onRebuilt) {
        this.files = files;
        this.paths = paths;
        this.spec = spec;
        this.onRebuilt = onRebuilt;
    }

    /** Returns the summary from the index file, or null when there is no valid one. */
    @Nullable
    SegmentSummary summaryOnDisk(long baseOffset) {
        try {
            return IndexFile.summary(files, paths.index(baseOffset), spec.incarnation(), baseOffset);
        } catch (IOException e) {
            LOG.warn("Cannot read the index of segment {} of partition {}", baseOffset, spec.ref(), e);
            return null;
        }
    }

    /**
     * The result of reading a whole segment.
     *
     * @param summary describes the segment as far as it was readable
     * @param end where and why the reading stopped
     */
    record Rebuilt(SegmentSummary summary, OffsetIndex index, ScanEnd end, long bytesRead) {}

    /** Reads and verifies a whole segment. */
    Rebuilt rebuild(long baseOffset, @Nullable FrameChain before) throws IOException {
        try (FileFrameBytes bytes = FileFrameBytes.open(files, paths.log(baseOffset))) {
            var scanner = new FrameScanner(bytes, spec.incarnation());
            var tally = new SegmentTally(new OffsetIndex(baseOffset), EpochHistory.EMPTY, 0);
            FrameChain start = before == null ? scanner.startOf(baseOffset) : before;
            ScanEnd end = scanner.scan(SegmentHeader.FIRST_FRAME_POSITION, start, tally);
            var summary = new SegmentSummary(
                    baseOffset, end.position(), tally.firstAppendTimeMicros, end.end(), tally.savedBytes);
            return new Rebuilt(summary, tally.index, end, bytes.bytesRead());
        }
    }

    /**
     * Returns the index of a full segment whose index file has a valid summary. Its entries are read when they are
     * first needed.
     */
    OffsetIndex onDisk(SegmentSummary summary) {
        return new OffsetIndex(summary.baseOffset(), summary.endPosition(), () -> load(summary));
    }

    /**
     * Returns an index that the caller fills from {@code position} on. The entries for earlier frames are built from
     * the segment file when they are first needed.
     */
    OffsetIndex from(long baseOffset, long position) {
        return new OffsetIndex(baseOffset, position, () -> walk(baseOffset, position, EpochHistory.EMPTY).index);
    }

    private OffsetIndex load(SegmentSummary summary) throws IOException {
        Path path = paths.index(summary.baseOffset());
        try {
            OffsetIndex loaded = IndexFile.load(files, path, spec.incarnation(), summary);
            if (loaded != null) {
                return loaded;
            }
        } catch (NoDescriptorException e) {
            throw e;
        } catch (IOException e) {
            LOG.warn("Cannot read the index {}", path, e);
        }
        OffsetIndex index = walk(summary.baseOffset(), summary.endPosition(), EpochHistory.EMPTY).index;
        try {
            onRebuilt.accept(summary);
            IndexFile.write(files, path, spec.incarnation(), summary, index);
        } catch (IOException | KeptlogException e) {
            // The index in memory is enough, and the next start rebuilds the file.
            LOG.warn("Cannot write the index {}", path, e);
        }
        return index;
    }

    /** Returns {@code before}, extended by the epochs of a segment's frames up to {@code endPosition}. */
    EpochHistory epochs(long baseOffset, long endPosition, EpochHistory before) throws IOException {
        return walk(baseOffset, endPosition, before).epochs;
    }

    private SegmentTally walk(long baseOffset, long endPosition, EpochHistory before) throws IOException {
        try (FileFrameBytes bytes = FileFrameBytes.open(files, paths.log(baseOffset))) {
            var scanner = new FrameScanner(bytes, spec.incarnation());
            var tally = new SegmentTally(new OffsetIndex(baseOffset), before, 0);
            ScanEnd end =
                    scanner.walk(SegmentHeader.FIRST_FRAME_POSITION, endPosition, scanner.startOf(baseOffset), tally);
            if (end.error() != null) {
                throw end.error();
            }
            return tally;
        }
    }
}
