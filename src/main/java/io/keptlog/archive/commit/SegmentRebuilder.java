// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive.commit;

import com.google.common.collect.Iterables;
import io.keptlog.archive.format.ArchivedLog;
import io.keptlog.archive.format.ArchivedLog.Extent;
import io.keptlog.archive.format.Piece;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.storage.ArchivedCluster.Frame;
import io.keptlog.storage.frame.FrameChain;
import io.keptlog.storage.log.format.SegmentHeader;
import java.io.IOException;
import java.util.List;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.TreeMap;

/**
 * Rebuilds the bytes of an archived segment from a cluster's ledgers, for the {@link Repacker}. Each header depends on all before it, so the whole segment
 * is read first. Its last checksum then proves that the bytes are those in the archive. For one thread.
 */
final class SegmentRebuilder {
    private final ClusterFrameReader frames;

    /**
     * Positions in the most recently read segment from which its bytes can be rebuilt. There is one for each batch of
     * frames that the owner sent.
     */
    private final NavigableMap<Long, SegmentCursor> points = new TreeMap<>();

    private long copy;
    private long extraBytes;

    SegmentRebuilder(ClusterFrameReader frames) {
        this.frames = frames;
    }

    long extraBytesRead() {
        return extraBytes;
    }

    /** See {@link Source#read}. */
    Piece read(PartitionSpec spec, ArchivedLog log, Extent wanted, Source.Buffer buffer) throws IOException {
        long endOffset = prove(spec, log, wanted.segment());
        SegmentCursor point =
                Objects.requireNonNull(points.floorEntry(wanted.from())).getValue();
        while (point.position() <= wanted.from()) {
            List<Frame> read = frames.read(spec, point.chain().endOffset(), endOffset);
            for (int i = 0; i < read.size(); point = point.after(read.get(i++))) {
                if (point.position() == wanted.from()) {
                    Piece piece = point.piece(log, read.subList(i, read.size()), wanted.to(), buffer);
                    extraBytes += bytesOf(read) - piece.frames().byteSize();
                    return piece;
                }
            }
            extraBytes += bytesOf(read);
        }
        throw new Source.FrameMismatchException(wanted.segment());
    }

    private static long bytesOf(List<Frame> read) {
        return read.stream().mapToLong(frame -> frame.header().frameLength()).sum();
    }

    /**
     * Reads a segment's frames from the cluster, and checks that they give the same length and final checksum as the
     * archived segment.
     *
     * @return the offset at which the segment ends
     */
    private long prove(PartitionSpec spec, ArchivedLog log, long base) throws IOException {
        int index = Iterables.indexOf(log.segments(), one -> one.baseOffset() == base);
        ArchivedLog.Segment segment = log.segments().get(index);
        ArchivedLog.Segment next =
                index + 1 < log.segments().size() ? log.segments().get(index + 1) : null;
        long endOffset = next == null ? log.endOffset() : next.baseOffset();
        if (copy != log.copy()
                || points.isEmpty()
                || points.firstEntry().getValue().segment() != base) {
            Integer previous = segment.previous();
            if (previous == null && base > 0) {
                throw new Source.FrameMismatchException(base);
            }
            copy = log.copy();
            points.clear();
            points.put(
                    SegmentHeader.FIRST_FRAME_POSITION,
                    SegmentCursor.beginning(
                            previous == null
                                    ? FrameChain.beginning(log.incarnation())
                                    : new FrameChain(base, previous, 0, 0)));
        }
        SegmentCursor point = points.lastEntry().getValue();
        while (point.chain().endOffset() < endOffset) {
            List<Frame> read = frames.read(spec, point.chain().endOffset(), endOffset);
            for (Frame frame : read) {
                point = point.after(frame);
            }
            extraBytes += bytesOf(read);
            points.put(point.position(), point);
        }
        Integer lastCrc = next == null ? Integer.valueOf(log.end().lastHeaderCrc()) : next.previous();
        if (point.position() != segment.endPosition()
                || !Objects.equals(lastCrc, point.chain().lastHeaderCrc())) {
            points.clear();
            throw new Source.FrameMismatchException(base);
        }
        return endOffset;
    }
}
