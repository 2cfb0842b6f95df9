// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.log.recovery;

import static io.keptlog.storage.frame.FrameHeader.U32;
import static io.keptlog.storage.frame.FrameHeader.U64;

import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.RecoveryReport.Found;
import io.keptlog.domain.message.RecordLayout;
import io.keptlog.storage.file.FileLayer;
import io.keptlog.storage.frame.FrameChain;
import io.keptlog.storage.frame.FrameHeader;
import io.keptlog.storage.log.format.Checkpoint;
import io.keptlog.storage.log.format.FileFrameBytes;
import io.keptlog.storage.log.format.FrameBytes;
import io.keptlog.storage.log.format.FrameScanner;
import io.keptlog.storage.log.format.FrameScanner.FoundFrame;
import io.keptlog.storage.log.format.ScanEnd;
import io.keptlog.storage.log.format.ScanEnd.Stop;
import io.keptlog.storage.log.format.SegmentHeader;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Decides why a log's intact frames end at some position: the log really ends there, a crash has interrupted a write (a
 * torn tail), or the log is damaged. No other class makes this decision. Changes nothing.
 *
 * <p>It is damage if anything on disk shows that messages beyond the position were persisted, or that the frame there
 * was once whole.
 */
final class TailVerdict {
    private final FileLayer files;
    private final PartitionSpec spec;
    private final FoundSegment segment;
    private final List<FoundSegment> later;
    private final ScanEnd scanned;
    private final long endOffset;
    private long highestStable;
    private long highestEnd = -1;

    /**
     * @param segment the segment that the chain ends in
     * @param later the segments after it, oldest first
     * @param scanned the position, and why the scan stopped there
     */
    TailVerdict(FileLayer files, PartitionSpec spec, FoundSegment segment, List<FoundSegment> later, ScanEnd scanned) {
        this.files = files;
        this.spec = spec;
        this.segment = segment;
        this.later = later;
        this.scanned = scanned;
        this.endOffset = scanned.end().endOffset();
    }

    /**
     * Returns where the log ends, and how much of a torn tail follows.
     *
     * @param checkpoint the newest checkpoint, or null if there is none
     * @param cleanEnd where the log ended at the last graceful stop, or null after a crash
     * @throws DamageFoundException if the files show that the log is damaged, and not just torn
     */
    Diagnosis.Tail judge(FileFrameBytes bytes, @Nullable Checkpoint checkpoint, @Nullable Checkpoint cleanEnd)
            throws IOException, DamageFoundException {
        if (scanned.stop() == Stop.READ_ERROR) {
            throw damage(Found.READ_ERROR, "The disk failed to read: " + scanned.error());
        }
        var scanner = new FrameScanner(bytes, spec.incarnation());
        readBeyondEnd(scanner);
        againstCheckpoint(checkpoint);
        againstWhatFollows(bytes, checkpoint, cleanEnd);
        againstCleanEnd(cleanEnd);
        boolean frameLike = scanned.stop() != Stop.ZEROS && scanned.stop() != Stop.END_OF_FILE;
        return new Diagnosis.Tail(
                segment.baseOffset(),
                segment.file(),
                scanned.position(),
                scanner.contentEnd(scanned.position()),
                scanned.end(),
                highestEnd > endOffset ? highestEnd : -1,
                cleanEnd == null && (frameLike || highestEnd > endOffset));
    }

    /**
     * Searches the rest of this segment and the later segments for intact frame headers, and records the highest
     * offsets in them.
     */
    private void readBeyondEnd(FrameScanner scanner) throws IOException {
        scanner.search(scanned.position(), this::note);
        for (FoundSegment other : later) {
            if (!other.unreadable()) {
                try (FileFrameBytes bytes = FileFrameBytes.openSparse(files, other.file())) {
                    new FrameScanner(bytes, spec.incarnation()).search(SegmentHeader.FIRST_FRAME_POSITION, this::note);
                }
            }
        }
    }

    private void note(FoundFrame frame) {
        highestStable = Math.max(highestStable, frame.header().stableOffset());
        highestEnd = Math.max(highestEnd, frame.header().endOffset());
    }

