// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.frame;

import io.keptlog.domain.StoredCompression;
import io.keptlog.domain.message.IdempotencyKey;
import io.keptlog.domain.message.MessageBatch.ProducerStamp;
import io.keptlog.domain.message.RecordLayout;
import io.keptlog.domain.message.ScheduleStamp;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * The header of one frame. {@link #read} accepts only a header with plausible fields and a checksum that matches its position in the file and
 * its incarnation. Whether the frame follows the one before it is checked by {@link FrameChain}.
 *
 * @param bodyLength stored bytes of the body, without padding
 * @param bodyCrc CRC32C of the stored body
 * @param appendTimeMicros microseconds since the epoch
 * @param count messages, at least 1
 * @param epoch of the log when the frame was written
 * @param previous header CRC of the frame before it, or {@link FrameChain#genesis} of the incarnation
 * @param stableOffset the partition's persisted end when the frame was written
 * @param producer the idempotent producer that sent the batch, or null
 * @param afterGap whether a repair left out lost messages before this frame, so that its base offset may be higher than the end before it
 * @param idempotencyKey of the batch, or null; it takes the place of the producer's fields
 * @param compression of the body; see {@link BlockTable}
 * @param schedule of a job that a schedule has made, or null; it also takes the place of the producer's fields
 */
public record FrameHeader(
        int bodyLength,
        int bodyCrc,
        long baseOffset,
        long appendTimeMicros,
        int count,
        long incarnation,
        long epoch,
        int previous,
        long stableOffset,
        @Nullable ProducerStamp producer,
        boolean afterGap,
        @Nullable IdempotencyKey idempotencyKey,
        StoredCompression compression,
        @Nullable ScheduleStamp schedule) {
    public static final int MAGIC = 0;
    public static final int HEADER_CRC = 4;
    public static final int LENGTH = 8;
    public static final int BODY_CRC = 12;
    public static final int BASE_OFFSET = 16;
    public static final int APPEND_TIME = 24;
    public static final int COUNT = 32;
    public static final int ATTRIBUTES = 36;
    public static final int INCARNATION = 40;
    public static final int EPOCH = 48;
    public static final int PREVIOUS = 56;
    public static final int BODY_LENGTH = 60;
    public static final int STABLE_OFFSET = 64;
    public static final int PRODUCER_ID = 72;
    public static final int PRODUCER_EPOCH = 80;
    public static final int ZERO = 84;
    public static final int PRODUCER_SEQUENCE = 88;

    private static final int KEY_HIGH = 72;
    private static final int KEY_LOW = 80;
    private static final int KEY_WINDOW = 84;
    private static final int KEY_BODY_HASH = 88;
    private static final int SCHEDULE_ID = 72;
    private static final int SCHEDULE_TIME = 80;
    private static final int SCHEDULE_TIMES = 88;
    private static final int SCHEDULE_MISSED = 92;

    /** Bytes of the header; the body follows. */
    public static final int HEADER_BYTES = 96;

    /** Frames begin at multiples of this. */
    public static final int ALIGNMENT_BYTES = 8;

    /** "KLF1" as the bytes lie in the file. */
    public static final int MAGIC_VALUE = 0x31_46_4C_4B;

    /** Attribute bit: the producer fields are set. */
    public static final int HAS_PRODUCER = 1;

    /** Attribute bit: a repair left out lost messages between the previous frame and this one. */
    public static final int AFTER_GAP = 2;

    /** Attribute bits 4 and 5: the ordinal of the compression. */
    private static final int COMPRESSION_SHIFT = 4;

    private static final int COMPRESSION_MASK = 3;
    private static final StoredCompression[] COMPRESSIONS = StoredCompression.values();

    /** Attribute bit: the fields of an idempotency key are set. */
    public static final int HAS_IDEMPOTENCY_KEY = 4;
    /** Attribute bit: the fields of a schedule are set. */
    public static final int HAS_SCHEDULE = 8;

    public static final ValueLayout.OfInt U32 = ValueLayout.JAVA_INT_UNALIGNED.withOrder(ByteOrder.LITTLE_ENDIAN);
    public static final ValueLayout.OfLong U64 = ValueLayout.JAVA_LONG_UNALIGNED.withOrder(ByteOrder.LITTLE_ENDIAN);

    /** Length of a whole frame with a body of this many bytes: header, body, zeros up to the next multiple of 8. */
    public static int frameLength(int bodyLength) {
        return Math.addExact(Math.addExact(HEADER_BYTES, bodyLength), ALIGNMENT_BYTES - 1) & -ALIGNMENT_BYTES;
    }

    public FrameHeader {
        if (count < 1 || bodyLength < shortestBody(count, compression)) {
            throw new IllegalArgumentException(count + " messages in " + bodyLength + " bytes");
        }
        if (baseOffset < 0 || stableOffset < 0 || epoch < 0 || stableOffset > baseOffset) {
            throw new IllegalArgumentException(
                    "base offset " + baseOffset + ", stable offset " + stableOffset + ", epoch " + epoch);
        }
    }

    /** Uncompressed, and without an idempotency key. */
    public FrameHeader(
            int bodyLength,
            int bodyCrc,
            long baseOffset,
            long appendTimeMicros,
            int count,
            long incarnation,
            long epoch,
            int previous,
            long stableOffset,
            @Nullable ProducerStamp producer,
            boolean afterGap) {
        this(
                bodyLength,
                bodyCrc,
                baseOffset,
                appendTimeMicros,
                count,
                incarnation,
                epoch,
                previous,
                stableOffset,
                producer,
                afterGap,
                null,
                StoredCompression.NONE,
                null);
    }

    /** Whether the log must remember this frame to recognise a retry. */
    public boolean isRepeatable() {
        return producer != null || idempotencyKey != null || schedule != null;
    }

    private static long shortestBody(int count, StoredCompression compression) {
        return (compression == StoredCompression.NONE ? count : 1L) * RecordLayout.HEADER_BYTES;
    }

    /** The stored body in a frame that begins with this header. */
    public MemorySegment body(MemorySegment frame) {
        return frame.asSlice(HEADER_BYTES, bodyLength);
    }

    /** Header, body and padding; bytes. */
    public int frameLength() {
        return frameLength(bodyLength);
    }

    /** Offset after the last message. */
    public long endOffset() {
        return baseOffset + count;
    }

    /**
     * Writes the 96 bytes of the header.
     *
     * @param at where in {@code into}
     * @param position of the frame in its file; part of the checksum. For an entry of a ledger, the entry number
     * @return the header's CRC, which is the {@code previous} of the next frame
     */
    @SuppressWarnings("EnumOrdinal") // the order of StoredCompression is part of the format
    public int write(MemorySegment into, long at, long position) {
        into.set(U32, at + MAGIC, MAGIC_VALUE);
        into.set(U32, at + LENGTH, frameLength());
        into.set(U32, at + BODY_CRC, bodyCrc);
        into.set(U64, at + BASE_OFFSET, baseOffset);
        into.set(U64, at + APPEND_TIME, appendTimeMicros);
        into.set(U32, at + COUNT, count);
        into.set(
                U32,
                at + ATTRIBUTES,
                (producer == null ? 0 : HAS_PRODUCER)
                        | (afterGap ? AFTER_GAP : 0)
                        | compression.ordinal() << COMPRESSION_SHIFT
                        | (idempotencyKey == null ? 0 : HAS_IDEMPOTENCY_KEY)
                        | (schedule == null ? 0 : HAS_SCHEDULE));
        into.set(U64, at + INCARNATION, incarnation);
        into.set(U64, at + EPOCH, epoch);
        into.set(U32, at + PREVIOUS, previous);
        into.set(U32, at + BODY_LENGTH, bodyLength);
        into.set(U64, at + STABLE_OFFSET, stableOffset);
        into.set(U64, at + PRODUCER_ID, producer == null ? 0 : producer.producerId());
        into.set(U32, at + PRODUCER_EPOCH, producer == null ? 0 : producer.epoch());
        into.set(U32, at + ZERO, 0);
        into.set(U64, at + PRODUCER_SEQUENCE, producer == null ? 0 : producer.sequence());
        if (idempotencyKey != null) {
            into.set(U64, at + KEY_HIGH, idempotencyKey.high());
            into.set(U32, at + KEY_LOW, idempotencyKey.low());
            into.set(U32, at + KEY_WINDOW, idempotencyKey.windowSeconds());
            into.set(U64, at + KEY_BODY_HASH, idempotencyKey.bodyHash());
        } else if (schedule != null) {
            into.set(U64, at + SCHEDULE_ID, schedule.id());
            into.set(U64, at + SCHEDULE_TIME, schedule.timeMillis());
            into.set(U32, at + SCHEDULE_TIMES, (int) schedule.times());
            into.set(U32, at + SCHEDULE_MISSED, (int) schedule.missed());
        }
        int crc = headerCrc(into, at, position, incarnation);
        into.set(U32, at + HEADER_CRC, crc);
        return crc;
    }

    /**
     * Reads and verifies a header. Does not look at the body or at the frame before it.
     *
     * @param at where in {@code from}; at least 96 bytes must follow
     * @param position of the frame in its file
     * @param incarnation of the partition that the frame must belong to
     * @return null when there is no valid header
     */
    public static @Nullable FrameHeader read(MemorySegment from, long at, long position, long incarnation) {
        if (from.get(U32, at + MAGIC) != MAGIC_VALUE
                || from.get(U64, at + INCARNATION) != incarnation
                || from.get(U32, at + HEADER_CRC) != headerCrc(from, at, position, incarnation)) {
            return null;
        }
        int count = from.get(U32, at + COUNT);
        int bodyLength = from.get(U32, at + BODY_LENGTH);
        long baseOffset = from.get(U64, at + BASE_OFFSET);
        long epoch = from.get(U64, at + EPOCH);
        long stableOffset = from.get(U64, at + STABLE_OFFSET);
        int compression = (from.get(U32, at + ATTRIBUTES) >> COMPRESSION_SHIFT) & COMPRESSION_MASK;
        if (count < 1
                || compression >= COMPRESSIONS.length
                || bodyLength < shortestBody(count, COMPRESSIONS[compression])
                || bodyLength > Integer.MAX_VALUE - HEADER_BYTES - ALIGNMENT_BYTES
                || from.get(U32, at + LENGTH) != frameLength(bodyLength)
                || baseOffset < 0
                || epoch < 0
                || stableOffset < 0
                || stableOffset > baseOffset) {
            return null;
        }
        return new FrameHeader(
                bodyLength,
                from.get(U32, at + BODY_CRC),
                baseOffset,
                from.get(U64, at + APPEND_TIME),
                count,
                incarnation,
                epoch,
                from.get(U32, at + PREVIOUS),
                stableOffset,
                producer(from, at),
                (from.get(U32, at + ATTRIBUTES) & AFTER_GAP) != 0,
                idempotencyKey(from, at),
                COMPRESSIONS[compression],
                schedule(from, at));
    }

    /** This header changed so that the frame follows another one. */
    public FrameHeader behind(FrameChain before) {
        return new FrameHeader(
                bodyLength,
                bodyCrc,
                baseOffset,
                appendTimeMicros,
                count,
                incarnation,
                epoch,
                before.lastHeaderCrc(),
                stableOffset,
                producer,
                baseOffset > before.endOffset(),
                idempotencyKey,
                compression,
                schedule);
    }

    /**
     * CRC32C of the bytes from 8 to 96, preceded by the position and the incarnation, so that the header is not valid anywhere else.
     */
    private static int headerCrc(MemorySegment from, long at, long position, long incarnation) {
        var crc = new CRC32C();
        crc.update(seed(position, incarnation));
        crc.update(from.asSlice(at + LENGTH, HEADER_BYTES - LENGTH).asByteBuffer());
        return (int) crc.getValue();
    }

    static ByteBuffer seed(long first, long second) {
        return ByteBuffer.allocate(16)
                .order(ByteOrder.LITTLE_ENDIAN)
                .putLong(first)
                .putLong(second)
                .flip();
    }

    /** CRC32C of the body behind the header at this position. */
    public static int bodyCrc(MemorySegment from, long at, int bodyLength) {
        var crc = new CRC32C();
        crc.update(from.asSlice(at + HEADER_BYTES, bodyLength).asByteBuffer());
        return (int) crc.getValue();
    }

    /** The stored checksum of a header, which the next frame contains as {@code previous}. */
    public static int storedCrc(MemorySegment from, long at) {
        return from.get(U32, at + HEADER_CRC);
    }

    private static @Nullable IdempotencyKey idempotencyKey(MemorySegment from, long at) {
        if ((from.get(U32, at + ATTRIBUTES) & HAS_IDEMPOTENCY_KEY) == 0) {
            return null;
        }
        return new IdempotencyKey(
                from.get(U64, at + KEY_HIGH),
                from.get(U32, at + KEY_LOW),
                from.get(U64, at + KEY_BODY_HASH),
                from.get(U32, at + KEY_WINDOW));
    }

    private static @Nullable ProducerStamp producer(MemorySegment from, long at) {
        long id = from.get(U64, at + PRODUCER_ID);
        if ((from.get(U32, at + ATTRIBUTES) & HAS_PRODUCER) == 0 || id == 0) {
            return null;
        }
        return new ProducerStamp(id, from.get(U32, at + PRODUCER_EPOCH), from.get(U64, at + PRODUCER_SEQUENCE));
    }

    private static @Nullable ScheduleStamp schedule(MemorySegment from, long at) {
        if ((from.get(U32, at + ATTRIBUTES) & HAS_SCHEDULE) == 0) {
            return null;
        }
        return new ScheduleStamp(
                from.get(U64, at + SCHEDULE_ID),
                from.get(U64, at + SCHEDULE_TIME),
                Integer.toUnsignedLong(from.get(U32, at + SCHEDULE_TIMES)),
                Integer.toUnsignedLong(from.get(U32, at + SCHEDULE_MISSED)));
    }
}
