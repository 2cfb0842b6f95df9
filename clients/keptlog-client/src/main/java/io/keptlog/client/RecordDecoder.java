// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import static io.keptlog.client.Records.ATTRIBUTE_PREFIX_BYTES;
import static io.keptlog.client.Records.HEADER_BYTES;
import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** Makes events of the {@link Records} in one array, and checks their checksums. No event refers to that array. Not thread-safe. */
final class RecordDecoder {
    private final byte[] bytes;
    private final ByteBuffer numbers;
    private int at;
    private int end;

    /** Neighbours mostly have the same content type, and then share its string. */
    private String contentType = "";

    private int contentTypeFrom;
    private int contentTypeTo;

    /** What the events of one run have in common. */
    record Run(int partition, Instant time, int deliveryCount) {}

    RecordDecoder(byte[] bytes) {
        this.bytes = bytes;
        this.numbers = Records.littleEndian(bytes);
        this.end = bytes.length;
    }

    /** The next records are those between these positions. */
    void select(int from, int to) {
        at = from;
        end = to;
    }

    boolean hasNext() {
        return at < end;
    }

    void skip() throws IOException {
        int length = end - at < HEADER_BYTES ? 0 : numbers.getInt(at);
        if (length < HEADER_BYTES || length > end - at) {
            throw DamagedReply.malformed("a record does not fit its section");
        }
        at += length;
    }

    Event next(Run run, long offset) throws IOException {
        int record = at;
        skip();
        if (Records.checksum(bytes, record + Records.ID_LOW, at) != numbers.getInt(record + Records.CRC)) {
            throw DamagedReply.mismatch("The event at offset " + offset + " of partition " + run.partition());
        }
        int userHeaders = numbers.getInt(record + Records.USER_HEADERS_LENGTH);
        int payload = numbers.getInt(record + Records.PAYLOAD_LENGTH);
        int attributes = numbers.getInt(record + Records.ATTRIBUTES_LENGTH) >>> Byte.SIZE;
        if (userHeaders < 0 || payload < 0 || (long) HEADER_BYTES + userHeaders + payload + attributes != at - record) {
            throw DamagedReply.malformed("the parts of a record do not fill it");
        }
        int payloadFrom = record + HEADER_BYTES + userHeaders;
        return new Event(
                run,
                offset,
                numbers.getLong(record + Records.ID_HIGH),
                numbers.getLong(record + Records.ID_LOW),
                Arrays.copyOfRange(bytes, payloadFrom, payloadFrom + payload),
                userHeaders == 0 && attributes == 0
                        ? Event.Attributes.NONE
                        : attributes(record + HEADER_BYTES, payloadFrom, payloadFrom + payload));
    }

    /** Skips attributes of a type that a later release has added. */
    private Event.Attributes attributes(int userHeadersFrom, int userHeadersTo, int attributesFrom) throws IOException {
        List<Header> headers = new ArrayList<>(0);
        if (userHeadersFrom < userHeadersTo) {
            headers.addAll(UserHeaders.asText(Arrays.copyOfRange(bytes, userHeadersFrom, userHeadersTo)));
        }
        byte[] key = null;
        String type = null;
        Instant deliverAt = null;
        String name = "";
        for (int next = attributesFrom; next < at; ) {
            int from = next + ATTRIBUTE_PREFIX_BYTES;
            if (from > at || numbers.getChar(next + 1) > at - from) {
                throw DamagedReply.malformed("an attribute does not fit its record");
            }
            int to = from + numbers.getChar(next + 1);
            switch (bytes[next]) {
                case Records.KEY -> key = Arrays.copyOfRange(bytes, from, to);
                case Records.DELIVER_AT -> deliverAt = time(from, to);
                case Records.CONTENT_TYPE -> type = contentType(from, to);
                case Records.HEADER_NAME -> name = new String(bytes, from, to - from, UTF_8);
                case Records.HEADER_VALUE -> headers.add(new Header(name, Arrays.copyOfRange(bytes, from, to)));
                default -> {}
            }
            next = to;
        }
        return new Event.Attributes(key, type, repeatsLast(headers), deliverAt);
    }

    private @Nullable Instant time(int from, int to) throws IOException {
        if (to - from != Long.BYTES) {
            throw DamagedReply.malformed("a time of delivery does not have 8 bytes");
        }
        long millis = numbers.getLong(from);
        return millis == 0 ? null : Instant.ofEpochMilli(millis);
    }

    private String contentType(int from, int to) {
        if (!Arrays.equals(bytes, from, to, bytes, contentTypeFrom, contentTypeTo)) {
            contentType = new String(bytes, from, to - from, UTF_8);
            contentTypeFrom = from;
            contentTypeTo = to;
        }
        return contentType;
    }

    /** The order that {@link Event#headers} promises. */
    private static List<Header> repeatsLast(List<Header> headers) {
        if (headers.size() <= 2) {
            return headers.isEmpty() ? List.of() : List.copyOf(headers);
        }
        Set<String> names = new HashSet<>();
        List<Header> ordered = new ArrayList<>(headers.size());
        List<Header> repeats = new ArrayList<>(0);
        for (Header header : headers) {
            (names.add(header.name()) ? ordered : repeats).add(header);
        }
        ordered.addAll(repeats);
        return List.copyOf(ordered);
    }
}
