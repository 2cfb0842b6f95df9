// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.log.recovery;

import io.keptlog.domain.PartitionSpec;
import io.keptlog.storage.file.FileLayer;
import io.keptlog.storage.file.FileLayer.NoDescriptorException;
import io.keptlog.storage.frame.FrameChain;
import io.keptlog.storage.frame.FrameHeader;
import io.keptlog.storage.log.format.FileFrameBytes;
import io.keptlog.storage.log.format.FrameScanner;
import io.keptlog.storage.log.format.FrameVisitor;
import io.keptlog.storage.log.format.PartitionPaths;
import io.keptlog.storage.log.format.ProducerSnapshotFile;
import io.keptlog.storage.log.format.ProducerSnapshotFile.Point;
import io.keptlog.storage.log.format.ScanEnd;
import io.keptlog.storage.log.format.SegmentHeader;
import io.keptlog.storage.producer.ProducerStates;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Restores the state with which a log detects duplicate sends, from the snapshot and the frames after it, or from all
 * frames. The snapshot is used only if the frames after it form a chain up to the end of the log. So recovery ignores a
 * snapshot that is ahead of the log after a power failure, or that describes frames which were cut. Reads headers only
 * and changes nothing. Used once, by one thread.
 */
final class ProducerRecovery {
    private static final Logger LOG = LoggerFactory.getLogger(ProducerRecovery.class);

    private final FileLayer files;
    private final PartitionPaths paths;
    private final PartitionSpec spec;
    private final List<RecoveredSegment> segments;
    private long bytesRead;

    /** @param segments the whole log, oldest first */
    ProducerRecovery(FileLayer files, PartitionPaths paths, PartitionSpec spec, List<RecoveredSegment> segments) {
        this.files = files;
        this.paths = paths;
        this.spec = spec;
        this.segments = segments;
    }

    long bytesRead() {
        return bytesRead;
    }

    /**
     * Restores the state from the snapshot if it matches the log, and otherwise from the frames.
     *
     * @param noneBefore a point before which no frame affects the state, so that reading can begin there; null if none
     *     is known
     */
    RecoveredProducers run(@Nullable Point noneBefore) throws IOException {
        ProducerSnapshotFile.Content snapshot = null;
        try {
            snapshot = ProducerSnapshotFile.read(files, paths.producers(), spec.incarnation());
        } catch (NoDescriptorException e) {
            throw e;
        } catch (IOException e) {
            LOG.warn("Cannot read the snapshot of producers of partition {}; reading frames", spec.ref(), e);
        }
        if (snapshot != null) {
            var replay = new Replay(snapshot.states());
            if (replay.from(snapshot.point())) {
                long end = snapshot.point().chain().endOffset();
                return new RecoveredProducers(replay.states, true, false, end);
            }
            LOG.info("The snapshot of producers of partition {} does not match the log; reading frames", spec.ref());
        }
        var replay = new Replay(new ProducerStates());
        if (noneBefore != null && replay.from(noneBefore)) {
            return new RecoveredProducers(replay.states, replay.seen, false, -1);
        }
        replay = new Replay(new ProducerStates());
        replay.everything();
        // Retention writes a snapshot before it deletes frames that affect the state. If that snapshot is unusable, the
        // state of the deleted frames is lost.
        boolean forgotten = segments.getFirst().baseOffset() > 0 && files.exists(paths.producers());
        return new RecoveredProducers(replay.states, replay.seen, forgotten, -1);
    }

    private ScanEnd walk(RecoveredSegment segment, long position, @Nullable FrameChain chain, FrameVisitor visitor)
            throws IOException {
        try (FileFrameBytes bytes = FileFrameBytes.open(files, segment.file())) {
            var scanner = new FrameScanner(bytes, spec.incarnation());
            FrameChain from = chain == null ? scanner.startOf(segment.baseOffset()) : chain;
            ScanEnd end = scanner.walk(position, segment.endPosition(), from, visitor);
            bytesRead += bytes.bytesRead();
            if (end.error() != null) {
                throw end.error();
            }
            return end;
        }
    }

    /** Applies the frames of the log to a state. */
    private final class Replay {
        private final ProducerStates states;
        private boolean seen;

        Replay(ProducerStates states) {
            this.states = states;
        }

        private void apply(FrameHeader header, int headerCrc, long at, MemorySegment bytes) {
            states.applied(header);
            seen |= header.isRepeatable();
        }

        /**
         * Applies the frames after this point.
         *
         * @return whether they form an unbroken chain up to the end of the log. If not, the state is useless
         */
        boolean from(Point point) throws IOException {
            List<Long> bases =
                    segments.stream().map(RecoveredSegment::baseOffset).toList();
            int first = bases.indexOf(point.segmentBase());
            if (first >= 0) {
                return chained(first, point.position(), point.chain(), this::apply);
            }
            // Retention may have deleted the segment that the point names. If the point was at that segment's end, go
            // on with the next one.
            first = bases.indexOf(point.chain().endOffset());
            return first >= 0
                    ? chained(first, SegmentHeader.FIRST_FRAME_POSITION, point.chain(), this::apply)
                    : fromFrameBefore(point.chain());
        }

        /**
         * Handles a point at the start of a segment that an earlier recovery removed because it was empty. The log then
         * went on in the previous segment, so this looks there for the frame that ends at the point, and applies the
         * frames after it.
         */
        private boolean fromFrameBefore(FrameChain point) throws IOException {
            int first = (int) segments.stream()
                    .takeWhile(segment -> segment.endOffset() < point.endOffset())
                    .count();
            boolean[] found = new boolean[1];
            FrameVisitor afterPoint = (header, crc, at, bytes) -> {
                if (found[0]) {
                    apply(header, crc, at, bytes);
                } else {
                    found[0] = header.endOffset() == point.endOffset() && crc == point.lastHeaderCrc();
                }
            };
            return chained(first, SegmentHeader.FIRST_FRAME_POSITION, null, afterPoint) && found[0];
        }

        private boolean chained(int first, long firstPosition, @Nullable FrameChain start, FrameVisitor visitor)
                throws IOException {
            FrameChain chain = start;
            long position = firstPosition;
            for (RecoveredSegment segment : segments.subList(first, segments.size())) {
                ScanEnd end = walk(segment, position, chain, visitor);
                if (end.position() != segment.endPosition()) {
                    return false;
                }
                chain = end.end();
                position = SegmentHeader.FIRST_FRAME_POSITION;
            }
            FrameChain logEnd = segments.getLast().summary().end();
            return chain != null
                    && chain.endOffset() == logEnd.endOffset()
                    && chain.lastHeaderCrc() == logEnd.lastHeaderCrc();
        }

        /**
         * Applies all frames of the log. If a segment has a damaged frame, this skips the rest of that segment, and
         * goes on with the next one.
         */
        void everything() throws IOException {
            FrameChain chain = null;
            for (RecoveredSegment segment : segments) {
                ScanEnd end = walk(segment, SegmentHeader.FIRST_FRAME_POSITION, chain, this::apply);
                if (end.position() != segment.endPosition()) {
                    LOG.warn(
                            "Cannot read producers between bytes {} and {} of segment {} of partition {}: {}",
                            end.position(),
                            segment.endPosition(),
                            segment.baseOffset(),
                            spec.ref(),
                            end.stop());
                }
                chain = segment.summary().end();
            }
        }
    }
}
