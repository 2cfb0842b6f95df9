// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain.message;

import static java.nio.charset.StandardCharsets.US_ASCII;

import com.google.common.base.Utf8;
import com.google.common.primitives.Bytes;
import io.keptlog.domain.Limits;
import io.keptlog.domain.message.EventAttributes.Header;
import java.io.ByteArrayOutputStream;
import java.math.BigInteger;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Translates between Iggy's typed user headers, in their stored form ({@link RecordLayout}), and the headers of an event. */
public final class UserHeaderForms {
    /** The name under which an event shows raw user headers that are not in Iggy's form, such as encrypted ones. */
    private static final byte[] OPAQUE = "user_headers".getBytes(US_ASCII);

    private UserHeaderForms() {}

    /** One key or value as Iggy stores it. */
    private record Part(HeaderKind kind, byte[] bytes) {
        /** Numbers and booleans become their text. */
        byte[] asText() {
            ByteBuffer in = ByteBuffer.wrap(bytes).order(ByteOrder.LITTLE_ENDIAN);
            Object value = switch (kind) {
                case RAW, STRING -> null;
                case BOOL -> bytes[0] != 0;
                case INT8, INT16, INT32, INT64, INT128 -> new BigInteger(reversed());
                case UINT8, UINT16, UINT32, UINT64, UINT128 -> new BigInteger(1, reversed());
                case FLOAT32 -> Float.toString(in.getFloat());
                case FLOAT64 -> Double.toString(in.getDouble());
            };
            return value == null ? bytes : value.toString().getBytes(US_ASCII);
        }

        private byte[] reversed() {
            byte[] bigEndian = bytes.clone();
            Bytes.reverse(bigEndian);
            return bigEndian;
        }
    }

    /** User headers as the headers of an event.  */
    static List<Header> asEventHeaders(byte[] userHeaders) {
        ByteBuffer in = ByteBuffer.wrap(userHeaders).order(ByteOrder.LITTLE_ENDIAN);
        var headers = new ArrayList<Header>();
        while (in.hasRemaining()) {
            Part name = part(in);
            Part value = name == null ? null : part(in);
            if (name == null || value == null) {
                return opaque(userHeaders);
            }
            headers.add(new Header(name.asText(), value.asText()));
        }
        return headers;
    }

    /** In as many pieces as their length needs. */
    private static List<Header> opaque(byte[] bytes) {
        var pieces = new ArrayList<Header>();
        for (int at = 0; at < bytes.length; at += EventAttributes.VALUE_MAX_BYTES) {
            int end = Math.min(bytes.length, at + EventAttributes.VALUE_MAX_BYTES);
            pieces.add(new Header(OPAQUE, Arrays.copyOfRange(bytes, at, end)));
        }
        return pieces;
    }

    private static @Nullable Part part(ByteBuffer in) {
        if (in.remaining() < HeaderKind.PREFIX_BYTES) {
            return null;
        }
        HeaderKind kind = HeaderKind.ofCode(in.get()).orElse(null);
        int length = in.getInt();
        if (kind == null || !kind.takes(length) || length > in.remaining()) {
            return null;
        }
        byte[] bytes = new byte[length];
        in.get(bytes);
        return new Part(kind, bytes);
    }

    /** Those headers of an event that fit, as user headers of the kind string, or raw where they are not UTF-8. */
    public static byte[] asUserHeaders(List<Header> headers) {
        var out = new ByteArrayOutputStream();
        for (Header header : headers) {
            int length = 2 * HeaderKind.PREFIX_BYTES + header.name().length + header.value().length;
            if (HeaderKind.RAW.takes(header.name().length)
                    && HeaderKind.RAW.takes(header.value().length)
                    && out.size() + length <= Limits.USER_HEADERS_MAX_BYTES) {
                ByteBuffer one = ByteBuffer.allocate(length).order(ByteOrder.LITTLE_ENDIAN);
                put(one, header.name());
                put(one, header.value());
                out.writeBytes(one.array());
            }
        }
        return out.toByteArray();
    }

    private static void put(ByteBuffer out, byte[] bytes) {
        HeaderKind kind = Utf8.isWellFormed(bytes) ? HeaderKind.STRING : HeaderKind.RAW;
        out.put((byte) kind.code()).putInt(bytes.length).put(bytes);
    }
}
