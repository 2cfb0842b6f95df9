// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain.message;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.Limits;
import io.keptlog.domain.message.MessageBatch.LittleEndian;
import java.util.function.LongConsumer;
import java.util.zip.CRC32C;

/**
 * Writes messages directly in their stored form ({@link RecordLayout}) into one growing, pooled array, with space for the frame's header before
 * the first record. For each message call {@link #begin}, add its user headers and its payload in one or more pieces, and call {@link #end}. The
 * batch that {@link #build} returns uses the builder's array and is valid until {@link #reset} or {@link #close}. After a KeptlogException only
 * these two may be called. Not thread-safe.
 */
public final class BatchBuilder implements AutoCloseable {
    /** Space before the first record: the size of a frame's header. */
    public static final int HEAD_ROOM_BYTES = 96;
    /** Zero bytes after the last record, so that a frame can be padded to its alignment in place. */
    public static final int TAIL_ROOM_BYTES = 8;

    private static final int CAPACITY_MAX_BYTES = HEAD_ROOM_BYTES + Limits.BATCH_MAX_BYTES + TAIL_ROOM_BYTES;

    private final BufferPool pool;
    private final LongConsumer memory;
    private final CRC32C crc = new CRC32C();
    private byte[] bytes;
    private int end = HEAD_ROOM_BYTES;
    private int count;
    private int record = -1;
    private int payloadBase;
    private int headersForm;
    private byte[] attributes = EMPTY;
    private int completedEnd = HEAD_ROOM_BYTES;

    /** @param expectedBytes estimated size of all records */
    public BatchBuilder(BufferPool pool, int expectedBytes) {
        this(pool, expectedBytes, bytes -> {});
    }

    /** @param memory is told before the array grows by this many bytes; may throw */
    public BatchBuilder(BufferPool pool, int expectedBytes, LongConsumer memory) {
        this.memory = memory;
        this.pool = pool;
        long wanted = (long) HEAD_ROOM_BYTES + Math.max(0, expectedBytes) + TAIL_ROOM_BYTES;
        this.bytes = pool.take((int) Math.min(wanted, CAPACITY_MAX_BYTES));
    }

    /** Number of complete messages. */
    public int count() {
        return count;
    }

    /** Stored size of the complete messages. */
    public int bodyLength() {
        return completedEnd - HEAD_ROOM_BYTES;
    }

    /** Stored size so far of the message that has begun but not ended, with its attributes; 0 when there is none. */
    public int openRecordLength() {
        return record < 0 ? 0 : end - record + attributes.length;
    }

    /** Gives these attributes to every message that ends from now on. */
    public void attributes(EventAttributes next) {
        attributes = next.encode();
    }

    public void begin() {
        if (record >= 0) {
            throw new IllegalStateException("the previous message has not ended");
        }
        requireRoomForMessage();
        reserve(RecordLayout.HEADER_BYTES);
        record = end;
        end += RecordLayout.HEADER_BYTES;
        payloadBase = end;
        headersForm = RecordLayout.FORM_NONE;
    }

    /** Adds a key or a value of a user header that was sent in a list; call it for each key and then for its value. */
    public void headerPart(HeaderKind kind, byte[] source, int offset, int length) {
        requireHeadersOpen();
        headersForm = RecordLayout.FORM_LIST;
        reserve(HeaderKind.PREFIX_BYTES + length);
        bytes[end] = (byte) kind.code();
        LittleEndian.putInt(bytes, end + 1, length);
        System.arraycopy(source, offset, bytes, end + HeaderKind.PREFIX_BYTES, length);
        headersGrow(HeaderKind.PREFIX_BYTES + length);
    }

    /** Adds all user headers in Iggy's raw form, as they were sent. */
    public void rawHeaders(byte[] source, int offset, int length) {
        requireHeadersOpen();
        headersForm = RecordLayout.FORM_RAW;
        reserve(length);
        System.arraycopy(source, offset, bytes, end, length);
        headersGrow(length);
    }

    private void requireHeadersOpen() {
        if (record < 0 || end != payloadBase) {
            throw new IllegalStateException("user headers must be added after begin and before the payload");
        }
    }

    private void headersGrow(int length) {
        end += length;
        payloadBase = end;
        int headersLength = payloadBase - record - RecordLayout.HEADER_BYTES;
        if (headersLength > Limits.USER_HEADERS_MAX_BYTES) {
            throw new KeptlogException(
                    ErrorCode.TOO_BIG_USER_HEADERS,
                    "The user headers of a message can have at most " + Limits.USER_HEADERS_MAX_BYTES + " bytes.",
                    "user_headers");
        }
    }

