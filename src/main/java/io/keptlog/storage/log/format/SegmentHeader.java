// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.log.format;

import io.keptlog.domain.PartitionRef;
import io.keptlog.storage.file.ChecksummedFile;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/**
 * The first block of a segment file. It is written before the file gets its name and its first frame, and synced before the first persisted
 * acknowledgement in the segment and before a checkpoint names the segment. So a missing header is damage up to the newest segment that the
 * checkpoint names; beyond that, it is a new segment that a power failure cut short. Little-endian:
 *
 * <pre>
 *    0  u32  magic "KLSG"
 *    4  u32  CRC32C of the bytes from 8 to 64
 *    8  u32  format version, 1
 *   12  u32  stream id
 *   16  u32  topic id
 *   20  u32  partition id
 *   24  u64  incarnation
 *   32  u64  base offset of the segment
 *   40  u64  created, microseconds since the epoch
 *   48  u64  zero
 *   56  u64  zero
 *   64       zeros
 * 4096       frames; after the last one zeros to the end of the file
 * </pre>
 *
 * @param createdMicros microseconds since the epoch
 */
public record SegmentHeader(PartitionRef ref, long incarnation, long baseOffset, long createdMicros) {
    /** Size of the block; the first frame follows. */
    public static final int BYTES = 4096;

    /** Position of the first frame in each segment. */
    public static final long FIRST_FRAME_POSITION = BYTES;

    private static final int CHECKED_BYTES = 64;
    private static final int MAGIC = 0x47_53_4C_4B;
    private static final int VERSION = 1;

    public SegmentHeader {
        if (baseOffset < 0) {
            throw new IllegalArgumentException("base offset " + baseOffset);
        }
    }

    /** Returns the whole block. */
    public MemorySegment toBlock() {
        MemorySegment block = ChecksummedFile.allocate(BYTES);
        MemorySegment checked = block.asSlice(0, CHECKED_BYTES);
        ChecksummedFile.content(checked)
                .putInt(VERSION)
                .putInt(ref.streamId())
                .putInt(ref.topicId())
                .putInt(ref.partitionId())
                .putLong(incarnation)
                .putLong(baseOffset)
                .putLong(createdMicros);
        ChecksummedFile.seal(checked, MAGIC);
        return block;
    }

    /**
     * Reads and checks the block.
     *
     * @return null when it is not a segment header of this format
     */
    public static @Nullable SegmentHeader read(MemorySegment from) {
        if (from.byteSize() < BYTES || !ChecksummedFile.isValid(from.asSlice(0, CHECKED_BYTES), MAGIC)) {
            return null;
        }
        ByteBuffer in = ChecksummedFile.content(from);
        int version = in.getInt();
        int stream = in.getInt();
        int topic = in.getInt();
        int partition = in.getInt();
        long incarnation = in.getLong();
        long base = in.getLong();
        if (version != VERSION || stream < 0 || topic < 0 || partition < 0 || base < 0) {
            return null;
        }
        return new SegmentHeader(new PartitionRef(stream, topic, partition), incarnation, base, in.getLong());
    }

    /** Whether this is the header of this segment of this incarnation. */
    public boolean belongsTo(PartitionRef wantedRef, long wantedIncarnation, long wantedBase) {
        return ref.equals(wantedRef) && incarnation == wantedIncarnation && baseOffset == wantedBase;
    }
}