    private void againstCheckpoint(@Nullable Checkpoint checkpoint) throws DamageFoundException {
        if (checkpoint == null) {
            return;
        }
        highestStable = Math.max(highestStable, checkpoint.endOffset());
        highestEnd = Math.max(highestEnd, checkpoint.endOffset());
        if (endOffset < checkpoint.endOffset()) {
            throw damage(
                    Found.INTERIOR_DAMAGE,
                    "Messages up to offset " + (checkpoint.endOffset() - 1) + " were on disk, but offset " + endOffset
                            + " is damaged or missing.");
        }
        long newest = checkpoint.newestSegmentBase();
        boolean there = segment.baseOffset() >= newest || later.stream().anyMatch(s -> s.baseOffset() == newest);
        if (!there) {
            throw damage(Found.MISSING_SEGMENT, "The segment at offset " + newest + " is missing.");
        }
    }

    /**
     * Returns whether a segment lacks its header only because it was new and had never been synced. Such a segment has
     * no persisted messages. A checkpoint names a segment only after its header is synced, so after a crash this
     * applies to segments that are newer than the checkpoint. After a graceful stop, it applies to an empty segment at
     * the log's end.
     */
    private static boolean isUnsyncedRoll(
            FoundSegment other, @Nullable Checkpoint checkpoint, @Nullable Checkpoint cleanEnd) {
        if (!FoundSegment.NO_HEADER.equals(other.fault())) {
            return false;
        }
        return cleanEnd == null
                ? checkpoint != null && other.baseOffset() > checkpoint.newestSegmentBase()
                : other.baseOffset() >= cleanEnd.endOffset();
    }

    private void againstWhatFollows(
            FileFrameBytes bytes, @Nullable Checkpoint checkpoint, @Nullable Checkpoint cleanEnd)
            throws IOException, DamageFoundException {
        for (FoundSegment other : later) {
            if (other.fault() != null && !isUnsyncedRoll(other, checkpoint, cleanEnd)) {
                throw damage(
                        other.unreadable() ? Found.READ_ERROR : Found.MISSING_SEGMENT,
                        "The segment at offset " + other.baseOffset() + " " + other.fault() + ".");
            }
            if (other.baseOffset() < endOffset) {
                throw damage(
                        Found.INTERIOR_DAMAGE,
                        "The segment at offset " + other.baseOffset()
                                + " begins before the end of the previous segment.");
            }
        }
        if (highestStable > endOffset) {
            throw damage(
                    Found.INTERIOR_DAMAGE,
                    "Frames beyond the damage say that everything before offset " + highestStable + " was persisted.");
        }
        if (scanned.stop() == Stop.OFFSET_GAP || scanned.stop() == Stop.EPOCH_WENT_BACK) {
            throw damage(
                    Found.INTERIOR_DAMAGE,
                    "An intact frame does not follow the one before it: "
                            + scanned.stop().description() + ".");
        }
        if (BadFrame.isDamaged(bytes, scanned.position(), scanned.stop(), scanned.end(), spec.incarnation())) {
            throw damage(
                    Found.INTERIOR_DAMAGE,
                    "The frame at position " + scanned.position() + " was written completely and is damaged now.");
        }
    }

    private void againstCleanEnd(@Nullable Checkpoint cleanEnd) throws DamageFoundException {
        if (cleanEnd == null) {
            return;
        }
        boolean samePlace = cleanEnd.segmentBase() != segment.baseOffset() || cleanEnd.position() == scanned.position();
        if (cleanEnd.endOffset() != endOffset || !samePlace) {
            throw damage(
                    Found.INTERIOR_DAMAGE,
                    "The log ends at offset " + endOffset + ", but it ended at " + cleanEnd.endOffset()
                            + " when the server was stopped.");
        }
    }

    private DamageFoundException damage(Found found, String reason) {
        return new DamageFoundException(found, endOffset, highestEnd, scanned.position(), reason);
    }

    /**
     * Distinguishes a frame that a crash tore from a complete frame that was damaged later. Frames are written to space
     * that is all zeros, and a disk writes a sector completely or not at all. So a torn frame has a sector that is
     * still zero, or ends in zeros. A complete frame has neither, even if some of its bytes are wrong; removing it as
     * torn would hide damage.
     */
    static final class BadFrame {
        private static final int SECTOR_BYTES = 512;
        private static final int SMALLEST_FRAME_BYTES = FrameHeader.frameLength(RecordLayout.HEADER_BYTES);
        /** Padding is shorter than this, so a frame that ends in this many zeros has lost the end of its body. */
        private static final int LONGER_THAN_PADDING_BYTES = FrameHeader.ALIGNMENT_BYTES;