    public void payload(byte[] source, int offset, int length) {
        if (record < 0) {
            throw new IllegalStateException("no message has begun");
        }
        requirePayloadFits(end - payloadBase + (long) length);
        reserve(length);
        System.arraycopy(source, offset, bytes, end, length);
        end += length;
    }

    /** Ends the message: writes its header. An empty payload is allowed here. */
    public void end(long idHigh, long idLow, long originTimestampMicros) {
        if (record < 0) {
            throw new IllegalStateException("no message has begun");
        }
        reserve(attributes.length);
        int payloadLength = end - payloadBase;
        System.arraycopy(attributes, 0, bytes, end, attributes.length);
        end += attributes.length;
        int length = end - record;
        LittleEndian.putInt(bytes, record + RecordLayout.LENGTH, length);
        LittleEndian.putLong(bytes, record + RecordLayout.ID_LOW, idLow);
        LittleEndian.putLong(bytes, record + RecordLayout.ID_HIGH, idHigh);
        LittleEndian.putLong(bytes, record + RecordLayout.ORIGIN_TIMESTAMP, originTimestampMicros);
        LittleEndian.putInt(bytes, record + RecordLayout.PAYLOAD_LENGTH, payloadLength);
        LittleEndian.putInt(
                bytes, record + RecordLayout.HEADERS_LENGTH, payloadBase - record - RecordLayout.HEADER_BYTES);
        LittleEndian.putInt(
                bytes,
                record + RecordLayout.HEADERS_FORM,
                headersForm | attributes.length << RecordLayout.ATTRIBUTES_LENGTH_SHIFT);
        LittleEndian.putInt(bytes, record + RecordLayout.CRC, checksumOfLast(record));
        count++;
        record = -1;
        completedEnd = end;
    }

    /**
     * Adds a record as its sender has encoded it, apart from the timestamp. The copy is checked against the sender's checksum after its own was computed, so
     * no change of the bytes can fall between the two.
     *
     * @param start of a record with valid lengths and a timestamp of 0
     * @throws KeptlogException CHECKSUM_MISMATCH, TOO_MANY_MESSAGES, TOO_BIG_MESSAGE_PAYLOAD
     */
    public void addSent(byte[] body, int start, long originTimestampMicros) {
        requireRoomForMessage();
        requirePayloadFits(LittleEndian.getInt(body, start + RecordLayout.PAYLOAD_LENGTH));
        int copy = end;
        int timestamp = copy + RecordLayout.ORIGIN_TIMESTAMP;
        copy(body, start);
        LittleEndian.putLong(bytes, timestamp, originTimestampMicros);
        int stamped = checksumOfLast(copy);
        LittleEndian.putLong(bytes, timestamp, 0);
        if (checksumOfLast(copy) != LittleEndian.getInt(bytes, copy + RecordLayout.CRC)) {
            end = copy;
            completedEnd = copy;
            count--;
            throw new KeptlogException(
                    ErrorCode.CHECKSUM_MISMATCH, "A record does not match its checksum in the server's memory.");
        }
        LittleEndian.putLong(bytes, timestamp, originTimestampMicros);
        LittleEndian.putInt(bytes, copy + RecordLayout.CRC, stamped);
    }

    /**
     * Gives the last message other attributes.
     *
     * @param position of its record, counted from the first one
     */
    public void replaceLastAttributes(int position, EventAttributes replacement) {
        int last = HEAD_ROOM_BYTES + position;
        if (record >= 0 || last + LittleEndian.getInt(bytes, last + RecordLayout.LENGTH) != end) {
            throw new IllegalStateException("the last message does not begin at position " + position);
        }
        byte[] tail = replacement.encode();
        int formAndLength = LittleEndian.getInt(bytes, last + RecordLayout.HEADERS_FORM);
        end -= formAndLength >>> RecordLayout.ATTRIBUTES_LENGTH_SHIFT;
        reserve(tail.length);
        System.arraycopy(tail, 0, bytes, end, tail.length);
        end += tail.length;
        completedEnd = end;
        LittleEndian.putInt(bytes, last + RecordLayout.LENGTH, end - last);
        LittleEndian.putInt(
                bytes,
                last + RecordLayout.HEADERS_FORM,
                (byte) formAndLength | tail.length << RecordLayout.ATTRIBUTES_LENGTH_SHIFT);
        LittleEndian.putInt(bytes, last + RecordLayout.CRC, checksumOfLast(last));
    }

