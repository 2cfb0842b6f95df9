// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static java.nio.charset.StandardCharsets.UTF_8;

import java.math.BigInteger;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Shows the typed headers of a message that an Iggy client has sent, as the server does in JSON: numbers and booleans become their text. */
final class UserHeaders {
    private static final int BOOL = 3;
    private static final int INT128 = 8;
    private static final int UINT128 = 13;
    private static final int FLOAT32 = 14;
    /** By kind, from 1 on; 0 for any length up to 255. */
    private static final int[] LENGTHS = {0, 0, 1, 1, 2, 4, 8, 16, 1, 2, 4, 8, 16, 4, 8};

    private static final int PART_MAX_BYTES = 255;
    private static final int PIECE_BYTES = 8 << 10;

    private UserHeaders() {}

    static List<Header> asText(byte[] stored) {
        ByteBuffer in = Records.littleEndian(stored);
        List<Header> headers = new ArrayList<>();
        while (in.hasRemaining()) {
            byte[] name = part(in);
            byte[] value = name == null ? null : part(in);
            if (name == null || value == null) {
                return opaque(stored);
            }
            headers.add(new Header(new String(name, UTF_8), value));
        }
        return headers;
    }

    /** Headers that are not in Iggy's form, such as encrypted ones. */
    private static List<Header> opaque(byte[] stored) {
        List<Header> pieces = new ArrayList<>();
        for (int at = 0; at < stored.length; at += PIECE_BYTES) {
            pieces.add(new Header(
                    "user_headers", Arrays.copyOfRange(stored, at, Math.min(stored.length, at + PIECE_BYTES))));
        }
        return pieces;
    }

    private static byte @Nullable [] part(ByteBuffer in) {
        if (in.remaining() < 1 + Integer.BYTES) {
            return null;
        }
        int kind = in.get();
        int length = in.getInt();
        if (kind < 1 || kind > LENGTHS.length || length < 1 || length > Math.min(PART_MAX_BYTES, in.remaining())) {
            return null;
        }
        byte[] bytes = new byte[length];
        in.get(bytes);
        if (kind < BOOL) {
            return bytes;
        }
        return length == LENGTHS[kind - 1] ? text(kind, bytes).getBytes(US_ASCII) : null;
    }

    private static String text(int kind, byte[] bytes) {
        if (kind == BOOL) {
            return Boolean.toString(bytes[0] != 0);
        }
        if (kind > UINT128) {
            ByteBuffer number = Records.littleEndian(bytes);
            return kind == FLOAT32 ? Float.toString(number.getFloat()) : Double.toString(number.getDouble());
        }
        byte[] bigEndian = new byte[bytes.length];
        for (int i = 0; i < bytes.length; i++) {
            bigEndian[i] = bytes[bytes.length - 1 - i];
        }
        return (kind <= INT128 ? new BigInteger(bigEndian) : new BigInteger(1, bigEndian)).toString();
    }
}