        private final FrameBytes bytes;
        private final long position;

        private BadFrame(FrameBytes bytes, long position) {
            this.bytes = bytes;
            this.position = position;
        }

        /**
         * @param position where the next frame should be
         * @param stop why the scan stopped there
         * @param expected the point that the frame should follow
         */
        static boolean isDamaged(FrameBytes bytes, long position, Stop stop, FrameChain expected, long incarnation)
                throws IOException {
            if (stop != Stop.BAD_BODY && stop != Stop.NO_HEADER) {
                return false;
            }
            MemorySegment head = bytes.view(position, FrameHeader.HEADER_BYTES);
            if (head.byteSize() < FrameHeader.HEADER_BYTES
                    || (stop == Stop.NO_HEADER && !isRecognisable(head, expected, incarnation))) {
                return false;
            }
            long frameLength = Integer.toUnsignedLong(head.get(U32, FrameHeader.LENGTH));
            long bodyEnd = FrameHeader.HEADER_BYTES + Integer.toUnsignedLong(head.get(U32, FrameHeader.BODY_LENGTH));
            var frame = new BadFrame(bytes, position);
            boolean lengthsAgree =
                    frameLength == ((bodyEnd + FrameHeader.ALIGNMENT_BYTES - 1) & -FrameHeader.ALIGNMENT_BYTES);
            // If the two lengths disagree, either may be the damaged one. So the frame counts as complete if it is
            // complete by either of them.
            return frame.isWholeByBody(bodyEnd) || (!lengthsAgree && frame.isWholeByLength(frameLength));
        }

        /**
         * Returns whether these bytes were once a frame header. Four of its fields are predictable, and two of them
         * must match. A single flipped bit spoils only one.
         */
        private static boolean isRecognisable(MemorySegment head, FrameChain expected, long incarnation) {
            int signs = 0;
            signs += head.get(U32, FrameHeader.MAGIC) == FrameHeader.MAGIC_VALUE ? 1 : 0;
            signs += isNumber(head.get(U64, FrameHeader.INCARNATION), incarnation) ? 1 : 0;
            signs += isNumber(head.get(U64, FrameHeader.BASE_OFFSET), expected.endOffset()) ? 1 : 0;
            signs += isNumber(head.get(U32, FrameHeader.PREVIOUS), expected.lastHeaderCrc()) ? 1 : 0;
            return signs >= 2;
        }

        /**
         * Returns whether a field has its expected value. A zero never counts as a match, because unwritten space is
         * zero too.
         */
        private static boolean isNumber(long found, long expected) {
            return found == expected && found != 0;
        }

        private boolean isWholeByBody(long bodyEnd) throws IOException {
            return bodyEnd >= FrameHeader.HEADER_BYTES + RecordLayout.HEADER_BYTES
                    && position + bodyEnd <= bytes.sizeBytes()
                    && bytes.view(position + bodyEnd - 1, 1).get(ValueLayout.JAVA_BYTE, 0) != 0
                    && !hasZeroSector(position + bodyEnd);
        }

        private boolean isWholeByLength(long frameLength) throws IOException {
            long frameEnd = position + frameLength;
            return frameLength >= SMALLEST_FRAME_BYTES
                    && frameLength % FrameHeader.ALIGNMENT_BYTES == 0
                    && frameEnd <= bytes.sizeBytes()
                    && !isZero(frameEnd - LONGER_THAN_PADDING_BYTES, frameEnd)
                    && !hasZeroSector(frameEnd - LONGER_THAN_PADDING_BYTES);
        }

        /** Whether the frame has nothing but zeros in some sector. */
        private boolean hasZeroSector(long contentEnd) throws IOException {
            long from = position;
            while (from < contentEnd) {
                long to = Math.min((from & -SECTOR_BYTES) + SECTOR_BYTES, contentEnd);
                if (isZero(from, to)) {
                    return true;
                }
                from = to;
            }
            return false;
        }

        private boolean isZero(long from, long to) throws IOException {
            return FrameScanner.isZero(bytes.view(from, to - from));
        }
    }
}