    private int checksumOfLast(int start) {
        crc.reset();
        crc.update(bytes, start + RecordLayout.ID_LOW, end - start - RecordLayout.ID_LOW);
        return (int) crc.getValue();
    }

    private void requireRoomForMessage() {
        if (count == Limits.MESSAGES_PER_BATCH_MAX) {
            throw new KeptlogException(
                    ErrorCode.TOO_MANY_MESSAGES,
                    "A batch can have at most " + Limits.MESSAGES_PER_BATCH_MAX + " messages.",
                    "messages");
        }
    }

    private static void requirePayloadFits(long length) {
        if (length > Limits.PAYLOAD_MAX_BYTES) {
            throw new KeptlogException(
                    ErrorCode.TOO_BIG_MESSAGE_PAYLOAD,
                    "The payload can have at most " + Limits.PAYLOAD_MAX_BYTES + " bytes.",
                    "payload");
        }
    }

    /**
     * Adds a message of another batch as it is.
     *
     * @param position of its record, counted from the first one
     */
    public void copy(MessageBatch from, int position) {
        copy(from.bytes(), from.bodyOffset() + position);
    }

    /** Adds a stored record as it is. */
    public void copy(byte[] stored) {
        copy(stored, 0);
    }

    private void copy(byte[] from, int start) {
        if (record >= 0) {
            throw new IllegalStateException("the previous message has not ended");
        }
        int length = LittleEndian.getInt(from, start + RecordLayout.LENGTH);
        reserve(length);
        System.arraycopy(from, start, bytes, end, length);
        end += length;
        completedEnd = end;
        count++;
    }

    /** The complete messages as one batch, without a message that has not ended. */
    public MessageBatch build() {
        if (count == 0) {
            throw new KeptlogException(
                    ErrorCode.INVALID_MESSAGES_COUNT, "'messages' must contain at least one message.", "messages");
        }
        if (record < 0) {
            LittleEndian.putLong(bytes, end, 0);
        }
        crc.reset();
        crc.update(bytes, HEAD_ROOM_BYTES, bodyLength());
        return new MessageBatch(
                bytes, HEAD_ROOM_BYTES, bodyLength(), count, (int) crc.getValue(), null, MessageBatch.ANY_OFFSET);
    }

    /** Drops the complete messages; a message that has not ended stays. */
    public void reset() {
        if (record >= 0) {
            int open = end - record;
            System.arraycopy(bytes, record, bytes, HEAD_ROOM_BYTES, open);
            payloadBase -= record - HEAD_ROOM_BYTES;
            record = HEAD_ROOM_BYTES;
            end = HEAD_ROOM_BYTES + open;
        } else {
            end = HEAD_ROOM_BYTES;
        }
        completedEnd = HEAD_ROOM_BYTES;
        count = 0;
    }

    /** Returns the array to the pool, which makes the batch invalid. Can be called several times. */
    @Override
    public void close() {
        byte[] old = bytes;
        bytes = EMPTY;
        end = HEAD_ROOM_BYTES;
        completedEnd = HEAD_ROOM_BYTES;
        record = -1;
        count = 0;
        if (old.length > 0) {
            pool.give(old);
        }
    }

    private static final byte[] EMPTY = new byte[0];

    private void reserve(int more) {
        long needed = (long) end + more + TAIL_ROOM_BYTES;
        if (needed > bytes.length) {
            grow(needed);
        }
    }

    private void grow(long needed) {
        if (bytes.length == 0) {
            throw new IllegalStateException("closed");
        }
        if (needed > CAPACITY_MAX_BYTES) {
            throw new KeptlogException(
                    ErrorCode.PAYLOAD_TOO_LARGE,
                    "A batch can have at most " + Limits.BATCH_MAX_BYTES + " stored bytes.",
                    "messages");
        }
        int wanted = (int) Math.min(CAPACITY_MAX_BYTES, Math.max(needed, bytes.length * 2L));
        memory.accept(BufferPool.lengthFor(wanted) - bytes.length);
        byte[] larger = pool.take(wanted);
        System.arraycopy(bytes, HEAD_ROOM_BYTES, larger, HEAD_ROOM_BYTES, end - HEAD_ROOM_BYTES);
        pool.give(bytes);
        bytes = larger;
    }
}
