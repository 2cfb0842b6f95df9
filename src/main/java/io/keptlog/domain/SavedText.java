// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain;

import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.Charset;
import java.nio.charset.StandardCharsets;
import java.util.Optional;

/** Reads settings and secrets as editors and shells save them: in UTF-8, UTF-16 or UTF-32, with or without a byte order mark. */
public final class SavedText {
    private static final char BYTE_ORDER_MARK = '\uFEFF';

    private SavedText() {}

    /** The text without its byte order mark; empty if the bytes are in none of these encodings. */
    public static Optional<String> decode(byte[] bytes) {
        try {
            String text =
                    charset(bytes).newDecoder().decode(ByteBuffer.wrap(bytes)).toString();
            return Optional.of(text.substring(marks(text)));
        } catch (CharacterCodingException e) {
            return Optional.empty();
        }
    }

    /** A single value without what a file adds to it: a byte order mark before it, and line ends after it. */
    public static String value(String text) {
        int start = marks(text);
        int end = text.length();
        while (end > start && (text.charAt(end - 1) == '\n' || text.charAt(end - 1) == '\r')) {
            end--;
        }
        return text.substring(start, end);
    }

    private static int marks(String text) {
        int count = 0;
        while (count < text.length() && text.charAt(count) == BYTE_ORDER_MARK) {
            count++;
        }
        return count;
    }

    /** Without a mark, the first zero byte shows UTF-16 and its byte order, because text in UTF-8 has none. */
    private static Charset charset(byte[] bytes) {
        int head = bytes.length < Integer.BYTES ? 0 : ByteBuffer.wrap(bytes).getInt();
        if (head == 0xFFFE_0000 || head == 0x0000_FEFF) {
            return StandardCharsets.UTF_32;
        }
        int mark = bytes.length < Character.BYTES ? 0 : ByteBuffer.wrap(bytes).getChar();
        if (mark == 0xFFFE || mark == 0xFEFF) {
            return StandardCharsets.UTF_16;
        }
        for (int i = 0; i < bytes.length; i++) {
            if (bytes[i] == 0) {
                return i % 2 == 0 ? StandardCharsets.UTF_16BE : StandardCharsets.UTF_16LE;
            }
        }
        return StandardCharsets.UTF_8;
    }
}
