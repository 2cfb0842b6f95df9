// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.log.format;

import io.keptlog.storage.file.ChecksummedFile;
import io.keptlog.storage.frame.FrameChain;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/**
 * Records how far a partition's log is on stable storage, so a log that ends before its checkpoint is damaged. Stored in one slot of the
 * {@link CheckpointFile}, as a {@link ChecksummedFile} block without a seed:
 *
 * <pre>
 *  0  u32  magic "KLCP"   4  u32  checksum
 *  8  u64  sequence: higher is newer
 * 16  u64  incarnation
 * 24  u64  first offset: segments that end at or before it are deleted, or about to be
 * 32  u64  base offset of the newest segment whose name is on stable storage
 * 40  u64  base offset of the segment that the end lies in
 * 48  u64  position of the end in that segment
 * 56  u64  end offset: everything before it is on stable storage
 * 64  u32  header CRC of the last frame before the end
 * 68  u32  zero
 * 72  u64  epoch of that frame
 * 80  u64  append time of that frame, microseconds since the epoch
 * 88  u64  1 when frames before the end may carry a producer, else 0
 * 96  u64  bytes that compression has saved in that segment before the end
 * </pre>
 *
 * @param newestSegmentBase at least {@code segmentBase}
 * @param end the point after the last persisted frame
 * @param producers whether frames before the end may carry a producer; if not, recovery need not look for any there
 */
public record Checkpoint(
        long sequence,
        long incarnation,
        long firstOffset,
        long newestSegmentBase,
        long segmentBase,
        long position,
        FrameChain end,
        boolean producers,
        long savedBytes) {
    /** Bytes of one checkpoint. Less than a sector, which a disk writes whole or not at all. */
    public static final int BYTES = 104;

    private static final int MAGIC = 0x50_43_4C_4B;

    public Checkpoint {
        if (sequence <= 0
                || Math.min(firstOffset, segmentBase) < 0
                || newestSegmentBase < segmentBase
                || position < SegmentHeader.FIRST_FRAME_POSITION
                || end.endOffset() < Math.max(firstOffset, segmentBase)) {
            throw new IllegalArgumentException("impossible checkpoint: sequence " + sequence + ", first offset "
                    + firstOffset + ", segment " + segmentBase + ", newest segment " + newestSegmentBase + ", position "
                    + position + ", end offset " + end.endOffset());
        }
    }

    /** Of a segment without compressed frames. */
    public Checkpoint(
            long sequence,
            long incarnation,
            long firstOffset,
            long newestSegmentBase,
            long segmentBase,
            long position,
            FrameChain end,
            boolean producers) {
        this(sequence, incarnation, firstOffset, newestSegmentBase, segmentBase, position, end, producers, 0);
    }

    /** The first checkpoint of a new partition: nothing was appended yet. */
    public static Checkpoint beginning(long incarnation) {
        return new Checkpoint(
                1, incarnation, 0, 0, 0, SegmentHeader.FIRST_FRAME_POSITION, FrameChain.beginning(incarnation), false);
    }

    public long endOffset() {
        return end.endOffset();
    }

    /** The checkpoint that follows this one. */
    public Checkpoint next(long newFirstOffset, long newNewestBase, long newBase, long newPosition, FrameChain newEnd) {
        return new Checkpoint(
                sequence + 1,
                incarnation,
                newFirstOffset,
                newNewestBase,
                newBase,
                newPosition,
                newEnd,
                producers,
                savedBytes);
    }

    /** Marks that frames before the end carry producers when {@code seen}; the mark is never taken back. */
    public Checkpoint withProducers(boolean seen) {
        return new Checkpoint(
                sequence,
                incarnation,
                firstOffset,
                newestSegmentBase,
                segmentBase,
                position,
                end,
                producers || seen,
                savedBytes);
    }

    public Checkpoint withSavedBytes(long saved) {
        return new Checkpoint(
                sequence, incarnation, firstOffset, newestSegmentBase, segmentBase, position, end, producers, saved);
    }

    /** This checkpoint with a sequence above the other's. */
    public Checkpoint after(Checkpoint other) {
        return withSequence(Math.max(sequence, other.sequence + 1));
    }

    /** Whether the two differ in nothing but their sequence. */
    public boolean saysTheSameAs(Checkpoint other) {
        return equals(other.withSequence(sequence));
    }

    private Checkpoint withSequence(long number) {
        return new Checkpoint(
                number, incarnation, firstOffset, newestSegmentBase, segmentBase, position, end, producers, savedBytes);
    }

    public void write(MemorySegment into, long at) {
        MemorySegment slot = into.asSlice(at, BYTES);
        ByteBuffer out = ChecksummedFile.content(slot)
                .putLong(sequence)
                .putLong(incarnation)
                .putLong(firstOffset)
                .putLong(newestSegmentBase)
                .putLong(segmentBase)
                .putLong(position);
        end.write(out);
        out.putLong(producers ? 1 : 0).putLong(savedBytes);
        ChecksummedFile.seal(slot, MAGIC);
    }

    /**
     * @return null when there is no valid one at this position
     */
    public static @Nullable Checkpoint read(MemorySegment from, long at) {
        if (from.byteSize() < at + BYTES || !ChecksummedFile.isValid(from.asSlice(at, BYTES), MAGIC)) {
            return null;
        }
        ByteBuffer in = ChecksummedFile.content(from.asSlice(at, BYTES));
        try {
            return new Checkpoint(
                    in.getLong(),
                    in.getLong(),
                    in.getLong(),
                    in.getLong(),
                    in.getLong(),
                    in.getLong(),
                    FrameChain.read(in),
                    in.getLong() != 0,
                    in.getLong());
        } catch (IllegalArgumentException impossible) {
            return null;
        }
    }
}
