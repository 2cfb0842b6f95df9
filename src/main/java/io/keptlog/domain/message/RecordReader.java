// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain.message;

import com.google.common.base.Ascii;
import com.google.common.primitives.Bytes;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.message.MessageBatch.LittleEndian;
import io.keptlog.domain.message.Slice.RecordRun;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.List;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * Iterates over the messages of a {@link RecordRun} without creating an object for each: {@link #next} moves to the next message, the other
 * methods read the current one. Valid while the slice of the run is open. If the lengths in a record are inconsistent, {@link #next} throws
 * PARTITION_DAMAGED; nothing outside the run is ever read. Not thread-safe.
 */
public final class RecordReader {
    private final RecordRun run;
    private final MemorySegment records;

    /** The same bytes. Until the optimising compiler has got to a reader, it reads a buffer several times as fast as a segment. */
    private final ByteBuffer numbers;

    private final long limit;
    private int index = -1;
    private long record;
    private long next;
    private int headersLength;
    private int payloadLength;
    private int headersForm;
    private int attributesLength;

    public RecordReader(RecordRun run) {
        this.run = run;
        this.records = run.records();
        this.numbers = records.asByteBuffer().order(ByteOrder.LITTLE_ENDIAN);
        this.limit = records.byteSize();
    }

    /** Moves to the next message; false if there is none. */
    public boolean next() {
        if (index + 1 >= run.count()) {
            return false;
        }
        record = next;
        index++;
        if (limit - record < RecordLayout.HEADER_BYTES) {
            throw damaged();
        }
        long length = Integer.toUnsignedLong(u32(record + RecordLayout.LENGTH));
        headersLength = u32(record + RecordLayout.HEADERS_LENGTH);
        payloadLength = u32(record + RecordLayout.PAYLOAD_LENGTH);
        int formAndLength = u32(record + RecordLayout.HEADERS_FORM);
        headersForm = (byte) formAndLength;
        attributesLength = formAndLength >>> RecordLayout.ATTRIBUTES_LENGTH_SHIFT;
        boolean fits = headersLength >= 0
                && payloadLength >= 0
                && length == (long) RecordLayout.HEADER_BYTES + headersLength + payloadLength + attributesLength
                && length <= limit - record
                && headersForm >= RecordLayout.FORM_NONE
                && headersForm <= RecordLayout.FORM_RAW;
        if (!fits) {
            throw damaged();
        }
        next = record + length;
        return true;
    }

    private KeptlogException damaged() {
        return new KeptlogException(
                ErrorCode.PARTITION_DAMAGED,
                "The message at offset " + offset() + " is damaged: its lengths are wrong.");
    }

    public long offset() {
        return run.firstOffset() + index;
    }

    /** Append time, microseconds since the epoch. */
    public long timestampMicros() {
        return run.appendTimeMicros();
    }

    /** The client's timestamp, microseconds since the epoch. */
    public long originTimestampMicros() {
        return u64(record + RecordLayout.ORIGIN_TIMESTAMP);
    }

    public long idHigh() {
        return u64(record + RecordLayout.ID_HIGH);
    }

    public long idLow() {
        return u64(record + RecordLayout.ID_LOW);
    }

    /** The stored CRC32C. */
    public int crc() {
        return u32(record + RecordLayout.CRC);
    }

    /** The memory to which the positions below refer. */
    public MemorySegment records() {
        return records;
    }

    /** One of the FORM_ constants of {@link RecordLayout}. */
    public int headersForm() {
        return headersForm;
    }

    public long headersPosition() {
        return record + RecordLayout.HEADER_BYTES;
    }

    public int headersLength() {
        return headersLength;
    }

    public long payloadPosition() {
        return record + RecordLayout.HEADER_BYTES + headersLength;
    }

    public int payloadLength() {
        return payloadLength;
    }

    /** 0 for a message without a key, a time of delivery, a content type and event headers. They follow the payload. */
    public int attributesLength() {
        return attributesLength;
    }

    /** The key, or null. Cheaper than {@link #attributes}. */
    public byte @Nullable [] key() {
        long at = next - attributesLength;
        int length = valueLength(at, RecordLayout.ATTRIBUTE_KEY);
        return length < 0 ? null : copy(at + RecordLayout.ATTRIBUTE_PREFIX_BYTES, length);
    }

    /** Unix milliseconds, or {@link EventAttributes#AT_ONCE}. Allocates nothing. */
    public long deliverAtMillis() {
        long at = behind(next - attributesLength, RecordLayout.ATTRIBUTE_KEY);
        int length = valueLength(at, RecordLayout.ATTRIBUTE_DELIVER_AT);
        if (length < 0) {
            return EventAttributes.AT_ONCE;
        }
        if (length != Long.BYTES) {
            throw damaged();
        }
        return u64(at + RecordLayout.ATTRIBUTE_PREFIX_BYTES);
    }

    /** False if the message has another {@link Routing.Recipient} than this group. Allocates nothing. */
    public boolean isFor(int groupId) {
        long at = behindKeyAndTime();
        return valueLength(at, RecordLayout.ATTRIBUTE_RECIPIENT) != Integer.BYTES
                || u32(at + RecordLayout.ATTRIBUTE_PREFIX_BYTES) == groupId;
    }

    /** See {@link EventAttributes#routingKey}. */
    public byte @Nullable [] routingKey() {
        byte[] key = key();
        JobOptions.Name name = key == null ? jobOptions().name() : null;
        return name == null ? key : name.bytes();
    }

    /** Returns {@link JobOptions#NONE}, and allocates nothing, if the message has no options. */
    public JobOptions jobOptions() {
        long at = behindKeyAndTime();
        int length = valueLength(at, RecordLayout.ATTRIBUTE_JOB_OPTIONS);
        if (length < 0) {
            return JobOptions.NONE;
        }
        JobOptions options = JobOptionsCodec.read(copy(at + RecordLayout.ATTRIBUTE_PREFIX_BYTES, length));
        if (options == null) {
            throw damaged();
        }
        return options;
    }

    /**
     * Returns the value of the first event header with this name, or null if there is none. It copies nothing, so the
     * value is valid only while the slice is open.
     *
     * @param name in lower case. The case of the stored name does not matter
     */
    @Nullable
    ByteBuffer header(byte[] name) {
        boolean found = false;
        for (long at = next - attributesLength; next - at >= RecordLayout.ATTRIBUTE_PREFIX_BYTES; ) {
            int type = numbers.get((int) at);
            int length = valueLength(at, type);
            at += RecordLayout.ATTRIBUTE_PREFIX_BYTES;
            if (found) {
                return numbers.slice((int) at, length);
            }
            found = type == RecordLayout.ATTRIBUTE_HEADER_NAME && length == name.length && spells(at, name);
            at += length;
        }
        return null;
    }

    private boolean spells(long at, byte[] lowerCase) {
        for (int i = 0; i < lowerCase.length; i++) {
            if (Ascii.toLowerCase((char) numbers.get((int) at + i)) != lowerCase[i]) {
                return false;
            }
        }
        return true;
    }

    /** Returns the position of the attribute that only the server writes, if the message has one. */
    private long behindKeyAndTime() {
        return behind(behind(next - attributesLength, RecordLayout.ATTRIBUTE_KEY), RecordLayout.ATTRIBUTE_DELIVER_AT);
    }

    /** Steps over an attribute of this type, if one begins at the position. */
    private long behind(long at, int type) {
        int length = valueLength(at, type);
        return length < 0 ? at : at + RecordLayout.ATTRIBUTE_PREFIX_BYTES + length;
    }

    /** -1 unless an attribute of this type begins at the position. */
    private int valueLength(long at, int type) {
        long room = next - at - RecordLayout.ATTRIBUTE_PREFIX_BYTES;
        if (room < 0 || numbers.get((int) at) != type) {
            return -1;
        }
        int length = numbers.getChar((int) at + 1);
        if (length > room) {
            throw damaged();
        }
        return length;
    }

    /** All attributes, as they were stored. */
    public EventAttributes attributes() {
        if (attributesLength == 0) {
            return EventAttributes.NONE;
        }
        EventAttributes attributes = EventAttributes.decode(copy(next - attributesLength, attributesLength));
        if (attributes == null) {
            throw damaged();
        }
        return attributes;
    }

    /** The length of the whole record. */
    public int recordLength() {
        return (int) (next - record);
    }

    /** Copies the whole record, which has {@link #recordLength} bytes. */
    public void copyRecord(byte[] to, int at) {
        numbers.get((int) record, to, at, recordLength());
    }

    /**
     * The whole record with these attributes.
     *
     * @param attributes its own, or fewer. The record is then a copy with a new checksum
     */
    public MemorySegment recordWith(EventAttributes attributes) {
        if (attributes.storedLength() == attributesLength) {
            return records.asSlice(record, next - record);
        }
        byte[] tail = attributes.encode();
        int kept = (int) (next - record) - attributesLength;
        byte[] changed = Bytes.concat(copy(record, kept), tail);
        LittleEndian.putInt(changed, RecordLayout.LENGTH, changed.length);
        LittleEndian.putInt(
                changed, RecordLayout.HEADERS_FORM, headersForm | tail.length << RecordLayout.ATTRIBUTES_LENGTH_SHIFT);
        var crc = new CRC32C();
        crc.update(changed, RecordLayout.ID_LOW, changed.length - RecordLayout.ID_LOW);
        LittleEndian.putInt(changed, RecordLayout.CRC, (int) crc.getValue());
        return MemorySegment.ofArray(changed);
    }

    /** Iggy's user headers in the form of an event's headers, in which numbers are text. An event shows them before its own. */
    public List<EventAttributes.Header> userHeadersAsText() {
        return headersLength == 0 ? List.of() : UserHeaderForms.asEventHeaders(copy(headersPosition(), headersLength));
    }

    private byte[] copy(long position, int length) {
        var bytes = new byte[length];
        numbers.get((int) position, bytes);
        return bytes;
    }

    private int u32(long position) {
        return numbers.getInt((int) position);
    }

    private long u64(long position) {
        return numbers.getLong((int) position);
    }
}
