// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.codec;

import static io.keptlog.domain.message.RecordLayout.HEADER_BYTES;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.message.EventAttributes;
import io.keptlog.domain.message.RecordLayout;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Arrays;
import java.util.zip.CRC32C;

/**
 * Parses a send in the {@link BinaryForm}. It trusts no length and no count, and a record can say only what an event in JSON can. For one batch; not
 * thread-safe.
 */
final class RecordsParser {
    static final int HEAD_BYTES = 8;

    private final byte[] body;
    private final ByteBuffer numbers;
    private final int end;

    private final MessageIds id;
    private final Receiver receiver;
    private final Place place = new Place();
    private final CRC32C crc = new CRC32C();
    /** Neighbours often have the same attributes, which are then parsed once. */
    private EventAttributes attributes = EventAttributes.NONE;

    private int attributesFrom;
    private int attributesTo;

    interface Receiver {
        /** @param requireChecksum must run before the event is used, unless the receiver checks the record itself */
        void record(EventAttributes attributes, byte[] payload, int from, int length, Runnable requireChecksum);
    }

    /**
     * @param end where the records end
     * @param id is set to each event's id before the receiver gets the event
     */
    RecordsParser(byte[] body, int end, MessageIds id, Receiver receiver) {
        this.body = body;
        this.numbers = ByteBuffer.wrap(body, 0, end).order(ByteOrder.LITTLE_ENDIAN);
        this.end = end;
        this.id = id;
        this.receiver = receiver;
    }

    /** Checks a body that has one batch, and returns the count of records that it declares. They begin at {@link #HEAD_BYTES}. */
    static long requireIntactSend(byte[] body, int length) {
        requireIntact(
                body,
                length,
                BinaryForm.SEND_MAGIC,
                "A body of the type " + BinaryForm.TYPE
                        + " must begin with KLS, a version and a count. To store it as one event, send split=none.");
        return Integer.toUnsignedLong(
                ByteBuffer.wrap(body).order(ByteOrder.LITTLE_ENDIAN).getInt(Integer.BYTES));
    }

    void parse(int from, long count) {
        int index = 0;
        for (int at = from; at < end; index++) {
            place.message("events", index);
            at = record(at);
        }
        if (index != count) {
            throw new KeptlogException(
                    ErrorCode.INVALID_FORMAT,
                    "The body says that it has " + count + " records, but has " + index + ".");
        }
    }

    /** Checks the magic number, the version and the checksum of a whole body. */
    static void requireIntact(byte[] body, int length, int magic, String ifOtherMagic) {
        ByteBuffer numbers = ByteBuffer.wrap(body, 0, length).order(ByteOrder.LITTLE_ENDIAN);
        int end = length - Integer.BYTES;
        if (end < HEAD_BYTES || numbers.getInt(0) << Byte.SIZE >>> Byte.SIZE != magic) {
            throw new KeptlogException(ErrorCode.INVALID_FORMAT, ifOtherMagic);
        }
        int version = numbers.getInt(0) >>> BinaryForm.VERSION_SHIFT;
        if (version != BinaryForm.VERSION) {
            throw new KeptlogException(
                    ErrorCode.UNSUPPORTED_MEDIA_TYPE,
                    "The body has version " + version + " of " + BinaryForm.TYPE + ", and this server knows version "
                            + BinaryForm.VERSION + ".");
        }
        var crc = new CRC32C();
        crc.update(body, 0, end);
        if ((int) crc.getValue() != numbers.getInt(end)) {
            throw new KeptlogException(
                    ErrorCode.CHECKSUM_MISMATCH,
                    "The body does not match its checksum, so it was changed or cut off on its way. Nothing was stored.");
        }
    }

    /** Returns where the next one begins. */
    private int record(int at) {
        if (end - at < HEADER_BYTES) {
            throw place.refuse(ErrorCode.INVALID_FORMAT, "The body ends within the header of this record.");
        }
        long length = u32(at + RecordLayout.LENGTH);
        if (length < HEADER_BYTES || length > end - at) {
            throw place.refuse(ErrorCode.INVALID_FORMAT, "A record of " + length + " bytes does not fit the body.");
        }
        int next = at + (int) length;
        try {
            receive(at, next);
        } catch (KeptlogException e) {
            // Damage can look like any other fault, so it is named first.
            requireChecksum(at, next);
            throw e;
        }
        return next;
    }

    private void receive(int at, int next) {
        if (numbers.getLong(at + RecordLayout.ORIGIN_TIMESTAMP) != 0
                || numbers.getInt(at + RecordLayout.HEADERS_LENGTH) != 0
                || body[at + RecordLayout.HEADERS_FORM] != RecordLayout.FORM_NONE) {
            throw place.refuse(
                    ErrorCode.INVALID_FORMAT,
                    "The timestamp, and the length and form of the user headers, must be 0 in a record that is sent.");
        }
        long payloadLength = u32(at + RecordLayout.PAYLOAD_LENGTH);
        long attributesLength = u32(at + RecordLayout.HEADERS_FORM) >>> Byte.SIZE;
        if (HEADER_BYTES + payloadLength + attributesLength != next - at) {
            throw place.refuse(
                    ErrorCode.INVALID_FORMAT, "The lengths of the payload and the attributes do not fill the record.");
        }
        id.set(numbers.getLong(at + RecordLayout.ID_HIGH), numbers.getLong(at + RecordLayout.ID_LOW));
        readAttributes(next - (int) attributesLength, next);
        receiver.record(attributes, body, at + HEADER_BYTES, (int) payloadLength, () -> requireChecksum(at, next));
    }

    private void readAttributes(int from, int to) {
        if (Arrays.equals(body, from, to, body, attributesFrom, attributesTo)) {
            return;
        }
        try {
            attributes = EventAttributes.ofSent(body, from, to);
        } catch (KeptlogException e) {
            throw place.refuse(e.code(), e.reason());
        }
        attributesFrom = from;
        attributesTo = to;
    }

    private long u32(int at) {
        return Integer.toUnsignedLong(numbers.getInt(at));
    }

    private void requireChecksum(int at, int next) {
        crc.reset();
        crc.update(body, at + RecordLayout.ID_LOW, next - at - RecordLayout.ID_LOW);
        if ((int) crc.getValue() != numbers.getInt(at + RecordLayout.CRC)) {
            throw place.refuse(ErrorCode.CHECKSUM_MISMATCH, "The record does not match its checksum.");
        }
    }
}
