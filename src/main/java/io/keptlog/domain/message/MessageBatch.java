// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain.message;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.StoredCompression;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.math.BigInteger;
import java.nio.ByteOrder;
import java.util.Arrays;
import java.util.Map;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * Messages in their stored form, ready to become one frame. The bytes must not change until the append returns; the store does not use them
 * afterwards.
 *
 * @param bytes contains the records from {@code bodyOffset} on, and space for the frame's header before that
 * @param bodyLength size of the records without padding
 * @param count messages, at least 1
 * @param bodyCrc CRC32C of the records
 * @param expectedOffset the only offset at which the batch may be stored, {@link #ANY_OFFSET}, {@link #ONLY_WHOLE}, {@link #ONLY_FOLLOWING} or {@link #FIND_ANY_BODY}
 * @param idempotencyKey never together with a producer, because a frame has room for one of them
 * @param compression how the store is to compress the records
 * @param fence for a batch with an idempotency key: the producer that sends it, whose epoch the log checks but does not store
 * @param schedule for the job of a schedule, which is a single message without a producer or an idempotency key
 */
public record MessageBatch(
        byte[] bytes,
        int bodyOffset,
        int bodyLength,
        int count,
        int bodyCrc,
        @Nullable ProducerStamp producer,
        long expectedOffset,
        @Nullable IdempotencyKey idempotencyKey,
        StoredCompression compression,
        @Nullable ProducerStamp fence,
        @Nullable ScheduleStamp schedule) {
    public static final long ANY_OFFSET = -1;
    /** Any offset, but a batch whose first messages are already stored is refused instead of being cut; see {@link #without}. */
    public static final long ONLY_WHOLE = -2;
    /** Any offset, but the batch must not be the first that the log knows of its producer's epoch. */
    public static final long ONLY_FOLLOWING = -3;
    /**
     * No offset, so the batch is never stored. The append finds the batch that has its idempotency key, even if that had another body.
     */
    public static final long FIND_ANY_BODY = -4;

    public MessageBatch {
        if (producer != null && idempotencyKey != null) {
            throw new IllegalArgumentException("a batch with a producer and an idempotency key");
        }
        if (schedule != null && (producer != null || idempotencyKey != null || count != 1)) {
            throw new IllegalArgumentException("the job of a schedule must be one message without another stamp");
        }
        if (count < 1 || bodyLength < count * (long) RecordLayout.HEADER_BYTES) {
            throw new IllegalArgumentException("count=" + count + " does not fit bodyLength=" + bodyLength);
        }
        if (bodyOffset < 0 || bodyOffset + (long) bodyLength > bytes.length) {
            throw new IllegalArgumentException("bodyOffset=" + bodyOffset + " and bodyLength=" + bodyLength
                    + " exceed the array of " + bytes.length + " bytes");
        }
    }

    public MessageBatch(
            byte[] bytes,
            int bodyOffset,
            int bodyLength,
            int count,
            int bodyCrc,
            @Nullable ProducerStamp producer,
            long expectedOffset,
            @Nullable IdempotencyKey idempotencyKey,
            StoredCompression compression) {
        this(
                bytes,
                bodyOffset,
                bodyLength,
                count,
                bodyCrc,
                producer,
                expectedOffset,
                idempotencyKey,
                compression,
                null,
                null);
    }

    public MessageBatch(
            byte[] bytes,
            int bodyOffset,
            int bodyLength,
            int count,
            int bodyCrc,
            @Nullable ProducerStamp producer,
            long expectedOffset) {
        this(bytes, bodyOffset, bodyLength, count, bodyCrc, producer, expectedOffset, null, StoredCompression.NONE);
    }

    /** The same messages, to be stored only if the partition has no batch with this key. */
    public MessageBatch once(IdempotencyKey key) {
        return once(key, null);
    }

    /** The same, and only if the sender has not begun a newer epoch. */
    public MessageBatch once(IdempotencyKey key, @Nullable ProducerStamp sender) {
        return new MessageBatch(
                bytes,
                bodyOffset,
                bodyLength,
                count,
                bodyCrc,
                producer,
                expectedOffset,
                key,
                compression,
                sender,
                schedule);
    }

    /** The same message, to be stored only if its schedule has no job for this time or a later one. */
    public MessageBatch scheduled(@Nullable ScheduleStamp stamp) {
        return new MessageBatch(
                bytes,
                bodyOffset,
                bodyLength,
                count,
                bodyCrc,
                producer,
                expectedOffset,
                idempotencyKey,
                compression,
                fence,
                stamp);
    }

    /** The same messages with the stamp of an idempotent producer. */
    public MessageBatch by(ProducerStamp stamp) {
        long next = stamp.sequence() + count;
        if (Long.compareUnsigned(next, stamp.sequence()) <= 0) {
            throw new KeptlogException(
                    ErrorCode.BAD_REQUEST,
                    "'Keptlog-Producer-Sequence' " + Long.toUnsignedString(stamp.sequence()) + " is too large for "
                            + count + " messages: the sequence must not exceed an unsigned 64-bit number.",
                    "Keptlog-Producer-Sequence");
        }
        return new MessageBatch(
                bytes, bodyOffset, bodyLength, count, bodyCrc, stamp, expectedOffset, idempotencyKey, compression);
    }

    /** The same messages, to be stored only if the first of them gets this offset. */
    public MessageBatch at(long offset) {
        return new MessageBatch(
                bytes,
                bodyOffset,
                bodyLength,
                count,
                bodyCrc,
                producer,
                offset,
                idempotencyKey,
                compression,
                fence,
                schedule);
    }

    /** The same in an array of its own. */
    public MessageBatch copy() {
        byte[] own = Arrays.copyOf(bytes, bodyOffset + bodyLength);
        return new MessageBatch(
                own,
                bodyOffset,
                bodyLength,
                count,
                bodyCrc,
                producer,
                expectedOffset,
                idempotencyKey,
                compression,
                fence,
                schedule);
    }

    /** Whether the log must check that it does not have these messages already. */
    public boolean isRepeatable() {
        return producer != null || idempotencyKey != null || schedule != null;
    }

    /** The same messages, to be stored with this compression. */
    public MessageBatch storedWith(StoredCompression wanted) {
        return wanted == compression
                ? this
                : new MessageBatch(
                        bytes,
                        bodyOffset,
                        bodyLength,
                        count,
                        bodyCrc,
                        producer,
                        expectedOffset,
                        idempotencyKey,
                        wanted,
                        fence,
                        schedule);
    }

    public boolean mayBeStoredAt(long offset) {
        return expectedOffset == ANY_OFFSET
                || expectedOffset == ONLY_WHOLE
                || expectedOffset == ONLY_FOLLOWING
                || expectedOffset == offset;
    }

    /** Returns this batch with an expected offset that no log reaches. Its append finds the stored messages, or fails with OFFSET_MISMATCH. */
    public MessageBatch onlyAsRepeat() {
        return at(Long.MAX_VALUE - count);
    }

    /**
     * Says that the batch was not stored, because it would not have got its expected offset.
     *
     * @param endOffset the next offset to be given
     */
    public KeptlogException offsetMismatch(long endOffset) {
        return new KeptlogException(
                ErrorCode.OFFSET_MISMATCH,
                "Nothing was stored: the next message of the partition gets offset " + endOffset + ", not "
                        + expectedOffset + ".",
                "Keptlog-Expected-Offset",
                0,
                Map.of("end_offset", endOffset),
                null);
    }

    /**
     * For a log that has the first messages already: the batch {@link #after} them.
     *
     * @throws KeptlogException SEQUENCE_GAP with {@code expected_sequence}, unless the batch is for {@link #ANY_OFFSET}
     */
    public MessageBatch without(int messages) {
        if (expectedOffset != ANY_OFFSET && producer != null) {
            throw new KeptlogException(
                            ErrorCode.SEQUENCE_GAP, "The first " + messages + " messages are already stored.")
                    .with("expected_sequence", new BigInteger(Long.toUnsignedString(producer.sequence() + messages)));
        }
        return after(messages);
    }

    /**
     * The batch without its first messages; uses the same array.
     *
     * @param messages at least 1, fewer than {@link #count}
     */
    public MessageBatch after(int messages) {
        int at = positionOf(messages);
        int end = bodyOffset + bodyLength;
        ProducerStamp rest = producer == null ? null : producer.after(messages);
        long restOffset = expectedOffset < 0 ? expectedOffset : expectedOffset + messages;
        return new MessageBatch(
                bytes, at, end - at, count - messages, crc(at, end), rest, restOffset, null, compression);
    }

    /**
     * A copy of the first messages, for any offset.
     *
     * @param messages at least 1, fewer than {@link #count}
     */
    public MessageBatch first(int messages) {
        int end = positionOf(messages);
        byte[] copy = Arrays.copyOf(bytes, end);
        return new MessageBatch(
                copy,
                bodyOffset,
                end - bodyOffset,
                messages,
                crc(bodyOffset, end),
                producer,
                ANY_OFFSET,
                null,
                compression);
    }

    private int crc(int from, int to) {
        var crc = new CRC32C();
        crc.update(bytes, from, to - from);
        return (int) crc.getValue();
    }

    private int positionOf(int messages) {
        if (messages < 1 || messages >= count) {
            throw new IllegalArgumentException("cannot split " + count + " messages after " + messages);
        }
        int at = bodyOffset;
        int end = bodyOffset + bodyLength;
        for (int i = 0; i < messages; i++) {
            int length =
                    end - at < RecordLayout.HEADER_BYTES ? 0 : LittleEndian.getInt(bytes, at + RecordLayout.LENGTH);
            if (length < RecordLayout.HEADER_BYTES || length >= end - at) {
                throw new IllegalArgumentException("record " + i + " of " + count + " exceeds the batch");
            }
            at += length;
        }
        return at;
    }

    /** Reads and writes little-endian numbers at any position of a byte array. */
    static final class LittleEndian {
        private static final VarHandle INT = MethodHandles.byteArrayViewVarHandle(int[].class, ByteOrder.LITTLE_ENDIAN);
        private static final VarHandle LONG =
                MethodHandles.byteArrayViewVarHandle(long[].class, ByteOrder.LITTLE_ENDIAN);

        private LittleEndian() {}

        static int getInt(byte[] bytes, int position) {
            return (int) INT.get(bytes, position);
        }

        static long getLong(byte[] bytes, int position) {
            return (long) LONG.get(bytes, position);
        }

        static void putInt(byte[] bytes, int position, int value) {
            INT.set(bytes, position, value);
        }

        static void putLong(byte[] bytes, int position, long value) {
            LONG.set(bytes, position, value);
        }
    }

    /**
     * Identifies a batch of an idempotent producer.
     *
     * @param producerId chosen by the producer; 0 means "none" on disk and is not allowed
     * @param epoch unsigned 32-bit number in an int; a higher epoch fences producers with a lower one
     * @param sequence number of the batch's first message; the following messages count up from it
     */
    public record ProducerStamp(long producerId, int epoch, long sequence) {
        public ProducerStamp {
            if (producerId == 0) {
                throw new IllegalArgumentException("producerId must not be 0");
            }
        }

        /** The stamp of the messages that follow after this many. */
        public ProducerStamp after(long messages) {
            return new ProducerStamp(producerId, epoch, sequence + messages);
        }
    }
}
