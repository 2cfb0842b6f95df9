// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.math.BigInteger;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.security.SecureRandom;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.atomic.AtomicLong;
import java.util.regex.Pattern;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/** Makes a message into the record that the server stores. Keptlog's docs/formats.md has the layout. Thread-safe. */
final class Records {
    static final String TYPE = "application/vnd.keptlog.records";
    static final int VERSION = 1;

    static final int CRC = 4;
    static final int ID_LOW = 8;
    static final int ID_HIGH = 16;
    static final int PAYLOAD_LENGTH = 32;
    static final int USER_HEADERS_LENGTH = 36;
    /** In the upper three bytes of this u32. */
    static final int ATTRIBUTES_LENGTH = 40;

    static final int HEADER_BYTES = 44;

    static final int KEY = 1;
    static final int CONTENT_TYPE = 2;
    static final int HEADER_NAME = 3;
    static final int HEADER_VALUE = 4;
    static final int DELIVER_AT = 5;
    static final int ATTRIBUTE_PREFIX_BYTES = 3;

    private static final int ATTRIBUTES_MAX_BYTES = (1 << 24) - 1;
    private static final byte[] NOTHING = {};
    private static final int ID_BITS = 128;
    private static final Pattern DECIMAL_ID = Pattern.compile("\\d{1,39}");
    private static final Pattern HEX_ID =
            Pattern.compile("\\p{XDigit}{32}|\\p{XDigit}{8}(-\\p{XDigit}{4}){3}-\\p{XDigit}{12}");
    private static final Instant LAST_MILLI = Instant.ofEpochMilli(Long.MAX_VALUE);

    /** Ids step through all 62-bit numbers from a random start, so those of one process never repeat. */
    private static final long STEP_LOW = 0x9E37_79B9_7F4A_7C15L;

    private static final long STEP_HIGH = 0xD1B5_4A32_D192_ED03L;
    private static final long UUID_VERSION = 0x4000;
    private static final long UUID_VARIANT = Long.MIN_VALUE;
    private static final SecureRandom RANDOM = new SecureRandom();
    private static final long FIRST_LOW = RANDOM.nextLong();
    private static final long FIRST_HIGH = RANDOM.nextLong();
    private static final AtomicLong IDS = new AtomicLong();

    private record Attribute(int type, byte[] value) {}

    private Records() {}

    /** Null if a record cannot hold the message, because it has job options, its id is none or an attribute is far too long. */
    static byte @Nullable [] of(Message message) {
        if (!message.jobOptions().isEmpty()) {
            return null;
        }
        UUID id = storedId(message);
        byte[] attributes = attributes(message);
        if (id == null || attributes == null) {
            return null;
        }
        byte[] payload = message.payload();
        byte[] record = new byte[Math.addExact(HEADER_BYTES + attributes.length, payload.length)];
        ByteBuffer out = littleEndian(record).putInt(0, record.length);
        out.putLong(ID_LOW, id.getLeastSignificantBits()).putLong(ID_HIGH, id.getMostSignificantBits());
        out.putInt(PAYLOAD_LENGTH, payload.length).putInt(ATTRIBUTES_LENGTH, attributes.length << Byte.SIZE);
        System.arraycopy(payload, 0, record, HEADER_BYTES, payload.length);
        System.arraycopy(attributes, 0, record, HEADER_BYTES + payload.length, attributes.length);
        out.putInt(CRC, checksum(record, ID_LOW, record.length));
        return record;
    }

    /** Returns the message's own id, or else a new one. It is zero if the server draws it, and null if it is not valid. */
    static @Nullable UUID storedId(Message message) {
        BigInteger id = message.id() == null ? BigInteger.ZERO : id(message.id());
        if (id == null) {
            return null;
        }
        // With an idempotency key, the server draws the id. It then knows that the id of a repeat may differ.
        if (id.signum() != 0 || message.idempotencyKey() != null) {
            return new UUID(id.shiftRight(Long.SIZE).longValue(), id.longValue());
        }
        long step = IDS.getAndIncrement();
        // Like the server's ids, this is a version 4 UUID that begins with the time, by which a search finds its job.
        return new UUID(
                System.currentTimeMillis() << 16 | UUID_VERSION | ((FIRST_HIGH + step * STEP_HIGH) & 0xFFF),
                UUID_VARIANT | ((FIRST_LOW + step * STEP_LOW) & (-1L >>> 2)));
    }

    private static @Nullable BigInteger id(String text) {
        if (DECIMAL_ID.matcher(text).matches()) {
            var id = new BigInteger(text);
            return id.bitLength() <= ID_BITS ? id : null;
        }
        return HEX_ID.matcher(text).matches() ? new BigInteger(text.replace("-", ""), 16) : null;
    }

    private static byte @Nullable [] attributes(Message message) {
        byte[] key = message.keyBytes();
        byte[] time = time(message.deliverAt());
        String type = message.contentType();
        if (key == null && time == null && type == null && message.headers().isEmpty()) {
            return NOTHING;
        }
        List<Attribute> all = new ArrayList<>();
        if (key != null) {
            all.add(new Attribute(KEY, key));
        }
        if (time != null) {
            all.add(new Attribute(DELIVER_AT, time));
        }
        if (type != null) {
            all.add(new Attribute(CONTENT_TYPE, type.getBytes(UTF_8)));
        }
        for (Header header : message.headers()) {
            all.add(new Attribute(HEADER_NAME, header.name().getBytes(UTF_8)));
            all.add(new Attribute(HEADER_VALUE, header.value()));
        }
        return joined(all);
    }

    private static byte @Nullable [] joined(List<Attribute> all) {
        int length = 0;
        for (Attribute one : all) {
            length += ATTRIBUTE_PREFIX_BYTES + one.value().length;
            if (one.value().length > Character.MAX_VALUE || length > ATTRIBUTES_MAX_BYTES) {
                return null;
            }
        }
        byte[] bytes = new byte[length];
        ByteBuffer out = littleEndian(bytes);
        for (Attribute one : all) {
            out.put((byte) one.type()).putChar((char) one.value().length).put(one.value());
        }
        return bytes;
    }

    /** Rounded up, so that no event comes early; null for no time. */
    private static byte @Nullable [] time(@Nullable Instant time) {
        if (time == null || !time.isAfter(Instant.EPOCH)) {
            return null;
        }
        long millis = time.isAfter(LAST_MILLI)
                ? Long.MAX_VALUE
                : time.plusNanos(999_999).toEpochMilli();
        return littleEndian(new byte[Long.BYTES]).putLong(millis).array();
    }

    static ByteBuffer littleEndian(byte[] bytes) {
        return ByteBuffer.wrap(bytes).order(ByteOrder.LITTLE_ENDIAN);
    }

    static int checksum(byte[] bytes, int from, int to) {
        var crc = new CRC32C();
        crc.update(bytes, from, to - from);
        return (int) crc.getValue();
    }
}
