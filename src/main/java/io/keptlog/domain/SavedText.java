// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain;

import static org.apache.commons.io.ByteOrderMark.UTF_16BE;
import static org.apache.commons.io.ByteOrderMark.UTF_16LE;
import static org.apache.commons.io.ByteOrderMark.UTF_32BE;
import static org.apache.commons.io.ByteOrderMark.UTF_32LE;
import static org.apache.commons.io.ByteOrderMark.UTF_8;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.Charset;
import java.nio.charset.StandardCharsets;
import java.util.Objects;
import java.util.Optional;
import org.apache.commons.io.input.BOMInputStream;
import org.jspecify.annotations.Nullable;

/** Reads text as editors and shells save it: in the encoding that its byte order mark names, or else in UTF-8. */
public final class SavedText {
    /** Completes a sentence about a file that {@link #decode} cannot read. */
    public static final String UNREADABLE =
            "is not text in UTF-8, or in UTF-16 with a byte order mark. Save it as UTF-8.";

    private static final char BYTE_ORDER_MARK = '\uFEFF';

    private SavedText() {}

    /** The text without its byte order mark; empty if the bytes are not valid in that encoding. */
    public static Optional<String> decode(byte[] bytes) {
        Charset charset = Objects.requireNonNullElse(markedCharset(bytes, bytes.length), StandardCharsets.UTF_8);
        try {
            String text = charset.newDecoder().decode(ByteBuffer.wrap(bytes)).toString();
            // UTF-16 without a mark would pass as UTF-8 with zeros.
            return text.contains("\0") ? Optional.empty() : Optional.of(text.substring(marks(text)));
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

    /** Returns the encoding that a byte order mark at the start of these bytes names, or null if there is none. */
    public static @Nullable Charset markedCharset(byte[] bytes, int length) {
        try (BOMInputStream in = BOMInputStream.builder()
                .setInputStream(new ByteArrayInputStream(bytes, 0, length))
                .setByteOrderMarks(UTF_8, UTF_16LE, UTF_16BE, UTF_32LE, UTF_32BE)
                .get()) {
            return in.hasBOM() ? Charset.forName(in.getBOMCharsetName()) : null;
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
