// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain.message;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.common.base.Ascii;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * What a message has besides its payload and Iggy's user headers. The arrays are not copied and must not change.
 *
 * @param key null for a message without one; an empty key is a key
 * @param headers in the order in which they were sent; a name may occur several times
 * @param deliverAtMillis the Unix time before which no group hands the message out, or {@link #AT_ONCE}
 * @param routing null for everything that a client has sent. It does not count towards {@link #MAX_BYTES}
 * @param jobOptions empty for a copy, which has a routing instead. They do not count towards {@link #MAX_BYTES} either
 */
public record EventAttributes(
        byte @Nullable [] key,
        @Nullable String contentType,
        List<Header> headers,
        long deliverAtMillis,
        @Nullable Routing routing,
        JobOptions jobOptions) {
    public static final long AT_ONCE = 0;
    /** For the key, the content type, and each name and value of a header. */
    public static final int VALUE_MAX_BYTES = 8 << 10;
    /** For all of them together, as stored. The time of delivery does not count. */
    public static final int MAX_BYTES = 128 << 10;

    /** Begins the names of the headers into which a longer attribute of an SQS message is cut. They don't count towards {@link #MAX_BYTES}. */
    public static final String PART_OF = "keptlog-sqs-part-";

    private static final byte[] PART_OF_BYTES = PART_OF.getBytes(UTF_8);
    /** The largest SQS message, and the names of its parts. */
    private static final int PARTS_MAX_BYTES = (1 << 20) + (256 << 10);

    public static final EventAttributes NONE = new EventAttributes(null, null, List.of());

    public EventAttributes(byte @Nullable [] key, @Nullable String contentType, List<Header> headers) {
        this(key, contentType, headers, AT_ONCE);
    }

    public EventAttributes(
            byte @Nullable [] key, @Nullable String contentType, List<Header> headers, long deliverAtMillis) {
        this(key, contentType, headers, deliverAtMillis, null, JobOptions.NONE);
    }

    /** @throws KeptlogException INVALID_KEY_VALUE_LENGTH, INVALID_HEADER_VALUE, TOO_BIG_USER_HEADERS */
    public EventAttributes(
            byte @Nullable [] key,
            @Nullable String contentType,
            List<Header> headers,
            long deliverAtMillis,
            @Nullable Routing routing,
            JobOptions jobOptions) {
        if (routing != null && !jobOptions.isEmpty()) {
            throw new KeptlogException(ErrorCode.INVALID_FORMAT, "The copy of a message cannot have job options.");
        }
        if (key != null) {
            requireShort(key.length, "A key", ErrorCode.INVALID_KEY_VALUE_LENGTH, "key");
        }
        if (contentType != null) {
            requireShort(utf8(contentType).length, "A content type", ErrorCode.INVALID_HEADER_VALUE, "content_type");
        }
        long length = storedLength(key, contentType, headers);
        if (length > MAX_BYTES && length > MAX_BYTES + Math.min(PARTS_MAX_BYTES, partsLength(headers))) {
            throw tooLong();
        }
        this.key = key;
        this.contentType = contentType;
        this.headers = List.copyOf(headers);
        this.deliverAtMillis = deliverAtMillis;
        this.routing = routing;
        this.jobOptions = jobOptions;
    }

    private static long partsLength(List<Header> headers) {
        return storedLength(null, null, headers.stream().filter(Header::isPart).toList());
    }

    private static KeptlogException tooLong() {
        return new KeptlogException(
                ErrorCode.TOO_BIG_USER_HEADERS,
                "The key, the content type and the headers of an event can have at most " + MAX_BYTES
                        + " bytes together.",
                "headers");
    }

    public record Header(byte[] name, byte[] value) {
        /** @throws KeptlogException INVALID_HEADER_KEY, INVALID_HEADER_VALUE */
        public Header {
            requireShort(name.length, "A header's name", ErrorCode.INVALID_HEADER_KEY, "headers");
            requireShort(value.length, "A header's value", ErrorCode.INVALID_HEADER_VALUE, "headers");
        }

        public boolean isPart() {
            return name.length > PART_OF_BYTES.length && Arrays.mismatch(name, PART_OF_BYTES) == PART_OF_BYTES.length;
        }
    }

    private static void requireShort(int length, String what, ErrorCode code, String field) {
        if (length > VALUE_MAX_BYTES) {
            throw new KeptlogException(
                    code, what + " can have at most " + VALUE_MAX_BYTES + " bytes, not " + length + ".", field);
        }
    }

    /**
     * With what a request says about all its events: its key and its job options replace these, and its headers are added where none has their name.
     * The same object if that changes nothing.
     */
    public EventAttributes with(EventAttributes shared) {
        if (shared.key == null && shared.headers.isEmpty() && shared.jobOptions.isEmpty()) {
            return this;
        }
        List<Header> all = new ArrayList<>(headers);
        for (Header header : shared.headers) {
            if (!hasHeaderNamedLike(header)) {
                all.add(header);
            }
        }
        return new EventAttributes(
                shared.key == null ? key : shared.key,
                contentType,
                all,
                deliverAtMillis,
                null,
                jobOptions.with(shared.jobOptions));
    }

    private boolean hasHeaderNamedLike(Header other) {
        for (Header own : headers) {
            if (equalIgnoringCase(own.name, other.name)) {
                return true;
            }
        }
        return false;
    }

    /** Compares the names of headers as HTTP does, without allocating anything. */
    static boolean equalIgnoringCase(byte[] one, byte[] other) {
        if (one.length != other.length) {
            return false;
        }
        for (int i = 0; i < one.length; i++) {
            if (Ascii.toLowerCase((char) one[i]) != Ascii.toLowerCase((char) other[i])) {
                return false;
            }
        }
        return true;
    }

    public EventAttributes withKey(byte @Nullable [] newKey) {
        return new EventAttributes(newKey, contentType, headers, deliverAtMillis, null, jobOptions);
    }

    public EventAttributes withContentType(@Nullable String newContentType) {
        return new EventAttributes(key, newContentType, headers, deliverAtMillis, null, jobOptions);
    }

    public EventAttributes withDeliverAt(long millis) {
        return new EventAttributes(key, contentType, headers, millis, null, jobOptions);
    }

    /** Returns the attributes of a copy, which has no job options. */
    public EventAttributes withRouting(Routing newRouting) {
        return new EventAttributes(key, contentType, headers, deliverAtMillis, newRouting, JobOptions.NONE);
    }

    public EventAttributes withJobOptions(JobOptions options) {
        return new EventAttributes(key, contentType, headers, deliverAtMillis, null, options);
    }

    /** Returns the bytes that choose the event's partition: its key, or else its job's name, or null if it has neither. */
    public byte @Nullable [] routingKey() {
        JobOptions.Name name = jobOptions.name();
        return key == null && name != null ? name.bytes() : key;
    }

    /**
     * Gives a job that has a name but no key its name as the key. Until {@code Format.BEGUN_JOBS} is in use, only a key
     * keeps the jobs of a name apart.
     */
    public EventAttributes keyedByName() {
        JobOptions.Name name = jobOptions.name();
        return key == null && name != null ? withKey(name.bytes()) : this;
    }

    /** Returns the attributes of a job that has expired long ago. It has no name, but goes to the same partition. */
    public EventAttributes withdrawn() {
        return keyedByName()
                .withDeliverAt(1)
                .withJobOptions(JobOptions.NONE.withExpires(1).meantFor(1));
    }

    /** The bytes that these attributes add to a record. */
    public int storedLength() {
        return (int) storedLength(key, contentType, headers)
                + RoutingCodec.storedLength(routing)
                + JobOptionsCodec.storedLength(jobOptions)
                + (deliverAtMillis == AT_ONCE ? 0 : RecordLayout.ATTRIBUTE_PREFIX_BYTES + Long.BYTES);
    }

    private static long storedLength(byte @Nullable [] key, @Nullable String contentType, List<Header> headers) {
        int prefix = RecordLayout.ATTRIBUTE_PREFIX_BYTES;
        long length = (key == null ? 0L : prefix + key.length)
                + (contentType == null ? 0 : prefix + utf8(contentType).length);
        for (Header header : headers) {
            length += 2 * prefix + header.name.length + header.value.length;
        }
        return length;
    }

    /** The stored form; see {@link RecordLayout}. */
    byte[] encode() {
        ByteBuffer out = ByteBuffer.allocate(storedLength()).order(ByteOrder.LITTLE_ENDIAN);
        if (key != null) {
            put(out, RecordLayout.ATTRIBUTE_KEY, key);
        }
        if (deliverAtMillis != AT_ONCE) {
            out.put((byte) RecordLayout.ATTRIBUTE_DELIVER_AT)
                    .putChar((char) Long.BYTES)
                    .putLong(deliverAtMillis);
        }
        if (routing != null) {
            RoutingCodec.write(routing, out);
        }
        if (!jobOptions.isEmpty()) {
            put(out, RecordLayout.ATTRIBUTE_JOB_OPTIONS, JobOptionsCodec.value(jobOptions));
        }
        if (contentType != null) {
            put(out, RecordLayout.ATTRIBUTE_CONTENT_TYPE, utf8(contentType));
        }
        for (Header header : headers) {
            put(out, RecordLayout.ATTRIBUTE_HEADER_NAME, header.name);
            put(out, RecordLayout.ATTRIBUTE_HEADER_VALUE, header.value);
        }
        return out.array();
    }

    private static void put(ByteBuffer out, int type, byte[] value) {
        out.put((byte) type).putChar((char) value.length).put(value);
    }

    private static byte[] utf8(String text) {
        return text.getBytes(UTF_8);
    }

    /**
     * Attributes that a client has encoded. They must be exactly what the server would store for them, because readers rely on their order.
     *
     * @throws KeptlogException INVALID_FORMAT, and what the constructor throws
     */
    public static EventAttributes ofSent(byte[] body, int from, int to) {
        if (to - from > MAX_BYTES + RecordLayout.ATTRIBUTE_PREFIX_BYTES + Long.BYTES) {
            throw tooLong();
        }
        int keyFrom = from + RecordLayout.ATTRIBUTE_PREFIX_BYTES;
        // Most events that have attributes have only a key, which needs no parsing.
        if (keyFrom <= to
                && body[from] == RecordLayout.ATTRIBUTE_KEY
                && ByteBuffer.wrap(body).order(ByteOrder.LITTLE_ENDIAN).getChar(from + 1) == to - keyFrom) {
            return NONE.withKey(Arrays.copyOfRange(body, keyFrom, to));
        }
        byte[] sent = Arrays.copyOfRange(body, from, to);
        EventAttributes parsed = parse(sent);
        if (parsed == null
                || parsed.routing != null
                || !parsed.jobOptions.isEmpty()
                || parsed.deliverAtMillis < 0
                || !Arrays.equals(parsed.encode(), sent)) {
            throw new KeptlogException(
                    ErrorCode.INVALID_FORMAT,
                    "The attributes must be, in this order and each if there is one: a key, a time of delivery after 1970, a content type in UTF-8, and the names and values of headers.");
        }
        return parsed;
    }

    /** Returns null if the bytes are not attributes. */
    static @Nullable EventAttributes decode(byte[] stored) {
        try {
            return parse(stored);
        } catch (KeptlogException impossibleLength) {
            return null;
        }
    }

    private static @Nullable EventAttributes parse(byte[] stored) {
        ByteBuffer in = ByteBuffer.wrap(stored).order(ByteOrder.LITTLE_ENDIAN);
        byte[] key = null;
        String contentType = null;
        long deliverAtMillis = AT_ONCE;
        Routing routing = null;
        JobOptions jobOptions = JobOptions.NONE;
        var headers = new ArrayList<Header>();
        try {
            while (in.hasRemaining()) {
                int type = in.get();
                byte[] value = value(in);
                if (type == RecordLayout.ATTRIBUTE_KEY) {
                    key = value;
                } else if (type == RecordLayout.ATTRIBUTE_DELIVER_AT && value.length == Long.BYTES) {
                    deliverAtMillis = ByteBuffer.wrap(value)
                            .order(ByteOrder.LITTLE_ENDIAN)
                            .getLong();
                } else if (type == RecordLayout.ATTRIBUTE_CONTENT_TYPE) {
                    contentType = new String(value, UTF_8);
                } else if (type == RecordLayout.ATTRIBUTE_HEADER_NAME
                        && in.get() == RecordLayout.ATTRIBUTE_HEADER_VALUE) {
                    headers.add(new Header(value, value(in)));
                } else if (type == RecordLayout.ATTRIBUTE_JOB_OPTIONS) {
                    jobOptions = JobOptionsCodec.read(value);
                    if (jobOptions == null) {
                        return null;
                    }
                } else {
                    routing = RoutingCodec.read(type, value);
                    if (routing == null) {
                        return null;
                    }
                }
            }
            return new EventAttributes(key, contentType, headers, deliverAtMillis, routing, jobOptions);
        } catch (BufferUnderflowException cutOff) {
            return null;
        }
    }

    private static byte[] value(ByteBuffer in) {
        byte[] value = new byte[in.getChar()];
        in.get(value);
        return value;
    }
}
